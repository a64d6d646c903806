//! Adds the flows of one pipeline to the totals of their initiators, and passes these on each minute.

use super::{
    minute::{Minute, Priority, minute_of, start_of},
    scorer::Scorer,
};
use netguard_core::{conversations::ConnState, evidence::EvidenceRecord, net::Prefix, time::Timestamp};
use netguard_detect::{
    application::{Fields, Transaction},
    baseline::AddressLocation,
    conversations::LongFlows,
    evidence::Accumulator,
    flow::{FlowEndReason, FlowState, FlowSummary},
    outbound::OutboundDetector,
    packet::FiveTuple,
};
use netguard_learn::{Activity, Batch, Direction, Flow, Outcome, measures::level};
use std::time::Duration;
use tokio::sync::mpsc;

/// The response code of DNS for a name that does not exist (RFC 1035 section 4.1.1).
const NAME_ERROR: u16 = 3;
/// A host's day is in one of this number of minutes, which gives an hour enough windows for an alarm.
const MINUTES_PER_DAY_WINDOW: u32 = 5;

/// Where complete minutes go.
#[derive(Debug)]
pub(crate) enum Destination {
    Task(mpsc::Sender<Minute>),
    Scorer(Box<Scorer>),
}

/// Counts a flow in the minute in which it is reported: after its end, and at intervals while it lasts.
#[derive(Debug)]
pub(crate) struct Meter {
    /// `None` while models are off.
    destination: Option<Destination>,
    capacity: usize,
    trusted_tunnels: Vec<Prefix>,
    current: Minute,
    /// The end of the current minute, from the first flush that finds an initiator in it.
    due: Option<Timestamp>,
    /// The first minute that gets the days of the hosts again.
    days_due: u32,
    long_flows: LongFlows,
    table_full: u64,
    queue_full: u64,
}

impl Meter {
    pub(crate) fn new(capacity: usize, trusted_tunnels: Vec<Prefix>) -> Self {
        let (current, long_flows) = (Minute::new(capacity), LongFlows::new(capacity));
        Self {
            destination: None,
            capacity,
            trusted_tunnels,
            current,
            due: None,
            days_due: 0,
            long_flows,
            table_full: 0,
            queue_full: 0,
        }
    }

    pub(crate) fn set_destination(&mut self, destination: Option<Destination>) {
        if destination.is_none() {
            self.take_minute();
            self.long_flows = LongFlows::new(self.capacity);
        }
        self.destination = destination;
    }

    pub(crate) fn is_on(&self) -> bool {
        self.destination.is_some()
    }

    pub(crate) fn due(&self) -> Option<Timestamp> {
        self.due
    }

    /// Returns the counters of drops. None of them takes anything from detection rules.
    pub(crate) fn counts(&self) -> [(&'static str, u64, bool); 2] {
        [("models.table_full", self.table_full, false), ("models.queue_full", self.queue_full, false)]
    }

    #[inline]
    pub(crate) fn on_flow(&mut self, summary: &FlowSummary, networks: &Accumulator) {
        // The attempts that a flood evicts are nearly all forged, and too many to look at.
        let is_flood = summary.reason == FlowEndReason::Forced && summary.state == FlowState::New;
        if self.is_on() && !is_flood {
            self.add_flow(summary, networks);
        }
    }

    fn add_flow(&mut self, summary: &FlowSummary, networks: &Accumulator) {
        // The receiver of unsolicited answers initiated nothing, and inside a tunnel anybody can claim any address.
        let is_trusted = summary.tunnel.is_none_or(|tunnel| tunnel.is_trusted(&self.trusted_tunnels));
        if summary.to_server.packets == 0 || !is_trusted {
            return;
        }
        let Some(totals) = self.long_flows.new_totals(summary) else { return };
        let flow = &summary.flow;
        let Some(activity) = self.activity(flow, summary.is_proven(), networks) else { return };
        let is_outside = |address| networks.location_of(address) == AddressLocation::External;
        activity.add(&Flow {
            start_ms: summary.start.as_micros() / 1_000,
            duration_ms: summary.end.as_micros().saturating_sub(summary.start.as_micros()) / 1_000,
            peer: flow.destination,
            protocol: flow.protocol.0,
            port: flow.destination_port,
            direction: if is_outside(flow.source) {
                Direction::Inbound
            } else if is_outside(flow.destination) {
                Direction::Outbound
            } else {
                Direction::Internal
            },
            outcome: outcome_of(summary),
            bytes_sent: totals.bytes_to_server,
            bytes_received: totals.bytes_to_client,
            packets_sent: totals.packets_to_server,
            packets_received: totals.packets_to_client,
            continued: totals.flows == 0,
        });
    }

    pub(crate) fn on_transaction(&mut self, transaction: &Transaction, networks: &Accumulator) {
        let Some(flow) = transaction.endpoints.as_ref().filter(|_| self.is_on()) else { return };
        match &transaction.fields {
            // The answers to other clients are parsed only if records are written, which must not change the measures.
            Fields::Dns(dns) if dns.is_response && networks.is_monitored(flow.source) => {
                if let Some(activity) = self.activity(flow, false, networks) {
                    activity.add_lookup(dns.rcode == NAME_ERROR);
                }
            }
            Fields::Tls(tls) if tls.offered_version.is_some() && !tls.is_truncated => {
                if let Some(activity) = self.activity(flow, tls.version.is_some(), networks) {
                    activity.add_handshake(tls.server_name.is_empty());
                }
            }
            _ => {}
        }
    }

    /// Returns the totals of a flow's initiator, unless the flow passes the monitored networks by or the table is full.
    fn activity(
        &mut self,
        flow: &FiveTuple,
        is_proven: bool,
        networks: &Accumulator,
    ) -> Option<&mut Activity> {
        let (target, location) = if networks.is_target(flow.source) {
            (flow.source, networks.location_of(flow.source))
        } else if networks.is_target(flow.destination) {
            (flow.destination, AddressLocation::External)
        } else {
            return None;
        };
        let priority = match (location, is_proven) {
            (AddressLocation::OwnHost, _) | (AddressLocation::Internal, true) => Priority::MonitoredProven,
            (AddressLocation::Internal, false) => Priority::Monitored,
            (AddressLocation::External, true) => Priority::OutsideProven,
            (AddressLocation::External, false) => Priority::Outside,
        };
        let activity = self.current.activity(flow.source, priority, target);
        self.table_full += u64::from(activity.is_none());
        activity
    }

    /// Adds the last day of each monitored host to a minute that has ended, if it is its turn.
    pub(crate) fn add_days(&mut self, outbound: &OutboundDetector, networks: &Accumulator, now: Timestamp) {
        if self.due.is_none_or(|due| due > now) || self.current.number < self.days_due {
            return;
        }
        self.days_due =
            (self.current.number / MINUTES_PER_DAY_WINDOW + 1).saturating_mul(MINUTES_PER_DAY_WINDOW);
        for (host, day) in outbound.host_days(now) {
            let priority = match networks.location_of(host) {
                AddressLocation::OwnHost => Priority::MonitoredProven,
                AddressLocation::Internal if day.peers > 0 => Priority::Monitored,
                _ => continue,
            };
            self.table_full += u64::from(self.current.activity(host, priority, host).is_none());
            if let Some(initiator) = self.current.initiators.get_mut(&host) {
                initiator.day = Some(
                    [day.peers, day.calls, day.failures, day.connected_hours].map(|it| level(it.into())),
                );
            }
        }
    }

    /// Passes on the current minute if it has ended. Returns the findings of a scorer.
    pub(crate) fn flush(&mut self, now: Timestamp) -> Vec<EvidenceRecord> {
        if self.due.is_none() && !self.current.initiators.is_empty() {
            self.current.number = minute_of(now);
            self.due = Some(start_of(self.current.number.saturating_add(1)));
        }
        if self.due.is_some_and(|due| due <= now) { self.pass_on() } else { Vec::new() }
    }

    /// Passes on the current minute at the end of a capture, as if that were `later`.
    pub(crate) fn cut(&mut self, now: Timestamp, later: Duration) -> Vec<EvidenceRecord> {
        let mut findings = self.flush(now.saturating_add(later));
        if self.due.is_some() {
            findings.extend(self.pass_on());
        }
        for it in &mut findings {
            (it.start, it.first_packet, it.end, it.last_packet) = (now, now, now, now);
        }
        findings
    }

    fn pass_on(&mut self) -> Vec<EvidenceRecord> {
        let minute = self.take_minute();
        match &mut self.destination {
            Some(Destination::Scorer(scorer)) => return scorer.score(minute),
            Some(Destination::Task(queue)) => self.queue_full += u64::from(queue.try_send(minute).is_err()),
            None => {}
        }
        Vec::new()
    }

    pub(crate) fn discard_minute(&mut self) {
        self.take_minute();
    }

    fn take_minute(&mut self) -> Minute {
        self.due = None;
        std::mem::replace(&mut self.current, Minute::new(self.capacity))
    }

    /// Ends the hours of a scorer, and returns them with its samples.
    pub(crate) fn take_batches(&mut self) -> Vec<Batch> {
        let Some(Destination::Scorer(scorer)) = &mut self.destination else { return Vec::new() };
        scorer.finish()
    }
}

fn outcome_of(summary: &FlowSummary) -> Outcome {
    match summary.conn_state {
        ConnState::Rej => Outcome::Refused,
        ConnState::Rsto | ConnState::Rstr => Outcome::Reset,
        _ if summary.to_client.packets > 0 => Outcome::Answered,
        _ if summary.icmp_errors.count > 0 => Outcome::Refused,
        _ => Outcome::Unanswered,
    }
}
