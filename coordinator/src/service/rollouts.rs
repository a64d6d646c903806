//! Lists and ends rollouts.

use super::{
    Service,
    error::ServiceError,
    writer::{ChangeContext, Writer, Written},
};
use crate::caller::Caller;
use netguard_core::{
    plural::counted,
    rollout::{Rollout, RolloutId},
};
use netguard_ledger::{Command, Outcome};
use netguard_proto::{convert, v1};

impl Service {
    pub(crate) async fn list_rollouts(
        &self,
        _: &Caller,
        _: v1::ListRolloutsRequest,
    ) -> Result<v1::ListRolloutsResponse, ServiceError> {
        let (ledger, agents) = (self.ledger(), self.shared.pipeline.agents());
        let canaries = ledger.rollouts().flat_map(|rollout| rollout.canaries.clone()).collect();
        let fleet = agents
            .query_named(&self.shared.consensus, &[netguard_core::identity::Role::Responder], canaries)
            .await;
        let rollouts = ledger.rollouts().map(|rollout| {
            let canaries = fleet.agents.values().filter(|agent| rollout.canaries.contains(&agent.id));
            let reports = canaries.filter_map(|agent| {
                let mut own_reports = agent.canary_reports.iter();
                let report = own_reports.find(|report| report.rollout == rollout.id)?;
                Some((agent.id.clone(), report.clone().into()))
            });
            v1::Rollout { reports: reports.collect(), ..rollout.into() }
        });
        Ok(v1::ListRolloutsResponse { rollouts: rollouts.collect(), revision: ledger.revision() })
    }

    /// Enforces the decisions of a rollout on all hosts.
    pub(crate) async fn promote_rollout(
        &self,
        by: ChangeContext,
        request: v1::EndRolloutRequest,
    ) -> Result<Written, ServiceError> {
        let id = RolloutId(request.id);
        let writer = self.writer("rollout.promote", by);
        let why = reason_with_author(&writer, request.reason)?;
        writer
            .commit_and_describe(Command::RolloutPromote { id, why }, |outcome| describe_outcome(id, outcome))
            .await
    }

    /// Lifts the decisions of a rollout.
    pub(crate) async fn revert_rollout(
        &self,
        by: ChangeContext,
        request: v1::EndRolloutRequest,
    ) -> Result<Written, ServiceError> {
        let id = RolloutId(request.id);
        let writer = self.writer("rollout.revert", by);
        let why = reason_with_author(&writer, request.reason)?;
        writer
            .commit_and_describe(Command::RolloutRevert { id, why }, |outcome| describe_outcome(id, outcome))
            .await
    }
}

pub(super) fn reason_with_author(writer: &Writer, reason: String) -> Result<String, ServiceError> {
    let reason = convert::text("reason", reason)?;
    let author = &writer.caller;
    Ok(if reason.is_empty() { format!("by {author}") } else { format!("by {author}: {reason}") })
}

fn describe_outcome(id: RolloutId, outcome: &Outcome) -> String {
    match outcome {
        Outcome::Rollout(rollout) => format!(
            "rollout {id} has ended ({}): {}",
            rollout.state.name(),
            counted(rollout.decisions, "decision")
        ),
        _ => format!("rollout {id} had already ended"),
    }
}

/// Explains why a decision is enforced on some hosts only.
pub(super) fn pending_reason(rollout: &Rollout) -> String {
    if rollout.canaries.is_empty() {
        return format!("held by rollout {} until it has canaries", rollout.id);
    }
    format!("held by rollout {}: enforced first on {}", rollout.id, rollout.canaries.join(", "))
}
