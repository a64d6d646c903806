//! One host with a sensor, and a judge whose decisions are enforced.

use crate::judged::packets::{Ipv4Endpoint, address};
use netguard_core::{
    content::Bundle,
    decision::Verb,
    evidence::{EvidenceRecord, Fact, MonitoredAddresses},
    kind::Kind,
    policy::{HostGroup, KindSettings, Limits, Mode, Policy},
    rules::RuleSet,
    time::Timestamp,
    trace::TraceParent,
};
use netguard_detect::{application::ApplicationLimits, evidence::MonitoredNetworks, packet::LinkType};
use netguard_judge::{Arrival, Fleet, Judge, Proposal};
use netguard_rules::web::{WebPack, WebPatterns};
use netguard_sensor::{
    capture::Frame,
    pipeline::{ChecksumPolicy, FLUSH_INTERVAL, Pipeline, PipelineSettings},
};
use std::{net::Ipv4Addr, sync::Arc, time::Duration};

pub(crate) const HOST: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 2);
pub(crate) const HOST6: &str = "2001:db8::2";

pub(crate) struct Scene {
    pub(crate) pipeline: Pipeline,
    judge: Judge,
    policy: Policy,
    now: Timestamp,
    next_flush: Timestamp,
    sequence: u64,
    proposals: Vec<Proposal>,
    /// The calls of beacons in all records so far.
    pub(crate) beacon_calls: u64,
}

impl Scene {
    pub(crate) fn new() -> Self {
        let own = MonitoredAddresses {
            addresses: [HOST.into(), HOST6.parse().unwrap()].into(),
            networks: vec!["192.0.2.0/24".parse().unwrap(), "2001:db8::/64".parse().unwrap()],
        };
        Self::of(MonitoredNetworks::Known(own))
    }

    /// Creates the scene with a sensor that parses no payloads, as by default.
    pub(crate) fn without_parsers() -> Self {
        let settings = PipelineSettings {
            checksums: ChecksumPolicy::Ignore,
            ..PipelineSettings::live(MonitoredNetworks::Any, 7)
        };
        Self { pipeline: Pipeline::new(settings), ..Self::new() }
    }

    /// Creates the scene for a capture file, of which the monitored networks are not known.
    pub(crate) fn captured() -> Self {
        Self::of(MonitoredNetworks::Any)
    }

    fn of(own: MonitoredNetworks) -> Self {
        let settings = PipelineSettings {
            checksums: ChecksumPolicy::Ignore,
            application: Some(ApplicationLimits::default()),
            transactions: false,
            ..PipelineSettings::live(own, 7)
        };
        let now = Timestamp::from_secs(1_800_000_000);
        Self {
            pipeline: Pipeline::new(settings),
            judge: Judge::new(7),
            policy: Policy { mode: Mode::Enforce, ..Policy::default() },
            now,
            next_flush: now.saturating_add(FLUSH_INTERVAL),
            sequence: 0,
            proposals: Vec::new(),
            beacon_calls: 0,
        }
    }

    /// Creates the scene with these limits for the host's network.
    pub(crate) fn limited(limits: Limits) -> Self {
        let mut scene = Self::new();
        let group =
            HostGroup { hosts: vec!["192.0.2.0/24".parse().unwrap()], limits, ..HostGroup::default() };
        scene.policy.groups.insert("web".to_owned(), group);
        scene
    }

    /// Enforces a kind of detection that is only reported by default.
    pub(crate) fn enforce(&mut self, kind: Kind) {
        let settings = KindSettings { mode: Some(Mode::Enforce), ..KindSettings::default() };
        self.policy.kinds.insert(kind.name().to_owned(), settings);
    }

    /// Adds a pack of patterns for requests.
    pub(crate) fn add_patterns(&mut self, text: &str) {
        let mut bundle = Bundle::default();
        bundle.insert("added.yaml", text.as_bytes().to_vec()).unwrap();
        let pack = WebPack::parse("added", &bundle).unwrap();
        self.judge.set_rules(RuleSet::new(pack.rules()));
        self.pipeline.set_web_patterns(Some(Arc::new(WebPatterns::new([&pack], 1).unwrap())));
    }

    pub(crate) fn set_feeds(&mut self, sets: netguard_intel::Sets) {
        self.pipeline.set_feeds(Arc::new(sets));
    }

    /// Returns the subject and the reason of each new detection, and checks that nothing was decided.
    pub(crate) fn detections(&mut self) -> Vec<String> {
        assert_eq!(self.decisions(), []);
        self.judge.take_detections().iter().map(|it| format!("{} {}", it.subject, it.reason)).collect()
    }

    pub(crate) fn advance(&mut self, duration: Duration) {
        let until = self.now.saturating_add(duration);
        while self.next_flush <= until {
            self.now = self.next_flush;
            let records = self.pipeline.flush(self.now);
            self.judge(&records);
            // Skips time in which nothing can happen.
            let quiet = self.pipeline.next_deadline().unwrap_or(until).min(until);
            self.next_flush = self.now.saturating_add(FLUSH_INTERVAL).max(quiet);
        }
        self.now = until;
    }

    /// Sends an IP packet without a frame around it, and lets `moment` pass.
    pub(crate) fn send(&mut self, packet: &[u8], moment: Duration) {
        self.push(packet, LinkType::RawIp, moment);
    }

    pub(crate) fn send_frame(&mut self, frame: &[u8], moment: Duration) {
        self.push(frame, LinkType::Ethernet, moment);
    }

    fn push(&mut self, bytes: &[u8], link: LinkType, moment: Duration) {
        let length = u32::try_from(bytes.len()).unwrap();
        self.pipeline.push(&Frame::new(self.now, link, bytes, length));
        if self.pipeline.is_hot() {
            let records = self.pipeline.flush_hot(self.now);
            self.judge(&records);
        }
        self.advance(moment);
    }

    fn judge(&mut self, records: &[EvidenceRecord]) {
        let trace = TraceParent::default();
        self.sequence += 1;
        for record in records {
            self.beacon_calls += record.counters.get(Fact::BeaconCall);
            let arrival =
                Arrival { sensor: "s", epoch: 1, sequence: self.sequence, trace: &trace, now: self.now };
            self.proposals.extend(self.judge.observe(
                &arrival,
                &netguard_proto::convert::as_received(record).unwrap(),
                &self.policy,
                Fleet::with_one_judge(1),
            ));
        }
    }

    /// Waits until every pending connection attempt has ended. Returns the decisions, each once.
    pub(crate) fn decisions(&mut self) -> Vec<(Verb, Kind, String)> {
        self.advance(Duration::from_secs(10));
        let mut decided: Vec<_> = self
            .proposals
            .iter()
            .map(|p| (p.verb, p.kinds[0], p.target.without_ports().to_string()))
            .collect();
        decided.sort();
        decided.dedup();
        decided
    }

    /// Returns the kinds of detection that led to a decision, each once.
    pub(crate) fn kinds(&mut self) -> Vec<Kind> {
        let mut kinds: Vec<_> = self.decisions().into_iter().map(|(_, kind, _)| kind).collect();
        kinds.sort();
        kinds.dedup();
        kinds
    }

    /// Returns the new signs.
    pub(crate) fn signs(&mut self) -> Vec<netguard_core::sign::Sign> {
        self.advance(Duration::from_secs(100));
        self.judge.take_signs().into_iter().flat_map(|report| report.signs).collect()
    }

    pub(crate) fn now(&self) -> Timestamp {
        self.now
    }

    pub(crate) fn warnings(&mut self) -> Vec<Kind> {
        self.judge.take_warnings().into_iter().flat_map(|warning| warning.kinds).collect()
    }

    pub(crate) fn proposals(&self) -> &[Proposal] {
        &self.proposals
    }
}

/// Returns the list of decisions that contains only this one.
pub(crate) fn only(verb: Verb, kind: Kind, target: &str) -> Vec<(Verb, Kind, String)> {
    vec![(verb, kind, target.to_owned())]
}

pub(crate) fn scanner() -> Ipv4Endpoint {
    (address("198.51.100.7"), 50_000)
}
