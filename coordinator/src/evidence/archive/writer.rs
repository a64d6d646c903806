//! Writes evidence to files of LZ4 frames, each with a few hundred sub-batches, and deletes the oldest files.

use super::{ArchiveConfig, WriterCommand};
use crate::{coalesce::wait_for_more, evidence::sub_batch::SubBatch, pipeline_metrics::PipelineMetrics};
use lz4_flex::frame::{FrameEncoder, FrameInfo};
use netguard_cluster::wall_clock::now;
use netguard_core::time::Timestamp;
use netguard_daemon::ownership::create_private_dir;
use prost::Message as _;
use std::{
    collections::VecDeque,
    fs::{self, File},
    io::{self, Write as _},
    path::{Path, PathBuf},
    sync::{
        Arc,
        mpsc::{Receiver, RecvTimeoutError},
    },
    time::{Duration, Instant, UNIX_EPOCH},
};

/// Size of evidence that is compressed together. Smaller frames compress worse, and larger ones lose more with a crash.
const FRAME_BYTES: usize = 256 << 10;
/// The longest time for which evidence is only in memory.
const FLUSH_INTERVAL: Duration = Duration::from_secs(5);
/// Interval at which old files are deleted while no evidence arrives.
const CLEAN_UP_INTERVAL: Duration = Duration::from_secs(60);
/// How long the writer waits for more commands before it continues. In this time a thousand sensors fill a tenth of the
/// queue.
const COALESCE_FOR: Duration = Duration::from_millis(10);
/// Number of files at the full size. Deleting the oldest one frees this share of the space.
const FILES_PER_MAX_SIZE: u64 = 16;
/// Number of files over the full age.
const FILES_PER_MAX_AGE: u32 = 24;

const EXTENSION: &str = "evidence";

/// Returns the files of an archive with the time of their first evidence, oldest first.
///
/// Errors: the directory cannot be read.
pub(super) fn files(dir: &Path) -> io::Result<Vec<(Timestamp, PathBuf)>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(dir)? {
        let path = entry?.path();
        let is_ours = path.extension().is_some_and(|extension| extension == EXTENSION);
        let started = path.file_stem().and_then(|stem| stem.to_str()?.parse().ok());
        if let Some(micros) = started.filter(|_| is_ours) {
            files.push((Timestamp::from_micros(micros), path));
        }
    }
    files.sort();
    Ok(files)
}

#[derive(Debug)]
struct ArchiveFile {
    started: Timestamp,
    /// When its last evidence arrived.
    ended: Timestamp,
    path: PathBuf,
    bytes: u64,
}

#[derive(Debug)]
pub(super) struct ArchiveWriter {
    dir: PathBuf,
    config: ArchiveConfig,
    metrics: PipelineMetrics,
    /// The files, oldest first. The last one is being written to while `current` is set.
    files: VecDeque<ArchiveFile>,
    current: Option<File>,
    /// Sub-batches that are not compressed yet, and the number of their records.
    frame: Vec<u8>,
    records: u64,
    frame_started: Timestamp,
    last_flush: Instant,
    failed: bool,
}

impl ArchiveWriter {
    /// Opens the archive. Errors: the directory can neither be created nor read.
    pub(super) fn open(dir: &Path, config: ArchiveConfig, metrics: PipelineMetrics) -> io::Result<Self> {
        // Other users of this host must not read who did what to which host.
        create_private_dir(dir)?;
        let written = files(dir)?.into_iter().map(|(started, path)| {
            let file = fs::metadata(&path);
            let changed =
                file.as_ref().ok().and_then(|file| file.modified().ok()?.duration_since(UNIX_EPOCH).ok());
            let ended = changed.map_or(started, |since| Timestamp::default().saturating_add(since));
            ArchiveFile { started, ended, path, bytes: file.map_or(0, |file| file.len()) }
        });
        let writer = Self {
            dir: dir.to_owned(),
            config,
            metrics,
            files: written.collect(),
            current: None,
            frame: Vec::with_capacity(FRAME_BYTES + FRAME_BYTES / 4),
            records: 0,
            frame_started: Timestamp::default(),
            last_flush: Instant::now(),
            failed: false,
        };
        writer.update_size_metric();
        Ok(writer)
    }

    pub(super) fn run(mut self, orders: &Receiver<WriterCommand>) {
        loop {
            match orders.recv_timeout(if self.frame.is_empty() { CLEAN_UP_INTERVAL } else { FLUSH_INTERVAL })
            {
                Ok(order) => {
                    self.execute(order);
                    orders.try_iter().for_each(|order| self.execute(order));
                    wait_for_more(COALESCE_FOR);
                }
                Err(RecvTimeoutError::Timeout) => self.flush(),
                Err(RecvTimeoutError::Disconnected) => return self.flush(),
            }
        }
    }

    fn execute(&mut self, order: WriterCommand) {
        match order {
            WriterCommand::Keep { at, sensors, sub_batch } => {
                self.append(at, sensors, &sub_batch);
                if self.frame.len() >= FRAME_BYTES || self.last_flush.elapsed() >= FLUSH_INTERVAL {
                    self.flush();
                }
            }
            WriterCommand::Flush(done) => {
                self.flush();
                // The receiver may have gone.
                let _ = done.send(());
            }
        }
    }

    fn append(&mut self, at: Timestamp, sensors: usize, sub_batch: &Arc<SubBatch>) {
        if self.frame.is_empty() {
            self.frame_started = at;
        }
        // The buffer grows as needed, so encoding cannot fail.
        let _ = sub_batch.archive_message(at, sensors).encode_length_delimited(&mut self.frame);
        self.records += sub_batch.records.len() as u64;
    }

    /// Writes the buffered evidence. On an error, drops it and deletes the oldest file: the cause is usually a full
    /// disk, and the ledger needs the space more.
    fn flush(&mut self) {
        self.last_flush = Instant::now();
        if self.frame.is_empty() {
            return self.delete_excess();
        }
        match self.write() {
            Ok(()) => self.failed = false,
            Err(error) => {
                self.metrics.count_dropped("archive", "not_written", self.records);
                if !std::mem::replace(&mut self.failed, true) {
                    let dir = self.dir.display();
                    tracing::warn!(%dir, %error, "cannot store evidence for `policy test`: check the disk");
                }
                self.current = None;
                self.delete_oldest();
            }
        }
        self.frame.clear();
        self.records = 0;
        self.delete_excess();
    }

    fn write(&mut self) -> io::Result<()> {
        let mut compressed = Vec::with_capacity(self.frame.len() / 2);
        let mut encoder =
            FrameEncoder::with_frame_info(FrameInfo::new().content_checksum(true), &mut compressed);
        encoder.write_all(&self.frame)?;
        encoder.finish().map_err(io::Error::other)?;
        let is_complete = self.files.back().is_none_or(|file| {
            file.bytes >= self.config.max_size.0 / FILES_PER_MAX_SIZE
                || self.frame_started.since(file.started) >= self.config.keep.0 / FILES_PER_MAX_AGE
        });
        if is_complete || self.current.is_none() {
            let started = self.frame_started;
            let path = self.dir.join(format!("{:020}.{EXTENSION}", started.as_micros()));
            self.current = Some(File::options().append(true).create(true).open(&path)?);
            self.files.push_back(ArchiveFile { started, ended: started, path, bytes: 0 });
        }
        if let (Some(file), Some(written)) = (&mut self.current, self.files.back_mut()) {
            file.write_all(&compressed)?;
            written.bytes += compressed.len() as u64;
            written.ended = self.frame_started;
        }
        Ok(())
    }

    /// Deletes the files beyond the maximum age or size.
    fn delete_excess(&mut self) {
        let oldest = now().saturating_sub(self.config.keep.0);
        while self.bytes() > self.config.max_size.0
            || self.files.front().is_some_and(|file| file.ended < oldest)
        {
            if !self.delete_oldest() {
                break;
            }
        }
        self.update_size_metric();
    }

    fn delete_oldest(&mut self) -> bool {
        let Some(file) = self.files.pop_front() else { return false };
        if self.files.is_empty() {
            self.current = None;
        }
        if let Err(error) = fs::remove_file(&file.path) {
            tracing::warn!(path = %file.path.display(), %error, "cannot delete old evidence: check the disk");
        }
        true
    }

    fn bytes(&self) -> u64 {
        self.files.iter().map(|file| file.bytes).sum()
    }

    fn update_size_metric(&self) {
        self.metrics.archive_bytes.set(i64::try_from(self.bytes()).unwrap_or(i64::MAX));
    }
}
