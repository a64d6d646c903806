//! Writes and reads backups: the whole state of a cluster and its authorities' keys, in one file.
//!
//! Anybody who has the file can issue certificates for any role, as with a coordinator's data directory.

mod archive;

pub use archive::{CHANNELS_FILE, write_to};

use crate::{
    authority::{Authorities, AuthoritySet, CertificateAuthority, NextAuthorities},
    raft::ClusterState,
};
use anyhow::Context as _;
use netguard_core::shard::NodeId;
use netguard_daemon::encryption;
use netguard_ledger::Ledger;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Identifies the format. Within one format, fields are only ever added to [`Header`].
const MAGIC: &[u8] = b"netguard backup 1\n";
const DIGEST_BYTES: usize = 32;

/// The directory of the daily backups, in a coordinator's data directory.
pub const DIRECTORY: &str = "backups";

/// Returns whether an entry of a data directory has backups, and so has to outlast the other data.
#[must_use]
pub fn is_backup(entry: &std::path::Path) -> bool {
    let name = entry.file_name().unwrap_or_default().to_string_lossy();
    if name == DIRECTORY || name.contains(".backup") {
        return true;
    }
    let mut inside = std::fs::read_dir(entry).into_iter().flatten().flatten();
    !entry.is_symlink() && inside.any(|found| is_backup(&found.path()))
}

/// Everything a cluster needs to serve again.
#[derive(Debug)]
pub(crate) struct Backup {
    pub(crate) cluster_state: ClusterState,
    pub(crate) authorities: AuthoritySet,
    /// Further files by their paths in the data directory.
    pub(crate) files: Files,
}

pub(crate) type Files = Vec<(String, Vec<u8>)>;

/// The header before the ledger's bytes, in JSON.
#[derive(Serialize, Deserialize)]
struct Header {
    cluster: String,
    program_version: String,
    term: u64,
    log_index: u64,
    voters: BTreeSet<NodeId>,
    addresses: BTreeMap<NodeId, Addresses>,
    agents_authority: Authority,
    peers_authority: Authority,
    /// The new authorities, if they are just replacing the others.
    #[serde(default)]
    next: Option<NextHeader>,
}

#[derive(Serialize, Deserialize)]
struct NextHeader {
    agents: Authority,
    peers: Authority,
    sign: bool,
    present: bool,
}

#[derive(Serialize, Deserialize)]
struct Addresses {
    peers: String,
    agents: String,
}

#[derive(Serialize, Deserialize)]
struct Authority {
    certificate: String,
    key: String,
}

impl Authority {
    fn of(authority: &CertificateAuthority) -> Self {
        Self { certificate: authority.certificate_pem().to_owned(), key: authority.key_pem() }
    }
}

/// Encodes a backup.
///
/// Errors: those of the encoders, none in practice.
fn write(cluster_state: &ClusterState, authorities: &AuthoritySet) -> anyhow::Result<Vec<u8>> {
    let addresses = cluster_state
        .addresses
        .iter()
        .map(|(id, (peers, agents))| (*id, Addresses { peers: peers.clone(), agents: agents.clone() }));
    let head = Header {
        cluster: cluster_state.ledger.cluster().to_owned(),
        program_version: env!("CARGO_PKG_VERSION").to_owned(),
        term: cluster_state.term,
        log_index: cluster_state.log_index,
        voters: cluster_state.voters.clone(),
        addresses: addresses.collect(),
        agents_authority: Authority::of(&authorities.current.agents),
        peers_authority: Authority::of(&authorities.current.peers),
        next: authorities.next.as_ref().map(|next| NextHeader {
            agents: Authority::of(&next.authorities.agents),
            peers: Authority::of(&next.authorities.peers),
            sign: next.sign,
            present: next.present,
        }),
    };
    let head = serde_json::to_vec(&head)?;
    let mut bytes =
        [MAGIC, &(head.len() as u64).to_be_bytes(), &head, &cluster_state.ledger.to_bytes()?].concat();
    let digest = Sha256::digest(&bytes);
    bytes.extend(digest);
    Ok(bytes)
}

/// Reads a backup, and decrypts it if necessary.
pub(crate) fn load(file: &std::path::Path) -> anyhow::Result<Backup> {
    read(&encryption::decrypt_if_needed(
        "the backup",
        std::fs::read(file)?,
        encryption::key_file().as_deref(),
    )?)
}

/// What a backup has, without its keys.
#[derive(Debug)]
pub struct Content {
    pub ledger: Ledger,
    /// The addresses of its coordinators for agents.
    pub addresses: Vec<String>,
    /// The certificate of the authority for agents.
    pub ca_pem: String,
}

/// Errors: the backup cannot be used.
pub fn inspect(file: &std::path::Path) -> anyhow::Result<Content> {
    let Backup { cluster_state, authorities, .. } = load(file)?;
    Ok(Content {
        ledger: cluster_state.ledger,
        addresses: cluster_state.addresses.into_values().map(|(_, agents)| agents).collect(),
        ca_pem: authorities.current.agents.certificate_pem().to_owned(),
    })
}

/// Verifies the checksums, and decodes all but the keys.
fn decode(bytes: &[u8]) -> anyhow::Result<(Header, Ledger, Files)> {
    let (bytes, files) = archive::unpack(bytes)?;
    anyhow::ensure!(bytes.starts_with(MAGIC), "it is not a backup, or one of a newer version");
    let split = bytes.len().checked_sub(DIGEST_BYTES).and_then(|at| bytes.split_at_checked(at));
    let verified = split.filter(|(content, digest)| Sha256::digest(content).as_slice() == *digest);
    let (content, _) = verified.context("it is damaged or incomplete: use another one")?;
    let rest = content.strip_prefix(MAGIC).and_then(|rest| rest.split_first_chunk::<8>());
    let parts = rest
        .and_then(|(length, rest)| rest.split_at_checked(usize::try_from(u64::from_be_bytes(*length)).ok()?));
    let (head, ledger) = parts.context("the length of its header is not valid")?;
    Ok((serde_json::from_slice(head)?, Ledger::from_bytes(ledger)?, files))
}

/// Decodes a backup.
///
/// Errors: the file is not a backup, is incomplete or damaged, or was written by a newer program.
pub(crate) fn read(bytes: &[u8]) -> anyhow::Result<Backup> {
    let (head, ledger, files) = decode(bytes)?;
    let authority = |pem: &Authority| CertificateAuthority::from_pem(&pem.certificate, &pem.key);
    let both = |agents: &Authority, peers: &Authority| {
        anyhow::Ok(Arc::new(Authorities { agents: authority(agents)?, peers: authority(peers)? }))
    };
    let next = head.next.as_ref().map(|next| {
        let authorities = both(&next.agents, &next.peers)?;
        anyhow::Ok(NextAuthorities { authorities, sign: next.sign, present: next.present })
    });
    let addresses = head.addresses.into_iter().map(|(id, place)| (id, (place.peers, place.agents)));
    Ok(Backup {
        files,
        authorities: AuthoritySet {
            current: both(&head.agents_authority, &head.peers_authority)?,
            next: next.transpose()?,
        },
        cluster_state: ClusterState {
            ledger,
            term: head.term,
            log_index: head.log_index,
            voters: head.voters,
            addresses: addresses.collect(),
        },
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_backup_of_0_4_0_is_read() {
        let file = std::path::Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/backups/0.4.0.backup"));
        // Its private keys are overwritten.
        let (head, ledger, files) = decode(&std::fs::read(file).unwrap()).unwrap();
        assert_eq!((&*head.program_version, head.voters.len(), head.next.is_some()), ("0.4.0", 3, true));
        assert_eq!((ledger.version(), &*ledger.labels_of("host-1")["role"]), (6, "web"));
        assert!(ledger.decisions().any(|decision| decision.reason == "only websites"));
        let kinds: BTreeSet<_> = files.iter().filter_map(|(path, _)| path.split('/').next()).collect();
        assert_eq!(kinds, ["channels", "content", "history"].into());
    }

    #[test]
    fn the_backup_of_0_5_0_is_read() {
        let file = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/backups/0.5.0.backup");
        // Its private keys are overwritten.
        let (head, ledger, files) = decode(&std::fs::read(file).unwrap()).unwrap();
        assert_eq!((&*head.program_version, head.voters.len(), head.next.is_some()), ("0.5.0", 3, true));
        assert_eq!((ledger.version(), &*ledger.labels_of("host-1")["role"]), (7, "web"));
        assert!(ledger.decisions().any(|decision| decision.reason == "only mail"));
        assert_eq!(ledger.added_channel("mail").unwrap().settings.secret, "example");
        let kinds: BTreeSet<_> = files.iter().filter_map(|(path, _)| path.split('/').next()).collect();
        assert_eq!(kinds, ["channels", "content", "history"].into());
    }
}
