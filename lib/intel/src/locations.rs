//! Countries and networks of addresses, from files that can change while the program runs.
//!
//! * `setting` names the files, and `database` recognises the format of one
//! * `libloc` reads the format of IPFire, and `maxmind` that of MaxMind; [`made_up`] writes the former
//!
//! Invariant: no content of a file makes a lookup panic or take more than a bounded number of steps.

mod database;
mod libloc;
pub mod made_up;
mod maxmind;
mod ranges;
mod setting;
mod unreadable;

pub use setting::Geoip;
pub use unreadable::Unreadable;

use database::Database;
use netguard_core::{
    location::Location,
    net::{Prefix, canonical},
    time::Timestamp,
};
use std::{
    fs,
    net::IpAddr,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, PoisonError, RwLock},
};

/// The message if there is no database.
pub const NO_DATABASE: &str = "countries and networks need a database: install the package `libloc-database`, or name MaxMind files in `geoip`";

/// The databases in use; by default none. Clones share them.
#[derive(Debug, Clone, Default)]
pub struct Locations {
    files: Arc<RwLock<Arc<[Arc<DatabaseFile>]>>>,
    known: Arc<Mutex<ranges::KnownRanges>>,
}

/// A file, as it was last read.
#[derive(Debug)]
struct DatabaseFile {
    path: PathBuf,
    version: Option<FileVersion>,
    database: Result<Database, Unreadable>,
}

/// Receives the numbers of the first and the last address of a range, its country or an empty text, and its system or 0.
type RangeVisitor<'a> = dyn FnMut((u128, u128), &str, u32) + 'a;

/// Inode, length, and the time of the last change of content or permissions.
type FileVersion = (u64, u64, i64, i64);

/// Where locations come from.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LocationSource {
    /// Whose data it is, with the licence. Empty if no file can be read.
    pub credit: String,
    /// When the oldest file was made.
    pub created_at: Option<Timestamp>,
    /// Which files cannot be read, why, and what to do. `None` also if there are no files.
    pub fault: Option<String>,
}

impl Locations {
    /// Reads the files of a setting. [`Self::source`] names those that cannot be read.
    #[must_use]
    pub fn open(setting: &Geoip) -> Self {
        let locations = Self::default();
        locations.refresh(setting);
        locations
    }

    /// Reads a database that is in memory.
    ///
    /// Errors: it is damaged, or has another format.
    pub fn from_bytes(bytes: Vec<u8>) -> Result<Self, Unreadable> {
        let database = Ok(Database::from_bytes(bytes)?);
        let files = vec![Arc::new(DatabaseFile { path: PathBuf::new(), version: None, database })];
        Ok(Self { files: Arc::new(RwLock::new(files.into())), ..Self::default() })
    }

    /// Reads the files that are new or have changed, which takes about 0.1 s for each. Lookups continue meanwhile.
    pub fn refresh(&self, setting: &Geoip) {
        let known = self.files();
        let read = |path: PathBuf| {
            let version = version_of(&path);
            // An error of the system can end without a change of the file.
            let same = known.iter().find(|file| {
                file.path == path
                    && file.version == version
                    && !matches!(file.database, Err(Unreadable::Io(_)))
            });
            same.cloned()
                .unwrap_or_else(|| Arc::new(DatabaseFile { database: Database::open(&path), path, version }))
        };
        let files: Arc<[Arc<DatabaseFile>]> = setting.paths().into_iter().map(read).collect();
        *self.files.write().unwrap_or_else(PoisonError::into_inner) = files;
    }

    /// Returns what is known about an address. Country and network each come from the first file that has them.
    #[must_use]
    pub fn lookup(&self, address: IpAddr) -> Location {
        let (files, mut location) = (self.files(), Location::default());
        for database in files.iter().filter_map(|file| file.database.as_ref().ok()) {
            let found = database.lookup(canonical(address));
            location.country = location.country.or(found.country);
            if location.asn.is_none() {
                (location.asn, location.as_name) = (found.asn, found.as_name);
            }
        }
        location
    }

    /// Returns what the first and the last address of a prefix have in common.
    #[must_use]
    pub fn lookup_prefix(&self, prefix: Prefix) -> Location {
        let first = self.lookup(prefix.address());
        if prefix.is_host() || first.is_empty() {
            return first;
        }
        let last = self.lookup(prefix.last_address());
        let (asn, as_name) = if first.asn == last.asn { (last.asn, last.as_name) } else { (None, None) };
        Location {
            country: first.country.filter(|country| last.country.as_ref() == Some(country)),
            asn,
            as_name,
        }
    }

    /// Describes the files in use, and those that cannot be read.
    #[must_use]
    pub fn source(&self) -> LocationSource {
        let files = self.files();
        let databases = || files.iter().filter_map(|file| file.database.as_ref().ok());
        let mut credits: Vec<&str> = databases().map(|database| database.credit.as_str()).collect();
        credits.sort_unstable();
        credits.dedup();
        let faults = files.iter().filter_map(|file| {
            let fault = file.database.as_ref().map_or_else(Some, Database::damage)?;
            Some(format!("{} {fault}", file.path.display()))
        });
        let faults: Vec<String> = faults.collect();
        LocationSource {
            credit: credits.join("; "),
            created_at: databases().filter_map(|database| database.created_at).min(),
            fault: (!faults.is_empty()).then(|| {
                format!(
                    "countries and networks are missing, because {}: replace the file, or correct `geoip`",
                    faults.join(", and ")
                )
            }),
        }
    }

    fn files(&self) -> Arc<[Arc<DatabaseFile>]> {
        self.files.read().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

fn version_of(path: &Path) -> Option<FileVersion> {
    fs::metadata(path).ok().map(|file| (file.ino(), file.len(), file.ctime(), file.ctime_nsec()))
}
