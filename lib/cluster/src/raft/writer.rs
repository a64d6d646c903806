//! Writes commands to the log of the leader, in the order of their times.

use super::{clock::ClusterClock, configuration::TypeConfig, log_at_start::LogAtStart};
use crate::store::SyncTimes;
use netguard_core::shard::NodeId;
use netguard_ledger::{Command, Request};
use openraft::{Raft, error::Fatal, raft::ClientWriteResponse};
use std::{sync::Arc, time::Duration};
use tokio::sync::{Mutex, Semaphore};

/// Time that the disk may need for the commands in Raft's queue. A single voter syncs each one separately, and until its
/// queue is empty, Raft commits nothing and sends no heartbeat.
const MAX_QUEUE_TIME: Duration = Duration::from_millis(200);
/// Maximum number of commands in the queue of a fast disk.
const MAX_QUEUED: u32 = 1_000;
/// Number of commands that count as one sync if there are followers: a quarter of a message to them.
const COMMANDS_PER_SYNC: u32 = 16;

/// Writes commands to the log, on the leader. It sets their times in the order in which they are written, so that no
/// command after a change of the clock has a time from before it.
#[derive(Clone)]
pub(super) struct CommandWriter {
    node_id: NodeId,
    raft: Raft<TypeConfig>,
    clock: Arc<ClusterClock>,
    write_order: Arc<Mutex<()>>,
    syncs: SyncTimes,
    log_at_start: LogAtStart,
    queue: Arc<Semaphore>,
}

/// Why a command was not applied, or is not known to be.
#[derive(Debug)]
pub(super) enum WriteFailure {
    /// This node is not the leader, or is a new leader that does not know yet what was committed before, or what time
    /// it is.
    Retry,
    Stopped(String),
}

impl From<Fatal<u64>> for WriteFailure {
    fn from(fatal: Fatal<u64>) -> Self {
        Self::Stopped(fatal.to_string())
    }
}

impl CommandWriter {
    pub(super) fn new(
        node_id: NodeId,
        raft: Raft<TypeConfig>,
        clock: Arc<ClusterClock>,
        syncs: SyncTimes,
        log_at_start: LogAtStart,
    ) -> Self {
        let queue = Arc::new(Semaphore::new(MAX_QUEUED as usize));
        Self { node_id, raft, clock, write_order: Arc::default(), syncs, log_at_start, queue }
    }

    /// Writes a command with the cluster's time and returns once it is applied on this node.
    pub(super) async fn write(
        &self,
        mut request: Request,
    ) -> Result<ClientWriteResponse<TypeConfig>, WriteFailure> {
        let has_followers = self.raft.metrics().borrow().membership_config.voter_ids().nth(1).is_some();
        let places = places_in_queue(self.syncs.usual() / if has_followers { COMMANDS_PER_SYNC } else { 1 });
        let Ok(_places) = self.queue.acquire_many(places).await else { return Err(WriteFailure::Retry) };
        let answer = {
            let _order = self.write_order.lock().await;
            request.at = self.clock.stamp().filter(|_| self.has_caught_up()).ok_or(WriteFailure::Retry)?;
            if let Command::SetClock { to } = request.command {
                self.clock.switch_to(to);
            }
            // The command is in Raft's queue when this returns, so the order is fixed.
            self.raft.client_write_ff(request).await?
        };
        match answer.await {
            Ok(Ok(written)) => Ok(written),
            Ok(Err(_)) => Err(WriteFailure::Retry),
            Err(_) => match self.raft.metrics().borrow().running_state.clone() {
                Err(fatal) => Err(fatal.into()),
                Ok(()) => Err(WriteFailure::Retry),
            },
        }
    }

    /// Returns whether this node has applied everything that was committed before it became the leader, or started
    /// again as such: one of those commands may have set the clock.
    fn has_caught_up(&self) -> bool {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow();
        let needed = self.log_at_start.acknowledged_by_leader_of(metrics.current_term);
        metrics.current_leader == Some(self.node_id)
            && metrics.last_applied.is_some_and(|applied| {
                applied.leader_id.term == metrics.current_term && applied.index >= needed
            })
    }
}

/// Returns how much of the queue a command takes if a sync usually takes this long. Two always fit, so that the disk is
/// busy while the other coordinators store the first one.
fn places_in_queue(sync: Duration) -> u32 {
    let places = sync.as_micros() * u128::from(MAX_QUEUED) / MAX_QUEUE_TIME.as_micros();
    u32::try_from(places).unwrap_or(u32::MAX).clamp(1, MAX_QUEUED / 2)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slow_disks_get_a_short_queue() {
        let queued = |micros| MAX_QUEUED / places_in_queue(Duration::from_micros(micros));
        assert_eq!([0, 400, 2_000, 10_000, 5_000_000].map(queued), [1_000, 500, 100, 20, 2]);
    }
}
