//! Counts events one by one, without the code of reports, so that their numbers can be compared.

use netguard_core::event::{Event, EventRecord, EventTarget};
use std::collections::HashMap;

/// The new decisions among some events, without those of lists, and the packets that were stopped.
#[derive(Debug, Default)]
pub(crate) struct Counts {
    pub(crate) decisions: u64,
    pub(crate) packets: u64,
    /// The number of decisions about each source, and of those for which each host had evidence.
    pub(crate) by_source: HashMap<String, u64>,
    pub(crate) by_host: HashMap<String, u64>,
}

impl Counts {
    pub(crate) fn add(&mut self, record: &EventRecord) {
        match &record.event {
            Event::Stopped(stopped) => self.packets += stopped.packets,
            Event::Decision(event)
                if event.extended != Some(true)
                    && !matches!(event.decision.origin.as_deref(), Some("import" | "feed")) =>
            {
                self.decisions += 1;
                if let EventTarget::Source(source) = &event.decision.target {
                    *self.by_source.entry(source.to_string()).or_default() += 1;
                }
                for host in event.decision.details.iter().flat_map(|details| &details.sensors) {
                    *self.by_host.entry(host.clone()).or_default() += 1;
                }
            }
            _ => {}
        }
    }

    pub(crate) fn attackers(&self) -> u64 {
        self.by_source.len() as u64
    }
}
