//! Pauses of sensors.

use crate::{CaptureCommand, Pause, capture::Pauses, stored::standard::Map};
use netguard_core::time::Timestamp;

stored! { struct Pause { until: Timestamp, by: String, reason: String } }
stored! { struct Pauses { by_sensor: Map<String, Pause>, changes: u64 } }

stored! {
    enum CaptureCommand {
        Pause { sensor: Option<String>, seconds: u64, reason: String },
        Resume { sensor: Option<String> },
        Save { sensor: String, filter: String, seconds: u32 },
    }
}
