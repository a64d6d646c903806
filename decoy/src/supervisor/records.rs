//! Stores records, in a file of JSON lines for each day, and dropped files.

use anyhow::{Context as _, ensure};
use netguard_core::{escape, time::eve_time};
use netguard_daemon::{metrics::DropCounters, ownership::create_private_dir, replace, say};
use serde_json::Value;
use std::{
    fs::{self, File},
    io::Write as _,
    mem,
    os::unix::fs::OpenOptionsExt as _,
    path::{Path, PathBuf},
};

/// All records together. Earlier days make space for today.
pub(super) const MAX_RECORD_BYTES: u64 = 256 << 20;
/// All dropped files together. Each counts as whole blocks, which also limits their number.
const MAX_FILE_BYTES: u64 = 64 << 20;
const BLOCK_BYTES: u64 = 4_096;
/// Records of one interval of 100 ms: some thousand.
const MAX_WAITING_BYTES: usize = 1 << 20;
/// Nothing is written if less than 5 % of the disk and less than this are free.
const ENOUGH_FREE_BYTES: u64 = 1 << 30;

pub(super) struct Records {
    directory: PathBuf,
    /// The name of the decoy in its cluster. Without a cluster, records are also printed.
    name: Option<String>,
    waiting: String,
    /// The size of the stored files. `None`: none are stored.
    file_bytes: Option<u64>,
    dropped: DropCounters,
    /// Why the last records were not written; otherwise empty.
    pub(super) problem: String,
}

impl Records {
    pub(super) fn new(
        directory: &Path,
        name: Option<String>,
        keeps_files: bool,
        dropped: DropCounters,
    ) -> Self {
        let file_bytes = keeps_files
            .then(|| files_in(&directory.join("files")).iter().map(|(_, bytes)| blocks(*bytes)).sum());
        Self {
            directory: directory.to_owned(),
            name,
            waiting: String::new(),
            file_bytes,
            dropped,
            problem: String::new(),
        }
    }

    /// Adds the time and the decoy's name to an object, and keeps it for [`Self::flush`].
    pub(super) fn add(&mut self, mut record: Value) {
        if self.waiting.len() > MAX_WAITING_BYTES {
            return self.dropped.count("decoy", "too_many_records");
        }
        record["timestamp"] = eve_time(netguard_evidence::now()).replace("+0000", "Z").into();
        record["sensor"] = self.name.as_deref().unwrap_or("decoy").into();
        self.waiting.push_str(&escape::json(&record.to_string()));
        self.waiting.push('\n');
    }

    pub(super) fn flush(&mut self) {
        let lines = mem::take(&mut self.waiting);
        if lines.is_empty() {
            return;
        }
        if self.name.is_none() {
            say!("{}", lines.trim_end());
        }
        let problem = self.append(&lines).err().map(|error| format!("{error:#}")).unwrap_or_default();
        if !problem.is_empty() {
            self.dropped.count_many("decoy", "records_not_written", lines.lines().count() as u64);
            if self.problem.is_empty() {
                tracing::warn!(%problem, "the decoy writes no records; its evidence still counts");
            }
        }
        self.problem = problem;
    }

    /// Opens the file each time, so that it may be moved or deleted at any time.
    fn append(&self, lines: &str) -> anyhow::Result<()> {
        let directory = self.prepare("records")?;
        let today =
            directory.join(format!("{}.json", escape::beginning(&eve_time(netguard_evidence::now()), 10)));
        let files = files_in(&directory);
        let mut bytes = files.iter().map(|(_, bytes)| bytes).sum::<u64>() + lines.len() as u64;
        for (path, size) in files {
            if bytes > MAX_RECORD_BYTES && path < today && fs::remove_file(path).is_ok() {
                bytes -= size;
            }
        }
        ensure!(
            bytes <= MAX_RECORD_BYTES,
            "today's records have {} MiB: move {} away, or wait for the next day",
            MAX_RECORD_BYTES >> 20,
            today.display()
        );
        let file = File::options().append(true).create(true).mode(0o600).open(&today);
        file.and_then(|mut file| file.write_all(lines.as_bytes()))
            .with_context(|| format!("check {}", today.display()))
    }

    /// Stores a dropped file under its digest, if files are kept.
    pub(super) fn keep_file(&mut self, sha256: &str, content: &[u8]) {
        let path = self.directory.join("files").join(sha256);
        let Some(before) = self.file_bytes.filter(|_| !path.exists()) else { return };
        let after = before + blocks(content.len() as u64);
        if after <= MAX_FILE_BYTES
            && self.prepare("files").is_ok()
            && replace::file_without_sync(&path, content, 0o400).is_ok()
        {
            self.file_bytes = Some(after);
        } else {
            self.dropped.count("decoy", "file_not_kept");
        }
    }

    /// Returns a directory that exists, on a disk that has space.
    fn prepare(&self, name: &str) -> anyhow::Result<PathBuf> {
        let directory = self.directory.join(name);
        create_private_dir(&directory).with_context(|| format!("check {}", directory.display()))?;
        let disk = rustix::fs::statvfs(&directory)?;
        ensure!(
            disk.f_bavail >= disk.f_blocks / 20 || disk.f_bavail * disk.f_frsize >= ENOUGH_FREE_BYTES,
            "less than 5 % of the disk of {} is free: make space there",
            directory.display()
        );
        Ok(directory)
    }
}

fn blocks(bytes: u64) -> u64 {
    bytes.max(1).next_multiple_of(BLOCK_BYTES)
}

/// Returns the files of a directory with their sizes, in the order of their names.
pub(crate) fn files_in(directory: &Path) -> Vec<(PathBuf, u64)> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    let mut files: Vec<(PathBuf, u64)> = entries
        .filter_map(|entry| Some((entry.path(), entry.metadata().ok().filter(fs::Metadata::is_file)?.len())))
        .collect();
    files.sort_unstable();
    files
}
