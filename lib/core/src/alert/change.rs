//! Changes of alerts. The leader creates them, and the ledger applies them.

use super::Concern;
use crate::{event::Severity, time::Timestamp};
use serde::{Deserialize, Serialize};

/// A change of the problem with this kind and concern.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AlertChange {
    pub kind: String,
    pub concern: Concern,
    pub news: AlertNews,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum AlertNews {
    /// The problem exists.
    Seen(Sighting),
    /// The problem ended.
    Over,
}

/// The information about a problem in some events.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sighting {
    pub severity: Severity,
    pub summary: String,
    /// Number of attackers.
    pub sources: u64,
    /// Number of attackers that earlier sightings have not counted.
    pub new_sources: u64,
    /// Some of the attackers, at most [`super::MAX_NAMED_SOURCES`].
    pub named_sources: Vec<String>,
    /// The times of the first and the last event.
    pub first_at: Timestamp,
    pub last_at: Timestamp,
    pub basis: Basis,
    /// When the problem ends, unless something prolongs it.
    pub ends_at: Option<Timestamp>,
    /// Whether a silence about its sources hides the whole sighting.
    pub is_silenced: bool,
}

/// The condition for the end of an alert.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Basis {
    /// Decisions about attackers: the alert ends with the last one.
    Decisions,
    /// A condition with a beginning and an end.
    Condition,
    /// A single event: the alert ends some time after its last repetition.
    Occurrence,
}

/// Returns the later of two ends. `None` means that there is no end.
pub(super) fn later_end(one: Option<Timestamp>, other: Option<Timestamp>) -> Option<Timestamp> {
    one.zip(other).map(|(one, other)| one.max(other))
}

/// Adds names that are not in a list, up to [`super::MAX_NAMED_SOURCES`].
pub(super) fn merge_names(names: &mut Vec<String>, more: &[String]) {
    for name in more {
        if names.len() >= super::MAX_NAMED_SOURCES {
            return;
        }
        if !names.contains(name) {
            names.push(name.clone());
        }
    }
}
