//! Processes what a batch says about decoys and honeytokens.

use super::SensorSession;
use crate::evidence::ingest::roles::may_report;
use netguard_core::{
    event::Event,
    evidence::{EvidenceRecord, Fact},
    identity::Role,
    net::Prefix,
    rate::{Rate, TokenBucket},
    subject::Subject,
};
use netguard_proto::convert::AgentEvent;
use std::{
    sync::PoisonError,
    time::{Duration, Instant},
};

const EVENT_RATE: Rate = Rate { burst: 100, period: Duration::from_secs(10) };

/// The events that a stream may still cause. Each type has its own limit, so that sessions hide no honeytoken.
pub(super) struct EventLimits {
    sessions: TokenBucket,
    ports: TokenBucket,
    honeytokens: TokenBucket,
}

impl EventLimits {
    pub(super) fn new() -> Self {
        let full = TokenBucket::full(EVENT_RATE, Instant::now());
        Self { sessions: full, ports: full, honeytokens: full }
    }
}

impl SensorSession {
    /// Removes the records that do not fit the agent's role, and returns their number. Marks the clients of a decoy that
    /// are in the fleet's own networks, and sources that are other hosts of the fleet.
    pub(super) fn keep_to_role(&self, records: &mut Vec<EvidenceRecord>) -> u64 {
        let all = records.len();
        records.retain(|record| may_report(self.role, record));
        let refused = (all - records.len()) as u64;
        let own = (self.role == Role::Decoy).then(|| self.shared.decoys.own_networks());
        let ledger = self.shared.consensus.ledger();
        for record in records {
            if let Subject::Source(source) = record.subject
                && ledger.hosts_within(Prefix::host(source)).any(|(_, host)| host != &*self.sensor)
            {
                record.counters.add(Fact::Member, 1);
            }
            if record.counters.get(Fact::Honeytoken) > 0 && !self.shared.honeytokens.has_credentials() {
                let others = record.counters.iter().filter(|(fact, _)| *fact != Fact::Honeytoken);
                record.counters = Vec::from_iter(others).into();
            }
            if let (Some(own), Subject::Source(source)) = (&own, &record.subject) {
                record.counters.add(Fact::OwnNetwork, own.contains(*source).into());
            }
        }
        refused
    }

    /// Emits the events of a batch, and counts those that are dropped. Attackers shape them, so they never count against
    /// the agent.
    pub(super) fn process_events(&mut self, events: &[Vec<u8>]) {
        for encoded in events {
            match self.admit(encoded) {
                Ok(event) => self.shared.events.emit(event),
                Err(reason) => self.shared.metrics.count_dropped("ingest", reason, 1),
            }
        }
    }

    fn admit(&mut self, encoded: &[u8]) -> Result<Event, &'static str> {
        let event = AgentEvent::read(&self.sensor, encoded).map_err(|error| {
            tracing::debug!(agent = %self.sensor, %error, "cannot parse an event");
            "event_malformed"
        })?;
        let limit = match event {
            AgentEvent::Honeytoken(_) => &mut self.event_limits.honeytokens,
            _ if self.role != Role::Decoy => return Err("not_of_role"),
            AgentEvent::Session(_) => &mut self.event_limits.sessions,
            AgentEvent::Port(_) => &mut self.event_limits.ports,
        };
        let now = Instant::now();
        if limit.check(1, now).is_err() {
            return Err("too_many_events");
        }
        let event = match event {
            AgentEvent::Honeytoken(used) => {
                Event::Honeytoken(self.shared.honeytokens.record(&self.sensor, used)?)
            }
            AgentEvent::Session(session) => Event::DecoySession(session),
            AgentEvent::Port(port) => Event::DecoyPort(port),
        };
        limit.spend(1, now);
        let is_kept = matches!(event, Event::Honeytoken(_)) || self.take_history(encoded.len());
        is_kept.then_some(event).ok_or("history_share_full")
    }

    /// Takes room for an event from the share that decoys have of the history. Its encoded size stands for the compressed one.
    fn take_history(&self, bytes: usize) -> bool {
        let Some(share) = &self.shared.history_share else { return true };
        // Each coordinator also stores the events of the others.
        let bytes = bytes * self.shared.cluster.borrow().live.len().max(1);
        share.lock().unwrap_or_else(PoisonError::into_inner).try_spend(bytes as u64, Instant::now()).is_ok()
    }
}
