//! What a host has done before, so that a weekly job is new only once.

use crate::{DAY, Suspect};
use netguard_core::{sign::Sign, time::Timestamp};
use sha2::{Digest as _, Sha256};
use std::time::Duration;

/// The most habits of a host, at 32 bytes each.
const MAX_HABITS: usize = 128;
/// Longer than the pause of a monthly job.
const FORGOTTEN_AFTER: Duration = Duration::from_secs(40 * 86_400);

/// The times of a sign, which stay after it has left the list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Habit {
    /// The digest of its kind and peer.
    pub key: u64,
    pub first_at: Timestamp,
    pub listed_at: Timestamp,
    pub last_at: Timestamp,
}

fn key_of(sign: &Sign) -> u64 {
    let digest = Sha256::digest(format!("{} {}", sign.kind.name(), sign.named_peer()));
    digest.first_chunk().copied().map_or(0, u64::from_be_bytes)
}

impl Suspect {
    /// Records a sign, and returns since when the host has shown it.
    pub(crate) fn remember(&mut self, sign: &Sign, now: Timestamp) -> Timestamp {
        let key = key_of(sign);
        self.habits.retain(|habit| now.since(habit.last_at) < FORGOTTEN_AFTER);
        let known = self.habits.extract_if(.., |habit| habit.key == key).next();
        let first_at = known.as_ref().map_or(sign.first_at, |habit| habit.first_at.min(sign.first_at));
        let listed_at = known.map_or(now, |habit| habit.listed_at);
        self.habits.insert(0, Habit { key, first_at, listed_at, last_at: now });
        self.habits.truncate(MAX_HABITS);
        first_at
    }

    /// Returns when a sign first came into the list.
    pub(crate) fn listed_at(&self, sign: &Sign) -> Timestamp {
        let key = key_of(sign);
        self.habits.iter().find(|habit| habit.key == key).map_or(sign.first_at, |habit| habit.listed_at)
    }

    pub(crate) fn first_day_ends_at(&self) -> Timestamp {
        self.watched_since.saturating_add(DAY)
    }

    /// Whether a sign began on the host's first day. A host without habits has only signs from before version 7.
    pub(crate) fn is_of_first_day(&self, sign: &Sign) -> bool {
        self.habits.is_empty() || sign.first_at < self.first_day_ends_at()
    }
}
