//! The decisions that a repeated import has extended, in a form that takes some 50 bytes for each.

use super::{DecisionEvent, EventDecision, EventTarget, as_text};
use crate::{
    change::Entry,
    decision::{DecisionId, Origin, Verb},
    location::Location,
    time::Timestamp,
};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Decisions that now end at the same time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewEnd {
    pub verb: Verb,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ports: Option<String>,
    pub origin: String,
    #[serde(with = "as_text")]
    pub expires_at: Timestamp,
    pub targets: Vec<EventTarget>,
    /// In the order of `targets`.
    #[serde(with = "as_text::list")]
    pub ids: Vec<DecisionId>,
}

impl NewEnd {
    /// Groups extended entries by their ends.
    pub fn of<'a>(origin: Origin, entries: impl IntoIterator<Item = &'a Entry>) -> Vec<Self> {
        let mut groups = BTreeMap::new();
        for entry in entries {
            let (verb, ports, expires_at) = (entry.verb, entry.target.ports(), entry.expires_at);
            let group = groups.entry((expires_at, verb, ports)).or_insert_with(|| Self {
                verb,
                ports: ports.map(|ports| ports.to_string()),
                origin: origin.name().to_owned(),
                expires_at,
                targets: Vec::new(),
                ids: Vec::new(),
            });
            group.targets.push((&entry.target).into());
            group.ids.push(entry.decision);
        }
        groups.into_values().collect()
    }

    /// Iterates over the events that each of the decisions would have by itself.
    pub fn events(&self) -> impl Iterator<Item = DecisionEvent> {
        self.targets.iter().zip(&self.ids).map(|(target, id)| DecisionEvent {
            decision: EventDecision {
                id: Some(*id),
                verb: self.verb,
                target: target.clone(),
                ports: self.ports.clone(),
                origin: Some(self.origin.clone()),
                expires_at: Some(self.expires_at),
                details: None,
            },
            extended: Some(true),
            location: Location::default(),
        })
    }
}
