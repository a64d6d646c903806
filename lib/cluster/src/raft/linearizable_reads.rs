//! Reads that include everything acknowledged before them, on any node.

use super::{consensus::Consensus, retry::wait_for_other_leader, types::ReadError};
use crate::simulation::{PlantedFault, is_planted};
use netguard_core::shard::NodeId;
use netguard_daemon::BoxFuture;
use netguard_proto::peer::{
    ReadIndexRequest, ReadIndexResponse, cluster_service_client::ClusterServiceClient,
};
use std::{sync::atomic::Ordering, time::Duration};
use tokio::time::{Instant, timeout};
use tonic::Status;

const READ_TIMEOUT: Duration = Duration::from_secs(5);
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(1);
const RETRY_PAUSE: Duration = Duration::from_millis(20);

impl Consensus {
    /// Waits until this node has applied everything that any node acknowledged before this call. Returns the log index
    /// that it waited for.
    ///
    /// Errors: see [`ReadError`].
    pub fn ensure_linearizable(&self) -> BoxFuture<'_, Result<u64, ReadError>> {
        Box::pin(async move {
            let started = Instant::now();
            let mut metrics = self.inner.raft.metrics();
            loop {
                if let Some(why) = self.stop_reason() {
                    return Err(ReadError::Stopped(why));
                }
                let left = READ_TIMEOUT.saturating_sub(started.elapsed());
                if left.is_zero() {
                    return Err(ReadError::Unavailable { waited: started.elapsed() });
                }
                let leader = metrics.borrow_and_update().current_leader;
                let index = match leader {
                    Some(leader) if leader == self.inner.node_id => {
                        self.read_index_as_leader(left.min(ATTEMPT_TIMEOUT)).await
                    }
                    Some(leader) => self.request_read_index(leader, left.min(ATTEMPT_TIMEOUT)).await,
                    None => None,
                };
                if let Some(index) = index {
                    let left = READ_TIMEOUT.saturating_sub(started.elapsed());
                    let mut applied = self.applied();
                    return match timeout(left, applied.wait_for(|here| here.log_index >= index)).await {
                        Ok(_) => {
                            self.inner.caught_up.store(true, Ordering::Relaxed);
                            Ok(index)
                        }
                        Err(_) => Err(ReadError::Unavailable { waited: started.elapsed() }),
                    };
                }
                wait_for_other_leader(&mut metrics, leader, RETRY_PAUSE).await;
            }
        })
    }

    /// Waits for at most `patience` until this node has applied everything that was acknowledged before it started.
    /// Returns whether it has.
    pub async fn wait_until_caught_up(&self, patience: Duration) -> bool {
        self.inner.caught_up.load(Ordering::Relaxed)
            || matches!(timeout(patience, self.ensure_linearizable()).await, Ok(Ok(_)))
    }

    /// Returns the last log index that may have been acknowledged, after a majority has confirmed that this node is the
    /// leader.
    async fn read_index_as_leader(&self, wait: Duration) -> Option<u64> {
        if is_planted(PlantedFault::StaleRead) {
            return Some(self.applied().borrow().log_index);
        }
        let term = self.inner.raft.metrics().borrow().current_term;
        let (committed, _) = timeout(wait, self.inner.raft.get_read_log_id()).await.ok()?.ok()?;
        let earlier = self.inner.log_at_start.acknowledged_by_leader_of(term);
        Some(committed.map_or(earlier, |log_id| log_id.index.max(earlier)))
    }

    async fn request_read_index(&self, leader: NodeId, wait: Duration) -> Option<u64> {
        let mut client = ClusterServiceClient::new(self.peer_channel(leader)?);
        let answer = timeout(wait, client.read_index(ReadIndexRequest {})).await.ok()?.ok()?;
        Some(answer.get_ref().log_index)
    }

    /// Handles `ClusterService.ReadIndex`. The caller must have passed [`Self::check_peer`].
    ///
    /// Errors: `UNAVAILABLE` if this node is not the leader or no majority confirms it.
    pub async fn handle_read_index(&self, _request: ReadIndexRequest) -> Result<ReadIndexResponse, Status> {
        match self.read_index_as_leader(ATTEMPT_TIMEOUT).await {
            Some(log_index) => Ok(ReadIndexResponse { log_index }),
            None => Err(Status::unavailable("this node is not the leader, or no majority confirms it")),
        }
    }
}
