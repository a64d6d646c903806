//! The list of the content in use. A restarted sensor reads it before it has reached a coordinator.

use netguard_core::content::WantedContent;
use netguard_daemon::replace;
use serde::{Deserialize, Serialize};
use std::{
    fs::File,
    io,
    path::{Path, PathBuf},
};

/// Largest file that is read. An entry takes a few hundred bytes, and the ledger limits their number.
const MAX_BYTES: u64 = 1 << 20;

/// `content.json`. Unknown fields are ignored, so that an older sensor can read the file of a newer one.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Index {
    pub(super) ledger_id: String,
    pub(super) changes: u64,
    pub(super) contents: Vec<Entry>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Entry {
    name: String,
    #[serde(rename = "type")]
    content_type: String,
    version: u64,
    sha256: String,
    size: u64,
}

impl From<&WantedContent> for Entry {
    fn from(used: &WantedContent) -> Self {
        Self {
            name: used.name.clone(),
            content_type: used.content_type.clone(),
            version: used.version,
            sha256: used.digest.to_string(),
            size: used.size,
        }
    }
}

impl Entry {
    /// Returns the entry, or `None` if its digest is invalid.
    pub(super) fn content(self) -> Option<WantedContent> {
        let digest = self.sha256.parse().ok()?;
        let Self { name, content_type, version, size, .. } = self;
        Some(WantedContent { name, content_type, version, digest, size })
    }
}

/// The path of the index, beside the directory of the identity.
#[derive(Debug, Clone)]
pub(super) struct IndexFile(PathBuf);

impl IndexFile {
    pub(super) fn in_directory(data_dir: &Path) -> Self {
        Self(data_dir.join("content.json"))
    }

    /// Returns the stored index. If there is none, or it cannot be read, which is logged, returns an empty one.
    pub(super) fn load(&self) -> Index {
        let read = || -> io::Result<Index> {
            let file = File::open(&self.0)?;
            if file.metadata()?.len() > MAX_BYTES {
                return Err(io::Error::other("it is too long"));
            }
            Ok(serde_json::from_reader(io::BufReader::new(file))?)
        };
        read().unwrap_or_else(|error| {
            if error.kind() != io::ErrorKind::NotFound {
                tracing::warn!(
                    file = %self.0.display(), %error,
                    "cannot read which content this sensor used: it is fetched again from a coordinator"
                );
            }
            Index::default()
        })
    }

    /// Replaces the index durably.
    ///
    /// Errors: those of the file system.
    pub(super) fn store(&self, index: &Index) -> io::Result<()> {
        replace::file(&self.0, &serde_json::to_vec_pretty(index)?, 0o600)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_index_of_each_release_is_read() {
        for (release, count) in [("0.3.0", 3), ("0.4.0", 5), ("0.5.0", 5)] {
            let fixtures = format!("{}/tests/fixtures/{release}", env!("CARGO_MANIFEST_DIR"));
            let contents = IndexFile::in_directory(Path::new(&fixtures)).load().contents;
            let names: Vec<_> = contents.into_iter().map(|entry| entry.content().unwrap().name).collect();
            assert!(names.len() == count && names.contains(&"shop".to_owned()), "{names:?}");
        }
    }
}
