//! The progress of an output. The engine writes it, and the relay reports it to the cluster.
//!
//! Invariant: a refused event stays here until the cluster has confirmed that it lists it.

use crate::{
    event::RelayEvent,
    metrics::OutputMetrics,
    output::{Outcome, reason},
};
use netguard_core::{escape, output::OutputActivity};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::Notify;

/// Maximum length of a reason in bytes. The ledger stores a thousand of them.
const MAX_REASON: usize = 250;
/// Maximum length of other texts for the cluster in bytes.
const MAX_TEXT: usize = 500;

/// Returns the beginning of a text on one line. The answer of a target can have megabytes, which the cluster does not
/// accept.
pub(crate) fn shortened(text: &str) -> String {
    escape::beginning(&escape::one_line(text), MAX_TEXT).to_owned()
}

/// The progress of one output.
#[derive(Debug)]
pub(crate) struct Progress {
    state: Mutex<State>,
    resume: Notify,
    metrics: OutputMetrics,
}

#[derive(Debug, Default)]
struct State {
    report: Report,
    /// The number of refused events that the cluster lists.
    listed: usize,
    /// The reason for which the target lost accepted events, until it has stored others.
    loss: Option<OutputActivity>,
}

/// The progress at one time.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Report {
    /// The cursor after which a successor continues. `None`: where this output began.
    pub(crate) position: Option<String>,
    pub(crate) activity: OutputActivity,
    /// The number of events delivered since the output was started.
    pub(crate) delivered: u64,
    /// The ids of refused events that the cluster does not list yet, with the reasons.
    pub(crate) refused: Vec<(String, String)>,
    /// The ids of events that were refused before and have been accepted now.
    pub(crate) accepted: Vec<String>,
}

impl Progress {
    /// Creates the progress of an output for which the cluster lists some refused events.
    pub(crate) fn new(listed: usize, metrics: OutputMetrics) -> Arc<Self> {
        let state = Mutex::new(State { listed, ..State::default() });
        Arc::new(Self { state, resume: Notify::new(), metrics })
    }

    /// Returns the current report for the cluster.
    pub(crate) fn report(&self) -> Report {
        self.state().report.clone()
    }

    /// Records that the cluster has stored a report.
    pub(crate) fn confirm(&self, stored: &Report) {
        let mut state = self.state();
        let refused = stored.refused.len().min(state.report.refused.len());
        state.report.refused.drain(..refused);
        let accepted = stored.accepted.len().min(state.report.accepted.len());
        state.report.accepted.drain(..accepted);
    }

    /// Records the number of refused events that the cluster lists.
    pub(crate) fn set_listed(&self, listed: usize) {
        self.state().listed = listed;
    }

    /// Makes a waiting output try again immediately.
    pub(crate) fn resume(&self) {
        self.resume.notify_one();
    }

    pub(super) async fn resumed(&self) {
        self.resume.notified().await;
    }

    /// Returns the number of refused events that the cluster lists, or will list.
    pub(super) fn listed_refusals(&self) -> usize {
        let state = self.state();
        state.listed + state.report.refused.len()
    }

    pub(crate) fn add_delivered(&self, events: u64) {
        self.state().report.delivered += events;
        self.metrics.delivered.inc_by(events);
    }

    pub(crate) fn add_refused(&self, event: &RelayEvent, reason: &str) {
        let reason = escape::beginning(&escape::one_line(reason), MAX_REASON).to_owned();
        self.metrics.refused.inc();
        self.state().report.refused.push((event.id().to_owned(), reason));
    }

    /// Records that an event was accepted that had been refused before.
    pub(crate) fn add_accepted(&self, id: String) {
        self.state().report.accepted.push(id);
    }

    /// Records the outcome of events that the target had accepted and then lost. It is shown until the target has stored
    /// events, since it may accept others and lose them too.
    pub(crate) fn record_loss(&self, outcome: Outcome) {
        let loss = match outcome {
            Outcome::Pause(why) => OutputActivity::Paused { why: shortened(&why) },
            other => OutputActivity::Waiting { why: shortened(&reason(other)) },
        };
        let mut state = self.state();
        self.set_activity(&mut state.report, &loss);
        state.loss = Some(loss);
    }

    /// Records that the target has stored events that it had accepted.
    pub(crate) fn record_stored(&self) {
        self.state().loss = None;
    }

    pub(super) fn update(&self, position: Option<&str>, activity: &OutputActivity) {
        let mut state = self.state();
        let State { report, loss, .. } = &mut *state;
        if report.position.as_deref() != position {
            report.position = position.map(str::to_owned);
        }
        let activity = match &*loss {
            Some(loss) if *activity == OutputActivity::Sending => loss,
            _ => activity,
        };
        self.set_activity(report, activity);
    }

    fn set_activity(&self, report: &mut Report, activity: &OutputActivity) {
        if report.activity != *activity {
            report.activity.clone_from(activity);
            let is_waiting = matches!(activity, OutputActivity::Waiting { .. });
            let is_paused = matches!(activity, OutputActivity::Paused { .. });
            self.metrics.set_state(is_waiting, is_paused);
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
