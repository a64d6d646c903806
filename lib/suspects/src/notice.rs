//! The daily notice of entries that nobody has reviewed.

use crate::{
    DAY, LISTED_FOR, RankedSign, Suspects,
    alert::{describe, occurrence},
};
use netguard_core::{
    alert::{ACTIVITY_TO_REVIEW, AlertChange, Alerts, Concern},
    event::Severity,
    sign::Mark,
    time::Timestamp,
};
use std::{cmp::Reverse, time::Duration};

/// The time in which a new entry gets its owner, and other hosts follow.
const SETTLES_WITHIN: Duration = Duration::from_secs(900);
const MAX_NAMED: usize = 3;

impl Suspects {
    /// Returns a notice of the entries since the last one, if that is a day old. Those of a host's first day wait for its end.
    #[must_use]
    pub fn notice(&self, alerts: &Alerts, now: Timestamp) -> Option<AlertChange> {
        let last = alerts.about(ACTIVITY_TO_REVIEW, &Concern::Cluster).map(|alert| alert.first_at);
        let since = last.unwrap_or_default().max(now.saturating_sub(LISTED_FOR));
        if now.since(since) < DAY {
            return None;
        }
        let mut entries = Vec::new();
        for (host, suspect) in &self.hosts {
            let is_due = |listed_at: Timestamp| {
                let due = listed_at.saturating_add(SETTLES_WITHIN).max(suspect.first_day_ends_at());
                since < due && due <= now
            };
            if suspect.habits.iter().any(|habit| is_due(habit.listed_at)) {
                let signs = self.rank(host, now).signs.into_iter().filter(is_noteworthy);
                entries.extend(
                    signs.filter(|it| is_due(suspect.listed_at(&it.sign))).map(|it| (host.as_str(), it)),
                );
            }
        }
        if entries.is_empty() {
            return None;
        }
        // It ends a little early, so that the next one is a new alert also if the ledger's clock is behind.
        let news = occurrence(Severity::Notice, &summary(entries), now, DAY - SETTLES_WITHIN);
        Some(AlertChange { kind: ACTIVITY_TO_REVIEW.to_owned(), concern: Concern::Cluster, news })
    }
}

fn is_noteworthy(ranked: &RankedSign) -> bool {
    !ranked.sign.is_certain()
        && !ranked.is_reason
        && (ranked.is_of_first_day || !ranked.sign.has(Mark::Explained))
}

fn summary(mut entries: Vec<(&str, RankedSign)>) -> String {
    entries.sort_by_key(|(_, it)| Reverse(it.points));
    let first_day = entries.iter().filter(|(_, it)| it.is_of_first_day).count();
    let counts = [(entries.len() - first_day, "new"), (first_day, "to confirm from a host's first day")];
    let counts: Vec<_> = counts
        .iter()
        .filter(|(count, _)| *count > 0)
        .map(|(count, words)| format!("{count} {words}"))
        .collect();
    let named: Vec<_> =
        entries.iter().take(MAX_NAMED).map(|(host, it)| format!("{host} {}", describe(&it.sign))).collect();
    format!("activity to review ({}): {}", counts.join(", "), named.join("; "))
}
