//! Lines of pods, checked against real connections that a node forwards to them.

use super::scene::{ATTACKER, CUSTOMER, LISTED_PROXY, Scene, blocked, decide, requests};
use crate::logs::{
    Author, Log, NewLog,
    containers::Container,
    pod_sources::PodSources,
    statuses::{describe, unlisted_proxy_of_pod},
};
use netguard_core::{
    exposed::{ExposedService, ExposedServices},
    time::Timestamp,
};
use netguard_detect::logs::AccessFormat;
use netguard_evidence::now;
use netguard_testkit::{
    network::{LinkEnd, Network, inside, ip, run},
    requirements::has_root,
};
use socket2::{Domain, Socket, Type};
use std::{
    net::{SocketAddr, TcpListener},
    sync::Arc,
    time::Duration,
};

const ATTACK: &str = "file=../../../../etc/passwd";
const BALANCER: &str = "172.31.0.5";
const IPV6_ATTACKER: &str = "2001:db8:7::7";
/// Port 3000N leads to pod N, and port 993 to the first.
const SERVICES: &str = "table inet services { chain ports { type nat hook prerouting priority -100; \
    tcp dport 30001 dnat ip to 10.244.1.2:443; tcp dport 30001 dnat ip6 to [fd00:1::2]:443; \
    tcp dport 993 dnat ip to 10.244.1.2:443; tcp dport 30002 dnat ip to 10.244.2.2:443; }; }";

/// A node with two pods.
struct Node {
    scene: Scene,
    outside: String,
    _listeners: [TcpListener; 2],
    _network: Network,
}

impl Node {
    fn new() -> Option<Self> {
        has_root().then_some(())?;
        let (mut network, scene) = (Network::default(), Scene::new());
        let (node, outside) = (network.add_host("node"), network.add_host("outside"));
        let clients = [ATTACKER, CUSTOMER, BALANCER, IPV6_ATTACKER, "192.0.2.10/24", "2001:db8::10/64"];
        network.connect([
            LinkEnd { namespace: &node, interface: "eth0", addresses: &["192.0.2.1/24", "2001:db8::1/64"] },
            LinkEnd { namespace: &outside, interface: "eth0", addresses: &clients },
        ]);
        ip(&node, "route add default via 192.0.2.10\nroute add ::/0 via 2001:db8::10");
        let listeners = [1, 2].map(|number| {
            let pod = network.add_host("pod");
            let [gateway, own] = [1, 2]
                .map(|host| [format!("10.244.{number}.{host}/24"), format!("fd00:{number}::{host}/64")]);
            network.connect([
                LinkEnd {
                    namespace: &node,
                    interface: &format!("veth{number}"),
                    addresses: &[&gateway[0], &gateway[1]],
                },
                LinkEnd { namespace: &pod, interface: "eth0", addresses: &[&own[0], &own[1]] },
            ]);
            ip(
                &pod,
                &format!("route add default via 10.244.{number}.1\nroute add ::/0 via fd00:{number}::1"),
            );
            inside(&pod, || TcpListener::bind("[::]:443").unwrap())
        });
        let service = ExposedService::balanced("shop/site", &[], &[(443, 30_001), (8443, 30_002)]);
        scene.witness.set_exposed(ExposedServices::new(vec![service]));
        let clients = &scene.witness.containers;
        inside(&node, || {
            for family in ["ipv4", "ipv6"] {
                std::fs::write(format!("/proc/sys/net/{family}/conf/all/forwarding"), "1").unwrap();
            }
            run(&["nft", SERVICES]);
            clients.open(Timestamp::from_secs(1)).unwrap();
            clients.set_watched(&["eth0".to_owned()]);
        });
        Some(Self { scene, outside, _listeners: listeners, _network: network })
    }

    /// Returns the sources of a log after packets have had their time.
    fn sources(&self, log: &Log) -> PodSources {
        let mut sources = log.pod_sources();
        let later = sources.request_at.unwrap().saturating_add(Duration::from_secs(1));
        sources.settle(&self.scene.witness, later);
        sources
    }

    fn connect(&self, client: &str, pod: u16) {
        self.connect_to_port(client, 30_000 + pod);
    }

    fn connect_to_port(&self, client: &str, port: u16) {
        let from = SocketAddr::new(client.parse().unwrap(), 0);
        let node = if from.is_ipv4() { "192.0.2.1" } else { "2001:db8::1" };
        inside(&self.outside, || {
            let socket = Socket::new(Domain::for_address(from), Type::STREAM, None).unwrap();
            socket.bind(&from.into()).unwrap();
            socket.connect(&SocketAddr::new(node.parse().unwrap(), port).into()).unwrap();
        });
        self.scene.connect(client, 40_000, port);
    }

    fn log(&self, container: Container) -> Arc<Log> {
        let format = self.scene.log("/format", "nginx").format().clone();
        let log = self
            .scene
            .sink
            .register_container(NewLog { name: "/0.log", program: "nginx", format }, container);
        log.set_open();
        log
    }

    fn print_attacks(&mut self, container: Container, source: &str, header: &str) {
        self.scene.judge(&self.log(container), &Author::Service, &requests(source, ATTACK, header));
    }

    fn remedies(&self) -> String {
        describe(self.scene.logs.reports()).into_iter().map(|status| status.remedy).collect()
    }
}

fn pod(number: u8) -> Container {
    let addresses = [format!("10.244.{number}.2"), format!("fd00:{number}::2")];
    let addresses = addresses.iter().map(|address| address.parse().unwrap()).collect();
    Container { workload: "shop/web".into(), is_pod: true, addresses, ..Container::default() }
}

#[test]
fn the_client_of_a_pod_is_blocked_for_its_attacks() {
    let Some(mut node) = Node::new() else { return };
    for attacker in [ATTACKER, IPV6_ATTACKER] {
        node.connect(attacker, 1);
        node.print_attacks(pod(1), attacker, "-");
        let records = node.scene.records();
        let decisions = decide(&records);
        assert!(decisions == blocked(attacker) || decisions == blocked("2001:db8:7::"), "{decisions:?}");
        assert!(format!("{records:?}").contains(r#"workload: "shop/web""#));
    }
    assert_eq!(describe(node.scene.logs.reports())[0].log, "pods/shop/web");
}

#[test]
fn made_up_lines_about_clients_of_another_pod_or_of_the_node_are_no_evidence() {
    let Some(mut node) = Node::new() else { return };
    node.connect(CUSTOMER, 1);
    node.connect(LISTED_PROXY, 1);
    node.scene.connect(ATTACKER, 40_000, 443);
    for victim in [CUSTOMER, ATTACKER, "203.0.113.99"] {
        node.print_attacks(pod(2), victim, "-");
    }
    assert_eq!(node.remedies(), "");
    node.print_attacks(pod(2), LISTED_PROXY, CUSTOMER);
    node.print_attacks(Container { addresses: Vec::new(), ..pod(2) }, CUSTOMER, "-");
    // This pod has inherited the address of the first.
    node.print_attacks(Container { started: now(), ..pod(1) }, CUSTOMER, "-");
    assert_eq!(node.scene.records(), []);
}

#[test]
fn a_connection_that_came_through_no_watched_interface_proves_nothing() {
    let Some(mut node) = Node::new() else { return };
    node.scene.witness.containers.set_watched(&[]);
    node.connect(CUSTOMER, 2);
    node.print_attacks(pod(2), CUSTOMER, "-");
    assert_eq!(node.scene.records(), []);
}

#[test]
fn a_balancer_is_not_blocked_and_is_left_to_the_coordinators() {
    let Some(mut node) = Node::new() else { return };
    node.connect(BALANCER, 1);
    node.print_attacks(pod(1), BALANCER, "-");
    assert_eq!((node.scene.records(), node.remedies()), (vec![], String::new()));
    assert_eq!(unlisted_proxy_of_pod(&node.scene.logs.reports()[0]), BALANCER.parse().ok());
}

#[test]
fn a_line_from_before_the_start_does_not_show_that_a_proxy_names_clients() {
    let Some(mut node) = Node::new() else { return };
    let log = node.log(pod(1));
    node.connect(LISTED_PROXY, 1);

    node.scene.judge_at(
        &log,
        &Author::Service,
        &requests("203.0.113.99", "page=2", "-"),
        Timestamp::default(),
    );

    assert_eq!(node.sources(&log).proxied_at, None);
}

#[test]
fn a_client_that_keeps_its_connection_from_before_the_start_is_not_one_of_a_proxy() {
    let Some(mut node) = Node::new() else { return };
    let log = node.log(pod(1));
    node.connect(LISTED_PROXY, 1);

    node.scene.judge(&log, &Author::Service, &requests("203.0.113.99", "page=2", "-"));
    let sources = log.pod_sources();
    assert!(sources.proxied_at.is_none() && node.sources(&log).proxied_at.is_some());
    let ends = ["192.0.2.1", "203.0.113.99"].map(|end| end.parse().unwrap());
    node.scene.witness.on_earlier_connection(ends, sources.request_at.unwrap());

    assert_eq!(node.sources(&log).proxied_at, None);
}

#[test]
fn ordinary_requests_show_what_the_sources_of_a_pod_are() {
    let Some(mut node) = Node::new() else { return };
    let log = node.log(pod(1));
    assert_eq!(describe(node.scene.logs.reports())[0].log, "pods/shop/web (no request yet)");
    let mut sources_after = |peer: &str, source: &str| {
        node.connect(peer, 1);
        node.scene.judge(&log, &Author::Service, &requests(source, "page=2", "-"));
        let sources = node.sources(&log);
        let sorts = [sources.inside_at, sources.proxy_at, sources.proxied_at].map(|at| at.is_some());
        (Vec::from_iter(sources.client_ports), sorts)
    };

    assert_eq!(sources_after(BALANCER, "203.0.113.99"), (vec![], [false; 3]), "it has never connected");
    assert_eq!(sources_after(BALANCER, BALANCER), (vec![], [true, false, false]));
    assert_eq!(sources_after(CUSTOMER, CUSTOMER), (vec![30_001], [true, false, false]));
    assert_eq!(sources_after(LISTED_PROXY, LISTED_PROXY), (vec![30_001], [true, true, false]));
    assert_eq!(sources_after(LISTED_PROXY, "203.0.113.99"), (vec![30_001], [true; 3]));
}

#[test]
fn only_a_trusted_pod_may_name_the_clients_of_a_listed_proxy() {
    let Some(mut node) = Node::new() else { return };
    node.connect(LISTED_PROXY, 1);
    node.print_attacks(pod(1), LISTED_PROXY, ATTACKER);
    assert_eq!(
        (node.scene.records(), node.remedies().as_str()),
        (
            vec![],
            "list the workload under `logs.trusted_workloads` if it is your own, and never if it is a tenant's"
        )
    );
    node.print_attacks(Container { is_trusted: true, ..pod(1) }, LISTED_PROXY, ATTACKER);
    assert_eq!(node.scene.decisions(), blocked(ATTACKER));
}

#[test]
fn lines_that_a_client_can_have_written_block_nobody() {
    let mut scene = Scene::new();
    let log =
        scene.sink.register(NewLog { name: "/a.log", program: "traefik", format: AccessFormat::default() });
    log.set_open();
    let time = netguard_core::time::access_log_time(now());
    let line = |page| {
        format!(r#"{CUSTOMER} - - [{time}] "GET /{page}?{ATTACK} HTTP/1.1" 404 19 "-" "-" 1 "-" "-" 0ms"#)
    };
    scene.judge(&log, &Author::Service, &('a'..='h').map(|page| (0, line(page))).collect::<Vec<_>>());
    assert_eq!(scene.decisions(), []);
    assert!(describe(scene.logs.reports())[0].why.contains("clients can write whole lines"));
}

/// Returns refusals of ten mailboxes, whose names contain the address of a customer.
fn refused_mailboxes(source: &str) -> Vec<(u32, String)> {
    let refusal = "imap-login: Info: Disconnected (auth failed, 1 attempts)";
    ('a'..='j').map(|name| (1, format!("{refusal}: user=<{name}{CUSTOMER}>, rip={source}"))).collect()
}

#[test]
fn a_mail_server_in_a_container_has_only_its_own_clients_blocked() {
    let Some(mut node) = Node::new() else { return };
    let new = NewLog { name: "/0.log", program: "dovecot", format: AccessFormat::default() };
    let log = node.scene.sink.register_container(new, Container { is_pod: false, ..pod(1) });
    for (source, port) in [(ATTACKER, 993), (CUSTOMER, 30_002)] {
        node.connect_to_port(source, port);
        node.scene.judge(&log, &Author::Service, &refused_mailboxes(source));
    }
    assert_eq!(node.scene.decisions(), blocked(ATTACKER));
}

#[test]
fn logins_other_than_http_count_only_in_a_trusted_pod() {
    for is_trusted in [false, true] {
        let Some(mut node) = Node::new() else { return };
        node.connect_to_port(ATTACKER, 993);
        let new = NewLog { name: "/0.log", program: "dovecot", format: AccessFormat::default() };
        let log = node.scene.sink.register_container(new, Container { is_trusted, ..pod(1) });
        log.set_open();
        node.scene.judge(&log, &Author::Service, &refused_mailboxes(ATTACKER));
        assert_eq!(node.scene.decisions() == blocked(ATTACKER), is_trusted);
        assert_eq!(node.remedies().contains("logs.trusted_workloads"), !is_trusted);
    }
}

#[test]
fn a_tenant_cannot_close_a_port_of_the_node_or_of_another_namespace() {
    for (workload, port) in [("shop/web", 993), ("tenant/web", 30_001)] {
        for is_trusted in [false, true] {
            let Some(mut node) = Node::new() else { return };
            node.connect_to_port(CUSTOMER, port);
            node.print_attacks(Container { workload: workload.into(), is_trusted, ..pod(1) }, CUSTOMER, "-");
            assert_eq!(node.scene.records().is_empty(), !is_trusted, "{workload} at {port}");
            assert_eq!(node.remedies().contains("logs.trusted_workloads"), !is_trusted);
        }
    }
}

#[test]
fn a_connection_through_a_load_balancer_counts_at_its_node_port() {
    let Some(node) = Node::new() else { return };
    let witness = &node.scene.witness;
    let service = ExposedService::balanced("shop/site", &["192.0.2.1".parse().unwrap()], &[(30_001, 31_443)]);
    witness.set_exposed(ExposedServices::new(vec![service]));
    node.connect(ATTACKER, 1);
    witness.containers.update(now());
    let client = crate::logs::witness::Peer::Client(ATTACKER.parse().unwrap());
    assert_eq!(witness.containers.port_of(&pod(1), client, now()), Some(31_443));
}
