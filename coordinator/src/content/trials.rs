//! Trials of new versions: the leader selects the canaries, and ends the trial depending on their reports.
//!
//! Invariant: all decisions about a trial are in the ledger, and sensors report how long they have used a version.
//! So a new leader can continue the trial.

use crate::enforcement::{
    agents::Agents,
    rollouts::{DISCONNECT_TOLERANCE, propose, truncate_reason},
};
use netguard_cluster::{raft::Consensus, wall_clock::now};
use netguard_core::{
    content::{Trial, UsedContent},
    identity::Role,
    rollout::{RolloutAction, canary_count, choose_canaries},
    time::Timestamp,
};
use netguard_ledger::{Command, ContentCommand, ContentItem, Ledger};
use netguard_proto::convert::AgentStatus;
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// Interval at which the canaries are checked during a trial.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Advances every trial while this coordinator is the leader.
pub(super) async fn drive_trials(consensus: Consensus, agents: Agents) {
    let (mut applied, mut cluster) = (consensus.applied(), consensus.cluster());
    loop {
        applied.borrow_and_update();
        let is_leader = {
            let view = cluster.borrow_and_update();
            view.leader == Some(view.node_id)
        };
        if is_leader && consensus.ledger().contents().any(|item| item.canary().is_some()) {
            let ledger = consensus.ledger();
            let tried = ledger.contents().filter(|item| item.canary().is_some());
            let canaries = tried.map(|item| item.canaries.clone()).collect();
            let known = agents.query_canaries(&consensus, Role::Sensor, canaries).await;
            let sensors = Sensors::of(known.into_iter(), &ledger);
            for command in ledger.contents().filter_map(|item| next_command(item, &sensors, &ledger)) {
                propose(&consensus, Command::Content(command)).await;
            }
            tokio::time::sleep(CHECK_INTERVAL).await;
            continue;
        }
        tokio::select! {
            changed = applied.changed() => if changed.is_err() { return },
            changed = cluster.changed() => if changed.is_err() { return },
        }
    }
}

/// All sensors that can use content.
#[derive(Debug, Default)]
struct Sensors {
    connected: BTreeSet<String>,
    /// The sensors that are connected, or have been disconnected for at most [`DISCONNECT_TOLERANCE`].
    available: BTreeSet<String>,
    /// When each disconnected sensor was last seen.
    last_seen: BTreeMap<String, Timestamp>,
    reports: BTreeMap<String, Vec<UsedContent>>,
}

impl Sensors {
    fn of(agents: impl Iterator<Item = AgentStatus>, ledger: &Ledger) -> Self {
        let mut sensors = Self::default();
        let recently = now().saturating_sub(DISCONNECT_TOLERANCE);
        // An ephemeral canary that has left is replaced. It has not crashed.
        let is_enrolled = |id: &str| {
            ledger
                .agent(Role::Sensor, id)
                .is_some_and(|agent| agent.revoked.is_none() && agent.left_at.is_none())
        };
        for agent in agents {
            if agent.role != Role::Sensor.name() || !is_enrolled(&agent.id) {
                continue;
            }
            if agent.connected || agent.last_seen > recently {
                sensors.available.insert(agent.id.clone());
            }
            if agent.connected {
                sensors.connected.insert(agent.id.clone());
            } else {
                sensors.last_seen.insert(agent.id.clone(), agent.last_seen);
            }
            sensors.reports.insert(agent.id, agent.contents);
        }
        sensors
    }

    /// Returns the canaries that received the version and are disconnected now, with the duration. The version may
    /// have made them crash.
    fn silent_canaries(&self, item: &ContentItem, now: Timestamp) -> BTreeMap<String, Duration> {
        let silent = item.canaries.iter().filter_map(|canary| {
            let last_seen = *self.last_seen.get(canary)?;
            (last_seen > item.staged_at?).then(|| (canary.clone(), now.since(last_seen)))
        });
        silent.collect()
    }

    /// Returns the report of each sensor about one item.
    fn reports_on(&self, name: &str) -> BTreeMap<&str, UsedContent> {
        let about = |used: &Vec<UsedContent>| used.iter().find(|used| used.name == name).cloned();
        self.reports.iter().filter_map(|(sensor, used)| Some((sensor.as_str(), about(used)?))).collect()
    }
}

/// Returns the next command for an item, if one is necessary.
fn next_command(item: &ContentItem, sensors: &Sensors, ledger: &Ledger) -> Option<ContentCommand> {
    let tried = item.canary()?;
    let (settings, name, version) = (&ledger.policy().canary, item.name.clone(), tried.number);
    let now = now();
    let silent = sensors.silent_canaries(item, now);
    let stays = |canary: &&String| sensors.available.contains(*canary) || silent.contains_key(*canary);
    let staying: Vec<String> = item.canaries.iter().filter(stays).cloned().collect();
    if staying.is_empty() || staying.len() < item.canaries.len() {
        let count = canary_count(sensors.connected.len(), settings.percent, settings.max_hosts);
        let candidates = sensors.connected.iter().chain(&staying).cloned().collect();
        // Digest and number are the seed, so that each version has other canaries.
        let seed = tried.digest.0.iter().take(8).fold(0, |seed, byte| (seed << 8) | u64::from(*byte));
        let canaries = choose_canaries(seed.wrapping_add(version), &staying, &candidates, count);
        // The trial does not begin before there is a sensor.
        let has_changed = !canaries.is_empty() && canaries != item.canaries;
        return has_changed.then_some(ContentCommand::Stage { name, version, canaries });
    }
    let trial = Trial { version, canaries: &item.canaries, silent: &silent, staged_at: item.staged_at };
    let hold = Duration::from_secs(settings.hold_seconds.into());
    let deadline = Duration::from_secs(settings.deadline_seconds.into());
    match trial.next_action(&sensors.reports_on(&item.name), now, hold, deadline) {
        RolloutAction::Wait => None,
        RolloutAction::Promote { why } => {
            Some(ContentCommand::Promote { name, version, why: truncate_reason(why) })
        }
        RolloutAction::Revert { why } => {
            Some(ContentCommand::Withdraw { name, version, why: truncate_reason(why) })
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_disconnected_canary_is_silent_only_if_it_received_the_version() {
        let at = Timestamp::from_secs;
        let item = ContentItem {
            name: "shop".to_owned(),
            content_type: "web-patterns".to_owned(),
            versions: Vec::new(),
            versions_so_far: 1,
            canaries: ["connected", "crashed", "left-before", "unknown"].map(str::to_owned).into(),
            staged_at: Some(at(1_000)),
        };
        let last_seen = [("crashed", 1_010), ("left-before", 990), ("no-canary", 1_010)];
        let sensors = Sensors {
            last_seen: last_seen.map(|(sensor, seconds)| (sensor.to_owned(), at(seconds))).into(),
            ..Sensors::default()
        };
        let silent = BTreeMap::from([("crashed".to_owned(), Duration::from_secs(30))]);
        assert_eq!(sensors.silent_canaries(&item, at(1_040)), silent);
    }
}
