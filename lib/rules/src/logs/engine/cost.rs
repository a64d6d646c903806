//! Measures what each rule costs for one line, so that a slow one can be named.

use super::{Event, LineInput, LogRules, ParserMemory, Scope};
use std::time::{Duration, Instant};

impl LogRules {
    /// Returns the name of the parser, scenario or jail that takes longest for a line, and that time. Counts nothing.
    #[must_use]
    pub fn slowest_rule(&self, line: &LineInput<'_>) -> Option<(String, Duration)> {
        let mut slowest: Option<(String, Duration)> = None;
        let mut began = Instant::now();
        let mut finish = |name: &str| {
            let took = began.elapsed();
            if slowest.as_ref().is_none_or(|(_, longest)| took > *longest) {
                slowest = Some((name.to_owned(), took));
            }
            began = Instant::now();
        };
        let mut event = Event::from_line(line);
        let is_parsed =
            self.parsers.trace(&mut event, &mut ParserMemory::default(), |_, name, _, _| finish(name));
        let numbers = self.index.of_line(&event, is_parsed).chain(&self.index.of_jails);
        for scenario in numbers.filter_map(|number| self.scenarios.get(*number as usize)) {
            let _matches = match &scenario.jail {
                Some(jail) => jail.failure_in(line).is_some(),
                None => scenario.filter.is_true(&Scope::new(&event)),
            };
            finish(scenario.rule.name());
        }
        slowest
    }
}
