//! The rights that the responder keeps while it runs.

use crate::{
    choice::{choose, detect},
    config::{BackendKind, EbpfMode, ResponderConfig},
    reachability,
};
use netguard_daemon::privileges::{self, CapabilitySet, Needs, Programs, Restrictions, Sandbox};
use std::{fs::File, path::Path};

/// Where the kernel lists the tables of iptables-legacy, if its module is loaded.
const LEGACY_TABLES: &str = "/proc/thread-self/net/ip_tables_names";

/// Gives up the rights that the responder does not need. Only for a process that has no other threads yet.
pub(crate) fn restrict(config: &ResponderConfig) -> Restrictions {
    let needs = match config.sandbox {
        Sandbox::On => needs(config),
        Sandbox::Off => Needs::of(Vec::new(), Vec::new()),
    };
    privileges::restrict(config.sandbox, &needs, || can_read_files(config))
}

/// Returns whether the files can be read that the configuration names.
pub fn can_read_files(config: &ResponderConfig) -> bool {
    let tls = config.forward_auth.iter().filter_map(|settings| settings.tls.as_ref());
    tls.flat_map(|tls| [&tls.certificate, &tls.key]).all(|file| File::open(file).is_ok())
}

/// Returns what the responder needs after its start. Starts the programs of firewalls to find out which one this host
/// uses, if the configuration does not say it.
#[must_use]
pub fn needs(config: &ResponderConfig) -> Needs {
    // Opening it can take rights that are given up.
    netguard_daemon::host::root_group();
    let listeners =
        config.forward_auth.iter().map(|settings| settings.listen).chain([config.metrics]).collect();
    let mut capabilities = capabilities(backend(config.backend));
    // With `auto`, a bypass may appear at any time.
    capabilities
        .set(CapabilitySet::BPF, config.ebpf != EbpfMode::Off && config.backend != BackendKind::Memory);
    Needs {
        capabilities,
        // It changes the firewall by `nft`, `iptables`, `ipset`, `firewall-cmd` and `ufw`.
        programs: Programs::Any,
        ..Needs::of(listeners, vec![config.data_dir.clone(), config.run_dir.clone()])
    }
}

/// Returns the capabilities for a firewall, and for the check whether the gateway answers.
fn capabilities(backend: BackendKind) -> CapabilitySet {
    let mut needed = CapabilitySet::NET_ADMIN;
    let uses_iptables = matches!(backend, BackendKind::Auto | BackendKind::Iptables | BackendKind::Ufw);
    if uses_iptables || reachability::echo_needs_capability() {
        needed |= CapabilitySet::NET_RAW;
    }
    if uses_iptables && !Path::new(LEGACY_TABLES).exists() {
        // iptables-legacy loads this module itself, unlike all others, which the kernel loads.
        needed |= CapabilitySet::SYS_MODULE;
    }
    needed
}

/// Returns the firewall whose rights are needed: the one in use, or iptables while its former rules have to be removed.
fn backend(configured: BackendKind) -> BackendKind {
    let find = async {
        match configured {
            BackendKind::Memory => configured,
            _ if crate::former_backend::has_ipsets().await => BackendKind::Iptables,
            BackendKind::Auto => choose(&detect().await).kind,
            _ => configured,
        }
    };
    // This runtime ends before the daemon's own begins, and its threads with it.
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    runtime.map_or(configured, |runtime| runtime.block_on(find))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_iptables_and_the_echo_to_the_gateway_need_raw_sockets() {
        for backend in [BackendKind::Nftables, BackendKind::Firewalld, BackendKind::Memory] {
            let kept = capabilities(backend);
            assert!(kept.contains(CapabilitySet::NET_ADMIN) && !kept.contains(CapabilitySet::SYS_MODULE));
            assert_eq!(kept.contains(CapabilitySet::NET_RAW), reachability::echo_needs_capability());
        }
        for backend in [BackendKind::Iptables, BackendKind::Ufw] {
            assert!(capabilities(backend).contains(CapabilitySet::NET_ADMIN | CapabilitySet::NET_RAW));
        }
    }
}
