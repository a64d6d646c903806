//! Simulates the network between the nodes of a test. Each direction between two nodes can be cut, slow or lossy on its
//! own.

use super::PeerDialer;
use bytes::BytesMut;
use netguard_core::shard::NodeId;
use std::{
    collections::BTreeMap,
    net::SocketAddr,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};
use tokio::{
    io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _},
    net::{TcpListener, TcpStream},
    runtime::Handle,
    sync::{mpsc, watch},
    time::{Instant, sleep_until},
};
use tonic::transport::Channel;

/// The shortest time after which Linux' TCP retransmits lost data.
const RETRANSMIT_DELAY: Duration = Duration::from_millis(200);
/// Largest number of chunks in flight in one direction of a connection.
const MAX_IN_FLIGHT: usize = 1_024;
/// Largest size of a chunk.
const CHUNK_BYTES: usize = 16 << 10;

/// The faults of one direction between two nodes, for requests and responses alike.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct LinkFaults {
    /// Nothing arrives. As with TCP, what was sent arrives after the link is restored, if the connection still exists.
    pub(crate) cut: bool,
    pub(crate) delay: Duration,
    /// Percentage of chunks that are lost the first time they are sent.
    pub(crate) lost_percent: u8,
}

type Faults = BTreeMap<(NodeId, NodeId), LinkFaults>;

/// All nodes of a test and the links between them. Clones are handles to the same network. Nodes connect through
/// [`Self::dialer`] to the addresses in the member list, which [`Self::register`] maps to sockets.
#[derive(Debug, Clone)]
pub struct TestNetwork {
    faults: watch::Sender<Faults>,
    nodes: Arc<Mutex<BTreeMap<String, (NodeId, SocketAddr)>>>,
    /// The runtime outlives the nodes, which may have their own.
    runtime: Handle,
}

impl TestNetwork {
    /// Creates a network without faults. Must be called in a runtime that lasts as long as the test.
    #[expect(clippy::new_without_default, reason = "it needs a runtime")]
    pub fn new() -> Self {
        Self { faults: watch::Sender::default(), nodes: Arc::default(), runtime: Handle::current() }
    }

    /// Maps `address` to `node`, which listens on `socket`.
    pub fn register(&self, address: &str, node: NodeId, socket: SocketAddr) {
        self.nodes().insert(address.to_owned(), (node, socket));
    }

    /// Returns a dialer for the node `from` that connects through this network.
    pub fn dialer(&self, from: NodeId, inner: Arc<dyn PeerDialer>) -> Arc<dyn PeerDialer> {
        Arc::new(TestDialer { network: self.clone(), from, inner })
    }

    pub(crate) fn set_faults(&self, from: NodeId, to: NodeId, faults: LinkFaults) {
        self.faults.send_modify(|all| _ = all.insert((from, to), faults));
    }

    /// Blocks everything that `from` sends to `to`, requests and responses alike.
    pub(crate) fn block(&self, from: NodeId, to: NodeId) {
        self.set_faults(from, to, LinkFaults { cut: true, ..LinkFaults::default() });
    }

    /// Cuts a node off from all others, in both directions.
    pub fn isolate(&self, node: NodeId) {
        let others: Vec<NodeId> = self.nodes().values().map(|(other, _)| *other).collect();
        for other in others.into_iter().filter(|other| *other != node) {
            self.block(node, other);
            self.block(other, node);
        }
    }

    /// Removes all faults.
    pub fn clear_faults(&self) {
        self.faults.send_modify(Faults::clear);
    }

    fn nodes(&self) -> MutexGuard<'_, BTreeMap<String, (NodeId, SocketAddr)>> {
        self.nodes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Opens a socket through which `from` reaches `address`, and returns where it listens.
    fn relay(&self, from: NodeId, address: &str) -> std::io::Result<SocketAddr> {
        let listener = std::net::TcpListener::bind("127.0.0.1:0")?;
        listener.set_nonblocking(true)?;
        let local = listener.local_addr()?;
        let (network, address) = (self.clone(), address.to_owned());
        self.runtime.spawn(async move {
            let Ok(listener) = TcpListener::from_std(listener) else { return };
            while let Ok((client, _)) = listener.accept().await {
                tokio::spawn(network.clone().connect(from, address.clone(), client));
            }
        });
        Ok(local)
    }

    async fn connect(self, from: NodeId, address: String, client: TcpStream) {
        let mut faults = self.faults.subscribe();
        let Some((to, socket)) = self.nodes().get(&address).copied() else { return };
        let is_up = |faults: &Faults| {
            ![(from, to), (to, from)].iter().any(|direction| faults_of(faults, *direction).cut)
        };
        if faults.wait_for(is_up).await.is_err() {
            return;
        }
        let Ok(server) = TcpStream::connect(socket).await else { return };
        let _ = (client.set_nodelay(true), server.set_nodelay(true));
        let ((client_in, client_out), (server_in, server_out)) = (client.into_split(), server.into_split());
        tokio::join!(
            forward(client_in, server_out, (from, to), self.faults.subscribe()),
            forward(server_in, client_out, (to, from), faults)
        );
    }
}

fn faults_of(faults: &Faults, direction: (NodeId, NodeId)) -> LinkFaults {
    faults.get(&direction).copied().unwrap_or_default()
}

/// Forwards one direction of a connection until either end closes it.
async fn forward(
    mut from: impl AsyncRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
    direction: (NodeId, NodeId),
    mut faults: watch::Receiver<Faults>,
) {
    let (sent, mut in_flight) = mpsc::channel(MAX_IN_FLIGHT);
    let current = faults.clone();
    let send = async move {
        loop {
            let mut chunk = BytesMut::with_capacity(CHUNK_BYTES);
            if !matches!(from.read_buf(&mut chunk).await, Ok(bytes) if bytes > 0) {
                return;
            }
            let LinkFaults { delay, lost_percent, .. } = faults_of(&current.borrow(), direction);
            let lost = rand::random_range(0..100) < lost_percent;
            let due = Instant::now() + delay + if lost { RETRANSMIT_DELAY } else { Duration::ZERO };
            if sent.send((due, chunk)).await.is_err() {
                return;
            }
        }
    };
    let arrive = async move {
        while let Some((due, chunk)) = in_flight.recv().await {
            sleep_until(due).await;
            let is_up = faults.wait_for(|faults| !faults_of(faults, direction).cut).await.is_ok();
            if !is_up || to.write_all(&chunk).await.is_err() {
                return;
            }
        }
        let _ = to.shutdown().await;
    };
    tokio::join!(send, arrive);
}

#[derive(Debug)]
struct TestDialer {
    network: TestNetwork,
    from: NodeId,
    inner: Arc<dyn PeerDialer>,
}

impl PeerDialer for TestDialer {
    fn dial(&self, node: NodeId, address: &str) -> anyhow::Result<Channel> {
        self.inner.dial(node, &self.network.relay(self.from, address)?.to_string())
    }
}
