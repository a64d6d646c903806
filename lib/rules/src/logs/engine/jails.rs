//! Gives each line to every jail, whatever the parsers have made of it.

use super::{Event, LineInput, LogRules, ParserMemory};
use crate::logs::event::{Name, Section};

impl LogRules {
    /// Returns the number of each jail's scenario for which the line is a failure, and the event with its source.
    pub(super) fn failures_of_jails(
        &self,
        line: &LineInput<'_>,
        parsed: &Event,
        memory: &mut ParserMemory,
    ) -> Vec<(u32, Event)> {
        let failure = |number: &u32| {
            let source = self.scenarios.get(*number as usize)?.jail.as_ref()?.source_of(line)?;
            // If a built-in reader or a parser has found another source, a client may have written this one.
            if parsed.source().is_some_and(|known| known.to_canonical() != source) {
                return None;
            }
            let mut event = parsed.clone();
            event.set_text(Section::Meta, &Name::new("source_ip"), &source.to_string());
            self.enrichers.run(&mut event, memory).then_some((*number, event))
        };
        self.index.of_jails.iter().filter_map(failure).collect()
    }
}
