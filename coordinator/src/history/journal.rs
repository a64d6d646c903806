//! Writes records to the disk, and deletes old ones.
//!
//! New records are appended to the file `newest`. When they fill a block, it is written to a segment, and
//! `newest` is emptied. So each record is durable within milliseconds, and is stored compressed.
//!
//! Invariants: `newest` is emptied only after its records are durable in a segment, so each record is in at least
//! one of them. One that is in both is recognised by its number. After an error nothing is skipped: the same bytes
//! are written again.

use super::{
    HistoryConfig,
    block::BlockBuilder,
    record::Record,
    segment::align,
    segments::{Place, Segment, Segments},
    volume::Volume,
};
use netguard_core::time::Timestamp;
use netguard_daemon::{metrics::DropCounters, ownership::create_private_dir};
use rustix::fs::{FlockOperation, flock};
use std::{
    fs::{self, File},
    io,
    os::unix::fs::FileExt as _,
    path::{Path, PathBuf},
    sync::Arc,
    time::{Duration, Instant},
};

/// The file with the records that are in no block yet.
const NEWEST: &str = "newest";
/// Maximum size of a segment. Deleting the oldest one frees this space.
const SEGMENT_BYTES: u64 = 64 << 20;
/// Minimum number of segments at the full size, and of those over the full age.
const SEGMENTS: u32 = 30;
/// Minimum interval between two segments that are deleted for their age. It limits the loss if the clock is wrong
/// for some minutes.
const EXPIRY_INTERVAL: Duration = Duration::from_secs(600);
/// Time limit until another history of this process releases the directory after it was closed.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(5);
const RETRY_INTERVAL: Duration = Duration::from_millis(10);

/// The limits of the history.
#[derive(Debug, Clone, Copy)]
pub(super) struct Limits {
    pub(super) config: HistoryConfig,
    /// Returns the file system of a directory. Tests replace it.
    pub(super) volume: fn(&Path) -> io::Result<Volume>,
}

#[derive(Debug)]
pub(super) struct Journal {
    dir: PathBuf,
    limits: Limits,
    segments: Arc<Segments>,
    /// Locked as long as this journal is open.
    newest: File,
    /// How many bytes of `block` are durable in `newest`.
    durable: usize,
    block: BlockBuilder,
    /// The last segment, while more blocks are added to it.
    current: Option<(File, Segment)>,
    last_expiry: Option<Instant>,
}

/// What an opened history contains.
#[derive(Debug)]
pub(super) struct Opened {
    pub(super) journal: Journal,
    pub(super) segments: Arc<Segments>,
    /// The records that are in no segment yet, and the place before them.
    pub(super) start: Place,
    pub(super) records: Vec<Record>,
}

impl Journal {
    /// Opens the history in `dir`, or creates it.
    ///
    /// Errors: the directory cannot be created, read or changed, or another process uses it.
    pub(super) fn open(dir: &Path, limits: Limits, dropped: DropCounters) -> io::Result<Opened> {
        // Other users of this host must not read which attacks there were.
        create_private_dir(dir)?;
        let path = dir.join(NEWEST);
        let newest = File::options().read(true).write(true).create(true).truncate(false).open(&path)?;
        lock(&newest)?;
        sync_dir(dir)?;
        dir.parent().map_or(Ok(()), sync_dir)?;
        let (segments, end) = Segments::open(dir, dropped)?;
        let segments = Arc::new(segments);
        let start = Place { next: end.next.max(1), before: end.before };
        let mut journal = Self {
            dir: dir.to_owned(),
            limits,
            segments: Arc::clone(&segments),
            newest,
            durable: 0,
            block: BlockBuilder::new(start.next, start.before.clone()),
            current: None,
            last_expiry: None,
        };
        let records = journal.read_newest(&fs::read(&path)?)?;
        // Numbers that are missing between the segments and `newest` were lost.
        let start = Place { next: journal.block.first, ..start };
        Ok(Opened { journal, segments, start, records })
    }

    /// Reads the records in `newest`, and removes an incomplete last write.
    fn read_newest(&mut self, bytes: &[u8]) -> io::Result<Vec<Record>> {
        let (mut rest, mut records) = (bytes, Vec::new());
        while let Some((number, record)) = Record::decode(&mut rest) {
            // Only the first record may follow a gap. Other records that do not follow are already in a segment.
            if number < self.block.next || (number > self.block.next && !records.is_empty()) {
                break;
            }
            self.block.add(number, &record);
            records.push(record);
            self.durable = bytes.len() - rest.len();
        }
        if self.durable < bytes.len() {
            self.newest.set_len(self.durable as u64)?;
            self.newest.sync_data()?;
        }
        Ok(records)
    }

    /// Returns the number after that of the last added record.
    pub(super) fn next(&self) -> u64 {
        self.block.next
    }

    /// Returns whether [`Self::flush`] has to succeed before more records can be added.
    pub(super) fn is_full(&self) -> bool {
        self.block.is_full()
    }

    /// Adds the next record, which is durable after the next [`Self::flush`]. Returns whether it is short enough;
    /// otherwise a `lost` event is in its place.
    pub(super) fn add(&mut self, record: &Record) -> bool {
        self.block.add(self.block.next, record)
    }

    /// Continues at number `next`, because the records before it were lost. Returns what [`Self::flush`] returns.
    ///
    /// Errors: the disk cannot be written. The next call tries the same again.
    pub(super) fn skip_to(&mut self, next: u64) -> io::Result<Option<u64>> {
        let stored = if self.block.is_empty() { None } else { Some(self.write_block()?) };
        self.block = BlockBuilder::new(next, self.block.after.clone());
        Ok(stored)
    }

    /// Makes all added records durable. Returns the number up to which records are in segments, if that has changed.
    ///
    /// Errors: the disk cannot be written. The next call tries the same again.
    pub(super) fn flush(&mut self) -> io::Result<Option<u64>> {
        if self.block.is_full() {
            return self.write_block().map(Some);
        }
        if let Some(new) = self.block.bytes.get(self.durable..).filter(|new| !new.is_empty()) {
            self.newest.write_all_at(new, self.durable as u64)?;
            self.newest.sync_data()?;
            self.durable = self.block.bytes.len();
        }
        Ok(None)
    }

    /// Moves the records in `newest` to a segment. Returns the number after the last one.
    fn write_block(&mut self) -> io::Result<u64> {
        let encoded = self.block.encode();
        let (file, segment) = match self.current.take() {
            Some(current) if !self.is_complete(&current.1) => current,
            _ => self.create_segment()?,
        };
        let (file, segment) = self.current.insert((file, segment));
        file.write_all_at(&encoded, segment.bytes)?;
        file.sync_data()?;
        segment.bytes = align(segment.bytes + encoded.len() as u64);
        self.segments.publish(segment.clone());
        self.block = BlockBuilder::new(self.block.next, self.block.after.clone());
        self.durable = 0;
        // If this change is lost, the records are recognised by their numbers.
        let _ = self.newest.set_len(0);
        Ok(self.block.next)
    }

    /// Returns whether the next block begins another segment.
    fn is_complete(&self, segment: &Segment) -> bool {
        let largest = (self.max_bytes() / u64::from(SEGMENTS)).min(SEGMENT_BYTES);
        segment.bytes >= largest || self.is_old(segment.recorded_at, self.block.recorded_at)
    }

    /// Returns whether records from `recorded_at` on are enough for one segment, so that they can be deleted in time.
    fn is_old(&self, recorded_at: Timestamp, now: Timestamp) -> bool {
        now.since(recorded_at) >= self.limits.config.keep.0 / SEGMENTS
    }

    fn create_segment(&self) -> io::Result<(File, Segment)> {
        let first = self.block.first;
        let path = Segment::path(&self.dir, first);
        let file = File::options().read(true).write(true).create(true).truncate(true).open(&path)?;
        sync_dir(&self.dir)?;
        let (recorded_at, before) = (self.block.recorded_at, self.block.before.clone());
        Ok((file, Segment { path, first, recorded_at, before, bytes: 0 }))
    }

    /// Returns the largest size of the history.
    fn max_bytes(&self) -> u64 {
        let half = (self.limits.volume)(&self.dir).map_or(u64::MAX, |volume| volume.size / 2);
        let max_bytes = self.limits.config.max_bytes().min(half);
        self.segments.set_max_bytes(max_bytes);
        max_bytes
    }

    /// Deletes records that exceed the maximum age or size at `now`.
    ///
    /// Errors: the disk cannot be written.
    pub(super) fn clean_up(&mut self, now: Timestamp) -> io::Result<Option<u64>> {
        // A quiet cluster does not fill blocks, but its events also have to be deleted in time.
        let is_due = !self.block.is_empty() && self.is_old(self.block.recorded_at, now);
        let stored = if is_due { Some(self.write_block()?) } else { None };
        let max_bytes = self.max_bytes();
        while self.segments.bytes() > max_bytes || self.has_expired(now) || self.is_nearly_full() {
            if !self.delete_oldest()? {
                break;
            }
        }
        Ok(stored)
    }

    fn is_nearly_full(&self) -> bool {
        (self.limits.volume)(&self.dir).is_ok_and(Volume::is_nearly_full)
    }

    /// Returns whether the oldest segment is too old, and enough time has passed since the last one was deleted for
    /// that.
    fn has_expired(&mut self, now: Timestamp) -> bool {
        let Some((oldest, next_recorded_at)) = self.segments.oldest() else { return false };
        let keep = self.limits.config.keep.0;
        let ended_at = next_recorded_at.unwrap_or_else(|| oldest.recorded_at.saturating_add(keep / SEGMENTS));
        let is_expired = ended_at < now.saturating_sub(keep)
            && self.last_expiry.is_none_or(|last| last.elapsed() >= EXPIRY_INTERVAL);
        if is_expired {
            self.last_expiry = Some(Instant::now());
        }
        is_expired
    }

    /// Deletes the oldest segment. Returns whether there was one.
    pub(super) fn delete_oldest(&mut self) -> io::Result<bool> {
        let deleted = self.segments.remove_oldest()?;
        let is_current = |(_, current): &mut (File, Segment)| {
            deleted.as_ref().is_some_and(|deleted| deleted.first == current.first)
        };
        drop(self.current.take_if(is_current));
        Ok(deleted.is_some())
    }
}

/// Locks the history for this process. After a history was closed, another one in the same process may still have
/// the lock for a moment.
fn lock(file: &File) -> io::Result<()> {
    let deadline = Instant::now() + RELEASE_TIMEOUT;
    loop {
        match flock(file, FlockOperation::NonBlockingLockExclusive) {
            Err(rustix::io::Errno::WOULDBLOCK) if Instant::now() < deadline => {
                #[expect(
                    clippy::disallowed_methods,
                    reason = "there is no notification when a lock is released"
                )]
                std::thread::sleep(RETRY_INTERVAL);
            }
            locked => return Ok(locked?),
        }
    }
}

fn sync_dir(dir: &Path) -> io::Result<()> {
    File::open(dir)?.sync_all()
}
