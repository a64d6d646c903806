//! Enrols coordinators, and replaces one whose disk is lost.

use super::cluster::{Cluster, agent_address};
use netguard_cluster::raft::{Consensus, Replacement};
use netguard_core::{identity::Role, shard::NodeId, time::Timestamp, trace::TraceParent};
use netguard_ledger::{Actor, Command, Outcome, RequestId, TokenId};
use std::time::Duration;
use tokio::sync::oneshot::{self, error::TryRecvError};

/// The digest of every join token's secret.
pub(super) const SECRET: [u8; 32] = [7; 32];
/// Pause before a step that failed is tried again.
const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// Creates a join token for a coordinator and uses it. Returns the new id.
pub(super) async fn enrol(
    consensus: Consensus,
    token: TokenId,
    requests: [RequestId; 2],
) -> Result<NodeId, String> {
    let create = Command::TokenCreate {
        id: token,
        secret_sha256: SECRET,
        role: Role::Coordinator,
        name: None,
        ttl_seconds: 3_600,
    };
    let enrol = Command::Enrol {
        token,
        secret_sha256: SECRET,
        agent: String::new(),
        certificate_expires_at: Timestamp::MAX_SANE,
    };
    let [first, second] = requests;
    for (id, command) in [(first, create), (second, enrol)] {
        let applied = consensus.propose(id, Actor::Leader(1), TraceParent::default(), command).await;
        let outcome = applied.map_err(|error| error.to_string())?.outcome;
        if let Outcome::Enrolled { node_id: Some(node), .. } = outcome.map_err(|why| why.to_string())? {
            return Ok(node);
        }
    }
    Err("a token for a coordinator enrolled something else".to_owned())
}

/// Replaces a coordinator whose disk is lost by a new one at the same address, and repeats failed steps.
#[derive(Debug)]
pub(super) struct LostMachine {
    id: NodeId,
    address: String,
    replacement: Option<NodeId>,
    enrolling: Option<oneshot::Receiver<Result<NodeId, String>>>,
    replacing: Option<oneshot::Receiver<Result<u64, String>>>,
    next_at: Duration,
    pub(super) is_replaced: bool,
}

impl LostMachine {
    /// Destroys a machine.
    pub(super) fn destroy(cluster: &mut Cluster, id: NodeId) -> Option<Self> {
        let machine = cluster.machines.remove(&id)?;
        Some(Self {
            id,
            address: machine.address().to_owned(),
            replacement: None,
            enrolling: None,
            replacing: None,
            next_at: cluster.now,
            is_replaced: false,
        })
    }

    /// Begins the next step of the replacement if the last one has ended.
    pub(super) fn step(&mut self, cluster: &mut Cluster) -> Result<(), String> {
        if self.is_replaced {
            return Ok(());
        }
        if let Some(enrolled) = take_answer(&mut self.enrolling) {
            if let Ok(id) = enrolled {
                cluster.note(&format!("machine {id} takes the address of {}", self.id));
                cluster.add(id, self.address.clone())?;
                self.replacement = Some(id);
            }
            self.next_at = cluster.now + RETRY_PAUSE;
        }
        if let Some(replaced) = take_answer(&mut self.replacing) {
            self.is_replaced = replaced.is_ok();
            match replaced {
                Ok(_) => cluster.note(&format!("coordinator {} is replaced", self.id)),
                Err(why) => cluster.note(&format!("coordinator {} is not replaced yet: {why}", self.id)),
            }
            self.next_at = cluster.now + RETRY_PAUSE;
        }
        let is_idle = self.enrolling.is_none() && self.replacing.is_none();
        if self.is_replaced || !is_idle || cluster.now < self.next_at {
            return Ok(());
        }
        let Some(at) = cluster.random_member() else { return Ok(()) };
        match self.replacement {
            None => {
                let (token, requests) =
                    (TokenId(cluster.random.number()), [cluster.request_id(), cluster.request_id()]);
                self.enrolling = cluster.run(at, |consensus| enrol(consensus, token, requests));
            }
            Some(id) => {
                let replacement = Replacement {
                    replaced: self.id,
                    id,
                    peer_address: self.address.clone(),
                    agent_address: agent_address(id),
                    force: false,
                };
                self.replacing = cluster.run(at, |consensus| async move {
                    let replaced = consensus.replace_member(Actor::Leader(1), replacement).await;
                    replaced.map_err(|error| error.to_string())
                });
            }
        }
        Ok(())
    }
}

/// Takes the result of a step that has ended, or an error if the machine lost its power meanwhile.
fn take_answer<T>(answer: &mut Option<oneshot::Receiver<Result<T, String>>>) -> Option<Result<T, String>> {
    let received = match answer.as_mut()?.try_recv() {
        Err(TryRecvError::Empty) => return None,
        Err(TryRecvError::Closed) => Err("the machine lost its power".to_owned()),
        Ok(result) => result,
    };
    *answer = None;
    Some(received)
}
