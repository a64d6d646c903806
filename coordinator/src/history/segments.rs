//! The segments on the disk, which the writer and all readers share.

use super::{
    record::Record,
    segment::{align, find_block},
};
use crate::history::Cursor;
use netguard_core::time::Timestamp;
use netguard_daemon::metrics::DropCounters;
use std::{
    collections::BTreeSet,
    fs::{self, File},
    io,
    path::{Path, PathBuf},
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
};

/// The extension of segments with format 1. Another format needs another one, so that older programs leave its
/// files alone.
const EXTENSION: &str = "events";
/// Maximum number of remembered damaged places, each of which is reported once.
const MAX_DAMAGED: usize = 1_024;

/// A file with blocks.
#[derive(Debug, Clone)]
pub(super) struct Segment {
    pub(super) path: PathBuf,
    /// The number and the time of its first record.
    pub(super) first: u64,
    pub(super) recorded_at: Timestamp,
    /// The positions in all streams before its first record.
    pub(super) before: Cursor,
    /// The size of the durable blocks in the file.
    pub(super) bytes: u64,
}

/// A place in the history: the number of the next record, and the positions in all streams before it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Place {
    pub(crate) next: u64,
    pub(crate) before: Cursor,
}

/// All segments, oldest first.
#[derive(Debug, Default)]
pub(super) struct Segments {
    list: Mutex<Vec<Segment>>,
    /// For each damaged place, the first number of its segment, and its offset.
    damaged: Mutex<BTreeSet<(u64, u64)>>,
    dropped: DropCounters,
    /// The size at which the oldest segment is deleted, as last computed by the writer.
    max_bytes: AtomicU64,
}

/// The segment that a reader has open.
#[derive(Debug, Clone)]
pub(crate) struct OpenSegment {
    file: Arc<File>,
    first: u64,
    offset: u64,
}

/// A place from which records are read without a search for its block.
#[derive(Debug)]
pub(crate) struct Bookmark {
    pub(crate) place: Place,
    pub(super) open: Option<OpenSegment>,
}

impl Bookmark {
    /// Returns where its block is on the disk, unless the records are in memory.
    pub(crate) fn block(&self) -> Option<OpenSegment> {
        self.open.clone()
    }
}

impl OpenSegment {
    /// Returns when the next block begins, and its records in their stored form. Returns `None` if they cannot be read.
    pub(crate) fn unpack(&self) -> Option<(Timestamp, Vec<u8>)> {
        let found = find_block(&*self.file, self.offset, self.file.metadata().ok()?.len()).ok()??;
        Some((found.header.recorded_at, found.unpack(&*self.file).ok()??))
    }
}

impl Segments {
    /// Opens the segments in `dir`. Removes an incomplete last write. Returns the segments with the place after
    /// their last record.
    ///
    /// Errors: the directory cannot be read or changed.
    pub(super) fn open(dir: &Path, dropped: DropCounters) -> io::Result<(Self, Place)> {
        let mut paths = Vec::new();
        for entry in fs::read_dir(dir)? {
            let path = entry?.path();
            if path.extension().is_some_and(|extension| extension == EXTENSION) {
                paths.push(path);
            }
        }
        // Their names are numbers with leading zeros.
        paths.sort();
        let (list, damaged, max_bytes) = (Mutex::default(), Mutex::default(), AtomicU64::new(u64::MAX));
        let this = Self { list, damaged, dropped, max_bytes };
        let (mut segments, last) = (Vec::new(), paths.last().cloned());
        for path in paths {
            let is_last = Some(&path) == last.as_ref();
            segments.extend(this.load(path, is_last)?);
        }
        let mut end = Place::default();
        while let Some(last) = segments.last_mut() {
            if let Some(found) = cut_incomplete(last)? {
                end = found;
                break;
            }
            fs::remove_file(&last.path)?;
            segments.pop();
        }
        *this.list() = segments;
        Ok((this, end))
    }

    /// Returns a segment, or `None` if it has no readable block. After a crash, this is normal for the last
    /// segment.
    fn load(&self, path: PathBuf, is_last: bool) -> io::Result<Option<Segment>> {
        let file = File::open(&path)?;
        let bytes = align(file.metadata()?.len());
        let error = match find_block(&file, 0, bytes) {
            Ok(Some(found)) => {
                let header = found.header;
                let (first, recorded_at, before) = (header.first, header.recorded_at, header.before);
                return Ok(Some(Segment { path, first, recorded_at, before, bytes }));
            }
            Ok(None) => {
                fs::remove_file(&path)?;
                if is_last {
                    return Ok(None);
                }
                "it has no readable event and was removed".to_owned()
            }
            Err(error) => error.to_string(),
        };
        tracing::warn!(path = %path.display(), error, "a file of the event history is damaged: check the disk");
        self.dropped.count("history", "damaged");
        Ok(None)
    }

    fn list(&self) -> MutexGuard<'_, Vec<Segment>> {
        self.list.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the place before the oldest record on the disk.
    pub(super) fn start(&self) -> Option<Place> {
        self.list().first().map(Segment::start)
    }

    /// Returns the size of all segments.
    pub(super) fn bytes(&self) -> u64 {
        self.list().iter().map(|segment| segment.bytes).sum()
    }

    pub(super) fn set_max_bytes(&self, max_bytes: u64) {
        self.max_bytes.store(max_bytes, Ordering::Relaxed);
    }

    /// Returns the size of all segments with records after a position, as a share of the size at which the oldest
    /// segment is deleted.
    pub(super) fn share_behind(&self, position: &Cursor) -> f64 {
        let list = self.list();
        let begun = list.iter().take_while(|segment| segment.before.is_within(position)).count();
        // The last one that begins before the position may have further records.
        let behind = list.iter().skip(begun.saturating_sub(1));
        let bytes: u64 = behind.map(|segment| segment.bytes).sum();
        bytes as f64 / self.max_bytes.load(Ordering::Relaxed).max(1) as f64
    }

    /// Returns the oldest segment, and the time of the first record in the next one.
    pub(super) fn oldest(&self) -> Option<(Segment, Option<Timestamp>)> {
        let list = self.list();
        Some((list.first()?.clone(), list.get(1).map(|next| next.recorded_at)))
    }

    /// Adds a durable block to the last segment, or a new segment with its first one.
    pub(super) fn publish(&self, segment: Segment) {
        let mut list = self.list();
        match list.last_mut().filter(|last| last.first == segment.first) {
            Some(last) => last.bytes = segment.bytes,
            None => list.push(segment),
        }
    }

    /// Removes the oldest segment. Its readers continue with the next one.
    pub(super) fn remove_oldest(&self) -> io::Result<Option<Segment>> {
        let oldest = {
            let mut list = self.list();
            if list.is_empty() {
                return Ok(None);
            }
            list.remove(0)
        };
        match fs::remove_file(&oldest.path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(Some(oldest)),
        }
    }

    /// Returns the last place where `is_before` is true, as it is at all places before that one. `None` if there is
    /// none.
    pub(super) fn find(&self, is_before: impl Fn(&Cursor, Timestamp) -> bool) -> Option<Place> {
        let segment = {
            let list = self.list();
            let count = list.iter().take_while(|one| is_before(&one.before, one.recorded_at)).count();
            list.get(count.checked_sub(1)?)?.clone()
        };
        let mut place = segment.start();
        let Ok(file) = File::open(&segment.path) else { return Some(place) };
        let mut offset = 0;
        while let Ok(Some(found)) = find_block(&file, offset, segment.bytes) {
            if !is_before(&found.header.before, found.header.recorded_at) {
                break;
            }
            offset = found.end;
            place = Place { next: found.header.first, before: found.header.before };
        }
        Some(place)
    }

    /// Returns where the blocks of the last segment that begins before record `next` begin, as far as that is before
    /// it, too.
    pub(super) fn places_before(&self, next: u64) -> Vec<Bookmark> {
        let segment = {
            let list = self.list();
            let begun = list.partition_point(|segment| segment.first < next);
            let Some(last) = begun.checked_sub(1).and_then(|last| list.get(last)) else { return Vec::new() };
            last.clone()
        };
        let (mut places, mut offset) = (vec![Bookmark { place: segment.start(), open: None }], 0);
        let Ok(file) = File::open(&segment.path).map(Arc::new) else { return places };
        while let Ok(Some(found)) = find_block(&*file, offset, segment.bytes) {
            if found.header.first >= next {
                break;
            }
            if found.header.first == segment.first {
                places.clear();
            }
            places.push(Bookmark {
                place: Place { next: found.header.first, before: found.header.before },
                open: Some(OpenSegment { file: Arc::clone(&file), first: segment.first, offset }),
            });
            offset = found.end;
        }
        places
    }

    /// Returns the records of the first readable block that has some from number `next` on, or `None` if there is
    /// no such block. `open` is the segment that the reader read last.
    pub(super) fn read(&self, mut next: u64, open: &mut Option<OpenSegment>) -> Option<Vec<(u64, Record)>> {
        loop {
            let (segment, following) = self.segment_with(next)?;
            match self.read_segment(&segment, next, open) {
                Ok(Some(records)) => return Some(records),
                Ok(None) => {}
                Err(error) => {
                    tracing::warn!(path = %segment.path.display(), %error, "cannot read the event history: check the disk");
                }
            }
            next = following?;
        }
    }

    /// Returns the segment with record `next`, or the oldest one if that segment was removed. Also returns the
    /// first number of the following segment.
    fn segment_with(&self, next: u64) -> Option<(Segment, Option<u64>)> {
        let list = self.list();
        let index = list.partition_point(|segment| segment.first <= next).saturating_sub(1);
        Some((list.get(index)?.clone(), list.get(index + 1).map(|following| following.first)))
    }

    fn read_segment(
        &self,
        segment: &Segment,
        next: u64,
        open: &mut Option<OpenSegment>,
    ) -> io::Result<Option<Vec<(u64, Record)>>> {
        let mut current = match open.take().filter(|open| open.first == segment.first) {
            Some(current) => current,
            None => OpenSegment { file: File::open(&segment.path)?.into(), first: segment.first, offset: 0 },
        };
        let records = loop {
            let Some(found) = find_block(&*current.file, current.offset, segment.bytes)? else {
                if current.offset < segment.bytes {
                    self.report_damage(segment, current.offset);
                }
                break None;
            };
            if found.begin > current.offset {
                self.report_damage(segment, current.offset);
            }
            current.offset = found.end;
            if found.header.next <= next {
                continue;
            }
            match found.read(&*current.file)? {
                Some(mut records) => {
                    records.retain(|(number, _)| *number >= next);
                    if !records.is_empty() {
                        break Some(records);
                    }
                }
                None => self.report_damage(segment, found.begin),
            }
        };
        *open = Some(current);
        Ok(records)
    }

    /// Reports a damaged place when it is found for the first time.
    fn report_damage(&self, segment: &Segment, offset: u64) {
        let mut damaged = self.damaged.lock().unwrap_or_else(PoisonError::into_inner);
        if damaged.len() < MAX_DAMAGED && damaged.insert((segment.first, offset)) {
            self.dropped.count("history", "damaged");
            let path = segment.path.display();
            tracing::warn!(%path, offset, "some events of the history are damaged and left out: check the disk");
        }
    }
}

impl Segment {
    /// Returns the path of a new segment.
    pub(super) fn path(dir: &Path, first: u64) -> PathBuf {
        dir.join(format!("{first:020}.{EXTENSION}"))
    }

    fn start(&self) -> Place {
        Place { next: self.first, before: self.before.clone() }
    }
}

/// Removes everything after the last complete block. Returns the place after that block, or `None` if there is
/// none.
fn cut_incomplete(segment: &mut Segment) -> io::Result<Option<Place>> {
    let file = File::options().read(true).write(true).open(&segment.path)?;
    let (mut last, mut before_last) = (None, None);
    let mut offset = 0;
    while let Some(found) = find_block(&file, offset, segment.bytes)? {
        offset = found.end;
        before_last = last.replace(found);
    }
    // Each block is durable before the next one is written, so only the last one can be incomplete.
    let is_complete = last.as_ref().map(|last| last.read(&file)).transpose()?.flatten().is_some();
    let complete = if is_complete { last } else { before_last };
    let Some(last) = complete else { return Ok(None) };
    if file.metadata()?.len() > last.end {
        file.set_len(last.end)?;
        file.sync_data()?;
    }
    segment.bytes = last.end;
    Ok(Some(Place { next: last.header.next, before: last.header.after }))
}
