//! Stores the Raft log, the vote and the snapshots on the disk.
//!
//! Invariants:
//!
//! * Nothing is acknowledged before it is on the disk, except by a single host whose disk is full.
//! * The storage libraries are used only inside this module.
//! * After a failed write or sync nothing more is acknowledged, and the node stops.
//! * Data that was written with one library or for one node is never opened as that of another.
//! * A lost log is never replaced by an empty one under the old node id, because the vote is lost with it.

mod blocking;
mod convert;
mod directory;
mod files;
mod flush;
mod log;
mod log_db;
mod marker;
mod redb;
mod redb_file;
mod sled;
mod snapshots;
#[cfg(test)]
pub(crate) mod steps;
mod sync_times;
#[cfg(test)]
pub(crate) mod tests;

pub use blocking::run_blocking;
pub use convert::{Conversion, ConvertError};
pub use convert::{convert, remove_old};
#[cfg(feature = "simulation")]
pub(crate) use directory::Directory;
pub use log::{Log, MAX_VALUE_BYTES};
pub use log_db::Batch;
pub use marker::is_in_use;
pub use snapshots::{Snapshots, StoredSnapshot};
pub(crate) use sync_times::SyncTimes;

use std::{
    fmt, io,
    path::{Path, PathBuf},
    str::FromStr,
};

/// The library that stores the log.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize, schemars::JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum StoreKind {
    Sled,
    #[default]
    Redb,
}

impl StoreKind {
    pub const ALL: &'static [Self] = &[Self::Sled, Self::Redb];

    /// Returns the library of the log in `dir`, if there is one.
    pub(crate) fn existing_in(dir: &Path) -> Option<Self> {
        Self::ALL.iter().copied().find(|kind| files::path(dir, *kind).exists())
    }

    /// Returns the configured library, otherwise the one that the node in `data_dir` uses, or the default for a new
    /// node.
    pub fn for_node(data_dir: &Path, configured: Option<Self>) -> Self {
        configured.or_else(|| Self::existing_in(&data_dir.join("raft"))).unwrap_or_default()
    }

    fn other(self) -> Self {
        match self {
            Self::Sled => Self::Redb,
            Self::Redb => Self::Sled,
        }
    }
}

impl fmt::Display for StoreKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Sled => "sled",
            Self::Redb => "redb",
        })
    }
}

impl FromStr for StoreKind {
    type Err = UnknownStore;

    fn from_str(text: &str) -> Result<Self, UnknownStore> {
        Self::ALL.iter().copied().find(|kind| kind.to_string() == text).ok_or(UnknownStore)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("unknown store: use sled or redb")]
pub struct UnknownStore;

/// Why the store cannot be used, or cannot be used any longer.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    #[error("cannot open the log in {path}: {why}")]
    Open { path: PathBuf, why: String },
    #[error(
        "the log in {path} was written by {found}: set `store: {found}`, or join again under a new node id"
    )]
    OtherKind { path: PathBuf, found: StoreKind },
    #[error("the log in {path} belongs to {found}, not to {wanted}: is this the right data directory?")]
    OtherNode { path: PathBuf, found: String, wanted: String },
    #[error("the log of this node is missing from {path}, and its vote is lost with it")]
    Lost { path: PathBuf },
    #[error("{what} is damaged on the disk")]
    Damaged { what: String },
    #[error("an entry of {bytes} bytes does not fit into the log: the limit is {MAX_VALUE_BYTES}")]
    TooLarge { bytes: usize },
    #[error("cannot write to the disk, so nothing more is acknowledged: {0}. Is it full or failing?")]
    Write(String),
    #[error("cannot read from the disk: {0}. Is it failing?")]
    Read(String),
}

impl StoreError {
    fn write(error: impl fmt::Display) -> Self {
        Self::Write(error.to_string())
    }

    fn read(error: impl fmt::Display) -> Self {
        Self::Read(error.to_string())
    }
}

impl From<StoreError> for io::Error {
    fn from(error: StoreError) -> Self {
        io::Error::other(error)
    }
}
