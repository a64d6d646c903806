//! A version of the learned model, with what is known about it. Fractions are in millionths.

use netguard_core::{content::ContentDigest, policy::FalseAlarms, time::Timestamp};
use serde::Serialize;

/// The state of a version.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub enum ModelState {
    /// Sensors score with it, and report no finding.
    Shadow,
    /// It has passed its shadow phase, and stays silent until it is activated.
    Ready,
    Active,
    Retired,
    #[default]
    Refused,
}

impl ModelState {
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Shadow => "shadow",
            Self::Ready => "ready",
            Self::Active => "active",
            Self::Retired => "retired",
            Self::Refused => "refused",
        }
    }

    /// Returns whether sensors score with a version in this state.
    #[must_use]
    pub const fn is_in_use(self) -> bool {
        matches!(self, Self::Shadow | Self::Ready | Self::Active)
    }
}

/// Why a training is made, and with which seed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct TrainingRequest {
    /// `first`, `schedule`, `drift`, or the admin who requested it.
    pub cause: String,
    pub seed: u64,
}

/// The result of one training, also of one that made no model.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct ModelVersion {
    pub number: u64,
    /// The version that was active during its training.
    pub parent: Option<u64>,
    pub state: ModelState,
    /// The reason for the state, in words.
    pub why: String,
    pub request: TrainingRequest,
    pub trained_at: Timestamp,
    /// The digest and size of its file. A refused version has none.
    pub file: Option<(ContentDigest, u64)>,
    /// The digest of its samples. `None`: the training made no model.
    pub data_digest: Option<ContentDigest>,
    /// The Unix hour of the newest sample.
    pub data_until: u32,
    /// The windows that it used, and those that cleaning left out.
    pub windows: u64,
    pub left_out: u64,
    pub figures: Vec<ModelFigures>,
    /// The number of windows by the origin of their labels.
    pub labels: Vec<(String, u64)>,
    /// Whether the training failed for another reason than its data.
    pub has_failed: bool,
    /// Whether its data may be poisoned, so that only a person activates it.
    pub needs_operator: bool,
    pub shadow: ShadowPhase,
    /// `None` until it has passed a shadow phase.
    pub threshold: Option<ModelThreshold>,
}

impl ModelVersion {
    pub(super) const fn can_be_activated(&self) -> bool {
        self.threshold.is_some() && self.file.is_some()
    }
}

/// How well one scorer separates held-out windows from planted ones.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ModelFigures {
    pub name: String,
    pub used: bool,
    pub auc: u32,
    pub recall: u32,
    pub loss: Option<u32>,
}

/// How long sensors have scored with a version.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct ShadowPhase {
    /// The first Unix hour that counts.
    pub since: u32,
    /// The different hours, and their sum over all sensors.
    pub hours: u32,
    pub host_hours: u64,
}

/// The score that keeps a budget.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct ModelThreshold {
    pub budget: FalseAlarms,
    pub score: u32,
    /// The alarms that it would have raised in `host_hours`.
    pub alarms: u32,
    pub host_hours: u64,
    /// The share of planted windows that reach it.
    pub recall: u32,
}

/// How recent samples differ from the data of a version.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ModelDrift {
    pub version: u64,
    pub at: Timestamp,
    /// The Unix hour of the newest sample.
    pub data_until: u32,
    /// `none`, `drift` or `suspect`.
    pub state: String,
    /// The population stability index of each measure, the highest first.
    pub measures: Vec<(String, u32)>,
}
