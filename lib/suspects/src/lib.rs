//! Keeps a day of signs for each host of the fleet, and decides when a host may be compromised.
//!
//! Invariants: time is an argument; a repeated report changes nothing; nothing here leads to a decision.

mod expected;
mod peers;
mod ranking;
mod recording;
#[cfg(test)]
mod tests;

pub use expected::{BadPeer, Expected, MAX_EXPECTED};
pub use peers::Peer;
pub use ranking::{RankedHost, RankedSign};
pub use recording::Recording;

use netguard_core::{
    decision::Detection,
    sign::{ALERT_POINTS, Sign},
    time::Timestamp,
};
use rpds::RedBlackTreeMapSync;
use serde::{Deserialize, Serialize};
use std::{cmp::Reverse, net::IpAddr, time::Duration};

const DAY: Duration = Duration::from_secs(86_400);
/// The most signs of a host, and the most hosts with signs. At some 400 bytes for a sign, they take 13 MiB.
const MAX_SIGNS: usize = 16;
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
}

fn is_same(one: &Sign, other: &Sign) -> bool {
    one.kind == other.kind && one.named_peer() == other.named_peer()
}

impl Suspects {
    /// Adds the signs of a host. Returns a detection if people should learn of them.
    pub fn add(&mut self, host: &str, report: &Report, now: Timestamp) -> Option<Detection> {
        let before = self.rank(host, now);
        let mut suspect = self.hosts.get(host).cloned().unwrap_or_default();
        suspect.signs.retain(|sign| now.since(sign.last_at) < DAY);
        self.sensors = report.sensors;
        for mut sign in report.signs.iter().cloned() {
            self.add_caller(host, &sign, now);
            let known = suspect.signs.extract_if(.., |known| is_same(known, &sign)).next();
            if let Some(known) = known {
                sign = merged(known, sign);
            }
            suspect.signs.push(sign);
        }
        suspect.signs.sort_by_cached_key(|sign| Reverse((self.weigh(host, sign, now).points, sign.last_at)));
        suspect.signs.truncate(MAX_SIGNS);
        let is_due = suspect.detected_at.is_none_or(|at| now.since(at) >= REPEAT_AFTER);
        self.make_space(host, now);
        self.hosts.insert_mut(host.to_owned(), suspect);

        let after = self.rank(host, now);
        let is_news = |it: &RankedSign| {
            report.signs.iter().any(|sign| is_same(sign, &it.sign))
                && (is_due
                    || before.points < ALERT_POINTS
                    || !before.notable().any(|known| is_same(&known.sign, &it.sign)))
        };
        if after.points < ALERT_POINTS || !after.notable().any(is_news) {
            return None;
        }
        self.hosts.get_mut(host)?.detected_at = Some(now);
        after.detection(report, now)
    }

    /// Removes the host with the weakest signs, if a further one has no room.
    fn make_space(&mut self, host: &str, now: Timestamp) {
        if self.hosts.size() < MAX_HOSTS || self.hosts.contains_key(host) {
            return;
        }
        let strongest = |suspect: &Suspect| {
            suspect
                .signs
                .iter()
                .find(|sign| now.since(sign.last_at) < DAY)
                .map(|sign| (sign.points(), sign.last_at))
        };
        if let Some(weakest) =
            self.hosts.iter().min_by_key(|(_, it)| strongest(it)).map(|(name, _)| name.clone())
        {
            self.hosts.remove_mut(&weakest);
        }
    }
}

/// Returns the later of two reports of a sign, with what only the earlier one knows.
fn merged(known: Sign, new: Sign) -> Sign {
    let (earlier, later) = if known.last_at <= new.last_at { (known, new) } else { (new, known) };
    let owner = if later.owner.is_empty() { earlier.owner } else { later.owner };
    Sign { first_at: earlier.first_at.min(later.first_at), owner, ..later }
}
