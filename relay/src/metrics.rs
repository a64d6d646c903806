//! The metrics of the relay.

use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{counter::Counter, family::Family, gauge::Gauge},
    registry::Registry,
};

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct OutputLabel {
    output: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct MessageLabels {
    channel: String,
    outcome: &'static str,
}

/// The metrics of all outputs and channels for alerts. Clones share them.
#[derive(Debug, Clone, Default)]
pub(crate) struct RelayMetrics {
    delivered: Family<OutputLabel, Counter>,
    refused: Family<OutputLabel, Counter>,
    waiting: Family<OutputLabel, Gauge>,
    paused: Family<OutputLabel, Gauge>,
    messages: Family<MessageLabels, Counter>,
    /// 1 while this relay is the one that sends.
    pub(crate) active: Gauge,
}

/// The metrics of one output.
#[derive(Debug, Clone, Default)]
pub(crate) struct OutputMetrics {
    pub(crate) delivered: Counter,
    pub(crate) refused: Counter,
    waiting: Gauge,
    paused: Gauge,
}

impl RelayMetrics {
    pub(crate) fn register(&self, registry: &mut Registry) {
        let registry = registry.sub_registry_with_prefix("relay");
        registry.register("delivered", "Events that the target of an output has", self.delivered.clone());
        registry.register("refused", "Events that the target of an output refused", self.refused.clone());
        let help = "1 while the target of an output does not answer or asks to wait";
        registry.register("output_waiting", help, self.waiting.clone());
        let help = "1 while an output needs a person; `netguard outputs` says why";
        registry.register("output_paused", help, self.paused.clone());
        let help = "Attempts to send a message about alerts, by channel and outcome: delivered or failed";
        registry.register("alert_messages", help, self.messages.clone());
        let help = "1 while this relay sends, 0 while it is ready to take over from another one";
        registry.register("active", help, self.active.clone());
    }

    /// Counts an attempt to send a message about alerts.
    pub(crate) fn count_message(&self, channel: &str, is_delivered: bool) {
        let outcome = if is_delivered { "delivered" } else { "failed" };
        self.messages.get_or_create_owned(&MessageLabels { channel: channel.to_owned(), outcome }).inc();
    }

    /// Returns the metrics of an output, which start at 0.
    pub(crate) fn of(&self, output: &str) -> OutputMetrics {
        let label = OutputLabel { output: output.to_owned() };
        OutputMetrics {
            delivered: self.delivered.get_or_create_owned(&label),
            refused: self.refused.get_or_create_owned(&label),
            waiting: self.waiting.get_or_create_owned(&label),
            paused: self.paused.get_or_create_owned(&label),
        }
    }
}

impl OutputMetrics {
    pub(crate) fn set_state(&self, is_waiting: bool, is_paused: bool) {
        self.waiting.set(i64::from(is_waiting));
        self.paused.set(i64::from(is_paused));
    }
}
