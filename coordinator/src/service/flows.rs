//! Flow summaries of all coordinators.

use super::{Service, error::ServiceError};
use crate::{
    evidence::flow_summaries::{FlowQuery, FlowQueryResult},
    single_host,
};
use netguard_cluster::wall_clock::now;
use netguard_core::shard::NodeId;
use netguard_proto::v1;

/// The conversations that match a query.
#[derive(Debug)]
pub(crate) struct FlowList {
    pub(crate) flows: FlowQueryResult,
    /// Coordinators that did not answer. What only they know is missing.
    pub(crate) silent: Vec<NodeId>,
}

impl Service {
    pub(crate) async fn list_flows(
        &self,
        request: v1::ListFlowsRequest,
    ) -> Result<v1::ListFlowsResponse, ServiceError> {
        let FlowList { flows, silent } = self.flows(FlowQuery::parse(&request, now())?).await;
        Ok(v1::ListFlowsResponse { silent, ..flows.into() })
    }

    /// Queries every live coordinator for the flows that its sensors reported.
    pub(crate) async fn flows(&self, mut query: FlowQuery) -> FlowList {
        query.sensor = query.sensor.map(|sensor| single_host::resolve(&self.ledger(), sensor));
        let (flows, silent) = self.shared.pipeline.query_flows(query).await;
        FlowList { flows, silent }
    }
}
