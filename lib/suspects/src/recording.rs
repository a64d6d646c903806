//! The signs in a recording, which may be longer than the day for which they count.

use crate::{MAX_HOSTS, RankedHost, Report, Suspects};
use netguard_core::time::Timestamp;
use std::{cmp::Reverse, collections::BTreeMap};

/// The worst day of each address.
#[derive(Debug, Default)]
pub struct Recording {
    pub suspects: Suspects,
    began_at: Option<Timestamp>,
    worst: BTreeMap<String, RankedHost>,
}

impl Recording {
    pub fn add(&mut self, reports: Vec<Report>, now: Timestamp) {
        let began_at = *self.began_at.get_or_insert(now);
        for report in reports {
            let host = report.address.to_string();
            self.suspects.add(&host, &report, began_at, now);
            let ranked = self.suspects.rank(&host, now);
            let has_room =
                self.worst.len() < if ranked.may_be_compromised() { 2 * MAX_HOSTS } else { MAX_HOSTS };
            if self.worst.get(&host).map_or(has_room, |known| known.points <= ranked.points) {
                self.worst.insert(host, ranked);
            }
        }
    }

    /// Returns the addresses with signs, the most suspect first.
    #[must_use]
    pub fn ranking(&self) -> Vec<RankedHost> {
        let mut hosts: Vec<_> = self.worst.values().cloned().collect();
        hosts.sort_by_key(|it| Reverse(it.points));
        hosts
    }
}
