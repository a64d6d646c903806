//! Stores the learned baselines of monitored hosts on disk, since learning them again takes a week.
//!
//! Each worker has a file of its own, since it knows its share of the flows only. With another number of workers the
//! shares differ, and learning starts again.

use netguard_daemon::replace;
use std::{
    fs::File,
    io::{self, Read as _},
    path::{Path, PathBuf},
};

/// The largest file that is read, larger than what fits into any sensible memory limit.
const MAX_BYTES: u64 = 1 << 30;

/// The file of one worker.
#[derive(Debug, Clone)]
pub(in crate::capture) struct BaselineFile(PathBuf);

impl BaselineFile {
    pub(in crate::capture) fn new(directory: &Path, worker: usize, workers: usize) -> Self {
        Self(directory.join(format!("baselines-{}-of-{workers}", worker + 1)))
    }

    /// Returns what was stored last; `None` if there is no file, or if it cannot be read, which is logged.
    pub(in crate::capture) fn load(&self) -> Option<Vec<u8>> {
        match self.read() {
            Ok(encoded) => Some(encoded),
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            Err(error) => {
                self.log_unusable(&error);
                None
            }
        }
    }

    fn read(&self) -> io::Result<Vec<u8>> {
        let mut encoded = Vec::new();
        if File::open(&self.0)?.take(MAX_BYTES + 1).read_to_end(&mut encoded)? as u64 > MAX_BYTES {
            return Err(io::Error::other("it is too long"));
        }
        Ok(encoded)
    }

    /// Logs that the content of the file cannot be used.
    pub(in crate::capture) fn log_unusable(&self, error: &dyn std::error::Error) {
        tracing::warn!(
            file = %self.0.display(), %error,
            "cannot read the learned baselines of this host: they are learned again within a week"
        );
    }

    /// Stores the baselines, and blocks until they are on disk.
    pub(in crate::capture) fn store(&self, encoded: &[u8]) {
        if let Err(error) = self.write(encoded) {
            tracing::warn!(
                file = %self.0.display(), %error,
                "cannot store the learned baselines of this host: a restart loses them; check the disk"
            );
        }
    }

    fn write(&self, encoded: &[u8]) -> io::Result<()> {
        // Only the owner may read the peers of this host.
        replace::file(&self.0, encoded, 0o600)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_detect::baseline::{BaselineLimits, Baselines};
    use std::fs;

    /// tests/fixtures/ has a directory for each format, written by a release that used it (`scripts/stored-data/run.sh`).
    #[test]
    fn baselines_of_earlier_releases_can_be_read() {
        let formats = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures");
        let reencode = |encoded: &[u8]| {
            let baselines = Baselines::from_bytes(encoded, BaselineLimits::default(), 7).unwrap();
            baselines.to_bytes().unwrap()
        };
        let mut read = 0;
        for format in fs::read_dir(formats).unwrap() {
            let encoded = BaselineFile::new(&format.unwrap().path(), 0, 1).load().unwrap();
            let written = reencode(&encoded);
            assert!(written.len() >= encoded.len(), "something is left out");
            assert_eq!(reencode(&written), written);
            read += 1;
        }
        assert!(read > 0);
    }

    #[test]
    fn stored_baselines_are_loaded_for_the_same_number_of_workers() {
        let directory = tempfile::tempdir().unwrap();
        let file = BaselineFile::new(directory.path(), 0, 2);
        assert_eq!(file.load(), None);
        file.store(b"much");
        file.store(b"more");
        assert_eq!(file.load().unwrap(), b"more");
        assert_eq!(BaselineFile::new(directory.path(), 0, 1).load(), None);
        assert_eq!(BaselineFile::new(directory.path(), 1, 2).load(), None);
    }
}
