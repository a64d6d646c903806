//! The identity with which `netguard-admin` calls the coordinator on this host.

use netguard_cluster::setup::{self, SetupError};
use netguard_core::identity::Role;
use netguard_daemon::{
    identity::{Identity, IdentityDir},
    renewal,
};
use std::{
    path::{Path, PathBuf},
    time::{Duration, SystemTime},
};
use tokio::time::sleep;

/// The name in the certificate and in the audit trail.
const NAME: &str = "owner";
/// Interval at which the certificate is checked, also for a host that was suspended meanwhile. It is valid for eight hours.
const CHECK_INTERVAL: Duration = Duration::from_secs(60);

/// Issues a new certificate. Everybody who may start this process could also read the keys of the authorities, so this grants
/// no further rights.
///
/// Errors: the directory cannot be written, or contains another identity.
pub(crate) fn issue(coordinator_dir: &Path, admin_dir: &Path) -> Result<(), SetupError> {
    // Nothing depends on a former certificate, so a damaged one must not keep the host from starting.
    let stored = IdentityDir::at(admin_dir);
    if stored.exists() && stored.damage().is_some() {
        stored.remove()?;
    }
    let issue = || setup::issue_admin(coordinator_dir, Role::AdminOwner, NAME, admin_dir).map(drop);
    issue().or_else(|_| netguard_daemon::ownership::with_spare_space(admin_dir, issue))
}

/// Renews the certificate after half of its lifetime, so that commands work however rarely they are used. Never returns.
pub(crate) async fn keep_renewed(coordinator_dir: PathBuf, admin_dir: PathBuf) {
    let mut has_failed = false;
    loop {
        sleep(CHECK_INTERVAL).await;
        match renew_if_due(&coordinator_dir, &admin_dir, SystemTime::now()) {
            Ok(()) => has_failed = false,
            Err(error) => {
                if !has_failed {
                    tracing::warn!(%error, "the certificate for netguard on this host cannot be renewed");
                }
                has_failed = true;
            }
        }
    }
}

fn renew_if_due(coordinator_dir: &Path, admin_dir: &Path, now: SystemTime) -> Result<(), SetupError> {
    match Identity::load(admin_dir) {
        Ok(identity) if !renewal::is_due(&identity, now) => Ok(()),
        _ => issue(coordinator_dir, admin_dir),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_cluster::setup::InitSettings;

    #[test]
    fn the_certificate_for_commands_is_renewed_after_half_of_its_lifetime() {
        let root = tempfile::tempdir().unwrap();
        let (coordinator_dir, admin_dir) = (root.path().join("coordinator"), root.path().join("admin"));
        let settings = InitSettings {
            cluster: "standalone".into(),
            data_dir: coordinator_dir.clone(),
            advertise_agents: "127.0.0.1:7443".parse().unwrap(),
            advertise_peers: "127.0.0.1:7444".parse().unwrap(),
            admin_dir: admin_dir.clone(),
            admin_name: NAME.into(),
        };
        let first = setup::init(&settings).unwrap().serial;
        let serial_after = |hours: u64| {
            let now = SystemTime::now() + Duration::from_secs(hours * 3_600);
            renew_if_due(&coordinator_dir, &admin_dir, now).unwrap();
            Identity::load(&admin_dir).unwrap().serial
        };
        assert_eq!(serial_after(1), first);
        assert_ne!(serial_after(9), first);
    }
}
