//! Starts all components of a coordinator, connects them and stops them in reverse order. No other module knows all of
//! them.
//!
//! * `access` decides who may call
//! * `agent_load` and `balance` spread agents over the coordinators
//! * `listeners` serves agents, admins, bouncers and other coordinators
//! * `tasks` runs what needs no caller

mod access;
mod agent_load;
mod balance;
mod listeners;
mod raft_threads;
mod replaced;
mod tasks;
mod upgrade;

use crate::{
    caller::Sessions, config::Config, coordinator_metrics::ClusterCollector, events::relay,
    evidence::evidence_pipeline::EvidencePipeline, geoip, history::History, local_agents,
};
use access::AccessControl;
use anyhow::Context;
use netguard_cluster::{
    identities::{self, OwnIdentities},
    key_ring::KeyRing,
    kubernetes::KubernetesConfig,
    node::Node,
    raft::{Consensus, MachineClock, RaftSettings, Timing},
    store::StoreKind,
    unfit::Unfit,
};
use netguard_core::identity::Role;
use netguard_daemon::{
    BoxFuture, clock,
    drain::Drain,
    identity::Identity,
    metrics::{self, CertificateTimeLeft, DataDirectory, Metrics},
    readiness::Readiness,
    server,
};
use raft_threads::RaftThreads;
use std::{net::SocketAddr, path::Path, sync::Arc, time::Duration};
use tokio::{runtime::Handle, time::timeout};

/// How long a stopping leader waits for another one to be elected, which usually takes a second.
const LEADER_HANDOVER_TIMEOUT: Duration = Duration::from_secs(3);
/// How long a stopping coordinator waits for running requests and tasks.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(10);
/// How long it then waits until the last events are on the disk.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);
/// The stages under which the listeners count what they refuse.
const AGENTS_STAGE: &str = "agents_listener";
const PEERS_STAGE: &str = "peers_listener";

/// A running coordinator.
#[derive(Debug)]
pub struct Running {
    /// Bound addresses of the three listeners.
    pub agents: SocketAddr,
    pub peers: SocketAddr,
    pub health: SocketAddr,
    /// Bound address of the bouncers' listener, if it is configured.
    pub bouncers: Option<SocketAddr>,
    pub node: Node,
    pub consensus: Consensus,
    pub pipeline: EvidencePipeline,
    pub readiness: Readiness,
    pub sessions: Sessions,
    ring: Arc<KeyRing>,
    drain: Drain,
    raft_threads: RaftThreads,
}

/// What services and tasks use.
struct Components<'a> {
    config: &'a Config,
    node: &'a Node,
    ring: &'a Arc<KeyRing>,
    own: &'a OwnIdentities,
    consensus: &'a Consensus,
    pipeline: &'a EvidencePipeline,
    access: &'a AccessControl,
    drain: &'a Drain,
}

/// Starts a coordinator from its data directory. It runs until `drain` starts or its store fails.
///
/// Errors: what to check, in words.
pub fn run(config: Config, drain: Drain) -> BoxFuture<'static, anyhow::Result<Running>> {
    start(config, drain, RaftThreads::default())
}

/// Does the same with further threads for Raft, so that it never waits for agents or evidence. They end with [`Running`].
pub fn run_with_raft_threads(config: Config, drain: Drain) -> BoxFuture<'static, anyhow::Result<Running>> {
    Box::pin(async {
        start(config, drain, RaftThreads::start().context("cannot start the threads of Raft")?).await
    })
}

fn start(
    config: Config,
    drain: Drain,
    raft_threads: RaftThreads,
) -> BoxFuture<'static, anyhow::Result<Running>> {
    Box::pin(async move {
        let raft = raft_threads.handle();
        let timing = config.raft.timing()?;
        let mut node = Node::load(&config.data_dir)?;
        let services = config.kubernetes.as_ref().map(KubernetesConfig::services).unwrap_or_default();
        let ring = KeyRing::open(&config.data_dir, config.longest_certificate.0)?;
        let ring = Arc::new(ring.with_services(services));
        let own = identities::start(&config.data_dir, &node, &ring, drain.token()).await?;

        let mut metrics = Metrics::new("coordinator", env!("CARGO_PKG_VERSION"));
        let readiness = Readiness::new();
        let without_leader = readiness.block("leader");
        let agents =
            server::bind(config.listen.agents).await?.with_drop_counters(AGENTS_STAGE, metrics.dropped());
        let peers = raft
            .spawn(server::bind(config.listen.peers))
            .await??
            .with_drop_counters(PEERS_STAGE, metrics.dropped());
        let (agents_address, peers_address) = (agents.local_addr()?, peers.local_addr()?);
        let advertise = config.advertise.clone();
        node.advertise_agents =
            advertise.agents.unwrap_or(node.advertise_agents).with_bound_port(agents_address.port());
        node.advertise_peers =
            advertise.peers.unwrap_or(node.advertise_peers).with_bound_port(peers_address.port());

        let consensus = start_consensus(&raft, &config, &node, &own, timing, &drain).await?;
        let pipeline = start_pipeline(&config, &consensus, &mut metrics, &drain).await?;
        let access = AccessControl::start(
            &consensus,
            &node,
            &ring,
            pipeline.agents().components().clone(),
            &mut metrics,
            &drain,
        );
        let components = Components {
            config: &config,
            node: &node,
            ring: &ring,
            own: &own,
            consensus: &consensus,
            pipeline: &pipeline,
            access: &access,
            drain: &drain,
        };
        let bouncers = components.serve_bouncers(&mut metrics).await?;
        components.serve_peers(peers, &raft);
        if node.first {
            initialise_cluster(&consensus, &node).await?;
            if config.advertise.agents.is_some() && config.advertise.peers.is_some() {
                consensus
                    .move_only_member(node.advertise_peers.to_string(), node.advertise_agents.to_string())
                    .await?;
            }
        }
        // A single host upgrades its ledger right after this start.
        if consensus.ledger().version() < netguard_ledger::NEWEST_VERSION
            && consensus.cluster().borrow().addresses.len() == 1
            && let Err(error) = components.backups().make_if_due().await
        {
            tracing::warn!("there is no backup from before the upgrade: {error:#}");
        }
        components.serve_agents(agents, &metrics, &readiness).await?;
        components.start_tasks();
        components.start_kubernetes_tasks();
        let sessions = access.sessions.clone();
        drain.spawn_until_drain(tasks::track_cluster_contact(
            consensus.clone(),
            node.clone(),
            sessions.clone(),
            readiness.clone(),
            without_leader,
        ));
        drain.spawn(tasks::end_streams_on_stop(sessions.clone(), readiness.clone(), drain.clone()));

        let agents = pipeline.agents().clone();
        let cluster = ClusterCollector { consensus: consensus.clone(), sessions: sessions.clone(), agents };
        metrics.registry.register_collector(Box::new(cluster));
        metrics.registry.register_collector(CertificateTimeLeft::of(own.current));
        metrics.registry.register_collector(DataDirectory::at(&config.data_dir));
        let health = metrics::serve_until(
            config.listen.health,
            metrics.into_shared(),
            readiness.clone(),
            drain.signal(),
        )
        .await?;
        tracing::info!(
            cluster = %node.cluster,
            node = node.node_id,
            agents = %agents_address,
            peers = %peers_address,
            %health,
            "the coordinator is running"
        );
        Ok(Running {
            agents: agents_address,
            peers: peers_address,
            health,
            bouncers,
            node,
            consensus,
            pipeline,
            readiness,
            sessions,
            ring,
            drain,
            raft_threads,
        })
    })
}

/// Starts the Raft node, and corrects the clock of this process by those of the other coordinators.
async fn start_consensus(
    raft: &Handle,
    config: &Config,
    node: &Node,
    own: &OwnIdentities,
    timing: Timing,
    drain: &Drain,
) -> anyhow::Result<Consensus> {
    let start = Consensus::start(RaftSettings {
        node_id: node.node_id,
        cluster: node.cluster.clone(),
        data_dir: config.data_dir.clone(),
        store: StoreKind::for_node(&config.data_dir, config.store),
        is_alone: node.cluster == crate::single_host::CLUSTER && config.listen.peers.ip().is_loopback(),
        peers: own.dialer.clone(),
        timing,
        clock: MachineClock::default(),
    });
    let consensus = raft.spawn(start).await?.map_err(|error| with_advice(error, &config.data_dir))?;
    let timekeeper = consensus.clone();
    drain.spawn_until_drain(async move { timekeeper.monitor_clocks(clock::follow).await });
    Ok(consensus)
}

/// Starts what receives and judges evidence, and what sends events to journald and syslog. A coordinator that is stopped first
/// finishes sending events, and then hands the leadership over.
async fn start_pipeline(
    config: &Config,
    consensus: &Consensus,
    metrics: &mut Metrics,
    drain: &Drain,
) -> anyhow::Result<EvidencePipeline> {
    let limits = config.history.within(config.budget, &config.data_dir);
    let history = History::open(limits, &config.data_dir, consensus.node_id(), metrics).await;
    let archive = (config.evidence_archive, config.data_dir.as_path());
    let locations = geoip::open(&config.geoip).await;
    let pipeline = EvidencePipeline::start(
        consensus.clone(),
        archive,
        history,
        locations.clone(),
        (config.planned_memory().unwrap_or_default(), config.budget),
        metrics,
        drain.token(),
    )?;
    let components = pipeline.agents().components().clone();
    if let Some(limit) = config.known_memory().or(config.planned_memory()) {
        drain.spawn_until_drain(limit.watch(components.clone(), consensus.node_id()));
    }
    drain.spawn_until_drain(geoip::follow(locations, config.geoip.clone(), components, consensus.node_id()));
    let relays = relay::start(&config.events, pipeline.events(), consensus, metrics, &drain.token());
    let (leader, sending) = (consensus.clone(), relays.clone());
    drain.run_before_drain(async move {
        sending.stop().await;
        leader.hand_over_leadership(LEADER_HANDOVER_TIMEOUT).await;
    });
    let stopped = drain.signal();
    drain.spawn(async move {
        stopped.await;
        relays.stop().await;
    });
    Ok(pipeline)
}

impl Running {
    /// Waits until the coordinator has stopped, on request or because its store failed.
    ///
    /// Errors: the store failed. The process must then exit.
    pub async fn finished(self) -> anyhow::Result<()> {
        let failure = tokio::select! {
            () = self.drain.started() => None,
            reason = self.consensus.wait_for_failure() => Some(reason),
        };
        self.drain.start();
        if let Err(unfinished) = self.drain.finish(DRAIN_TIMEOUT).await {
            tracing::warn!(unfinished, "some tasks did not end in time");
        }
        if timeout(FLUSH_TIMEOUT, self.pipeline.events().flush()).await.is_err() {
            tracing::warn!("the last events are not in the history, because the disk is too slow");
        }
        self.consensus.shutdown().await;
        self.raft_threads.stop().await;
        match failure {
            None => {
                tracing::info!("stopped");
                Ok(())
            }
            Some(reason) => Err(anyhow::anyhow!("stopped because the store failed: {reason}")),
        }
    }

    /// Issues an identity to a sensor, responder or relay in this process. It is registered like any other agent,
    /// without a token that is sent over the network.
    ///
    /// Errors: there is no leader, or the registry refuses the agent.
    pub fn local_identity(&self, role: Role, id: &str) -> BoxFuture<'static, anyhow::Result<Identity>> {
        let (consensus, ring, node) = (self.consensus.clone(), self.ring.clone(), self.node.clone());
        let id = id.to_owned();
        Box::pin(async move {
            let id = crate::single_host::resolve(&consensus.ledger(), id);
            local_agents::issue_identity(&consensus, &ring, &node, role, &id).await
        })
    }

    /// Removes the decoy of this process from the registry, if there is one, so that it does not count as missing.
    ///
    /// Errors: there is no leader.
    pub fn remove_local_decoy(&self) -> BoxFuture<'_, anyhow::Result<()>> {
        Box::pin(local_agents::remove_decoy(&self.consensus, &self.node))
    }

    /// Gives a single host a name, for which [`crate::single_host::LOCAL`] then stands. Returns the name that it has.
    ///
    /// Errors: there is no leader, or the registry refuses the agents.
    pub fn name_single_host<'a>(&'a self, name: &'a str) -> BoxFuture<'a, anyhow::Result<String>> {
        Box::pin(crate::renaming::rename(&self.consensus, &self.ring, &self.node, name))
    }
}

/// Creates the cluster's ledger with this node as its only member. [`crate::never_block`] adds the never-block
/// entries soon afterwards.
async fn initialise_cluster(consensus: &Consensus, node: &Node) -> anyhow::Result<()> {
    let (peers, agents) = (node.advertise_peers.to_string(), node.advertise_agents.to_string());
    consensus.initialise(peers, agents, Vec::new()).await.context("the new cluster could not be initialised")
}

/// Adds what to do to an error that the data directory has caused.
fn with_advice(error: anyhow::Error, data_dir: &Path) -> anyhow::Error {
    if Unfit::find(data_dir).is_none() {
        return error;
    }
    anyhow::anyhow!(
        "{error:#}. `netguard status` on this host prints the remedy. For a pod, delete its volume, or see docs/recovery.md if no other \
         coordinator has the data"
    )
}
