//! A simulated machine with a coordinator: the ledger, Raft, the store and the push to responders are the real ones.

use crate::{
    enforcement::push::push_to_simulated_responder,
    events::{self, EventHub, EventStream},
    evidence::routing::Ownership,
    history::{Cursor, History, StoredRecords},
    pipeline_metrics::PipelineMetrics,
};
use netguard_cluster::{
    raft::{
        ClusterState, Consensus, MachineClock, OpenStore, RaftSettings, ReadError, Timing,
        forwarding_service::{ForwardingService, HistoryParts, ReadHistory},
    },
    simulation::{CLUSTER, Disk, Gateway, Network},
    store::{Log, Snapshots, StoreKind},
};
use netguard_core::shard::NodeId;
use netguard_proto::{
    peer::{ReadHistoryRequest, cluster_service_server::ClusterServiceServer},
    v1,
};
use std::{fmt, future::Future, path::PathBuf, sync::Arc, time::Duration};
use tokio::{
    runtime::{Builder, Runtime},
    sync::{
        mpsc,
        oneshot::{self, error::TryRecvError},
    },
    time::sleep,
};
use tokio_stream::StreamExt as _;
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::sync::CancellationToken;
use tonic::{Status, service::Routes, transport::Server};

/// Number of log entries between two snapshots, so that nodes often purge their logs and install snapshots.
const SNAPSHOT_EVERY: u64 = 60;
/// Maximum number of unread messages to a responder.
const MAX_PUSHES: usize = 16;

/// A machine with its own runtime, disk and clock. All machines of a process run on one thread, one after the other.
pub struct Machine {
    id: NodeId,
    address: String,
    disk: Disk,
    stored_events: StoredRecords,
    clock: MachineClock,
    network: Network,
    runtime: Option<Runtime>,
    starting: Option<oneshot::Receiver<anyhow::Result<Node>>>,
    node: Option<Node>,
    failure: Option<String>,
}

/// A coordinator that has started.
struct Node {
    consensus: Consensus,
    events: EventHub,
    ownership: Ownership,
    failure: oneshot::Receiver<String>,
}

/// A backup of a whole cluster.
#[derive(Debug)]
pub struct Backup(ClusterState);

/// Returns a backup with all writes that any coordinator has acknowledged.
///
/// Errors: see [`ReadError`].
pub async fn back_up(consensus: Consensus) -> Result<Backup, ReadError> {
    consensus.cluster_state().await.map(Backup)
}

impl fmt::Debug for Machine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Machine")
            .field("id", &self.id)
            .field("address", &self.address)
            .finish_non_exhaustive()
    }
}

impl Machine {
    /// Creates a machine with an empty disk. Other coordinators reach it at `address`.
    #[must_use]
    pub fn new(id: NodeId, address: String, network: &Network) -> Self {
        Self::with_disk(id, address, network, Disk::default())
    }

    /// Creates a machine with a restored backup on its disk.
    ///
    /// Errors: the backup cannot be written.
    pub fn restore(backup: Backup, address: String, network: &Network) -> anyhow::Result<Self> {
        let disk = Disk::default();
        let addresses = (address.clone(), agents_address(0));
        let runtime = runtime()?;
        let open = |owner: &str| open(&disk, owner);
        let id = runtime.block_on(backup.0.write_to_simulated_disk(open, addresses))?;
        // This also closes the log.
        drop(runtime);
        Ok(Self::with_disk(id, address, network, disk))
    }

    fn with_disk(id: NodeId, address: String, network: &Network, disk: Disk) -> Self {
        Self {
            id,
            address,
            disk,
            stored_events: StoredRecords::default(),
            clock: MachineClock::default(),
            network: network.clone(),
            runtime: None,
            starting: None,
            node: None,
            failure: None,
        }
    }

    #[must_use]
    pub fn id(&self) -> NodeId {
        self.id
    }

    #[must_use]
    pub fn address(&self) -> &str {
        &self.address
    }

    #[must_use]
    pub fn disk(&self) -> &Disk {
        &self.disk
    }

    /// Changes the wall clock by some microseconds.
    pub fn advance_clock(&self, micros: i64) {
        self.clock.advance(micros);
    }

    /// Returns whether the machine is on.
    #[must_use]
    pub fn is_on(&self) -> bool {
        self.runtime.is_some()
    }

    /// Switches the machine on, which starts its coordinator.
    ///
    /// Errors: there is no runtime for it.
    pub fn start(&mut self) -> anyhow::Result<()> {
        let runtime = runtime()?;
        let (sender, started) = oneshot::channel();
        let settings = RaftSettings {
            is_alone: false,
            node_id: self.id,
            cluster: CLUSTER.to_owned(),
            data_dir: PathBuf::new(),
            store: StoreKind::Redb,
            peers: self.network.dialer(self.id),
            timing: timing(),
            clock: self.clock.clone(),
        };
        let (disk, stored_events) = (self.disk.clone(), self.stored_events.clone());
        let node = start_node(settings, self.address.clone(), disk, stored_events, self.network.clone());
        runtime.spawn(async move { drop(sender.send(node.await)) });
        (self.runtime, self.starting) = (Some(runtime), Some(started));
        Ok(())
    }

    /// Cuts the power. Unsynced writes may be lost or torn.
    pub fn cut_power(&mut self) {
        self.disk.switch_off();
        (self.starting, self.node, self.failure) = (None, None, None);
        drop(self.runtime.take());
        self.disk.lose_unsynced();
    }

    /// Lets the machine run for some simulated time.
    pub fn run_for(&mut self, duration: Duration) {
        let Some(runtime) = &self.runtime else { return };
        runtime.block_on(async { sleep(duration).await });
        match self.starting.as_mut().map(oneshot::Receiver::try_recv) {
            None | Some(Err(TryRecvError::Empty)) => {}
            Some(Ok(Ok(node))) => (self.starting, self.node) = (None, Some(node)),
            Some(Ok(Err(error))) => (self.starting, self.failure) = (None, Some(format!("{error:#}"))),
            Some(Err(TryRecvError::Closed)) => {
                (self.starting, self.failure) = (None, Some("it panicked while starting".to_owned()));
            }
        }
        if let Some(why) = self.node.as_mut().and_then(|node| node.failure.try_recv().ok()) {
            self.failure.get_or_insert(why);
        }
    }

    /// Returns the reason for which the coordinator has stopped by itself, if it has.
    #[must_use]
    pub fn failure(&self) -> Option<&str> {
        self.failure.as_deref()
    }

    /// Returns the coordinator, unless it is still starting or has stopped.
    fn running(&self) -> Option<&Node> {
        self.node.as_ref().filter(|_| self.failure.is_none() && !self.disk.has_failed())
    }

    /// Returns the consensus while a coordinator runs here.
    #[must_use]
    pub fn consensus(&self) -> Option<&Consensus> {
        self.running().map(|node| &node.consensus)
    }

    /// Returns the last term in which the coordinator has saved a vote, or 0 while it is starting.
    #[must_use]
    pub fn saved_term(&self) -> u64 {
        self.running().map_or(0, |node| node.consensus.saved_term())
    }

    /// Returns the coordinators that own subjects in the view of this one.
    #[must_use]
    pub fn live(&self) -> Option<Arc<[NodeId]>> {
        self.running().map(|node| node.ownership.live())
    }

    /// Runs work on this machine. The receiver closes without a result if the power is cut. Returns `None` while no
    /// coordinator runs here.
    pub fn run<T, F>(&self, work: impl FnOnce(Consensus) -> F) -> Option<oneshot::Receiver<T>>
    where
        T: Send + 'static,
        F: Future<Output = T> + Send + 'static,
    {
        let (runtime, node) = (self.runtime.as_ref()?, self.running()?);
        let (sender, result) = oneshot::channel();
        let work = work(node.consensus.clone());
        runtime.spawn(async move { drop(sender.send(work.await)) });
        Some(result)
    }

    /// Subscribes a responder. Returns `None` while no coordinator runs here.
    #[must_use]
    pub fn subscribe(
        &self,
        request: v1::SubscribeRequest,
    ) -> Option<mpsc::Receiver<Result<Box<v1::Push>, Status>>> {
        let (runtime, node) = (self.runtime.as_ref()?, self.running()?);
        let (outbound, pushes) = mpsc::channel(MAX_PUSHES);
        runtime.spawn(push_to_simulated_responder(node.consensus.clone(), request, outbound));
        Some(pushes)
    }

    /// Returns the events after a cursor, or from now on. Returns `None` while no coordinator runs here.
    #[must_use]
    pub fn watch(&self, after: Option<Cursor>) -> Option<EventStream> {
        let (runtime, node) = (self.runtime.as_ref()?, self.running()?);
        let _context = runtime.enter();
        Some(node.events.subscribe(after))
    }
}

/// Returns the address of a coordinator for agents. Nobody connects to it.
fn agents_address(id: NodeId) -> String {
    format!("agents-{id}.test:7443")
}

fn runtime() -> std::io::Result<Runtime> {
    Builder::new_current_thread().enable_time().start_paused(true).build()
}

fn timing() -> Timing {
    let timing = Timing::default();
    Timing {
        // openraft draws the timeout from this range with an unseeded generator. A range with one value makes it
        // deterministic.
        election_min: timing.election_max.saturating_sub(Duration::from_millis(1)),
        snapshot_every: Some(SNAPSHOT_EVERY),
        ..timing
    }
}

fn open(disk: &Disk, owner: &str) -> anyhow::Result<(Log, Snapshots)> {
    let delays = disk.clone();
    let log = Log::simulated(disk.log(), move || delays.sync_delay(), owner)?;
    Ok((log, Snapshots::in_directory(disk.snapshots())?))
}

async fn start_node(
    settings: RaftSettings,
    address: String,
    disk: Disk,
    stored_events: StoredRecords,
    network: Network,
) -> anyhow::Result<Node> {
    let node = settings.node_id;
    let (log, snapshots) = open(&disk, &format!("{CLUSTER}/{node}"))?;
    let consensus = Consensus::start_with(settings, OpenStore::load(log, snapshots)?).await?;
    let history = History::simulated(stored_events, move || disk.sync_delay());
    let events = events::start(
        consensus.clone(),
        history,
        netguard_intel::Locations::default(),
        PipelineMetrics::default(),
        CancellationToken::new(),
    );
    let forwarding =
        ForwardingService { consensus: consensus.clone(), events: Some(Box::new(events.clone())) };
    let forwarding = ClusterServiceServer::new(forwarding);
    let routes = Routes::new(consensus.raft_service()).add_service(forwarding).prepare();
    let incoming = ReceiverStream::new(network.listen(node, &address));
    let gateway = Gateway { node, routes, network };
    tokio::spawn(async move { Server::builder().serve_with_incoming(gateway, incoming).await });
    let timekeeper = consensus.clone();
    tokio::spawn(async move { timekeeper.monitor_clocks(|_| ()).await });
    let (sender, failure) = oneshot::channel();
    let watched = consensus.clone();
    tokio::spawn(async move { drop(sender.send(watched.wait_for_failure().await)) });
    let ownership = Ownership::observe(&consensus, CancellationToken::new());
    Ok(Node { consensus, events, ownership, failure })
}

impl ReadHistory for EventHub {
    fn read(&self, request: ReadHistoryRequest) -> Result<HistoryParts, Status> {
        let after =
            request.after.parse::<Cursor>().map_err(|error| Status::invalid_argument(error.to_string()))?;
        Ok(Box::pin(self.read_history(after, request.follow).map(Ok)))
    }
}
