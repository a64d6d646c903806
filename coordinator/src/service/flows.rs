//! Flow summaries of all coordinators.

use super::Service;
use crate::{
    evidence::flow_summaries::{FlowQuery, FlowQueryResult},
    single_host,
};
use netguard_core::shard::NodeId;

/// The conversations that match a query.
#[derive(Debug)]
pub(crate) struct FlowList {
    pub(crate) flows: FlowQueryResult,
    /// Coordinators that did not answer. What only they know is missing.
    pub(crate) silent: Vec<NodeId>,
}

impl Service {
    /// Queries every live coordinator for the flows that its sensors reported.
    pub(crate) async fn flows(&self, mut query: FlowQuery) -> FlowList {
        query.sensor = query.sensor.map(|sensor| single_host::resolve(&self.ledger(), sensor));
        let (flows, silent) = self.shared.pipeline.query_flows(query).await;
        FlowList { flows, silent }
    }
}
