//! The rows, in chunks of equal size. The first chunks are in memory, and all further ones in a storage.
//!
//! Invariant: the number of a row is never used again, so that a link to a deleted row leads nowhere.

use crate::row::{ROW_BYTES, Row};
use std::{collections::BTreeMap, fmt::Debug, io, ops::Range};

const CHUNK_ROWS: usize = 256;
const CHUNK_BYTES: usize = CHUNK_ROWS * ROW_BYTES;
/// The most chunks in memory, which take 9 MiB. That is two for each section.
const MAX_IN_MEMORY: usize = 264;

/// Bytes outside the memory, such as a file.
pub trait Storage: Debug + Send + Sync {
    /// Fills `bytes` with what was written at `offset`.
    fn read(&self, offset: u64, bytes: &mut [u8]) -> io::Result<()>;
    fn write(&mut self, offset: u64, bytes: &[u8]) -> io::Result<()>;
    /// Returns whether it may grow.
    fn has_room(&self) -> bool;
}

/// What the rows of a chunk are. The rows about one source are in one shard, so that sources are counted a shard at a time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Section {
    Decisions {
        shard: u64,
    },
    Packets {
        shard: u64,
    },
    Imported,
    ImportedPackets,
    /// Packets whose decision is not known.
    OtherPackets,
    /// Texts, each of which takes the place of some rows.
    Reasons,
}

#[derive(Debug)]
pub(crate) struct Chunk {
    pub(crate) section: Section,
    pub(crate) rows: usize,
    /// The bounds of the times of its rows, both inclusive.
    pub(crate) earliest: u64,
    pub(crate) latest: u64,
    last_record: u64,
    place: Place,
}

#[derive(Debug)]
enum Place {
    Memory(Vec<u8>),
    Stored { offset: u64 },
}

#[derive(Debug, Default)]
pub(crate) struct Table {
    /// By their numbers, which begin with 1.
    chunks: BTreeMap<usize, Chunk>,
    last_chunk: usize,
    /// The chunk of each section to which rows are added.
    open: BTreeMap<Section, usize>,
    in_memory: usize,
    storage: Option<Box<dyn Storage>>,
    stored_bytes: u64,
    /// The offsets of deleted chunks.
    free: Vec<u64>,
    /// Rows of earlier records count as deleted.
    first_record: u64,
    /// Rows before this time were deleted for lack of room.
    pub(crate) evicted_before: u64,
}

impl Table {
    pub(crate) fn new(storage: Option<Box<dyn Storage>>) -> Self {
        Self { storage, ..Self::default() }
    }

    /// Adds a row, and returns its number.
    pub(crate) fn add(&mut self, section: Section, row: &Row) -> io::Result<u32> {
        self.add_bytes(section, row, &row.encode())
    }

    /// Adds bytes that belong to a row and fit into a chunk. Returns the number of the first row that they take.
    pub(crate) fn add_bytes(&mut self, section: Section, of: &Row, bytes: &[u8]) -> io::Result<u32> {
        let rows = bytes.len().div_ceil(ROW_BYTES);
        let fits = |number: &usize| self.chunks.get(number).is_some_and(|it| it.rows + rows <= CHUNK_ROWS);
        let number = match self.open.get(&section).copied().filter(fits) {
            Some(number) => number,
            None => self.open_chunk(section)?,
        };
        let used = self.chunks.get(&number).map_or(0, |chunk| chunk.rows);
        let row = u32::try_from(number.saturating_mul(CHUNK_ROWS) + used).map_err(io::Error::other)?;
        self.write(row, bytes)?;
        if let Some(chunk) = self.chunks.get_mut(&number) {
            chunk.rows += rows;
            (chunk.earliest, chunk.latest) = (chunk.earliest.min(of.at), chunk.latest.max(of.at));
            chunk.last_record = chunk.last_record.max(of.record);
        }
        Ok(row)
    }

    /// Begins a chunk. Without room for it, the oldest rows are deleted.
    fn open_chunk(&mut self, section: Section) -> io::Result<usize> {
        let place = loop {
            if let Some(place) = self.find_room() {
                break place;
            }
            let oldest = self.chunks.values().min_by_key(|chunk| chunk.last_record);
            let &Chunk { latest, last_record, .. } = oldest.ok_or(io::ErrorKind::StorageFull)?;
            self.evicted_before = self.evicted_before.max(latest.saturating_add(1));
            self.forget_before(last_record + 1);
        };
        self.last_chunk += 1;
        let chunk = Chunk { section, rows: 0, earliest: u64::MAX, latest: 0, last_record: 0, place };
        self.chunks.insert(self.last_chunk, chunk);
        self.open.insert(section, self.last_chunk);
        Ok(self.last_chunk)
    }

    fn find_room(&mut self) -> Option<Place> {
        if self.in_memory < MAX_IN_MEMORY {
            self.in_memory += 1;
            return Some(Place::Memory(Vec::new()));
        }
        if let Some(offset) = self.free.pop() {
            return Some(Place::Stored { offset });
        }
        let (storage, offset) = (self.storage.as_mut().filter(|it| it.has_room())?, self.stored_bytes);
        // A full disk is noticed here, and not in the middle of the chunk.
        storage.write(offset, &vec![0; CHUNK_BYTES]).ok()?;
        self.stored_bytes += CHUNK_BYTES as u64;
        Some(Place::Stored { offset })
    }

    /// Deletes the rows of the records before this one.
    pub(crate) fn forget_before(&mut self, record: u64) {
        self.first_record = self.first_record.max(record);
        self.chunks.retain(|_, chunk| {
            if chunk.last_record >= record {
                return true;
            }
            match chunk.place {
                Place::Memory(_) => self.in_memory -= 1,
                Place::Stored { offset } => self.free.push(offset),
            }
            false
        });
    }

    /// Replaces a row, unless it was deleted.
    pub(crate) fn replace(&mut self, number: u32, row: &Row) -> io::Result<()> {
        self.write(number, &row.encode())
    }

    fn write(&mut self, row: u32, bytes: &[u8]) -> io::Result<()> {
        let (chunk, begin) = locate(row);
        match (self.chunks.get_mut(&chunk).map(|chunk| &mut chunk.place), &mut self.storage) {
            (Some(Place::Memory(all)), _) => {
                let end = begin + bytes.len();
                if all.len() < end {
                    // The capacity doubles up to that of a whole chunk.
                    all.reserve_exact(end.div_ceil(ROW_BYTES).next_power_of_two() * ROW_BYTES - all.len());
                    all.resize(end, 0);
                }
                if let Some(part) = all.get_mut(begin..end) {
                    part.copy_from_slice(bytes);
                }
                Ok(())
            }
            (Some(Place::Stored { offset }), Some(storage)) => storage.write(*offset + begin as u64, bytes),
            _ => Ok(()),
        }
    }

    /// Returns a row, unless it was deleted.
    pub(crate) fn get(&self, number: u32) -> io::Result<Option<Row>> {
        let mut bytes = [0; ROW_BYTES];
        let exists = self.read(number, &mut bytes)?;
        Ok(exists.then(|| Row::decode(&bytes)).filter(|row| row.record >= self.first_record))
    }

    /// Fills `bytes` from a row on. Returns whether its chunk still exists.
    pub(crate) fn read(&self, row: u32, bytes: &mut [u8]) -> io::Result<bool> {
        let (chunk, begin) = locate(row);
        let Some(chunk) = self.chunks.get(&chunk) else { return Ok(false) };
        self.read_chunk(chunk, begin, bytes).map(|()| true)
    }

    fn read_chunk(&self, chunk: &Chunk, begin: usize, bytes: &mut [u8]) -> io::Result<()> {
        match (&chunk.place, &self.storage) {
            (Place::Memory(all), _) => {
                let part = all.get(begin..begin + bytes.len()).ok_or(io::ErrorKind::UnexpectedEof)?;
                bytes.copy_from_slice(part);
                Ok(())
            }
            (Place::Stored { offset }, Some(storage)) => storage.read(offset + begin as u64, bytes),
            (Place::Stored { .. }, None) => Err(io::ErrorKind::NotFound.into()),
        }
    }

    /// Iterates over the chunks that may have rows of a period, oldest first.
    pub(crate) fn chunks(&self, period: &Range<u64>) -> impl DoubleEndedIterator<Item = &Chunk> + use<'_> {
        let Range { start, end } = *period;
        self.chunks.values().filter(move |chunk| chunk.latest >= start && chunk.earliest < end)
    }

    /// Iterates over the rows of a chunk that are in a period. `buffer` is reused for all chunks.
    pub(crate) fn rows<'a>(
        &self,
        chunk: &Chunk,
        period: &Range<u64>,
        buffer: &'a mut Vec<u8>,
    ) -> io::Result<impl DoubleEndedIterator<Item = Row> + use<'a>> {
        buffer.resize(chunk.rows * ROW_BYTES, 0);
        self.read_chunk(chunk, 0, buffer)?;
        let (period, first_record) = (period.clone(), self.first_record);
        let rows = buffer.as_chunks::<ROW_BYTES>().0.iter().map(Row::decode);
        Ok(rows.filter(move |row| period.contains(&row.at) && row.record >= first_record))
    }
}

/// Returns the number of a row's chunk, and its offset there.
fn locate(row: u32) -> (usize, usize) {
    let row = row as usize;
    (row / CHUNK_ROWS, row % CHUNK_ROWS * ROW_BYTES)
}
