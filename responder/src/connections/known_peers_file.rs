//! Stores the host's known peers on disk. Learning them takes minutes, and without the file a restart would
//! leave them unprotected for that time.
//!
//! Invariants: the file is replaced atomically. A malformed file is ignored with a warning and never prevents
//! a start. At most [`MAX_KNOWN_PEERS`] peers are read.

use netguard_core::{known_peers::MAX_KNOWN_PEERS, time::Timestamp};
use netguard_daemon::replace;
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{self, Read as _},
    net::IpAddr,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

const NAME: &str = "known-peers.json";
/// The file of version 0.1.0, with the same format. It is read too, and removed when the new one is written.
const FORMER_NAME: &str = "good-peers.json";
/// Maximum size of the file: more than a line with the longest address and time for each peer.
const MAX_BYTES: u64 = 128 * MAX_KNOWN_PEERS as u64;
const VERSION: u32 = 1;

/// The file's content: the last contact with each address, in microseconds since 1970.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Content {
    version: u32,
    last_heard_us: BTreeMap<IpAddr, u64>,
}

/// The file with the known peers.
#[derive(Debug, Clone)]
pub(crate) struct KnownPeersFile {
    path: PathBuf,
    /// Whether the last write failed. A warning is logged only for the first failure.
    has_failed: Arc<AtomicBool>,
}

impl KnownPeersFile {
    pub(crate) fn in_directory(directory: &Path) -> Self {
        Self { path: directory.join(NAME), has_failed: Arc::default() }
    }

    /// Returns the peers from the last write, or none if the file is missing or malformed. If there is a file of
    /// version 0.1.0 too, that version ran last, or nothing was written since the upgrade.
    pub(crate) fn load(&self) -> Vec<(IpAddr, Timestamp)> {
        let mut last_heard = load_file(&self.path);
        for (peer, last) in load_file(&self.former_path()) {
            let known = last_heard.entry(peer).or_default();
            *known = last.max(*known);
        }
        let known = last_heard.into_iter().take(MAX_KNOWN_PEERS);
        known.map(|(peer, last)| (peer, Timestamp::from_micros(last))).collect()
    }

    fn former_path(&self) -> PathBuf {
        self.path.with_file_name(FORMER_NAME)
    }

    /// Writes the peers. Blocks until they are on disk.
    pub(crate) fn store(&self, good: impl Iterator<Item = (IpAddr, Timestamp)>) {
        let last_heard_us = good.map(|(peer, last)| (peer, last.as_micros())).collect();
        let written = self.write(&Content { version: VERSION, last_heard_us });
        let had_failed = self.has_failed.swap(written.is_err(), Ordering::Relaxed);
        if let Err(error) = &written
            && !had_failed
        {
            tracing::warn!(
                file = %self.path.display(), %error,
                "the known peers of this host cannot be written, so a restart would lose them: check the disk"
            );
        }
    }

    fn write(&self, content: &Content) -> io::Result<()> {
        let directory = self.path.parent().unwrap_or(Path::new("."));
        fs::create_dir_all(directory)?;
        replace::file(&self.path, &serde_json::to_vec(content)?, 0o644)?;
        match fs::remove_file(self.former_path()) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        }
    }
}

/// Returns the peers in a file with the times of their last contact, or none if it is missing or malformed.
fn load_file(path: &Path) -> BTreeMap<IpAddr, u64> {
    match read(path) {
        Ok(content) => content.last_heard_us,
        Err(error) if error.kind() == io::ErrorKind::NotFound => BTreeMap::new(),
        Err(error) => {
            tracing::warn!(
                file = %path.display(), %error,
                "the known peers of this host cannot be read: they will be learned again"
            );
            BTreeMap::new()
        }
    }
}

fn read(path: &Path) -> io::Result<Content> {
    let file = File::open(path)?;
    if !file.metadata()?.is_file() {
        return Err(io::Error::other("it is not a regular file"));
    }
    let mut text = String::new();
    if file.take(MAX_BYTES + 1).read_to_string(&mut text)? as u64 > MAX_BYTES {
        return Err(io::Error::other("it is too large"));
    }
    let content: Content = serde_json::from_str(&text)?;
    if content.version != VERSION {
        return Err(io::Error::other(format!("unsupported version {}", content.version)));
    }
    Ok(content)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `tests/fixtures/` has a directory for each file format, written by a release with that format
    /// (`scripts/stored-data/run.sh`).
    #[test]
    fn files_of_earlier_releases_are_read() {
        let formats = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures");
        let mut read = 0;
        for format in fs::read_dir(formats).unwrap() {
            let directory = format.unwrap().path();
            let names = [NAME, FORMER_NAME].map(|name| directory.join(name));
            let text = names.iter().find_map(|path| fs::read_to_string(path).ok()).unwrap();
            let good = KnownPeersFile::in_directory(&directory).load();
            assert!(good.len() >= 6, "{good:?}");
            for (peer, last) in good {
                assert!(text.contains(&format!("\"{peer}\":{}", last.as_micros())), "{peer}");
            }
            read += 1;
        }
        assert!(read > 0);
    }

    #[test]
    fn the_file_of_version_0_1_0_is_read_and_replaced() {
        let directory = tempfile::tempdir().unwrap();
        let file = KnownPeersFile::in_directory(directory.path());
        let former = directory.path().join(FORMER_NAME);
        fs::write(&former, br#"{"version":1,"last_heard_us":{"192.0.2.1":5,"192.0.2.2":7}}"#).unwrap();
        let peer =
            |host: &str, at| -> (IpAddr, Timestamp) { (host.parse().unwrap(), Timestamp::from_micros(at)) };
        let known = [peer("192.0.2.1", 5), peer("192.0.2.2", 7)];
        assert_eq!(file.load(), known);
        file.store(known.into_iter());
        assert!(!former.exists());
        assert_eq!(file.load(), known);

        // After a return to version 0.1.0 and another upgrade, each peer has its last contact.
        fs::write(&former, br#"{"version":1,"last_heard_us":{"192.0.2.1":9,"192.0.2.2":6}}"#).unwrap();
        assert_eq!(file.load(), [peer("192.0.2.1", 9), peer("192.0.2.2", 7)]);
    }

    #[test]
    fn peers_survive_a_restart_and_a_damaged_file_is_ignored() {
        let directory = tempfile::tempdir().unwrap();
        let file = KnownPeersFile::in_directory(&directory.path().join("not/there/yet"));
        assert_eq!(file.load(), []);
        let good: Vec<(IpAddr, Timestamp)> = vec![
            ("192.0.2.1".parse().unwrap(), Timestamp::from_secs(5)),
            ("2001:db8::1".parse().unwrap(), Timestamp::from_secs(6)),
        ];
        file.store(good.iter().copied());
        assert_eq!(KnownPeersFile::in_directory(&directory.path().join("not/there/yet")).load(), good);

        let path = file.path.clone();
        let whole = fs::read(&path).unwrap();
        for damaged in [
            &whole[..whole.len() / 2],
            b"",
            b"\xff\xfe",
            br#"{"version":2,"last_heard_us":{}}"#,
            br#"{"version":1,"last_heard_us":{"192.0.2.300":1}}"#,
            br#"{"version":1,"last_heard_us":{"192.0.2.1":-1}}"#,
            &vec![b' '; usize::try_from(MAX_BYTES).unwrap() + 1],
        ] {
            fs::write(&path, damaged).unwrap();
            assert_eq!(file.load(), []);
        }
        fs::remove_file(&path).unwrap();
        fs::create_dir(&path).unwrap();
        assert_eq!(file.load(), []);
        file.store(good.iter().copied());
        assert!(file.has_failed.load(Ordering::Relaxed));
        fs::remove_dir(&path).unwrap();
        file.store(good.iter().copied());
        assert!(!file.has_failed.load(Ordering::Relaxed) && file.load() == good);
    }
}
