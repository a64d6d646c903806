//! Reads from this host's files which addresses it needs.

use super::address_entry;
use netguard_core::net::{NeverBlockEntry, parse_address};
use netguard_daemon::host::{Files, NameCache, gateways_v4, gateways_v6, parse_hex_v6, servers};
use std::{
    env, fs, io,
    net::{IpAddr, Ipv4Addr},
    path::{Path, PathBuf},
    time::Duration,
};

/// Exists on every host that has `/proc`.
const IPV4_ROUTES: &str = "proc/net/route";
/// The most bytes read of each file. Only a full Internet routing table would be larger, and a coordinator's host
/// has none.
const MAX_FILE_BYTES: usize = 4 << 20;
/// How long the addresses of a server's name are cached. Pools return different ones each time, and every change is
/// replicated to the whole cluster. Responders resolve names more often, each for its own host.
const RESOLVE_INTERVAL: Duration = Duration::from_secs(24 * 3600);

/// Finds the addresses that this host needs.
#[derive(Debug)]
pub(super) struct HostAddresses {
    /// `/`, or another directory in tests.
    root: PathBuf,
    /// The address of the Kubernetes API server, from a pod's environment.
    kubernetes_host: Option<String>,
    /// Resolves the names of servers in configuration files.
    names: NameCache,
}

impl HostAddresses {
    pub(super) fn of_this_host() -> Self {
        Self::below("/".into(), env::var("KUBERNETES_SERVICE_HOST").ok())
    }

    fn below(root: PathBuf, kubernetes_host: Option<String>) -> Self {
        Self { root, kubernetes_host, names: NameCache::refreshed_every(RESOLVE_INTERVAL) }
    }

    /// Returns the entries of [`host_entries`], and the servers that this host needs for its time, its address and
    /// Kubernetes. Also returns the files that could not be read. Servers that are only known from open sockets are
    /// left out, since the cluster's list would change with every connection.
    pub(super) async fn entries(&mut self) -> (Vec<NeverBlockEntry>, Vec<String>) {
        let (root, kubernetes_host) = (self.root.clone(), self.kubernetes_host.clone());
        // Reading files blocks the thread. If it panics, only these entries are missing.
        let reading = tokio::task::spawn_blocking(move || {
            (host_entries(&root), servers(&Files::with_root(&root), kubernetes_host.as_deref()))
        });
        let ((mut entries, unread), servers) = reading.await.unwrap_or_default();
        let servers = self.names.resolve(&servers).await;
        entries.extend(servers.into_iter().map(|(address, why)| address_entry(address, why)));
        (entries, unread)
    }
}

/// Returns the gateways, resolvers and interface addresses of this host, in this order, and the files that could not be
/// read.
///
/// `root` is `/`, or another directory in tests.
fn host_entries(root: &Path) -> (Vec<NeverBlockEntry>, Vec<String>) {
    type Source = (&'static str, &'static str, fn(&str) -> Vec<IpAddr>);
    // With systemd-resolved, resolv.conf contains only 127.0.0.53; the service's own file has the real servers.
    const SOURCES: [Source; 6] = [
        (IPV4_ROUTES, "gateway", gateways_v4),
        ("proc/net/ipv6_route", "gateway", gateways_v6),
        ("etc/resolv.conf", "resolver", resolvers),
        ("run/systemd/resolve/resolv.conf", "resolver", resolvers),
        ("proc/net/fib_trie", "address of a coordinator", own_addresses_v4),
        ("proc/net/if_inet6", "address of a coordinator", own_addresses_v6),
    ];
    let (mut entries, mut unread) = (Vec::new(), Vec::new());
    for (file, why, parse) in SOURCES {
        match read(&root.join(file)) {
            Ok(text) => entries.extend(parse(&text).into_iter().map(|address| address_entry(address, why))),
            // Hosts without IPv6 or systemd-resolved lack these files. If the IPv4 routes are missing, there is no
            // /proc.
            Err(error) if error.kind() == io::ErrorKind::NotFound && file != IPV4_ROUTES => {}
            Err(error) => unread.push(format!("/{file}: {error}")),
        }
    }
    (entries, unread)
}

fn read(path: &Path) -> io::Result<String> {
    use io::Read;
    let mut bytes = Vec::new();
    fs::File::open(path)?.take(MAX_FILE_BYTES as u64).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// Parses `nameserver <address>` lines. Removes a zone id, which is only valid on this host's interface.
fn resolvers(text: &str) -> Vec<IpAddr> {
    text.lines()
        .filter_map(|line| {
            let mut words = line.split_ascii_whitespace();
            if words.next()? != "nameserver" {
                return None;
            }
            parse_address(words.next()?.split('%').next()?).ok()
        })
        .collect()
}

/// Parses `/proc/net/fib_trie`: a line `|-- 10.0.0.1`, followed by its types. Own addresses have the type `/32 host
/// LOCAL`.
fn own_addresses_v4(text: &str) -> Vec<IpAddr> {
    let mut own = Vec::new();
    let mut last = None;
    for line in text.lines() {
        let line = line.trim_start();
        if let Some(address) = line.strip_prefix("|-- ") {
            last = address.trim().parse::<Ipv4Addr>().ok();
        } else if line.trim_end() == "/32 host LOCAL"
            && let Some(address) = last
            && !own.contains(&IpAddr::V4(address))
        {
            own.push(IpAddr::V4(address));
        }
    }
    own
}

/// Parses `/proc/net/if_inet6`, whose lines begin with an address of 32 hex digits.
fn own_addresses_v6(text: &str) -> Vec<IpAddr> {
    text.lines()
        .filter_map(|line| parse_hex_v6(line.split_ascii_whitespace().next()?).map(IpAddr::V6))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_gateways_resolvers_and_addresses_in_files() {
        let root = tempfile::tempdir().unwrap();
        let write = |path: &str, text: &str| {
            let path = root.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        };
        let gateway = format!("{:08X}", u32::from_ne_bytes([192, 0, 2, 1]));
        write(
            "proc/net/route",
            &format!(
                "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\n\
                 eth0\t00000000\t{gateway}\t0003\t0\t0\n\
                 eth0\t0002000A\t00000000\t0001\t0\t0\n\
                 short\n"
            ),
        );
        write(
            "proc/net/ipv6_route",
            "00000000000000000000000000000000 00 00000000000000000000000000000000 00 \
             20010db8000000000000000000000001 00000400 00000001 00000000 00000003     eth0\n\
             20010db8000000000000000000000000 40 00000000000000000000000000000000 00 \
             00000000000000000000000000000000 00000100 00000001 00000000 00000001     eth0\n",
        );
        write(
            "etc/resolv.conf",
            "# nameserver 203.0.113.9\nsearch example.org\nnameserver 198.51.100.53\nnameserver fe80::1%eth0\n\
             nameserver 010.0.0.1\n",
        );
        write(
            "proc/net/fib_trie",
            "Main:\n  +-- 0.0.0.0/0 3 0 5\n     |-- 192.0.2.0\n        /24 link UNICAST\n     |-- 192.0.2.7\n        \
             /32 host LOCAL\n     |-- 192.0.2.255\n        /32 link BROADCAST\nLocal:\n     |-- 192.0.2.7\n        \
             /32 host LOCAL\n",
        );
        write("proc/net/if_inet6", "20010db8000000000000000000000007 02 40 00 80     eth0\n");

        let (entries, unread) = host_entries(root.path());
        let shown: Vec<_> = entries.iter().map(|entry| format!("{} {}", entry.prefix, entry.why)).collect();
        assert_eq!(
            shown,
            [
                "192.0.2.1 gateway",
                "2001:db8::1 gateway",
                "198.51.100.53 resolver",
                "fe80::1 resolver",
                "192.0.2.7 address of a coordinator",
                "2001:db8::7 address of a coordinator",
            ]
        );
        assert_eq!(unread, Vec::<String>::new());
    }

    #[tokio::test]
    async fn finds_the_servers_that_a_host_needs() {
        let root = tempfile::tempdir().unwrap();
        for (path, text) in [
            ("proc/net/route", "header\n"),
            ("etc/resolv.conf", "nameserver 10.0.0.53\n"),
            ("etc/chrony/chrony.conf", "pool localhost iburst\nserver 10.0.1.1\n"),
            ("run/systemd/netif/leases/2", "SERVER_ADDRESS=10.0.3.1\n"),
            ("etc/kubernetes/kubelet.conf", "server: https://10.0.4.1:6443\n"),
        ] {
            let path = root.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        let mut host = HostAddresses::below(root.path().to_owned(), Some("10.0.4.2".to_owned()));
        let (entries, unread) = host.entries().await;
        let (by_name, others): (Vec<_>, Vec<_>) = entries
            .iter()
            .map(|entry| format!("{} {}", entry.prefix, entry.why))
            .partition(|entry| entry.ends_with("localhost"));
        assert_eq!(
            others,
            [
                "10.0.0.53 resolver",
                "10.0.1.1 time server (NTP)",
                "10.0.3.1 DHCP server",
                "10.0.4.1 Kubernetes API server",
                "10.0.4.2 Kubernetes API server",
            ]
        );
        assert!(by_name.contains(&"127.0.0.1 time server (NTP) localhost".to_owned()), "{by_name:?}");
        assert_eq!(unread, Vec::<String>::new());
        assert_eq!(host.entries().await.0, entries);
    }

    #[test]
    fn a_missing_proc_is_reported() {
        let (entries, unread) = host_entries(tempfile::tempdir().unwrap().path());
        assert!(entries.is_empty());
        assert!(unread.len() == 1 && unread[0].starts_with("/proc/net/route: "), "{unread:?}");
    }

    #[test]
    fn finds_the_loopback_address_of_this_host() {
        let (entries, _) = host_entries(Path::new("/"));
        assert!(entries.iter().any(|entry| entry.prefix.to_string() == "127.0.0.1"), "{entries:?}");
    }
}
