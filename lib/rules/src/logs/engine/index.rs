//! Selects the scenarios that can match an event.

use crate::logs::{Event, scenario::Scenario};
use std::collections::HashMap;

/// The field that nearly all scenarios compare with a fixed value.
const LOG_TYPE: &str = "Meta.log_type";
/// The field that most of the others compare.
const SERVICE: &str = "Meta.service";

/// The numbers of the scenarios for each type of log.
#[derive(Debug, Default)]
pub(super) struct ScenarioIndex {
    by_log_type: HashMap<String, Vec<u32>>,
    /// The scenarios that name a service and no type.
    by_service: HashMap<String, Vec<u32>>,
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
            if let Some(types) = scenario.filter.required_values(LOG_TYPE) {
                wanted.extend(types.into_iter().map(|log_type| (log_type, number)));
            } else if let Some(services) = scenario.filter.required_values(SERVICE) {
                for service in services {
                    index.by_service.entry(service).or_default().push(number);
                }
            } else {
                index.others.push(number);
            }
        }
        for (log_type, number) in wanted {
            index.by_log_type.entry(log_type).or_insert_with(|| index.others.clone()).push(number);
        }
        for numbers in index.by_log_type.values_mut().chain(index.by_service.values_mut()) {
            numbers.sort_unstable();
            numbers.dedup();
        }
        index
    }

    /// Iterates over the scenarios that may match a line. None matches a line that was not parsed.
    pub(super) fn of_line(&self, event: &Event, is_parsed: bool) -> impl Iterator<Item = &u32> + use<'_> {
        let by_type = self.by_log_type.get(event.meta("log_type")).unwrap_or(&self.others);
        let by_service = self.by_service.get(event.meta("service")).into_iter().flatten();
        is_parsed.then(|| by_type.iter().chain(by_service)).into_iter().flatten()
    }

    pub(super) fn of_overflow(&self) -> &[u32] {
        &self.of_overflows
    }
}
