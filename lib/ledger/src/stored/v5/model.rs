//! Learned models.

use super::FalseAlarms;
use crate as ledger;
use crate::stored::{Map, v3::Timestamp, v4::ContentDigest};
use std::net::IpAddr;

stored! {
    pub enum ModelState for ledger::ModelState { Shadow, Ready, Active, Retired, Refused }
}

stored! {
    pub struct TrainingRequest for ledger::TrainingRequest { cause: String, seed: u64 }
}

stored! {
    pub struct ModelVersion for ledger::ModelVersion {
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

stored! {
    pub struct ModelFigures for ledger::ModelFigures { name: String, used: bool, auc: u32, recall: u32, loss: Option<u32> }
}

stored! {
    pub struct ShadowPhase for ledger::ShadowPhase { since: u32, hours: u32, host_hours: u64 }
}

stored! {
    pub struct ModelThreshold for ledger::ModelThreshold {
        budget: FalseAlarms,
        score: u32,
        alarms: u32,
        host_hours: u64,
        recall: u32,
    }
}

stored! {
    pub struct ModelDrift for ledger::ModelDrift {
        version: u64,
        at: Timestamp,
        data_until: u32,
        state: String,
        measures: Vec<(String, u32)>,
    }
}

stored! {
    pub(crate) struct ModelDay for ledger::ModelDay { alerts: u32, suppressed: u32 }
}

stored! {
    pub enum ModelCommand for ledger::ModelCommand {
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

stored! {
    pub struct ModelChange for ledger::ModelChange { version: u64, state: ModelState, why: String, is_withdrawn: bool }
}

stored! {
    pub(crate) struct Models for ledger::Models {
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
