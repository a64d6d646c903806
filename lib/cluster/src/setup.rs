//! Creates clusters, further coordinators and admins' identities.
//!
//! Invariant: files of another coordinator or identity are never overwritten, and an attempt that fails leaves no
//! `node.json`.

mod join;

pub use join::{JoinError, JoinSettings, join, join_as_member};

use crate::{
    authority::{
        Authorities, AuthorityError, AuthoritySet, ServerIdentities, create_private_dir, public_key_of,
        server_identities,
    },
    issued_admins::{self, NoteError},
    node::{DataDir, HostPort, Node, NodeError},
};
use netguard_core::{
    identity::{Role, SpiffeId, is_name},
    shard::NodeId,
};
use netguard_daemon::identity::{Identity, IdentityDir, IdentityError, certificates, new_key};
use std::path::{Path, PathBuf};
use time::OffsetDateTime;

/// The id of a cluster's first node.
const FIRST_NODE: NodeId = 1;

/// The settings of a new cluster.
#[derive(Debug, Clone)]
pub struct InitSettings {
    pub cluster: String,
    pub data_dir: PathBuf,
    pub advertise_agents: HostPort,
    pub advertise_peers: HostPort,
    /// The directory for the first owner's identity.
    pub admin_dir: PathBuf,
    pub admin_name: String,
}

/// Creates both authorities, the first node's identities and the owner's. Returns the owner's.
///
/// Errors: see [`SetupError`]. Names must be valid, and none of the files may exist.
pub fn init(init: &InitSettings) -> Result<Identity, SetupError> {
    check_name("the cluster", &init.cluster)?;
    check_name("the admin", &init.admin_name)?;
    check_empty(&init.data_dir)?;
    if IdentityDir::at(&init.admin_dir).exists() {
        return Err(SetupError::IdentityExists { dir: init.admin_dir.clone() });
    }
    let authorities = Authorities::create(&init.cluster)?;
    let node = Node {
        cluster: init.cluster.clone(),
        node_id: FIRST_NODE,
        advertise_agents: init.advertise_agents.clone(),
        advertise_peers: init.advertise_peers.clone(),
        first: true,
    };
    let owner = client_identity(&authorities, &node.cluster, Role::AdminOwner, &init.admin_name)?;
    store_with_new_identities(&init.data_dir, &authorities, &node)?;
    issued_admins::leave_note(&init.data_dir, &owner)?;
    owner.store(&init.admin_dir)?;
    Ok(owner)
}

/// Creates both authorities and the first node's identities, without an admin's.
///
/// Errors: as for [`init`].
pub fn create_cluster(
    cluster: &str,
    data_dir: &Path,
    [advertise_agents, advertise_peers]: [HostPort; 2],
) -> Result<(), SetupError> {
    check_name("the cluster", cluster)?;
    check_empty(data_dir)?;
    let node = Node {
        cluster: cluster.to_owned(),
        node_id: FIRST_NODE,
        advertise_agents,
        advertise_peers,
        first: true,
    };
    store_with_new_identities(data_dir, &Authorities::create(cluster)?, &node)
}

/// Issues the identity of a further admin, or renews an existing one.
///
/// Errors: see [`SetupError`]. The role must be an admin's, and `out` must not contain another identity.
pub fn issue_admin(data_dir: &Path, role: Role, name: &str, out: &Path) -> Result<Identity, SetupError> {
    issue_admin_into(data_dir, role, name, &IdentityDir::at(out))
}

/// Does the same with a directory that says how the private key is encrypted.
pub fn issue_admin_into(
    data_dir: &Path,
    role: Role,
    name: &str,
    out: &IdentityDir,
) -> Result<Identity, SetupError> {
    if !matches!(role, Role::AdminViewer | Role::AdminOperator | Role::AdminOwner) {
        return Err(SetupError::NotAnAdminRole { role });
    }
    check_name("the admin", name)?;
    issue(data_dir, role, name, out)
}

/// Issues a certificate for a program that reads decisions like a CrowdSec bouncer. It is only accepted while the
/// cluster has a bouncer of that name. Its key is never encrypted, since no bouncer could read it then.
///
/// Errors: see [`SetupError`]. `out` must not contain another identity.
pub fn issue_bouncer(data_dir: &Path, name: &str, out: &Path) -> Result<Identity, SetupError> {
    check_name("the bouncer", name)?;
    issue(data_dir, Role::Bouncer, name, &IdentityDir::at(out).unencrypted())
}

fn issue(data_dir: &Path, role: Role, name: &str, out: &IdentityDir) -> Result<Identity, SetupError> {
    let node = Node::load(data_dir)?;
    let authorities = AuthoritySet::load(data_dir)?;
    let identity =
        trusting_all(client_identity(authorities.signing(), &node.cluster, role, name)?, &authorities);
    if out.exists() {
        let same = out.load().is_ok_and(|known| {
            known.spiffe == identity.spiffe && shares_certificate(&known.ca_pem, &identity.ca_pem)
        });
        if !same {
            return Err(SetupError::IdentityExists { dir: out.path().to_owned() });
        }
    }
    issued_admins::leave_note(data_dir, &identity)?;
    out.store(&identity)?;
    Ok(identity)
}

/// Returns the identity with all authorities that the cluster has during a rotation.
pub fn trusting_all(identity: Identity, authorities: &AuthoritySet) -> Identity {
    Identity { ca_pem: authorities.agents_ca(), ..identity }
}

/// Returns whether two texts have a CA certificate in common, so that they belong to the same cluster, also during a rotation.
pub(crate) fn shares_certificate(one: &str, other: &str) -> bool {
    let read = |pem: &str| certificates("the CA certificate", pem).unwrap_or_default();
    let known = read(one);
    read(other).iter().any(|certificate| known.contains(certificate))
}

/// Creates a key and a client certificate for it, signed directly by the CA: for admins, bouncers, and the roles that
/// run in the coordinator's process.
///
/// Errors: see [`SetupError`].
pub fn client_identity(
    authorities: &Authorities,
    cluster: &str,
    role: Role,
    id: &str,
) -> Result<Identity, SetupError> {
    agent_identity(authorities, cluster, role, id, 0)
}

/// Does the same for a generation of the name.
pub fn agent_identity(
    authorities: &Authorities,
    cluster: &str,
    role: Role,
    id: &str,
    generation: u64,
) -> Result<Identity, SetupError> {
    let key = new_key()?;
    let public_key = public_key_of(&key.csr_der).map_err(AuthorityError::from)?;
    let identity = SpiffeId { cluster: cluster.to_owned(), role, id: id.to_owned() };
    let issued = authorities.agents.issue_client_for(
        &identity,
        &public_key,
        OffsetDateTime::now_utc(),
        crate::authority::lifetime_of(role),
        generation,
    )?;
    Ok(Identity::from_pem(&issued.pem, &key.key_pem, authorities.agents.certificate_pem())?)
}

/// Creates the two identities of a coordinator with new keys: for agents and for other coordinators.
///
/// Errors: see [`SetupError`].
pub fn own_identities(
    authorities: &Authorities,
    cluster: &str,
    node_id: NodeId,
) -> Result<(Identity, Identity), SetupError> {
    let own = server_identities(authorities, cluster, node_id, OffsetDateTime::now_utc())?;
    as_identities(authorities, &own)
}

fn as_identities(
    authorities: &Authorities,
    own: &ServerIdentities,
) -> Result<(Identity, Identity), SetupError> {
    Ok((
        Identity::from_pem(
            &own.agents.issued.pem,
            &own.agents.key_pem,
            authorities.agents.certificate_pem(),
        )?,
        Identity::from_pem(&own.peers.issued.pem, &own.peers.key_pem, authorities.peers.certificate_pem())?,
    ))
}

/// Writes a node with new keys and certificates, and the authorities that signed them.
///
/// Errors: see [`SetupError`].
pub(crate) fn store_with_new_identities(
    data_dir: &Path,
    authorities: &Authorities,
    node: &Node,
) -> Result<(), SetupError> {
    let own = server_identities(authorities, &node.cluster, node.node_id, OffsetDateTime::now_utc())?;
    store_node(data_dir, authorities, &own, node)
}

fn store_node(
    data_dir: &Path,
    authorities: &Authorities,
    own: &ServerIdentities,
    node: &Node,
) -> Result<(), SetupError> {
    let (agents, peers) = as_identities(authorities, own)?;
    create_private_dir(data_dir).map_err(AuthorityError::from)?;
    authorities.store(data_dir)?;
    let dir = DataDir::at(data_dir);
    agents.store(&dir.agents_identity())?;
    peers.store(&dir.peers_identity())?;
    Ok(node.store(data_dir)?)
}

fn check_empty(data_dir: &Path) -> Result<(), SetupError> {
    match DataDir::at(data_dir).existing_file() {
        None => Ok(()),
        Some(path) if path.ends_with("node.json") => {
            Err(SetupError::NodeExists { data_dir: data_dir.to_owned() })
        }
        Some(path) => Err(SetupError::Leftover { path }),
    }
}

fn check_name(what: &'static str, name: &str) -> Result<(), SetupError> {
    if is_name(name) { Ok(()) } else { Err(SetupError::Name { what, name: name.to_owned() }) }
}

/// Why a node or an identity was not created.
#[derive(Debug, thiserror::Error)]
pub enum SetupError {
    #[error(
        "{name:?} is not a valid name for {what}: use 1 to 63 of a-z, 0-9, '.', '_', '-', starting with a letter or digit"
    )]
    Name { what: &'static str, name: String },
    #[error("{data_dir} already contains a coordinator: choose another directory; nothing was changed")]
    NodeExists { data_dir: PathBuf },
    #[error(
        "{path} is left from an earlier coordinator or an attempt that did not finish: move it away first; nothing was \
         changed"
    )]
    Leftover { path: PathBuf },
    #[error("{dir} already contains another identity: choose another directory; nothing was changed")]
    IdentityExists { dir: PathBuf },
    #[error("{role} is not an admin's role: use admin:viewer, admin:operator or admin:owner")]
    NotAnAdminRole { role: Role },
    #[error(transparent)]
    Authority(#[from] AuthorityError),
    #[error(transparent)]
    Identity(#[from] IdentityError),
    #[error(transparent)]
    Node(#[from] NodeError),
    #[error(transparent)]
    Note(#[from] NoteError),
}

#[cfg(test)]
mod tests {
    use super::*;

    fn settings(root: &Path) -> InitSettings {
        InitSettings {
            cluster: "prod".into(),
            data_dir: root.join("data"),
            advertise_agents: "10.0.0.1:7443".parse().unwrap(),
            advertise_peers: "10.0.0.1:7444".parse().unwrap(),
            admin_dir: root.join("admin"),
            admin_name: "owner".into(),
        }
    }

    #[test]
    fn a_new_cluster_is_complete_and_is_never_created_twice() {
        let root = tempfile::tempdir().unwrap();
        let settings = settings(root.path());
        let owner = init(&settings).unwrap();
        assert_eq!(owner.spiffe.uri, "spiffe://prod/admin:owner/owner");
        let node = Node::load(&settings.data_dir).unwrap();
        assert_eq!((node.node_id, node.first), (1, true));
        let dir = DataDir::at(&settings.data_dir);
        for place in [dir.agents_identity(), dir.peers_identity()] {
            assert_eq!(Identity::load(&place).unwrap().spiffe.uri, "spiffe://prod/coordinator/1");
        }
        let authorities = Authorities::load(&settings.data_dir).unwrap();
        assert_eq!(owner.ca_spki_sha256().unwrap(), authorities.agents.spki_sha256());

        assert!(matches!(init(&settings), Err(SetupError::NodeExists { .. })));
        let elsewhere = InitSettings { data_dir: root.path().join("other"), ..settings.clone() };
        assert!(matches!(init(&elsewhere), Err(SetupError::IdentityExists { .. })));
        assert!(!elsewhere.data_dir.exists(), "a refused attempt left files");
        std::fs::remove_file(settings.data_dir.join("node.json")).unwrap();
        assert!(matches!(init(&settings), Err(SetupError::Leftover { .. })));
    }

    #[test]
    fn invalid_names_are_refused_before_anything_is_created() {
        let root = tempfile::tempdir().unwrap();
        for bad in ["", "Prod", "../x", "a/b", "-a", "prod\u{202e}", &"a".repeat(64)] {
            let mut cluster = settings(root.path());
            cluster.cluster = bad.into();
            assert!(matches!(init(&cluster), Err(SetupError::Name { .. })), "{bad:?}");
            let mut admin = settings(root.path());
            admin.admin_name = bad.into();
            assert!(matches!(init(&admin), Err(SetupError::Name { .. })), "{bad:?}");
        }
        assert_eq!(std::fs::read_dir(root.path()).unwrap().count(), 0);
    }

    #[test]
    fn identities_of_further_admins_are_issued_renewed_and_never_replaced() {
        let root = tempfile::tempdir().unwrap();
        let settings = settings(root.path());
        init(&settings).unwrap();
        let out = root.path().join("bob");
        let first = issue_admin(&settings.data_dir, Role::AdminViewer, "bob", &out).unwrap();
        let again = issue_admin(&settings.data_dir, Role::AdminViewer, "bob", &out).unwrap();
        assert_ne!(first.serial, again.serial);
        assert_eq!(Identity::load(&out).unwrap().serial, again.serial);
        assert!(matches!(
            issue_admin(&settings.data_dir, Role::AdminOwner, "bob", &out),
            Err(SetupError::IdentityExists { .. })
        ));
        assert!(matches!(
            issue_admin(&settings.data_dir, Role::Sensor, "bob", &out),
            Err(SetupError::NotAnAdminRole { .. })
        ));
        assert!(matches!(
            issue_admin(&root.path().join("none"), Role::AdminOwner, "bob", &out),
            Err(SetupError::Node(NodeError::Missing { .. }))
        ));
    }
}
