//! Recognises two machines with one identity: a process that has given way to another one never returns after a restart.

use netguard_core::{
    alert::{IDENTITY_COPIED, Problem},
    time::Timestamp,
};
use netguard_proto::convert::{AgentStatus, Condition, ip_of};
use std::time::Duration;

/// Longer than the pause between two attempts to subscribe, and than a dead connection lasts in a small fleet.
const SETTLING: Duration = Duration::from_secs(35);

/// The last processes that have subscribed with an identity.
#[derive(Debug, Default)]
pub(super) struct Processes {
    pub(super) current: u64,
    pub(super) connected_at: Timestamp,
    earlier: [u64; 3],
    /// When an earlier process last returned, and the condition that describes it.
    returned: Option<(Timestamp, Condition)>,
}

impl Processes {
    /// Records a subscription. `addresses` are those of this one and of the one before it.
    pub(super) fn record(&mut self, process: u64, addresses: [&str; 2], now: Timestamp) {
        self.connected_at = now;
        if process == self.current {
            return;
        }
        if process != 0 && self.earlier.contains(&process) {
            self.returned = Some((now, copied(addresses)));
        }
        let [second, third, _] = self.earlier;
        self.earlier = [std::mem::replace(&mut self.current, process), second, third];
    }

    pub(super) fn condition(&self, now: Timestamp) -> Option<Condition> {
        self.returned.clone().filter(|(at, _)| now.since(*at) < SETTLING).map(|(_, condition)| condition)
    }
}

/// Describes the problem. The addresses are named if they tell the machines apart, always in the same order.
fn copied(addresses: [&str; 2]) -> Condition {
    let mut what = Problem::describe(IDENTITY_COPIED);
    if let [Some(one), Some(other)] = addresses.map(|address| Some(ip_of(address)?.to_canonical()))
        && one != other
    {
        what = format!("{what}. They connect from {} and {}", one.min(other), one.max(other));
    }
    Condition { name: IDENTITY_COPIED.to_owned(), what }
}

/// Returns `shown` with the condition, if another machine is connected to another coordinator with its identity.
pub(super) fn beside(
    shown: &AgentStatus,
    other: &AgentStatus,
    is_large_fleet: bool,
    now: Timestamp,
) -> Option<AgentStatus> {
    let is_marked = |agent: &AgentStatus| agent.conditions.iter().any(|name| name == IDENTITY_COPIED);
    let settling = if is_large_fleet { 4 * SETTLING } else { SETTLING };
    let have_stayed =
        shown.process != other.process && now.since(shown.connected_at.max(other.connected_at)) >= settling;
    (!is_marked(shown) && (have_stayed || is_marked(other))).then(|| {
        let condition = copied([&shown.address, &other.address]);
        let mut shown = shown.clone();
        shown.conditions.push(IDENTITY_COPIED.to_owned());
        shown.explained.push(condition);
        shown
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn restarts_and_reconnections_are_one_machine_and_a_return_shows_two() {
        let (mut processes, at) = (Processes::default(), Timestamp::from_secs);
        [0, 1, 1, 2, 0, 3, 3].into_iter().for_each(|process| processes.record(process, [""; 2], at(10)));
        assert_eq!(processes.condition(at(10)), None);
        processes.record(2, ["192.0.2.3:40000", "192.0.2.2:50000"], at(20));
        assert!(processes.condition(at(21)).unwrap().what.ends_with("from 192.0.2.2 and 192.0.2.3"));
        assert_eq!(processes.condition(at(60)), None);
    }

    #[test]
    fn the_dead_connection_of_a_rebooted_host_is_no_second_machine() {
        let agent = |process, at| AgentStatus {
            process,
            connected_at: Timestamp::from_secs(at),
            ..Default::default()
        };
        let is_copy = |other, now| beside(&agent(2, 100), &other, false, Timestamp::from_secs(now)).is_some();
        assert_eq!(
            [is_copy(agent(1, 0), 115), is_copy(agent(2, 0), 200), is_copy(agent(1, 0), 200)],
            [false, false, true]
        );
    }
}
