//! Selects the scenarios that can match an event.

use crate::logs::scenario::Scenario;
use std::collections::HashMap;

/// The field that nearly all scenarios compare with a fixed value.
const LOG_TYPE: &str = "Meta.log_type";

/// The numbers of the scenarios for each type of log.
#[derive(Debug, Default)]
pub(super) struct ScenarioIndex {
    by_log_type: HashMap<String, Vec<u32>>,
    /// The scenarios that may match any other type.
    others: Vec<u32>,
    /// The scenarios that count overflows of other scenarios.
    of_overflows: Vec<u32>,
    pub(super) of_jails: Vec<u32>,
}

impl ScenarioIndex {
    pub(super) fn new(scenarios: &[Scenario]) -> Self {
        let mut index = Self::default();
        let mut wanted: Vec<(String, u32)> = Vec::new();
        for (number, scenario) in (0..).zip(scenarios) {
            if scenario.jail.is_some() {
                index.of_jails.push(number);
                continue;
            }
            if scenario.reads_overflows {
                index.of_overflows.push(number);
                continue;
            }
            match scenario.filter.required_values(LOG_TYPE) {
                Some(values) => wanted.extend(values.into_iter().map(|value| (value, number))),
                None => index.others.push(number),
            }
        }
        for (log_type, number) in wanted {
            index.by_log_type.entry(log_type).or_insert_with(|| index.others.clone()).push(number);
        }
        for numbers in index.by_log_type.values_mut() {
            numbers.sort_unstable();
            numbers.dedup();
        }
        index
    }

    /// Returns the scenarios that may match a line, in the order of the packs.
    pub(super) fn of_line(&self, log_type: &str) -> &[u32] {
        self.by_log_type.get(log_type).unwrap_or(&self.others)
    }

    pub(super) fn of_overflow(&self) -> &[u32] {
        &self.of_overflows
    }
}
