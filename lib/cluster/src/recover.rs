//! Disaster recovery: makes a new cluster of one coordinator from a surviving disk or a backup, after a majority
//! lost its disks.
//!
//! Invariants:
//!
//! * The source is never modified.
//! * The old content of the data directory is kept beside the new one.
//! * An interrupted recovery has no effect, or the next start completes it ([`finish`]).

mod at_start;
mod install;
mod source;

pub use at_start::{RecoveryRequest, recover_at_start};
pub use install::{finish, is_unfinished};
use netguard_daemon::BoxFuture;

use crate::{
    node::{Advertise, DataDir, HostPort, Node},
    raft::ClusterState,
    setup::{self, JoinSettings},
    store::StoreKind,
};
use anyhow::Context as _;
use netguard_core::{plural::counted, shard::NodeId};
use netguard_daemon::{client, identity::Identity};
use netguard_proto::PEER_SERVER_NAME;
use source::Source;
use std::{
    collections::BTreeMap,
    fmt::{self, Write as _},
    path::{Path, PathBuf},
};
use tokio::task::JoinSet;

/// The file in a recovered data directory with the addresses of the former coordinators, by their ids.
pub const REPLACED_FILE: &str = "replaced.json";

/// The alert channels of the source, until `netguard init` has given them to the relay.
pub const RESTORED_CHANNELS_FILE: &str = "channels.restored";

/// Enrols a coordinator that adds itself to the cluster when it runs, in place of the one that the data directory may have. Returns
/// the directory to which the files of that one have moved.
///
/// Errors: the cluster has refused it, and nothing has changed. The call can be repeated.
pub fn join_in_place(settings: JoinSettings) -> BoxFuture<'static, anyhow::Result<Option<PathBuf>>> {
    Box::pin(async move {
        install::check_not_running(&settings.data_dir)?;
        let place = install::StagedNode::for_joining(&settings.data_dir)?;
        let node = match Node::load(place.path()) {
            Ok(earlier) => earlier,
            Err(_) => {
                setup::join_as_member(&JoinSettings { data_dir: place.path().to_owned(), ..settings }).await?
            }
        };
        place.commit(node.node_id)
    })
}

/// The source and the destination of a recovery.
#[derive(Debug, Clone)]
pub struct Recovery {
    /// The data directory of a coordinator that is stopped, or a backup.
    pub from: PathBuf,
    pub data_dir: PathBuf,
    pub store: StoreKind,
    /// Address of the new coordinator for agents; `None` means that of the coordinator whose directory is the source.
    pub advertise_agents: Option<HostPort>,
    /// The same for other coordinators.
    pub advertise_peers: Option<HostPort>,
}

/// A recovery that was checked and can be carried out. Nothing has been changed yet.
#[derive(Debug)]
pub struct RecoveryPlan {
    recover: Recovery,
    source: Source,
    agents: HostPort,
    peers: HostPort,
    /// Voters of the old cluster that still answer, with their addresses for other coordinators.
    answering: BTreeMap<NodeId, String>,
}

impl Recovery {
    /// Returns the recovery of a coordinator from its own data directory, with the addresses in its configuration.
    #[must_use]
    pub fn from_own_data(data_dir: &Path, advertise: &Advertise, store: Option<StoreKind>) -> Self {
        Self {
            from: data_dir.to_owned(),
            data_dir: data_dir.to_owned(),
            store: store.unwrap_or_default(),
            advertise_agents: advertise.agents.clone(),
            advertise_peers: advertise.peers.clone(),
        }
    }

    /// Reads the source, and checks which coordinators of the old cluster still answer.
    ///
    /// Errors: a source that cannot be used, a coordinator that runs on one of the directories, a missing address.
    pub fn plan(self) -> BoxFuture<'static, anyhow::Result<RecoveryPlan>> {
        Box::pin(async move {
            install::check_not_running(&self.data_dir)?;
            finish(&self.data_dir)?;
            let mut source = Source::read(&self.from, &self.data_dir).await?;
            let answering = answering_voters(&source).await?;
            if source.node_id.is_none() {
                source.keep_revocations(&self.data_dir).await;
            }
            let (known_agents, known_peers) = source.addresses().unzip();
            let missing = |flag| {
                format!(
                    "{flag} is missing: give the address at which others will reach this coordinator, if possible one that \
                 an old coordinator had"
                )
            };
            let agents = self
                .advertise_agents
                .clone()
                .or(known_agents)
                .with_context(|| missing("--advertise-agents"))?;
            let peers =
                self.advertise_peers.clone().or(known_peers).with_context(|| missing("--advertise-peers"))?;
            Ok(RecoveryPlan { recover: self, source, agents, peers, answering })
        })
    }
}

impl RecoveryPlan {
    /// Explains why no recovery is needed, if the coordinators that answer are a majority, counting the one whose
    /// directory is the source.
    #[must_use]
    pub fn why_unnecessary(&self) -> Option<String> {
        let ClusterState { voters, .. } = &self.source.cluster_state;
        let own = self.source.node_id.filter(|id| voters.contains(id));
        let up = voters.iter().filter(|id| self.answering.contains_key(id) || own == Some(**id)).count();
        if up * 2 <= voters.len() {
            return None;
        }
        let answering: Vec<String> =
            self.answering.iter().map(|(id, address)| format!("{id} at {address}")).collect();
        let start = own.filter(|id| !self.answering.contains_key(id)).map_or_else(String::new, |id| {
            format!(" Start coordinator {id} again with its directory, as it is.")
        });
        Some(format!(
            "{up} of {} coordinators are left, which is a majority (answering: {}).{start} A recovery would create a second \
             cluster beside them. To give them up, stop them and use --force",
            voters.len(),
            if answering.is_empty() { "none".to_owned() } else { answering.join(", ") }
        ))
    }

    /// Writes the new cluster's only coordinator to the data directory.
    ///
    /// Errors: the disk cannot be read or written; the previous content is kept.
    pub fn execute(self) -> BoxFuture<'static, anyhow::Result<Node>> {
        Box::pin(async move {
            let Self { recover, source, agents, peers, .. } = self;
            let Source { cluster_state, authorities, description, files, .. } = source;
            let place = install::StagedNode::new(&recover.data_dir)?;
            for (name, content) in files {
                place.add(&name, &content)?;
                if name == crate::backup::CHANNELS_FILE {
                    place.add(RESTORED_CHANNELS_FILE, &content)?;
                }
            }
            let replaced: BTreeMap<_, _> =
                cluster_state.addresses.iter().map(|(id, (peer, _))| (id, peer)).collect();
            place.add(REPLACED_FILE, &serde_json::to_vec(&replaced)?)?;
            let cluster = cluster_state.ledger.cluster().to_owned();
            let raft = place.path().join("raft");
            let addresses = (peers.to_string(), agents.to_string());
            let node_id = cluster_state
                .write_recovered(&raft, recover.store, addresses, &format!("recovered from {description}"))
                .await?;
            let node =
                Node { cluster, node_id, advertise_agents: agents, advertise_peers: peers, first: true };
            setup::store_with_new_identities(place.path(), &authorities.current, &node)?;
            authorities.store(place.path())?;
            place.commit(node_id)?;
            Ok(node)
        })
    }
}

/// Describes what the recovery will do.
impl fmt::Display for RecoveryPlan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ClusterState { ledger, log_index, voters, .. } = &self.source.cluster_state;
        let voters = voters.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
        writeln!(f, "Cluster {} will be recovered from {}.\n", ledger.cluster(), self.source.description)?;
        writeln!(f, "  contains     everything up to log entry {log_index}: {}", summary(ledger))?;
        writeln!(f, "  replaces     coordinators {voters}, whose disks must not be used any more")?;
        writeln!(f, "  agents       keep their identities and connect to {}", self.agents)?;
        writeln!(f, "  coordinators join at {}", self.peers)?;
        write!(f, "  written to   {}", self.recover.data_dir.display())?;
        let before = DataDir::at(&self.recover.data_dir).existing_file().is_some();
        writeln!(f, "{}", if before { " (the old content is kept beside it)" } else { "" })?;
        for (id, address) in &self.answering {
            writeln!(
                f,
                "  ! coordinator {id} at {address} is still running: stop it, and join its host again"
            )?;
        }
        Ok(())
    }
}

fn summary(ledger: &netguard_ledger::Ledger) -> String {
    let mut text = format!(
        "{}, {}",
        counted(ledger.decision_count(), "decision"),
        counted(ledger.allowlist_count(), "allowlist entry")
    );
    let agents = ledger.agents().filter(|agent| agent.revoked.is_none()).count();
    let _ = write!(text, ", {agents} enrolled, policy version {}", ledger.policy_version());
    text
}

/// Returns the voters that accept a connection from other coordinators and have a certificate of this cluster.
async fn answering_voters(source: &Source) -> anyhow::Result<BTreeMap<NodeId, String>> {
    let ClusterState { ledger, addresses, voters, .. } = &source.cluster_state;
    let mut probes = JoinSet::new();
    for (id, (address, _)) in addresses.iter().filter(|(id, _)| voters.contains(id)) {
        // The source holds the authorities' keys, so each voter can be called with an identity of its own.
        let (_, mut identity): (Identity, Identity) =
            setup::own_identities(&source.authorities.current, ledger.cluster(), *id)?;
        identity.ca_pem = source.authorities.peers_ca();
        let (id, address) = (*id, address.clone());
        probes.spawn(async move {
            client::connect(&identity, &address, PEER_SERVER_NAME).await.ok().map(|_| (id, address))
        });
    }
    Ok(probes.join_all().await.into_iter().flatten().collect())
}
