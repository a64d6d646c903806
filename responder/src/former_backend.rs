//! Removes what another backend has left on this host. Its blocks could not be lifted any more.

use crate::{
    backend::{Backend as _, BackendError, Iptables, Nftables, Ufw, program},
    config::BackendKind,
};
use std::path::{Path, PathBuf};

/// Whether the kernel has sets of the backends `iptables` or `ufw`. Running iptables would load its modules.
pub(crate) async fn has_ipsets() -> bool {
    let names = program("ipset").run(&["list", "-name"], "").await.unwrap_or_default();
    String::from_utf8_lossy(&names).lines().any(|name| name.starts_with("netguard-"))
}

/// Removes the rules of all backends except `current`.
pub(crate) async fn remove_rules(current: BackendKind, data_dir: PathBuf) {
    if let Err(error) = try_to_remove(current, &data_dir).await {
        tracing::warn!(%error, "rules of the former backend remain: run `netguard panic` and `netguard resume`");
    }
}

async fn try_to_remove(current: BackendKind, data_dir: &Path) -> Result<(), BackendError> {
    match current {
        BackendKind::Memory => return Ok(()),
        BackendKind::Iptables | BackendKind::Ufw => {
            let mut former = Nftables::default();
            if former.table_exists().unwrap_or(false) {
                former.flush().await?;
            }
        }
        BackendKind::Auto | BackendKind::Nftables | BackendKind::Firewalld => {
            if has_ipsets().await {
                Iptables::default().flush().await?;
            }
        }
    }
    if current == BackendKind::Ufw { Ok(()) } else { Ufw::remove_hook(data_dir) }
}
