//! Counts what judges find by kind, with a bounded number of series.

use netguard_core::kind::Kind;
use prometheus_client::{
    encoding::EncodeLabelSet,
    metrics::{counter::Counter, family::Family},
};
use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex, PoisonError},
};

/// The most rules of packs with a series of their own: those that match first. A monitoring system stores each
/// series for weeks.
const MAX_RULE_SERIES: usize = 100;
/// The label of all other rules.
const OTHER_RULES: &str = "other_rules";

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
pub(crate) struct KindLabels {
    kind: &'static str,
}

/// One counter for each kind. Clones share the same counters.
#[derive(Debug, Clone, Default)]
pub(crate) struct KindCounters {
    pub(crate) family: Family<KindLabels, Counter>,
    labelled_rules: Arc<Mutex<BTreeSet<&'static str>>>,
}

impl KindCounters {
    /// Creates the series of all built-in kinds with the value 0.
    pub(crate) fn create_built_in(&self) {
        for kind in Kind::BUILT_IN {
            drop(self.family.get_or_create(&KindLabels { kind: kind.name() }));
        }
    }

    pub(crate) fn count(&self, kind: Kind) {
        self.family.get_or_create(&KindLabels { kind: self.label(kind) }).inc();
    }

    fn label(&self, kind: Kind) -> &'static str {
        let Kind::Rule(rule) = kind else { return kind.name() };
        let mut labelled = self.labelled_rules.lock().unwrap_or_else(PoisonError::into_inner);
        if labelled.len() < MAX_RULE_SERIES {
            labelled.insert(rule.name());
        }
        if labelled.contains(rule.name()) { rule.name() } else { OTHER_RULES }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn five_thousand_rules_have_a_hundred_series_and_one_for_the_rest() {
        let counters = KindCounters::default();
        counters.count(Kind::PortScan);
        (0..5_000).for_each(|rule| counters.count(Kind::from_name(&format!("acme/rule-{rule:04}"))));
        let of = |kind| counters.family.get_or_create(&KindLabels { kind }).get();
        assert_eq!((of("port_scan"), of("acme/rule-0000"), of("acme/rule-0099")), (1, 1, 1));
        assert_eq!((of("acme/rule-0100"), of(OTHER_RULES)), (0, 4_900));
    }
}
