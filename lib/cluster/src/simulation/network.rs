//! The network between simulated machines. It delays, loses and repeats messages, and each direction between two
//! machines can be cut.

use super::{connection::Connection, mix, time};
use crate::raft::PeerDialer;
use hyper_util::rt::TokioIo;
use netguard_core::shard::NodeId;
use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};
use tokio::{io::DuplexStream, sync::mpsc, time::sleep};
use tonic::transport::{Channel, Endpoint, Uri};

/// Number of bytes in flight in each direction of a connection.
const CONNECTION_BYTES: usize = 256 << 10;
/// Largest number of connections that a machine has not accepted yet.
const MAX_WAITING: usize = 64;
/// Interval between attempts to connect through a cut link.
const CONNECT_INTERVAL: Duration = Duration::from_millis(100);
/// Time after which a lost message is sent again, like a TCP retransmission.
const RETRANSMIT_DELAY: Duration = Duration::from_millis(200);

/// Delay and loss of messages on all links.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Noise {
    /// Maximum random delay of a message. It also reorders messages.
    pub max_delay: Duration,
    pub lost_percent: u8,
    pub repeated_percent: u8,
}

/// Counters of the network.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct NetworkCounters {
    pub messages: u64,
    pub lost: u64,
    pub repeated: u64,
    /// Number of messages that were dropped on cut links.
    pub stopped: u64,
}

/// All machines, and the links between them. Clones are handles to the same network.
#[derive(Debug, Clone, Default)]
pub struct Network(Arc<Mutex<NetworkState>>);

#[derive(Debug, Default)]
struct NetworkState {
    noise: Noise,
    cuts: BTreeSet<(NodeId, NodeId)>,
    listeners: BTreeMap<String, Listener>,
    counters: NetworkCounters,
    digest: u64,
    wrong_answer: Option<(NodeId, NodeId)>,
}

#[derive(Debug, Clone)]
struct Listener {
    node: NodeId,
    connections: mpsc::Sender<io::Result<Connection>>,
}

impl Network {
    fn state(&self) -> MutexGuard<'_, NetworkState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn set_noise(&self, noise: Noise) {
        self.state().noise = noise;
    }

    /// Stops everything that `from` sends to `to`.
    pub fn cut(&self, from: NodeId, to: NodeId) {
        self.state().cuts.insert((from, to));
    }

    /// Restores all links.
    pub fn restore_links(&self) {
        self.state().cuts.clear();
    }

    #[must_use]
    pub fn counters(&self) -> NetworkCounters {
        self.state().counters
    }

    /// Returns a digest of all messages with their times. It is the same for each run with the same seed.
    #[must_use]
    pub fn digest(&self) -> u64 {
        self.state().digest
    }

    /// Returns the intended receiver of the first message that a wrong machine has accepted, and that machine.
    #[must_use]
    pub fn wrong_answer(&self) -> Option<(NodeId, NodeId)> {
        self.state().wrong_answer
    }

    pub(super) fn record_wrong_answer(&self, to: NodeId, by: NodeId) {
        self.state().wrong_answer.get_or_insert((to, by));
    }

    /// Returns the connections to `node`, which replaces the previous machine at that address.
    pub fn listen(&self, node: NodeId, address: &str) -> mpsc::Receiver<io::Result<Connection>> {
        let (connections, incoming) = mpsc::channel(MAX_WAITING);
        self.state().listeners.insert(address.to_owned(), Listener { node, connections });
        incoming
    }

    /// Returns a dialer for the machine `from`.
    pub fn dialer(&self, from: NodeId) -> Arc<dyn PeerDialer> {
        Arc::new(Dialer { network: self.clone(), from })
    }

    fn is_cut(&self, from: NodeId, to: NodeId) -> bool {
        self.state().cuts.contains(&(from, to))
    }

    /// Waits for the time that a part of a stream takes. Nothing is lost within a connection, but everything waits
    /// while the link is cut.
    pub(super) async fn transmit(&self, from: NodeId, to: NodeId) {
        while self.is_cut(from, to) {
            sleep(RETRANSMIT_DELAY).await;
        }
        let delay = {
            let mut state = self.state();
            state.record(from, to, "stream", 0);
            state.noise.draw_delay()
        };
        sleep(delay).await;
    }

    async fn connect(self, from: NodeId, address: String) -> io::Result<TokioIo<DuplexStream>> {
        loop {
            let listener = self.state().listeners.get(&address).cloned();
            let Listener { node, connections } = listener.ok_or(io::ErrorKind::ConnectionRefused)?;
            if !self.is_cut(from, node) && !self.is_cut(node, from) {
                let (client, server) = tokio::io::duplex(CONNECTION_BYTES);
                let sent = connections.send(Ok(Connection::new(server, from))).await;
                sent.map_err(|_| io::ErrorKind::ConnectionRefused)?;
                return Ok(TokioIo::new(client));
            }
            sleep(CONNECT_INTERVAL).await;
        }
    }

    /// Draws the delay of each delivery of a message: usually one, sometimes two, or none if the message is lost.
    pub(super) fn deliveries(&self, from: NodeId, to: NodeId, path: &str, bytes: usize) -> Vec<Duration> {
        let mut state = self.state();
        state.record(from, to, path, bytes);
        if state.cuts.contains(&(from, to)) {
            state.counters.stopped += 1;
            return Vec::new();
        }
        let noise = state.noise;
        let strikes = |percent: u8| rand::random_range(0..100) < percent;
        let mut deliveries = vec![noise.draw_delay()];
        if strikes(noise.lost_percent) {
            state.counters.lost += 1;
            // Most lost messages are retransmitted. The others are lost with their connection.
            deliveries = if strikes(25) { Vec::new() } else { vec![noise.draw_delay() + RETRANSMIT_DELAY] };
        }
        if strikes(noise.repeated_percent) {
            state.counters.repeated += 1;
            deliveries.push(noise.draw_delay() + RETRANSMIT_DELAY * rand::random_range(1..10_u32));
        }
        deliveries
    }
}

impl Noise {
    fn draw_delay(self) -> Duration {
        let max_millis = u64::try_from(self.max_delay.as_millis()).unwrap_or(u64::MAX);
        Duration::from_millis(rand::random_range(0..=max_millis))
    }
}

impl NetworkState {
    fn record(&mut self, from: NodeId, to: NodeId, path: &str, bytes: usize) {
        self.counters.messages += 1;
        let now = time().and_then(|time| u64::try_from(time).ok()).unwrap_or_default();
        let path = path.bytes().fold(0, |hash, byte| mix(hash ^ u64::from(byte)));
        for part in [now, from, to, path, bytes as u64] {
            self.digest = mix(self.digest.rotate_left(7) ^ part);
        }
    }
}

#[derive(Debug)]
struct Dialer {
    network: Network,
    from: NodeId,
}

impl PeerDialer for Dialer {
    fn dial(&self, _node: NodeId, address: &str) -> anyhow::Result<Channel> {
        let (network, from, address) = (self.network.clone(), self.from, address.to_owned());
        let connector = tower::service_fn(move |_: Uri| network.clone().connect(from, address.clone()));
        Ok(Endpoint::from_static("http://simulated").connect_with_connector_lazy(connector))
    }
}
