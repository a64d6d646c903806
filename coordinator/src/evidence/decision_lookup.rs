//! Returns the source of a decision to sensors, which have the log lines about it.

use netguard_cluster::raft::Consensus;
use netguard_core::decision::Target;
use netguard_proto::{
    convert,
    v1::{FindSourceRequest, FindSourceResponse, decision_service_server::DecisionService},
};
use tonic::{Request, Response, Status};

/// `DecisionService`, behind the authorisation layer.
#[derive(Debug, Clone)]
pub struct DecisionLookup(pub(super) Consensus);

impl DecisionService for DecisionLookup {
    async fn find_source(
        &self,
        request: Request<FindSourceRequest>,
    ) -> Result<Response<FindSourceResponse>, Status> {
        let id = convert::decision_id("decision_id", &request.get_ref().decision_id)?;
        let ledger = self.0.ledger();
        let ended = || ledger.ended_decision(id).map(|ended| &ended.decision);
        let Some(decision) = ledger.decision(id).or_else(ended) else {
            return Err(Status::not_found(format!("no decision has the id {id}, or it ended long ago")));
        };
        match decision.target {
            Target::Source(source) | Target::SourceAt(_, source) => {
                Ok(Response::new(FindSourceResponse { source: Some(source.into()) }))
            }
            Target::Service(_) | Target::Flood(_) => {
                Err(Status::not_found(format!("decision {id} is about a service, not about a source")))
            }
        }
    }
}
