//! Trains a version and measures drift, on a thread of low priority.

use super::{Job, millionths, schedule::WEEK_HOURS, suspects::Suspects};
use crate::evidence::preview_threads::{Deadline, PreviewError, PreviewThreads};
use anyhow::anyhow;
use netguard_cluster::wall_clock::now;
use netguard_core::content::ContentDigest;
use netguard_learn::{Digests, Figures, MAX_WINDOWS, Refusal, Sample, Training};
use netguard_ledger::{ModelDrift, ModelFigures, ModelVersion, Models, TrainingRequest};
use std::time::Duration;

const TIME_LIMIT: Duration = Duration::from_secs(120);

impl Job<'_> {
    /// Returns the new version. Without a file, it says why the training made no model.
    pub(super) async fn train(
        &self,
        models: &Models,
        request: &TrainingRequest,
        newest_hour: u32,
        digests: &Digests,
    ) -> ModelVersion {
        let mut version = ModelVersion {
            number: models.next_number(),
            parent: models.active().map(|active| active.number),
            request: request.clone(),
            data_until: newest_hour,
            ..ModelVersion::default()
        };
        if let Err(error) = self.fill(&mut version, models.active(), digests).await {
            version.has_failed =
                !matches!(error.downcast_ref(), Some(Refusal::TooLittle(_) | Refusal::Alike));
            version.why = format!("{error:#}");
        }
        version
    }

    async fn fill(
        &self,
        version: &mut ModelVersion,
        active: Option<&ModelVersion>,
        digests: &Digests,
    ) -> anyhow::Result<()> {
        let previous = match active {
            Some(active) => Some(self.load(active).await?),
            None => None,
        };
        let (samples, suspects) = self.samples(0, digests).await?;
        let seed = version.request.seed;
        let train = move |deadline: &Deadline| {
            let training = Training {
                excluded: &|address, hour| suspects.contains(address, hour),
                previous: previous.as_ref(),
                stop: &|| deadline.is_over(),
                ..Training::new(seed)
            };
            match netguard_learn::train(samples, training) {
                Err(Refusal::Stopped) => None,
                result => Some(result),
            }
        };
        let trained = in_background(train).await??;

        version.why = format!(
            "trained on {} windows{}",
            trained.windows,
            if trained.figures.is_empty() {
                "; only the simple rule, since few minutes were busy"
            } else {
                ""
            }
        );
        version.data_digest = Some(ContentDigest(trained.data_digest));
        (version.windows, version.left_out) = (trained.windows, trained.left_out);
        version.figures = trained.figures.into_iter().map(stored_figures).collect();
        version.labels =
            trained.labels.iter().map(|(origin, count)| (origin.name().into(), *count)).collect();
        version.needs_operator = trained.needs_operator;
        let threshold = trained.model.threshold();
        version.file = Some(self.publish(&trained.model.with(version.number, threshold)).await?);
        Ok(())
    }

    /// Compares the data of a version with those samples of the last week that came after it.
    pub(super) async fn drift(
        &self,
        version: &ModelVersion,
        newest_hour: u32,
        digests: &Digests,
    ) -> anyhow::Result<ModelDrift> {
        let model = self.load(version).await?;
        let since = version.data_until.max(newest_hour.saturating_sub(WEEK_HOURS)) + 1;
        let (mut samples, suspects) = self.samples(since, digests).await?;
        let compare = move |_: &Deadline| {
            samples.retain(|sample| !suspects.contains(sample.address, sample.hour()));
            Some(model.drift(&samples))
        };
        let drift = in_background(compare).await?;
        let measures =
            drift.measures.iter().map(|(measure, index)| (measure.name().into(), millionths(*index)));
        let (state, measures) = (drift.state.name().into(), measures.collect());
        Ok(ModelDrift { version: version.number, at: now(), data_until: newest_hour, state, measures })
    }

    async fn samples(&self, since: u32, digests: &Digests) -> anyhow::Result<(Vec<Sample>, Suspects)> {
        let samples = self.pipeline.samples.windows(since, MAX_WINDOWS).await;
        let wanted = samples.iter().flat_map(|sample| [sample.address, sample.network]).collect();
        let mut suspects = Suspects::among(wanted, self.pipeline.events.history(), digests).await?;
        suspects.include_members(&samples);
        Ok((samples, suspects))
    }
}

/// Runs work that returns `None` at its deadline. It takes no thread away from the previews of policies.
pub(super) async fn in_background<T: Send + 'static>(
    work: impl FnOnce(&Deadline) -> Option<T> + Send + 'static,
) -> anyhow::Result<T> {
    PreviewThreads::default().run(TIME_LIMIT, work).await.map_err(|error| match error {
        PreviewError::NoThread => anyhow!("no thread could be started: check the leader's process limit"),
        _ => anyhow!("it did not end within {} s: check the load of the leader", TIME_LIMIT.as_secs()),
    })
}

fn stored_figures(Figures { name, used, auc, recall, loss }: Figures) -> ModelFigures {
    ModelFigures { name, used, auc: millionths(auc), recall: millionths(recall), loss: loss.map(millionths) }
}
