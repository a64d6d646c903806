//! Records which agents use a certificate of the new authority during a rotation. That they were issued one does not show it: an agent
//! with a full disk cannot store the new certificate, goes on with the old one, and would lose its access with the old authority.

use super::CertificateDetails;
use netguard_cluster::raft::Consensus;
use netguard_core::{identity::SpiffeId, time::Timestamp, trace::TraceParent};
use netguard_ledger::{Actor, Command, RequestId};
use tokio::sync::mpsc;

/// Most agents that wait to be recorded. Others are noted again at their next call, or while their streams run.
const MAX_WAITING: usize = 1_000;

/// Takes note of agents that use new certificates.
#[derive(Debug, Clone)]
pub struct RenewedAgents {
    waiting: mpsc::Sender<(SpiffeId, Timestamp)>,
}

/// Records in the ledger what was noted.
#[derive(Debug)]
pub struct RenewalRecorder {
    waiting: mpsc::Receiver<(SpiffeId, Timestamp)>,
}

impl RenewedAgents {
    #[must_use]
    pub fn new() -> (Self, RenewalRecorder) {
        let (sender, receiver) = mpsc::channel(MAX_WAITING);
        (Self { waiting: sender }, RenewalRecorder { waiting: receiver })
    }

    pub(crate) fn note(&self, identity: &SpiffeId, certificate: &CertificateDetails) {
        let _ = self.waiting.try_send((identity.clone(), certificate.expires_at));
    }
}

impl RenewalRecorder {
    /// Records the agents for which a rotation still waits.
    pub async fn run(mut self, consensus: Consensus) {
        while let Some((identity, certificate_expires_at)) = self.waiting.recv().await {
            let SpiffeId { role, id: agent, .. } = identity;
            // An agent is noted at each call until it is recorded.
            if !consensus.ledger().authorities().awaits_use(role, &agent) {
                continue;
            }
            let command = Command::Renewed { role, agent, certificate_expires_at };
            let actor = Actor::Leader(consensus.node_id());
            let proposed =
                consensus.propose(RequestId(rand::random()), actor, TraceParent::default(), command).await;
            if let Err(error) = proposed {
                tracing::debug!(%error, "the use of a new certificate is not recorded yet");
            }
        }
    }
}
