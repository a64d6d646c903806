//! Canary rollouts: the leader chooses the responders that enforce a large change first, and ends the rollout by their
//! reports.
//!
//! Invariants: all decisions about a rollout are in the ledger, and canaries report for how long they have been
//! healthy, so that a new leader continues where the old one stopped; any coordinator that receives a bad report acts
//! on it, and acting twice has no effect.

use crate::enforcement::agents::{Agents, ReportChanges};
use netguard_cluster::{raft::Consensus, wall_clock::now};
use netguard_core::{
    escape::beginning,
    identity::Role,
    rollout::{CanaryReport, Rollout, RolloutAction, RolloutId, canary_count, choose_canaries, next_action},
    trace::TraceParent,
};
use netguard_ledger::{Actor, Command, ContentCommand, Ledger, RequestId};
use netguard_proto::convert::AgentStatus;
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// How often the canaries are checked while there is a rollout.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// A canary may be disconnected for this long and stay one, while it renews its certificate or its coordinator
/// restarts.
pub(crate) const DISCONNECT_TOLERANCE: Duration = Duration::from_secs(5);
/// The longest reason that the ledger accepts, in bytes.
const MAX_REASON_BYTES: usize = 512;

/// The last reports of canaries, by responder.
type Reports = BTreeMap<String, CanaryReport>;

/// Advances every rollout while this coordinator is the leader.
pub(crate) async fn drive_rollouts(consensus: Consensus, agents: Agents) {
    let mut applied = consensus.applied();
    let mut cluster = consensus.cluster();
    loop {
        applied.borrow_and_update();
        let is_leader = {
            let view = cluster.borrow_and_update();
            view.leader == Some(view.node_id)
        };
        if is_leader && consensus.ledger().pending_rollouts().next().is_some() {
            check_rollouts(&consensus, &agents).await;
            tokio::time::sleep(CHECK_INTERVAL).await;
            continue;
        }
        tokio::select! {
            changed = applied.changed() => if changed.is_err() { return },
            changed = cluster.changed() => if changed.is_err() { return },
        }
    }
}

/// Lifts the decisions of reverted rollouts step by step, and closes the breaker that an older release has left open,
/// while this coordinator is the leader.
pub(crate) async fn finish_reverts(consensus: Consensus) {
    let mut changes = consensus.changes();
    loop {
        let is_leader = consensus.cluster().borrow().leader == Some(consensus.node_id());
        let next = {
            let ledger = consensus.ledger();
            let revert = ledger.unfinished_revert();
            revert
                .map(|it| Command::RolloutRevert { id: it.id, why: it.why.clone() })
                .or_else(|| ledger.breaker_closing())
        };
        let Some(step) = next.filter(|_| is_leader) else {
            changes.next().await;
            continue;
        };
        let actor = Actor::Leader(consensus.node_id());
        let applied = consensus.propose(RequestId(rand::random()), actor, TraceParent::default(), step).await;
        if !applied.is_ok_and(|applied| applied.outcome.is_ok()) {
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
    }
}

async fn check_rollouts(consensus: &Consensus, agents: &Agents) {
    let ledger = consensus.ledger();
    let canaries = ledger.pending_rollouts().map(|rollout| rollout.canaries.clone()).collect();
    let known = agents.query_canaries(consensus, Role::Responder, canaries).await;
    let fleet = Responders::of(known.into_iter(), &ledger);
    for rollout in ledger.pending_rollouts() {
        if let Some(command) = next_command(rollout, &fleet, &ledger) {
            propose(consensus, command).await;
        }
    }
}

/// The current state of the responders.
#[derive(Debug, Default)]
struct Responders {
    connected: BTreeSet<String>,
    /// Connected, or disconnected for no longer than [`DISCONNECT_TOLERANCE`].
    available: BTreeSet<String>,
    reports: BTreeMap<RolloutId, Reports>,
}

impl Responders {
    fn of(agents: impl Iterator<Item = AgentStatus>, ledger: &Ledger) -> Self {
        let mut fleet = Self::default();
        let recently = now().saturating_sub(DISCONNECT_TOLERANCE);
        let is_enrolled =
            |id: &str| ledger.agent(Role::Responder, id).is_some_and(|agent| agent.revoked.is_none());
        for agent in agents.filter(|agent| agent.role == Role::Responder.name() && is_enrolled(&agent.id)) {
            if agent.connected || agent.last_seen > recently {
                fleet.available.insert(agent.id.clone());
            }
            if agent.connected {
                fleet.connected.insert(agent.id.clone());
            }
            for report in agent.canary_reports {
                fleet.reports.entry(report.rollout).or_default().insert(agent.id.clone(), report);
            }
        }
        fleet
    }
}

/// Returns the next command for a rollout, if it needs one.
fn next_command(rollout: &Rollout, fleet: &Responders, ledger: &Ledger) -> Option<Command> {
    let settings = &ledger.policy().canary;
    let id = rollout.id;
    if rollout.canaries.is_empty() || rollout.canaries.iter().any(|canary| !fleet.available.contains(canary))
    {
        let count = canary_count(fleet.connected.len(), settings.percent, settings.max_hosts);
        let staying: Vec<String> =
            rollout.canaries.iter().filter(|canary| fleet.available.contains(*canary)).cloned().collect();
        let candidates = fleet.connected.iter().chain(&staying).cloned().collect();
        let canaries = choose_canaries(id.0, &staying, &candidates, count);
        // Without any responder the rollout waits. Nobody enforces it in that case.
        let has_changed = !canaries.is_empty() && canaries != rollout.canaries;
        return has_changed.then_some(Command::RolloutStage { id, canaries });
    }
    let none = Reports::new();
    let reports = fleet.reports.get(&id).unwrap_or(&none);
    let hold = Duration::from_secs(settings.hold_seconds.into());
    let deadline = Duration::from_secs(settings.deadline_seconds.into());
    match next_action(rollout, reports, now(), hold, deadline) {
        RolloutAction::Wait => None,
        RolloutAction::Promote { why } => Some(Command::RolloutPromote { id, why: truncate_reason(why) }),
        RolloutAction::Revert { why } => Some(Command::RolloutRevert { id, why: truncate_reason(why) }),
    }
}

/// Returns the responders that the leader would choose as canaries of a new rollout.
pub(crate) fn first_canaries(
    rollout: &Rollout,
    agents: impl Iterator<Item = AgentStatus>,
    ledger: &Ledger,
) -> Vec<String> {
    match next_command(rollout, &Responders::of(agents, ledger), ledger) {
        Some(Command::RolloutStage { canaries, .. }) => canaries,
        _ => rollout.canaries.clone(),
    }
}

/// Acts immediately on a responder's report, at the coordinator that received it.
pub(crate) fn act_on_report(consensus: &Consensus, responder: &str, changes: &ReportChanges) {
    let ledger = consensus.ledger();
    for report in &changes.failing_canaries {
        let pending = ledger.rollout(report.rollout).filter(|rollout| {
            rollout.state == netguard_core::rollout::RolloutState::Canary
                && !rollout.is_confinement()
                && rollout.canaries.iter().any(|canary| canary == responder)
        });
        if pending.is_some() {
            let why = truncate_reason(format!("{responder}: {}", report.problem));
            let (consensus, id) = (consensus.clone(), report.rollout);
            tokio::spawn(async move { propose(&consensus, Command::RolloutRevert { id, why }).await });
        }
    }
}

pub(crate) async fn propose(consensus: &Consensus, command: Command) {
    let node = consensus.cluster().borrow().node_id;
    let what = format!("{} {}", command.action(), command.subject());
    // New content advances by itself unless there is a problem.
    let is_routine =
        matches!(&command, Command::Content(ContentCommand::Stage { .. } | ContentCommand::Promote { .. }));
    let proposed =
        consensus.propose(RequestId(rand::random()), Actor::Leader(node), TraceParent::default(), command);
    match proposed.await.map(|applied| applied.outcome) {
        Ok(Ok(_)) if is_routine => tracing::info!(what, "the ledger applied the command"),
        Ok(Ok(_)) => tracing::warn!(what, "the ledger applied the command"),
        // Another coordinator was faster, or an admin ended the rollout.
        Ok(Err(refusal)) => tracing::debug!(what, %refusal, "the ledger refused the command"),
        Err(error) => tracing::warn!(what, %error, "cannot reach the ledger; trying again"),
    }
}

pub(crate) fn truncate_reason(why: String) -> String {
    beginning(&why, MAX_REASON_BYTES).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::{
        decision::{DecisionId, Verb},
        identity::{Role, SpiffeId},
        time::Timestamp,
    };
    use netguard_ledger::{Request, TokenId};

    /// Returns a ledger with three enrolled responders, and a rollout without canaries.
    fn ledger_with_rollout() -> Ledger {
        let mut ledger = Ledger::new();
        let mut apply = |command: Command| {
            let index = ledger.log_index() + 1;
            let actor = Actor::Identity(SpiffeId {
                cluster: "test".into(),
                role: Role::AdminOwner,
                id: "owner".into(),
            });
            let request = Request {
                id: RequestId(index.into()),
                at: now(),
                actor,
                trace: TraceParent::default(),
                command,
            };
            ledger.apply(index, &request).0.outcome.unwrap();
        };
        apply(Command::Initialise { cluster: "test".into(), never_block: vec![] });
        for n in 1..=3 {
            let (id, secret_sha256) = (TokenId(n), [7; 32]);
            let role = Role::Responder;
            apply(Command::TokenCreate { id, secret_sha256, role, name: None, ttl_seconds: 60 });
            let (agent, certificate_expires_at) = (format!("web-{n}"), Timestamp::MAX_SANE);
            apply(Command::Enrol { token: id, secret_sha256, agent, certificate_expires_at });
        }
        apply(Command::AdminBlock {
            id: DecisionId(9),
            verb: Verb::Block,
            prefix: "10.0.0.0/12".parse().unwrap(),
            ttl_seconds: 600,
            reason: String::new(),
            canary: false,
        });
        ledger
    }

    fn agent(id: &str, connected: bool, seen: Duration) -> AgentStatus {
        AgentStatus {
            id: id.into(),
            role: "responder".into(),
            connected,
            last_seen: now().saturating_sub(seen),
            ..AgentStatus::default()
        }
    }

    const NOW: Duration = Duration::ZERO;
    const LONG_AGO: Duration = Duration::from_secs(60);

    fn next_for(ledger: &Ledger, rollout: &Rollout, agents: &[AgentStatus]) -> Option<Command> {
        next_command(rollout, &Responders::of(agents.iter().cloned(), ledger), ledger)
    }

    #[test]
    fn connected_and_enrolled_responders_become_canaries_and_lost_ones_are_replaced() {
        let ledger = ledger_with_rollout();
        let rollout = ledger.pending_rollouts().next().unwrap().clone();
        assert_eq!(next_for(&ledger, &rollout, &[]), None, "no responder is connected");
        let strangers = [agent("stranger", true, NOW), agent("web-1", false, LONG_AGO)];
        assert_eq!(next_for(&ledger, &rollout, &strangers), None);
        let stage =
            |canary: &str| Some(Command::RolloutStage { id: rollout.id, canaries: vec![canary.to_owned()] });
        assert_eq!(next_for(&ledger, &rollout, &[agent("web-2", true, NOW)]), stage("web-2"));
        assert_eq!(first_canaries(&rollout, [agent("web-2", true, NOW)].into_iter(), &ledger), ["web-2"]);

        let staged = Rollout { canaries: vec!["web-2".into()], ..rollout.clone() };
        let just_disconnected = [agent("web-2", false, NOW), agent("web-3", true, NOW)];
        assert_eq!(next_for(&ledger, &staged, &just_disconnected), None, "it may reconnect");
        let gone = [agent("web-2", false, LONG_AGO), agent("web-3", true, NOW)];
        assert_eq!(next_for(&ledger, &staged, &gone), stage("web-3"));
    }

    #[test]
    fn canary_reports_end_a_rollout() {
        let ledger = ledger_with_rollout();
        let rollout = ledger.pending_rollouts().next().unwrap().clone();
        let staged = Rollout { canaries: vec!["web-2".into()], staged_at: Some(now()), ..rollout };
        let report = |healthy_seconds: u64, problem: &str| CanaryReport {
            rollout: RolloutId(1),
            revision: staged.revision,
            elements: 1,
            healthy_for: Duration::from_secs(healthy_seconds),
            problem: problem.into(),
            ..CanaryReport::default()
        };
        let reported_by_canary =
            |report| [AgentStatus { canary_reports: vec![report], ..agent("web-2", true, NOW) }];
        assert_eq!(next_for(&ledger, &staged, &reported_by_canary(report(9, ""))), None);
        let promoted = next_for(&ledger, &staged, &reported_by_canary(report(10, "")));
        assert!(matches!(promoted, Some(Command::RolloutPromote { .. })), "{promoted:?}");
        let reverted = next_for(&ledger, &staged, &reported_by_canary(report(10, "it stops 1 of 1")));
        let Some(Command::RolloutRevert { why, .. }) = reverted else { panic!("{reverted:?}") };
        assert_eq!(why, "web-2: it stops 1 of 1");
        assert!(truncate_reason("é".repeat(400)).len() <= MAX_REASON_BYTES);
    }
}
