//! Renews this coordinator's own certificates with its copy of the authorities. New ones are used without a restart.

use crate::{
    authority::{AuthorityError, public_key_of},
    key_ring::KeyRing,
    node::{DataDir, Node},
    raft::PeerDialer,
};
use anyhow::Context;
use arc_swap::ArcSwap;
use netguard_core::{
    identity::{Role, SpiffeId},
    shard::NodeId,
};
use netguard_daemon::{
    client::{Lane, connect_lazy_in},
    clock,
    identity::{Identity, IdentityDir, peer_identity_from_pem},
    renewal::{self, RenewedCertificate},
    server::{own_https_config, reload_on_renewal, renewing_config, server_config},
};
use netguard_proto::PEER_SERVER_NAME;
use std::{path::Path, sync::Arc};
use time::OffsetDateTime;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tonic::transport::Channel;

/// The identities that the listeners present. They are renewed automatically.
#[derive(Debug, Clone)]
pub struct OwnIdentities {
    pub agents_tls: Arc<ArcSwap<rustls::ServerConfig>>,
    /// The same certificate, for the bouncers' listener.
    pub bouncers_tls: Arc<ArcSwap<rustls::ServerConfig>>,
    pub peers_tls: Arc<ArcSwap<rustls::ServerConfig>>,
    pub dialer: Arc<RenewingDialer>,
    /// Both current identities: for agents and for peers.
    pub current: [watch::Receiver<Arc<Identity>>; 2],
}

/// One of a coordinator's two certificates.
#[derive(Debug, Clone, Copy)]
enum CertificatePurpose {
    Agents,
    Peers,
}

/// Loads both identities, renews those that are not valid any more immediately, and keeps renewing them until `stop`, also whenever an
/// authority was added or withdrawn.
///
/// Errors: an identity is missing, not valid or of another node.
pub async fn start(
    data_dir: &Path,
    node: &Node,
    ring: &Arc<KeyRing>,
    stop: CancellationToken,
) -> anyhow::Result<OwnIdentities> {
    let dir = DataDir::at(data_dir);
    let agents = load_valid(&dir.agents_identity(), node, ring, CertificatePurpose::Agents).await?;
    let peers = load_valid(&dir.peers_identity(), node, ring, CertificatePurpose::Peers).await?;
    let set = ring.set();
    let tls = |config| Arc::new(ArcSwap::from_pointee(config));
    let agents_tls = tls(renewing_config(&agents, &set.agents_ca())?);
    let bouncers_tls = tls(own_https_config(&agents, &set.agents_ca())?);
    let peers_tls = tls(server_config(&peers, &set.peers_ca(), true)?);

    let keep = |identity, directory, purpose| {
        let (ring, id) = (ring.clone(), spiffe(node));
        renewal::start_with_trigger(identity, directory, ring.changes(), stop.clone(), move |csr| {
            let renewed = reissue(&ring, &id, purpose, &csr);
            async move { Ok::<RenewedCertificate, anyhow::Error>(renewed?) }
        })
    };
    let agents = keep(agents, dir.agents_identity(), CertificatePurpose::Agents);
    let peers = keep(peers, dir.peers_identity(), CertificatePurpose::Peers);
    let ca = ring.clone();
    reload_on_renewal(agents.clone(), agents_tls.clone(), stop.clone(), move |identity| {
        renewing_config(identity, &ca.set().agents_ca())
    });
    let ca = ring.clone();
    reload_on_renewal(agents.clone(), bouncers_tls.clone(), stop.clone(), move |identity| {
        own_https_config(identity, &ca.set().agents_ca())
    });
    let ca = ring.clone();
    reload_on_renewal(peers.clone(), peers_tls.clone(), stop, move |identity| {
        server_config(identity, &ca.set().peers_ca(), true)
    });
    let dialer = Arc::new(RenewingDialer { identity: peers.clone(), ring: ring.clone() });
    Ok(OwnIdentities { agents_tls, bouncers_tls, peers_tls, dialer, current: [agents, peers] })
}

impl OwnIdentities {
    /// Has all listeners trust the authorities of the ring from now on.
    ///
    /// Errors: none in practice. Those of TLS are passed on.
    pub(crate) fn reload(&self, ring: &KeyRing) -> anyhow::Result<()> {
        let [agents, peers] = self.current.each_ref().map(|identity| identity.borrow().clone());
        let set = ring.set();
        self.agents_tls.store(Arc::new(renewing_config(&agents, &set.agents_ca())?));
        self.bouncers_tls.store(Arc::new(own_https_config(&agents, &set.agents_ca())?));
        self.peers_tls.store(Arc::new(server_config(&peers, &set.peers_ca(), true)?));
        Ok(())
    }

    /// Returns whether the authorities that the ring requires now have signed both certificates.
    pub(crate) fn are_renewed(&self, ring: &KeyRing) -> bool {
        let [agents, peers] = &self.current;
        is_signed_by_expected(&agents.borrow(), ring, CertificatePurpose::Agents)
            && is_signed_by_expected(&peers.borrow(), ring, CertificatePurpose::Peers)
    }
}

fn is_signed_by_expected(identity: &Identity, ring: &KeyRing, purpose: CertificatePurpose) -> bool {
    let set = ring.set();
    let expected = match purpose {
        CertificatePurpose::Agents => set.presented().agents.name_sha256(),
        CertificatePurpose::Peers => set.signing().peers.name_sha256(),
    };
    peer_identity_from_pem(&identity.cert_chain_pem).is_ok_and(|certificate| certificate.issuer == expected)
}

/// Returns whether the certificate has the name of the external Service, if it needs that.
fn names_service(identity: &Identity, ring: &KeyRing, purpose: CertificatePurpose) -> bool {
    let (CertificatePurpose::Agents, Some(service)) = (purpose, ring.services().name_of(Role::Coordinator))
    else {
        return true;
    };
    let certificate = peer_identity_from_pem(&identity.cert_chain_pem);
    certificate.is_ok_and(|certificate| certificate.server_names.iter().any(|name| name == service))
}

fn spiffe(node: &Node) -> SpiffeId {
    SpiffeId { cluster: node.cluster.clone(), role: Role::Coordinator, id: node.node_id.to_string() }
}

async fn load_valid(
    dir: &Path,
    node: &Node,
    ring: &KeyRing,
    purpose: CertificatePurpose,
) -> anyhow::Result<Identity> {
    let identity = Identity::load(dir)?;
    let id = spiffe(node);
    anyhow::ensure!(
        identity.spiffe.uri == id.to_string(),
        "{} contains the identity of {}, but this node is {id}: was a data directory copied?",
        dir.display(),
        identity.spiffe
    );
    let now = clock::now();
    let is_valid = !identity.is_expired(now) && identity.not_before <= now;
    if is_valid && is_signed_by_expected(&identity, ring, purpose) && names_service(&identity, ring, purpose)
    {
        return Ok(identity);
    }
    tracing::info!(%id, "the certificate is not valid now: issuing a new one");
    let reissue = |csr: Vec<u8>| {
        let renewed = reissue(ring, &id, purpose, &csr);
        async move { Ok::<RenewedCertificate, anyhow::Error>(renewed?) }
    };
    renewal::renew_once(&identity, &IdentityDir::at(dir), &reissue)
        .await
        .context("renewing this coordinator's certificate")
}

fn reissue(
    ring: &KeyRing,
    id: &SpiffeId,
    purpose: CertificatePurpose,
    csr: &[u8],
) -> Result<RenewedCertificate, AuthorityError> {
    let (key, now, set) = (public_key_of(csr)?, OffsetDateTime::from(clock::now()), ring.set());
    let (issued, ca_pem) = match purpose {
        CertificatePurpose::Agents => {
            let service = ring.services().name_of(Role::Coordinator);
            (set.presented().agents.issue_agents_server_for(id, &key, now, service)?, set.agents_ca())
        }
        CertificatePurpose::Peers => (set.signing().peers.issue_peer(id, &key, now)?, set.peers_ca()),
    };
    Ok(RenewedCertificate { cert_chain_pem: issued.pem, ca_pem: Some(ca_pem) })
}

/// Connects to other coordinators with the peers' certificate that is current at that moment.
#[derive(Debug)]
pub struct RenewingDialer {
    identity: watch::Receiver<Arc<Identity>>,
    ring: Arc<KeyRing>,
}

impl PeerDialer for RenewingDialer {
    fn dial(&self, _: NodeId, address: &str) -> anyhow::Result<Channel> {
        self.dial_in(Lane::Ordinary, address)
    }

    fn dial_for_raft(&self, _: NodeId, address: &str) -> anyhow::Result<Channel> {
        self.dial_in(Lane::Urgent, address)
    }
}

impl RenewingDialer {
    fn dial_in(&self, lane: Lane, address: &str) -> anyhow::Result<Channel> {
        let mut identity = Identity::clone(&self.identity.borrow());
        identity.ca_pem = self.ring.set().peers_ca();
        Ok(connect_lazy_in(lane, &identity, address, PEER_SERVER_NAME)?)
    }
}
