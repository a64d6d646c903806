//! The identity of a person on disk, which several commands may use and renew at the same time.

use crate::{
    failure::Failure,
    identity::{Identity, IdentityError},
    ownership::give_to_directory_owner,
};
use std::{
    env,
    fs::{self, File},
    io,
    path::{Path, PathBuf},
    time::Duration,
};

/// Age at which a lock counts as left behind by a program that crashed.
const LOCK_LIFE: Duration = Duration::from_secs(60);
/// The identity of a fleet's first admin, and the one that `netguard run` creates on a single host.
pub const HOST_IDENTITIES: [&str; 2] = ["/etc/netguard/admin", "/var/lib/netguard/standalone/admin"];

/// Returns the directory `named` on the command line, else the user's own if it has a key, else that of the host.
#[must_use]
pub fn identity_directory(named: Option<&Path>) -> PathBuf {
    if let Some(named) = named {
        return named.to_owned();
    }
    match own_identity_directory() {
        Some(own) if own.join("key.pem").exists() => own,
        _ => identity_of_host(HOST_IDENTITIES.map(Path::new)).to_owned(),
    }
}

/// Returns the directory for the user's own identity, whether it exists or not.
#[must_use]
pub fn own_identity_directory() -> Option<PathBuf> {
    let base = env::var_os("XDG_CONFIG_HOME").filter(|base| !base.is_empty()).map(PathBuf::from);
    let base = base.or_else(|| env::var_os("HOME").map(|home| Path::new(&home).join(".config")));
    base.map(|base| base.join("netguard"))
}

/// Returns the identity of a single host if only that one has a key, else that of a fleet.
fn identity_of_host([fleet, single_host]: [&Path; 2]) -> &Path {
    let has_key = |directory: &Path| directory.join("key.pem").exists();
    if has_key(single_host) && !has_key(fleet) { single_host } else { fleet }
}

/// Reads the identity in `directory`.
///
/// Errors: [`Failure::Usage`] with what to check.
pub fn load_identity(directory: &Path) -> Result<Identity, Failure> {
    Identity::load(directory).map_err(|error| match error {
        IdentityError::Missing(_) => Failure::usage(format!(
            "no identity in {}: on a single host or a coordinator, run the command as root; for Kubernetes, run `netguard login`; elsewhere, name the directory of your identity \
             with --identity or NETGUARD_IDENTITY (`netguard coordinator issue-admin` creates one)",
            directory.display()
        )),
        IdentityError::Io { .. } | IdentityError::Exposed { .. } => Failure::usage(error.to_string()),
        other => Failure::usage(format!("{}: {other}", directory.display())),
    })
}

/// The lock that a command holds while it renews the identity.
#[derive(Debug)]
pub(crate) struct RenewalLock(PathBuf);

impl RenewalLock {
    /// Returns `None` while another command has the lock.
    pub(crate) fn take(directory: &Path) -> io::Result<Option<Self>> {
        let path = directory.join("renewal.lock");
        let stale =
            |metadata: fs::Metadata| metadata.modified().ok()?.elapsed().ok().map(|age| age > LOCK_LIFE);
        if fs::metadata(&path).ok().and_then(stale) == Some(true) {
            let _ = fs::remove_file(&path);
        }
        match File::options().write(true).create_new(true).open(&path) {
            // A daemon does not start while its directory has a file of root.
            Ok(file) => give_to_directory_owner(&file, directory).map(|()| Some(Self(path))),
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(None),
            Err(error) => Err(error),
        }
    }
}

impl Drop for RenewalLock {
    fn drop(&mut self) {
        // A lock that cannot be removed expires after `LOCK_LIFE`.
        let _ = fs::remove_file(&self.0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::Ca;
    use std::{os::unix::fs::PermissionsExt as _, time::SystemTime};

    #[test]
    fn a_missing_identity_and_an_exposed_key_are_reported_with_advice() {
        let directory = tempfile::tempdir().unwrap();
        let usage = || match load_identity(directory.path()) {
            Err(Failure::Usage(text)) => text,
            other => panic!("{other:?}"),
        };
        assert!(usage().contains("--identity"), "{}", usage());
        Ca::new().agent("web-1").store(directory.path()).unwrap();
        let key = directory.path().join("key.pem");
        fs::set_permissions(&key, fs::Permissions::from_mode(0o644)).unwrap();
        assert!(usage().contains("chmod 600"), "{}", usage());
        fs::set_permissions(&key, fs::Permissions::from_mode(0o600)).unwrap();
        fs::write(directory.path().join("cert.pem"), "x").unwrap();
        assert!(usage().starts_with(&directory.path().display().to_string()), "{}", usage());
    }

    #[test]
    fn the_identity_of_a_single_host_is_found_unless_the_host_belongs_to_a_fleet() {
        let directory = tempfile::tempdir().unwrap();
        let [fleet, single_host] = ["fleet", "single"].map(|name| directory.path().join(name));
        let found = || identity_of_host([&fleet, &single_host]);
        assert_eq!(found(), fleet);
        for created in [&single_host, &fleet] {
            fs::create_dir(created).unwrap();
            fs::write(created.join("key.pem"), "").unwrap();
            assert_eq!(found(), created);
        }
    }

    #[test]
    fn only_one_command_renews_at_a_time_and_an_old_lock_expires() {
        let directory = tempfile::tempdir().unwrap();
        let lock = RenewalLock::take(directory.path()).unwrap();
        assert!(lock.is_some());
        assert!(RenewalLock::take(directory.path()).unwrap().is_none());
        let old = SystemTime::now() - 2 * LOCK_LIFE;
        let file = File::options().write(true).open(directory.path().join("renewal.lock")).unwrap();
        file.set_modified(old).unwrap();
        let second = RenewalLock::take(directory.path()).unwrap();
        assert!(second.is_some());
        drop(second);
        assert!(!directory.path().join("renewal.lock").exists());
    }
}
