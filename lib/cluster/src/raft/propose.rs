//! Commits commands through any node.

use super::{consensus::Consensus, stored, types::ProposeError, writer::WriteFailure};
use crate::simulation::{PlantedFault, is_planted};
use netguard_core::{shard::NodeId, time::Timestamp, trace::TraceParent};
use netguard_daemon::{
    BoxFuture,
    telemetry::{set_error, set_parent, traceparent_of},
};
use netguard_ledger::{Actor, Applied, Command, Outcome, Request, RequestId};
use netguard_proto::peer::{ProposeRequest, ProposeResponse, cluster_service_client::ClusterServiceClient};
use std::time::Duration;
use tokio::time::{Instant, timeout};
use tonic::Status;
use tracing::{Instrument as _, Span, field::Empty};

/// Time for which a command is retried, even if the leader changes.
pub(super) const PROPOSE_TIMEOUT: Duration = Duration::from_secs(10);
/// Timeout of one attempt. Then a leader that hangs or has lost its majority is tried again.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(2);
/// Pause before the next attempt if Raft's state has not changed.
const RETRY_PAUSE: Duration = Duration::from_millis(20);
/// Largest size of an encoded request, so that the log entry around it fits into the store.
const MAX_REQUEST_BYTES: usize = crate::store::MAX_VALUE_BYTES - 1024;

enum Attempt {
    Applied(Applied),
    /// The command is not committed, or not known to be. Retry it with the same id.
    Retry,
    Stopped(String),
}

impl Consensus {
    /// Commits a command and returns once it is applied on this node, which need not be the leader. The leader sets its
    /// time. The command is retried with the same id for at most 10 s, even if the leader changes. If the ledger
    /// refuses it, the result is `Applied { outcome: Err(refusal), .. }`.
    ///
    /// Errors: see [`ProposeError`]; after `Unavailable` the command may still be applied, once.
    pub fn propose(
        &self,
        id: RequestId,
        actor: Actor,
        trace: TraceParent,
        command: Command,
    ) -> BoxFuture<'_, Result<Applied, ProposeError>> {
        Box::pin(async move {
            // The leader sets the time.
            let request = Request { id, at: Timestamp::default(), actor, trace, command };
            let encoded = self.encode(&request)?;
            let started = Instant::now();
            let mut metrics = self.inner.raft.metrics();
            loop {
                if let Some(why) = self.stop_reason() {
                    return Err(ProposeError::Stopped(why));
                }
                let left = PROPOSE_TIMEOUT.saturating_sub(started.elapsed());
                if left.is_zero() {
                    return Err(ProposeError::Unavailable { waited: started.elapsed() });
                }
                let leader = metrics.borrow_and_update().current_leader;
                let attempt = match leader {
                    Some(leader) if leader == self.inner.node_id => {
                        self.write_as_leader(request.clone(), left.min(ATTEMPT_TIMEOUT)).await
                    }
                    Some(leader) => {
                        // If the leader changes, its answer no longer matters.
                        tokio::select! {
                            attempt = self.forward_to_leader(leader, &encoded, left.min(ATTEMPT_TIMEOUT)) => attempt,
                            _ = metrics.wait_for(|now| now.current_leader != Some(leader)) => Attempt::Retry,
                        }
                    }
                    None => Attempt::Retry,
                };
                match attempt {
                    Attempt::Applied(applied) => {
                        let left = PROPOSE_TIMEOUT.saturating_sub(started.elapsed());
                        // The command is committed in any case. If this node takes longer to apply it, its readers see an
                        // older state.
                        let _ = timeout(
                            left,
                            self.applied().wait_for(|here| here.log_index >= applied.log_index),
                        )
                        .await;
                        self.inner.published.pace_after(applied.log_index).await;
                        return Ok(applied);
                    }
                    Attempt::Stopped(why) => return Err(ProposeError::Stopped(why)),
                    Attempt::Retry => {
                        let _ = timeout(RETRY_PAUSE, metrics.changed()).await;
                    }
                }
            }
        })
    }

    /// Checks whether a command can be committed, without doing so.
    ///
    /// Errors: it is too large, or the cluster's version does not support it yet.
    pub fn check(&self, request: &Request) -> Result<(), ProposeError> {
        self.encode(request).map(drop)
    }

    /// Writes a command to the log, on the leader.
    async fn write_as_leader(&self, mut request: Request, wait: Duration) -> Attempt {
        let span = commit_span(&request, self.inner.node_id);
        if !span.is_none() {
            // The spans of applying the command, on every node, are children of the commit's span.
            // Without a tracer, the span has no context, and the request keeps its own.
            let own = TraceParent::parse(&traceparent_of(&span));
            if !own.is_empty() {
                request.trace = own;
            }
        }
        let written = timeout(wait, self.inner.writer.write(request)).instrument(span.clone()).await;
        match written {
            Ok(Ok(written)) => {
                span.record("log_index", written.log_id.index);
                written.data.map_or(Attempt::Retry, Attempt::Applied)
            }
            Ok(Err(WriteFailure::Stopped(why))) => {
                set_error(&span, &why);
                Attempt::Stopped(why)
            }
            Err(_) if is_planted(PlantedFault::AcknowledgeWithoutMajority) => {
                Attempt::Applied(Applied { log_index: 0, revision: 0, outcome: Ok(Outcome::Done) })
            }
            Ok(Err(WriteFailure::Retry)) | Err(_) => {
                set_error(&span, "this coordinator does not lead a majority");
                Attempt::Retry
            }
        }
    }

    async fn forward_to_leader(&self, leader: NodeId, request: &[u8], wait: Duration) -> Attempt {
        let Some(channel) = self.peer_channel(leader) else { return Attempt::Retry };
        let mut message =
            tonic::Request::new(ProposeRequest { request: request.to_vec(), ..Default::default() });
        message.set_timeout(wait);
        let mut client = ClusterServiceClient::new(channel);
        match timeout(wait, client.propose(message)).await {
            Ok(Ok(response)) => {
                let applied = stored::decode(&response.get_ref().applied);
                applied.map_or(Attempt::Retry, |(applied, _)| Attempt::Applied(applied))
            }
            Ok(Err(status)) => {
                tracing::debug!(leader, %status, "the leader did not accept the command");
                Attempt::Retry
            }
            Err(_) => Attempt::Retry,
        }
    }

    /// Encodes a request in the cluster's version.
    ///
    /// Errors: it is too large, or the cluster's version does not support it yet.
    fn encode(&self, request: &Request) -> Result<Vec<u8>, ProposeError> {
        let version = self.inner.published.version();
        stored::check(request, version)?;
        let encoded =
            stored::encode(request, version).map_err(|error| ProposeError::Stopped(error.to_string()))?;
        if encoded.len() > MAX_REQUEST_BYTES {
            return Err(ProposeError::TooLarge { bytes: encoded.len(), limit: MAX_REQUEST_BYTES });
        }
        Ok(encoded)
    }

    /// Handles `ClusterService.Propose`, by which another member forwards a command. The caller must have passed
    /// [`Self::check_peer`].
    ///
    /// Errors: `FAILED_PRECONDITION` if this node is not the leader, `INVALID_ARGUMENT`, `UNAVAILABLE`.
    pub fn handle_propose(&self, request: ProposeRequest) -> BoxFuture<'_, Result<ProposeResponse, Status>> {
        Box::pin(async move {
            let (request, version) = stored::decode::<Request>(&request.request)
                .map_err(|error| Status::invalid_argument(format!("not a command: {error}")))?;
            self.encode(&request).map_err(|error| Status::invalid_argument(error.to_string()))?;
            if self.inner.raft.metrics().borrow().current_leader != Some(self.inner.node_id) {
                return Err(Status::failed_precondition("this node is not the leader"));
            }
            match self.write_as_leader(request, ATTEMPT_TIMEOUT).await {
                Attempt::Applied(applied) => {
                    let applied = stored::encode(&applied, version)
                        .map_err(|error| Status::internal(error.to_string()))?;
                    Ok(ProposeResponse { applied })
                }
                Attempt::Retry => {
                    Err(Status::unavailable("this node has not committed the command, or not yet"))
                }
                Attempt::Stopped(why) => Err(Status::unavailable(why)),
            }
        })
    }
}

/// Returns a span that lasts until the command is committed and applied on the leader. It is empty if the command
/// belongs to no trace.
fn commit_span(request: &Request, leader: NodeId) -> Span {
    if request.trace.is_empty() {
        return Span::none();
    }
    let span = tracing::info_span!("coordinator.commit", coordinator = leader, log_index = Empty);
    set_parent(&span, request.trace.as_str());
    span
}
