//! Stores the cluster's decisions with their position, so that a restart needs no snapshot.
//!
//! Invariants: stored decisions may be older than the firewall's, so they are enforced only after a coordinator has
//! sent the later changes and an equal digest. A file that cannot be read or written only costs a snapshot.
//!
//! The file has the length-delimited messages of a packed snapshot, and then their CRC-32C in little-endian order.

use super::Service;
use crate::{
    backend::Backend,
    clock::now,
    emergency_stop::DECISIONS_FILE,
    enforcer::{Mirror, MirrorChange, Position, Resubscribe},
};
use anyhow::{Context as _, ensure};
use netguard_daemon::replace;
use netguard_proto::{
    convert::{Digest, packed_snapshot},
    v1,
};
use prost::Message as _;
use std::{
    fs,
    path::{Path, PathBuf},
};
use tokio::task::{JoinHandle, spawn_blocking};

/// More than a million entries for IPv6 take.
const MAX_BYTES: u64 = 64 << 20;

#[derive(Debug, Default)]
pub(super) struct StoredDecisions {
    path: Option<PathBuf>,
    written: Option<Position>,
    /// The decisions of the file, until they are confirmed or discarded.
    pub(super) unconfirmed: Option<Mirror>,
}

impl<B: Backend> Service<B> {
    /// Continues from the decisions in this directory, and stores them there.
    pub(crate) fn with_stored_decisions(self, directory: &Path) -> Self {
        let path = directory.join(DECISIONS_FILE);
        let unconfirmed = path.is_file().then(|| read(&path)).transpose().unwrap_or_else(|error| {
            tracing::warn!(file = %path.display(), %error, "cannot read the stored decisions; requesting a snapshot");
            None
        });
        let service =
            Self { stored: StoredDecisions { path: Some(path), written: None, unconfirmed }, ..self };
        service.publish_position();
        service
    }

    /// Sets where the next subscription continues.
    pub(super) fn publish_position(&self) {
        let unconfirmed = self.stored.unconfirmed.as_ref();
        self.resume.send_modify(|resume| {
            resume.position = unconfirmed.unwrap_or(&self.enforcer.mirror).position().cloned();
            (resume.restarted, resume.needs_snapshot) = (unconfirmed.is_some(), false);
        });
    }

    /// Compares a digest. An equal one confirms the stored decisions.
    pub(super) fn compare(&mut self, digest: &Digest) -> Result<MirrorChange, Resubscribe> {
        let mut change = MirrorChange::Incomplete;
        if let Some(mut stored) = self.stored.unconfirmed.take() {
            if !stored.matches_digest(digest) {
                return Err(Resubscribe::Digest);
            }
            self.enforcer.mirror.adopt(stored);
            change = MirrorChange::All;
        }
        let equal = self.enforcer.mirror.matches_digest(digest);
        self.pending_report.digest = Some((digest.revision, equal));
        if equal { Ok(change) } else { Err(Resubscribe::Digest) }
    }

    /// Writes the decisions in the background, if they have changed.
    pub(super) fn save_decisions(&mut self) -> Option<JoinHandle<()>> {
        self.save_notes();
        let mirror = &self.enforcer.mirror;
        let (path, position) = (self.stored.path.clone()?, mirror.position()?);
        // After an upgrade, the responder has to receive again what this version has ignored.
        if self.stored.written.as_ref() == Some(position) || mirror.ignored_count(now()) > 0 {
            return None;
        }
        self.stored.written = Some(position.clone());
        let bytes = encode(mirror, position);
        Some(spawn_blocking(move || {
            if let Err(error) = replace::file_without_sync(&path, &bytes, 0o600) {
                tracing::warn!(file = %path.display(), %error, "cannot store the decisions: check the disk");
            }
        }))
    }
}

fn encode(mirror: &Mirror, position: &Position) -> Vec<u8> {
    let desired = mirror.desired();
    let head = v1::SnapshotPart {
        ledger_id: position.ledger_id.clone(),
        revision: position.revision,
        settings: Some(v1::EnforcementSettings { throttle_per_minute: desired.throttle_per_minute() }),
        ..v1::SnapshotPart::default()
    };
    let mut bytes = Vec::new();
    for part in packed_snapshot(head, desired.to_changes()) {
        bytes.extend(part.encode_length_delimited_to_vec());
    }
    bytes.extend(crc32c::crc32c(&bytes).to_le_bytes());
    bytes
}

fn read(path: &Path) -> anyhow::Result<Mirror> {
    ensure!(fs::metadata(path)?.len() <= MAX_BYTES, "the file is too large");
    let bytes = fs::read(path)?;
    let (mut parts, checksum) = bytes.split_last_chunk().context("the file is too short")?;
    ensure!(crc32c::crc32c(parts) == u32::from_le_bytes(*checksum), "the file is damaged");
    let mut mirror = Mirror::default();
    while mirror.position().is_none() {
        mirror.add_snapshot_part(v1::SnapshotPart::decode_length_delimited(&mut parts)?.try_into()?)?;
    }
    Ok(mirror)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_decisions_of_each_release_are_read() {
        for release in ["0.3.0", "0.4.0", "0.5.0"] {
            let fixtures = format!("{}/tests/fixtures/{release}", env!("CARGO_MANIFEST_DIR"));
            let mirror = read(&Path::new(&fixtures).join(DECISIONS_FILE)).unwrap();
            assert!(mirror.position().is_some_and(|position| position.revision > 20));
            assert!(format!("{mirror:?}").contains("198.51.100.77"));
        }
    }
}
