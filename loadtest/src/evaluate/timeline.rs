//! A judge that receives evidence in the order of its arrival.

use super::activity::Activity;
use netguard_core::{
    decision::{Target, Verb},
    evidence::EvidenceRecord,
    kind::Kind,
    policy::Policy,
    subject::{Service, Subject},
    time::Timestamp,
    trace::TraceParent,
};
use netguard_judge::{Arrival, Fleet, Judge, Proposal};
use serde::{Serialize, Serializer};
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Display,
    time::Duration,
};

/// The interval at which the judge expires old state, as in a coordinator.
const TICK_INTERVAL: Duration = Duration::from_secs(5);

/// A decision of the judge.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct JudgeDecision {
    #[serde(serialize_with = "as_text")]
    pub verb: Verb,
    #[serde(serialize_with = "as_text")]
    pub target: Target,
    /// The kinds, the strongest first.
    #[serde(serialize_with = "as_names")]
    pub kinds: Vec<Kind>,
    /// Seconds from the first packet of the attack until the decision.
    pub seconds: f64,
    pub reason: String,
}

/// A warning of the judge that led to no decision.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct JudgeWarning {
    /// The subject. The key is older than that word.
    #[serde(rename = "target", serialize_with = "as_text")]
    pub subject: Subject,
    #[serde(serialize_with = "as_names")]
    pub kinds: Vec<Kind>,
    /// The score from 0 to 100.
    pub score: u64,
    pub reason: String,
}

impl JudgeDecision {
    /// Returns whether it is about a host's own traffic. Such a decision is only simulated, and notifies nobody.
    pub(super) fn is_unseen(&self) -> bool {
        self.kinds.iter().all(|kind| netguard_core::sign::JOINING_KINDS.contains(kind))
    }

    /// Returns whether the target is a source, not only a service to be shielded.
    #[must_use]
    pub fn is_about_source(&self) -> bool {
        self.target.source().is_some()
    }
}

fn as_text<S: Serializer>(value: &impl Display, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(value)
}

pub(super) fn as_names<S: Serializer>(kinds: &[Kind], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(kinds.iter().copied().map(Kind::name))
}

/// Judges evidence as a coordinator does, in the time of the evidence.
#[derive(Debug)]
pub(super) struct TimedJudge<'a> {
    pub(super) judge: Judge,
    policy: &'a Policy,
    fleet: Fleet,
    trace: TraceParent,
    last_tick: Timestamp,
    /// The activity of each source, and towards each host and protocol.
    activities: BTreeMap<Subject, Activity>,
    pub(super) signs: netguard_suspects::Recording,
    pub(super) warnings: Vec<JudgeWarning>,
    /// The subjects and reasons of what is only reported.
    pub(super) alerts: BTreeSet<(String, String)>,
}

impl<'a> TimedJudge<'a> {
    pub(super) fn new(policy: &'a Policy, fleet: Fleet) -> Self {
        Self {
            judge: Judge::new(0),
            policy,
            fleet,
            trace: TraceParent::default(),
            last_tick: Timestamp::default(),
            activities: BTreeMap::new(),
            signs: Default::default(),
            warnings: Vec::new(),
            alerts: BTreeSet::new(),
        }
    }

    /// Processes a record that a sensor sent at `now`, which must not be earlier than in the previous call.
    pub(super) fn arrive(
        &mut self,
        sensor: &str,
        sequence: u64,
        now: Timestamp,
        record: &EvidenceRecord,
    ) -> Vec<JudgeDecision> {
        let mut proposals = Vec::new();
        if now.since(self.last_tick) >= TICK_INTERVAL {
            self.judge.tick(now);
            self.last_tick = now;
        }
        let activity = self.activities.entry(without_port(&record.subject)).or_default();
        activity.add(record.first_packet, record.last_packet);
        let arrival = Arrival { sensor, epoch: 1, sequence, trace: &self.trace, now };
        let received = netguard_proto::convert::as_received(record);
        // Figures without this record would hide a fault of its detector.
        assert!(received.is_ok(), "a coordinator refuses {record:?}: {received:?}");
        proposals
            .extend(received.iter().flat_map(|it| self.judge.observe(&arrival, it, self.policy, self.fleet)));
        self.warnings.extend(self.judge.take_warnings().into_iter().map(|warning| JudgeWarning {
            subject: warning.subject,
            kinds: warning.kinds,
            score: warning.score.total_milli / 1000,
            reason: warning.reason,
        }));
        self.alerts
            .extend(self.judge.take_detections().into_iter().map(|it| (it.subject.to_string(), it.reason)));
        self.judge.record_signs(&mut self.signs, now);
        let found = proposals.into_iter().map(|proposal| JudgeDecision {
            seconds: now.since(self.attack_start(&proposal, now)).as_secs_f64(),
            verb: proposal.verb,
            target: proposal.target,
            kinds: proposal.kinds,
            reason: proposal.reason,
        });
        found.collect()
    }

    fn attack_start(&self, proposal: &Proposal, now: Timestamp) -> Timestamp {
        let subject = match proposal.target {
            Target::Source(prefix) | Target::SourceAt(_, prefix) => Subject::Source(prefix.address()),
            Target::Service(service) => Subject::Service(service),
            Target::Flood(flood) => Subject::Service(flood.service),
        };
        let activity = self.activities.get(&without_port(&subject));
        let start = activity.and_then(|activity| activity.attack_start(proposal.first_packet_at, now));
        start.unwrap_or(proposal.first_packet_at)
    }
}

/// Removes the port of a service, because floods change it.
fn without_port(subject: &Subject) -> Subject {
    match subject {
        Subject::Service(service) => Subject::Service(Service { port: 0, ..*service }),
        other => other.clone(),
    }
}
