//! Shows which decisions another policy would lead to, for the current evidence or for a recording.

use super::{
    Arrival, Fleet, Judge, Proposal, SubjectKey, compact_time::CompactTime, deception, evaluate::by_effect,
    measure::measure_rule_matches, measure_all, reach, reason_of, rulebook::Rulebook,
    subject_entry::SubjectEntry, subject_table,
};
use netguard_core::{
    decision::{Target, Verb},
    evidence::EvidenceRecord,
    feed::Listings,
    kind::Kind,
    policy::{Mode, Policy},
    rules::RuleSet,
    time::Timestamp,
    trace::TraceParent,
};
use std::{collections::BTreeMap, sync::Arc, time::Duration};

/// A decision that a policy would lead to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PreviewedDecision {
    pub verb: Verb,
    pub target: Target,
    /// Whether the decision would only be shown, not enforced.
    pub simulated: bool,
    /// The strongest kind first.
    pub kinds: Vec<Kind>,
    /// In thousandths of a point.
    pub score_milli: u64,
    pub reason: String,
}

/// What a change of policy does to a decision.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum DecisionChange {
    Gained,
    Lost,
    Kept,
}

impl DecisionChange {
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Gained => "gained",
            Self::Lost => "lost",
            Self::Kept => "kept",
        }
    }
}

/// Compares the decisions of two policies. If a decision is enforced under one policy and only shown under the other,
/// it counts as one gained and one lost.
#[must_use]
pub fn compare(
    before: Vec<PreviewedDecision>,
    after: Vec<PreviewedDecision>,
) -> Vec<(DecisionChange, PreviewedDecision)> {
    let by_key = |decisions: Vec<PreviewedDecision>| -> BTreeMap<_, _> {
        decisions
            .into_iter()
            .map(|decision| ((decision.target, decision.verb, decision.simulated), decision))
            .collect()
    };
    let (mut before, after) = (by_key(before), by_key(after));
    let after = after.into_iter().map(|(key, decision)| {
        (if before.remove(&key).is_some() { DecisionChange::Kept } else { DecisionChange::Gained }, decision)
    });
    let mut changes: Vec<_> = after.collect();
    changes.extend(before.into_values().map(|decision| (DecisionChange::Lost, decision)));
    changes.sort_by_key(|(change, decision)| (*change, decision.target, decision.verb));
    changes
}

/// Interval at which the judge's timeouts are processed, as in a coordinator.
const TICK_INTERVAL: Duration = Duration::from_secs(1);
/// Maximum number of decisions in one replay. More would not help to assess a policy.
const MAX_DECISIONS: usize = 100_000;

/// Judges old evidence again under another policy, with the time at which it arrived. The result are the decisions
/// that the policy would have led to.
#[derive(Debug)]
pub struct Replay<'a> {
    judge: Judge,
    policy: &'a Policy,
    ticked: Timestamp,
    pub signs: netguard_suspects::Recording,
    /// The latest decision for each target and verb, as the ledger would contain it.
    decided: BTreeMap<(Target, Verb, bool), PreviewedDecision>,
}

impl<'a> Replay<'a> {
    #[must_use]
    pub fn new(policy: &'a Policy) -> Self {
        let (judge, ticked) = (Judge::new(0), Timestamp::default());
        Self { judge, policy, ticked, signs: Default::default(), decided: BTreeMap::new() }
    }

    /// Judges by the rules of these packs, too.
    #[must_use]
    pub fn with_rules(mut self, rules: RuleSet) -> Self {
        self.judge.set_rules(rules);
        self
    }

    /// Lets the entries of these feeds support evidence.
    #[must_use]
    pub fn with_listings(mut self, listings: Arc<dyn Listings>) -> Self {
        self.judge.set_listings(listings);
        self
    }

    /// Processes a record, with the fleet at that time. Records must be in the order of their arrival.
    pub fn observe(&mut self, arrival: &Arrival<'_>, record: &EvidenceRecord, fleet: Fleet) {
        if arrival.now.since(self.ticked) >= TICK_INTERVAL {
            self.judge.tick(arrival.now);
            self.ticked = arrival.now;
        }
        let proposals = self.judge.observe(arrival, record, self.policy, fleet);
        self.record_decisions(proposals);
        // A preview uses neither warnings nor detections.
        self.judge.take_warnings();
        self.judge.take_detections();
        self.judge.record_signs(&mut self.signs, arrival.now);
    }

    /// Returns the decisions, sorted by target.
    #[must_use]
    pub fn finish(self) -> Vec<PreviewedDecision> {
        self.decided.into_values().collect()
    }

    fn record_decisions(&mut self, proposals: Vec<Proposal>) {
        for proposal in proposals {
            let key = (proposal.target, proposal.verb, proposal.is_simulated());
            if self.decided.len() >= MAX_DECISIONS && !self.decided.contains_key(&key) {
                continue;
            }
            let decision = PreviewedDecision {
                verb: proposal.verb,
                target: proposal.target,
                simulated: proposal.is_simulated(),
                kinds: proposal.kinds,
                score_milli: proposal.score.total_milli,
                reason: proposal.reason,
            };
            self.decided.insert(key, decision);
        }
    }
}

/// Judges the evidence of a recording, given with the times at which it was sent and in that order, as if a single
/// sensor had reported it.
#[must_use]
pub fn replay<'a, 'p>(
    evidence: impl Iterator<Item = (Timestamp, &'a EvidenceRecord)>,
    policy: &'p Policy,
    rules: RuleSet,
) -> Replay<'p> {
    let (mut replay, trace) = (Replay::new(policy).with_rules(rules), TraceParent::default());
    for (sequence, (now, record)) in (1..).zip(evidence) {
        let arrival = Arrival { sensor: "recording", epoch: 1, sequence, trace: &trace, now };
        replay.observe(&arrival, record, Fleet::with_one_judge(1));
    }
    replay
}

/// Two policies that are compared on a judge's current evidence. This works on excerpts, so that the judge can
/// continue in the meantime.
#[derive(Debug)]
pub struct PolicyPreview {
    policies: [(Policy, Rulebook); 2],
    now: Timestamp,
    fleet: Fleet,
}

/// A copy of a part of the judge's state.
#[derive(Debug)]
pub struct Excerpt(Vec<SubjectEntry>);

impl Judge {
    /// Number of excerpts that together contain everything.
    pub const EXCERPTS: usize = subject_table::SHARDS;

    /// Prepares a comparison of `policy` with the one in force.
    #[must_use]
    pub fn preview_policy(
        &self,
        in_force: Policy,
        policy: Policy,
        now: Timestamp,
        fleet: Fleet,
    ) -> PolicyPreview {
        let prepare = |policy: Policy| {
            let rulebook = self.rulebook.with_policy(&policy);
            (policy, rulebook)
        };
        PolicyPreview { policies: [prepare(in_force), prepare(policy)], now, fleet }
    }

    /// Copies one of [`Self::EXCERPTS`] parts of the state, with the subjects that had evidence after `since`.
    #[must_use]
    pub fn excerpt(&self, place: usize, since: Timestamp) -> Excerpt {
        let since = CompactTime::of(since);
        let recent = self.subjects.shard(place).filter(|entry| entry.summary().last >= since);
        Excerpt(recent.cloned().collect())
    }
}

impl PolicyPreview {
    /// Returns the decisions that the policy in force and the other one lead to. The judge keeps no evidence for
    /// which the policy in force has no rule, so windows longer than its own contain nothing more.
    #[must_use]
    pub fn decide(&self, excerpt: &Excerpt) -> [Vec<PreviewedDecision>; 2] {
        self.policies.each_ref().map(|(policy, rulebook)| {
            excerpt
                .0
                .iter()
                .flat_map(|entry| previewed_decisions(entry, policy, rulebook, self.now, self.fleet))
                .collect()
        })
    }
}

fn previewed_decisions(
    entry: &SubjectEntry,
    policy: &Policy,
    rulebook: &Rulebook,
    now: Timestamp,
    fleet: Fleet,
) -> Vec<PreviewedDecision> {
    let ((scope, key), state) = (&entry.key, entry.state());
    if matches!(key, SubjectKey::Neighbourhood(_)) && state.member_count() <= 1 {
        return Vec::new();
    }
    let rules = rulebook.rules(*scope, key);
    let Some(target) = key.target() else { return Vec::new() };
    let ignored_kinds = rulebook.ignored_kinds(key);
    let mut measurements = measure_all(key, &state, rules, &ignored_kinds, now, fleet, false);
    measurements.extend(measure_rule_matches(key, &state, *scope, rulebook, &ignored_kinds, (now, now)));
    let standing = rulebook.users.standing(key, &state, policy);
    let exemption = target.source().and_then(|source| rulebook.exemption(source, Some(*scope), policy));
    reach::narrow(&mut measurements, &state, standing, exemption, policy);
    let [actions, strict, alerts] = by_effect(&measurements);
    let act_milli = u64::from(policy.act_score) * 1000;
    let supports = rulebook.supporters.of(key, rules, &ignored_kinds, now);
    let assessments = [(actions, supports.as_slice()), (strict, &[]), (alerts, &[])];
    let assessments = assessments.iter().filter_map(|(of, supports)| {
        reach::assess(of, &Default::default(), supports, act_milli).into_iter().next()
    });
    let decisions = assessments.map(|assessment| PreviewedDecision {
        verb: assessment.verb,
        target: assessment.narrow(target),
        simulated: !assessment.is_enforced(),
        kinds: assessment.kinds(),
        score_milli: assessment.score.total_milli,
        reason: reason_of(key, &state, &assessment),
    });
    let touches = state.rare().touches.iter();
    let mut found =
        touches.flat_map(|touches| deception::findings(touches, entry.key, rulebook, policy, now));
    let of_touches = found.find_map(|finding| {
        Some(PreviewedDecision {
            verb: finding.verb?,
            target,
            simulated: finding.rule.mode != Mode::Enforce,
            kinds: vec![finding.rule.row.kind],
            score_milli: finding.score.total_milli,
            reason: finding.reason,
        })
    });
    decisions.chain(of_touches).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::{evidence::Fact, policy::KindSettings, subject::Subject};

    fn scan(ports: u16) -> EvidenceRecord {
        let at = Timestamp::from_secs(1_800_000_000);
        let mut record = EvidenceRecord::new(Subject::Source("198.51.100.7".parse().unwrap()), at, at);
        for port in 1..=ports {
            record.counters.add(Fact::Attempt, 1);
            record.counters.add(Fact::Silent, 1);
            record.failed_ports.insert_port(port);
            record.failed_hosts.insert_address("10.0.0.1".parse().unwrap());
        }
        record
    }

    #[test]
    fn a_policy_is_previewed_on_a_recording_and_on_current_evidence() {
        let (now, record) = (Timestamp::from_secs(1_800_000_001), scan(20));
        let (before, mut after) = (Policy::default(), Policy::default());
        let lax = KindSettings { threshold: Some(30), ..KindSettings::default() };
        after.kinds.insert("port_scan".into(), lax);
        let replayed =
            |policy: &Policy| replay([(now, &record)].into_iter(), policy, RuleSet::default()).finish();
        let mut judge = Judge::new(1);
        let trace = TraceParent::default();
        let arrival = Arrival { sensor: "a", epoch: 1, sequence: 1, trace: &trace, now };
        judge.observe(&arrival, &record, &before, Fleet::with_one_judge(1));
        let current = |policy: &Policy| -> Vec<PreviewedDecision> {
            let preview = judge.preview_policy(policy.clone(), policy.clone(), now, Fleet::with_one_judge(1));
            let decide = |place| {
                let [before, after] = preview.decide(&judge.excerpt(place, Timestamp::default()));
                assert_eq!(before, after);
                after
            };
            (0..Judge::EXCERPTS).flat_map(decide).collect()
        };
        assert_eq!(replayed(&before), current(&before));
        let effects = |before, after| {
            let effects: Vec<_> = compare(before, after).into_iter().map(|(effect, _)| effect).collect();
            effects
        };
        assert_eq!(effects(replayed(&before), replayed(&after)), [DecisionChange::Lost]);
        assert_eq!(effects(current(&after), current(&before)), [DecisionChange::Gained]);
        assert_eq!(effects(current(&before), current(&before)), [DecisionChange::Kept]);
        after.kinds.clear();
        after.mode = Mode::Enforce;
        assert_eq!(
            effects(current(&before), current(&after)),
            [DecisionChange::Gained, DecisionChange::Lost],
            "the decision is enforced instead of shown"
        );
    }
}
