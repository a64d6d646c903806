//! Lists and ends rollouts.

use super::{
    Service,
    error::ServiceError,
    writer::{ChangeContext, Writer, Written},
};
use netguard_core::rollout::{CanaryReport, Rollout, RolloutId};
use netguard_ledger::{Command, Outcome};
use netguard_proto::convert;
use std::collections::BTreeMap;

/// A rollout with the last report of each canary.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ListedRollout {
    pub(crate) rollout: Rollout,
    /// By responder.
    pub(crate) reports: BTreeMap<String, CanaryReport>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RolloutList {
    pub(crate) rollouts: Vec<ListedRollout>,
    pub(crate) revision: u64,
}

impl Service {
    pub(crate) async fn rollouts(&self) -> RolloutList {
        let (ledger, agents) = (self.ledger(), self.shared.pipeline.agents());
        let canaries = ledger.rollouts().flat_map(|rollout| rollout.canaries.clone()).collect();
        let fleet = agents
            .query_named(&self.shared.consensus, &[netguard_core::identity::Role::Responder], canaries)
            .await;
        let rollouts = ledger.rollouts().map(|rollout| {
            let canaries = fleet.agents.values().filter(|agent| rollout.canaries.contains(&agent.id));
            let reports = canaries.filter_map(|agent| {
                let mut own_reports = agent.canary_reports.iter();
                Some((agent.id.clone(), own_reports.find(|report| report.rollout == rollout.id)?.clone()))
            });
            ListedRollout { rollout: rollout.clone(), reports: reports.collect() }
        });
        RolloutList { rollouts: rollouts.collect(), revision: ledger.revision() }
    }

    /// Enforces the decisions of a rollout on all hosts.
    pub(crate) async fn promote_rollout(
        &self,
        by: ChangeContext,
        id: RolloutId,
        reason: String,
    ) -> Result<Written, ServiceError> {
        let writer = self.writer("rollout.promote", by);
        let why = reason_with_author(&writer, reason)?;
        writer
            .commit_and_describe(Command::RolloutPromote { id, why }, |outcome| describe_outcome(id, outcome))
            .await
    }

    /// Lifts the decisions of a rollout.
    pub(crate) async fn revert_rollout(
        &self,
        by: ChangeContext,
        id: RolloutId,
        reason: String,
    ) -> Result<Written, ServiceError> {
        let writer = self.writer("rollout.revert", by);
        let why = reason_with_author(&writer, reason)?;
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
            "rollout {id} has ended ({}): {} {}",
            rollout.state.name(),
            rollout.decisions,
            if rollout.decisions == 1 { "decision" } else { "decisions" }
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
