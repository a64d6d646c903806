//! Learned models.

use crate::{
    ModelChange, ModelCommand, ModelDay, ModelDrift, ModelFigures, ModelState, ModelThreshold, ModelVersion,
    Models, ShadowPhase, TrainingRequest, stored::standard::Map,
};
use netguard_core::{content::ContentDigest, policy::FalseAlarms, time::Timestamp};
use std::net::IpAddr;

stored! { enum ModelState { Shadow, Ready, Active, Retired, Refused } }
stored! { struct TrainingRequest { cause: String, seed: u64 } }

stored! {
    struct ModelVersion {
        number: u64,
        parent: Option<u64>,
        state: ModelState,
        why: String,
        request: TrainingRequest,
        trained_at: Timestamp,
        file: Option<(ContentDigest, u64)>,
        data_digest: Option<ContentDigest>,
        data_until: u32,
        windows: u64,
        left_out: u64,
        figures: Vec<ModelFigures>,
        labels: Vec<(String, u64)>,
        has_failed: bool,
        needs_operator: bool,
        shadow: ShadowPhase,
        threshold: Option<ModelThreshold>,
    }
}

stored! { struct ModelFigures { name: String, used: bool, auc: u32, recall: u32, loss: Option<u32> } }
stored! { struct ShadowPhase { since: u32, hours: u32, host_hours: u64 } }

stored! {
    struct ModelThreshold { budget: FalseAlarms, score: u32, alarms: u32, host_hours: u64, recall: u32 }
}

stored! {
    struct ModelDrift {
        version: u64,
        at: Timestamp,
        data_until: u32,
        state: String,
        measures: Vec<(String, u32)>,
    }
}

stored! { struct ModelDay { alerts: u32, suppressed: u32 } }

stored! {
    enum ModelCommand {
        SetKey { key: [u8; 32] },
        Switch { on: bool },
        Train(request: TrainingRequest),
        Add(version: Box<ModelVersion>),
        Observe { version: u64, hours: u32, host_hours: u64 },
        SetThreshold { version: u64, since: u32, threshold: ModelThreshold, file: (ContentDigest, u64) },
        Refuse { version: u64, why: String },
        Activate { version: u64 },
        Drift(drift: ModelDrift),
    }
}

stored! { struct ModelChange { version: u64, state: ModelState, why: String, is_withdrawn: bool } }

stored! {
    struct Models {
        key: Option<[u8; 32]>,
        is_off: bool,
        request: Option<TrainingRequest>,
        versions: Map<u64, ModelVersion>,
        drift: Option<ModelDrift>,
        days: Map<u64, ModelDay>,
        found: Map<IpAddr, u64>,
        found_by: Map<String, u32>,
    }
}
