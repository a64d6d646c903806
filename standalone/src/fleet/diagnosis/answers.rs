//! Queries the fleet about this host.

use crate::fleet::host::Host;
use netguard_client::membership::{self, Refusal};
use netguard_cluster::node::{HostPort, Node};
use netguard_core::{identity::Role, shard::NodeId};
use netguard_daemon::identity::Identity;
use netguard_ledger::IDS_PER_INCARNATION;
use netguard_proto::v1::OwnProblems;
use serde_json::Value;
use std::time::Duration;
use tokio::{net::TcpStream, task::JoinSet, time::timeout};

/// Time for a lost SYN, a handshake, and a coordinator that catches up before it refuses a caller.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);

/// What the coordinators say. The default stands for a fleet that was not queried.
#[derive(Debug, Default)]
pub(in crate::fleet) struct Answers {
    /// A coordinator that accepts the agents of this host.
    pub(in crate::fleet) server: Option<String>,
    /// The coordinators that were queried, if none of them has answered.
    pub(in crate::fleet) silent: Vec<String>,
    pub(super) refusal: Option<Refusal>,
    pub(in crate::fleet) reported: Option<OwnProblems>,
    pub(super) coordinator: Listing,
    /// The other coordinators that accept connections. They are counted only if that of this host does not work.
    pub(super) reached_coordinators: usize,
}

/// How a cluster with a leader lists the coordinator of this host.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Listing {
    #[default]
    Unknown,
    Present,
    Missing,
    /// The cluster comes from a recovery after the one that has this coordinator.
    Succeeded {
        by: NodeId,
    },
}

impl Answers {
    /// Queries the coordinators that the host knows, and `further` ones.
    pub(super) async fn query(host: &Host, further: &[String]) -> Self {
        let has_coordinator = host.has(Role::Coordinator).unwrap_or_default();
        // A coordinator that was removed or replaced still accepts the agents of its own host.
        let mut servers = if has_coordinator { host.other_coordinators() } else { host.coordinators() };
        let own = host.own_address().ok().map(String::from);
        servers.extend(further.iter().filter(|server| Some(*server) != own.as_ref()).cloned());
        servers.sort();
        servers.dedup();

        let mut answers = Self::default();
        let usable = |role| host.identity(role).ok()?.filter(|_| !host.has_former_identity(role));
        if let Some(identity) = usable(Role::Responder).or_else(|| usable(Role::Sensor)) {
            answers.query_agents(&identity, &servers).await;
        }
        // A busy coordinator can be late. A role that works has shown that the fleet is in reach.
        let witness = if has_coordinator { Role::Coordinator } else { Role::Responder };
        let is_working = host.check(witness).await.is_ok();
        if is_working {
            answers.silent.clear();
        }
        if let Some((responder, server)) = usable(Role::Responder).zip(answers.server.clone()) {
            let reported = timeout(ANSWER_TIMEOUT, membership::own_problems(&responder, &server)).await;
            answers.reported = reported.ok().and_then(Result::ok);
        }
        if has_coordinator && !host.is_joining() && answers.silent.is_empty() {
            let is_listed = is_working && answers.refusal.is_none();
            answers.coordinator =
                if is_listed { Listing::Present } else { find_listing(host, &servers).await };
        }
        if has_coordinator
            && !is_working
            && answers.silent.is_empty()
            && answers.coordinator == Listing::Unknown
        {
            answers.reached_coordinators = count_reached(host.other_coordinators()).await;
        }
        answers
    }

    /// One acceptance counts more than refusals, since a coordinator that has just joined knows no host yet.
    async fn query_agents(&mut self, identity: &Identity, servers: &[String]) {
        let mut calls = JoinSet::new();
        for server in servers {
            let (identity, server) = (identity.clone(), server.clone());
            calls.spawn(async move {
                let answer = timeout(ANSWER_TIMEOUT, membership::refusal(&identity, &server)).await;
                Some((answer.ok()?.ok()?, server))
            });
        }
        while let Some(call) = calls.join_next().await {
            match call.ok().flatten() {
                Some((None, server)) => {
                    (self.server, self.refusal) = (Some(server), None);
                    return;
                }
                Some((refusal, _)) if self.refusal.is_none_or(|known| known == Refusal::Unknown) => {
                    self.refusal = refusal;
                }
                _ => {}
            }
        }
        if self.refusal.is_none() {
            self.silent = servers.to_vec();
        }
    }

    /// Returns whether the fleet has seen two machines with the identity of this host.
    pub(super) fn is_shared(&self) -> bool {
        self.reported.as_ref().is_some_and(|reported| reported.is_shared)
    }
}

async fn count_reached(servers: Vec<String>) -> usize {
    let attempts = servers.into_iter().map(|server| timeout(ANSWER_TIMEOUT, TcpStream::connect(server)));
    let connections = attempts.collect::<JoinSet<_>>().join_all().await;
    connections.iter().filter(|connection| matches!(connection, Ok(Ok(_)))).count()
}

async fn find_listing(host: &Host, servers: &[String]) -> Listing {
    for server in servers {
        let Some((own, status)) = status_at(host, server).await else { continue };
        let Some(leader) = status["leader"].as_u64() else { continue };
        return match (member(&status, own), (leader / IDS_PER_INCARNATION).cmp(&(own / IDS_PER_INCARNATION)))
        {
            (Some(_), _) => Listing::Present,
            (None, std::cmp::Ordering::Greater) => Listing::Succeeded { by: leader },
            (None, std::cmp::Ordering::Equal) => Listing::Missing,
            // That cluster was itself replaced.
            (None, std::cmp::Ordering::Less) => continue,
        };
    }
    Listing::Unknown
}

/// Returns whether the coordinator of this host answers at an address that is not of this machine.
pub(super) async fn has_original_at(host: &Host, address: &HostPort) -> bool {
    status_at(host, &address.to_string()).await.is_some_and(|(own, status)| status["answered_by"] == own)
}

/// Returns the id of this host's coordinator, and the status that `server` gives.
async fn status_at(host: &Host, server: &str) -> Option<(NodeId, Value)> {
    let own = Node::load(&host.directory(Role::Coordinator).ok()?).ok()?.node_id;
    let mut admin = host.admin().await.ok()?;
    server.clone_into(&mut admin.server);
    Some((own, timeout(ANSWER_TIMEOUT, admin.json(&["status"])).await.ok()?.ok()?))
}

/// Returns a coordinator of a status.
pub(in crate::fleet) fn member(status: &Value, id: u64) -> Option<&Value> {
    status["coordinators"].as_array()?.iter().find(|member| member["id"] == id)
}
