//! Commands that the leader proposes by itself: it ends decisions, prunes agents and raises the ledger's version.

use super::{
    applied_ledger::AppliedLedger, clock::ClusterClock, configuration::TypeConfig, types::ClusterView,
    writer::CommandWriter,
};
use netguard_core::{shard::NodeId, time::Timestamp, trace::TraceParent};
use netguard_ledger::{Actor, Command, Request, RequestId};
use openraft::Raft;
use std::{sync::Arc, time::Duration};
use tokio::{
    sync::watch,
    time::{Instant, MissedTickBehavior, interval, sleep, timeout},
};

/// Pause after an expiry, so that the next command covers all decisions that end meanwhile. The kernels' own timeouts
/// have already removed the rules.
const COMMAND_PAUSE: Duration = Duration::from_millis(100);
/// Interval between checks for agents to prune. They have been gone for days, so that a minute does not matter.
const PRUNE_INTERVAL: Duration = Duration::from_secs(60);
/// Timeout for the commit of a command. A leader without a majority would wait for ever.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(5);
/// Longest sleep until the next expiry. Timers stop while a machine is suspended, but the cluster's time does not.
const MAX_SLEEP: Duration = Duration::from_secs(5);

/// Removes decisions from the ledger when they end, on the leader.
pub(super) async fn expire_decisions(
    node_id: NodeId,
    raft: Raft<TypeConfig>,
    published: Arc<AppliedLedger>,
    clock: Arc<ClusterClock>,
    writer: CommandWriter,
) {
    let mut metrics = raft.metrics();
    let mut applied = published.applied();
    loop {
        let ledger = published.ledger();
        let leads = metrics.borrow_and_update().current_leader == Some(node_id);
        applied.borrow_and_update();
        let due = ledger.next_expiry().map(|at| at.since(clock.now().max(ledger.now())));
        match due {
            Some(wait) if leads && wait.is_zero() => {
                if !commit_as_leader(node_id, &writer, Command::Expire).await {
                    tracing::debug!("the expiry was not committed, the next leader will repeat it");
                }
                published.recorded_events.wait_until_accepted(published.ledger().log_index()).await;
                sleep(COMMAND_PAUSE).await;
            }
            _ => {
                let wait = due.filter(|_| leads).map_or(Duration::MAX, |wait| wait.min(MAX_SLEEP));
                tokio::select! {
                    () = sleep(wait) => {}
                    changed = metrics.changed() => if changed.is_err() { return },
                    changed = applied.changed() => if changed.is_err() { return },
                }
            }
        }
    }
}

/// Switches the cluster to a newer version once every member has supported it for `patience`. Every node measures that
/// time, so that it does not start again under a new leader.
pub(super) async fn raise_version(
    node_id: NodeId,
    writer: CommandWriter,
    published: Arc<AppliedLedger>,
    mut view: watch::Receiver<ClusterView>,
    patience: Duration,
) {
    let mut known: Option<(u16, Instant)> = None;
    loop {
        let (common, leads) = {
            let view = view.borrow_and_update();
            (view.common_version(), view.leader == Some(node_id))
        };
        let newer = common.filter(|common| *common > published.ledger().version());
        known = newer.map(|to| known.filter(|(before, _)| *before == to).unwrap_or((to, Instant::now())));
        let wait = match known {
            Some((to, since)) if leads => {
                let wait = patience.saturating_sub(since.elapsed());
                if wait.is_zero() && commit_as_leader(node_id, &writer, Command::RaiseVersion { to }).await {
                    tracing::info!(version = to, "the cluster uses a newer version from now on");
                }
                wait.max(COMMAND_PAUSE)
            }
            _ => Duration::MAX,
        };
        tokio::select! {
            () = sleep(wait) => {}
            changed = view.changed() => if changed.is_err() { return },
        }
    }
}

/// Removes agents that have been gone for long from the registry, a limited number with each command.
pub(super) async fn prune_agents(
    node_id: NodeId,
    raft: Raft<TypeConfig>,
    published: Arc<AppliedLedger>,
    clock: Arc<ClusterClock>,
    writer: CommandWriter,
) {
    let mut look = interval(PRUNE_INTERVAL);
    look.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        look.tick().await;
        while raft.metrics().borrow().current_leader == Some(node_id) {
            let ledger = published.ledger();
            let next = ledger.next_agent_removal();
            let is_due = next.is_some_and(|at| at <= clock.now().max(ledger.now()));
            let prune = Command::AgentsPrune { at_once: false };
            if !is_due || !commit_as_leader(node_id, &writer, prune).await {
                break;
            }
            sleep(COMMAND_PAUSE).await;
            // Nothing was removed: the ledger's clock may be behind this node's.
            if published.ledger().next_agent_removal() == next {
                break;
            }
        }
    }
}

/// Writes a command of the leader's own. Returns whether it was committed in time.
pub(super) async fn commit_as_leader(node_id: NodeId, writer: &CommandWriter, command: Command) -> bool {
    let request = Request {
        id: RequestId(rand::random()),
        at: Timestamp::default(),
        actor: Actor::Leader(node_id),
        trace: TraceParent::default(),
        command,
    };
    matches!(timeout(COMMIT_TIMEOUT, writer.write(request)).await, Ok(Ok(_)))
}
