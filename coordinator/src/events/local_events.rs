//! Events that are not replicated: what only this coordinator observes.

use super::hub::EventHub;
use netguard_cluster::raft::{ClusterView, RevisionChanges};
use netguard_core::{
    attack::technique_ids,
    decision::{Decision, DecisionId, Origin, Verb},
    event::{
        AgentEvent, ConditionAction, ConditionEvent, DriftEvent, EnforcedEvent, Event, EventContext,
        EventDecision, HeldBackEvent, IneffectiveDecision, LogSourceEvent, LossEvent, MembershipEvent,
        NotEffectiveEvent, ProbeEvent, StoppedEvent, WarningEvent,
    },
    identity::Role,
    location::Location,
    logs::LogStatus,
    subject::Subject,
    time::Timestamp,
    trace::TraceParent,
};
use netguard_judge::Warning;
use netguard_ledger::{Change, Entry, Ledger};
use netguard_proto::convert::{Drift, NotEffective, Probe};
use std::{collections::BTreeMap, sync::Arc, time::Duration};

/// The most decisions for which a responder's report gets an event each; the others are counted. Most reports cover
/// one.
const MAX_LISTED_DECISIONS: usize = 64;

/// A report that a responder's kernel enforces everything up to a revision.
#[derive(Debug)]
pub struct EnforcedRevisions<'a> {
    pub responder: &'a str,
    pub on: EnforcedOn<'a>,
    pub after: u64,
    pub revision: u64,
    pub at: Timestamp,
    /// The revisions in between, as far as they are still stored.
    pub changes: &'a [Arc<RevisionChanges>],
    /// Knows which decisions a rollout does not enforce on this responder yet.
    pub ledger: &'a Ledger,
}

/// The responders and decisions for which [`EnforcedRevisions`] stands.
#[derive(Debug, Clone, Copy)]
pub enum EnforcedOn<'a> {
    /// One responder, with all its decisions.
    One,
    /// A canary in a large fleet, with the decisions of rollouts.
    Canary,
    /// Responders of a large fleet, with the other decisions. The one that is named is the slowest.
    Many { responders: u64, failed: &'a BTreeMap<DecisionId, u64> },
}

impl EventHub {
    /// Emits that an agent connected, disconnected, was quarantined, and so on.
    pub fn emit_agent(&self, event: AgentEvent) {
        self.emit(Event::Agent(event));
    }

    /// Emits that packets or evidence of a sensor were dropped, by the sensor (`stage.reason`) or here.
    pub fn emit_loss(&self, sensor: &str, losses: &BTreeMap<String, u64>, detail: &str) {
        let (sensor, detail) = (sensor.to_owned(), detail.to_owned());
        self.emit(Event::Loss(LossEvent { sensor, losses: losses.clone(), detail }));
    }

    /// Emits that a condition of a sensor or responder has changed.
    pub fn emit_condition(&self, role: Role, agent: &str, condition: &str, action: ConditionAction) {
        let named = |holder| (role == holder).then(|| agent.to_owned());
        self.emit(Event::Condition(ConditionEvent {
            sensor: named(Role::Sensor),
            responder: named(Role::Responder),
            condition: condition.to_owned(),
            action,
            networks: None,
            addresses: None,
        }));
    }

    /// Emits that the state of a log on a sensor's host has changed.
    pub fn emit_log_source(&self, sensor: &str, log: LogStatus) {
        let LogStatus { state, log, why, remedy } = log;
        self.emit(Event::LogSource(LogSourceEvent { sensor: sensor.to_owned(), log, state, why, remedy }));
    }

    /// Emits that a responder enforces more than before: one event for each decision, and one for the rest.
    pub fn emit_enforced(&self, enforced: &EnforcedRevisions<'_>) {
        let mut unlisted = 0u64;
        for (number, (entry, committed_at)) in enforced.new_entries().enumerate() {
            // A decision that was only prolonged crossed its threshold long ago, and says nothing about the latency.
            let decision = enforced.ledger.decision(entry.decision);
            let new = decision.filter(|decision| decision.created_at == committed_at);
            if let Some(crossed_at) = new.and_then(|decision| decision.threshold_at) {
                let took = enforced.at.since(crossed_at);
                self.shared.metrics.threshold_to_effective.0.observe(took.as_secs_f64());
            }
            let responders = enforced.responders(Some(entry.decision));
            let is_imported = decision.is_none_or(|it| matches!(it.origin, Origin::Import | Origin::Feed));
            if number >= MAX_LISTED_DECISIONS && (responders.is_none() || is_imported) {
                unlisted += 1;
                continue;
            }
            let context = EventContext { revision: Some(entry.revision), ..traced(&entry.trace) };
            let decision =
                EventDecision { id: Some(entry.decision), ..EventDecision::new(entry.verb, &entry.target) };
            let event = EnforcedEvent {
                responders,
                decision: Some(decision),
                after_commit_us: Some(micros(enforced.at.since(committed_at))),
                ..enforced.event()
            };
            self.emit_with(context, Event::Enforced(event));
        }
        let known = enforced.changes.first().is_some_and(|changes| changes.previous <= enforced.after);
        if unlisted > 0 || !known {
            let context = EventContext { revision: Some(enforced.revision), ..EventContext::default() };
            let event = EnforcedEvent {
                after_revision: Some(enforced.after),
                decisions_not_listed: Some(unlisted),
                ..enforced.event()
            };
            self.emit_with(context, Event::Enforced(event));
        }
    }

    /// Emits what decisions have stopped since the last such event.
    pub fn emit_stopped(&self, event: StoppedEvent) {
        self.emit(Event::Stopped(event));
    }

    /// Emits that a decision is not effective on a host.
    pub fn emit_not_effective(&self, responder: &str, not: &NotEffective) {
        let decision = IneffectiveDecision {
            id: not.decision,
            verb: not.verb,
            target: (&not.target).into(),
            reason: not.to_string(),
        };
        let (responder, why) = (responder.to_owned(), not.why.clone());
        self.emit(Event::NotEffective(NotEffectiveEvent { responder, decision: Some(decision), why }));
    }

    /// Emits that a packet sent through a host's firewall bypassed the rules, so that no decision may be effective
    /// there.
    pub fn emit_rules_bypassed(&self, responder: &str, why: &str) {
        let why = format!("packets bypass the firewall rules: {why}");
        self.emit(Event::NotEffective(NotEffectiveEvent {
            responder: responder.to_owned(),
            decision: None,
            why,
        }));
    }

    /// Emits that a responder's decisions differ from the ledger's. The responder then requests a snapshot.
    pub fn emit_digest_differs(&self, responder: &str, revision: u64) {
        let why = format!("the responder's decisions at revision {revision} differ from the ledger's");
        let context = EventContext { revision: Some(revision), ..EventContext::default() };
        let event = NotEffectiveEvent { responder: responder.to_owned(), decision: None, why };
        self.emit_with(context, Event::NotEffective(event));
    }

    /// Emits that another program changed a host's firewall, or that its responder gave up a change.
    pub fn emit_drift(&self, responder: &str, drift: &Drift) {
        let took = drift.noticed_at.zip(drift.repaired_at).map(|(noticed, repaired)| repaired.since(noticed));
        self.emit(Event::Drift(DriftEvent {
            responder: responder.to_owned(),
            what: drift.what.clone(),
            noticed_at: drift.noticed_at,
            repaired_at: drift.repaired_at,
            repaired_after_us: took.map(micros),
        }));
    }

    /// Emits that packets reach a host's rules again, or that this cannot be tested any more.
    pub fn emit_probe(&self, responder: &str, probe: &Probe) {
        let (responder, why) = (responder.to_owned(), probe.why.clone());
        self.emit(Event::Probe(ProbeEvent { responder, met: probe.met, why }));
    }

    /// Emits that a score has reached the warning threshold, without a decision yet.
    pub fn emit_warning(&self, warning: &Warning) {
        let verb = matches!(warning.subject, Subject::Service(_)).then_some(Verb::Shield);
        let techniques = technique_ids(&warning.kinds, verb, &warning.pack_techniques);
        let event = WarningEvent {
            target: (&warning.subject).into(),
            kinds: warning.kinds.iter().map(|kind| kind.name().to_owned()).collect(),
            score: warning.score.total_milli / 1000,
            reason: warning.reason.clone(),
            sensors: warning.sensors.clone(),
            first_packet_at: warning.first_packet_at,
            techniques: techniques.into_iter().map(Into::into).collect(),
            location: Location::default(),
        };
        self.emit_with(traced(&warning.trace), Event::Warning(event));
    }

    /// Emits that a decision proposed by this coordinator's judge was dropped before it reached the log.
    pub fn emit_held_back(&self, decision: &Decision, why: &str) {
        let event = HeldBackEvent {
            decision: decision.into(),
            held_back_by: why.to_owned(),
            location: Location::default(),
        };
        self.emit_with(traced(&decision.trace), Event::HeldBack(event));
    }
}

impl EnforcedRevisions<'_> {
    /// Iterates over the entries that the responder has begun to enforce, each with the time of its commit.
    fn new_entries(&self) -> impl Iterator<Item = (&Entry, Timestamp)> {
        let revisions = self.changes.iter().filter(move |changes| changes.revision <= self.revision);
        revisions.flat_map(move |revision| {
            revision.changes.iter().filter_map(move |change| match change {
                Change::Put(entry) if self.covers(entry) => Some((entry, revision.committed_at)),
                _ => None,
            })
        })
    }

    fn covers(&self, entry: &Entry) -> bool {
        let is_meant = match self.on {
            EnforcedOn::One => true,
            EnforcedOn::Canary => entry.rollout.is_some(),
            EnforcedOn::Many { .. } => {
                entry.rollout.is_none() && self.responders(Some(entry.decision)) > Some(0)
            }
        };
        is_meant && !self.ledger.is_held_back_from(entry.rollout, self.responder)
    }

    /// Returns the number of responders in a sum, without those on which the decision has no effect.
    fn responders(&self, decision: Option<DecisionId>) -> Option<u64> {
        let EnforcedOn::Many { responders, failed } = self.on else { return None };
        Some(responders.saturating_sub(decision.and_then(|id| failed.get(&id).copied()).unwrap_or(0)))
    }

    /// Returns an event with the fields that all events of the report have.
    fn event(&self) -> EnforcedEvent {
        EnforcedEvent {
            responder: self.responder.to_owned(),
            responders: self.responders(None),
            decision: None,
            effective_at: self.at,
            after_commit_us: None,
            after_revision: None,
            decisions_not_listed: None,
        }
    }
}

fn traced(trace: &TraceParent) -> EventContext {
    EventContext { trace_id: Some(trace.trace_id().to_owned()), ..EventContext::default() }
}

fn micros(duration: Duration) -> u64 {
    u64::try_from(duration.as_micros()).unwrap_or(u64::MAX)
}

/// Emits an event whenever the leader, the voters or the live members change, as seen by this coordinator.
pub(super) async fn emit_membership_changes(hub: EventHub) {
    let mut cluster = hub.shared.consensus.cluster();
    let mut before = cluster.borrow_and_update().clone();
    while cluster.changed().await.is_ok() {
        let view = cluster.borrow_and_update().clone();
        if (view.leader, &view.live, &view.voters) != (before.leader, &before.live, &before.voters) {
            hub.emit(membership(&view));
        }
        before = view;
    }
}

/// Returns the event that reports what this coordinator sees.
pub(super) fn membership(view: &ClusterView) -> Event {
    Event::Membership(MembershipEvent::Seen {
        leader: view.leader,
        term: view.term,
        live: view.live.clone(),
        voters: view.voters.clone(),
        learners: view.learners.clone(),
    })
}
