//! A log with numbered lines, and a reader that can be killed at any time.

use super::super::{
    directories::Directories,
    log_reader::{LogReader, Reading, Start},
    open_file::CHUNK_BYTES,
};
use crate::logs::{
    metrics::LogMetrics,
    position::Positions,
    registry::{LogReport, Logs, NewLog},
};
use flate2::{Compression, write::GzEncoder};
use netguard_core::time::Timestamp;
use netguard_daemon::metrics::DropCounters;
use netguard_detect::logs::AccessFormat;
use std::{
    fs::{self, File},
    io::{Read as _, Write as _},
    path::{Path, PathBuf},
    time::{Duration, Instant},
};
use tempfile::TempDir;

/// Earlier files that are kept, as by logrotate's option `rotate`.
const KEPT: usize = 20;

/// What logrotate does, by its options.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Rotation {
    Create,
    NoCreate,
    CopyTruncate,
    Compress,
    DelayCompress,
    DateExt,
    OldDir,
}

impl Rotation {
    pub(super) const ALL: [Self; 7] = [
        Self::Create,
        Self::NoCreate,
        Self::CopyTruncate,
        Self::Compress,
        Self::DelayCompress,
        Self::DateExt,
        Self::OldDir,
    ];
}

/// A host with one log.
pub(super) struct Host {
    directory: TempDir,
    path: PathBuf,
    logs: Logs,
    positions: Positions,
    reader: Option<LogReader>,
    directories: Directories,
    buffer: Vec<u8>,
    /// How often each line was read, by its number.
    read: Vec<u32>,
    random: u64,
    rotations: usize,
    is_configured: bool,
    /// Added to the real time, so that tests need not wait until files are closed.
    later: Duration,
}

impl Host {
    /// Creates a host with an empty log that is read from its start.
    pub(super) fn new(seed: u64) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("access.log");
        File::create(&path).unwrap();
        let mut host = Self::of(directory, path, seed);
        host.start(Start::Since(Timestamp::default()));
        host
    }

    /// Creates a host whose log is named by the configuration.
    pub(super) fn configured() -> Self {
        let mut host = Self::new(1);
        host.is_configured = true;
        host.kill();
        host
    }

    /// Returns the same host before the sensor was installed.
    pub(super) fn without_positions(mut self) -> Self {
        self.positions = Positions::in_memory();
        self
    }

    /// Creates a host that had a log before the sensor was installed.
    pub(super) fn with_old_lines(lines: usize) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("access.log");
        fs::write(&path, "192.0.2.1 old\n".repeat(lines)).unwrap();
        let mut host = Self::of(directory, path, 1);
        host.start(Start::End);
        host
    }

    /// Creates a host whose log is a link.
    pub(super) fn behind_link() -> Self {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("access.log");
        File::create(directory.path().join("first")).unwrap();
        std::os::unix::fs::symlink("first", &path).unwrap();
        let mut host = Self::of(directory, path, 1);
        host.start(Start::Since(Timestamp::default()));
        host
    }

    fn of(directory: TempDir, path: PathBuf, seed: u64) -> Self {
        Self {
            directory,
            path,
            logs: Logs::default(),
            positions: Positions::in_memory(),
            reader: None,
            directories: Directories::default(),
            buffer: vec![0; CHUNK_BYTES],
            read: Vec::new(),
            random: seed,
            rotations: 0,
            is_configured: false,
            later: Duration::ZERO,
        }
    }

    fn start(&mut self, start: Start) {
        let metrics = LogMetrics::new(DropCounters::unregistered());
        let name = self.path.to_str().unwrap();
        let new = NewLog { name, program: "nginx", format: AccessFormat::default() };
        let log = self.logs.register(new, &metrics);
        self.reader =
            Some(LogReader::new(self.path.clone(), log, self.positions.clone(), start, self.is_configured));
        self.check();
    }

    /// Ends the reader at once. A new one starts with the next reading.
    pub(super) fn kill(&mut self) {
        self.reader = None;
    }

    pub(super) fn check(&mut self) {
        self.directories.clear();
        let now = Instant::now() + self.later;
        self.reader.as_mut().unwrap().check(&mut self.directories, now);
    }

    /// Returns true once in `of` times.
    pub(super) fn chance(&mut self, of: u64) -> bool {
        // The constants of Knuth's MMIX.
        self.random =
            self.random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.random >> 33).is_multiple_of(of)
    }

    pub(super) fn open_log(&self) -> File {
        File::options().append(true).create(true).open(&self.path).unwrap()
    }

    pub(super) fn write(&mut self, lines: usize) {
        self.write_to(&mut self.open_log(), lines);
    }

    pub(super) fn write_to(&mut self, log: &mut File, lines: usize) {
        for _ in 0..lines {
            writeln!(log, "{} {}", self.read.len(), "x".repeat(self.read.len() % 200)).unwrap();
            self.read.push(0);
        }
    }

    /// Writes a line without LF.
    pub(super) fn write_without_end(&mut self) {
        write!(self.open_log(), "{} end", self.read.len()).unwrap();
        self.read.push(0);
    }

    /// Reads all lines, whatever is in them.
    pub(super) fn read_texts(&mut self) -> Vec<String> {
        self.ensure_started();
        self.check();
        let (mut texts, now) = (Vec::new(), Instant::now());
        loop {
            match self.reader.as_mut().unwrap().read(&mut self.buffer, now) {
                Reading::Batch(batch) => {
                    texts.extend(
                        batch.lines.iter().map(|line| String::from_utf8_lossy(&line.text).into_owned()),
                    );
                    self.positions.commit(batch.end);
                }
                Reading::More => {}
                Reading::AtEnd => return texts,
            }
        }
    }

    /// Reads a part of what is there. The evidence of only some of it reaches the cluster.
    pub(super) fn read_some(&mut self) {
        self.ensure_started();
        self.check();
        let is_acknowledged = self.chance(2);
        if self.read_once(true) {
            self.read_once(is_acknowledged);
        }
    }

    pub(super) fn read_all(&mut self) {
        self.ensure_started();
        // Several times, since a file that was written anew is noticed while it is read.
        for _ in 0..4 {
            self.check();
            while self.read_once(true) {}
        }
    }

    fn ensure_started(&mut self) {
        if self.reader.is_none() {
            self.start(Start::End);
        }
    }

    /// Returns whether there may be more to read.
    fn read_once(&mut self, is_acknowledged: bool) -> bool {
        let now = Instant::now() + self.later;
        match self.reader.as_mut().unwrap().read(&mut self.buffer, now) {
            Reading::Batch(batch) => {
                for line in &batch.lines {
                    let text = std::str::from_utf8(&line.text).unwrap();
                    let number: usize = text.split(' ').next().unwrap().parse().unwrap();
                    self.read[number] += 1;
                }
                if is_acknowledged {
                    self.positions.commit(batch.end);
                } else {
                    // Everything after it is not acknowledged either.
                    self.kill();
                    return false;
                }
                true
            }
            Reading::More => true,
            Reading::AtEnd => false,
        }
    }

    pub(super) fn assert_complete(&self) {
        let missing: Vec<_> = self.read.iter().enumerate().filter(|(_, read)| **read == 0).collect();
        assert!(missing.is_empty(), "of {} lines: {missing:?}", self.read.len());
    }

    pub(super) fn seen(&self) -> usize {
        self.read.iter().filter(|read| **read > 0).count()
    }

    /// Returns how many lines were read more than once.
    pub(super) fn repeated(&self) -> usize {
        self.read.iter().filter(|read| **read > 1).count()
    }

    pub(super) fn reports(&self) -> Vec<LogReport> {
        self.logs.reports()
    }

    /// Lets time pass. Files without new lines are closed after a while.
    pub(super) fn wait(&mut self, time: Duration) {
        self.later += time;
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn delete(&self) {
        fs::remove_file(&self.path).unwrap();
    }

    pub(super) fn move_link(&self) {
        File::create(self.directory.path().join("second")).unwrap();
        fs::remove_file(&self.path).unwrap();
        std::os::unix::fs::symlink("second", &self.path).unwrap();
    }

    /// Replaces the log as `sed -i` does.
    pub(super) fn replace_by_copy(&self) {
        let copy = self.path.with_extension("new");
        fs::copy(&self.path, &copy).unwrap();
        fs::rename(copy, &self.path).unwrap();
    }

    /// Copies the first bytes of the log, as if the copy were still being made.
    pub(super) fn copy(&self, bytes: usize) {
        let text = fs::read(&self.path).unwrap();
        fs::write(self.numbered(1, ""), &text[..bytes.min(text.len())]).unwrap();
    }

    pub(super) fn truncate(&self) {
        File::options().write(true).open(&self.path).unwrap().set_len(0).unwrap();
    }

    pub(super) fn rotate(&mut self, rotation: Rotation) {
        self.rotations += 1;
        if !self.path.exists() {
            return;
        }
        if rotation == Rotation::DelayCompress && self.numbered(1, "").exists() {
            compress(&self.numbered(1, ""));
        }
        for (number, ending) in (1..=KEPT).rev().flat_map(|number| [(number, ""), (number, ".gz")]) {
            let earlier = self.numbered(number, ending);
            if earlier.exists() && number == KEPT {
                fs::remove_file(earlier).unwrap();
            } else if earlier.exists() {
                fs::rename(earlier, self.numbered(number + 1, ending)).unwrap();
            }
        }
        let first = match rotation {
            Rotation::DateExt => {
                self.directory.path().join(format!("access.log-20261224{:04}", self.rotations))
            }
            Rotation::OldDir => {
                let old = self.directory.path().join("old");
                fs::create_dir_all(&old).unwrap();
                old.join(format!("access.log.{}", self.rotations))
            }
            _ => self.numbered(1, ""),
        };
        if rotation == Rotation::CopyTruncate {
            fs::copy(&self.path, &first).unwrap();
            self.truncate();
            return;
        }
        fs::rename(&self.path, &first).unwrap();
        if rotation != Rotation::NoCreate {
            File::create(&self.path).unwrap();
        }
        if rotation == Rotation::Compress {
            compress(&first);
        }
    }

    fn numbered(&self, number: usize, ending: &str) -> PathBuf {
        self.directory.path().join(format!("access.log.{number}{ending}"))
    }
}

/// Compresses a file as logrotate does, which keeps its time.
fn compress(path: &Path) {
    let (mut text, mut file) = (Vec::new(), File::open(path).unwrap());
    file.read_to_end(&mut text).unwrap();
    let target = PathBuf::from(format!("{}.gz", path.display()));
    let mut encoder = GzEncoder::new(File::create(target).unwrap(), Compression::fast());
    encoder.write_all(&text).unwrap();
    encoder.finish().unwrap().set_modified(file.metadata().unwrap().modified().unwrap()).unwrap();
    fs::remove_file(path).unwrap();
}
