//! `rollouts`: large changes that are enforced on a few hosts first.

use super::{POLL_INTERVAL, change};
use crate::{
    Failure,
    args::RolloutCommand,
    cluster::{Cluster, Retry},
    moment::ago,
    output::{Output, View, table},
};
use netguard_client::progress::Progress;
use netguard_core::rollout::RolloutState;
use netguard_proto::{
    json::{Rollout, Rollouts},
    v1::{EndRolloutRequest, ListRolloutsRequest, preview_request::Change},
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
        RolloutCommand::List => output.show(&fetch(cluster).await?),
        RolloutCommand::Wait { id } => {
            let ended = wait(id, cluster).await?;
            let is_reverted = ended.rollouts.iter().any(|it| it.state == RolloutState::Reverted.name());
            output.show(&ended)?;
            if is_reverted { Err(Failure::Refused(format!("rollout {id} was reverted"))) } else { Ok(()) }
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

async fn fetch(cluster: &mut Cluster) -> Result<Rollouts, Failure> {
    let all = ListRolloutsRequest {};
    Ok(cluster.call(Retry::Safe, async |mut client| client.list_rollouts(all).await).await?.into())
}

/// Returns the id and the number of decisions of each rollout in progress, or nothing if the cluster does not answer.
pub(super) async fn pending(cluster: &mut Cluster) -> Vec<(u64, u64)> {
    let all = fetch(cluster).await.into_iter().flat_map(|found| found.rollouts);
    all.filter(|it| it.state == RolloutState::Canary.name()).map(|it| (it.id, it.decisions)).collect()
}

async fn wait(id: u64, cluster: &mut Cluster) -> Result<Rollouts, Failure> {
    let line = Progress::start("rolling out");
    loop {
        let mut found = fetch(cluster).await?;
        found.rollouts.retain(|rollout| rollout.id == id);
        let Some(rollout) = found.rollouts.first() else {
            return Err(Failure::Refused(format!(
                "there is no rollout {id}: `netguard rollouts` lists them"
            )));
        };
        if rollout.state != RolloutState::Canary.name() {
            return Ok(found);
        }
        line.describe(&progress(rollout));
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
