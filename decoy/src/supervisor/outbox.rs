//! Paces evidence and events: an act leaves at once, and a flood as one record for each source and 100 ms.

use netguard_core::evidence::EvidenceRecord;
use netguard_daemon::metrics::DropCounters;
use netguard_evidence::EvidenceQueue;
use netguard_proto::v1::{AgentEvent, DecoySession, agent_event};
use std::{collections::HashMap, mem, net::IpAddr};

/// Most sources with only contacts in one interval. Far fewer can become throttles.
const MAX_CONTACTS: usize = 256;
/// Most records that leave before the end of their interval: a quarter of the queue.
const MAX_URGENT: usize = 16;
/// Most events in one interval, above the 100 sessions that may come at once.
const MAX_EVENTS: usize = 128;
/// Sessions that may become events at once. One more may each second, so that they leave space in the history for other events.
const SESSION_BURST: u32 = 100;

pub(super) struct Outbox {
    queue: EvidenceQueue,
    dropped: DropCounters,
    records: HashMap<IpAddr, EvidenceRecord>,
    events: Vec<AgentEvent>,
    /// The sources whose records left early in this interval.
    urgent: Vec<IpAddr>,
    session_budget: u32,
}

impl Outbox {
    pub(super) fn new(queue: EvidenceQueue, dropped: DropCounters) -> Self {
        Self {
            queue,
            dropped,
            records: HashMap::new(),
            events: Vec::new(),
            urgent: Vec::new(),
            session_budget: SESSION_BURST,
        }
    }

    pub(super) fn add_contact(&mut self, source: IpAddr, record: EvidenceRecord) {
        if let Some(waiting) = self.records.get_mut(&source) {
            waiting.merge(&record);
        } else if self.records.len() < MAX_CONTACTS {
            self.records.insert(source, record);
        } else {
            self.dropped.count("decoy", "too_many_contacts");
        }
    }

    pub(super) fn add_act(&mut self, source: IpAddr, mut record: EvidenceRecord) {
        if let Some(waiting) = self.records.remove(&source) {
            record.merge(&waiting);
        }
        if self.urgent.len() < MAX_URGENT && !self.urgent.contains(&source) {
            self.urgent.push(source);
            self.send(vec![record]);
        } else {
            self.records.insert(source, record);
        }
    }

    pub(super) fn add_event(&mut self, event: AgentEvent) {
        if self.events.len() < MAX_EVENTS {
            self.events.push(event);
        } else {
            self.dropped.count("decoy", "too_many_events");
        }
    }

    /// Returns whether the session becomes an event. Half of the budget is kept for `important` ones.
    pub(super) fn add_session(&mut self, important: bool, session: impl FnOnce() -> DecoySession) -> bool {
        let has_budget = self.session_budget > if important { 0 } else { SESSION_BURST / 2 };
        if has_budget {
            self.session_budget -= 1;
            self.add_event(AgentEvent { of: Some(agent_event::Of::Session(session())) });
        }
        has_budget
    }

    pub(super) fn end_second(&mut self) {
        self.session_budget = SESSION_BURST.min(self.session_budget + 1);
    }

    pub(super) fn end_interval(&mut self) {
        self.urgent.clear();
        if !self.records.is_empty() || !self.events.is_empty() {
            let records = mem::take(&mut self.records);
            self.send(records.into_values().collect());
        }
    }

    fn send(&mut self, records: Vec<EvidenceRecord>) {
        // The queue counts and reports what it drops.
        let _ = self.queue.try_send_with(records, mem::take(&mut self.events));
    }
}
