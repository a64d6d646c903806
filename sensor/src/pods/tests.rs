//! A node with a pod and a neighbour, in network namespaces.

use super::*;
use netguard_core::net::Protocol;
use netguard_detect::packet::FiveTuple;
use netguard_testkit::{
    network::{LinkEnd, Network, inside, ip},
    requirements::has_root,
};
use std::net::TcpStream;

const DEADLINE: Duration = Duration::from_secs(60);

fn address(text: &str) -> IpAddr {
    text.parse().unwrap()
}

fn try_ports(namespace: &str, host: &str, ports: std::ops::Range<u16>) {
    inside(namespace, || ports.for_each(|port| drop(TcpStream::connect((address(host), port)))));
}

#[test]
fn the_scan_of_a_pod_is_captured_and_that_of_its_node_or_a_neighbour_is_not() {
    if !has_root() {
        return;
    }
    let mut network = Network::default();
    let [node, pod, neighbour] = ["node", "pod", "neighbour"].map(|name| network.add_host(name));
    network.connect([
        LinkEnd { namespace: &node, interface: "eth0", addresses: &["192.0.2.11/24"] },
        LinkEnd { namespace: &neighbour, interface: "eth0", addresses: &["192.0.2.12/24"] },
    ]);
    network.connect([
        LinkEnd { namespace: &node, interface: "veth7", addresses: &["10.244.1.1/24"] },
        LinkEnd { namespace: &pod, interface: "eth0", addresses: &["10.244.1.7/24"] },
    ]);
    ip(&pod, "route add default via 10.244.1.1");
    let monitored = MonitoredAddresses {
        addresses: [address("192.0.2.11")].into(),
        networks: vec!["192.0.2.0/24".parse().unwrap()],
    };
    let (_watched, watched) =
        watch::channel(WatchedInterfaces { interfaces: vec!["eth0".into()], monitored });
    let (root, traffic) = (tempfile::tempdir().unwrap(), Arc::<PodTraffic>::default());
    let (updates, mut received) = mpsc::channel(8);
    let task = PodWatch {
        traffic: traffic.clone(),
        sockets: PacketSockets::default(),
        root: root.path().to_owned(),
        watched,
        updates,
        dropped: DropCounters::unregistered(),
    };
    let story = async {
        tokio::spawn(task.run(watch::channel(true).1));
        assert_eq!(received.recv().await.unwrap().conditions, [""; 0]);
        try_ports(&neighbour, "192.0.2.11", 3_000..3_020);
        try_ports(&node, "10.244.1.7", 4_000..4_020);
        try_ports(&pod, "192.0.2.11", 2_040..2_060);
        received.recv().await.unwrap().records
    };
    let records = inside(&node, || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(async { tokio::time::timeout(DEADLINE, story).await.unwrap() })
    });

    let found: Vec<_> = records.iter().map(|it| (it.subject.to_string(), it.signs[0].text.clone())).collect();
    assert_eq!(found, [("10.244.1.7".to_owned(), "scanned 15 or more ports of 192.0.2.11".to_owned())]);
    let is_of_pod = |destination_port| {
        let node = address("192.0.2.11");
        let flow = FiveTuple {
            source: node,
            destination: node,
            protocol: Protocol::TCP,
            source_port: 1,
            destination_port,
        };
        traffic.is_of_pod(&flow, records[0].last_packet)
    };
    assert_eq!([2_040, 3_000].map(is_of_pod), [true, false]);
}
