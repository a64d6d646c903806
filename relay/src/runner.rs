//! Runs one output until it is stopped.

use crate::{
    config::OutputConfig,
    coordinators::Coordinators,
    engine::{End, Engine, Progress},
    installation::Installation,
    reader::{Start, follow},
    refill::Refill,
};
use netguard_client::backoff::Backoff;
use std::{future::pending, sync::Arc, time::Duration};
use tokio_util::{sync::CancellationToken, task::AbortOnDropHandle};

/// Shortest and longest bound of the random pause before an output starts again after its target lost events, for
/// example because its disk is full or it was restarted.
const RESTART_PAUSES: (Duration, Duration) = (Duration::from_millis(500), Duration::from_secs(60));

/// An output that sends. When it is dropped, its requests in flight are abandoned.
#[derive(Debug)]
pub(crate) struct RunningOutput {
    pub(crate) progress: Arc<Progress>,
    stop: CancellationToken,
    task: AbortOnDropHandle<()>,
}

impl RunningOutput {
    pub(crate) fn start(
        config: OutputConfig,
        coordinators: Coordinators,
        installation: Installation,
        start: Start,
        progress: Arc<Progress>,
    ) -> Self {
        let stop = CancellationToken::new();
        let refill = Refill::new(config.clone(), coordinators.clone(), installation, progress.clone());
        let task = tokio::spawn(run(config, coordinators, refill, start, progress.clone(), stop.clone()));
        Self { progress, stop, task: AbortOnDropHandle::new(task) }
    }

    /// Makes the output finish its requests. [`stopped`](Self::stopped) waits for that.
    pub(crate) fn stop(&self) {
        self.stop.cancel();
    }

    /// Returns whether the output does not run any more. Unless it was stopped, that is a fault.
    pub(crate) fn has_ended(&self) -> bool {
        self.task.is_finished()
    }

    /// Waits until the output has stopped, and its progress does not change any more.
    pub(crate) async fn stopped(&mut self) {
        // An error means that the task panicked, so it does not send any more either.
        let _ = (&mut self.task).await;
    }
}

async fn run(
    config: OutputConfig,
    coordinators: Coordinators,
    mut refill: Refill,
    mut start: Start,
    progress: Arc<Progress>,
    stop: CancellationToken,
) {
    let output = config.target.output();
    for name in config.unknown_types() {
        tracing::warn!(
            output = config.name(),
            event_type = name,
            "this version knows no events of this type"
        );
    }
    let mut backoff = Backoff::between(RESTART_PAUSES.0, RESTART_PAUSES.1);
    let mut delivered = 0;
    while !stop.is_cancelled() {
        let events = follow(coordinators.clone(), start.clone());
        let engine = Engine::new(output.clone(), config.types.clone(), progress.clone());
        let pause = stop.child_token();
        let pause_for_refill = async {
            refill.due().await;
            pause.cancel();
            pending::<End>().await
        };
        let end = tokio::select! {
            end = engine.run(events, pause.clone()) => end,
            end = pause_for_refill => end,
        };
        let End::Lost(outcome) = end else {
            if stop.is_cancelled() || !pause.is_cancelled() {
                return;
            }
            if let Some(position) = progress.report().position {
                start = Start::After(position);
            }
            stop.run_until_cancelled(refill.fill()).await;
            continue;
        };
        progress.record_loss(outcome);
        let report = progress.report();
        let why = report.activity.why();
        tracing::warn!(output = config.name(), why, "the target lost events, which are sent again");
        if let Some(position) = report.position {
            start = Start::After(position);
        }
        if report.delivered > delivered {
            // The target has stored events since its last loss.
            delivered = report.delivered;
            backoff.reset();
        }
        stop.run_until_cancelled(backoff.wait()).await;
    }
}
