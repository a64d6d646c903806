//! The figures and their goals.

use super::{Trial, dead_targets::Influence, enforcement::Enforcement};
use crate::outputs::OutputsArgs;
use serde::Serialize;
use std::fmt::Write as _;

/// Goals compared with rsyslog.
const SPEED_RATIO: f64 = 2.0;
const MEMORY_RATIO: f64 = 0.2;
const TIME_RATIO: f64 = 0.1;
/// Maximum factor by which the larger number of waiting events may need more memory.
const GROWTH: f64 = 1.25;
/// Above this factor, the relay keeps something for each event. Below it, the peak of a longer run may be higher by
/// chance: that of a short run varies by a quarter.
const UNBOUNDED_GROWTH: f64 = 1.5;
/// Maximum factor by which other outputs may become slower.
const INFLUENCE: f64 = 1.1;
const SLOWER_ENFORCEMENT: f64 = 1.05;

/// The figures. Their JSON form is a stable interface that other programs read.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub(super) struct OutputFigures {
    /// Whether the behaviour holds. A missed aim for speed does not count.
    pub(super) ok: bool,
    events: u64,
    events_per_cpu_second: f64,
    rsyslog_events_per_cpu_second: f64,
    /// The rate of rsyslog when it converts events to ECS. The goal compares with this one, since it is the same job.
    rsyslog_ecs_events_per_cpu_second: f64,
    /// While `events` waited for an unreachable target: the peak memory, and the time until the target had all
    /// events.
    waiting_mib: f64,
    rsyslog_waiting_mib: f64,
    waiting_seconds: f64,
    rsyslog_waiting_seconds: f64,
    most_events: u64,
    most_waiting_mib: f64,
    most_waiting_seconds: f64,
    /// While half of 20 targets are dead: the factors by which the others need longer for many events, and for a
    /// single one.
    dead_targets_rate: f64,
    dead_targets_latency: f64,
    /// Median time from a decision until it is in the kernel of all hosts.
    enforced_ms: f64,
    enforced_while_most_wait_ms: f64,
}

impl OutputFigures {
    pub(super) fn of(
        args: &OutputsArgs,
        relay: Trial,
        (rsyslog, rsyslog_ecs_events_per_cpu_second): (Trial, f64),
        most: Trial,
        dead: Influence,
        enforcement: Enforcement,
    ) -> Self {
        Self {
            ok: false,
            events: args.events,
            events_per_cpu_second: relay.events_per_cpu_second,
            rsyslog_events_per_cpu_second: rsyslog.events_per_cpu_second,
            rsyslog_ecs_events_per_cpu_second,
            waiting_mib: relay.waiting_mib,
            rsyslog_waiting_mib: rsyslog.waiting_mib,
            waiting_seconds: relay.waiting_seconds,
            rsyslog_waiting_seconds: rsyslog.waiting_seconds,
            most_events: args.most,
            most_waiting_mib: most.waiting_mib,
            most_waiting_seconds: most.waiting_seconds,
            dead_targets_rate: dead.rate,
            dead_targets_latency: dead.latency,
            enforced_ms: enforcement.without_relay_ms,
            enforced_while_most_wait_ms: enforcement.while_events_wait_ms,
        }
    }

    /// Describes the failure if memory grows with the waiting events. That depends on no machine's speed.
    pub(super) fn failure(&self) -> Option<String> {
        let (few, many) = (self.waiting_mib, self.most_waiting_mib);
        (many > few * UNBOUNDED_GROWTH)
            .then(|| format!("memory grows with the waiting events, from {few:.0} to {many:.0} MiB"))
    }

    /// Returns the name of each figure, the result, the goal, and whether the goal is met.
    pub(super) fn goals(&self) -> [(String, String, String, bool); 7] {
        let speed = self.events_per_cpu_second / self.rsyslog_ecs_events_per_cpu_second;
        let memory = self.waiting_mib / self.rsyslog_waiting_mib;
        let time = self.waiting_seconds / self.rsyslog_waiting_seconds;
        let growth = self.most_waiting_mib / self.waiting_mib;
        let slower = self.enforced_while_most_wait_ms / self.enforced_ms;
        let (events, most) = (self.events, self.most_events);
        [
            (
                "events for each second of processor time, as ECS to `_bulk`".to_owned(),
                format!(
                    "{:.0}, {speed:.1} × rsyslog ({:.0})",
                    self.events_per_cpu_second, self.rsyslog_ecs_events_per_cpu_second
                ),
                format!("{SPEED_RATIO} × rsyslog"),
                speed >= SPEED_RATIO,
            ),
            (
                format!("peak memory while {events} events wait for a target"),
                format!(
                    "{:.0} MiB, {memory:.2} × rsyslog ({:.0} MiB)",
                    self.waiting_mib, self.rsyslog_waiting_mib
                ),
                format!("{MEMORY_RATIO} × rsyslog"),
                memory <= MEMORY_RATIO,
            ),
            (
                "time until the target has them after it returned".to_owned(),
                format!(
                    "{:.1} s, {time:.2} × rsyslog ({:.1} s)",
                    self.waiting_seconds, self.rsyslog_waiting_seconds
                ),
                format!("{TIME_RATIO} × rsyslog"),
                time <= TIME_RATIO,
            ),
            (
                format!("peak memory while {most} events wait"),
                format!("{:.0} MiB, sent in {:.0} s", self.most_waiting_mib, self.most_waiting_seconds),
                format!("{GROWTH} × that of {events}"),
                growth <= GROWTH,
            ),
            (
                "time for many events while 10 of 20 targets are dead".to_owned(),
                format!("{:.2} × that without", self.dead_targets_rate),
                format!("{INFLUENCE} ×"),
                self.dead_targets_rate <= INFLUENCE,
            ),
            (
                "time for a single event while 10 of 20 targets are dead".to_owned(),
                format!("{:.2} × that without", self.dead_targets_latency),
                format!("{INFLUENCE} ×"),
                self.dead_targets_latency <= INFLUENCE,
            ),
            (
                format!("decision → rule in the kernel of four hosts while {most} events wait, median"),
                format!(
                    "{:.2} ms, without a relay {:.2} ms",
                    self.enforced_while_most_wait_ms, self.enforced_ms
                ),
                format!("{SLOWER_ENFORCEMENT} × that without"),
                slower <= SLOWER_ENFORCEMENT,
            ),
        ]
    }

    pub(super) fn table(&self) -> String {
        let mut table = String::from("| measured | result | goal |\n|---|---|---|\n");
        for (what, result, goal, _) in self.goals() {
            // Writing to a string cannot fail.
            let _ = writeln!(table, "| {what} | {result} | {goal} |");
        }
        let peer = self.rsyslog_events_per_cpu_second;
        let ratio = self.events_per_cpu_second / peer;
        let _ = writeln!(
            table,
            "| events for each second of processor time, when rsyslog passes them on unread | {ratio:.1} × rsyslog ({peer:.0}) | – |"
        );
        table
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_goal_compares_the_right_figures() {
        let figures = OutputFigures {
            ok: false,
            events: 200_000,
            events_per_cpu_second: 200.0,
            rsyslog_events_per_cpu_second: 125.0,
            rsyslog_ecs_events_per_cpu_second: 50.0,
            waiting_mib: 20.0,
            rsyslog_waiting_mib: 100.0,
            waiting_seconds: 3.0,
            rsyslog_waiting_seconds: 30.0,
            most_events: 10_000_000,
            most_waiting_mib: 25.0,
            most_waiting_seconds: 60.0,
            dead_targets_rate: 1.1,
            dead_targets_latency: 1.1,
            enforced_ms: 100.0,
            enforced_while_most_wait_ms: 105.0,
        };
        assert!(figures.goals().iter().all(|(_, _, _, is_met)| *is_met), "{}", figures.table());
        assert!(figures.table().contains("| 1.6 × rsyslog (125) | – |"), "{}", figures.table());
        assert_eq!(OutputFigures { waiting_seconds: 9.0, ..figures }.failure(), None);
        assert_eq!(OutputFigures { most_waiting_mib: 26.0, ..figures }.failure(), None);
        let worse = OutputFigures { most_waiting_mib: 40.0, waiting_seconds: 9.0, ..figures };
        let missed: Vec<_> = worse.goals().iter().map(|(_, _, _, is_met)| *is_met).collect();
        assert_eq!(missed, [true, true, false, false, true, true, true]);
        assert_eq!(worse.failure().unwrap(), "memory grows with the waiting events, from 20 to 40 MiB");
    }
}
