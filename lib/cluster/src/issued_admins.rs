//! Lists the certificates of admins that commands on this host issue: `init`, `issue-admin`, and the renewal of a pod's owner. They
//! sign with the authority's key, without the cluster, and leave a note in the data directory. The running coordinator reads it.

use crate::{
    authority::{AuthorityError, create_private_dir, write_public},
    key_ring::KeyRing,
    raft::{Consensus, ProposeError},
};
use netguard_core::{identity::Role, time::Timestamp, trace::TraceParent};
use netguard_daemon::{
    identity::{Identity, IdentityError, peer_identity_from_pem},
    ticks,
    watches::Watches,
};
use netguard_ledger::{Actor, Applied, Command, IdentityCommand, RequestId};
use serde::{Deserialize, Serialize};
use std::{
    fs,
    path::{Path, PathBuf},
    sync::Arc,
    time::{Duration, SystemTime},
};
use tokio::{task::spawn_blocking, time::timeout_at};

/// The directory with the notes.
const DIRECTORY: &str = "issued";
/// How often the notes are read while some are left or the kernel reports no changes, and otherwise.
const INTERVAL: Duration = Duration::from_secs(1);
const SWEEP_INTERVAL: Duration = Duration::from_secs(60);
/// Most notes that are read at once.
const MAX_NOTES: usize = 1_000;

/// A certificate that was issued.
#[derive(Debug, Serialize, Deserialize)]
struct Note {
    role: String,
    name: String,
    sha256: [u8; 32],
    /// SHA-256 of the authority's name.
    issuer: [u8; 32],
    /// In seconds since 1970.
    expires_at: u64,
}

/// Why a note was not left.
#[derive(Debug, thiserror::Error)]
pub enum NoteError {
    #[error(transparent)]
    Authority(#[from] AuthorityError),
    #[error(transparent)]
    Identity(#[from] IdentityError),
    #[error("the note about the new identity cannot be written: {0}")]
    Json(#[from] serde_json::Error),
}

/// Leaves a note about a new identity, so that the cluster lists it. Does nothing if it is not an admin's.
///
/// Errors: the data directory cannot be written.
pub(crate) fn leave_note(data_dir: &Path, identity: &Identity) -> Result<(), NoteError> {
    if !identity.spiffe.role.parse::<Role>().is_ok_and(Role::is_admin) {
        return Ok(());
    }
    let certificate = peer_identity_from_pem(&identity.cert_chain_pem).map_err(IdentityError::from)?;
    let expires_at = identity.not_after.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    let note = Note {
        role: identity.spiffe.role.clone(),
        name: identity.spiffe.id.clone(),
        sha256: certificate.fingerprint,
        issuer: certificate.issuer,
        expires_at: expires_at.as_secs(),
    };
    let directory = data_dir.join(DIRECTORY);
    create_private_dir(&directory).map_err(AuthorityError::from)?;
    let file = note_file(data_dir, identity);
    write_public(&file, &serde_json::to_vec(&note)?).map_err(AuthorityError::from)?;
    Ok(())
}

/// Returns the file that exists until the cluster has recorded the certificate.
pub(crate) fn note_file(data_dir: &Path, identity: &Identity) -> PathBuf {
    data_dir.join(DIRECTORY).join(format!("{}.json", identity.serial))
}

/// Records the certificates about which there are notes.
pub async fn record(consensus: Consensus, ring: Arc<KeyRing>, data_dir: PathBuf) {
    let directory = data_dir.join(DIRECTORY);
    let mut watches = Watches::new();
    let mut has_notes = true;
    loop {
        let pause = if has_notes || watches.needs_polling() { INTERVAL } else { SWEEP_INTERVAL };
        let _ = timeout_at(ticks::after(pause), watches.wait()).await;
        watches.take();
        watches.add_path(&directory);
        let notes = directory.clone();
        let notes = spawn_blocking(move || read_notes(&notes)).await.unwrap_or_default();
        has_notes = !notes.is_empty();
        for (file, issuer, command) in notes {
            let is_new = ring.signing(&consensus.ledger()).agents.name_sha256() == issuer;
            match record_one(&consensus, command, is_new).await {
                Ok(applied) => {
                    if let Err(refusal) = applied.outcome {
                        tracing::warn!(file = %file.display(), "an admin's certificate is not listed: {refusal}");
                    }
                    let _ = fs::remove_file(&file);
                }
                Err(error) => {
                    tracing::debug!(%error, "an admin's certificate is not listed yet");
                    break;
                }
            }
        }
    }
}

/// Records a certificate. If the authority that signs now has signed it, a rotation does not wait for its admin any more.
async fn record_one(
    consensus: &Consensus,
    command: IdentityCommand,
    is_new: bool,
) -> Result<Applied, ProposeError> {
    let propose = |command| {
        let actor = Actor::Leader(consensus.node_id());
        consensus.propose(RequestId(rand::random()), actor, TraceParent::default(), command)
    };
    let IdentityCommand::Issued { role, name, expires_at, .. } = &command else {
        return propose(Command::Identity(command)).await;
    };
    let renewed = Command::Renewed { role: *role, agent: name.clone(), certificate_expires_at: *expires_at };
    let applied = propose(Command::Identity(command)).await?;
    if is_new && consensus.ledger().authorities().rotation().is_some() {
        return propose(renewed).await;
    }
    Ok(applied)
}

/// Returns the notes with their files and authorities. Those that cannot be read are left out.
fn read_notes(directory: &Path) -> Vec<(PathBuf, [u8; 32], IdentityCommand)> {
    let files = fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path());
    let notes = files.filter(|file| file.extension().is_some_and(|name| name == "json")).filter_map(|file| {
        let note: Note = serde_json::from_slice(&fs::read(&file).ok()?).ok()?;
        let command = IdentityCommand::Issued {
            role: note.role.parse().ok()?,
            name: note.name,
            sha256: note.sha256,
            expires_at: Timestamp::from_secs(note.expires_at),
            renewed: None,
        };
        Some((file, note.issuer, command))
    });
    notes.take(MAX_NOTES).collect()
}
