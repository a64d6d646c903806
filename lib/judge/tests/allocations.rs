//! Counts the judge's allocations for each record. This is the only test of its process, so that no other threads are
//! counted.

use netguard_core::{
    decision::Proof,
    evidence::{EvidenceRecord, Fact},
    net::Protocol,
    policy::Policy,
    subject::{Service, Subject},
    time::Timestamp,
    trace::TraceParent,
};
use netguard_judge::{Arrival, Fleet, Judge};
use stats_alloc::{INSTRUMENTED_SYSTEM, Region, StatsAlloc};
use std::{
    alloc::System,
    hint::black_box,
    net::{IpAddr, Ipv4Addr},
    time::Duration,
};

#[global_allocator]
static ALLOCATOR: &StatsAlloc<System> = &INSTRUMENTED_SYSTEM;

const RECORDS: u64 = 20_000;
/// Number of records in a second of the judge's time. After each second it expires old state, as in a coordinator.
const RECORDS_PER_SECOND: u64 = 10_000;

/// Creates the record with this number, for this time.
type CreateRecord = fn(u64, Timestamp) -> EvidenceRecord;

#[test]
fn the_judge_keeps_to_its_allocations_for_each_record() {
    let workloads: [(&str, CreateRecord, usize, f64); 6] = [
        ("a thousand sources", source_of_a_thousand, 2, 13.5),
        ("sources that a hundred sensors report", seen_by_all_sensors, 100, 12.5),
        ("another spoofed source in each record", spoofed_sources, 2, 4.5),
        ("a fast scan", fast_scan, 2, 11.5),
        ("a peer-to-peer client with dead peers", dead_peers, 2, 10.5),
        ("a SYN flood", syn_flood, 2, 1.5),
    ];
    for (name, create_record, sensors, limit) in workloads {
        let allocations = allocations_per_record(create_record, sensors);
        assert!(allocations < limit, "{name}: {allocations} allocations for each record");
    }
}

/// Judges records that the sensors report in turns.
fn allocations_per_record(create_record: CreateRecord, sensor_count: usize) -> f64 {
    let (policy, trace) = (Policy::default(), TraceParent::default());
    let start = Timestamp::from_secs(1_800_000_000);
    let sensors: Vec<String> = (0..sensor_count).map(|number| format!("sensor-{number}")).collect();
    let mut judge = Judge::new(1);
    let mut allocations = 0;
    for (number, sensor) in (1..=RECORDS).zip(sensors.iter().cycle().skip(1)) {
        let now = start.saturating_add(Duration::from_micros(number * 1_000_000 / RECORDS_PER_SECOND));
        let record = create_record(number, now);
        // Each sensor numbers its own batches.
        let sequence = number / sensor_count as u64;
        let arrival = Arrival { sensor, epoch: 1, sequence, trace: &trace, now };

        let region = Region::new(ALLOCATOR);
        black_box(judge.observe(&arrival, &record, &policy, Fleet::with_one_judge(sensor_count)));
        if number % RECORDS_PER_SECOND == 0 {
            judge.tick(now);
        }
        let change = region.change();
        allocations += change.allocations + change.reallocations;
    }
    allocations as f64 / RECORDS as f64
}

fn record_about_source(number: u64, at: Timestamp) -> EvidenceRecord {
    let address = Ipv4Addr::from(u32::try_from(0x0b00_0000 + number).unwrap_or(u32::MAX));
    let mut record = EvidenceRecord::new(Subject::Source(IpAddr::V4(address)), at, at);
    // Has the length of a community id ("1:" and 20 bytes in base64). The order is random.
    let flow = at.as_micros().wrapping_mul(0x9e37_79b9_7f4a_7c15);
    record.flows.push(format!("1:{flow:026}A="));
    record
}

fn add_failed_connection(record: &mut EvidenceRecord, host: u64, port: u64) {
    record.counters.add(Fact::Attempt, 1);
    record.counters.add(Fact::Silent, 1);
    record.failed_ports.insert_port(u16::try_from(port % 65_536).unwrap_or_default());
    let host = Ipv4Addr::from(u32::try_from(0x0a00_0000 + host).unwrap_or(u32::MAX));
    record.failed_hosts.insert_address(IpAddr::V4(host));
}

fn source_of_a_thousand(sequence: u64, at: Timestamp) -> EvidenceRecord {
    let mut record = record_about_source(sequence % 1_000, at);
    add_failed_connection(&mut record, sequence % 4, sequence / 1_000 % 8);
    record
}

fn seen_by_all_sensors(sequence: u64, at: Timestamp) -> EvidenceRecord {
    let mut record = record_about_source(sequence / 100 % 1_000, at);
    add_failed_connection(&mut record, sequence % 100, 22);
    record
}

fn spoofed_sources(sequence: u64, at: Timestamp) -> EvidenceRecord {
    let mut record = record_about_source(sequence, at);
    add_failed_connection(&mut record, 1, 80);
    record
}

fn fast_scan(sequence: u64, at: Timestamp) -> EvidenceRecord {
    let mut record = record_about_source(1, at);
    (0..200).for_each(|port| add_failed_connection(&mut record, 1, sequence * 200 + port));
    record
}

fn dead_peers(sequence: u64, at: Timestamp) -> EvidenceRecord {
    let mut record = record_about_source(1, at);
    (0..5).for_each(|peer| {
        add_failed_connection(&mut record, sequence * 5 + peer, (sequence * 5 + peer).wrapping_mul(5_881))
    });
    record
}

fn syn_flood(sequence: u64, at: Timestamp) -> EvidenceRecord {
    let service = Service { address: IpAddr::from([10, 0, 0, 4]), protocol: Protocol::TCP, port: 80 };
    let mut record = EvidenceRecord::new(Subject::Service(service), at, at);
    record.counters.add(Fact::ServiceSyn, 250);
    record.counters.add(Fact::ServiceSynAck, 250);
    (0..250).for_each(|n| {
        let address = Ipv4Addr::from(u32::try_from((sequence * 250 + n) % (1 << 32)).unwrap_or_default());
        record.sources.insert_address(IpAddr::V4(address));
    });
    record.proof = Proof::None;
    record
}
