use super::*;
use netguard_core::{
    decision::Proof,
    evidence::{Fact, LoginShape},
    kind::Kind,
    policy::Mode,
};
use std::{
    net::{IpAddr, Ipv4Addr},
    time::Duration,
};

mod balances;
mod botnets;
mod bounds;
mod buckets;
mod clients;
mod deception;
mod distributed_scan;
mod exemptions;
mod explaining;
mod floods;
mod handovers;
mod intel;
mod large_fleets;
mod lifts;
mod load;
mod logs;
mod long_term;
mod models;
mod outbound;
mod pods;
mod properties;
mod proposing;
mod recon;
mod services;

const START: u64 = 1_800_000_000;
const SCANNER: &str = "198.51.100.7";

/// A judge with a clock, and sensors that number their batches.
struct TestJudge {
    judge: Judge,
    policy: Policy,
    fleet: Fleet,
    now: Timestamp,
    sequence: u64,
}

impl TestJudge {
    fn with_sensors(sensors: usize) -> Self {
        let now = Timestamp::from_secs(START);
        Self {
            judge: Judge::new(7),
            policy: Policy::default(),
            fleet: Fleet::with_one_judge(sensors),
            now,
            sequence: 0,
        }
    }

    fn advance(&mut self, duration: Duration) {
        self.now = self.now.saturating_add(duration);
    }

    fn observe(
        &mut self,
        sensor: &str,
        record: impl FnOnce(&mut EvidenceRecord),
        source: &str,
    ) -> Vec<Proposal> {
        let mut evidence = about(Subject::Source(source.parse().unwrap()), self.now);
        record(&mut evidence);
        self.observe_record(sensor, &evidence)
    }

    /// Returns the explanation of a subject as people see it.
    fn explain(&self, subject: &Subject) -> Vec<String> {
        self.judge.explain(subject, &self.policy, self.now).iter().map(ToString::to_string).collect()
    }

    fn observe_record(&mut self, sensor: &str, record: &EvidenceRecord) -> Vec<Proposal> {
        self.sequence += 1;
        let trace = TraceParent::default();
        let arrival = Arrival { sensor, epoch: 1, sequence: self.sequence, trace: &trace, now: self.now };
        self.judge.observe(&arrival, record, &self.policy, self.fleet)
    }
}

fn about(subject: Subject, at: Timestamp) -> EvidenceRecord {
    EvidenceRecord::new(subject, at, at)
}

fn host(number: u32) -> IpAddr {
    IpAddr::V4(Ipv4Addr::from(0x0a00_0000 + number))
}

/// Adds a failed connection to `port` on host `number`.
fn failed(record: &mut EvidenceRecord, number: u32, port: u16) {
    record.counters.add(Fact::Attempt, 1);
    record.counters.add(Fact::Refused, 1);
    record.failed_ports.insert_port(port);
    record.failed_hosts.insert_address(host(number));
}

/// Adds a completed connection to host `number` without payload. The source is proven from the second endpoint on.
fn touched(record: &mut EvidenceRecord, number: u32, port: u16) {
    record.counters.add(Fact::EmptySession, 1);
    record.touched.insert_endpoint(host(number), port);
}

fn logins(record: &mut EvidenceRecord, short_sessions: u64) {
    record.add_shape(LoginShape { port: 22, sessions: short_sessions, short_sessions, long_sessions: 0 });
    record.proof = Proof::Handshake;
}

fn verbs(proposals: &[Proposal]) -> Vec<(Verb, Kind, String)> {
    proposals.iter().map(|p| (p.verb, p.kinds[0], p.target.to_string())).collect()
}

fn throttled(kind: Kind) -> Vec<(Verb, Kind, String)> {
    vec![(Verb::Throttle, kind, SCANNER.to_owned())]
}

fn blocked(kind: Kind) -> Vec<(Verb, Kind, String)> {
    vec![(Verb::Block, kind, SCANNER.to_owned())]
}
