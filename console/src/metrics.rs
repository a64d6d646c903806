//! The metrics of the console.

use http::StatusCode;
use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{counter::Counter, family::Family, gauge::Gauge},
    registry::Registry,
};

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct StatusLabel {
    status: u16,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct OutcomeLabel {
    outcome: &'static str,
}

/// Clones share the metrics.
#[derive(Debug, Clone, Default)]
pub(crate) struct ConsoleMetrics {
    responses: Family<StatusLabel, Counter>,
    questions: Family<OutcomeLabel, Counter>,
    /// The open pages that refresh themselves.
    pub(crate) live_pages: Gauge,
}

impl ConsoleMetrics {
    pub(crate) fn register(&self, registry: &mut Registry) {
        let registry = registry.sub_registry_with_prefix("console");
        registry.register(
            "responses",
            "Responses to users and programs, by HTTP status",
            self.responses.clone(),
        );
        registry.register(
            "questions",
            "Questions to the assistant, by outcome: answered, failed, or limited after too many",
            self.questions.clone(),
        );
        registry.register("live_pages", "Open pages that are notified of changes", self.live_pages.clone());
    }

    pub(crate) fn count_response(&self, status: StatusCode) {
        self.responses.get_or_create_owned(&StatusLabel { status: status.as_u16() }).inc();
    }

    /// Counts a question as `answered`, `failed` or `limited`.
    pub(crate) fn count_question(&self, outcome: &'static str) {
        self.questions.get_or_create_owned(&OutcomeLabel { outcome }).inc();
    }
}
