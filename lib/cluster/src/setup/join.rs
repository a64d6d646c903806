//! Adds a coordinator to an existing cluster.

use super::{SetupError, check_empty};
use crate::{
    admission,
    authority::{
        Authorities, AuthorityError, AuthoritySet, CertificateAuthority, NextAuthorities, create_private_dir,
    },
    node::{DataDir, HostPort, Node},
};
use netguard_core::identity::{Role, SpiffeId};
use netguard_daemon::{
    BoxFuture,
    client::ClientError,
    identity::{EnrolmentCredential, Identity, new_key, pending_key, remove_pending_key},
};
use netguard_proto::{
    MAX_MESSAGE_BYTES,
    v1::{self, enroll_service_client::EnrollServiceClient},
};
use std::{path::PathBuf, sync::Arc, time::Duration};

/// Timeout of the answer, which takes one commit.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(15);

/// The settings with which a further coordinator joins.
#[derive(Debug, Clone)]
pub struct JoinSettings {
    pub data_dir: PathBuf,
    /// `host:port` of any coordinator's agents' listener.
    pub server: String,
    /// A join token for a coordinator, or the token of a Kubernetes service account.
    pub ticket: EnrolmentCredential,
    pub advertise_agents: HostPort,
    pub advertise_peers: HostPort,
}

/// Enrols this host as a coordinator and writes its node. It takes part after it was added to the cluster.
///
/// Errors: see [`JoinError`].
pub fn join(join: &JoinSettings) -> BoxFuture<'_, Result<Node, JoinError>> {
    enrol(join, false)
}

/// Does the same for a coordinator that adds itself to the cluster when it runs.
///
/// Errors: see [`JoinError`]. The call can be repeated if no answer arrived.
pub fn join_as_member(join: &JoinSettings) -> BoxFuture<'_, Result<Node, JoinError>> {
    enrol(join, true)
}

fn enrol(join: &JoinSettings, adds_itself: bool) -> BoxFuture<'_, Result<Node, JoinError>> {
    Box::pin(async move {
        check_empty(&join.data_dir)?;
        // This comes before the token is spent, so that a directory that cannot be written does not cost one.
        create_private_dir(&join.data_dir).map_err(AuthorityError::from).map_err(SetupError::from)?;
        let agents_key = pending_key(&join.data_dir).map_err(SetupError::from)?;
        let peers_key = new_key().map_err(SetupError::from)?;
        let (_, channel) = join.ticket.connect(&join.server).await?;
        let mut client = EnrollServiceClient::new(channel).max_decoding_message_size(MAX_MESSAGE_BYTES);
        let request = v1::EnrollRequest {
            token: join.ticket.secret().to_owned(),
            csr: agents_key.csr_der,
            peer_csr: peers_key.csr_der,
            role: Role::Coordinator.name().to_owned(),
            ..v1::EnrollRequest::default()
        };
        let response = tokio::time::timeout(ANSWER_TIMEOUT, client.enroll(request))
            .await
            .map_err(|_| JoinError::NoAnswer { waited: ANSWER_TIMEOUT })?
            .map_err(JoinError::Refused)?
            .into_inner();
        let bundle = response.coordinator.ok_or(JoinError::NotACoordinatorToken)?;

        let read = |agents: (&str, &str), peers: (&str, &str)| {
            Ok::<_, AuthorityError>(Authorities {
                agents: CertificateAuthority::from_pem(agents.0, agents.1)?,
                peers: CertificateAuthority::from_pem(peers.0, peers.1)?,
            })
        };
        let authorities =
            read((&response.agents_ca, &bundle.agents_ca_key), (&bundle.peers_ca, &bundle.peers_ca_key))
                .map_err(SetupError::from)?;
        let next = bundle.next.as_ref().map(|next| {
            let authorities =
                read((&next.agents_ca, &next.agents_ca_key), (&next.peers_ca, &next.peers_ca_key))?;
            Ok::<_, AuthorityError>(NextAuthorities { sign: next.sign, ..authorities.into() })
        });
        let next = next.transpose().map_err(SetupError::from)?;
        if authorities.agents.spki_sha256() != join.ticket.ca_spki_sha256() {
            return Err(JoinError::InvalidAnswer { what: "an agents CA that the token does not name" });
        }
        let agents = Identity::from_pem(&response.certificate, &agents_key.key_pem, &response.agents_ca)
            .map_err(SetupError::from)?;
        let peers = Identity::from_pem(&bundle.peer_certificate, &peers_key.key_pem, &bundle.peers_ca)
            .map_err(SetupError::from)?;
        let expected = SpiffeId {
            cluster: response.cluster.clone(),
            role: Role::Coordinator,
            id: bundle.node_id.to_string(),
        };
        if agents.spiffe.uri != expected.to_string() || peers.spiffe.uri != expected.to_string() {
            return Err(JoinError::InvalidAnswer { what: "certificates for another name" });
        }
        let node = Node {
            cluster: response.cluster,
            node_id: bundle.node_id,
            advertise_agents: join.advertise_agents.clone(),
            advertise_peers: join.advertise_peers.clone(),
            first: false,
        };
        let authorities = AuthoritySet { current: Arc::new(authorities), next };
        authorities.store(&join.data_dir).map_err(SetupError::from)?;
        let dir = DataDir::at(&join.data_dir);
        agents.store(&dir.agents_identity()).map_err(SetupError::from)?;
        peers.store(&dir.peers_identity()).map_err(SetupError::from)?;
        if adds_itself {
            admission::prepare(&join.data_dir, &bundle.peers).map_err(SetupError::from)?;
        }
        node.store(&join.data_dir).map_err(SetupError::from)?;
        remove_pending_key(&join.data_dir);
        Ok(node)
    })
}

/// Why a coordinator could not join.
#[derive(Debug, thiserror::Error)]
pub enum JoinError {
    #[error(transparent)]
    Setup(#[from] SetupError),
    #[error(transparent)]
    Unreachable(#[from] ClientError),
    #[error(
        "no answer within {waited:?}: does the cluster have a leader? The token may be spent: check with `netguard token list`"
    )]
    NoAnswer { waited: Duration },
    #[error("the cluster refused: {}", .0.message())]
    Refused(tonic::Status),
    #[error("the token is not for a coordinator: make one with `netguard token create --role coordinator`")]
    NotACoordinatorToken,
    #[error("the answer is not valid: it contains {what}")]
    InvalidAnswer { what: &'static str },
}
