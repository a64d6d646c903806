//! Evidence that this coordinator judged, stored on disk for a day so that `policy test --since` can judge it again.
//!
//! Invariants: judging never waits for the disk; the archive is bounded in bytes and in age, and gives up space when
//! the disk is full; no other part of the coordinator needs it, so that a fault costs old evidence and no decision.

mod replay;
mod writer;

pub(crate) use replay::Replayed;

use crate::{evidence::sub_batch::SubBatch, pipeline_metrics::PipelineMetrics};
use anyhow::Context as _;
use netguard_cluster::wall_clock::now;
use netguard_core::time::Timestamp;
use netguard_daemon::config::{HumanDuration, HumanSize};
use schemars::JsonSchema;
use serde::Deserialize;
use std::{
    path::{Path, PathBuf},
    sync::{
        Arc,
        mpsc::{SyncSender, sync_channel},
    },
    time::Duration,
};
use tokio::sync::oneshot;

/// The most sub-batches that wait for the disk. They are small, and shared with the judge's own queue.
const MAX_QUEUED: usize = 1_024;

/// The `evidence_archive` section of the configuration file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct ArchiveConfig {
    /// Maximum age of the stored evidence.
    pub keep: HumanDuration,
    /// Maximum size on disk, compressed; `0KiB` turns the archive off.
    pub max_size: HumanSize,
}

impl Default for ArchiveConfig {
    /// A day, so that a policy test includes nightly backups, and a size that is small beside the ledger's disk.
    fn default() -> Self {
        Self { keep: HumanDuration(Duration::from_secs(86_400)), max_size: HumanSize(256 << 20) }
    }
}

/// The handle to the archive. Clones share the same writer.
#[derive(Debug, Clone)]
pub struct Archive {
    active: Option<ActiveArchive>,
    metrics: PipelineMetrics,
}

#[derive(Debug, Clone)]
struct ActiveArchive {
    dir: PathBuf,
    commands: SyncSender<WriterCommand>,
}

/// A command to the writer.
#[derive(Debug)]
enum WriterCommand {
    Keep {
        at: Timestamp,
        sensors: usize,
        sub_batch: Arc<SubBatch>,
    },
    /// Writes everything received so far to the disk.
    Flush(oneshot::Sender<()>),
}

impl Archive {
    /// Starts the thread that writes below `data_dir`. It ends when every handle was dropped.
    ///
    /// Errors: the directory cannot be created or read, or no thread can be started.
    pub fn start(config: ArchiveConfig, data_dir: &Path, metrics: PipelineMetrics) -> anyhow::Result<Self> {
        let dir = data_dir.join("evidence");
        if config.max_size.0 == 0 {
            return Ok(Self { active: None, metrics });
        }
        let writer = writer::ArchiveWriter::open(&dir, config, metrics.clone())
            .with_context(|| format!("evidence_archive: cannot write to {}", dir.display()))?;
        let (orders, queue) = sync_channel(MAX_QUEUED);
        std::thread::Builder::new()
            .name("evidence".to_owned())
            .spawn(move || writer.run(&queue))
            .context("no thread for the evidence archive: check the limit of processes (ulimit -u)")?;
        Ok(Self { active: Some(ActiveArchive { dir, commands: orders }), metrics })
    }

    /// Stores a sub-batch that is judged now, with the number of sensors in the cluster. Never waits: if the queue is
    /// full, the records are counted as dropped.
    pub(crate) fn store(&self, sub_batch: &Arc<SubBatch>, sensors: usize) {
        let Some(open) = self.active.as_ref().filter(|_| !sub_batch.records.is_empty()) else { return };
        if open
            .commands
            .try_send(WriterCommand::Keep { at: now(), sensors, sub_batch: sub_batch.clone() })
            .is_err()
        {
            self.metrics.count_dropped("archive", "queue_full", sub_batch.records.len() as u64);
        }
    }
}

#[cfg(test)]
mod tests;
