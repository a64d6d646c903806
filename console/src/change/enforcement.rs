//! Changes about rollouts.

use super::{
    Wrong,
    action::{Action, Input, Trial, Words, only_reason},
};
use crate::{
    parts::{Place, counted},
    problem::Problem,
    untrusted::text,
};
use maud::html;
use netguard_proto::{
    json::Rollout,
    v1::{EndRolloutRequest, preview_request::Change as Request},
};

pub(super) const PROMOTE: Action = Action {
    place: Place::Hosts,
    fields: only_reason,
    title: |name, _| html! { "Put in force on all hosts: " (name) },
    request: |input| end_rollout(input).map(Request::PromoteRollout),
    preview: |trial| Box::pin(promote(trial)),
};

pub(super) const REVERT: Action = Action {
    place: Place::Hosts,
    fields: only_reason,
    title: |name, _| html! { "Take back: " (name) },
    request: |input| end_rollout(input).map(Request::RevertRollout),
    preview: |trial| Box::pin(revert(trial)),
};

fn end_rollout(input: Input<'_>) -> Result<EndRolloutRequest, Wrong> {
    Ok(EndRolloutRequest { id: input.change.number()?, reason: input.reason })
}

async fn rollout(Trial { visitor, change, .. }: Trial<'_>) -> Result<Rollout, Problem> {
    let rollouts = visitor.rollouts().await?;
    let rollout = rollouts.into_iter().find(|rollout| rollout.id.to_string() == change.what.trim());
    rollout.ok_or_else(|| Problem::Refused(format!("there is no rollout {}", change.what)))
}

async fn promote(trial: Trial<'_>) -> Result<Words, Problem> {
    let hosts = counted(trial.visitor.status().await?.responders, "host");
    let Rollout { summary, decisions, canaries, reports, .. } = rollout(trial).await?;
    let (decisions, canaries) = (counted(decisions, "decision"), counted(canaries.len(), "canary host"));
    let effect = html! { (decisions) " in force on " (hosts) ", instead of " (canaries) "." };
    let troubled = reports.iter().filter(|(_, report)| !report.problem.is_empty());
    let warnings = troubled.map(|(host, report)| html! { (text(host)) " reports: " (text(&report.problem)) });
    Ok(Words { name: summary, effects: vec![effect], warnings: warnings.collect(), ..Words::default() })
}

async fn revert(trial: Trial<'_>) -> Result<Words, Problem> {
    let Rollout { summary, decisions, canaries, .. } = rollout(trial).await?;
    let (decisions, canaries) = (counted(decisions, "decision"), counted(canaries.len(), "canary host"));
    let effect = html! { (decisions) " removed, also on " (canaries) "." };
    Ok(Words { name: summary, effects: vec![effect], ..Words::default() })
}
