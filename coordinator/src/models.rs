//! The leader's job: trains models, tries them, and compares them with recent samples.
//!
//! Invariants: each step ends with one command, so the next leader continues where this one ended; days are counted in the
//! samples; nothing else waits for the job.
//!
//! * `schedule` says when a training is due; `training` makes it, and measures drift; `shadow` finds the threshold
//! * `suspects` has the addresses that teach nothing; `files` stores and loads models

mod files;
mod schedule;
mod shadow;
mod suspects;
mod training;

pub(crate) use schedule::progress_of;
pub(crate) use shadow::SHADOW_HOURS;

use crate::evidence::evidence_pipeline::EvidencePipeline;
use netguard_cluster::wall_clock::now;
use netguard_core::{
    policy::{Activation, FalseAlarms},
    trace::TraceParent,
};
use netguard_daemon::ticks;
use netguard_learn::Digests;
use netguard_ledger::{Actor, Command, ModelCommand, ModelState, RequestId, TrainingRequest};
use std::{collections::BTreeMap, time::Duration};
use tokio::time::{Instant, sleep};

/// The pause after a step that had nothing to do, and after one that failed.
const INTERVAL: Duration = Duration::from_secs(1);
const RETRY_PAUSE: Duration = Duration::from_secs(30);

/// What the job knows beyond the ledger.
#[derive(Debug)]
struct Job<'a> {
    pipeline: &'a EvidencePipeline,
    /// For each version, the number of scored hours and the budget with which they were last read.
    observed: BTreeMap<u64, (u64, FalseAlarms)>,
    next_observation: Instant,
}

/// Runs the job whenever this coordinator is the leader.
pub(crate) async fn lead(pipeline: &EvidencePipeline) {
    let mut cluster = pipeline.consensus.cluster();
    while cluster.wait_for(|view| view.leader == Some(view.node_id)).await.is_ok() {
        let job = Job { pipeline, observed: BTreeMap::new(), next_observation: Instant::now() };
        tokio::select! {
            () = Box::pin(job.run()) => {}
            _ = cluster.wait_for(|view| view.leader != Some(view.node_id)) => {}
        }
    }
}

impl Job<'_> {
    async fn run(mut self) {
        loop {
            if let Err(error) = self.step().await {
                tracing::warn!(error = format!("{error:#}"), "cannot advance the models; trying again");
                self.observed.clear();
                sleep(RETRY_PAUSE).await;
            }
        }
    }

    async fn step(&mut self) -> anyhow::Result<()> {
        match self.next_command().await? {
            Some(command) => self.commit(command).await?,
            None => ticks::pause(INTERVAL).await,
        }
        Ok(())
    }

    async fn next_command(&mut self) -> anyhow::Result<Option<ModelCommand>> {
        let ledger = self.pipeline.consensus.ledger();
        let (models, settings) = (ledger.models(), ledger.policy().models);
        let Some(digests) = ledger.model_key().map(Digests::new) else {
            let can_learn = !models.is_off && ledger.model_hosts() > 0;
            return Ok(can_learn.then(|| ModelCommand::SetKey { key: rand::random() }));
        };
        if let Some(version) = self.lost_version(models).await {
            let why = "no coordinator has its file any more; backups contain none".to_owned();
            return Ok(Some(ModelCommand::Refuse { version, why }));
        }
        if let Some(ready) =
            models.on_trial().filter(|it| it.state == ModelState::Ready && !it.needs_operator)
            && settings.activation == Activation::Auto
        {
            return Ok(Some(ModelCommand::Activate { version: ready.number }));
        }

        let counts = self.pipeline.samples.counts().await;
        let newest_hour = counts.windows.keys().copied().max().unwrap_or_default();
        if let Some(request) = &models.request {
            let version = self.train(models, request, newest_hour, &digests).await;
            return Ok(Some(ModelCommand::Add(Box::new(version))));
        }
        if let Some(command) = self.observe(models, &counts, settings.false_alarms, &digests).await? {
            return Ok(Some(command));
        }
        if let Some(version) = schedule::due_comparison(models, newest_hour) {
            return Ok(Some(ModelCommand::Drift(self.drift(version, newest_hour, &digests).await?)));
        }
        if progress_of(&counts).missing().is_some() {
            return Ok(None);
        }
        let cause = schedule::due_training(models, settings.train_every, newest_hour, now());
        Ok(cause
            .map(|cause| ModelCommand::Train(TrainingRequest { cause: cause.into(), seed: random_seed() })))
    }

    async fn commit(&self, command: ModelCommand) -> anyhow::Result<()> {
        let consensus = &self.pipeline.consensus;
        let (id, actor) = (RequestId(rand::random()), Actor::Leader(consensus.node_id()));
        consensus
            .propose(id, actor, TraceParent::default(), Command::Model(Box::new(command)))
            .await?
            .outcome?;
        Ok(())
    }
}

/// Returns a seed that people can type, and that JSON represents exactly.
pub(crate) fn random_seed() -> u64 {
    rand::random::<u32>().into()
}

/// Converts a figure to what the ledger stores.
#[allow(clippy::cast_possible_truncation, reason = "figures are far below 4,000, and it saturates")]
fn millionths(figure: f64) -> u32 {
    (figure * 1e6).round() as u32
}
