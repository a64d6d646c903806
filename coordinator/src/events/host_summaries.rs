//! Limits the events that every host of a large fleet can cause at the same time: the first of each kind are emitted,
//! and the others counted.

use crate::pipeline_metrics::PipelineMetrics;
use netguard_cluster::raft::Consensus;
use netguard_core::event::{AgentEvent, Event, EventRecord, EventSubject, HostSummaryEvent, Severity};
use std::{collections::BTreeMap, time::Duration};

/// Up to this number of hosts, each gets every revision at once and has its own events.
const SMALL_FLEET: u64 = netguard_proto::hosts::SMALL_FLEET as u64;
/// The time that a summary covers, and to which the following limits apply.
pub(super) const SUMMARY_INTERVAL: Duration = Duration::from_secs(10);
const MAX_HOSTS: usize = 32;
/// A host with many events of a kind leaves room for the others.
const MAX_EVENTS_OF_HOST: usize = 4;
/// Agents choose the names of conditions. Beyond this number of kinds, further names count as one.
const MAX_KINDS: usize = 256;

/// Returns whether this coordinator serves a large fleet.
pub(crate) fn is_large_fleet(consensus: &Consensus, metrics: &PipelineMetrics) -> bool {
    let here = metrics.responders_connected.get().max(metrics.sensors_connected.get()).unsigned_abs();
    // Up to five coordinators share a fleet. The registry alone would also count hosts that are gone.
    here > SMALL_FLEET || (here > SMALL_FLEET / 5 && consensus.ledger().sensor_count() as u64 > SMALL_FLEET)
}

/// The events about hosts since the last summaries.
#[derive(Debug, Default)]
pub(super) struct HostSummaries(BTreeMap<EventKind, Similar>);

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct EventKind {
    event_type: String,
    action: &'static str,
    condition: Option<String>,
    is_problem: bool,
}

#[derive(Debug, Default)]
struct Similar {
    emitted_by_host: BTreeMap<EventSubject, usize>,
    counted: u64,
    example: Option<String>,
}

impl HostSummaries {
    /// Returns whether an event is emitted. Otherwise it is counted for a summary.
    pub(super) fn admit(&mut self, record: &EventRecord) -> bool {
        let Some(mut kind) = EventKind::of(record) else { return true };
        if self.0.len() >= MAX_KINDS && !self.0.contains_key(&kind) {
            kind.condition = None;
        }
        let (similar, host) = (self.0.entry(kind).or_default(), record.subject());
        let has_room = match similar.emitted_by_host.get(&host) {
            Some(emitted) => *emitted < MAX_EVENTS_OF_HOST,
            None => similar.emitted_by_host.len() < MAX_HOSTS,
        };
        if has_room {
            *similar.emitted_by_host.entry(host).or_default() += 1;
        } else {
            similar.counted += 1;
            similar.example.get_or_insert_with(|| record.describe());
        }
        has_room
    }

    pub(super) fn into_events(self) -> impl Iterator<Item = Event> {
        self.0.into_iter().filter_map(|(kind, similar)| {
            Some(Event::HostSummary(HostSummaryEvent {
                summary_of: kind.event_type,
                condition: kind.condition,
                count: similar.counted,
                example: similar.example?,
                alarm: kind.is_problem,
            }))
        })
    }
}

impl EventKind {
    /// Returns `None` for an event that is always emitted.
    fn of(record: &EventRecord) -> Option<Self> {
        let (action, condition) = match &record.event {
            Event::Agent(AgentEvent::Connected(it)) if it.detail.is_empty() => ("connected", None),
            // A replaced stream can mean a stolen key, which ordinary connections must not hide.
            Event::Agent(AgentEvent::Connected(_)) => ("replaced", None),
            Event::Agent(AgentEvent::Disconnected(_)) => ("disconnected", None),
            Event::Condition(event) => (event.action.name(), Some(event.condition.clone())),
            Event::Enforced(event) if event.responders.is_none() => ("", None),
            Event::NotEffective(_) | Event::Drift(_) | Event::Probe(_) => ("", None),
            Event::Loss(_) | Event::LogSource(_) | Event::DecoyPort(_) => ("", None),
            _ => return None,
        };
        let is_problem = record.severity() >= Severity::Warning;
        Some(Self { event_type: record.event.event_type().to_owned(), action, condition, is_problem })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::{
        event::{EventContext, NotEffectiveEvent, ProbeEvent},
        time::Timestamp,
    };

    fn record(event: Event) -> EventRecord {
        EventRecord::new(Timestamp::from_secs(1), EventContext::default(), event)
    }

    fn failure(host: usize) -> EventRecord {
        let (responder, why) = (format!("web-{host}"), "the set is full".to_owned());
        record(Event::NotEffective(NotEffectiveEvent { responder, decision: None, why }))
    }

    #[test]
    fn ten_thousand_failing_hosts_cause_few_events_and_hide_no_other_kind() {
        let mut summaries = HostSummaries::default();
        assert_eq!((0..100).filter(|_| summaries.admit(&failure(0))).count(), 4);
        assert_eq!((1..10_000).filter(|host| summaries.admit(&failure(*host))).count(), 31);
        let probe = ProbeEvent { responder: "web-99".into(), met: true, why: String::new() };
        assert!(summaries.admit(&record(Event::Probe(probe))));
        let events = summaries.into_events().map(record).map(|it| (it.severity(), it.describe()));
        let expected = "10064 more not_effective events, such as: web-0: the set is full".to_owned();
        assert_eq!(events.collect::<Vec<_>>(), [(Severity::Warning, expected)]);
    }
}
