//! Lists the certificates of admins that no coordinator is known to have issued: older ones, and those that somebody made with a
//! stolen key of the authority.

use super::CertificateDetails;
use netguard_cluster::raft::Consensus;
use netguard_core::{identity::SpiffeId, trace::TraceParent};
use netguard_ledger::{Actor, Command, IdentityCommand, RequestId};
use std::{
    collections::HashSet,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};
use tokio::{
    sync::mpsc,
    time::{Instant, sleep_until},
};

/// How long a certificate is not listed yet, since the record of one that was just issued may still be on its way.
const GRACE: Duration = Duration::from_secs(3);
/// Most certificates that wait to be listed. Others are noted again at their next call.
const MAX_WAITING: usize = 64;
/// Most certificates that are remembered so that they are noted once.
const MAX_NOTED: usize = 1_000;

type Noted = Arc<Mutex<HashSet<[u8; 32]>>>;

/// A certificate that connected.
#[derive(Debug)]
struct UnknownCertificate {
    at: Instant,
    identity: SpiffeId,
    certificate: CertificateDetails,
}

/// Takes note of unknown certificates.
#[derive(Debug, Clone)]
pub struct UnknownCertificates {
    noted: Noted,
    waiting: mpsc::Sender<UnknownCertificate>,
}

/// Records in the ledger what was noted.
#[derive(Debug)]
pub struct UnknownRecorder {
    noted: Noted,
    waiting: mpsc::Receiver<UnknownCertificate>,
}

impl UnknownCertificates {
    #[must_use]
    pub fn new() -> (Self, UnknownRecorder) {
        let (sender, receiver) = mpsc::channel(MAX_WAITING);
        let noted = Noted::default();
        (Self { noted: noted.clone(), waiting: sender }, UnknownRecorder { noted, waiting: receiver })
    }

    pub(crate) fn note(&self, identity: &SpiffeId, certificate: &CertificateDetails) {
        let mut noted = self.noted.lock().unwrap_or_else(PoisonError::into_inner);
        if noted.len() >= MAX_NOTED {
            noted.clear();
        }
        if !noted.insert(certificate.sha256) {
            return;
        }
        let unknown =
            UnknownCertificate { at: Instant::now(), identity: identity.clone(), certificate: *certificate };
        if self.waiting.try_send(unknown).is_err() {
            noted.remove(&certificate.sha256);
        }
    }
}

impl UnknownRecorder {
    /// Lists the certificates that are still unknown after a moment.
    pub async fn run(mut self, consensus: Consensus) {
        while let Some(UnknownCertificate { at, identity, certificate }) = self.waiting.recv().await {
            sleep_until(at + GRACE).await;
            let SpiffeId { role, id: name, .. } = identity;
            let CertificateDetails { sha256, expires_at, address, .. } = certificate;
            if consensus.ledger().admins().certificate(role, &name, &sha256).is_some() {
                continue;
            }
            tracing::warn!(%role, name, ?address, "an admin uses a certificate that no coordinator is known to have issued");
            let command =
                Command::Identity(IdentityCommand::Seen { role, name, sha256, expires_at, address });
            let actor = Actor::Leader(consensus.node_id());
            let proposed =
                consensus.propose(RequestId(rand::random()), actor, TraceParent::default(), command).await;
            if let Err(error) = proposed {
                tracing::debug!(%error, "the certificate is not listed yet");
                self.noted.lock().unwrap_or_else(PoisonError::into_inner).remove(&sha256);
            }
        }
    }
}
