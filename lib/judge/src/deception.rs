//! Judges the use of decoys and honeytokens.
//!
//! Invariants: each kind decides by itself, and adds to no other score. It decides only when a new touch of that kind
//! arrives, so that one password is not punished again by the next connection. Touches never count against a /64.

use super::{
    Exemption, Judge, JudgeOutput, Proposal, RecordContext, Warning,
    compact_time::CompactTime,
    policy_scope::PolicyScope,
    reason::unit,
    rulebook::Rulebook,
    subject::{PastProposal, SubjectKey},
    touches::{MAX_TOUCHES, Touch, Touches},
    traits::traits_of,
    wording::describe_matches,
};
use netguard_core::{
    decision::{Behaviour, Ports, Proof, Score, ScorePart, SimulationCause, Target, Verb},
    evidence::Fact,
    kind::Kind,
    net::Prefix,
    policy::{Measure, Mode, Policy, Rule},
    signature::Signature,
    standing::Standing,
    time::Timestamp,
};
use std::{collections::BTreeSet, time::Duration};

/// Least time between two alerts about one source in the fleet's own networks.
const ALERT_INTERVAL: Duration = Duration::from_secs(600);

/// Touches of one kind that have reached its threshold.
pub(super) struct Finding {
    pub(super) rule: Rule,
    /// `None` if the policy makes no decision of them, or if their source is spared.
    pub(super) verb: Option<Verb>,
    pub(super) score: Score,
    pub(super) reason: String,
    needs_alert: bool,
    newest: Touch,
    first_at: Timestamp,
    agents: Vec<String>,
}

/// Returns what the touches of a source amount to, the gravest kind first.
pub(super) fn findings(
    touches: &Touches,
    (scope, key): (PolicyScope, SubjectKey),
    rulebook: &Rulebook,
    policy: &Policy,
    now: Timestamp,
) -> Vec<Finding> {
    let (rules, ignored) = (rulebook.rules(scope, &key), rulebook.ignored_kinds(&key));
    let exemption = key.source().and_then(|source| rulebook.exemption(source, Some(scope), policy));
    [Kind::Honeytoken, Kind::Decoy, Kind::DecoyContact]
        .into_iter()
        .filter(|kind| !ignored.contains(*kind))
        .filter_map(|kind| {
            Finding::of(touches, rules.iter().find(|rule| rule.row.kind == kind)?, policy, now)
        })
        .map(|finding| finding.with_exemption(exemption))
        .collect()
}

impl Finding {
    /// Withdraws the decision if the source is spared. A honeytoken has an alert of its own.
    fn with_exemption(self, exemption: Option<Exemption>) -> Self {
        let (kind, measure) = (self.rule.row.kind, self.rule.row.measure);
        match exemption.filter(|it| it.covers(measure, kind == Kind::Honeytoken)) {
            Some(exemption) => {
                let needs_alert = self.needs_alert || kind == Kind::Decoy && exemption.alert().is_some();
                Self { verb: None, needs_alert, ..self }
            }
            None => self,
        }
    }

    fn of(touches: &Touches, rule: &Rule, policy: &Policy, now: Timestamp) -> Option<Self> {
        let counts = |touch: &&Touch| {
            Measure::FactCount(touch.fact) == rule.row.measure && now.since(touch.at) <= rule.window
        };
        let counted: Vec<_> = touches.all.iter().filter(counts).collect();
        let measured = counted.iter().map(|touch| touch.count).fold(0, u64::saturating_add);
        let (kind, threshold) = (rule.row.kind, rule.threshold.min(MAX_TOUCHES as u64 - 1));
        let is_beyond = measured.checked_sub(threshold)? > 0;
        let (blocks, needs_alert) = match (kind, touches.is_inside) {
            // Any web page can make its readers connect to several ports.
            (Kind::DecoyContact, false) => (false, false),
            (Kind::DecoyContact, true) => (false, is_beyond),
            (Kind::Decoy, true) => (is_beyond, true),
            _ => (true, false),
        };
        let verb = rule.max_verb.min(if blocks { Verb::Block } else { Verb::Throttle });
        let agents: BTreeSet<_> = counted.iter().map(|touch| touch.agent.to_string()).collect();
        let (newest, weight) = (*counted.last()?, rule.weight);
        let (points_milli, sensors) = (u64::from(weight) * 1000, u32::try_from(agents.len()).ok()?);
        let part = ScorePart { kind, measured, threshold, weight, sensors, points_milli };
        let amount = describe_matches(measured, unit(rule.row.measure), 0);
        let inside = if touches.is_inside { ", from the fleet's own networks" } else { "" };
        Some(Self {
            rule: *rule,
            verb: (rule.mode > Mode::Observe && weight >= policy.act_score).then_some(verb),
            score: Score { total_milli: points_milli, parts: vec![part] },
            reason: format!("{} ({kind}: {amount}{inside})", newest.words),
            needs_alert,
            newest: newest.clone(),
            first_at: counted.first()?.at,
            agents: agents.into_iter().collect(),
        })
    }

    /// Whether an earlier proposal makes one with this verb needless.
    fn is_settled_by(
        &self,
        past: &PastProposal,
        (verb, ports): (Verb, Option<Ports>),
        now: Timestamp,
    ) -> bool {
        let kind = self.rule.row.kind;
        (past.kind == kind || past.kind == Kind::Honeytoken || (kind == Kind::DecoyContact && !past.alert))
            && past.verb >= verb
            && [None, ports].contains(&past.ports)
            && now < past.repeat_after()
            && !(past.simulated && self.rule.mode == Mode::Enforce)
    }

    fn warning(&self, case: &RecordContext<'_>) -> Warning {
        Warning {
            subject: case.record.subject.clone(),
            kinds: vec![self.rule.row.kind],
            score: self.score.clone(),
            sensors: self.agents.clone(),
            sources: Vec::new(),
            reason: self.reason.clone(),
            trace: case.arrival.trace.clone(),
            first_packet_at: self.first_at,
            pack_techniques: Vec::new(),
        }
    }

    fn into_proposal(self, verb: Verb, target: Target, case: &RecordContext<'_>) -> Proposal {
        Proposal {
            verb,
            target,
            kinds: vec![self.rule.row.kind],
            score: self.score,
            proof: self.newest.proof,
            sensors: self.agents,
            witness: Some(case.arrival.sensor.to_owned()),
            sample_flows: case.record.flows.clone(),
            reason: self.reason,
            ttl: self.rule.ttl,
            simulated_because: (self.rule.mode != Mode::Enforce).then_some(SimulationCause::Policy),
            trace: case.arrival.trace.clone(),
            batches: Vec::new(),
            first_packet_at: self.first_at.min(case.record.first_packet),
            threshold_at: case.record.last_packet,
            service: case.record.attacked,
            behaviour: None,
            served_by: Vec::new(),
        }
    }
}

impl Judge {
    /// Judges the touches in a record, if it has any.
    pub(super) fn observe_touches(&mut self, key: SubjectKey, case: &RecordContext<'_>) -> Vec<Proposal> {
        let (record, now) = (case.record, case.arrival.now);
        let has_touches = record.proof == Proof::Decoy
            || (record.proof >= Proof::Handshake && record.counters.get(Fact::Honeytoken) > 0);
        let (SubjectKey::Source(source), true) = (key, has_touches) else { return Vec::new() };
        let state = self.subjects.entry((case.scope, key));
        state.last = state.last.max(CompactTime::of(case.at));
        let rare = state.rare_mut();
        rare.client =
            rare.client.take().max((!record.client.is_empty()).then(|| record.client.as_str().into()));
        let touches = rare.touches.get_or_insert_default();
        let new = touches.add(case.arrival, record, case.at);
        let mut found = findings(touches, (case.scope, key), &self.rulebook, case.policy, now);
        found.retain(|finding| new.contains(&finding.newest.fact));

        // The alert is no part of the decision, since hosts of the fleet are often on the allowlist.
        let mut output = JudgeOutput::default();
        if now.since(touches.alerted.begin()) >= ALERT_INTERVAL {
            let alert = found.iter().find(|finding| finding.needs_alert).map(|finding| finding.warning(case));
            output.detection = alert.map(|alert| Warning { kinds: vec![Kind::Decoy], ..alert });
            let observed = found.iter().find(|it| it.verb.is_none() && it.newest.fact != Fact::DecoyContact);
            output.warning = observed.map(|finding| finding.warning(case));
            if output.detection.is_some() || output.warning.is_some() {
                touches.alerted = CompactTime::of(now);
            }
        }

        let mut proposals = Vec::new();
        for finding in found {
            let Some(verb) = finding.verb else { continue };
            // A colleague has mistyped the port, or has scanned the host.
            let is_user = finding.rule.row.kind == Kind::Decoy
                && verb == Verb::Block
                && !case.policy.lacks_scopes
                && self.rulebook.users.standing(&key, state, case.policy) == Standing::User;
            let ports = record.attacked.filter(|_| is_user).map(|service| Ports::around(service.port));
            if state.rare().proposed.iter().any(|past| finding.is_settled_by(past, (verb, ports), now)) {
                continue;
            }
            let traits = traits_of(state);
            let behaviour = (is_user || !traits.is_empty()).then(|| {
                Box::new(Behaviour { traits, is_user, had_successes: is_user, ..Behaviour::default() })
            });
            let proposal = Proposal {
                behaviour,
                ..finding.into_proposal(verb, Target::of_source(Prefix::host(source), ports), case)
            };
            state.remember_proposal(PastProposal::of(&proposal, Signature::default(), false, now));
            proposals.push(proposal);
        }
        state.update_weight(&mut self.weight);
        self.take_output(output);
        proposals
    }
}
