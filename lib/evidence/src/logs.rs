//! Reports the states of the logs that a program reads.

use netguard_proto::{convert::LogReport, v1};
use std::future::pending;
use tokio::sync::watch;

/// Reports about logs that have not been sent.
#[derive(Debug)]
pub(crate) struct LogOutbox {
    logs: watch::Receiver<LogReport>,
    has_report: bool,
}

impl LogOutbox {
    pub(crate) const fn new(logs: watch::Receiver<LogReport>) -> Self {
        Self { logs, has_report: false }
    }

    /// Sends the current state again. Called when the coordinator has changed.
    pub(crate) fn repeat(&mut self) {
        self.has_report = true;
    }

    /// Waits until the state of a log changes. Then [`Self::has_report`] is true.
    pub(crate) async fn changed(outbox: &mut Option<Self>) {
        if let Some(outbox) = outbox
            && outbox.logs.changed().await.is_ok()
        {
            outbox.has_report = true;
            return;
        }
        pending().await
    }

    pub(crate) const fn has_report(&self) -> bool {
        self.has_report
    }

    pub(crate) fn take_report(&mut self) -> v1::LogReport {
        self.has_report = false;
        self.logs.borrow_and_update().clone().into()
    }
}
