//! One database in any format, whose texts are made safe to show.

use super::{
    RangeVisitor, Unreadable,
    libloc::{self, Content, Libloc},
    maxmind::MaxMind,
};
use netguard_core::{escape, location::Location, net::AddressSet, time::Timestamp};
use std::{fmt, fs::File, net::IpAddr, path::Path, sync::OnceLock};

/// The largest file. IPFire's has some 50 MB, and those with all cities up to 130 MB.
const MAX_BYTES: u64 = 256 << 20;
/// The longest name of a network. With such names, a page of 10,000 decisions grows by less than the 1 MiB that its message has left.
const MAX_NAME_BYTES: usize = 80;
const MAX_CREDIT_BYTES: usize = 200;
/// Codes that stand for a continent or for an unknown place.
const NO_COUNTRIES: [&str; 3] = ["AP", "EU", "ZZ"];
/// How the files begin in which databases are published.
const PACKED: [(&[u8], &str); 5] = [
    (b"\x1f\x8b", "gzip"),
    (b"\xfd7zXZ", "xz"),
    (b"PK\x03\x04", "zip"),
    (b"\x28\xb5\x2f\xfd", "zstd"),
    (b"BZh", "bzip2"),
];
/// The mark of a tar archive, and its position. Such an archive can end like the database in it.
const TAR: (&[u8], usize) = (b"ustar", 257);

/// An opened database.
pub(super) struct Database {
    format: Format,
    pub(super) credit: String,
    pub(super) created_at: Option<Timestamp>,
    /// The first fault that a lookup has met.
    damage: OnceLock<Unreadable>,
}

enum Format {
    Libloc(Libloc),
    MaxMind(MaxMind),
}

impl Database {
    pub(super) fn open(path: &Path) -> Result<Self, Unreadable> {
        // Opening a named pipe would wait for its writer.
        if !path.metadata()?.is_file() {
            return Err(Unreadable::NoFile);
        }
        let file = File::open(path)?;
        let length = file.metadata()?.len();
        if length > MAX_BYTES {
            return Err(Unreadable::TooLarge(MAX_BYTES >> 20));
        }
        Self::read(Content::File(file), usize::try_from(length).unwrap_or_default())
    }

    pub(super) fn from_bytes(bytes: Vec<u8>) -> Result<Self, Unreadable> {
        let length = bytes.len();
        Self::read(Content::Memory(bytes), length)
    }

    fn read(content: Content, length: usize) -> Result<Self, Unreadable> {
        let start = content.read(0..length.min(512))?;
        if let Some((_, program)) = PACKED.into_iter().find(|(mark, _)| start.starts_with(mark)) {
            return Err(Unreadable::Packed(program));
        }
        if start.get(TAR.1..).is_some_and(|rest| rest.starts_with(TAR.0)) {
            return Err(Unreadable::Packed("tar"));
        }
        let (credit, seconds, format) = if start.starts_with(libloc::MAGIC) {
            let libloc = Libloc::read(content, length)?;
            (libloc.credit.clone(), libloc.created_at, Format::Libloc(libloc))
        } else {
            let maxmind = MaxMind::read(content.read(0..length)?)?;
            (maxmind.credit(), maxmind.created_at(), Format::MaxMind(maxmind))
        };
        let is_plausible = (1..=Timestamp::MAX_SANE.as_secs()).contains(&seconds);
        let created_at = is_plausible.then(|| Timestamp::from_secs(seconds));
        Ok(Self { format, credit: shown(&credit, MAX_CREDIT_BYTES), created_at, damage: OnceLock::new() })
    }

    /// Returns what is known about a canonical address.
    pub(super) fn lookup(&self, address: IpAddr) -> Location {
        let found = match &self.format {
            Format::Libloc(libloc) => libloc.lookup(address),
            Format::MaxMind(maxmind) => maxmind.lookup(address),
        };
        let Location { country, asn, as_name } = found.unwrap_or_else(|fault| {
            self.damage.get_or_init(|| fault);
            Location::default()
        });
        let asn = asn.filter(|asn| *asn > 0);
        let as_name = as_name.filter(|name| asn.is_some() && !name.is_empty());
        Location {
            country: country.filter(|code| is_country(code)),
            asn,
            as_name: as_name.map(|name| shown(&name, MAX_NAME_BYTES)),
        }
    }

    /// Visits all ranges, which do not overlap.
    pub(super) fn walk(&self, visit: &mut RangeVisitor<'_>) -> Result<(), Unreadable> {
        match &self.format {
            Format::Libloc(libloc) => libloc.walk(visit),
            Format::MaxMind(maxmind) => maxmind.walk(visit),
        }
    }

    /// Returns the addresses that have no location, whatever the file says.
    pub(super) fn reserved(&self) -> AddressSet {
        match &self.format {
            Format::Libloc(libloc) => libloc.reserved.clone(),
            Format::MaxMind(_) => AddressSet::default(),
        }
    }

    /// Returns a fault that showed only after the file was opened.
    pub(super) fn damage(&self) -> Option<&Unreadable> {
        self.damage.get()
    }
}

impl fmt::Debug for Database {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Database").field(&self.credit).finish()
    }
}

pub(super) fn is_country(code: &str) -> bool {
    code.len() == 2 && code.bytes().all(|byte| byte.is_ascii_uppercase()) && !NO_COUNTRIES.contains(&code)
}

/// Returns a stranger's text without control characters, in at most `max` bytes.
fn shown(text: &str, max: usize) -> String {
    let line = escape::one_line(text);
    if line.len() <= max {
        return line.into_owned();
    }
    format!("{}…", escape::beginning(&line, max - '…'.len_utf8()))
}
