//! Tests with packets over loopback, where our rules only apply to the responder's own probe source.

use super::{apply_desired, block_at, now, seconds_from_now};
use crate::{
    backend::Backend,
    enforcer::{ProbeResult, send_probes},
    probe::{SOURCE4, SOURCES, element_for},
};
use netguard_core::plan::{Action, Desired};
use std::{collections::BTreeSet, net::Ipv4Addr, time::Duration};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpListener, TcpSocket, TcpStream},
    time::timeout,
};

/// After this time without a packet, none is expected any more.
const NO_PACKET_AFTER: Duration = Duration::from_millis(400);
/// Time within which TCP repeats lost data.
const RETRANSMISSION_TIME: Duration = Duration::from_secs(10);

/// Checks that a probe is dropped and counted if the backend has rules in a kernel, and that it leaves no
/// elements behind.
pub(super) async fn drops_probes(backend: &mut impl Backend) {
    apply_desired(backend, &Desired::default()).await;
    match backend.probes_stopped().await.unwrap() {
        Some(before) => {
            assert_eq!(send_probes(backend, now()).await, ProbeResult::Dropped);
            let after = backend.probes_stopped().await.unwrap().unwrap();
            assert_eq!((after[0] - before[0], after[1] - before[1]), (1, 1), "one of each IP version");
        }
        None => assert!(matches!(send_probes(backend, now()).await, ProbeResult::Unknown(_))),
    }
    assert!(!backend.changed_by_others().await, "a probe is not a change by another program");
    let held = backend.read(&SOURCES.map(element_for).into(), now()).await.unwrap();
    assert!(held.is_empty(), "{held:?}");
}

/// Checks that a block ends open connections except those that manage the host, and that it refuses new ones.
pub(super) async fn keeps_management_connections_open(backend: &mut impl Backend) {
    if backend.probes_stopped().await.unwrap().is_none() {
        // The in-memory backend drops no packets.
        return;
    }
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
    let mut admin = connect(&listener, RETRANSMISSION_TIME).await.expect("nothing is blocked yet");
    let (mut here, end) = listener.accept().await.unwrap();
    assert!(receives(&mut admin, &mut here, 1, RETRANSMISSION_TIME).await);

    let element = element_for(SOURCE4.into());
    backend.apply(&[Action::Add { element, expires_at: seconds_from_now(100) }], now()).await.unwrap();
    assert!(!receives(&mut admin, &mut here, 2, NO_PACKET_AFTER).await, "the block ends open connections");
    backend.keep_open(&BTreeSet::from([end, "[fd77::1]:22".parse().unwrap()])).await.unwrap();
    assert!(
        receives(&mut admin, &mut here, 3, RETRANSMISSION_TIME).await,
        "management connections stay open"
    );
    assert!(connect(&listener, NO_PACKET_AFTER).await.is_none(), "new connections are refused");
    assert_eq!(backend.survey(now()).await.unwrap().repaired, [""; 0]);
    assert!(receives(&mut admin, &mut here, 4, RETRANSMISSION_TIME).await);

    backend.keep_open(&BTreeSet::new()).await.unwrap();
    assert!(
        !receives(&mut admin, &mut here, 5, NO_PACKET_AFTER).await,
        "it is no management connection any more"
    );
    backend.apply(&[Action::Remove { element }], now()).await.unwrap();
}

/// Checks that a scoped block closes its port, leaves others open, and ends.
pub(super) async fn closes_only_the_ports_of_a_scoped_block(backend: &mut impl Backend) {
    if backend.probes_stopped().await.unwrap().is_none() {
        return;
    }
    let closed = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
    let open = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
    let element = block_at(&SOURCE4.to_string(), &closed.local_addr().unwrap().port().to_string());
    backend.apply(&[Action::Add { element, expires_at: seconds_from_now(100) }], now()).await.unwrap();
    assert!(connect(&closed, NO_PACKET_AFTER).await.is_none(), "its port is closed");
    assert!(connect(&open, RETRANSMISSION_TIME).await.is_some(), "other ports are open");
    backend.apply(&[Action::Remove { element }], now()).await.unwrap();
    assert!(connect(&closed, RETRANSMISSION_TIME).await.is_some(), "the block has ended");
}

/// Returns a connection from the probe source, or `None` if none was made within `patience`.
async fn connect(listener: &TcpListener, patience: Duration) -> Option<TcpStream> {
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind((SOURCE4, 0).into()).unwrap();
    timeout(patience, socket.connect(listener.local_addr().unwrap())).await.ok()?.ok()
}

/// Whether a byte that one end sends arrives at the other end within `patience`. `mark` differs in each call,
/// since TCP delivers lost bytes later.
async fn receives(there: &mut TcpStream, here: &mut TcpStream, mark: u8, patience: Duration) -> bool {
    there.write_all(&[mark]).await.unwrap();
    let received = async {
        let mut buffer = [0; 64];
        loop {
            let length = here.read(&mut buffer).await.unwrap();
            assert!(length > 0, "the connection was closed");
            if buffer[..length].contains(&mark) {
                return;
            }
        }
    };
    timeout(patience, received).await.is_ok()
}
