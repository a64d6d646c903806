//! Keeps a week of signs for each host of the fleet, ranks them for review, and decides when a host may be compromised.
//!
//! Invariants: time is an argument; a repeated report changes nothing; nothing here leads to a decision.

mod alert;
mod callers;
mod expected;
mod habits;
mod notice;
mod peers;
mod ranked;
mod ranking;
mod recording;
#[cfg(test)]
mod tests;
mod version_6;

pub use callers::{Caller, CallerReport};
pub use expected::{BadPeer, Expected, FIRST_DAY, MAX_EXPECTED};
pub use habits::Habit;
pub use peers::Peer;
pub use ranked::{RankedHost, RankedSign};
pub use recording::Recording;

use netguard_core::{
    decision::Detection,
    sign::{Sign, SignKind},
    time::Timestamp,
};
use rpds::RedBlackTreeMapSync;
use serde::{Deserialize, Serialize};
use std::{cmp::Reverse, net::IpAddr, time::Duration};

const DAY: Duration = Duration::from_secs(86_400);
const LISTED_FOR: Duration = Duration::from_secs(7 * 86_400);
/// The most signs of a host, and the most hosts with signs. At some 400 bytes for a sign, they take 20 MiB.
const MAX_SIGNS: usize = 24;
const MAX_HOSTS: usize = 2_048;
/// An alert ends a day after its last detection, so a host whose signs go on is reported again after this time.
const REPEAT_AFTER: Duration = Duration::from_secs(12 * 3_600);

/// The new signs of one address.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    pub sensor: String,
    pub address: IpAddr,
    pub signs: Vec<Sign>,
    /// The number of sensors in the fleet.
    pub sensors: u64,
}

/// A host with signs.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Suspect {
    pub signs: Vec<Sign>,
    pub detected_at: Option<Timestamp>,
    /// The beginning of its first day.
    pub watched_since: Timestamp,
    pub habits: Vec<Habit>,
    pub callers: Vec<Caller>,
    /// Why its responder cannot find callers, or empty.
    pub callers_problem: String,
}

/// The signs of a fleet. A clone takes constant time. The fields are public for the stored format.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Suspects {
    /// By the name of the host, or its address if it has no sensor.
    pub hosts: RedBlackTreeMapSync<String, Suspect>,
    /// By [`Sign::named_peer`].
    pub peers: RedBlackTreeMapSync<String, Peer>,
    /// By host and peer. An empty host stands for all.
    pub expected: RedBlackTreeMapSync<(String, String), Expected>,
    pub sensors: u64,
    /// Since when habits are recorded.
    pub since: Timestamp,
}

fn is_same(one: &Sign, other: &Sign) -> bool {
    one.kind == other.kind && one.named_peer() == other.named_peer()
}

impl Suspects {
    /// Adds the signs of a host. Returns a detection if people should learn of them.
    pub fn add(
        &mut self,
        host: &str,
        report: &Report,
        enrolled_at: Timestamp,
        now: Timestamp,
    ) -> Option<Detection> {
        let before = self.rank(host, now);
        let mut suspect = self.hosts.get(host).cloned().unwrap_or_default();
        if suspect.habits.is_empty() {
            suspect.watched_since = enrolled_at.max(self.since);
        }
        suspect.signs.retain(|sign| now.since(sign.last_at) < LISTED_FOR);
        self.sensors = report.sensors;
        for sign in &report.signs {
            self.add_caller(host, sign, now);
            suspect.add(sign.clone(), now);
        }
        let mut signs = std::mem::take(&mut suspect.signs);
        signs
            .sort_by_cached_key(|sign| Reverse((self.weigh(host, &suspect, sign, now).points, sign.last_at)));
        signs.truncate(MAX_SIGNS);
        self.make_space(host, now, Sign::points);
        self.hosts.insert_mut(host.to_owned(), Suspect { signs, ..suspect });
        self.detect(&before, report, now)
    }

    /// Removes the host with the weakest signs, if a further one has no room.
    fn make_space(&mut self, host: &str, now: Timestamp, points: fn(&Sign) -> u32) {
        if self.hosts.size() < MAX_HOSTS || self.hosts.contains_key(host) {
            return;
        }
        let strongest = |suspect: &Suspect| {
            suspect
                .signs
                .iter()
                .find(|sign| now.since(sign.last_at) < DAY)
                .map(|sign| (points(sign), sign.last_at))
        };
        if let Some(weakest) =
            self.hosts.iter().min_by_key(|(_, it)| strongest(it)).map(|(name, _)| name.clone())
        {
            self.hosts.remove_mut(&weakest);
        }
    }
}

impl Suspect {
    fn add(&mut self, mut sign: Sign, now: Timestamp) {
        sign.first_at = self.remember(&sign, now);
        if sign.kind == SignKind::Scan {
            // The sensor lists the same calls before it knows that they are a scan.
            self.signs.retain(|known| known.kind != SignKind::ManyPeers);
        }
        let known = self.signs.extract_if(.., |known| is_same(known, &sign)).next();
        self.signs.push(match known {
            Some(known) if known.is_certain() && !sign.is_certain() && now.since(known.last_at) < DAY => {
                known
            }
            // Each run with many peers can have another owner.
            Some(known) if sign.peer.is_empty() && known.last_at <= sign.last_at => sign,
            Some(known) => merged(known, sign),
            None => sign,
        });
    }
}

/// Returns the later of two reports of a sign, with what only the earlier one knows.
fn merged(known: Sign, new: Sign) -> Sign {
    let (earlier, later) = if known.last_at <= new.last_at { (known, new) } else { (new, known) };
    let owner = if later.owner.is_empty() { earlier.owner } else { later.owner };
    Sign { first_at: earlier.first_at.min(later.first_at), owner, ..later }
}
