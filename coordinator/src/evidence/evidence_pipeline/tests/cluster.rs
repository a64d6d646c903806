//! Starts a cluster of three coordinators with complete pipelines, in the runtime of the test. The tests of
//! consensus have a cluster of their own, whose nodes run without pipelines, and end like crashed processes.

use crate::{
    caller::Caller,
    evidence::{archive::ArchiveConfig, evidence_pipeline::EvidencePipeline},
    history::{History, HistoryConfig},
};
use arc_swap::ArcSwap;
use netguard_cluster::{
    authority::{Authorities, server_identities},
    raft::{
        Consensus, IdentityDialer, MachineClock, MembershipError, ProposeError, RaftSettings, Timing,
        test_network::TestNetwork,
    },
    store::StoreKind,
};
use netguard_core::{
    decision::Decision,
    identity::{Role, SpiffeId},
    policy::{Mode, Policy},
    time::Timestamp,
    trace::TraceParent,
};
use netguard_daemon::{crypto, identity::Identity, metrics::Metrics, server};
use netguard_ledger::{Actor, Applied, Command, Outcome, RequestId, TokenId};
pub(super) use netguard_testkit::waiting::until;
use std::{collections::BTreeMap, net::SocketAddr, path::PathBuf, sync::Arc, time::Duration};
use tempfile::TempDir;
use tokio::{net::TcpListener, task::JoinHandle};
use tokio_stream::wrappers::TcpListenerStream;
use tokio_util::sync::CancellationToken;
use tonic::{
    Request, Status,
    body::Body,
    codegen::{Context, Poll, Service, http},
    server::NamedService,
    service::{Routes, interceptor::InterceptedService},
    transport::Channel,
};

pub(super) const CLUSTER: &str = "test";
/// The longest wait for any condition.
pub(super) const TIMEOUT: Duration = netguard_testkit::waiting::TIMEOUT;
/// The metadata field with an agent's role and id. In production these come from the certificate.
pub(super) const IDENTITY: &str = "x-test-identity";

pub(super) struct Node {
    pub(super) consensus: Consensus,
    pub(super) pipeline: EvidencePipeline,
    pub(super) agents: SocketAddr,
    peer_service: PeerService,
    stop: CancellationToken,
    serving: Vec<JoinHandle<()>>,
}

/// The `ClusterService` of a node's current pipeline.
#[derive(Clone, Default)]
struct PeerService(Arc<ArcSwap<Routes>>);

impl NamedService for PeerService {
    const NAME: &'static str = netguard_proto::peer::cluster_service_server::SERVICE_NAME;
}

impl Service<http::Request<Body>> for PeerService {
    type Response = http::Response<Body>;
    type Error = std::convert::Infallible;
    type Future = <Routes as Service<http::Request<Body>>>::Future;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: http::Request<Body>) -> Self::Future {
        Routes::clone(&self.0.load()).call(request)
    }
}

pub(super) struct Cluster {
    authorities: Authorities,
    dir: TempDir,
    pub(super) nodes: BTreeMap<u64, Node>,
    peers: BTreeMap<u64, SocketAddr>,
    /// The network between the coordinators. Connections of agents do not use it.
    pub(super) links: TestNetwork,
    timing: Timing,
}

impl Cluster {
    /// Starts three members with a policy that enforces decisions. Each counts as live, and the leader stays, however
    /// busy the machine is.
    pub(super) async fn of_three() -> Self {
        Self::with_timing(Timing::of(Duration::from_secs(1), Duration::from_secs(10))).await
    }

    /// Starts three members that replace a failed one as quickly as in production. On a busy machine, a live one may
    /// seem to have failed for a moment.
    pub(super) async fn with_quick_failover() -> Self {
        Self::with_timing(Timing::default()).await
    }

    pub(super) async fn with_timing(timing: Timing) -> Self {
        crypto::install();
        let mut cluster = Self {
            authorities: Authorities::create(CLUSTER).unwrap(),
            dir: tempfile::tempdir().unwrap(),
            nodes: BTreeMap::new(),
            peers: BTreeMap::new(),
            links: TestNetwork::new(),
            timing,
        };
        cluster.start(1).await;
        let address = cluster.peers[&1].to_string();
        until("the cluster is initialised", async || {
            let begun = cluster.nodes[&1].consensus.initialise(address.clone(), "agents:1".into(), vec![]);
            retried(begun.await)
        })
        .await;
        for id in [2, 3] {
            cluster.add_member(id).await;
        }
        let policy = Policy { mode: Mode::Enforce, ..Policy::default() };
        cluster
            .commit(1, Command::PolicyApply { policy: Box::new(policy), base_version: 0 })
            .await
            .outcome
            .unwrap();
        until("all coordinators are live", async || {
            cluster.nodes.values().all(|n| n.consensus.cluster().borrow().live == [1, 2, 3]).then_some(())
        })
        .await;
        cluster
    }

    pub(super) async fn add_member(&mut self, id: u64) {
        self.enrol().await;
        self.start(id).await;
        let address = self.peers[&id].to_string();
        until("the coordinator is a member", async || {
            let (consensus, agents) = (&self.nodes[&1].consensus, format!("agents:{id}"));
            match consensus.add_member(Actor::Leader(1), id, address.clone(), agents).await {
                Ok(_) => Some(()),
                Err(
                    MembershipError::Unavailable { .. }
                    | MembershipError::InProgress
                    | MembershipError::NotCaughtUp { .. },
                ) => None,
                Err(error) => panic!("{error}"),
            }
        })
        .await;
    }

    /// Lets a node refuse its peers' requests as unknown, without a change of the live set.
    pub(super) fn imitate_another_release(&self, id: u64) {
        self.nodes[&id].peer_service.0.store(Arc::default());
    }

    fn identity(&self, id: u64) -> Identity {
        let now = ::time::OffsetDateTime::now_utc();
        let peers = server_identities(&self.authorities, CLUSTER, id, now).unwrap().peers;
        let ca = self.authorities.peers.certificate_pem();
        Identity::from_pem(&peers.issued.pem, &peers.key_pem, ca).unwrap()
    }

    pub(super) fn data_dir(&self, id: u64) -> PathBuf {
        self.dir.path().join(id.to_string())
    }

    async fn start(&mut self, id: u64) {
        let identity = self.identity(id);
        let data_dir = self.data_dir(id);
        let settings = RaftSettings {
            is_alone: false,
            node_id: id,
            cluster: CLUSTER.into(),
            data_dir: data_dir.clone(),
            store: StoreKind::Redb,
            peers: self
                .links
                .dialer(id, Arc::new(IdentityDialer::new(Arc::new(ArcSwap::from_pointee(identity.clone()))))),
            timing: self.timing,
            clock: MachineClock::default(),
        };
        std::fs::create_dir_all(&settings.data_dir).unwrap();
        let consensus = Consensus::start(settings).await.unwrap();
        let mut node = Self::start_pipeline(consensus.clone(), data_dir, PeerService::default()).await;
        let peers = server::bind("127.0.0.1:0".parse().unwrap()).await.unwrap();
        let socket = peers.local_addr().unwrap();
        self.peers.insert(id, socket);
        self.links.register(&socket.to_string(), id, socket);
        let tls = server::server_config(&identity, self.authorities.peers.certificate_pem(), true).unwrap();
        let incoming = server::incoming(peers, Arc::new(ArcSwap::from_pointee(tls)));
        let router =
            server::grpc().add_service(consensus.raft_service()).add_service(node.peer_service.clone());
        let serving = tokio::spawn(async move { router.serve_with_incoming(incoming).await.unwrap() });
        node.serving.push(serving);
        self.nodes.insert(id, node);
    }

    async fn start_pipeline(consensus: Consensus, data_dir: PathBuf, peer_service: PeerService) -> Node {
        let id = consensus.node_id();
        let stop = CancellationToken::new();
        let (archive, mut metrics) = (ArchiveConfig::default(), Metrics::new("coordinator", "test"));
        let history = History::open(HistoryConfig::default(), &data_dir, id, &mut metrics).await;
        let archive = (archive, data_dir.as_path());
        let flow = EvidencePipeline::start(
            consensus.clone(),
            archive,
            history,
            netguard_intel::Locations::default(),
            Default::default(),
            &mut metrics,
            stop.clone(),
        )
        .unwrap();

        peer_service.0.store(Arc::new(Routes::new(flow.cluster_service())));
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let agents = listener.local_addr().unwrap();
        let agents_router = tonic::transport::Server::builder()
            .add_service(InterceptedService::new(flow.sensor_service(), identify))
            .add_service(InterceptedService::new(flow.responder_service(), identify))
            .add_service(InterceptedService::new(flow.content_service(), identify));
        let serving_agents = tokio::spawn(async move {
            agents_router.serve_with_incoming(TcpListenerStream::new(listener)).await.unwrap();
        });
        Node { consensus, pipeline: flow, agents, peer_service, stop, serving: vec![serving_agents] }
    }

    /// Replaces a node's pipeline by an empty one, as a restart does that is too quick for pings to notice.
    pub(super) async fn restart_pipeline(&mut self, id: u64) {
        let (old, data_dir) = (self.nodes.remove(&id).unwrap(), self.data_dir(id).join("restarted"));
        std::fs::create_dir(&data_dir).unwrap();
        old.stop.cancel();
        let mut node = Self::start_pipeline(old.consensus, data_dir, old.peer_service).await;
        node.serving.extend(old.serving);
        self.nodes.insert(id, node);
    }

    /// Makes a node stop, as a signal does.
    pub(super) fn drain(&self, id: u64) {
        self.nodes[&id].stop.cancel();
    }

    /// Stops a node immediately, as a crash does.
    pub(super) async fn kill(&mut self, id: u64) {
        let node = self.nodes.remove(&id).unwrap();
        node.serving.iter().for_each(JoinHandle::abort);
        node.stop.cancel();
        node.consensus.shutdown().await;
    }

    /// Proposes a command until it is acknowledged. On a busy machine that may need more than one attempt.
    pub(super) async fn commit(&self, node: u64, command: Command) -> Applied {
        let (consensus, id) = (&self.nodes[&node].consensus, RequestId(rand::random()));
        until("the command is acknowledged", async || {
            let (actor, trace) = (Actor::Leader(1), TraceParent::default());
            retried(consensus.propose(id, actor, trace, command.clone()).await)
        })
        .await
    }

    async fn enrol(&self) {
        let enrolled = self.enrol_as(Role::Coordinator, "").await;
        assert!(matches!(enrolled, Outcome::Enrolled { node_id: Some(_), .. }), "{enrolled:?}");
    }

    /// Enrols an agent.
    pub(super) async fn enrol_as(&self, role: Role, agent: &str) -> Outcome {
        let (id, secret_sha256) = (TokenId(rand::random()), [7; 32]);
        let create = Command::TokenCreate { id, secret_sha256, role, name: None, ttl_seconds: 60 };
        self.commit(1, create).await.outcome.unwrap();
        let (agent, certificate_expires_at) = (agent.to_owned(), Timestamp::MAX_SANE);
        let enrol = Command::Enrol { token: id, secret_sha256, agent, certificate_expires_at };
        self.commit(1, enrol).await.outcome.unwrap()
    }

    pub(super) fn channel(&self, node: u64) -> Channel {
        Channel::from_shared(format!("http://{}", self.nodes[&node].agents)).unwrap().connect_lazy()
    }

    /// Waits until a node has at least `count` decisions, and returns them.
    pub(super) async fn decisions(&self, node: u64, count: usize) -> Vec<Decision> {
        let consensus = &self.nodes[&node].consensus;
        until("there are enough decisions", async || {
            let ledger = consensus.ledger();
            let decisions: Vec<_> = ledger.decisions().cloned().collect();
            (decisions.len() >= count).then_some(decisions)
        })
        .await
    }
}

/// Returns the answer to a proposal, or `None` if it has to be repeated because the cluster was busy.
fn retried<T>(answer: Result<T, ProposeError>) -> Option<T> {
    match answer {
        Ok(answer) => Some(answer),
        Err(ProposeError::Unavailable { .. }) => None,
        Err(error) => panic!("{error}"),
    }
}

/// Replaces the authorisation layer: takes the identity from a metadata field instead of a certificate.
fn identify(mut request: Request<()>) -> Result<Request<()>, Status> {
    let identity = request.metadata().get(IDENTITY).and_then(|value| value.to_str().ok());
    let (role, id) = identity
        .and_then(|text| text.split_once('/'))
        .ok_or_else(|| Status::unauthenticated("no identity"))?;
    let spiffe = SpiffeId { cluster: CLUSTER.into(), role: role.parse().unwrap(), id: id.to_owned() };
    let remote = request.remote_addr().unwrap();
    request.extensions_mut().insert(Caller::certified(spiffe, remote, Timestamp::MAX_SANE));
    Ok(request)
}
