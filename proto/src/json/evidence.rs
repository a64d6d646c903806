//! What became of the evidence of all sensors.

use crate::v1;
use schemars::JsonSchema;
use serde::Serialize;
use std::{collections::BTreeMap, fmt};

shown! {
    /// The records of the connected sensors and decoys, each since its start. Those that were sent are judged, shed, or waiting.
    #[derive(Debug, Clone, Serialize, JsonSchema)]
    pub struct EvidenceSums from wire: v1::EvidenceTotals {
        pub sent: u64,
        pub judged: u64,
        pub waiting: u64,
        /// By reason.
        pub shed: BTreeMap<String, u64> = wire.shed.into_iter().filter(|(_, count)| *count > 0).collect(),
    }
}

impl fmt::Display for EvidenceSums {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { sent, judged, waiting, shed } = self;
        let all = shed.values().copied().fold(0, u64::saturating_add);
        write!(f, "{sent} records sent: {judged} judged, {waiting} waiting, {all} shed")?;
        let reasons: Vec<_> = shed.iter().map(|(reason, count)| format!("{reason} {count}")).collect();
        if reasons.is_empty() { Ok(()) } else { write!(f, " ({})", reasons.join(", ")) }
    }
}
