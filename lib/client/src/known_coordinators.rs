//! Addresses of coordinators that the cluster has sent, remembered beside the identity: a program still finds the
//! cluster after all configured coordinators were replaced.
//!
//! Invariants: they are only tried when no configured coordinator answers, and never replace a configured address;
//! a server at one of them has to prove its identity like any coordinator.

use crate::{connection::endpoint, replace};
use std::{
    fs::File,
    io::Read as _,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, PoisonError},
};

/// The file in the directory of the identity, with one `host:port` a line.
const FILE: &str = "coordinators";
/// The file with the address at which the host enrolled, if no coordinator advertises it, such as a load balancer's.
const SERVER_FILE: &str = "server";
/// Maximum number of remembered addresses: more than a cluster has members.
const MAX_ADDRESSES: usize = 16;
/// Maximum length of an address in bytes: a host name of the maximum length (253 bytes, RFC 1035), with its port.
const MAX_ADDRESS_BYTES: usize = 259;
/// Maximum size of the file in bytes.
const MAX_BYTES: u64 = (MAX_ADDRESSES * (MAX_ADDRESS_BYTES + 1)) as u64;

/// The remembered addresses. Clones share them.
#[derive(Debug, Clone, Default)]
pub struct KnownCoordinators {
    /// `None`: they are kept in memory only.
    file: Option<PathBuf>,
    addresses: Arc<Mutex<Vec<String>>>,
}

impl KnownCoordinators {
    /// Reads the addresses in the directory of an identity. A file that is missing or cannot be read counts as
    /// empty, since the cluster sends the addresses again.
    #[must_use]
    pub fn beside_identity(directory: &Path) -> Self {
        Self::in_file(directory.join(FILE))
    }

    fn in_file(file: PathBuf) -> Self {
        let mut text = String::new();
        let read = File::open(&file).and_then(|file| file.take(MAX_BYTES).read_to_string(&mut text));
        let addresses = if read.is_ok() { usable(text.lines()) } else { Vec::new() };
        Self { file: Some(file), addresses: Arc::new(Mutex::new(addresses)) }
    }

    #[must_use]
    pub fn addresses(&self) -> Vec<String> {
        self.addresses.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Replaces the addresses by those that the cluster has `sent`. An empty list changes nothing.
    pub fn remember(&self, sent: &[String]) {
        let sent = usable(sent.iter().map(String::as_str));
        let mut addresses = self.addresses.lock().unwrap_or_else(PoisonError::into_inner);
        if sent.is_empty() || *addresses == sent {
            return;
        }
        if let Some(file) = &self.file
            && let Err(error) = replace::file(file, (sent.join("\n") + "\n").as_bytes(), 0o644)
        {
            tracing::warn!(file = %file.display(), %error, "cannot store the addresses of the coordinators; check the disk");
        }
        tracing::debug!(coordinators = %sent.join(","), "the cluster sent the addresses of its coordinators");
        *addresses = sent;
    }
}

/// Remembers the address at which a host enrolled, and those that the cluster `sent`.
pub fn remember_enrolment(directory: &Path, server: &str, sent: &[String]) {
    KnownCoordinators::beside_identity(directory).remember(sent);
    let file = directory.join(SERVER_FILE);
    if sent.iter().any(|address| address == server) {
        // An earlier enrolment may have left it.
        let _ = std::fs::remove_file(file);
    } else {
        KnownCoordinators::in_file(file).remember(&[server.to_owned()]);
    }
}

/// Sets the coordinators that are remembered beside the identity in `directory`, if none is `configured`.
pub fn fill_in(configured: &mut Vec<String>, directory: &Path) {
    for name in [SERVER_FILE, FILE] {
        if configured.is_empty() {
            *configured = KnownCoordinators::in_file(directory.join(name)).addresses();
        }
    }
}

/// Returns the valid addresses, sorted, each once. They are safe to log: they have no control characters.
pub(crate) fn usable<'a>(addresses: impl Iterator<Item = &'a str>) -> Vec<String> {
    let is_valid = |address: &&str| address.len() <= MAX_ADDRESS_BYTES && endpoint(address).is_ok();
    let mut valid: Vec<_> = addresses.filter(is_valid).take(MAX_ADDRESSES).map(str::to_owned).collect();
    valid.sort_unstable();
    valid.dedup();
    valid
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn sent_addresses_are_remembered_beside_the_identity_and_invalid_ones_ignored() {
        let directory = tempfile::tempdir().unwrap();
        let known = KnownCoordinators::beside_identity(directory.path());
        assert!(known.addresses().is_empty());
        let long = format!("{}:7443", "c".repeat(255));
        let sent = [
            "c2:7443",
            "c1:7443",
            "c2:7443",
            "no port",
            "a:0",
            "http://c3:7443",
            "c4\u{1b}[2J:7443",
            &long,
            "",
        ];
        known.remember(&sent.map(str::to_owned));
        known.remember(&[]);
        let expected = ["c1:7443", "c2:7443"];
        assert_eq!(known.addresses(), expected);
        assert_eq!(KnownCoordinators::beside_identity(directory.path()).addresses(), expected);
        known.remember(&["[2001:db8::1]:7443".to_owned()]);
        assert_eq!(
            KnownCoordinators::beside_identity(directory.path()).addresses(),
            ["[2001:db8::1]:7443"],
            "replaced, not added"
        );
    }

    /// Root stores addresses in a daemon's directory when it enrols the host.
    #[test]
    fn a_link_in_place_of_the_new_file_is_replaced_and_not_followed() {
        let directory = tempfile::tempdir().unwrap();
        let other = directory.path().join("other");
        fs::write(&other, "unchanged").unwrap();
        std::os::unix::fs::symlink(&other, replace::temporary(&directory.path().join(FILE))).unwrap();
        KnownCoordinators::beside_identity(directory.path()).remember(&["c1:7443".to_owned()]);
        assert_eq!(fs::read_to_string(&other).unwrap(), "unchanged");
        assert_eq!(KnownCoordinators::beside_identity(directory.path()).addresses(), ["c1:7443"]);
    }

    #[test]
    fn a_damaged_file_counts_as_empty_and_many_addresses_are_limited() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join(FILE);
        for damaged in [&b"\xff\xfe"[..], &[b'x'; 10_000], b"c1\n:7443\n"] {
            fs::write(&file, damaged).unwrap();
            assert!(KnownCoordinators::beside_identity(directory.path()).addresses().is_empty());
        }
        let known = KnownCoordinators::default();
        known.remember(&(0..100).map(|n| format!("c{n}:7443")).collect::<Vec<_>>());
        assert_eq!(known.addresses().len(), MAX_ADDRESSES);
    }

    #[test]
    fn the_coordinators_of_0_5_0_are_read() {
        let released = Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/0.5.0"));
        let stored = fs::read_to_string(released.join(FILE)).unwrap();
        let addresses = KnownCoordinators::beside_identity(released).addresses();
        assert_eq!(addresses.join("\n") + "\n", stored);
        assert_eq!(addresses[0], "10.77.0.11:7443");
    }
}
