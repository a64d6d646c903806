//! Counts the events of correlations on this host.
//!
//! Invariant: all groups together contain at most about twice [`MAX_EVENTS`]. If there are more, the groups without
//! a new event for the longest time are removed.

use netguard_core::{kind::RuleId, time::Timestamp};
use std::{
    collections::{BTreeMap, VecDeque},
    mem,
    time::Duration,
};

/// Number of events in each of the two generations: 4 MiB.
const MAX_EVENTS: usize = 1 << 17;

/// The number of events within a period that is reported.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Limit {
    pub(super) threshold: usize,
    pub(super) timespan: Duration,
}

impl Limit {
    /// Largest number of events. Each event is stored until it is older than the period.
    pub(super) const MAX_THRESHOLD: usize = 1_000;
    pub(super) const MAX_TIMESPAN: Duration = Duration::from_secs(7 * 86_400);
}

/// A rule, with a digest of the values by which its events are grouped.
type Group = (RuleId, u64);

/// The events of all groups.
#[derive(Debug, Default)]
pub(super) struct Counts {
    /// The groups with an event since the last change of generations.
    recent: BTreeMap<Group, Events>,
    older: BTreeMap<Group, Events>,
    /// Number of events in `recent`.
    added: usize,
}

/// The events in the order of time. Each has a value if the rule counts distinct values.
type Events = VecDeque<(Timestamp, Option<u64>)>;

impl Counts {
    /// Adds an event. Returns whether the group has reached the limit. Then its count begins again. If several
    /// events have the same value, only the last one counts.
    pub(super) fn add(&mut self, group: Group, limit: Limit, value: Option<u64>, at: Timestamp) -> bool {
        if self.added >= MAX_EVENTS {
            self.older = mem::take(&mut self.recent);
            self.added = 0;
        }
        let older = self.older.remove(&group).unwrap_or_default();
        self.added += 1 + older.len();
        let events = self.recent.entry(group).or_default();
        if !older.is_empty() {
            *events = older;
        }
        let newest = events.back().map_or(at, |(newest, _)| at.max(*newest));
        events
            .retain(|(time, own)| newest.since(*time) < limit.timespan && (value.is_none() || *own != value));
        if newest.since(at) >= limit.timespan {
            return false;
        }
        // The lines of several logs may arrive slightly out of order.
        let place = events.partition_point(|(time, _)| *time <= at);
        events.insert(place, (at, value));
        let is_reached = events.len() >= limit.threshold;
        if is_reached {
            self.recent.remove(&group);
        }
        is_reached
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const THREE_A_MINUTE: Limit = Limit { threshold: 3, timespan: Duration::from_secs(60) };

    fn reached(events: &[(u64, Option<u64>)]) -> Vec<u64> {
        let (mut counts, group) = (Counts::default(), ("test/rule".parse().unwrap(), 1));
        let mut add =
            |second: u64, value| counts.add(group, THREE_A_MINUTE, value, Timestamp::from_secs(second));
        events.iter().filter(|(second, value)| add(*second, *value)).map(|(second, _)| *second).collect()
    }

    #[test]
    fn events_within_the_timespan_reach_the_limit_in_any_order() {
        assert_eq!(reached(&[(100, None), (130, None), (159, None), (160, None)]), [159]);
        assert!(reached(&[(100, None), (130, None), (160, None)]).is_empty());
        assert_eq!(reached(&[(159, None), (100, None), (130, None)]), [130]);
        assert!(reached(&[(159, None), (158, None), (1, None)]).is_empty(), "the last one is too old");
    }

    #[test]
    fn a_value_counts_once() {
        assert_eq!(reached(&[(1, Some(7)), (2, Some(7)), (3, Some(8)), (4, Some(8)), (5, Some(9))]), [5]);
    }

    #[test]
    fn the_memory_for_many_groups_has_a_bound() {
        let (mut counts, rule) = (Counts::default(), "test/rule".parse().unwrap());
        let at = Timestamp::from_secs(1);
        assert!(!counts.add((rule, u64::MAX), THREE_A_MINUTE, None, at));
        for group in 0..3 * MAX_EVENTS as u64 {
            assert!(!counts.add((rule, group), THREE_A_MINUTE, None, at));
        }
        assert!(counts.recent.len() + counts.older.len() <= 2 * MAX_EVENTS);
        assert!(
            !counts.recent.contains_key(&(rule, u64::MAX)) && !counts.older.contains_key(&(rule, u64::MAX))
        );
    }
}
