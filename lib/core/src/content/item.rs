//! An item of content with its versions.

use super::ContentDigest;
use crate::time::Timestamp;
use serde::{Deserialize, Serialize};

/// Maximum number of items: rule packs, models, and one set of indicators for each of 200 feeds.
pub const MAX_CONTENTS: usize = 256;

/// Maximum number of bytes that all versions take on the disk of each coordinator, an eighth of the chart's
/// smallest volume. Equal versions count once. The hub of CrowdSec has 5 MiB.
pub const MAX_CONTENT_TOTAL: u64 = 256 << 20;

/// The state of a version.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ContentState {
    /// Only its canaries use it, and no sensor until these are chosen.
    Canary,
    /// All sensors use it, except the canaries of a newer one.
    Active,
    /// A newer version replaced it.
    Retired,
    /// A canary reported a problem, or an operator rolled it back.
    Withdrawn,
}

impl ContentState {
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Canary => "canary",
            Self::Active => "active",
            Self::Retired => "retired",
            Self::Withdrawn => "withdrawn",
        }
    }
}

/// A version of an item.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ContentVersion {
    /// From 1. A number is never used again, not even after its version was dropped.
    pub number: u64,
    pub digest: ContentDigest,
    pub size: u64,
    pub added_by: String,
    pub added_at: Timestamp,
    pub state: ContentState,
    /// The reason for the state, in words.
    pub why: String,
}

/// Something that sensors use: a rule pack, a set of indicators or a model.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ContentItem {
    pub name: String,
    pub content_type: String,
    /// Oldest first.
    pub versions: Vec<ContentVersion>,
    pub versions_so_far: u64,
    /// The sensors that try the version in the state [`ContentState::Canary`], sorted. Empty until the leader has
    /// chosen them.
    pub canaries: Vec<String>,
    /// When the canaries were last chosen. The deadline counts from then on.
    pub staged_at: Option<Timestamp>,
}

impl ContentItem {
    pub fn in_state(&self, state: ContentState) -> Option<&ContentVersion> {
        self.versions.iter().rfind(|version| version.state == state)
    }

    /// Returns the version that all sensors use, except canaries.
    #[must_use]
    pub fn active(&self) -> Option<&ContentVersion> {
        self.in_state(ContentState::Active)
    }

    /// Returns the version that only canaries use.
    #[must_use]
    pub fn canary(&self) -> Option<&ContentVersion> {
        self.in_state(ContentState::Canary)
    }

    #[must_use]
    pub fn version(&self, number: u64) -> Option<&ContentVersion> {
        self.versions.iter().find(|version| version.number == number)
    }

    /// Returns the version that a sensor is to use.
    #[must_use]
    pub fn wanted_by(&self, sensor: &str) -> Option<&ContentVersion> {
        let is_canary = self.canaries.iter().any(|canary| canary == sensor);
        self.canary().filter(|_| is_canary).or_else(|| self.active())
    }

    pub fn set_state(&mut self, number: u64, state: ContentState, why: &str) {
        if let Some(version) = self.versions.iter_mut().find(|version| version.number == number) {
            version.state = state;
            why.clone_into(&mut version.why);
        }
    }

    /// Ends the trial by canaries, after the version that they tried has another state.
    pub fn clear_canaries(&mut self) {
        self.canaries.clear();
        self.staged_at = None;
    }

    /// Drops the oldest version that no sensor uses. Returns false if there is none.
    pub fn drop_oldest(&mut self) -> bool {
        let in_use =
            |version: &ContentVersion| matches!(version.state, ContentState::Active | ContentState::Canary);
        let oldest = self.versions.iter().position(|version| !in_use(version));
        oldest.map(|oldest| self.versions.remove(oldest)).is_some()
    }
}
