//! The figures and their goals.

use super::{outage::Outage, storm::Storm};
use crate::figures::Percentiles;
use serde::Serialize;
use std::fmt::Write as _;

/// Goal in milliseconds at the 99th percentile.
const P99: f64 = 50.0;

/// The figures. Their JSON form is a stable interface that other programs read.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub(super) struct AlertFigures {
    /// Whether the behaviour holds. A missed aim for the latency does not count.
    pub(super) ok: bool,
    /// Milliseconds from an event until the first message about it has arrived.
    pub(super) event_to_message_ms: Percentiles,
    /// The same for one Alertmanager with `group_wait: 0s`.
    pub(super) alertmanager_event_to_message_ms: Option<Percentiles>,
    pub(super) outage: Option<Outage>,
    pub(super) storm: Storm,
    /// The comparisons and tests that could not run.
    pub(super) not_run: Vec<&'static str>,
}

impl Default for AlertFigures {
    fn default() -> Self {
        Self {
            ok: false,
            event_to_message_ms: Percentiles { p50: 0.0, p99: 0.0, max: 0.0 },
            alertmanager_event_to_message_ms: None,
            outage: None,
            storm: Storm::default(),
            not_run: Vec::new(),
        }
    }
}

impl AlertFigures {
    /// Returns the name of each figure, the result, that of Alertmanager, the goal, and whether the goal is met.
    fn rows(&self) -> Vec<(String, String, String, String, bool)> {
        let Percentiles { p50, p99, max } = self.event_to_message_ms;
        let times = |times: Percentiles| format!("{:.1} / {:.1} / {:.1} ms", times.p50, times.p99, times.max);
        let theirs = self.alertmanager_event_to_message_ms;
        let mut rows = vec![(
            "event → first message, p50 / p99 / max".to_owned(),
            times(Percentiles { p50, p99, max }),
            theirs.map_or("–".to_owned(), |theirs| {
                format!("{} with `group_wait: 0s`, 30 s by default", times(theirs))
            }),
            format!("p99 {P99:.0} ms"),
            p99 <= P99,
        )];
        if let Some(Outage { alerts, lost, repeated, alertmanager_repeated }) = self.outage {
            rows.push((
                format!("of {alerts} alerts, sent more than once after the webhook failed, with three nodes"),
                format!("{repeated}, and {lost} lost"),
                alertmanager_repeated.map_or("–".to_owned(), |count| count.to_string()),
                "0".to_owned(),
                lost + repeated == 0,
            ));
        }
        let Storm { attackers, seconds, messages, mails, allowed, .. } = self.storm;
        let mails = mails.map(|mails| format!(", and as mails: {mails}")).unwrap_or_default();
        rows.push((
            format!("messages about {attackers} attackers of one host"),
            format!("{messages} in {seconds:.0} s{mails}"),
            "–".to_owned(),
            format!("at most {allowed}"),
            (1..=allowed).contains(&messages)
                && self.storm.mails.is_none_or(|mails| (1..=allowed).contains(&mails)),
        ));
        rows
    }

    /// Returns the missed goals for the number of messages. The first row, the latency, depends on the machine.
    pub(super) fn failures(&self) -> Vec<String> {
        let missed = self.rows().into_iter().skip(1).filter(|(.., is_met)| !is_met);
        missed.map(|(what, result, _, goal, _)| format!("{what}: {result}, goal {goal}")).collect()
    }

    pub(super) fn table(&self) -> String {
        let mut table = String::from("| measured | NetGuard | Alertmanager | goal |\n|---|---|---|---|\n");
        for (what, result, theirs, goal, _) in self.rows() {
            // Writing to a string cannot fail.
            let _ = writeln!(table, "| {what} | {result} | {theirs} | {goal} |");
        }
        table
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missed_goal_is_named() {
        let storm = Storm { attackers: 9, sources: 9, seconds: 4.0, messages: 1, mails: Some(1), allowed: 1 };
        let outage = Outage { alerts: 5, lost: 0, repeated: 0, alertmanager_repeated: Some(5) };
        let figures = AlertFigures { storm, outage: Some(outage), ..AlertFigures::default() };
        assert_eq!(figures.failures(), [""; 0]);
        let event_to_message_ms = Percentiles { p50: 9.0, p99: 80.0, max: 80.0 };
        let slow = AlertFigures { event_to_message_ms, ..figures.clone() };
        assert_eq!(slow.failures(), [""; 0]);
        assert!(slow.table().contains("| 9.0 / 80.0 / 80.0 ms | – | p99 50 ms |"), "{}", slow.table());
        let twice = AlertFigures { storm: Storm { messages: 2, ..storm }, ..figures.clone() };
        assert_eq!(
            twice.failures(),
            ["messages about 9 attackers of one host: 2 in 4 s, and as mails: 1, goal at most 1"]
        );
        assert!(figures.table().contains("| 0, and 0 lost | 5 | 0 |"), "{}", figures.table());
    }
}
