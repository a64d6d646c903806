//! `rollouts`: large changes that are enforced on a few hosts first; `breaker`: the circuit breaker that protects
//! known peers.

use super::change;
use crate::{
    Failure,
    args::{BreakerCommand, RolloutCommand},
    cluster::{Cluster, Retry},
    moment::ago,
    output::{Output, View, table},
};
use netguard_proto::{
    json::{Rollout, Rollouts},
    v1::{EndRolloutRequest, ListRolloutsRequest, ResetBreakerRequest, preview_request::Change},
};

/// Describes how the rollout ended, or how its canaries are doing.
fn progress(rollout: &Rollout) -> String {
    if rollout.ended_at.is_some() {
        return rollout.why.clone();
    }
    if rollout.canaries.is_empty() {
        return "waiting for a responder that can be its canary".to_owned();
    }
    let describe = |canary: &String| match rollout.reports.get(canary) {
        None => format!("{canary}: no report yet"),
        Some(report) if !report.problem.is_empty() => format!("{canary}: {}", report.problem),
        Some(report) if report.failing > 0 => {
            format!(
                "{canary}: {} of {} entries are not enforced: {}",
                report.failing, report.elements, report.why_failing
            )
        }
        Some(report) => format!("{canary}: healthy for {} s", report.healthy_seconds),
    };
    rollout.canaries.iter().map(describe).collect::<Vec<_>>().join("; ")
}

impl View for Rollouts {
    fn text(&self, now: u64) -> String {
        let rows = self.rollouts.iter().map(|rollout| {
            [
                rollout.id.to_string(),
                rollout.state.clone(),
                rollout.decisions.to_string(),
                rollout.summary.clone(),
                ago(rollout.opened_at_us, now),
                rollout.opened_by.clone(),
                progress(rollout),
            ]
        });
        table(["ID", "STATE", "DECISIONS", "CHANGE", "STARTED", "BY", "PROGRESS"], rows)
    }
}

pub(super) async fn execute(
    command: Option<RolloutCommand>,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    match command.unwrap_or(RolloutCommand::List) {
        RolloutCommand::List => {
            let list = cluster
                .call(Retry::Safe, async |mut client| client.list_rollouts(ListRolloutsRequest {}).await)
                .await?;
            output.show(&Rollouts::from(list))
        }
        // Ending a rollout for a second time has no effect.
        RolloutCommand::Promote { id, reason } => {
            let request = EndRolloutRequest { id, reason };
            change::make(Retry::Safe, Change::PromoteRollout(request), cluster, output).await
        }
        RolloutCommand::Revert { id, reason } => {
            let request = EndRolloutRequest { id, reason };
            change::make(Retry::Safe, Change::RevertRollout(request), cluster, output).await
        }
    }
}

pub(super) async fn breaker(
    command: BreakerCommand,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let BreakerCommand::Reset { reason } = command;
    let request = ResetBreakerRequest { reason };
    change::make(Retry::Never, Change::ResetBreaker(request), cluster, output).await
}
