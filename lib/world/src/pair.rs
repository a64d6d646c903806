//! Two namespaces that are connected to each other and to nothing else: a sender, and a host that is
//! observed.
//!
//! Invariants: as in a [`World`](super::World), the names start with `ng<pid of the lab>-`, and dropping the
//! pair removes both namespaces.

use super::{
    LOCK, lab_id,
    namespace::{INTERFACE, Namespace, ip, ip_batch},
    remove_leftovers, remove_namespaces, scratch_directory,
};
use anyhow::Context;
use rustix::fs::{FlockOperation, flock};
use std::fs::File;

/// The sender's packets go to a neighbour that does not exist, so that the network stack of the observed host
/// ignores them. The addresses are reserved for benchmarks (RFC 2544).
const ADDRESS: &str = "198.18.0.1/30";
const NEXT_HOP: &str = "198.18.0.2";
const UNUSED_MAC: &str = "02:00:00:00:00:02";

/// A sender and an observed host.
#[derive(Debug)]
pub struct NamespacePair {
    prefix: String,
    pub sender: Namespace,
    pub observed: Namespace,
    /// Locked while the lab is running, so that other labs do not take its namespaces for leftovers.
    _lock: File,
}

impl NamespacePair {
    /// Creates both namespaces, the link between them, and a default route for the sender. `address` is that
    /// of the observed host, with its prefix length.
    ///
    /// Errors: this needs root and `ip`. Everything that was created before a failure is removed again.
    pub fn create(address: &str) -> anyhow::Result<Self> {
        remove_leftovers()?;
        let pid = lab_id();
        let (prefix, scratch) = (format!("ng{pid}-"), scratch_directory(pid));
        std::fs::create_dir_all(&scratch).with_context(|| format!("cannot make {}", scratch.display()))?;
        let lock = File::create(scratch.join(LOCK))?;
        flock(&lock, FlockOperation::NonBlockingLockExclusive).context("cannot lock the lab's directory")?;
        let pair = Self {
            sender: Namespace::new(format!("{prefix}sender"), 1),
            observed: Namespace::new(format!("{prefix}watched"), 2),
            prefix,
            _lock: lock,
        };
        let (sender, host) = (pair.sender.name(), pair.observed.name());
        ip_batch(&[], &format!("netns add {sender}\nnetns add {host}\n"))?;
        for namespace in [&pair.sender, &pair.observed] {
            // Without IPv6 the kernel sends no packets of its own, such as neighbour and router
            // solicitations.
            namespace.within(|| std::fs::write("/proc/sys/net/ipv6/conf/default/disable_ipv6", "1"))??;
        }
        ip(&[
            "-n", sender, "link", "add", INTERFACE, "type", "veth", "peer", "name", INTERFACE, "netns", host,
        ])?;
        let setup = format!("addr add {address} dev {INTERFACE}\nlink set {INTERFACE} up\n");
        ip_batch(&["-n", host], &setup)?;
        let route = format!(
            "addr add {ADDRESS} dev {INTERFACE}\nlink set {INTERFACE} up\n\
             neigh add {NEXT_HOP} lladdr {UNUSED_MAC} dev {INTERFACE} nud permanent\nroute add default via {NEXT_HOP}\n"
        );
        ip_batch(&["-n", sender], &route)?;
        Ok(pair)
    }

    /// Returns the number of frames that the interface of the observed host has received, as the kernel
    /// counts them.
    ///
    /// Errors: the interface does not exist any more.
    pub fn received_frames(&self) -> anyhow::Result<u64> {
        // Not /proc/net: it shows the namespace of the process, not that of the thread.
        let devices = self.observed.within(|| std::fs::read_to_string("/proc/thread-self/net/dev"))??;
        parse_received_packets(&devices, INTERFACE)
            .with_context(|| format!("{INTERFACE} does not exist any more"))
    }
}

impl Drop for NamespacePair {
    fn drop(&mut self) {
        remove_namespaces(&self.prefix);
        let _ = std::fs::remove_dir_all(scratch_directory(lab_id()));
    }
}

/// Returns the number of packets received on an interface: the second number of its line in /proc/net/dev
/// (proc(5)).
fn parse_received_packets(devices: &str, interface: &str) -> Option<u64> {
    let numbers =
        devices.lines().find_map(|line| line.trim_start().strip_prefix(interface)?.strip_prefix(':'))?;
    numbers.split_whitespace().nth(1)?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn received_frames_are_read_from_the_kernels_table() {
        let table = "Inter-|   Receive\n face |bytes    packets errs\n    lo:       0       0    0 0\n  \
                     eth0: 5400 100 0 0 0\n";
        assert_eq!(parse_received_packets(table, "eth0"), Some(100));
        assert_eq!(parse_received_packets(table, "eth1"), None);
    }
}
