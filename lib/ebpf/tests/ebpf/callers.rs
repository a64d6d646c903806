//! The owners of short calls.

use crate::host::{RIGHTS, with_only};
use netguard_ebpf::{Callers, Watched};
use netguard_testkit::{
    network::{Network, inside, ip},
    requirements::has_root,
};
use std::{
    iter,
    net::{SocketAddr, TcpStream, UdpSocket},
    path::Path,
};

#[test]
fn a_refused_connection_a_datagram_and_a_query_are_reported_once_and_other_peers_never() {
    if !has_root() {
        return;
    }
    let roots = ["/sys/fs/cgroup", "/sys/fs/cgroup/unified"].map(Path::new);
    let root = roots.into_iter().find(|root| root.join("cgroup.controllers").exists()).unwrap();
    let mut callers = with_only(RIGHTS, || Callers::attach(root)).unwrap();
    let peers: [SocketAddr; 2] = ["127.0.83.1:83", "[2001:db8::83]:83"].map(|peer| peer.parse().unwrap());
    callers
        .watch(&Watched { addresses: peers.map(|it| it.ip()).into(), queries: true, all_peers: false })
        .unwrap();
    let mut network = Network::default();
    let namespace = network.add_host("callers");
    ip(&namespace, "link set lo up\naddress add 2001:db8::83 dev lo nodad");
    inside(&namespace, || {
        let socket = UdpSocket::bind("[::]:0").unwrap();
        for peer in peers.into_iter().chain("127.0.83.2:83".parse()) {
            TcpStream::connect(peer).unwrap_err();
            (0..2).for_each(|_| assert_eq!(socket.send_to(b"", peer).unwrap(), 0));
        }
        socket.send_to(b"twelve bytes\x01A\x07callers\0", "127.0.0.1:53").unwrap();
    });
    // Other tests send queries too.
    let own =
        iter::from_fn(|| callers.next_call()).filter(|it| it.peer.port() == 83 || it.queried == "a.callers");
    let found: Vec<_> = own.map(|call| (call.peer, call.user, call.process != 0)).collect();
    let called = [peers[0], peers[0], peers[1], peers[1], "127.0.0.1:53".parse().unwrap()];
    assert_eq!(found, called.map(|peer| (peer, 0, true)));
}
