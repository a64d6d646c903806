//! The changes of the outputs since the cluster stored their last reports.

use crate::{engine::Report, runner::RunningOutput};
use netguard_core::output::OutputActivity;
use netguard_proto::v1::{self, OutputReport, RefusedEvent, output_activity::State};
use std::{collections::BTreeMap, time::Duration};
use tokio::time::Instant;

/// Maximum interval between two reports of an output. The cluster deletes an output that no relay has reported for
/// 30 days.
const REFRESH_INTERVAL: Duration = Duration::from_secs(3_600);

/// The last reports that the cluster has stored.
#[derive(Debug, Default)]
pub(super) struct OutputReports {
    /// The outputs that run. `None`: nothing was stored since they were started.
    stored: BTreeMap<String, Option<(Instant, Report)>>,
    /// Outputs that start with the events of this number of seconds ago, once the cluster has stored that.
    beginnings: BTreeMap<String, u64>,
}

/// The content of a message to the cluster.
#[derive(Debug, Clone, Default)]
pub(super) struct Reported {
    changes: BTreeMap<String, Report>,
    beginnings: BTreeMap<String, u64>,
}

impl OutputReports {
    /// Makes an output begin with the events since some seconds ago, because it is new or sends them again.
    pub(super) fn begin(&mut self, name: &str, seconds_ago: u64) {
        self.stored.remove(name);
        self.beginnings.insert(name.to_owned(), seconds_ago);
    }

    /// Returns whether an output waits until the cluster has stored where it begins.
    pub(super) fn begins(&self, name: &str) -> bool {
        self.beginnings.contains_key(name)
    }

    pub(super) fn has_beginnings(&self) -> bool {
        !self.beginnings.is_empty()
    }

    /// Records that an output was started, with empty progress.
    pub(super) fn start(&mut self, name: &str) {
        self.stored.insert(name.to_owned(), None);
    }

    /// Returns the changes since the last report.
    pub(super) fn changes(&self, running: &BTreeMap<String, RunningOutput>) -> (Vec<OutputReport>, Reported) {
        let beginnings = self.beginnings.iter().map(|(name, seconds)| OutputReport {
            name: name.clone(),
            since_seconds: Some(*seconds),
            activity: Some(activity(&OutputActivity::Sending)),
            ..OutputReport::default()
        });
        let mut outputs: Vec<_> = beginnings.collect();
        let mut reported = Reported { changes: BTreeMap::new(), beginnings: self.beginnings.clone() };
        for (name, output) in running {
            let report = output.progress.report();
            let stored = self.stored.get(name).and_then(Option::as_ref);
            if stored.is_some_and(|(at, stored)| *stored == report && at.elapsed() < REFRESH_INTERVAL) {
                continue;
            }
            let before = stored.map(|(_, stored)| stored.clone()).unwrap_or_default();
            outputs.push(difference(name, &before, &report));
            reported.changes.insert(name.clone(), report);
        }
        (outputs, reported)
    }

    /// Records that the cluster has stored a message.
    pub(super) fn confirm(&mut self, reported: &Reported, running: &BTreeMap<String, RunningOutput>) {
        self.beginnings.retain(|name, seconds| reported.beginnings.get(name) != Some(&*seconds));
        for (name, report) in &reported.changes {
            let (Some(output), Some(stored)) = (running.get(name), self.stored.get_mut(name)) else {
                continue;
            };
            output.progress.confirm(report);
            let listed = Report { refused: Vec::new(), accepted: Vec::new(), ..report.clone() };
            *stored = Some((Instant::now(), listed));
        }
    }
}

/// Returns the changes from one report to the next.
fn difference(name: &str, before: &Report, now: &Report) -> OutputReport {
    let refused =
        now.refused.iter().map(|(id, reason)| RefusedEvent { id: id.clone(), reason: reason.clone(), at: 0 });
    let position = now.position.clone().filter(|_| now.position != before.position);
    OutputReport {
        name: name.to_owned(),
        position: position.unwrap_or_default(),
        since_seconds: None,
        activity: Some(activity(&now.activity)),
        delivered: now.delivered.saturating_sub(before.delivered),
        refused: refused.collect(),
        accepted: now.accepted.clone(),
    }
}

fn activity(activity: &OutputActivity) -> v1::OutputActivity {
    let state = match activity {
        OutputActivity::Sending => State::Sending,
        OutputActivity::Waiting { .. } => State::Waiting,
        OutputActivity::Paused { .. } => State::Paused,
    };
    v1::OutputActivity { state: state.into(), why: activity.why().to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_contains_the_changes_since_the_last_one() {
        let before = Report { position: Some("7.0".into()), delivered: 40, ..Report::default() };
        let now = Report {
            activity: OutputActivity::Paused { why: "credentials".into() },
            delivered: 50,
            refused: vec![("8.1".into(), "no field".into())],
            ..before.clone()
        };
        let report = difference("search", &before, &now);
        assert_eq!((report.position.as_str(), report.delivered), ("", 10));
        assert_eq!(report.activity.unwrap().why, "credentials");
        assert_eq!(report.refused[0].id, "8.1");
        let moved = Report { position: Some("9.0".into()), ..now };
        assert_eq!(difference("search", &before, &moved).position, "9.0");
    }
}
