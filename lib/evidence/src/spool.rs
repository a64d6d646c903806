//! Keeps evidence on disk, in files that are written once and read once. All calls block.
//!
//! Invariants: a file is deleted for good before its evidence is sent, so that it never counts twice; its name has the number
//! of its records, so that a damaged one is counted exactly; no file stays open.

use crate::portion::{EXPIRES_AFTER, Portion, Rank};
use netguard_core::time::Timestamp;
use prost::Message as _;
use std::{
    collections::BTreeMap,
    fs::{self, DirBuilder, File},
    io::{self, Read as _},
    os::unix::fs::DirBuilderExt as _,
    path::PathBuf,
};

/// Files take whole blocks of the disk.
const BLOCK_BYTES: u64 = 4_096;
/// More than the largest file: 1 MiB, and one further portion.
const MAX_FILE_BYTES: u64 = 8 << 20;

/// The name of a file. Names sort in the order of shedding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Name {
    rank: Rank,
    /// The time of its newest portion.
    at: u64,
    records: u32,
    /// The CRC-32C of its content, which is a row of length-delimited portions.
    checksum: u32,
    random: u32,
}

impl Name {
    fn parse(name: &str) -> Option<Self> {
        let fields: Vec<_> = name.strip_suffix(".v1")?.split('-').collect();
        let [rank, at, records, checksum, random] = fields[..] else { return None };
        Some(Self {
            rank: Rank::ALL.into_iter().find(|known| known.name() == rank)?,
            at: at.parse().ok()?,
            records: records.parse().ok()?,
            checksum: checksum.parse().ok()?,
            random: random.parse().ok()?,
        })
    }
}

#[derive(Debug)]
pub(crate) enum Job {
    /// Finds the files of earlier runs, and tests whether files can be written.
    Check,
    Store(Vec<(Rank, Portion)>),
    /// Takes the oldest files of this rank.
    Restore(Rank),
}

#[derive(Debug, Default)]
pub(crate) struct Outcome {
    /// Evidence that was read, or could not be written.
    pub(crate) portions: Vec<(Rank, Portion)>,
    /// The number of records of earlier runs.
    pub(crate) found: u64,
    pub(crate) shed: Vec<(&'static str, u64)>,
    pub(crate) error: Option<io::Error>,
}

#[derive(Debug)]
pub(crate) struct Spool {
    directory: PathBuf,
    max_bytes: u64,
    /// The size from which a file is complete, and a job restores no further one.
    step_bytes: usize,
    /// The space that each file takes.
    files: BTreeMap<Name, u64>,
    is_listed: bool,
}

impl Spool {
    pub(crate) fn new(directory: PathBuf, max_bytes: u64, step_bytes: usize) -> Self {
        let step_bytes = step_bytes.clamp(1, 1 << 20);
        Self { directory, max_bytes, step_bytes, files: BTreeMap::new(), is_listed: false }
    }

    pub(crate) fn records(&self) -> u64 {
        self.files.keys().map(|name| u64::from(name.records)).sum()
    }

    pub(crate) fn highest_rank(&self) -> Option<Rank> {
        self.files.keys().next_back().map(|name| name.rank)
    }

    pub(crate) fn run(&mut self, job: Job, now: Timestamp) -> Outcome {
        let mut outcome = Outcome::default();
        let opened = self.open(&mut outcome);
        let done = match job {
            Job::Check => {
                let probe = self.directory.join("probe");
                fs::write(&probe, [0]).and(fs::remove_file(&probe))
            }
            Job::Store(portions) => {
                outcome.portions = portions;
                self.store(&mut outcome.portions)
            }
            Job::Restore(rank) => self.restore(rank, &mut outcome),
        };
        outcome.error = opened.and(done).and(self.shrink(now, &mut outcome)).err();
        outcome
    }

    fn open(&mut self, outcome: &mut Outcome) -> io::Result<()> {
        DirBuilder::new().recursive(true).mode(0o700).create(&self.directory)?;
        if !self.is_listed {
            for entry in fs::read_dir(&self.directory)?.flatten() {
                if let Some(name) = entry.file_name().to_str().and_then(Name::parse)
                    && let Some(file) = entry.metadata().ok().filter(fs::Metadata::is_file)
                    && self.files.insert(name, space(file.len())).is_none()
                {
                    outcome.found += u64::from(name.records);
                }
            }
            self.is_listed = true;
        }
        Ok(())
    }

    /// Removes from `portions` those that it has written.
    fn store(&mut self, portions: &mut Vec<(Rank, Portion)>) -> io::Result<()> {
        while let Some(&(rank, _)) = portions.first() {
            let (mut content, mut taken, mut at, mut records) = (Vec::new(), 0, 0, 0);
            while let Some((_, portion)) = portions.get(taken).filter(|(next, _)| *next == rank)
                && content.len() < self.step_bytes
            {
                portion.encode_length_delimited(&mut content)?;
                (taken, at, records) = (taken + 1, portion.at.max(at), records + portion.count());
            }
            let records = u32::try_from(records).map_err(io::Error::other)?;
            let name = Name { rank, at, records, checksum: crc32c::crc32c(&content), random: rand::random() };
            fs::write(self.path(name), &content).inspect_err(|_| drop(fs::remove_file(self.path(name))))?;
            self.files.insert(name, space(content.len() as u64));
            portions.drain(..taken);
        }
        Ok(())
    }

    fn restore(&mut self, rank: Rank, outcome: &mut Outcome) -> io::Result<()> {
        let names: Vec<_> = self.files.keys().copied().filter(|name| name.rank == rank).collect();
        let mut bytes = 0;
        for name in names {
            match (self.read(name), self.delete(name)) {
                (Some(portions), Ok(())) => {
                    bytes += portions.iter().map(Portion::bytes).sum::<usize>();
                    outcome.portions.extend(portions.into_iter().map(|portion| (rank, portion)));
                }
                _ => outcome.shed.push(("spool_damaged", name.records.into())),
            }
            if bytes >= self.step_bytes {
                break;
            }
        }
        File::open(&self.directory)?.sync_all()
    }

    fn read(&self, name: Name) -> Option<Vec<Portion>> {
        let mut content = Vec::new();
        File::open(self.path(name)).ok()?.take(MAX_FILE_BYTES).read_to_end(&mut content).ok()?;
        let mut rest = (crc32c::crc32c(&content) == name.checksum).then_some(content.as_slice())?;
        let mut portions = Vec::new();
        while !rest.is_empty() {
            portions.push(Portion::decode_length_delimited(&mut rest).ok()?);
        }
        (portions.iter().map(Portion::count).sum::<u64>() == u64::from(name.records)).then_some(portions)
    }

    /// Deletes expired files, and then the oldest of the lowest rank until the rest fits.
    fn shrink(&mut self, now: Timestamp, outcome: &mut Outcome) -> io::Result<()> {
        let (mut kept, mut excess) = (0, Vec::new());
        for (name, bytes) in self.files.iter().rev() {
            if now.since(Timestamp::from_micros(name.at)) > EXPIRES_AFTER {
                excess.push((*name, "expired"));
                continue;
            }
            kept += bytes;
            if kept > self.max_bytes {
                excess.push((*name, name.rank.name()));
            }
        }
        excess.into_iter().try_for_each(|(name, reason)| {
            outcome.shed.push((reason, name.records.into()));
            self.delete(name)
        })
    }

    fn delete(&mut self, name: Name) -> io::Result<()> {
        self.files.remove(&name);
        fs::remove_file(self.path(name))
    }

    fn path(&self, Name { rank, at, records, checksum, random }: Name) -> PathBuf {
        self.directory.join(format!("{}-{at}-{records}-{checksum}-{random}.v1", rank.name()))
    }
}

fn space(bytes: u64) -> u64 {
    bytes.clamp(1, MAX_FILE_BYTES).next_multiple_of(BLOCK_BYTES)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_spool_of_each_release_is_read() {
        for release in ["0.3.0", "0.4.0", "0.5.0"] {
            let fixtures = format!("{}/tests/fixtures/{release}", env!("CARGO_MANIFEST_DIR"));
            let released = PathBuf::from(&fixtures);
            let (spool, mut records) = (Spool::new(released.clone(), MAX_FILE_BYTES, 1), 0);
            for file in fs::read_dir(released).unwrap() {
                let name = Name::parse(file.unwrap().file_name().to_str().unwrap()).unwrap();
                assert_eq!(
                    spool.read(name).unwrap().iter().map(|portion| portion.subjects.len()).sum::<usize>(),
                    name.records as usize
                );
                records += name.records;
            }
            assert!(records > 0);
        }
    }
}
