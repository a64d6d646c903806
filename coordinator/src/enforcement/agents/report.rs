//! Reports of responders: what their kernels enforce, and what has changed since the last report.

use super::{
    Agents,
    history::EffectiveHistory,
    stopped::{Increase, StoppedTotals},
};
use netguard_cluster::wall_clock::now;
use netguard_core::{
    decision::DecisionId, event::ConditionAction, identity::Role, rollout::CanaryReport, time::Timestamp,
};
use netguard_proto::convert::{Condition, Drift, KnownPeersReport, NotEffective, Probe};
use std::collections::BTreeSet;

/// The most entries about decisions that are not effective, read from a report and stored for a responder.
pub(crate) const MAX_NOT_EFFECTIVE: usize = 1_024;

/// A responder's report after conversion.
#[derive(Debug, Clone, Default)]
pub struct Report {
    pub effective_revision: u64,
    pub effective_at: Option<Timestamp>,
    /// The revisions of delayed reports that this one replaces, with their times.
    pub earlier: Vec<(u64, Timestamp)>,
    pub is_of_large_fleet: bool,
    pub not_effective: Vec<NotEffective>,
    pub digest: Option<(u64, bool)>,
    pub backend: String,
    pub entries: u64,
    pub serves_proxies: bool,
    pub access: Option<netguard_proto::v1::AccessReport>,
    pub drift: Vec<Drift>,
    /// Totals since each decision took effect there, not differences.
    pub stopped: Vec<netguard_proto::convert::Stopped>,
    pub probe: Option<Probe>,
    pub canary_reports: Vec<CanaryReport>,
    pub known_peers: KnownPeersReport,
    /// All conditions that exist now.
    pub conditions: Vec<Condition>,
    /// Decisions that the responder's version does not support.
    pub unsupported_decisions: Vec<DecisionId>,
}

/// What changed with a report.
#[derive(Debug, Default)]
pub struct ReportChanges {
    /// The revisions that became effective: those after the first number, up to the second, with the time.
    pub effective: Option<(u64, u64, Timestamp)>,
    /// The same for the delayed reports before it.
    pub earlier: Vec<(u64, u64, Timestamp)>,
    pub not_effective: Vec<NotEffective>,
    pub digest_differs: Option<u64>,
    pub drift: Vec<Drift>,
    pub stopped: Vec<Increase>,
    /// Why packets bypass the rules, if that is new.
    pub rules_bypassed: Option<String>,
    /// The result of a probe, if it has changed: packets reach the rules again, or that cannot be tested any more.
    pub probe_change: Option<Probe>,
    /// Rollouts whose canary reports a problem.
    pub failing_canaries: Vec<CanaryReport>,
    /// The name of each changed condition. One that the first report to this coordinator has existed before.
    pub conditions: Vec<(String, ConditionAction)>,
}

fn failure_key(not: &NotEffective) -> impl Ord {
    (not.decision, not.verb, not.target, &not.why)
}

impl Agents {
    /// Stores a responder's report and returns what has changed.
    #[must_use]
    pub fn report(&self, id: &str, mut report: Report) -> ReportChanges {
        let at = now();
        let mut changes = ReportChanges::default();
        let mut table = self.table();
        table.evict_disconnected();
        let agent = table.agents.entry((Role::Responder, id.to_owned())).or_default();
        agent.last_seen = at;
        // The time comes from the responder's clock. If that is wrong, it must not lie in the future.
        let effective_at = report.effective_at.unwrap_or(at).min(at);
        let mut before = agent.effective.latest();
        let begins = if before == 0 { ConditionAction::Holds } else { ConditionAction::Begins };
        for (revision, since) in report.earlier {
            if revision < report.effective_revision && agent.effective.record(revision, since.min(at)) {
                changes.earlier.push((std::mem::replace(&mut before, revision), revision, since.min(at)));
            }
        }
        if agent.effective.record(report.effective_revision, effective_at) {
            agent.effective_at = effective_at;
            changes.effective = Some((before, report.effective_revision, effective_at));
        }
        if report.is_of_large_fleet {
            agent.effective.shorten();
        }
        let known: BTreeSet<_> = agent.not_effective.iter().map(failure_key).collect();
        changes.not_effective =
            report.not_effective.iter().filter(|not| !known.contains(&failure_key(not))).cloned().collect();
        drop(known);
        agent.not_effective = report.not_effective;
        agent.not_effective.truncate(MAX_NOT_EFFECTIVE);
        if let Some((revision, equal)) = report.digest {
            agent.digest_equal = equal;
            changes.digest_differs = (!equal).then_some(revision);
        }
        (agent.entries, agent.serves_proxies) = (report.entries, report.serves_proxies);
        changes.stopped = agent.stopped.update(&report.stopped, at, report.entries);
        changes.drift = report.drift;
        agent.access = report.access;
        if let Some(probe) = report.probe {
            let unmet = |probe: &Probe| (probe.probed_at.is_some() && !probe.met).then(|| probe.why.clone());
            let before = agent.probe.as_ref().and_then(unmet);
            changes.rules_bypassed = unmet(&probe).filter(|why| before.as_ref() != Some(why));
            let state = |probe: &Probe| (probe.probed_at.is_some(), probe.met);
            let was = agent.probe.as_ref().map(state);
            // A successful first probe is no change.
            let is_new = was.map_or(!probe.met, |was| was != state(&probe));
            changes.probe_change = (is_new && changes.rules_bypassed.is_none()).then(|| probe.clone());
            agent.probe = Some(probe);
        }
        changes.failing_canaries =
            report.canary_reports.iter().filter(|report| !report.problem.is_empty()).cloned().collect();
        agent.canary_reports = report.canary_reports;
        agent.known_peers = report.known_peers;
        if let Some(copied) = agent.processes.condition(at) {
            report.conditions.retain(|condition| condition.name != copied.name);
            report.conditions.push(copied);
        }
        let current: BTreeSet<String> =
            report.conditions.iter().map(|condition| condition.name.clone()).collect();
        let with_action = |name: &String, action| (name.clone(), action);
        let started = current.difference(&agent.conditions).map(|name| with_action(name, begins));
        changes.conditions = agent
            .conditions
            .difference(&current)
            .map(|name| with_action(name, ConditionAction::Ends))
            .chain(started)
            .collect();
        agent.conditions = current;
        agent.explained = report.conditions;
        agent.unsupported_decisions = report.unsupported_decisions;
        if !report.backend.is_empty() {
            agent.backend = report.backend;
        }
        changes
    }

    /// Deletes what a responder reported, because it restarts and its host may have rebooted, or because it reported
    /// about another ledger.
    pub fn forget_reports(&self, id: &str) {
        if let Some(agent) = self.table().agents.get_mut(&(Role::Responder, id.to_owned())) {
            agent.effective = EffectiveHistory::default();
            agent.not_effective.clear();
            agent.unsupported_decisions.clear();
            agent.stopped = StoppedTotals::default();
            agent.probe = None;
            agent.canary_reports.clear();
            agent.known_peers = KnownPeersReport::default();
        }
    }
}
