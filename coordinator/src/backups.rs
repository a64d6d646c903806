//! Makes a backup each day and before each upgrade, and keeps a copy of the alert channels for them.

use crate::{
    enforcement::agents::{Components, query_peers},
    evidence::evidence_pipeline::EvidencePipeline,
};
use anyhow::Context as _;
use netguard_cluster::{
    backup::{self, CHANNELS_FILE, DIRECTORY},
    key_ring::KeyRing,
    raft::{ClusterState, Consensus},
    wall_clock::now,
};
use netguard_daemon::{
    encryption::{self, OperatorKeys},
    ownership, replace,
};
use netguard_ledger::NEWEST_VERSION;
use netguard_proto::{
    convert::Condition,
    json::format_iso,
    peer::GetLocalStateRequest,
    v1::{ChannelBackup, FleetChannels},
};
use prost::Message as _;
use schemars::JsonSchema;
use serde::Deserialize;
use std::{
    fs,
    io::Write,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};
use tokio::{task::spawn_blocking, time::sleep};

const DAY: Duration = Duration::from_secs(86_400);
const CHECK_EVERY: Duration = Duration::from_secs(60);

/// The pause after a failure, since each attempt can fill the disk for a moment.
const AFTER_FAILURE: Duration = Duration::from_secs(600);

const ENDING: &str = concat!("-", env!("CARGO_PKG_VERSION"), ".backup");

/// The backups that a coordinator writes to `backups` in its data directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct BackupConfig {
    /// The number of backups that are kept, by default 7. With 0, none is made.
    pub keep: usize,
    /// Whether another program copies them to another machine, so that `doctor` does not warn.
    pub copied: bool,
}

impl Default for BackupConfig {
    fn default() -> Self {
        Self { keep: 7, copied: false }
    }
}

/// Where a coordinator keeps its data, and for how long.
#[derive(Debug, Clone)]
pub struct Retention {
    pub(crate) data_dir: PathBuf,
    pub(crate) backups: BackupConfig,
    pub(crate) events: Duration,
    pub(crate) evidence: Duration,
}

#[derive(Debug, Clone)]
pub(crate) struct Backups {
    consensus: Consensus,
    ring: Arc<KeyRing>,
    pub(crate) components: Components,
    data_dir: PathBuf,
    config: BackupConfig,
    /// `received_at` of the channels on the disk, or 0 before they were read.
    channels_stored_at: Arc<AtomicU64>,
}

impl Backups {
    pub(crate) fn new(
        consensus: &Consensus,
        ring: &Arc<KeyRing>,
        pipeline: &EvidencePipeline,
        retention: &Retention,
    ) -> Self {
        Self {
            consensus: consensus.clone(),
            ring: ring.clone(),
            components: pipeline.agents().components().clone(),
            data_dir: retention.data_dir.clone(),
            config: retention.backups,
            channels_stored_at: Arc::default(),
        }
    }

    pub(crate) async fn run(self) {
        let own = format!("coordinator {}", self.consensus.node_id());
        loop {
            let awaits_upgrade = self.consensus.ledger().version() < NEWEST_VERSION && self.is_due();
            sleep(if awaits_upgrade { Duration::from_secs(1) } else { CHECK_EVERY }).await;
            if awaits_upgrade && self.consensus.ledger().version() == NEWEST_VERSION {
                continue;
            }
            if let Err(error) = self.make_if_due().await {
                let what = format!("its daily backup cannot be written: {error:#}");
                tracing::warn!("{what}");
                self.components.hold(
                    own.clone(),
                    Condition { name: "backup.failing".to_owned(), what },
                    AFTER_FAILURE + 2 * CHECK_EVERY,
                );
                sleep(AFTER_FAILURE).await;
            }
        }
    }

    /// Lists the backups, oldest first.
    fn list(&self) -> Vec<PathBuf> {
        let entries = fs::read_dir(self.data_dir.join(DIRECTORY))
            .into_iter()
            .flatten()
            .flatten()
            .map(|entry| entry.path());
        let is_own = |name: &str| name.starts_with("netguard-2") && name.ends_with(".backup");
        let mut files: Vec<_> = entries
            .filter(|path| path.file_name().is_some_and(|name| is_own(&name.to_string_lossy())))
            .collect();
        files.sort();
        files
    }

    fn is_due(&self) -> bool {
        let age = |file: &PathBuf| file.metadata().ok()?.modified().ok()?.elapsed().ok();
        self.config.keep > 0
            && !self.list().iter().any(|file| {
                file.to_string_lossy().ends_with(ENDING) && age(file).is_some_and(|age| age < DAY)
            })
    }

    /// Makes a backup unless this release has made one within a day, or there is no leader.
    pub(crate) async fn make_if_due(&self) -> anyhow::Result<()> {
        if !self.is_due() {
            return Ok(());
        }
        let Ok(state) = self.consensus.cluster_state().await else { return Ok(()) };
        self.gather_channels().await?;
        let backups = self.clone();
        spawn_blocking(move || backups.store(&state)).await?
    }

    fn store(&self, state: &ClusterState) -> anyhow::Result<()> {
        let directory = self.data_dir.join(DIRECTORY);
        ownership::create_private_dir(&directory)?;
        let space = rustix::fs::statvfs(&directory)?;
        let needed = self
            .list()
            .last()
            .and_then(|file| file.metadata().ok())
            .map_or(0, |found| found.len())
            .max(self.consensus.ledger().content_digests().values().sum());
        anyhow::ensure!(
            needed < space.f_bavail.saturating_mul(space.f_frsize) / 2,
            "make space in {}, or lower `backups.keep`",
            directory.display()
        );
        let partial = directory.join("partial");
        self.write_file(state, &partial).inspect_err(|_| drop(fs::remove_file(&partial)))?;
        let time = format_iso(now().as_micros()).unwrap_or_default().replace(':', "");
        let earlier = self.list();
        fs::rename(partial, directory.join(format!("netguard-{time:.17}Z{ENDING}")))?;
        fs::File::open(&directory)?.sync_all()?;
        Ok(earlier.iter().rev().skip(self.config.keep - 1).try_for_each(fs::remove_file)?)
    }

    fn write_file(&self, state: &ClusterState, path: &Path) -> anyhow::Result<()> {
        let mut file = ownership::create_anew(path, 0o600).with_context(|| path.display().to_string())?;
        if encryption::key_file().is_some() {
            let mut plain = Vec::new();
            self.write_to(&mut plain, state, false)?;
            file.write_all(&protect(plain)?)?;
        } else {
            self.write_to(&mut file, state, false)?;
        }
        Ok(file.sync_all()?)
    }

    pub(crate) fn write_to(
        &self,
        out: &mut dyn Write,
        state: &ClusterState,
        with_history: bool,
    ) -> anyhow::Result<()> {
        backup::write_to(out, state, &self.ring.set(), &self.data_dir, with_history)
    }

    /// Stores and returns the newest alert channels that a relay has sent to any coordinator.
    pub(crate) async fn gather_channels(&self) -> anyhow::Result<FleetChannels> {
        let answers = query_peers(&self.consensus, |mut client| async move {
            client
                .get_local_state(GetLocalStateRequest {
                    counts_only: true,
                    with_channels: true,
                    ..Default::default()
                })
                .await
        });
        let mut ranks = Vec::from_iter(self.components.first_relay_rank().map(i32::from));
        for state in answers.await.into_iter().filter_map(|(_, state)| state) {
            ranks.extend(state.first_relay_rank);
            if let Some(channels) = state.channels {
                self.components.set_channels(channels);
            }
        }
        let backups = self.clone();
        let channels = spawn_blocking(move || backups.store_channels()).await??;
        Ok(FleetChannels { channels, first_rank: ranks.into_iter().min(), ..FleetChannels::default() })
    }

    fn store_channels(&self) -> anyhow::Result<Option<ChannelBackup>> {
        let file = self.data_dir.join(CHANNELS_FILE);
        let stored_at = &self.channels_stored_at;
        if stored_at.load(Ordering::Relaxed) == 0
            && let Ok(stored) = read_channels(&file)
        {
            stored_at.store(stored.received_at, Ordering::Relaxed);
            self.components.set_channels(stored);
        }
        let Some(newest) = self.components.channels() else { return Ok(None) };
        if newest.received_at > stored_at.load(Ordering::Relaxed) {
            replace::file(&file, &protect(newest.encode_to_vec())?, 0o600)?;
            stored_at.store(newest.received_at, Ordering::Relaxed);
        }
        Ok(Some(newest))
    }

    /// Describes what is missing for a restore, or returns an empty text.
    pub(crate) fn warning(&self) -> String {
        let fetched_at = self.consensus.ledger().backup_fetched_at();
        if (self.config.copied && self.config.keep > 0)
            || fetched_at.is_some_and(|at| now().since(at) < 7 * DAY)
        {
            return String::new();
        }
        format!(
            "no backup is known to have left the coordinators within 7 days: copy {} to another machine regularly and set `backups.copied: true`, or run `netguard backup FILE` on a workstation",
            self.data_dir.join(DIRECTORY).display()
        )
    }
}

/// Encrypts secrets for the disk, if the private keys are encrypted there.
fn protect(plain: Vec<u8>) -> anyhow::Result<Vec<u8>> {
    Ok(match encryption::key_file() {
        Some(key) => OperatorKeys::read(&key)?.encrypt(&plain)?,
        None => plain,
    })
}

/// Reads a copy of the alert channels.
///
/// Errors: it is missing, damaged, or encrypted with another key.
pub fn read_channels(file: &Path) -> anyhow::Result<ChannelBackup> {
    let bytes = encryption::decrypt_if_needed(
        "the alert channels",
        fs::read(file)?,
        encryption::key_file().as_deref(),
    )?;
    Ok(ChannelBackup::decode(bytes.as_slice())?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_channels_of_each_release_are_read() {
        for release in ["0.4.0", "0.5.0"] {
            let fixtures = format!("{}/tests/fixtures/{release}", env!("CARGO_MANIFEST_DIR"));
            let file = &std::path::Path::new(&fixtures).join("channels");
            let channels = read_channels(file).unwrap();
            assert!(channels.alerts.contains("pager"), "{channels:?}");
            assert_eq!(read_channels(&file.with_extension("restored")).unwrap(), channels);
        }
    }
}
