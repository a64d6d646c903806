//! Chooses the firewall if the configuration does not: nftables, wherever it works.
//!
//! Our own nftables table works beside every other firewall in the kernel, since another table cannot accept
//! a packet that ours drops. Neither ufw nor firewalld would show our blocks anyway.

use crate::{
    backend::{BackendError, Nftables, program, ufw},
    config::BackendKind,
};
use std::path::Path;

/// The firewalls found on a host.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct DetectedFirewalls {
    /// The kernel has nf_tables.
    pub nf_tables: bool,
    /// The `nft` program runs.
    pub nft: bool,
    /// `iptables` and `ipset` run.
    pub iptables: bool,
    /// firewalld runs.
    pub firewalld: bool,
    /// ufw is enabled.
    pub ufw: bool,
}

/// A backend and the reason for choosing it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Choice {
    pub kind: BackendKind,
    pub why: String,
}

/// Chooses the backend for a host with these firewalls.
#[must_use]
pub fn choose(facts: &DetectedFirewalls) -> Choice {
    let choice = |kind, why: &str| Choice { kind, why: why.to_owned() };
    if !facts.iptables || facts.nf_tables && facts.nft {
        return choice(BackendKind::Nftables, "it works beside every other firewall");
    }
    let kind = if facts.ufw { BackendKind::Ufw } else { BackendKind::Iptables };
    if facts.nf_tables {
        return choice(kind, "`nft` is not installed, iptables and ipset are");
    }
    choice(kind, "this kernel has no nf_tables")
}

/// Detects the firewalls on this host. A failed check counts as not found.
pub async fn detect() -> DetectedFirewalls {
    let runs = async |name: &'static str, arguments: &'static [&'static str]| {
        program(name).run(arguments, "").await.is_ok()
    };
    // A missing permission shows that the kernel supports nf_tables.
    let nf_tables = !matches!(Nftables::default().table_exists(), Err(BackendError::NoKernelSupport));
    DetectedFirewalls {
        nf_tables,
        nft: runs("nft", &["--version"]).await,
        iptables: runs("iptables", &["--version"]).await && runs("ipset", &["--version"]).await,
        firewalld: runs("firewall-cmd", &["--state"]).await,
        ufw: ufw::is_enabled(Path::new("/")).unwrap_or(false),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nftables_is_chosen_wherever_it_works() {
        let all =
            DetectedFirewalls { nf_tables: true, nft: true, iptables: true, ..DetectedFirewalls::default() };
        for (facts, kind) in [
            (all.clone(), BackendKind::Nftables),
            (DetectedFirewalls { firewalld: true, ufw: true, ..all.clone() }, BackendKind::Nftables),
            (DetectedFirewalls { ufw: true, nft: false, ..all.clone() }, BackendKind::Ufw),
            (DetectedFirewalls { nf_tables: false, ..all.clone() }, BackendKind::Iptables),
            (DetectedFirewalls { nft: false, ..all.clone() }, BackendKind::Iptables),
            // If no backend works, the default's error message says what to install.
            (DetectedFirewalls::default(), BackendKind::Nftables),
        ] {
            assert_eq!(choose(&facts).kind, kind, "{facts:?}");
        }
    }
}
