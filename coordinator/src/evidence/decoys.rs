//! What decoys have to know of the fleet, and the honeytokens that agents look for.

mod attacked;
mod honeytokens;
mod own_networks;

pub(crate) use honeytokens::HoneytokenHub;
pub(crate) use own_networks::OwnNetworks;

use super::flow_summaries::FlowSummaries;
use crate::{enforcement::agents::Agents, feeds::FeedSets};
use netguard_cluster::raft::Consensus;
use netguard_core::net::Prefix;
use netguard_ledger::Ledger;
use netguard_proto::{
    convert::{AgentStatus, address, address_bytes, ip_of},
    v1,
};
use std::{
    net::IpAddr,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};
use tokio::time::Instant;

/// After this time, a change of the policy or of a sensor's networks applies to decoys.
pub(crate) const REFRESH_INTERVAL: Duration = Duration::from_secs(1);

/// Most own networks in an instruction, which then has less than 2 MiB.
const MAX_NETWORKS: usize = 65_536;

/// Computes the instructions of decoys. It does nothing while none is connected.
#[derive(Debug)]
pub(crate) struct DecoyHub {
    consensus: Consensus,
    agents: Agents,
    summaries: FlowSummaries,
    feeds: FeedSets,
    own_networks: Mutex<Option<(Instant, Arc<OwnNetworks>)>>,
    survey: tokio::sync::Mutex<Option<(Instant, Arc<Survey>)>>,
}

/// What only all coordinators together know.
#[derive(Debug, Default)]
pub(crate) struct Survey {
    attacked: Vec<v1::AttackedPort>,
    /// The decoys that speak SSH, sorted by name.
    ssh_decoys: Vec<(String, IpAddr)>,
}

impl DecoyHub {
    pub(crate) fn new(
        consensus: Consensus,
        agents: Agents,
        summaries: FlowSummaries,
        feeds: FeedSets,
    ) -> Self {
        Self {
            consensus,
            agents,
            summaries,
            feeds,
            own_networks: Mutex::default(),
            survey: Default::default(),
        }
    }

    pub(crate) fn own_networks(&self) -> Arc<OwnNetworks> {
        let mut known = self.own_networks.lock().unwrap_or_else(PoisonError::into_inner);
        // They are read from every sensor's row, so each sensor adds a millisecond.
        let max_age = REFRESH_INTERVAL + Duration::from_millis(self.consensus.ledger().sensor_count() as u64);
        known.take_if(|(at, _)| at.elapsed() >= max_age);
        let read = || (Instant::now(), Arc::new(OwnNetworks::of(&self.consensus.ledger())));
        known.get_or_insert_with(read).1.clone()
    }

    /// Returns a survey that is younger than `max_age`. All decoys share it.
    pub(crate) async fn survey(&self, max_age: Duration) -> Arc<Survey> {
        let mut known = self.survey.lock().await;
        if let Some((at, survey)) = &*known
            && at.elapsed() < max_age
        {
            return survey.clone();
        }
        let (fleet, attacked) =
            tokio::join!(self.agents.query_role(&self.consensus, "decoy"), self.attacked_ports());
        let ssh_decoys =
            fleet.agents.values().filter_map(|it| Some((it.id.clone(), ssh_address(it)?))).collect();
        known.insert((Instant::now(), Arc::new(Survey { attacked, ssh_decoys }))).1.clone()
    }

    /// Returns the networks whose passwords a decoy keeps only as digests: the own ones, and all that are never blocked.
    fn colleagues(&self, ledger: &Ledger) -> Vec<v1::Prefix> {
        let own = self.own_networks();
        let never_blocked =
            ledger.computed_never_block().flat_map(|(_, entries)| entries).map(|it| it.prefix);
        let all = own.iter().chain(never_blocked).chain(ledger.allowlist().map(|entry| entry.prefix));
        let mut networks: Vec<Prefix> = all.take(MAX_NETWORKS + 1).collect();
        if networks.len() > MAX_NETWORKS {
            // No colleague may be left out, so every password becomes a digest.
            networks = ["0.0.0.0/0", "::/0"].iter().filter_map(|all| all.parse().ok()).collect();
        }
        networks.into_iter().map(Into::into).collect()
    }

    pub(crate) fn instruction(&self, decoy: &str, survey: &Survey) -> v1::DecoyInstruction {
        let ledger = self.consensus.ledger();
        let trusted = &ledger.policy().trusted;
        let requested = ledger.requested_ports(decoy).iter().map(|it| v1::RequestedPort {
            protocol: it.protocol.clone(),
            port: it.port.into(),
            open: it.open,
        });
        // The decoys form a ring, by their names.
        let others = survey.ssh_decoys.iter().filter(|(name, _)| name != decoy);
        let next = others.min_by_key(|(name, _)| name.as_str() < decoy);
        v1::DecoyInstruction {
            own_networks: self.colleagues(&ledger),
            exempt: ledger
                .policy()
                .ranges
                .union(trusted.scanners.iter().chain(&trusted.proxies).chain(&trusted.fronts))
                .prefixes()
                .map(Into::into)
                .collect(),
            attacked: survey.attacked.clone(),
            requested: requested.collect(),
            next_decoy: next.map(|(_, address)| address_bytes(*address)).unwrap_or_default(),
        }
    }
}

/// Returns the address at which a decoy has port 22. Beside a decoy on another port, that may be a real server.
fn ssh_address(agent: &AgentStatus) -> Option<IpAddr> {
    let mut listeners = agent.decoy.as_ref()?.listeners.iter();
    let listener = listeners.find(|it| it.open && it.protocol == "ssh" && it.port == 22)?;
    let bound = address("listener.address", &listener.address).ok().filter(|bound| !bound.is_unspecified());
    let found = bound.or_else(|| Some(ip_of(&agent.address)?.to_canonical()));
    found.filter(|address| !address.is_loopback())
}
