//! Measures how many records per second one judge processes on one core.

use super::{capture::cpu_time, engine::measure::allocations};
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
use serde::Serialize;
use std::{
    net::{IpAddr, Ipv4Addr},
    time::Duration,
};

/// The results of one workload.
#[derive(Debug, Clone, Serialize)]
pub struct JudgeFigures {
    pub workload: &'static str,
    pub records: u64,
    pub records_per_second: u64,
    pub nanoseconds_per_record: u64,
    pub allocations_per_record: f64,
    /// Time for the slowest single record, including periodic work of the judge. All later records have to
    /// wait for this long.
    pub slowest_microseconds: u64,
    pub subjects: usize,
    /// Bytes per subject: `hot` after five minutes of evidence, `cold` after six more minutes without any.
    pub hot_bytes: usize,
    pub cold_bytes: usize,
}

/// Renders the table for docs/benchmarks.md.
#[must_use]
pub fn table(figures: &[JudgeFigures]) -> String {
    let mut table = String::from(
        "| evidence | records per second, one core | slowest record | bytes per subject, hot | cold |\n|---|---|---|---|---|\n",
    );
    for figure in figures {
        let (whole, tenth) = (figure.slowest_microseconds / 1_000, figure.slowest_microseconds / 100 % 10);
        table.push_str(&format!(
            "| {} | {} | {whole}.{tenth} ms | {} | {} |\n",
            figure.workload, figure.records_per_second, figure.hot_bytes, figure.cold_bytes
        ));
    }
    table.trim_end().to_owned()
}

/// Seconds of evidence before the memory of the subjects is measured. By then the windows of most kinds are
/// full.
const FILL_SECONDS: u64 = 300;
/// For this measurement the number of records is multiplied by this factor, so that each source occurs
/// several times even if a whole fleet reports it.
const FILL_RECORDS_FACTOR: u64 = 5;
/// After this time without evidence, only the slow windows still contain a subject.
const IDLE_TIME: Duration = Duration::from_secs(360);
/// Number of sensors in the largest fleet.
const SENSORS: usize = 100;

/// Creates the record with this number, for this time.
type CreateRecord = fn(u64, Timestamp) -> EvidenceRecord;

/// Evidence of one kind, and the number of sensors that report it.
struct Workload {
    name: &'static str,
    create_record: CreateRecord,
    sensors: usize,
}

impl Workload {
    /// Creates a workload that two sensors report.
    const fn new(name: &'static str, create_record: CreateRecord) -> Self {
        Self { name, create_record, sensors: 2 }
    }
}

/// Workloads of a coordinator, from common ones to hostile ones.
const WORKLOADS: [Workload; 6] = [
    Workload::new("a thousand sources, a failed connection every 100 ms", source_of_a_thousand),
    Workload {
        name: "the same, each source reported by all of a hundred sensors",
        create_record: seen_by_all_sensors,
        sensors: SENSORS,
    },
    Workload::new("a different spoofed source in every record", spoofed_sources),
    Workload::new("one fast scan, 200 ports in each record", fast_scan),
    Workload::new("a peer-to-peer client, 5 dead peers in each record", dead_peers),
    Workload::new("a SYN flood on one service", syn_flood),
];

/// Runs every workload with `records` records, ten per millisecond of the judge's time. The memory of the
/// subjects is measured separately, with more records over a longer time.
#[must_use]
pub fn run(records: u64) -> Vec<JudgeFigures> {
    WORKLOADS.iter().map(|workload| measure(workload, records)).collect()
}

/// Number of records between two reads of the clock. Reading it takes as long as a record.
const RECORDS_PER_CLOCK_READ: usize = 1_000;
/// Number of records in a second of the judge's time. After each second the judge expires old state, as in a
/// coordinator.
const RECORDS_PER_SECOND: u64 = 10_000;

fn measure(workload: &Workload, records: u64) -> JudgeFigures {
    let Workload { name, create_record, sensors } = *workload;
    let slowest = run_judge(
        create_record,
        records,
        sensors,
        RecordRate { per_clock_read: 1, per_second: RECORDS_PER_SECOND },
    )
    .slowest;
    let JudgeRun { processor_time, allocations, .. } = run_judge(
        create_record,
        records,
        sensors,
        RecordRate { per_clock_read: RECORDS_PER_CLOCK_READ, per_second: RECORDS_PER_SECOND },
    );
    let fill_records = records.saturating_mul(FILL_RECORDS_FACTOR);
    let rate = RecordRate {
        per_clock_read: RECORDS_PER_CLOCK_READ,
        per_second: fill_records.div_ceil(FILL_SECONDS),
    };
    let JudgeRun { mut judge, now, .. } = run_judge(create_record, fill_records, sensors, rate);
    let (subjects, bytes) = (judge.len(), judge.bytes());
    for second in 1..=IDLE_TIME.as_secs() {
        judge.tick(now.saturating_add(Duration::from_secs(second)));
    }
    let nanoseconds = |duration: Duration| u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX);
    let nanoseconds_per_record = nanoseconds(processor_time) / records.max(1);
    JudgeFigures {
        workload: name,
        records,
        records_per_second: 1_000_000_000 / nanoseconds_per_record.max(1),
        nanoseconds_per_record,
        allocations_per_record: allocations as f64 / records.max(1) as f64,
        slowest_microseconds: nanoseconds(slowest) / 1000,
        subjects,
        hot_bytes: bytes / subjects.max(1),
        cold_bytes: judge.bytes() / judge.len().max(1),
    }
}

/// The state after a run, and the time it took.
struct JudgeRun {
    judge: Judge,
    /// Processor time in total, and for the slowest group of records between two reads of the clock.
    processor_time: Duration,
    slowest: Duration,
    allocations: u64,
    now: Timestamp,
}

#[derive(Debug, Clone, Copy)]
struct RecordRate {
    /// Number of records between two reads of the clock.
    per_clock_read: usize,
    /// Number of records per second of the judge's time.
    per_second: u64,
}

fn run_judge(create_record: CreateRecord, records: u64, sensor_count: usize, rate: RecordRate) -> JudgeRun {
    let RecordRate { per_clock_read: at_once, per_second: a_second } = rate;
    let (policy, trace) = (Policy::default(), TraceParent::default());
    let start = Timestamp::from_secs(1_800_000_000);
    let sensors: Vec<String> = (0..sensor_count).map(|number| format!("sensor-{number}")).collect();
    let mut run = JudgeRun {
        judge: Judge::new(1),
        processor_time: Duration::ZERO,
        slowest: Duration::ZERO,
        allocations: 0,
        now: start,
    };
    let mut records_to_judge = (1..=records).map(|sequence| {
        let now = start.saturating_add(Duration::from_micros(sequence * 1_000_000 / a_second));
        (sequence, now, create_record(sequence, now))
    });
    loop {
        let batch: Vec<_> = records_to_judge.by_ref().take(at_once).collect();
        if batch.is_empty() {
            return run;
        }
        let allocations_before = allocations();
        let processor_time_before = cpu_time::cpu_time_of_this_thread();
        for (sequence, now, record) in &batch {
            let sensor = sensors.get(usize::try_from(*sequence).unwrap_or_default() % sensor_count);
            let sensor = sensor.map_or("", String::as_str);
            // Each sensor numbers its own batches.
            let batch = sequence / u64::try_from(sensor_count).unwrap_or(1);
            let arrival = Arrival { sensor, epoch: 1, sequence: batch, trace: &trace, now: *now };
            let fleet = Fleet::with_one_judge(sensor_count);
            std::hint::black_box(run.judge.observe(&arrival, record, &policy, fleet));
            if sequence % a_second == 0 {
                run.judge.tick(*now);
            }
            run.now = *now;
        }
        let duration = cpu_time::cpu_time_of_this_thread().saturating_sub(processor_time_before);
        run.processor_time += duration;
        run.allocations += allocations() - allocations_before;
        run.slowest = run.slowest.max(duration);
    }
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

pub(super) fn source_of_a_thousand(sequence: u64, at: Timestamp) -> EvidenceRecord {
    let mut record = record_about_source(sequence % 1_000, at);
    add_failed_connection(&mut record, sequence % 4, sequence / 1_000 % 8);
    record
}

fn seen_by_all_sensors(sequence: u64, at: Timestamp) -> EvidenceRecord {
    let mut record = record_about_source(sequence / 100 % 1_000, at);
    add_failed_connection(&mut record, sequence % 100, 22);
    record
}

pub(super) fn spoofed_sources(sequence: u64, at: Timestamp) -> EvidenceRecord {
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_workload_is_measured() {
        let figures = run(200);
        assert_eq!(figures.len(), WORKLOADS.len());
        assert!(figures.iter().all(|figure| figure.records_per_second > 0 && figure.subjects > 0));
    }
}
