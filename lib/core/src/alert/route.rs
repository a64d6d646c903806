use super::{ACTIVITY_TO_REVIEW, Alert, MAX_CHANNELS};
use crate::{event::Severity, kind::Kind, sign::JOINING_KINDS, time::Timestamp};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// Maximum length of all names in the routes that the ledger stores.
const MAX_STORED: usize = 8 << 10;

/// Selects the alerts for a channel.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Route {
    /// The name of the channel. No two routes have the same.
    pub channel: String,
    /// The lowest severity.
    pub severity: Severity,
    /// Only these kinds. Empty: all.
    pub kinds: Vec<String>,
    /// Only these hosts and groups of hosts. Empty: all, and what concerns the cluster.
    pub hosts: Vec<String>,
    /// Only alerts that nobody has acknowledged for this time.
    pub after: Duration,
}

impl Route {
    /// Returns the routes, or none if they are too long for the ledger.
    #[must_use]
    pub fn storable(routes: Vec<Self>) -> Vec<Self> {
        let names =
            routes.iter().flat_map(|route| route.kinds.iter().chain(&route.hosts).chain([&route.channel]));
        let length: usize = names.map(|name| name.len() + 1).sum();
        if routes.len() <= MAX_CHANNELS && length <= MAX_STORED { routes } else { Vec::new() }
    }

    /// Returns whether the channel gets an alert, now or later.
    #[must_use]
    pub fn matches(&self, alert: &Alert) -> bool {
        let is_review = alert.kind == ACTIVITY_TO_REVIEW;
        let has_signs = is_review || alert.kind == Kind::Compromised.name();
        let is_joined = |kind: &String| has_signs && JOINING_KINDS.iter().any(|it| it.name() == kind);
        // The daily notice reaches channels with the default severity, and is never escalated.
        let is_severe = if is_review {
            self.severity <= Severity::Warning && self.after.is_zero()
        } else {
            alert.severity >= self.severity
        };
        is_severe
            && (self.kinds.is_empty() || self.kinds.contains(&alert.kind) || self.kinds.iter().any(is_joined))
            && (self.hosts.is_empty() || self.hosts.iter().any(|host| alert.concern.is_within(host)))
    }

    /// Returns when the channel gets an alert of which people were first notified at this time.
    pub(super) fn begins_at(&self, known_since: Timestamp) -> Timestamp {
        known_since.saturating_add(self.after)
    }
}
