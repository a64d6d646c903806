//! Canary rollouts: a large change is enforced on a few hosts before it is enforced on all.
//!
//! Pure. The ledger stores each [`Rollout`]. The leader chooses its canaries with [`choose_canaries`], and
//! promotes or reverts it by [`next_action`] from what the canaries report. The canaries measure for how long
//! they have been healthy, so that a new leader continues where the previous one stopped.

use crate::time::Timestamp;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    str::FromStr,
    time::Duration,
};

/// Maximum number of rollouts that are limited to their canaries at the same time. An admin or an import
/// opened each of them in the last minutes.
pub const MAX_PENDING_ROLLOUTS: usize = 64;

/// Maximum number of canaries of one rollout, as the policy's `canary.max_hosts` allows.
pub const MAX_CANARIES: usize = 64;

/// The number of a rollout, given by the ledger from 1.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct RolloutId(pub u64);

impl fmt::Display for RolloutId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl FromStr for RolloutId {
    type Err = std::num::ParseIntError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        text.parse().map(Self)
    }
}

/// The state of a rollout.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum RolloutState {
    /// Its decisions are enforced on its canaries only, and on no host until these are chosen.
    Canary,
    /// Its decisions are enforced on all hosts.
    All,
    /// Its decisions were lifted, because a canary reported a problem or an operator reverted it.
    Reverted,
    /// All its decisions ended before it was promoted.
    Empty,
}

impl RolloutState {
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Canary => "canary",
            Self::All => "all",
            Self::Reverted => "reverted",
            Self::Empty => "empty",
        }
    }
}

/// A group of decisions that is enforced on canaries first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rollout {
    pub id: RolloutId,
    pub state: RolloutState,
    /// A short description of its decisions, for operators.
    pub what: String,
    pub opened_by: String,
    pub opened_at: Timestamp,
    /// Ids of responders, sorted. Empty until the leader has chosen them.
    pub canaries: Vec<String>,
    /// When the canaries were last chosen. The deadline counts from then on.
    pub staged_at: Option<Timestamp>,
    /// Number of its live decisions.
    pub decisions: u64,
    /// The ledger revision of its last change, or the one that ended it. A canary is healthy only if it
    /// reports on this revision.
    pub revision: u64,
    pub ended_at: Option<Timestamp>,
    /// Why it ended, in words.
    pub why: String,
}

impl Rollout {
    /// The `opened_by` of a confinement. No actor has this name.
    pub const BY_QUOTA: &str = "the quota of a sensor";

    /// Returns whether it confines the decisions beyond a sensor's quota to that sensor's host. The leader does not end it.
    #[must_use]
    pub fn is_confinement(&self) -> bool {
        self.opened_by == Self::BY_QUOTA
    }
}

/// Limits the enforcement of a rollout's decisions to its canaries. Sent to all responders.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hold {
    pub rollout: RolloutId,
    pub canaries: Vec<String>,
}

/// What a canary reports about a rollout.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct CanaryReport {
    pub rollout: RolloutId,
    /// The ledger revision that the report is about.
    pub revision: u64,
    /// Number of firewall elements of the rollout, and of those that are not in force.
    pub elements: u64,
    pub failing: u64,
    /// Number of known peers of this host, and of those that the rollout would stop.
    pub known_peers: u64,
    pub affected_peers: u64,
    /// Number of known peers that sent data in the interval before the rollout was in force, and in an
    /// equally long one since.
    pub active_before: u64,
    pub active_after: u64,
    /// For how long all elements have been in force without a problem.
    pub healthy_for: Duration,
    /// The problem, in words. Empty if there is none.
    pub problem: String,
    /// Why elements are not in force, in words. Empty if all are.
    pub failure_reason: String,
}

/// What to do with a rollout.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RolloutAction {
    /// The canaries have not been healthy for long enough yet.
    Wait,
    Promote {
        why: String,
    },
    Revert {
        why: String,
    },
}

/// Returns the number of canaries among `living` agents: `percent` of them, at least one and at most
/// `most`.
#[must_use]
pub fn canary_count(living: usize, percent: u32, most: u32) -> usize {
    let share = living.saturating_mul(usize::try_from(percent).unwrap_or(100)).div_ceil(100);
    share.clamp(1, usize::try_from(most).unwrap_or(usize::MAX).max(1)).min(living)
}

/// Chooses `count` canaries among the living agents. Canaries in `before` that are alive stay. Others are
/// taken from each group of hosts in turn, where a group is all hosts whose names differ only in the number
/// at the end, such as `web-1` and `web-2`. The order depends on `seed`, which differs between changes, so that
/// it is not always the same host that is tried first.
#[must_use]
pub fn choose_canaries(seed: u64, before: &[String], living: &BTreeSet<String>, count: usize) -> Vec<String> {
    let mut chosen: BTreeSet<String> = before.iter().filter(|id| living.contains(*id)).cloned().collect();
    let mut groups: BTreeMap<&str, BTreeMap<[u8; 32], &String>> = BTreeMap::new();
    for id in living.iter().filter(|id| !chosen.contains(*id)) {
        groups.entry(host_group(id)).or_default().insert(draw_order(seed, id), id);
    }
    let mut groups: Vec<_> =
        groups.into_iter().map(|(name, hosts)| (draw_order(seed, name), hosts.into_values())).collect();
    groups.sort_by_key(|(lot, _)| *lot);
    while chosen.len() < count {
        let before = chosen.len();
        for (_, hosts) in &mut groups {
            if chosen.len() < count
                && let Some(next) = hosts.next()
            {
                chosen.insert(next.clone());
            }
        }
        if chosen.len() == before {
            break;
        }
    }
    chosen.into_iter().collect()
}

/// Returns what the names of hosts have in common that differ only in the number at the end: `web` for `web-1`.
pub(crate) fn host_group(id: &str) -> &str {
    let stem = id.trim_end_matches(|c: char| c.is_ascii_digit()).trim_end_matches(['-', '_', '.']);
    if stem.is_empty() { id } else { stem }
}

fn draw_order(seed: u64, name: &str) -> [u8; 32] {
    Sha256::new().chain_update(seed.to_be_bytes()).chain_update(name).finalize().into()
}

/// Returns what to do with a rollout, from the last report of each canary. It is reverted if a canary reports
/// a problem, or if not all are healthy within `deadline`, and promoted once all have been healthy for
/// `hold`.
#[must_use]
pub fn next_action(
    rollout: &Rollout,
    reports: &BTreeMap<String, CanaryReport>,
    now: Timestamp,
    hold: Duration,
    deadline: Duration,
) -> RolloutAction {
    if rollout.state != RolloutState::Canary || rollout.canaries.is_empty() {
        return RolloutAction::Wait;
    }
    let report_of = |canary: &String| reports.get(canary);
    if let Some((canary, report)) = rollout
        .canaries
        .iter()
        .find_map(|canary| Some((canary, report_of(canary).filter(|r| !r.problem.is_empty())?)))
    {
        return RolloutAction::Revert { why: format!("{canary}: {}", report.problem) };
    }
    let waiting: Vec<String> = rollout
        .canaries
        .iter()
        .filter_map(|canary| {
            Some(format!("{canary} {}", unhealthy_reason(report_of(canary), rollout.revision, hold)?))
        })
        .collect();
    if waiting.is_empty() {
        let why = format!("healthy on {} for {} s", rollout.canaries.join(", "), hold.as_secs());
        return RolloutAction::Promote { why };
    }
    match rollout.staged_at {
        Some(at) if now.since(at) >= deadline => RolloutAction::Revert {
            why: format!("not healthy within {} s: {}", deadline.as_secs(), waiting.join("; ")),
        },
        _ => RolloutAction::Wait,
    }
}

/// Returns why a canary does not count as healthy yet, or `None` if it does.
fn unhealthy_reason(report: Option<&CanaryReport>, revision: u64, hold: Duration) -> Option<String> {
    let Some(report) = report.filter(|report| report.revision >= revision) else {
        return Some("has not reported on it yet".to_owned());
    };
    if report.elements > 0 && report.failing >= report.elements {
        return Some(format!("could not enforce any of it: {}", report.failure_reason));
    }
    (report.healthy_for < hold)
        .then(|| format!("has been healthy for {} of {} s", report.healthy_for.as_secs(), hold.as_secs()))
}

#[cfg(test)]
mod tests;
