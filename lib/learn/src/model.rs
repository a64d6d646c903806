//! A trained version, as sensors load it.

use crate::{
    Drift, Sample, Window,
    drift::Histograms,
    ensemble::Ensemble,
    figures::share_from,
    frame::{self, FormatError, Mark},
    habits::MAX_HABITS,
    rule::Rule,
};
use serde::{Deserialize, Serialize};
use std::fmt;

const MARK: Mark = *b"NGmodel1";

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Model {
    pub(crate) version: u64,
    pub(crate) threshold: u32,
    pub(crate) ensemble: Box<Ensemble>,
    /// The scores of windows with planted behaviour.
    pub(crate) planted: Vec<u32>,
    pub(crate) data: Histograms,
    /// It is stored in the appendix. The models of 0.3.0 have none.
    #[serde(skip)]
    pub(crate) rule: Option<Rule>,
}

impl Model {
    /// A training yields at most half of it.
    pub const MAX_BYTES: usize = 1 << 20;

    pub fn to_bytes(&self) -> Vec<u8> {
        frame::seal(MARK, self, self.rule.as_ref())
    }

    pub fn from_bytes(bytes: &[u8]) -> Result<Self, FormatError> {
        let (model, rule): (Self, _) = frame::open_whole(MARK, bytes, Self::MAX_BYTES)?;
        (model.ensemble.habits.vectors.len() <= MAX_HABITS)
            .then_some(Self { rule, ..model })
            .ok_or(FormatError::Damaged)
    }

    /// Returns 0 until [`Self::with`] has set it.
    pub fn version(&self) -> u64 {
        self.version
    }

    /// Returns the score that [`crate::ALARM_MINUTES`] minutes of an hour must reach for an alarm.
    pub fn threshold(&self) -> u32 {
        self.threshold
    }

    #[must_use]
    pub fn with(self, version: u64, threshold: u32) -> Self {
        Self { version, threshold, ..self }
    }

    /// Returns 256 × n for a window as strange as one in 2ⁿ clean ones. It keeps growing beyond all of them.
    pub fn score(&self, window: &Window) -> u32 {
        self.score_of_models(window).max(self.score_of_rule(window))
    }

    /// Returns the score without the simple rule.
    pub fn score_of_models(&self, window: &Window) -> u32 {
        if window.is_busy() { self.ensemble.score(window) } else { 0 }
    }

    /// Returns the score of the simple rule alone, which is 0 within its limits.
    pub fn score_of_rule(&self, window: &Window) -> u32 {
        self.rule.as_ref().map_or(0, |rule| rule.score(window))
    }

    /// Names the three measures that stand out, as in `peers 340, usually 4; …`.
    pub fn explain(&self, window: &Window) -> String {
        let decisive = self
            .rule
            .as_ref()
            .filter(|rule| rule.score(window) > 0 && self.score_of_models(window) < self.threshold);
        decisive.map_or_else(|| self.ensemble.explain(window), |rule| rule.explain(window))
    }

    /// Returns the share of the training's planted windows that reach `threshold`.
    pub fn recall_at(&self, threshold: u32) -> f64 {
        share_from(&self.planted, threshold)
    }

    /// Compares `recent` samples with those of the training.
    pub fn drift(&self, recent: &[Sample]) -> Drift {
        self.data.compare(&Vec::from_iter(recent.iter().filter(|it| it.window.is_busy()).cloned()))
    }
}

impl fmt::Debug for Model {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "model {} with threshold {}", self.version, self.threshold)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_model_and_samples_of_each_release_are_read() {
        for release in ["0.3.0", "0.4.0", "0.5.0"] {
            let fixtures = format!("{}/tests/fixtures/{release}", env!("CARGO_MANIFEST_DIR"));
            let model = &std::fs::read(format!("{fixtures}/model")).unwrap()[..];
            assert!(Model::from_bytes(model).unwrap().to_bytes() == model);
            let samples = &std::fs::read(format!("{fixtures}/all.samples")).unwrap()[..];
            let written: Vec<u8> =
                crate::read_frames(samples).flat_map(|batch| batch.unwrap().to_bytes()).collect();
            assert!(written == samples);
        }
    }
}
