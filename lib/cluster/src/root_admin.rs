//! The owner's identity with which root acts on a coordinator. It is signed on demand with the key on the disk, which
//! grants no further rights to a user who can read that key.

use crate::{
    authority::AuthoritySet,
    issued_admins::note_file,
    node::Node,
    setup::{self, SetupError},
};
use netguard_core::identity::Role;
use netguard_daemon::identity::{Identity, IdentityDir, peer_identity_from_pem};
use netguard_ledger::ROOT_ADMIN_PREFIX;
use std::{
    fs,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
    time::{Duration, SystemTime},
};
use tokio::time::{Instant, sleep};

/// Validity that a certificate must have left, so that a command can still renew it.
const MARGIN: Duration = Duration::from_secs(60);
/// Longest wait until a running coordinator has recorded a new certificate, which it does once a second.
const RECORD_TIMEOUT: Duration = Duration::from_secs(3);
const RECORD_INTERVAL: Duration = Duration::from_millis(50);

/// Returns the directory of root's identity, which is issued first if the cluster would refuse it.
///
/// Errors: the authorities cannot be read, or the data directory cannot be written.
pub async fn identity(data_dir: &Path) -> Result<PathBuf, SetupError> {
    let (directory, authorities) = (directory_for(data_dir), AuthoritySet::load(data_dir)?);
    // A rotation does not wait for this identity.
    if valid_issuer(&directory, &authorities) == Some(authorities.signing().agents.name_sha256()) {
        return Ok(directory);
    }
    let name = format!("{ROOT_ADMIN_PREFIX}{}{}", Node::load(data_dir)?.node_id, sudo_suffix());
    let issue = || setup::issue_admin(data_dir, Role::AdminOwner, &name, &directory);
    let issued = match issue() {
        // It is damaged, or from before a rotation or a recovery.
        Err(SetupError::IdentityExists { .. }) => {
            IdentityDir::at(&directory).remove()?;
            issue()?
        }
        issued => issued?,
    };
    // The cluster may refuse unknown certificates.
    let began = Instant::now();
    while note_file(data_dir, &issued).exists() && began.elapsed() < RECORD_TIMEOUT {
        sleep(RECORD_INTERVAL).await;
    }
    Ok(directory)
}

/// Returns where the identity is kept. Root keeps nothing in a directory of the coordinator's user.
#[must_use]
pub fn directory_for(data_dir: &Path) -> PathBuf {
    match fs::metadata(data_dir) {
        Ok(found) if found.uid() != 0 && rustix::process::geteuid().is_root() => {
            format!("/run/netguard-admin/{}-{}{}", found.dev(), found.ino(), sudo_suffix()).into()
        }
        _ => data_dir.join(format!("root{}", sudo_suffix())),
    }
}

/// Returns `.NAME` for the person behind `sudo`, so that the audit trail names them.
fn sudo_suffix() -> String {
    let user = std::env::var("SUDO_USER").unwrap_or_default().to_ascii_lowercase();
    let name = user.replace(|sign: char| !sign.is_ascii_alphanumeric(), "-");
    if matches!(name.as_str(), "" | "root") { String::new() } else { format!(".{name:.32}") }
}

/// Returns whether the identity in `directory` is valid in the cluster of the coordinator in `data_dir`.
#[must_use]
pub fn is_valid(directory: &Path, data_dir: &Path) -> bool {
    match AuthoritySet::load(data_dir) {
        Ok(authorities) => valid_issuer(directory, &authorities).is_some(),
        // Only the service may have the key with which they are encrypted.
        Err(_) => unexpired(directory).is_some(),
    }
}

fn valid_issuer(directory: &Path, authorities: &AuthoritySet) -> Option<[u8; 32]> {
    let identity = unexpired(directory)?;
    let issuer = peer_identity_from_pem(&identity.cert_chain_pem).ok()?.issuer;
    let trusts_cluster =
        setup::shares_certificate(&identity.ca_pem, authorities.presented().agents.certificate_pem());
    (trusts_cluster && authorities.trusts(&issuer)).then_some(issuer)
}

fn unexpired(directory: &Path) -> Option<Identity> {
    let now = SystemTime::now();
    Identity::load(directory)
        .ok()
        .filter(|identity| identity.not_before <= now && !identity.is_expired(now + MARGIN))
}
