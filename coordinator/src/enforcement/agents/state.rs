//! The last known state of an agent.

use super::{
    DecisionEffect, history::EffectiveHistory, reputation::Reputation, scanned::Scanned,
    stopped::StoppedTotals,
};
use netguard_cluster::wall_clock::now;
use netguard_core::{
    alert::{DOUBTS_ABOUT_RULES, FIREWALL_BYPASSED, Problem},
    content::UsedContent,
    decision::{DecisionId, Target, Verb},
    identity::Role,
    logs::LogStatus,
    rollout::CanaryReport,
    shard::NodeId,
    time::Timestamp,
};
use netguard_proto::{
    convert::{AgentStatus, Condition, KnownPeersReport, NotEffective, Probe},
    v1::{DecoyReport, EvidenceTotals, PodLogs, ServiceStatus},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

/// The reason why a decision may not be effective although the firewall has its rule.
const MAY_BE_BYPASSED: &str = "the firewall has its rule, but packets may bypass it: see `netguard status`";
/// The reason why a decision is not effective that only a later version supports.
const UNSUPPORTED: &str = "this responder's version does not support it: upgrade the responder";

#[derive(Debug, Default)]
pub(super) struct AgentState {
    pub(super) connection: Option<(u64, CancellationToken)>,
    pub(super) last_seen: Timestamp,
    pub(super) version: String,
    pub(super) address: String,
    pub(super) acknowledged: u64,
    pub(super) losses: BTreeMap<String, u64>,
    pub(super) conditions: BTreeSet<String>,
    pub(super) explained: Vec<Condition>,
    /// Decisions that the responder's version does not support.
    pub(super) unsupported_decisions: Vec<DecisionId>,
    pub(super) reputation: Reputation,
    pub(super) effective: EffectiveHistory,
    pub(super) effective_at: Timestamp,
    pub(super) not_effective: Vec<NotEffective>,
    pub(super) backend: String,
    pub(super) entries: u64,
    pub(super) digest_equal: bool,
    pub(super) serves_proxies: bool,
    pub(super) access: Option<netguard_proto::v1::AccessReport>,
    pub(super) stopped: StoppedTotals,
    pub(super) probe: Option<Probe>,
    pub(super) canary_reports: Vec<CanaryReport>,
    pub(super) known_peers: KnownPeersReport,
    /// What a sensor uses, and when it reported that.
    pub(super) contents: Option<(Instant, Vec<UsedContent>)>,
    /// The logs of a sensor's host. They are kept while it is away, so that only changes are reported as events.
    pub(super) logs: Option<Vec<LogStatus>>,
    pub(super) services: Vec<ServiceStatus>,
    pub(super) pods: Option<PodLogs>,
    pub(super) decoy: Option<Box<DecoyReport>>,
    /// Counts the changes of contents, logs, services and the decoy's report, which are too long to compare in each scan.
    pub(super) long_reports: u64,
    /// What became of the records of a sensor or decoy, while it is connected.
    pub(super) totals: Option<Box<EvidenceTotals>>,
    pub(super) scanned: Scanned,
    pub(super) processes: super::processes::Processes,
}

impl AgentState {
    /// Describes the agent to admins and other coordinators.
    pub(super) fn describe(&self, (role, id): &(Role, String), node: NodeId) -> AgentStatus {
        let (quarantined_until, quarantined_for) =
            self.reputation.describe_quarantine(now()).unwrap_or_default();
        let explained: BTreeSet<String> =
            self.explained.iter().map(|condition| condition.name.clone()).collect();
        AgentStatus {
            quarantined_until,
            quarantined_for,
            process: self.processes.current,
            connected_at: self.processes.connected_at,
            id: id.clone(),
            role: role.name().to_owned(),
            connected: self.connection.is_some(),
            last_seen: self.last_seen,
            coordinator: node,
            version: self.version.clone(),
            address: self.address.clone(),
            effective_revision: self.effective.latest(),
            effective_at: self.effective_at,
            backend: self.backend.clone(),
            entries: self.entries,
            not_effective: self
                .not_effective
                .iter()
                .map(NotEffective::to_string)
                .chain(self.describe_unsupported())
                .chain(self.describe_bypassed_rules())
                .collect(),
            digest_equal: self.digest_equal,
            serves_proxies: self.serves_proxies,
            access: self.access.clone(),
            acknowledged: self.acknowledged,
            losses: self.losses.clone(),
            conditions: self.conditions.union(&explained).cloned().collect(),
            explained: self.explained.clone(),
            canary_reports: self.canary_reports.clone(),
            known_peers: Some(self.known_peers.clone()),
            probe: self.probe.clone(),
            contents: self.used_content().collect(),
            decoy: self.decoy.as_deref().cloned(),
            services: self.services.clone(),
            pods: self.pods.clone(),
            logs: self.logs.clone().unwrap_or_default(),
            ..AgentStatus::default()
        }
    }

    /// Returns what a sensor uses. A connected one has been using it since its report too.
    fn used_content(&self) -> impl Iterator<Item = UsedContent> {
        let is_connected = self.connection.is_some();
        self.contents.iter().flat_map(move |(reported_at, contents)| {
            let since = if is_connected { reported_at.elapsed() } else { Duration::ZERO };
            contents.iter().map(move |used| UsedContent { used_for: used.used_for + since, ..used.clone() })
        })
    }

    pub(super) fn effect(
        &self,
        id: &str,
        decision: DecisionId,
        target: Option<(Verb, Target)>,
        revision: u64,
    ) -> DecisionEffect {
        let failed = self.not_effective.iter().find(|not| {
            not.decision == Some(decision)
                || (not.decision.is_none() && target == Some((not.verb, not.target)))
        });
        let since = self.effective.effective_since(revision);
        let too_old = self.unsupported_decisions.contains(&decision);
        let may_be_bypassed = self.conditions.contains(FIREWALL_BYPASSED);
        let doubt = DOUBTS_ABOUT_RULES
            .into_iter()
            .find(|name| self.conditions.contains(*name))
            .and_then(Problem::of_kind);
        let is_certain = failed.is_none() && doubt.is_none() && !too_old && !may_be_bypassed;
        let why_not = match (failed, since) {
            _ if too_old => UNSUPPORTED.to_owned(),
            (Some(not), _) => not.why.clone(),
            (None, None) => {
                format!("at revision {}, but the decision needs {revision}", self.effective.latest())
            }
            (None, Some(_)) if may_be_bypassed => MAY_BE_BYPASSED.to_owned(),
            (None, Some(_)) => doubt.map_or("", |problem| problem.meaning).to_owned(),
        };
        DecisionEffect {
            responder: id.to_owned(),
            effective: is_certain && since.is_some(),
            effective_at: if is_certain { since.flatten() } else { None },
            why_not,
            connected: self.connection.is_some(),
            last_seen: self.last_seen,
            stopped: self.stopped.of_decision(decision),
        }
    }

    /// Whether the responder enforces everything up to `revision`.
    pub(super) fn enforces_up_to(&self, revision: u64) -> bool {
        self.effective.latest() >= revision
            && self.not_effective.is_empty()
            && self.unsupported_decisions.is_empty()
            && self.describe_bypassed_rules().is_none()
    }

    /// Describes the decisions that the responder's version does not support.
    fn describe_unsupported(&self) -> impl Iterator<Item = String> {
        self.unsupported_decisions.iter().map(|decision| format!("decision {decision}: {UNSUPPORTED}"))
    }

    /// Describes why packets bypass the rules, if they do.
    pub(super) fn describe_bypassed_rules(&self) -> Option<String> {
        let probe = self.probe.as_ref().filter(|probe| probe.probed_at.is_some() && !probe.met)?;
        Some(format!("packets bypass the firewall rules: {}", probe.why))
    }
}
