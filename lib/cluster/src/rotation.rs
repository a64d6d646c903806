//! Replaces the certificate authorities while everybody stays connected.
//!
//! The ledger says which step the cluster is at ([`netguard_ledger::AuthorityState`]). Each coordinator does what the step requires
//! and reports it, and the leader ends the step when all have done so. As all of that is in the ledger and on the disks, a rotation
//! continues after any crash.
//!
//! Invariant: private keys are only sent to members, at the addresses that the cluster knows, and never returned by a call.

use super::{identities::OwnIdentities, key_ring::KeyRing, raft::Consensus};
use crate::{
    authority::{Authorities, AuthorityError, AuthoritySet, CertificateAuthority, NextAuthorities},
    wall_clock,
};
use anyhow::Context as _;
use netguard_core::{shard::NodeId, trace::TraceParent};
use netguard_ledger::{Actor, AuthorityCommand, Command, Ledger, Outcome, RequestId, Rotation, RotationStep};
use netguard_proto::peer::{
    StoreAuthoritiesRequest, StoreAuthoritiesResponse,
    authority_service_client::AuthorityServiceClient,
    authority_service_server::{AuthorityService, AuthorityServiceServer},
};
use std::{collections::BTreeSet, path::Path, sync::Arc, time::Duration};
use tokio::{
    sync::MutexGuard,
    time::{Instant, sleep, timeout},
};
use tonic::{Request, Response, Status};

/// How often a coordinator looks whether it can go on, while a rotation runs.
const INTERVAL: Duration = Duration::from_millis(100);
/// How long everybody must have renewed before the old authority is withdrawn, so that they use the new certificates already.
const SETTLE: Duration = Duration::from_millis(300);
/// The leader spends at most this share of its time on the search for agents that have not renewed.
const SEARCH_SHARE: u32 = 20;
/// Pause after a failure, such as a full disk or a missing majority.
const RETRY_PAUSE: Duration = Duration::from_secs(1);
/// Longest wait until another coordinator has stored the new keys.
const STORE_TIMEOUT: Duration = Duration::from_secs(5);

/// Takes part in rotations.
#[derive(Debug)]
pub struct Rotator {
    consensus: Consensus,
    ring: Arc<KeyRing>,
    own: OwnIdentities,
    /// Since when everybody has renewed, and when the leader looks again.
    renewed_since: Option<Instant>,
    next_search: Instant,
}

/// Returns the members that have not finished the step of a rotation.
pub fn waiting_members(consensus: &Consensus, rotation: &Rotation) -> BTreeSet<NodeId> {
    let cluster = consensus.cluster();
    let view = cluster.borrow();
    view.voters.iter().chain(&view.learners).filter(|id| !rotation.ready.contains(id)).copied().collect()
}

/// Creates new authorities on this coordinator's disk. Returns their digest, and the lock without which they would be deleted again until
/// the ledger knows them.
///
/// Errors: the new keys cannot be stored.
pub async fn create_keys<'a>(
    ring: &'a KeyRing,
    consensus: &Consensus,
    cluster: &str,
) -> anyhow::Result<(MutexGuard<'a, ()>, [u8; 32])> {
    let lock = ring.lock().await;
    let new = Authorities::create_next(cluster)?;
    let (digest, in_use) = (new.digest(), *consensus.ledger().authorities().keys());
    ring.change(&lock, |set, data_dir| with_new(set, data_dir, &in_use, new))?;
    Ok((lock, digest))
}

/// Returns a set with new authorities beside those in use. This coordinator may not have finished the rotation before, and would lose
/// the authorities in use otherwise.
fn with_new(
    set: &AuthoritySet,
    data_dir: &Path,
    in_use: &[u8; 32],
    new: Authorities,
) -> Result<AuthoritySet, AuthorityError> {
    let is_unfinished = set.next.as_ref().is_some_and(|next| next.authorities.digest() == *in_use);
    let set = if is_unfinished { set.replaced(data_dir)? } else { set.clone() };
    set.with_next(data_dir, new.into())
}

impl Rotator {
    pub fn new(consensus: Consensus, ring: Arc<KeyRing>, own: OwnIdentities) -> Self {
        Self { consensus, ring, own, renewed_since: None, next_search: Instant::now() }
    }

    /// Does what the step of a rotation requires, whenever one runs.
    pub async fn run(mut self) {
        let mut applied = self.consensus.applied();
        loop {
            applied.borrow_and_update();
            let ledger = self.consensus.ledger();
            if ledger.authorities().rotation().is_none() && self.ring.set().next.is_none() {
                if applied.changed().await.is_err() {
                    return;
                }
                continue;
            }
            if let Err(error) = self.proceed(&ledger).await {
                tracing::warn!("the rotation of the certificate authorities does not proceed yet: {error:#}");
                sleep(RETRY_PAUSE).await;
            }
            sleep(INTERVAL).await;
        }
    }

    async fn proceed(&mut self, ledger: &Ledger) -> anyhow::Result<()> {
        let state = ledger.authorities();
        let next = self.ring.set().next.as_ref().map(|next| next.authorities.digest());
        let Some(rotation) = state.rotation().filter(|_| next != Some(*state.keys())) else {
            return self.finish(ledger).await;
        };
        if next != Some(rotation.keys) {
            // Another coordinator sends the keys.
            return Ok(());
        }
        if !rotation.ready.contains(&self.consensus.node_id()) && self.is_ready(rotation).await? {
            let (number, step, node) = (rotation.number, rotation.step, self.consensus.node_id());
            self.propose(AuthorityCommand::Ready { number, step, node }).await?;
        }
        // Also in the later steps: a coordinator may have created others meanwhile that the cluster did not accept.
        self.send_keys(rotation).await;
        if self.leads() && self.has_ended(ledger, rotation) {
            let (number, step) = (rotation.number, rotation.step);
            self.propose(AuthorityCommand::Advance { number, step }).await?;
        }
        Ok(())
    }

    /// Uses only the new authorities if they have replaced the old ones, or deletes them if the cluster does not know them.
    async fn finish(&self, ledger: &Ledger) -> anyhow::Result<()> {
        let lock = self.ring.lock().await;
        let Some(next) = self.ring.set().next.as_ref().map(|next| next.authorities.digest()) else {
            return Ok(());
        };
        if *ledger.authorities().keys() == next {
            self.ring.change(&lock, |set, data_dir| set.replaced(data_dir))?;
            self.own.reload(&self.ring)?;
            tracing::info!("the old certificate authorities were withdrawn");
            return Ok(());
        }
        // A ledger that was just read from the disk may be older than the keys.
        self.consensus.ensure_linearizable().await?;
        let current = self.consensus.ledger();
        let state = current.authorities();
        if state.rotation().is_none() && *state.keys() != next {
            self.ring.change(&lock, |set, data_dir| set.without_next(data_dir))?;
        }
        Ok(())
    }

    /// Does what the step requires of this coordinator. Returns whether it has finished.
    async fn is_ready(&self, rotation: &Rotation) -> anyhow::Result<bool> {
        if rotation.step == RotationStep::Distribute {
            self.own.reload(&self.ring)?;
            return Ok(true);
        }
        let present = rotation.step == RotationStep::Present;
        if self.ring.set().next.as_ref().is_some_and(|next| !next.sign || next.present != present) {
            let lock = self.ring.lock().await;
            self.ring.change(&lock, |set, data_dir| match set.next.clone() {
                Some(next) => set.with_next(data_dir, NextAuthorities { sign: true, present, ..next }),
                None => Ok(set.clone()),
            })?;
        }
        if !self.own.are_renewed(&self.ring) {
            return Ok(false);
        }
        self.own.reload(&self.ring)?;
        // Open connections still present the old certificate.
        self.consensus.reconnect_peers();
        Ok(true)
    }

    /// Sends the new keys to the members that have not finished the step. Those that have them already keep them.
    async fn send_keys(&self, rotation: &Rotation) {
        let Some(next) = self.ring.set().next.clone() else { return };
        let Authorities { agents, peers } = next.authorities.as_ref();
        let request = StoreAuthoritiesRequest {
            agents_ca: agents.certificate_pem().to_owned(),
            agents_ca_key: agents.key_pem(),
            peers_ca: peers.certificate_pem().to_owned(),
            peers_ca_key: peers.key_pem(),
        };
        for node in waiting_members(&self.consensus, rotation) {
            let Some(channel) =
                self.consensus.peer_channel(node).filter(|_| node != self.consensus.node_id())
            else {
                continue;
            };
            let mut client = AuthorityServiceClient::new(channel);
            let sent = timeout(STORE_TIMEOUT, client.store_authorities(request.clone())).await;
            if !matches!(sent, Ok(Ok(_))) {
                tracing::debug!(node, "a coordinator has not stored the new authorities yet");
            }
        }
    }

    fn leads(&self) -> bool {
        self.consensus.cluster().borrow().leader == Some(self.consensus.node_id())
    }

    /// Returns whether the leader can end the step.
    fn has_ended(&mut self, ledger: &Ledger, rotation: &Rotation) -> bool {
        if !waiting_members(&self.consensus, rotation).is_empty() {
            return false;
        }
        if rotation.step != RotationStep::Renew {
            return true;
        }
        let began = Instant::now();
        if began < self.next_search {
            return false;
        }
        // Bouncers cannot renew, so an owner ends the step when they have new files.
        let is_waiting =
            ledger.bouncers().next().is_some() || ledger.unrenewed(wall_clock::now()).next().is_some();
        self.next_search = Instant::now() + began.elapsed() * SEARCH_SHARE;
        if is_waiting {
            self.renewed_since = None;
            return false;
        }
        self.renewed_since.get_or_insert(began).elapsed() >= SETTLE
    }

    async fn propose(&self, command: AuthorityCommand) -> anyhow::Result<Outcome> {
        let (actor, command) = (Actor::Leader(self.consensus.node_id()), Command::Authority(command));
        let proposed =
            self.consensus.propose(RequestId(rand::random()), actor, TraceParent::default(), command);
        Ok(proposed.await?.outcome?)
    }
}

/// Receives new keys from other coordinators, on the peers' listener.
#[derive(Debug)]
pub struct KeyReceiver {
    pub consensus: Consensus,
    pub ring: Arc<KeyRing>,
}

impl KeyReceiver {
    pub fn into_service(self) -> AuthorityServiceServer<Self> {
        AuthorityServiceServer::new(self)
    }

    async fn store(&self, request: StoreAuthoritiesRequest) -> anyhow::Result<()> {
        let new = Authorities {
            agents: CertificateAuthority::from_pem(&request.agents_ca, &request.agents_ca_key)?,
            peers: CertificateAuthority::from_pem(&request.peers_ca, &request.peers_ca_key)?,
        };
        let digest = new.digest();
        let is_expected =
            |ledger: &Ledger| ledger.authorities().rotation().is_some_and(|rotation| rotation.keys == digest);
        if !is_expected(&self.consensus.ledger()) {
            self.consensus.ensure_linearizable().await?;
            anyhow::ensure!(
                is_expected(&self.consensus.ledger()),
                "the cluster does not rotate to these authorities"
            );
        }
        let lock = self.ring.lock().await;
        if self.ring.set().next.as_ref().is_some_and(|next| next.authorities.digest() == digest) {
            return Ok(());
        }
        let in_use = *self.consensus.ledger().authorities().keys();
        let stored = self.ring.change(&lock, |set, data_dir| with_new(set, data_dir, &in_use, new));
        stored.context("the new authorities cannot be stored")
    }
}

impl AuthorityService for KeyReceiver {
    async fn store_authorities(
        &self,
        request: Request<StoreAuthoritiesRequest>,
    ) -> Result<Response<StoreAuthoritiesResponse>, Status> {
        self.consensus.check_peer(request.extensions())?;
        let stored = self.store(request.into_inner()).await;
        stored.map_err(|error| Status::failed_precondition(format!("{error:#}")))?;
        Ok(Response::new(StoreAuthoritiesResponse {}))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rotation_that_begins_at_once_keeps_the_authorities_of_the_one_before() {
        let directory = tempfile::tempdir().unwrap();
        let [first, second, third] = [(); 3].map(|()| Authorities::create_next("prod").unwrap());
        let (in_use, new) = (second.digest(), third.digest());
        let set = AuthoritySet::from(first);
        set.store(directory.path()).unwrap();
        let unfinished = set.with_next(directory.path(), second.into()).unwrap();
        let set = with_new(&unfinished, directory.path(), &in_use, third).unwrap();
        assert_eq!(set.current.digest(), in_use);
        assert_eq!(set.next.map(|next| next.authorities.digest()), Some(new));
    }
}
