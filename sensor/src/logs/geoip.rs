//! Reads the databases from which rule packs take the country and network of sources.

use anyhow::Context as _;
use netguard_rules::logs::Places;
use std::{
    fs::File,
    io::{Read as _, Seek as _, SeekFrom},
    path::{Path, PathBuf},
    sync::Arc,
    time::{Duration, Instant},
};

/// Largest database that is loaded. Those with all cities take some 60 MB.
const MAX_BYTES: u64 = 256 << 20;
/// Interval at which databases that could not be opened are tried again.
const RETRY_EVERY: Duration = Duration::from_secs(5);

/// The configured databases.
#[derive(Debug)]
pub(super) struct Databases {
    files: Vec<PathBuf>,
    /// Those that could not be opened when all were read.
    missing: Vec<PathBuf>,
    tried_at: Instant,
}

impl Databases {
    pub(super) fn new(files: Vec<PathBuf>) -> Self {
        Self { files, missing: Vec::new(), tried_at: Instant::now() }
    }

    pub(super) fn read(&mut self) -> Arc<Places> {
        self.missing = self.files.iter().filter(|file| check_database(file).is_err()).cloned().collect();
        read(&self.files)
    }

    /// Returns whether a database that was missing can be read now.
    pub(super) fn has_returned(&mut self) -> bool {
        if self.missing.is_empty() || self.tried_at.elapsed() < RETRY_EVERY {
            return false;
        }
        self.tried_at = Instant::now();
        self.missing.iter().any(|file| check_database(file).is_ok())
    }
}

/// Checks that a file can be read and ends like a database, without loading it.
///
/// Errors: name the file.
pub(crate) fn check_database(path: &Path) -> anyhow::Result<()> {
    /// The metadata begin with this mark, within the last 128 KiB ("MaxMind DB File Format Specification").
    const MARK: &[u8] = b"\xab\xcd\xefMaxMind.com";
    let read_end = || -> std::io::Result<Vec<u8>> {
        let (mut file, mut end) = (File::open(path)?, Vec::new());
        file.seek(SeekFrom::Start(file.metadata()?.len().saturating_sub(128 << 10)))?;
        file.take(128 << 10).read_to_end(&mut end)?;
        Ok(end)
    };
    let end = read_end().with_context(|| format!("cannot read {}", path.display()))?;
    anyhow::ensure!(
        end.windows(MARK.len()).rev().any(|part| part == MARK),
        "{} is no MaxMind database",
        path.display()
    );
    Ok(())
}

/// Reads databases. A database that cannot be read is logged and left out.
fn read(files: &[PathBuf]) -> Arc<Places> {
    let mut places = Places::default();
    for file in files {
        if let Err(error) = add(&mut places, file) {
            tracing::warn!("logs.geoip: rules do not know the country and network of all sources: {error:#}");
        }
    }
    Arc::new(places)
}

fn add(places: &mut Places, path: &Path) -> anyhow::Result<()> {
    let mut bytes = Vec::new();
    let file = File::open(path).with_context(|| format!("cannot read {}", path.display()))?;
    file.take(MAX_BYTES + 1)
        .read_to_end(&mut bytes)
        .with_context(|| format!("cannot read {}", path.display()))?;
    anyhow::ensure!(bytes.len() as u64 <= MAX_BYTES, "{} has more than {MAX_BYTES} bytes", path.display());
    places.add(bytes).map_err(|error| anyhow::anyhow!("{}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_that_is_no_database_is_named() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let error = add(&mut Places::default(), file.path()).unwrap_err();
        assert!(format!("{error:#}").contains(&file.path().display().to_string()), "{error:#}");
    }
}
