//! Summarises the flows of one capture thread by conversation, for the coordinators.

use netguard_core::{conversations::ConversationWindow, time::Timestamp};
use netguard_detect::{
    application::ApplicationProtocol,
    conversations::{ConversationLimits, Conversations},
    evidence::MonitoredNetworks,
    flow::FlowSummary,
};
use netguard_evidence::{MAX_CONVERSATIONS, SUMMARY_WINDOW};

/// The flow summaries of one capture thread.
#[derive(Debug)]
pub(super) struct FlowSummaries {
    conversations: Conversations,
    monitored: MonitoredNetworks,
    due: Option<Timestamp>,
}

impl FlowSummaries {
    /// Creates an empty window. `seed` keys the hash.
    pub(super) fn new(monitored: MonitoredNetworks, seed: u64) -> Self {
        Self { conversations: Conversations::new(ConversationLimits::default(), seed), monitored, due: None }
    }

    pub(super) fn set_monitored(&mut self, monitored: MonitoredNetworks) {
        self.monitored = monitored;
    }

    pub(super) fn add(&mut self, flow: &FlowSummary) {
        let service =
            flow.application.and_then(|application| application.service).map(ApplicationProtocol::name);
        self.conversations.add(flow, service, &self.monitored);
    }

    /// Whether a window is complete. The first one is complete as soon as it has a flow.
    pub(super) fn is_due(&self, at: Timestamp) -> bool {
        !self.conversations.is_empty() && self.due.is_none_or(|due| at >= due)
    }

    /// Returns when the window will be complete; `None` if it is empty.
    pub(super) fn due(&self) -> Option<Timestamp> {
        (!self.conversations.is_empty()).then(|| self.due.unwrap_or_default())
    }

    /// Returns the window if it is complete, and begins the next one.
    pub(super) fn take(&mut self, at: Timestamp) -> Option<ConversationWindow> {
        self.is_due(at).then(|| {
            self.due = Some(at.saturating_add(SUMMARY_WINDOW));
            self.conversations.close_window(at, MAX_CONVERSATIONS)
        })
    }
}
