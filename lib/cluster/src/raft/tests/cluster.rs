//! Clusters of real nodes, each with its own runtime, and ways to wait for what happens in them.

use crate::{
    authority::{Authorities, server_identities},
    raft::{
        Consensus, IdentityDialer, MachineClock, MembershipError, ProposeError, RaftSettings, Timing,
        forwarding_service::ForwardingService, test_network::TestNetwork,
    },
    store::{StoreError, StoreKind},
};
use arc_swap::ArcSwap;
use netguard_core::{
    decision::{DecisionId, Verb},
    identity::Role,
    policy::Policy,
    trace::TraceParent,
};
use netguard_daemon::{crypto, identity::Identity, server};
use netguard_ledger::{Actor, Applied, Command, Outcome, RequestId, TokenId};
use netguard_proto::peer::cluster_service_server::ClusterServiceServer;
pub(super) use netguard_testkit::waiting::until;
use std::{
    collections::BTreeMap,
    net::SocketAddr,
    path::{Path, PathBuf},
    sync::Arc,
    time::{Duration, Instant},
};
use tempfile::TempDir;
use tokio::{runtime::Runtime, sync::watch, time::timeout};

pub(super) const CLUSTER: &str = "test";
/// Longest time to wait for any condition.
pub(super) const PATIENCE: Duration = netguard_testkit::waiting::TIMEOUT;
/// Number of attempts that [`in_any_attempt`] makes.
const ATTEMPTS: u16 = 15;

/// A node with its own runtime, like that of a process.
pub(super) struct RunningNode {
    pub(super) consensus: Consensus,
    runtime: Option<Runtime>,
}

impl Drop for RunningNode {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

pub(super) struct Cluster {
    pub(super) authorities: Authorities,
    pub(super) dir: PathBuf,
    _temporary: Option<TempDir>,
    pub(super) kind: StoreKind,
    pub(super) timing: Timing,
    /// The clock of each node's machine, also while the node is down.
    pub(super) clocks: BTreeMap<u64, MachineClock>,
    pub(super) nodes: BTreeMap<u64, RunningNode>,
    /// The network between them.
    pub(super) network: TestNetwork,
    /// The socket on which each node listens, for callers outside that network.
    sockets: BTreeMap<u64, SocketAddr>,
    /// The addresses in the member list that differ from the default of [`Self::address`].
    address_overrides: BTreeMap<u64, String>,
}

impl Cluster {
    /// Starts a cluster of one node.
    pub(super) async fn with_one_node(kind: StoreKind, timing: Timing) -> Self {
        let temporary = tempfile::tempdir().unwrap();
        let mut cluster = Self::at(temporary.path(), kind, timing).await;
        cluster._temporary = Some(temporary);
        cluster
    }

    /// Starts a cluster of one node in `dir`, which is kept after the test and may already contain the node.
    pub(super) async fn at(dir: &Path, kind: StoreKind, timing: Timing) -> Self {
        let mut cluster = Self::empty(dir, kind, timing);
        cluster.start(1).await;
        until("the cluster is initialised", async || {
            match cluster.node(1).initialise(cluster.address(1), "agents:1".into(), vec![]).await {
                Ok(()) => Some(()),
                Err(ProposeError::Unavailable { .. }) => None,
                Err(error) => panic!("{error}"),
            }
        })
        .await;
        cluster
    }

    /// Prepares a cluster without starting a node.
    pub(super) fn empty(dir: &Path, kind: StoreKind, timing: Timing) -> Self {
        crypto::install();
        Self {
            authorities: Authorities::create(CLUSTER).unwrap(),
            dir: dir.to_owned(),
            _temporary: None,
            kind,
            timing,
            clocks: (1..=9).map(|id| (id, MachineClock::default())).collect(),
            nodes: BTreeMap::new(),
            network: TestNetwork::new(),
            sockets: BTreeMap::new(),
            address_overrides: BTreeMap::new(),
        }
    }

    pub(super) async fn with_three_nodes(kind: StoreKind) -> Self {
        let mut cluster = Self::with_one_node(kind, Timing::default()).await;
        cluster.grow_to_three().await;
        cluster
    }

    /// Starts three nodes with a leader that remains the leader however busy the machine is: the others wait for ten
    /// seconds before they replace it.
    pub(super) async fn with_steady_leader(kind: StoreKind) -> Self {
        let timing = Timing::of(Duration::from_millis(200), Duration::from_secs(10));
        let mut cluster = Self::with_one_node(kind, timing).await;
        cluster.grow_to_three().await;
        cluster
    }

    pub(super) async fn grow_to_three(&mut self) {
        for id in [2, 3] {
            assert_eq!(self.enrol().await, id);
            self.start(id).await;
            self.add(id).await;
        }
    }

    pub(super) fn node(&self, id: u64) -> &Consensus {
        &self.nodes[&id].consensus
    }

    /// Returns the address of a node's peers' listener in the member list.
    pub(super) fn address(&self, id: u64) -> String {
        self.address_overrides.get(&id).cloned().unwrap_or_else(|| format!("node-{id}.test:7444"))
    }

    /// Gives a node the address of another one. Must be called before it starts.
    pub(super) fn move_to_address_of(&mut self, id: u64, other: u64) {
        self.address_overrides.insert(id, self.address(other));
    }

    /// Returns the socket of a node's peers' listener, outside [`Self::network`].
    pub(super) fn socket(&self, id: u64) -> String {
        self.sockets[&id].to_string()
    }

    pub(super) fn identity(&self, id: u64) -> Identity {
        let now = time::OffsetDateTime::now_utc();
        let peers = server_identities(&self.authorities, CLUSTER, id, now).unwrap().peers;
        let ca = self.authorities.peers.certificate_pem();
        Identity::from_pem(&peers.issued.pem, &peers.key_pem, ca).unwrap()
    }

    pub(super) fn settings(&self, id: u64) -> RaftSettings {
        let identity = Arc::new(ArcSwap::from_pointee(self.identity(id)));
        RaftSettings {
            is_alone: false,
            node_id: id,
            cluster: CLUSTER.into(),
            data_dir: self.dir.join(id.to_string()),
            store: self.kind,
            peers: self.network.dialer(id, Arc::new(IdentityDialer::new(identity))),
            timing: self.timing,
            clock: self.clocks.get(&id).cloned().unwrap_or_default(),
        }
    }

    /// Starts a node, in its old data directory if it has one.
    pub(super) async fn start(&mut self, id: u64) {
        let settings = self.settings(id);
        std::fs::create_dir_all(&settings.data_dir).unwrap();
        let ca = self.authorities.peers.certificate_pem();
        let tls = server::server_config(&self.identity(id), ca, true).unwrap();
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(2)
            .thread_name(format!("node-{id}"))
            .enable_all()
            .build()
            .unwrap();
        let started = runtime.spawn(async move {
            let deadline = Instant::now() + PATIENCE;
            let consensus = loop {
                match Consensus::start(settings.clone()).await {
                    Ok(consensus) => break consensus,
                    // The store of the previous run is closed a moment after its node has stopped.
                    Err(error)
                        if matches!(error.downcast_ref(), Some(StoreError::Open { .. }))
                            && Instant::now() < deadline =>
                    {
                        tokio::time::sleep(Duration::from_millis(2)).await;
                    }
                    Err(error) => panic!("{error:#}"),
                }
            };
            let listener = server::bind("127.0.0.1:0".parse().unwrap()).await.unwrap();
            let socket = listener.local_addr().unwrap();
            let incoming = server::incoming(listener, Arc::new(ArcSwap::from_pointee(tls)));
            let forwarding = ForwardingService { consensus: consensus.clone(), events: None };
            let router = server::grpc()
                .add_service(consensus.raft_service())
                .add_service(ClusterServiceServer::new(forwarding));
            tokio::spawn(async move { router.serve_with_incoming(incoming).await.unwrap() });
            let timekeeper = consensus.clone();
            tokio::spawn(async move { timekeeper.monitor_clocks(|_| ()).await });
            (consensus, socket)
        });
        let (consensus, socket) = started.await.unwrap();
        self.network.register(&self.address(id), id, socket);
        self.sockets.insert(id, socket);
        self.nodes.insert(id, RunningNode { consensus, runtime: Some(runtime) });
    }

    /// Ends a node like a crash: pending work is lost, and no other node is notified. Its disk is kept.
    pub(super) async fn kill(&mut self, id: u64) {
        let mut node = self.nodes.remove(&id).unwrap();
        let runtime = node.runtime.take().unwrap();
        drop(node);
        tokio::task::spawn_blocking(move || runtime.shutdown_timeout(PATIENCE)).await.unwrap();
    }

    /// Enrols a coordinator and returns its node id.
    pub(super) async fn enrol(&self) -> u64 {
        let (id, secret) = (TokenId(rand::random()), [7; 32]);
        let create = Command::TokenCreate {
            id,
            secret_sha256: secret,
            role: Role::Coordinator,
            name: None,
            ttl_seconds: 60,
        };
        self.propose(self.leader(), create).await.outcome.unwrap();
        let enrol = Command::Enrol {
            token: id,
            secret_sha256: secret,
            agent: String::new(),
            certificate_expires_at: netguard_core::time::Timestamp::MAX_SANE,
        };
        match self.propose(self.leader(), enrol).await.outcome.unwrap() {
            Outcome::Enrolled { node_id: Some(node_id), .. } => node_id,
            other => panic!("{other:?}"),
        }
    }

    pub(super) async fn add(&self, id: u64) -> u64 {
        let node = self.nodes.values().next().unwrap();
        let add =
            || node.consensus.add_member(Actor::Leader(1), id, self.address(id), format!("agents:{id}"));
        change_members(add).await
    }

    /// Returns the leader, or any other running node if none is known.
    pub(super) fn leader(&self) -> &Consensus {
        let leader = self.nodes.values().find_map(|node| node.consensus.cluster().borrow().leader);
        leader
            .and_then(|leader| self.nodes.get(&leader))
            .map_or_else(|| &self.nodes.values().next().unwrap().consensus, |node| &node.consensus)
    }

    pub(super) async fn leader_id(&self) -> u64 {
        until("all nodes follow the same leader", async || {
            let mut leaders =
                self.nodes.values().map(|node| node.consensus.cluster().borrow().leader).collect::<Vec<_>>();
            leaders.dedup();
            match leaders.as_slice() {
                [Some(leader)] if self.nodes.contains_key(leader) => Some(*leader),
                _ => None,
            }
        })
        .await
    }

    pub(super) async fn propose(&self, node: &Consensus, command: Command) -> Applied {
        propose(node, RequestId(rand::random()), command).await
    }

    /// Blocks 198.51.`n` through any node.
    pub(super) async fn block(&self, node: &Consensus, n: u16) -> Applied {
        let applied = self.propose(node, block(DecisionId(rand::random()), n)).await;
        assert!(applied.outcome.is_ok(), "{applied:?}");
        applied
    }

    /// Waits until a node has applied everything that was acknowledged before. Returns the log index.
    pub(super) async fn catch_up(&self, node: &Consensus) -> u64 {
        until("a leader confirms the read", async || node.ensure_linearizable().await.ok()).await
    }

    /// Waits until all nodes have applied the same log, and compares their ledgers byte by byte.
    pub(super) async fn assert_equal_ledgers(&self) {
        let deadline = Instant::now() + PATIENCE;
        loop {
            let index = self.catch_up(self.leader()).await;
            let mut ledgers = Vec::new();
            for node in self.nodes.values() {
                wait_for(&mut node.consensus.applied(), |point| point.log_index >= index).await;
                let bytes = node.consensus.ledger().to_bytes().unwrap();
                ledgers.push((node.consensus.applied().borrow().log_index, bytes));
            }
            ledgers.dedup();
            if ledgers.len() == 1 {
                return;
            }
            // The log may have grown meanwhile, and a node publishes a new ledger a moment before its index. Ledgers
            // that really differ never become equal again.
            let indexes: Vec<u64> = ledgers.iter().map(|(index, _)| *index).collect();
            assert!(Instant::now() < deadline, "the ledgers differ at the log indexes {indexes:?}");
        }
    }
}

/// Proposes a command until it is acknowledged. On a busy machine that may need more than one attempt.
pub(super) async fn propose(node: &Consensus, id: RequestId, command: Command) -> Applied {
    until("the command is acknowledged", async || {
        match node.propose(id, Actor::Leader(1), TraceParent::default(), command.clone()).await {
            Ok(applied) => Some(applied),
            Err(ProposeError::Unavailable { .. }) => None,
            Err(error) => panic!("{error}"),
        }
    })
    .await
}

/// Changes the members and returns the log index of the change. On a busy machine that may need more than one attempt.
pub(super) async fn change_members<F>(attempt: impl Fn() -> F) -> u64
where
    F: Future<Output = Result<u64, MembershipError>>,
{
    until("the members are changed", async || match attempt().await {
        Ok(log_index) => Some(log_index),
        Err(
            MembershipError::Unavailable { .. }
            | MembershipError::InProgress
            | MembershipError::NotCaughtUp { .. },
        ) => None,
        Err(error) => panic!("{error}"),
    })
    .await
}

/// The command that blocks 198.51.`n`.
pub(super) fn block(id: DecisionId, n: u16) -> Command {
    let [high, low] = n.to_be_bytes();
    Command::AdminBlock {
        id,
        verb: Verb::Block,
        prefix: format!("198.51.{high}.{low}").parse().unwrap(),
        ttl_seconds: Policy::default().default_ttl_seconds,
        reason: "test".into(),
        canary: false,
    }
}

/// Waits until a watched value meets a condition.
pub(super) async fn wait_for<T: Clone + std::fmt::Debug>(
    watched: &mut watch::Receiver<T>,
    condition: impl FnMut(&T) -> bool,
) -> T {
    if let Ok(value) = timeout(PATIENCE, watched.wait_for(condition)).await {
        return value.unwrap().clone();
    }
    panic!("still {:?}", watched.borrow())
}

/// Repeats a test of something that a busy machine can disturb as well, such as that no election takes place. An
/// error in the program would disturb every attempt.
pub(super) async fn in_any_attempt(what: &str, mut attempt: impl AsyncFnMut(u16) -> bool) {
    for number in 0..ATTEMPTS {
        if attempt(number).await {
            return;
        }
        eprintln!("attempt {number} failed: {what}");
    }
    panic!("not once in {ATTEMPTS} attempts: {what}");
}
