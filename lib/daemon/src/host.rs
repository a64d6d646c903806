//! Finds the servers that this host needs for its time, its address and its Kubernetes node, in the files of the
//! programs that use them.

mod files;
mod names;
mod owners;
mod parse;
mod routes;

pub use files::{Files, read_prefix};
pub use names::{NameCache, resolve_all};
pub use owners::{name_of_user, owner_of, root_group};
pub use parse::{Server, every_server};
pub use routes::{gateways_v4, gateways_v6, parse_hex_v6};

use parse::{api_servers, dhclient_servers, parse_server, servers_of_key, time_daemon_servers};
use std::collections::BTreeSet;

/// Reason for time servers.
pub const TIME_SERVER: &str = "time server (NTP)";
/// Reason for the server that gave this host its address.
pub const DHCP_SERVER: &str = "DHCP server";
const API_SERVER: &str = "Kubernetes API server";

/// Configuration of chrony, ntpd, ntpsec and OpenNTPD.
const TIME_DAEMONS: [&str; 5] = [
    "/etc/chrony/chrony.conf",
    "/etc/chrony.conf",
    "/etc/ntp.conf",
    "/etc/ntpsec/ntp.conf",
    "/etc/openntpd/ntpd.conf",
];
const TIME_DAEMON_DIRECTORIES: [(&str, &str); 5] = [
    ("/etc/chrony/conf.d", ".conf"),
    ("/etc/chrony/sources.d", ".sources"),
    ("/etc/chrony.d", ".conf"),
    ("/run/chrony-dhcp", ".sources"),
    ("/etc/ntpsec/ntp.d", ".conf"),
];

/// This directory exists while systemd-timesyncd runs.
const TIMESYNCD_RUNTIME: &str = "/run/systemd/timesync";
const TIMESYNCD: &str = "/etc/systemd/timesyncd.conf";
const TIMESYNCD_DIRECTORIES: [&str; 3] =
    ["/etc/systemd/timesyncd.conf.d", "/run/systemd/timesyncd.conf.d", "/usr/lib/systemd/timesyncd.conf.d"];

/// Leases of systemd-networkd, and of NetworkManager if it stores the server.
const NETWORKD_LEASES: &str = "/run/systemd/netif/leases";
const NETWORKD_STATE: &str = "/run/systemd/netif/state";
const NETWORK_MANAGER_LEASES: &str = "/var/lib/NetworkManager";
/// Leases of dhclient.
const DHCLIENT_LEASES: [(&str, &str); 4] = [
    ("/var/lib/dhcp", ".leases"),
    ("/var/lib/dhclient", ".leases"),
    ("/var/lib/dhclient", ".lease"),
    (NETWORK_MANAGER_LEASES, ".lease"),
];

/// Files in which a kubelet finds its API server.
const KUBELET_CONFIGS: [&str; 2] = ["/etc/kubernetes/kubelet.conf", "/var/lib/kubelet/kubeconfig"];

/// Returns all these servers, each with the reason. `kubernetes_host` is the API server as Kubernetes names it to pods.
#[must_use]
pub fn servers(files: &Files, kubernetes_host: Option<&str>) -> BTreeSet<(Server, &'static str)> {
    let mut found = BTreeSet::new();
    let mut add = |servers: Vec<Server>, why| found.extend(servers.into_iter().map(|server| (server, why)));

    for text in TIME_DAEMONS.iter().map(|path| files.read(path)) {
        add(time_daemon_servers(&text), TIME_SERVER);
    }
    for text in
        TIME_DAEMON_DIRECTORIES.iter().flat_map(|(directory, ending)| files.read_all(directory, ending))
    {
        add(time_daemon_servers(&text), TIME_SERVER);
    }
    let timesyncd = [files.read(TIMESYNCD)].into_iter();
    for text in
        timesyncd.chain(TIMESYNCD_DIRECTORIES.iter().flat_map(|directory| files.read_all(directory, ".conf")))
    {
        add(servers_of_key(&text, "NTP"), TIME_SERVER);
        add(servers_of_key(&text, "FallbackNTP"), TIME_SERVER);
        if files.path(TIMESYNCD_RUNTIME).is_dir() {
            // The file's comments name the default servers, which are used if none is configured.
            add(servers_of_key(&text, "#FallbackNTP"), TIME_SERVER);
        }
    }

    let leases = files.read_all(NETWORKD_LEASES, "").into_iter();
    for text in leases.chain(files.read_all(NETWORK_MANAGER_LEASES, ".lease")) {
        add(servers_of_key(&text, "SERVER_ADDRESS"), DHCP_SERVER);
        add(servers_of_key(&text, "NTP"), TIME_SERVER);
    }
    add(servers_of_key(&files.read(NETWORKD_STATE), "NTP"), TIME_SERVER);
    for text in DHCLIENT_LEASES.iter().flat_map(|(directory, ending)| files.read_all(directory, ending)) {
        add(dhclient_servers(&text), DHCP_SERVER);
    }

    add(kubernetes_host.and_then(parse_server).into_iter().collect(), API_SERVER);
    for text in KUBELET_CONFIGS.iter().map(|path| files.read(path)) {
        add(api_servers(&text), API_SERVER);
    }
    found
}
