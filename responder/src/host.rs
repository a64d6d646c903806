//! Determines what must never be blocked on this host, whatever the cluster decides. This is the third check
//! before the kernel.
//!
//! The list has the host's own addresses, default gateways, current resolvers, servers for time, DHCP and
//! Kubernetes, the coordinators, users logged in by SSH, and configured prefixes. It is read again every few
//! seconds. If one source cannot be read, only its entries are missing; the cluster's list and the built-in
//! one still apply.
//!
//! An open connection to port 22 is no login, since a client that guesses passwords has one too. Only a
//! session counts (see `sessions`).

pub(crate) mod connection;
mod management;
pub(crate) mod parse;
mod sessions;

pub use crate::sessions_seen::SessionsSeen;
use crate::{
    backend::MAX_MANAGEMENT_CONNECTIONS, clock::now, connections::diag, decoys::DecoySockets,
    forward_auth::ForwardAuth, nginx_check::NginxCheck,
};
use connection::Connection;
pub use management::Management;
use netguard_client::known_coordinators::KnownCoordinators;
use netguard_core::{
    decision::Ports,
    net::{NeverBlockEntry, Prefix, canonical},
};
use netguard_daemon::{
    host::{DHCP_SERVER, Files, NameCache, TIME_SERVER, resolve_all, servers},
    ticks,
};
use netguard_proto::convert::Condition;
use parse::{TcpSocket, TcpState, gateways_ipv4, gateways_ipv6, nameservers, tcp_sockets, udp_servers};
use sessions::{Login, Logins, Sessions, changed_at};
use std::{
    collections::{BTreeMap, BTreeSet},
    env,
    net::{IpAddr, SocketAddr},
    path::Path,
    time::{Duration, SystemTime},
};
use tokio::sync::watch;

/// How often the whole list is read.
const READ_EVERY: Duration = Duration::from_secs(10);
/// How often the files with logins are checked, so that a new login is protected soon.
const CHECK_LOGINS_EVERY: Duration = Duration::from_secs(1);
/// How often the names of servers are resolved.
const RESOLVE_EVERY: Duration = Duration::from_secs(600);
/// UDP ports of servers whose addresses may be in no file. They are taken from connected sockets of daemons.
const SERVER_PORTS: [(u16, &str); 2] = [(123, TIME_SERVER), (67, DHCP_SERVER)];

/// What must be protected on this host.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct HostView {
    /// Sorted, without duplicates.
    pub never_block: Vec<NeverBlockEntry>,
    /// Remote endpoints of the open connections that manage this host.
    pub management_peers: BTreeSet<SocketAddr>,
    /// Which SSH sessions can be recognised.
    pub sessions_seen: SessionsSeen,
    /// What is wrong in the configuration of nginx or Apache.
    pub nginx: Vec<Condition>,
}

/// Reads the list. If a name cannot be resolved, its previous addresses are kept.
#[derive(Debug)]
pub struct Host {
    configured: Vec<Prefix>,
    coordinators: Vec<String>,
    /// Further coordinators, which the cluster has sent.
    known_coordinators: KnownCoordinators,
    management: Management,
    decoys: DecoySockets,
    resolved: BTreeMap<String, Vec<IpAddr>>,
    pub(crate) files: Files,
    /// Address of the Kubernetes API server, from a pod's environment.
    kubernetes_host: Option<String>,
    /// The names of servers in the host's files, with their addresses.
    names: NameCache,
    sessions: Sessions,
    nginx: Option<NginxCheck>,
    forward_auth: Option<ForwardAuth>,
}

impl Host {
    #[must_use]
    pub fn new(configured: Vec<Prefix>, coordinators: Vec<String>) -> Self {
        Self {
            configured,
            coordinators,
            known_coordinators: KnownCoordinators::default(),
            management: Management::default(),
            decoys: DecoySockets::default(),
            resolved: BTreeMap::new(),
            files: Files::with_root("/").keeping_texts(),
            kubernetes_host: env::var("KUBERNETES_SERVICE_HOST").ok(),
            names: NameCache::refreshed_every(RESOLVE_EVERY),
            sessions: Sessions::default(),
            nginx: None,
            forward_auth: None,
        }
    }

    /// Adds the coordinators that the cluster has sent.
    #[must_use]
    pub fn with_known_coordinators(self, known_coordinators: KnownCoordinators) -> Self {
        Self { known_coordinators, ..self }
    }

    /// Adds configured connections to those that are kept open.
    #[must_use]
    pub fn with_management(self, management: Management) -> Self {
        Self { management, ..self }
    }

    /// Leaves out the connections of decoys, which must protect nobody.
    pub(crate) fn with_decoys(self, decoys: DecoySockets) -> Self {
        Self { decoys, ..self }
    }

    /// Also checks the configuration of nginx at each reading.
    pub(crate) fn with_nginx(self, nginx: Option<NginxCheck>) -> Self {
        Self { nginx, ..self }
    }

    /// Also notices when a web server has ended.
    pub(crate) fn with_forward_auth(self, forward_auth: Option<ForwardAuth>) -> Self {
        Self { forward_auth, ..self }
    }

    async fn check_nginx(&mut self) -> Vec<Condition> {
        let Some(mut check) = self.nginx.take() else { return Vec::new() };
        let checking = tokio::task::spawn_blocking(move || {
            let mut conditions = check.conditions();
            conditions.extend(crate::conditions::apache_outdated());
            (conditions, Some(check))
        });
        let (conditions, check) = checking.await.unwrap_or_default();
        self.nginx = check;
        conditions
    }

    /// Sends the list whenever it changes, until the receiver is closed. Runs beside the event loop, which
    /// must not wait for names or files.
    pub async fn watch(mut self, list: watch::Sender<HostView>) {
        let mut every = ticks::Ticks::every(READ_EVERY);
        let mut logins_changed_at = changed_at(&self.files);
        while !list.is_closed() {
            tokio::select! {
                () = every.tick() => {}
                () = wait_for_login_change(&self.files, logins_changed_at) => {}
            }
            // Reading may wait for names to be resolved. A login during that time is noticed soon after it.
            logins_changed_at = changed_at(&self.files);
            let view = self.read().await;
            list.send_if_modified(|list| {
                let differs = *list != view;
                *list = view;
                differs
            });
        }
    }

    /// Reads the current list.
    pub async fn read(&mut self) -> HostView {
        // A name that cannot be resolved keeps its previous addresses, but one that the cluster replaced does not.
        let coordinators = [self.coordinators.clone(), self.known_coordinators.addresses()].concat();
        self.resolved.retain(|name, _| coordinators.contains(name));
        self.resolved.append(&mut resolve_all(coordinators.iter().cloned()).await);
        // File access blocks the thread. If it panics, only these entries are missing.
        let (files, kubernetes_host) = (self.files.clone(), self.kubernetes_host.clone());
        let decoys = self.decoys.clone();
        let reading = tokio::task::spawn_blocking(move || {
            files.forget_changed();
            (read_local_state(&files, &decoys), servers(&files, kubernetes_host.as_deref()))
        });
        let (state, servers) = reading.await.unwrap_or_default();
        let LocalState {
            protected: local,
            established,
            to_root,
            to_decoys,
            logins,
            sessions_seen,
            web_listeners,
        } = state;
        if let Some(forward_auth) = &self.forward_auth {
            forward_auth.web().websites().set_listeners(web_listeners, now());
        }
        let servers = self.names.resolve(&servers).await;
        let sessions = self.sessions.update(logins, &to_root, &to_decoys);

        let mut entries: BTreeMap<Prefix, String> = BTreeMap::new();
        let mut add = |prefix: Prefix, why: &str| {
            entries.entry(prefix).or_insert_with(|| why.to_owned());
        };
        for prefix in &self.configured {
            add(*prefix, "never_block in this host's configuration");
        }
        for address in self.resolved.values().flatten() {
            add(Prefix::host(*address), "coordinator");
        }
        for (address, why) in local {
            add(Prefix::host(address), why);
        }
        for session in &sessions {
            add(Prefix::host(session.remote), "a user is logged in by SSH from this address");
        }
        for (address, why) in servers {
            add(Prefix::host(address), &why);
        }
        let ports = coordinators.iter().filter_map(|name| name.rsplit_once(':')?.1.parse().ok());
        let resolved = self.resolved.values().flatten().copied().map(canonical).collect();
        let kept = management::management_peers(
            &(&established - &to_decoys),
            &sessions,
            &resolved,
            &ports.collect(),
            &self.management,
            MAX_MANAGEMENT_CONNECTIONS,
        );
        let never_block = entries.into_iter().map(|(prefix, why)| NeverBlockEntry { prefix, why }).collect();
        HostView { never_block, management_peers: kept, sessions_seen, nginx: self.check_nginx().await }
    }
}

/// Returns the default gateways except link-local ones, which are never blocked and cannot be reached without
/// naming their interface.
pub(crate) fn gateways() -> BTreeSet<IpAddr> {
    all_gateways(&Files::with_root("/"))
        .into_iter()
        .filter(|gateway| !matches!(gateway, IpAddr::V6(address) if address.is_unicast_link_local()))
        .collect()
}

/// Returns all default gateways.
fn all_gateways(files: &Files) -> Vec<IpAddr> {
    let mut gateways = gateways_ipv4(&files.network_table("route"));
    gateways.extend(gateways_ipv6(&files.network_table("ipv6_route")));
    gateways
}

/// Returns when a user logs in or out after `before`.
async fn wait_for_login_change(files: &Files, before: [Option<SystemTime>; 2]) {
    loop {
        ticks::pause(CHECK_LOGINS_EVERY).await;
        if changed_at(files) != before {
            return;
        }
    }
}

/// Returns which SSH sessions can be recognised on this host.
#[must_use]
pub fn sessions_seen() -> SessionsSeen {
    read_local_state(&Files::with_root("/"), &DecoySockets::default()).sessions_seen
}

/// What the host's own files and interfaces show.
#[derive(Debug, Default)]
struct LocalState {
    /// Addresses that must not be blocked, with the reason.
    protected: BTreeSet<(IpAddr, &'static str)>,
    /// All established TCP connections.
    established: BTreeSet<Connection>,
    /// Those accepted by daemons that run as root.
    to_root: BTreeSet<Connection>,
    to_decoys: BTreeSet<Connection>,
    /// The inodes of the sockets that listen at web ports for other hosts.
    web_listeners: BTreeSet<u64>,
    logins: BTreeSet<Login>,
    sessions_seen: SessionsSeen,
}

/// Returns the established and listening TCP sockets. The tables in /proc also print every closed connection of the last
/// minute, so they are read only without the module `tcp_diag`, or for another root directory.
fn open_sockets(files: &Files) -> Vec<TcpSocket> {
    if files.path("/") == Path::new("/")
        && let Ok(sockets) = diag::open_sockets()
        && !sockets.is_empty()
    {
        return sockets;
    }
    let tables = ["tcp", "tcp6"].map(|name| files.network_table(name));
    tables.iter().flat_map(|table| tcp_sockets(table)).collect()
}

fn read_local_state(files: &Files, decoys: &DecoySockets) -> LocalState {
    let mut found = BTreeSet::new();
    for interface in pnet_datalink::interfaces() {
        found.extend(interface.ips.iter().map(|net| (canonical(net.ip()), "address of this host")));
    }
    found.extend(all_gateways(files).into_iter().map(|address| (address, "default gateway")));
    for path in ["/etc/resolv.conf", "/run/systemd/resolve/resolv.conf"] {
        found.extend(nameservers(&files.read(path)).into_iter().map(|address| (address, "resolver")));
    }
    for table in ["udp", "udp6"].map(|name| files.network_table(name)) {
        for (port, why) in SERVER_PORTS {
            found.extend(udp_servers(&table, port).into_iter().map(|address| (address, why)));
        }
    }
    let logins = Logins::read(files);
    // Connections are read after the logins, so that each login's connection is among them.
    let sockets = open_sockets(files);
    let with = |state| sockets.iter().filter(move |socket| socket.state == state);
    let of_root = |state| with(state).filter(|socket| socket.user == 0).map(|socket| socket.connection);
    let listening: BTreeSet<u16> = of_root(TcpState::Listening).map(|socket| socket.local_port).collect();
    let to_root = of_root(TcpState::Established);
    let to_decoys = with(TcpState::Established).filter(|socket| decoys.contains(socket.local, socket.user));
    LocalState {
        protected: found,
        web_listeners: with(TcpState::Listening)
            .filter(|it| Ports::Web.contains(it.local.port()) && !it.local.ip().is_loopback())
            .map(|it| it.inode)
            .collect(),
        to_decoys: to_decoys.map(|socket| socket.connection).collect(),
        established: with(TcpState::Established).map(|socket| socket.connection).collect(),
        to_root: to_root.filter(|connection| listening.contains(&connection.local_port)).collect(),
        sessions_seen: logins.recognised_sessions(files, &listening),
        logins: logins.logins,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[tokio::test]
    async fn own_addresses_and_configured_ones_are_listed() {
        let mut host = Host::new(vec!["192.0.2.0/24".parse().unwrap()], vec!["198.51.100.7:7443".into()]);
        let entries = host.read().await.never_block;
        let why = |prefix: &str| {
            let prefix: Prefix = prefix.parse().unwrap();
            entries.iter().find(|entry| entry.prefix == prefix).map(|entry| entry.why.as_str())
        };
        assert_eq!(why("192.0.2.0/24"), Some("never_block in this host's configuration"));
        assert_eq!(why("198.51.100.7"), Some("coordinator"));
        assert_eq!(why("127.0.0.1"), Some("address of this host"));
        let again = host.read().await.never_block;
        assert_eq!(entries.len(), again.len());
    }

    #[tokio::test]
    async fn a_coordinator_that_the_cluster_replaced_is_no_longer_listed() {
        let known = KnownCoordinators::default();
        let mut host = Host::new(Vec::new(), Vec::new()).with_known_coordinators(known.clone());
        for address in ["198.51.100.8", "198.51.100.9"] {
            known.remember(&[format!("{address}:7443")]);
            let entries = host.read().await.never_block;
            let coordinators = entries.iter().filter(|entry| entry.why == "coordinator");
            let listed: Vec<Prefix> = coordinators.map(|entry| entry.prefix).collect();
            assert_eq!(listed, [Prefix::host(address.parse().unwrap())]);
        }
    }

    #[tokio::test]
    async fn servers_and_sessions_are_found_in_the_hosts_files() {
        let root = tempfile::tempdir().unwrap();
        let zero = "0".repeat(32);
        let udp = " 1: 0100000A:9C40 3C02000A:007B 01 00000000:00000000 00:00000000 00000000 101 0 1 2 0 0";
        let [listening, session, guessing] = [
            "00000000:0016 00000000:0000 0A",
            "0100000A:0016 0700000A:D431 01",
            "0100000A:0016 0800000A:D431 01",
        ]
        .map(|ends| format!(" 0: {ends} 00000000:00000000 00:00000000 00000000 0 0 1 2 0 0"));
        let route =
            format!("{zero} 00 {zero} 00 fe80{}1 00000400 00000001 00000000 00000003 eth0", "0".repeat(27));
        for (path, text) in [
            ("proc/thread-self/net/route", "header\neth0 00000000 0100000A 0003 0 0 0 00000000 0 0 0\n"),
            ("proc/thread-self/net/ipv6_route", &route),
            ("proc/thread-self/net/tcp", &format!("header\n{listening}\n{session}\n{guessing}\n")),
            ("run/systemd/sessions/4", "STATE=active\nREMOTE=1\nREMOTE_HOST=10.0.0.7\nSERVICE=sshd\n"),
            ("proc/thread-self/net/udp", &format!("header\n{udp}\n")),
            ("etc/resolv.conf", "nameserver 10.0.0.53\n"),
            ("etc/chrony/chrony.conf", "pool localhost iburst\nserver 10.0.1.1\n"),
            ("etc/chrony/sources.d/site.sources", "server 10.0.1.2\n"),
            ("etc/ntpsec/ntp.conf", "peer 10.0.1.3\n"),
            ("etc/systemd/timesyncd.conf", "[Time]\n#FallbackNTP=10.0.1.5\n"),
            ("etc/systemd/timesyncd.conf.d/site.conf", "[Time]\nNTP=10.0.1.4\n"),
            ("run/systemd/timesync/synchronized", ""),
            ("run/systemd/netif/leases/2", "SERVER_ADDRESS=10.0.3.1\nNTP=10.0.1.6\n"),
            ("var/lib/dhcp/dhclient.leases", "lease {\n option dhcp-server-identifier 10.0.3.2;\n}\n"),
            ("var/lib/NetworkManager/internal-1-eth0.lease", "SERVER_ADDRESS=10.0.3.3\n"),
            ("etc/kubernetes/kubelet.conf", "server: https://10.0.4.1:6443\n"),
            ("etc/ntp.conf", "server torn.\0\u{1}\n\u{fffd}"),
        ] {
            let path = root.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        let mut host = Host::new(Vec::new(), Vec::new());
        host.files = Files::with_root(root.path());
        host.kubernetes_host = Some("10.0.4.2".to_owned());
        let HostView { never_block: entries, management_peers, sessions_seen, .. } = host.read().await;
        assert_eq!(sessions_seen, SessionsSeen::All);
        assert_eq!(management_peers, BTreeSet::from(["10.0.0.7:54321".parse().unwrap()]), "the SSH session");
        let mut found: Vec<_> = entries
            .iter()
            .filter(|entry| entry.why != "address of this host" && !entry.why.ends_with("localhost"))
            .map(|entry| (entry.prefix.to_string().trim_end_matches("/32").to_owned(), entry.why.as_str()))
            .collect();
        found.sort_unstable();
        let (ntp, dhcp, api) = ("time server (NTP)", "DHCP server", "Kubernetes API server");
        let expected = [
            ("10.0.0.1", "default gateway"),
            ("10.0.0.53", "resolver"),
            ("10.0.0.7", "a user is logged in by SSH from this address"),
            ("10.0.1.1", ntp),
            ("10.0.1.2", ntp),
            ("10.0.1.3", ntp),
            ("10.0.1.4", ntp),
            ("10.0.1.5", ntp),
            ("10.0.1.6", ntp),
            ("10.0.2.60", ntp),
            ("10.0.3.1", dhcp),
            ("10.0.3.2", dhcp),
            ("10.0.3.3", dhcp),
            ("10.0.4.1", api),
            ("10.0.4.2", api),
            ("fe80::1", "default gateway"),
        ];
        let found: Vec<_> =
            found.iter().map(|(prefix, why)| (prefix.trim_end_matches("/128"), *why)).collect();
        assert_eq!(found, expected);
    }
}
