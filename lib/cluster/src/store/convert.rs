//! Converts the log of a stopped node from one library to the other.
//!
//! Invariant: a complete log can be opened at any moment, even if the conversion is interrupted. The new log is written
//! as `log.X.new` and compared. Then the old one is renamed to `log.Y.old`, and the new one gets its final name.
//! Between these two steps both are complete, and [`finish_interrupted`] uses the one that is wanted.

use super::{
    StoreError, StoreKind,
    files::{self, finish_interrupted, old_path, sync_dir},
    log,
    log_db::{Batch, LogDb},
};
use netguard_daemon::ownership;
use std::{
    fs, io,
    path::{Path, PathBuf},
};

/// Number of entries read at once: at most 16 MiB.
const READ_BATCH: usize = 256;

/// The result of a conversion.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Conversion {
    pub from: StoreKind,
    pub to: StoreKind,
    pub entries: u64,
    /// The path of the old log, which is kept.
    pub old_log: PathBuf,
}

/// Why a log was not converted. It is unchanged.
#[derive(Debug, thiserror::Error)]
pub enum ConvertError {
    #[error("{dir} contains no log: give the data directory of a coordinator that has run before")]
    NoLog { dir: PathBuf },
    #[error("the log is already in {0}")]
    SameStore(StoreKind),
    #[error(
        "{path} is left from an earlier conversion: remove it with `netguard coordinator store remove-old` first"
    )]
    OldLogExists { path: PathBuf },
    #[error("the copy in {path} differs from the log: is the disk failing? Nothing was changed")]
    CopyDiffers { path: PathBuf },
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl ConvertError {
    fn io(path: &Path) -> impl Fn(io::Error) -> Self + '_ {
        move |error| StoreError::Write(format!("{}: {error}", path.display())).into()
    }
}

/// Returns the path of the old log that a conversion kept, if there is one.
fn find_old_log(dir: &Path) -> Option<PathBuf> {
    StoreKind::ALL.iter().map(|kind| old_path(dir, *kind)).find(|path| path.exists())
}

/// Converts the log in `dir` to the library `to`, with the vote and all other values, and compares the copy with the
/// original.
///
/// Errors: see [`ConvertError`]. One of them is that a coordinator is running on this directory.
pub fn convert(dir: &Path, to: StoreKind) -> Result<Conversion, ConvertError> {
    finish_interrupted(dir, to).map_err(ConvertError::io(dir))?;
    let from = StoreKind::existing_in(dir).ok_or_else(|| ConvertError::NoLog { dir: dir.to_owned() })?;
    if from == to {
        return Err(ConvertError::SameStore(to));
    }
    if let Some(path) = find_old_log(dir) {
        return Err(ConvertError::OldLogExists { path });
    }
    let (source, copy) = (log::open(from, &files::path(dir, from))?, files::unfinished_path(dir, to));
    files::remove(&copy).map_err(ConvertError::io(&copy))?;
    let entries = copy_log(&*source, &*log::open(to, &copy)?)?;
    // The copy is opened again, so that it is read from the disk.
    if !is_same(&*source, &*log::reopen(to, &copy)?)? {
        return Err(ConvertError::CopyDiffers { path: copy });
    }
    let kept = old_path(dir, from);
    // `source` stays open until both are renamed, so that no coordinator can start in between.
    for (from_path, to_path) in [(files::path(dir, from), kept.clone()), (copy, files::path(dir, to))] {
        fs::rename(&from_path, to_path).and_then(|()| sync_dir(dir)).map_err(ConvertError::io(&from_path))?;
    }
    drop(source);
    // The files may belong to root now, while the coordinator runs as another user.
    ownership::give_all_to_directory_owner(dir).map_err(ConvertError::io(dir))?;
    Ok(Conversion { from, to, entries, old_log: kept })
}

/// Removes the old log that a conversion kept. Returns its path, if there was one.
///
/// Errors: those of the file system.
pub fn remove_old(dir: &Path) -> io::Result<Option<PathBuf>> {
    // Without another log, the old one may be the only complete one.
    let found = find_old_log(dir).filter(|_| StoreKind::existing_in(dir).is_some());
    if let Some(path) = &found {
        files::remove(path)?;
        sync_dir(dir)?;
    }
    Ok(found)
}

fn copy_log(from: &dyn LogDb, to: &dyn LogDb) -> Result<u64, StoreError> {
    let values = from.values()?;
    values.iter().try_for_each(|(name, value)| log::verify(name, value))?;
    to.put_values(&values)?;
    let (mut next, mut copied) = (0, 0);
    loop {
        let entries = from.read_up_to(next, READ_BATCH)?;
        let Some((last, _)) = entries.last() else { break };
        next = last + 1;
        copied += entries.len() as u64;
        entries.iter().try_for_each(|(index, value)| log::verify(&format!("log entry {index}"), value))?;
        to.write(Batch { entries, ..Batch::default() })?;
    }
    to.sync()?;
    Ok(copied)
}

fn is_same(one: &dyn LogDb, other: &dyn LogDb) -> Result<bool, StoreError> {
    let (mut next, mut same) = (0, one.values()? == other.values()?);
    while same {
        let entries = one.read_up_to(next, READ_BATCH)?;
        same = entries == other.read_up_to(next, READ_BATCH)?;
        let Some((last, _)) = entries.last() else { break };
        next = last + 1;
    }
    Ok(same)
}
