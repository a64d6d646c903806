//! Generates valid values of the types that are sent between programs.

use netguard_core::{
    change::{Change, Entry},
    decision::{Decision, DecisionId, Origin, Proof, Score, ScorePart, SimulationCause, Target, Verb},
    evidence::{
        Distinct, EvidenceRecord, Fact, FactCounters, LoadShare, LogSummary, LoginShape, MatchCell,
        PacketPattern, RuleMatches,
    },
    kind::Kind,
    net::{NeverBlockEntry, Prefix, Protocol},
    rollout::{CanaryReport, Hold, RolloutId},
    signature::{Flood, LengthRange, Packets, Signature},
    subject::{Service, Subject, SubjectName},
    time::Timestamp,
    trace::TraceParent,
};
use proptest::prelude::*;
use std::{net::IpAddr, time::Duration};

fn addresses() -> impl Strategy<Value = IpAddr> {
    prop_oneof![
        any::<[u8; 4]>().prop_map(IpAddr::from),
        any::<[u8; 16]>().prop_map(|bytes| netguard_core::net::canonical(IpAddr::from(bytes))),
    ]
}

fn prefixes() -> impl Strategy<Value = Prefix> {
    // A prefix around ::ffff:0:0 that is shorter than /96 contains IPv4-mapped and other addresses, and has
    // no text form.
    (addresses(), 0u8..=128).prop_map(|(address, len)| Prefix::containing(address, len))
}

fn services() -> impl Strategy<Value = Service> {
    (addresses(), any::<u8>(), any::<u16>()).prop_map(|(address, protocol, port)| Service {
        address,
        protocol: Protocol(protocol),
        port,
    })
}

pub(super) fn times() -> impl Strategy<Value = Timestamp> {
    (1..=Timestamp::MAX_SANE.as_micros()).prop_map(Timestamp::from_micros)
}

pub(super) fn targets() -> impl Strategy<Value = (Verb, Target)> {
    prop_oneof![
        (prop_oneof![Just(Verb::Block), Just(Verb::Throttle)], prefixes())
            .prop_map(|(verb, prefix)| (verb, Target::Source(prefix))),
        services().prop_map(|service| (Verb::Shield, Target::Service(service))),
        (services(), any::<u16>(), any::<u16>(), any::<u16>(), 0..Packets::ALL.len()).prop_map(
            |(service, source_port, one, other, packets)| {
                let lengths = LengthRange::covering(one, other);
                let signature = Signature { source_port, lengths, packets: Packets::ALL[packets] };
                (Verb::Shield, Target::Flood(Flood { service, signature }))
            }
        ),
    ]
}

fn kinds() -> impl Strategy<Value = Kind> {
    let rule = "acme/[a-z]{1,3}".prop_map(|name| Kind::from_name(&name));
    prop_oneof![9 => proptest::sample::select(Kind::BUILT_IN), 1 => rule]
}

fn names() -> impl Strategy<Value = String> {
    "[a-z0-9][a-z0-9._-]{0,62}"
}

/// Generates exact sets. The bytes of a sketch are not canonical, see `a_sketch_keeps_its_estimate`.
fn distincts() -> impl Strategy<Value = Distinct> {
    proptest::collection::vec(any::<u64>(), 0..=64).prop_map(|values| {
        let mut distinct = Distinct::default();
        values.into_iter().for_each(|value| distinct.insert(value));
        distinct
    })
}

pub(super) fn traces() -> impl Strategy<Value = TraceParent> {
    prop_oneof![
        Just(TraceParent::default()),
        Just(TraceParent::parse("00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"))
    ]
}

prop_compose! {
    fn parts()(kind in kinds(), measured: u64, threshold: u64, weight: u32, sensors: u32, points_milli: u64) -> ScorePart {
        ScorePart { kind, measured, threshold, weight, sensors, points_milli }
    }
}

fn causes() -> Vec<SimulationCause> {
    let (sensor, owner, address) = ("web-1".to_owned(), "web-2".to_owned(), "10.0.0.2".parse().unwrap());
    vec![
        SimulationCause::Policy,
        SimulationCause::SensorQuota { sensor: sensor.clone(), limit: 2_000 },
        SimulationCause::SingleSensor { sensor: sensor.clone(), limit: 300 },
        SimulationCause::ForeignService { sensor, address, owner },
        SimulationCause::CircuitBreaker,
        SimulationCause::DecisionLimit { per_minute: 600 },
    ]
}

prop_compose! {
    pub(super) fn decisions()(
        id: u128,
        (verb, target) in targets(),
        origin in proptest::sample::select(&[Origin::Detector, Origin::Admin, Origin::Feed, Origin::Decoy, Origin::Import][..]),
        proof in proptest::sample::select(&[Proof::None, Proof::Handshake, Proof::Application, Proof::Decoy][..]),
        kinds in proptest::collection::vec(kinds(), 0..4),
        score in (any::<u64>(), proptest::collection::vec(parts(), 0..4)),
        (sensors, sample_flows) in (proptest::collection::vec(names(), 0..=16), proptest::collection::vec("1:[A-Za-z0-9+/=]{28}", 0..=4)),
        reason in "[ -~äß€]{0,80}",
        (a, b) in (times(), times()),
        revision: u64,
        trace in traces(),
        cause in proptest::option::of(proptest::sample::select(causes())),
        (first_packet_at, threshold_at) in (proptest::option::of(times()), proptest::option::of(times())),
    ) -> Decision {
        // The policy and the target are one cause on the wire.
        let simulated_because = cause.map(|cause| match cause {
            SimulationCause::Policy => SimulationCause::of_unenforced(&target),
            cause => cause,
        });
        Decision {
            id: DecisionId(id), verb, target, origin, kinds, proof, sensors, sample_flows, reason, revision, trace,
            score: Score { total_milli: score.0, parts: score.1 },
            created_at: a.min(b), expires_at: a.max(b), simulated_because, first_packet_at, threshold_at, service: None,
            behaviour: None,
        }
    }
}

prop_compose! {
    fn shares()(
        (protocol, port) in (any::<u8>(), any::<u16>()),
        counts in proptest::array::uniform5(0..u64::MAX / 16),
        streams in proptest::collection::vec((any::<u16>(), any::<u16>(), any::<u16>(), 0..u32::MAX / 16), 0..4),
    ) -> LoadShare {
        let mut share = LoadShare::new(Protocol(protocol), port);
        [share.packets, share.kilobytes, share.syns, share.flows, share.handshakes] = counts;
        for (source_port, shortest, longest, packets) in streams {
            share.add_stream(PacketPattern { source_port, shortest, longest, packets });
        }
        share
    }
}

fn subjects() -> impl Strategy<Value = Subject> {
    let subject_names = || "[ -~äß€]{1,40}".prop_map(|name| SubjectName::new(&name).unwrap());
    prop_oneof![
        4 => addresses().prop_map(Subject::Source),
        4 => services().prop_map(Subject::Service),
        1 => prefixes().prop_map(Subject::from),
        1 => subject_names().prop_map(Subject::Account),
        1 => subject_names().prop_map(Subject::Host),
    ]
}

fn cells() -> impl Strategy<Value = Vec<MatchCell>> {
    let cell = (any::<u64>(), 0..u32::MAX / 16, proptest::collection::vec(any::<u64>(), 0..4));
    proptest::collection::vec(
        cell.prop_map(|(second, count, values)| MatchCell { second, count, values }),
        0..4,
    )
}

prop_compose! {
    pub(super) fn records()(
        subject in subjects(),
        (a, b, c, d) in (times(), times(), times(), times()),
        counts in proptest::collection::vec((proptest::sample::select(Fact::ALL), any::<u64>()), 0..10),
        (failed_ports, failed_hosts, touched, sources) in (distincts(), distincts(), distincts(), distincts()),
        shapes in proptest::collection::vec((any::<u16>(), 0..u64::MAX / 16, 0..u64::MAX / 16, 0..u64::MAX / 16), 0..8),
        flows in proptest::collection::vec("1:[A-Za-z0-9+/=]{28}", 0..=4),
        proof in proptest::sample::select(&[Proof::None, Proof::Handshake][..]),
        destinations in proptest::collection::vec(addresses(), 0..12),
        objects in proptest::option::of((proptest::sample::select(&Fact::COUNTED_BY_OBJECT[..]), distincts())),
        shares in proptest::collection::vec(shares(), 0..4),
        rules in proptest::collection::vec(("[a-z]{1,9}/[a-z]{1,3}", any::<bool>(), 0..u64::MAX / 16, distincts(), cells()), 0..4),
        seen_from in proptest::collection::vec(addresses(), 0..12),
        logs in proptest::collection::vec(("[a-z/.]{1,20}", "[a-z_]{1,9}", 0..u64::MAX / 16, times(), "[a-z=]{1,20}"), 0..4),
    ) -> EvidenceRecord {
        let mut record = EvidenceRecord::new(subject, a.min(b), a.max(b));
        let mut counters = FactCounters::default();
        counts.into_iter().for_each(|(fact, count)| counters.add(fact, count));
        record.counters = counters;
        (record.failed_ports, record.failed_hosts, record.touched, record.sources) =
            (failed_ports, failed_hosts, touched, sources);
        for (port, sessions, short_sessions, long_sessions) in shapes {
            record.add_shape(LoginShape { port, sessions, short_sessions, long_sessions });
        }
        (record.first_packet, record.last_packet) = (c.min(d), c.max(d));
        record.flows = flows;
        record.proof = proof;
        if let Some((fact, objects)) = objects {
            *record.objects_mut(fact) = objects;
        }
        destinations.into_iter().for_each(|destination| record.add_destination(destination));
        shares.into_iter().for_each(|share| record.add_share(share));
        for (rule, is_proven, count, values, cells) in rules {
            record.add_rule_matches(RuleMatches { rule: rule.into(), is_proven, count, values, cells });
        }
        record.add_attacked(Protocol::TCP, u16::try_from(seen_from.len() * 443).unwrap());
        seen_from.iter().for_each(|address| record.add_contact(format!("connected to {address}")));
        record.client = "SSH".repeat(seen_from.len());
        seen_from.into_iter().for_each(|address| record.add_seen_from(address));
        for (log, rule, lines, last, sample) in logs {
            let samples = vec![sample.into()];
            record.add_log(LogSummary { log: log.into(), workload: Box::default(), served_by: None, rule: rule.into(), lines, last, samples });
        }
        record
    }
}

prop_compose! {
    pub(super) fn entries()(id: u128, (verb, target) in targets(), expires_at in times(), trace in traces(), revision: u64, rollout: u64) -> Entry {
        let rollout = (rollout > 0).then_some(RolloutId(rollout));
        Entry { decision: DecisionId(id), verb, target, expires_at, trace, revision, rollout }
    }
}

pub(super) fn never_blocks() -> impl Strategy<Value = Vec<NeverBlockEntry>> {
    proptest::collection::vec(
        (prefixes(), "[ -~]{0,40}").prop_map(|(prefix, why)| NeverBlockEntry { prefix, why }),
        0..5,
    )
}

pub(super) fn holds() -> impl Strategy<Value = Hold> {
    (1..u64::MAX, proptest::collection::vec("[a-z]{1,9}", 0..4))
        .prop_map(|(rollout, canaries)| Hold { rollout: RolloutId(rollout), canaries })
}

prop_compose! {
    pub(super) fn canary_reports()(numbers in proptest::array::uniform8(any::<u64>()), problem_text in "[ -~]{0,40}", failure_text in "[ -~]{0,40}") -> CanaryReport {
        let [revision, elements, failing, known, affected, active_before, active_after, healthy_for] = numbers;
        CanaryReport {
            rollout: RolloutId(revision.max(1)), revision, elements, failing, known_peers: known, affected_peers: affected, active_before,
            active_after, healthy_for: Duration::from_micros(healthy_for), problem: problem_text, failure_reason: failure_text,
        }
    }
}

pub(super) fn changes() -> impl Strategy<Value = Change> {
    prop_oneof![
        entries().prop_map(Change::Put),
        targets().prop_map(|(verb, target)| Change::Remove { verb, target }),
        never_blocks().prop_map(Change::NeverBlock),
        never_blocks().prop_filter_map("none", |mut entries| entries.pop().map(Change::NeverBlockPut)),
        never_blocks()
            .prop_filter_map("none", |mut entries| Some(Change::NeverBlockRemove(entries.pop()?.prefix))),
        (1u32..=60_000).prop_map(Change::ThrottlePerMinute),
        holds().prop_map(Change::Hold),
        any::<u64>().prop_map(|rollout| Change::Release(RolloutId(rollout))),
    ]
}
