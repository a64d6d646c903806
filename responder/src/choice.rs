//! Chooses the firewall if the configuration does not: the one that this host uses.
//!
//! Our own nftables table works beside every other firewall in the kernel, since another table cannot accept
//! a packet that ours drops. But administrators who manage one firewall expect to find all rules in it, and a
//! host without nf_tables has no choice. A firewall that is in use is therefore preferred, and nftables is
//! the default.

use crate::{
    backend::{BackendError, Nftables, program, ufw},
    config::BackendKind,
};
use std::{fs, path::Path};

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
    /// Rules in the tables of iptables-legacy.
    pub legacy_rules: usize,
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
    if facts.firewalld {
        return choice(BackendKind::Firewalld, "firewalld runs here");
    }
    // ufw does not bring ipset, which its backend needs.
    if facts.ufw && facts.iptables {
        return choice(BackendKind::Ufw, "ufw is enabled here (/etc/ufw/ufw.conf)");
    }
    if facts.legacy_rules > 0 && facts.iptables {
        let why = format!("this host has {} rules in iptables-legacy", facts.legacy_rules);
        return Choice { kind: BackendKind::Iptables, why };
    }
    if !facts.nf_tables && facts.iptables {
        return choice(BackendKind::Iptables, "this kernel has no nf_tables");
    }
    if !facts.nft && facts.iptables {
        return choice(BackendKind::Iptables, "`nft` is not installed, iptables and ipset are");
    }
    if facts.ufw {
        return choice(BackendKind::Nftables, "it works beside ufw, and needs no ipset");
    }
    choice(BackendKind::Nftables, "no other firewall is in use here")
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
        legacy_rules: count_legacy_rules().await,
    }
}

/// Counts the rules of other programs in iptables-legacy. Only queries loaded tables, since a query would
/// load the others.
async fn count_legacy_rules() -> usize {
    let mut rules = 0;
    for (names, save) in
        [("ip_tables_names", "iptables-legacy-save"), ("ip6_tables_names", "ip6tables-legacy-save")]
    {
        let loaded = fs::read_to_string(format!("/proc/thread-self/net/{names}")).unwrap_or_default();
        if loaded.trim().is_empty() {
            continue;
        }
        if let Ok(saved) = program(save).run(&[], "").await {
            rules += count_foreign_rules(&String::from_utf8_lossy(&saved));
        }
    }
    rules
}

/// Counts the rules that are not ours.
fn count_foreign_rules(saved: &str) -> usize {
    saved.lines().filter(|line| line.starts_with("-A ") && !line.to_lowercase().contains("netguard")).count()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_firewall_in_use_is_preferred_and_nftables_is_the_default() {
        let all =
            DetectedFirewalls { nf_tables: true, nft: true, iptables: true, ..DetectedFirewalls::default() };
        for (facts, kind) in [
            (all.clone(), BackendKind::Nftables),
            (
                DetectedFirewalls { firewalld: true, ufw: true, legacy_rules: 3, ..all.clone() },
                BackendKind::Firewalld,
            ),
            (DetectedFirewalls { ufw: true, legacy_rules: 3, ..all.clone() }, BackendKind::Ufw),
            (DetectedFirewalls { ufw: true, iptables: false, ..all.clone() }, BackendKind::Nftables),
            (DetectedFirewalls { legacy_rules: 3, ..all.clone() }, BackendKind::Iptables),
            (DetectedFirewalls { legacy_rules: 3, iptables: false, ..all.clone() }, BackendKind::Nftables),
            (DetectedFirewalls { nf_tables: false, ..all.clone() }, BackendKind::Iptables),
            (DetectedFirewalls { nft: false, ..all.clone() }, BackendKind::Iptables),
            // If no backend works, the default's error message says what to install.
            (DetectedFirewalls::default(), BackendKind::Nftables),
        ] {
            assert_eq!(choose(&facts).kind, kind, "{facts:?}");
        }
    }

    #[test]
    fn our_own_rules_are_not_counted() {
        let saved =
            "*filter\n:INPUT ACCEPT [0:0]\n-A INPUT -j NETGUARD-INPUT\n-A INPUT -p tcp -j ACCEPT\nCOMMIT\n";
        assert_eq!(count_foreign_rules(saved), 1);
    }
}
