//! Removes expired agents from the registry, and accepts the networks of sensors.

use super::{
    Service,
    agents::from_registry,
    error::ServiceError,
    text, to_u32,
    writer::{ChangeContext, Written},
};
use netguard_cluster::wall_clock;
use netguard_ledger::{Command, MAX_AGENTS, MAX_PRUNED_AT_ONCE, Outcome};
use netguard_proto::v1;

/// The most agents listed in one response; the count includes all of them.
const MAX_LISTED_AGENTS: usize = 1_000;

impl Service {
    /// Removes agents whose certificates ended so long ago that they cannot renew them; a dry run only lists them.
    pub(crate) async fn prune_agents(
        &self,
        by: ChangeContext,
        request: v1::PruneAgentsRequest,
    ) -> Result<v1::PruneAgentsResponse, ServiceError> {
        let v1::PruneAgentsRequest { dry_run } = request;
        let ledger = self.ledger();
        let now = wall_clock::now().max(ledger.now());
        let count = ledger.unrenewable_agents(now).count();
        let agents = ledger
            .unrenewable_agents(now)
            .take(MAX_LISTED_AGENTS)
            .map(|row| from_registry(row, now).into())
            .collect();
        if !dry_run {
            let writer = self.writer("agents.prune", by);
            // One command more than needed: further agents may have expired meanwhile.
            for number in 0..=(MAX_AGENTS / MAX_PRUNED_AT_ONCE) {
                let chunk = u32::try_from(number).unwrap_or(u32::MAX);
                let applied = writer.commit_chunk(chunk, Command::AgentsPrune { at_once: true }).await?;
                match applied.outcome? {
                    Outcome::Pruned(_) => {}
                    _ => break,
                }
            }
        }
        Ok(v1::PruneAgentsResponse { count: to_u32(count), agents })
    }

    /// Accepts networks as those of a sensor; an empty set stands for all that it reports.
    pub(crate) async fn accept_networks(
        &self,
        by: ChangeContext,
        request: v1::AcceptNetworksRequest,
    ) -> Result<Written, ServiceError> {
        let networks = request.networks.iter().map(|network| text::parse_prefix(network));
        let networks = networks.collect::<Result<_, _>>()?;
        let sensor = text::parse_agent_id("sensor", request.id)?;
        let sensor = crate::single_host::resolve(&self.ledger(), sensor);
        let sensor_name = sensor.clone();
        self.writer("sensor.accept", by)
            .commit_and_describe(Command::NetworksAccept { sensor, networks }, |outcome| match outcome {
                Outcome::Unchanged => format!("{sensor_name} has no networks that wait to be accepted"),
                _ => format!("sensor {sensor_name} may now report about these networks"),
            })
            .await
    }
}
