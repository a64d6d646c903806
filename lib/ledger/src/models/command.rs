//! The commands about models, and their outcome.

use super::{ModelDrift, ModelState, ModelThreshold, ModelVersion, TrainingRequest};
use netguard_core::content::ContentDigest;
use serde::Serialize;

/// A command about models. A majority of the coordinators has stored each file that it names.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub enum ModelCommand {
    /// Sets the key for the digests of addresses, unless there is one.
    SetKey {
        key: [u8; 32],
    },
    Switch {
        on: bool,
    },
    /// Requests a training, unless one is requested already.
    Train(TrainingRequest),
    /// Ends the requested training with its result.
    Add(Box<ModelVersion>),
    /// Records the progress of a shadow phase.
    Observe {
        version: u64,
        hours: u32,
        host_hours: u64,
    },
    /// Replaces the file of a version in use by one with this threshold. That ends the shadow phase which began at `since`.
    SetThreshold {
        version: u64,
        since: u32,
        threshold: ModelThreshold,
        file: (ContentDigest, u64),
    },
    Refuse {
        version: u64,
        why: String,
    },
    Activate {
        version: u64,
    },
    Drift(ModelDrift),
}

impl ModelCommand {
    /// Returns the name of the action in the audit trail.
    #[must_use]
    pub const fn action(&self) -> &'static str {
        match self {
            Self::Switch { on: true } => "models.on",
            Self::Switch { on: false } => "models.off",
            Self::Train(_) => "models.train",
            Self::Add(_) => "models.add",
            Self::SetThreshold { .. } => "models.threshold",
            Self::Refuse { .. } => "models.refuse",
            Self::Activate { .. } => "models.activate",
            Self::SetKey { .. } | Self::Observe { .. } | Self::Drift(_) => "models.record",
        }
    }

    pub(crate) const fn is_audited(&self) -> bool {
        !matches!(self, Self::SetKey { .. } | Self::Observe { .. } | Self::Drift(_))
    }

    pub(crate) fn subject(&self) -> String {
        match self {
            Self::Train(request) => format!("seed {}", request.seed),
            Self::Add(version) => format!("version {}", version.number),
            Self::SetThreshold { version, .. }
            | Self::Refuse { version, .. }
            | Self::Activate { version } => format!("version {version}"),
            Self::Switch { .. } | Self::SetKey { .. } | Self::Observe { .. } | Self::Drift(_) => {
                "models".to_owned()
            }
        }
    }
}

/// The state of a version after a command.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ModelChange {
    pub version: u64,
    pub state: ModelState,
    pub why: String,
    /// Whether it was active, and no other version is now.
    pub is_withdrawn: bool,
}
