//! Checks connections for slow requests by the clock, since their clients choose whether another packet comes.

use super::*;
use crate::flow::TrafficPattern;

/// The time that a request may take, see [`super::super::turns`].
pub(super) const REQUEST_TIME: Duration = Duration::from_secs(15);
/// Checks that may be pending, at 16 bytes each: those of 4,000 connections a second. Further connections are checked
/// with their segments only.
const MAX_REQUEST_CHECKS: usize = 65_536;

impl FlowTable {
    /// Notes whether a packet that was just pushed leaves the head of a first HTTP request open. That shows half a
    /// request also where payloads are not parsed.
    #[inline]
    pub fn follow_request<'a>(
        &mut self,
        place: FlowMatch,
        header: &Header,
        payload: impl FnOnce() -> &'a [u8],
    ) {
        if let Transport::Tcp(tcp) = &header.transport
            && place.from_initiator
            && tcp.payload_length > 0
            && let Some((_, connection)) = self.flows.with_connection_mut(Slot::of(place.flow.slot()))
        {
            connection.follow_head(tcp, payload());
        }
    }

    /// Checks the request of a connection after [`REQUEST_TIME`].
    pub(super) fn check_request_later(&mut self, slot: Slot) {
        let Some(flow) = self.flows.get(slot).filter(|_| self.request_checks.len() < MAX_REQUEST_CHECKS)
        else {
            return;
        };
        let due = self.now.saturating_add(REQUEST_TIME);
        self.request_checks.push_back((due, id_of(slot, flow)));
        self.next_due = self.next_due.min(due);
    }

    pub(super) fn check_due_requests(&mut self, sink: &mut impl Sink) {
        while let Some((_, id)) = self.request_checks.front().copied().filter(|(due, _)| *due <= self.now) {
            self.request_checks.pop_front();
            let slot = Slot::of(id.slot());
            if !self
                .flows
                .get(slot)
                .is_some_and(|flow| id_of(slot, flow) == id && flow.lane() == lane::CONNECTED)
            {
                continue;
            }
            let Some((_, connection)) = self.flows.with_connection_mut(slot) else { continue };
            let (pattern, may_stall) = (connection.slow_request(None, self.now), connection.may_stall());
            self.report_pattern(slot, pattern, sink);
            if may_stall {
                self.check_request_later(slot);
            }
        }
    }

    /// Checks a request that is waiting, before a segment of its connection is applied.
    pub(super) fn check_request(
        &mut self,
        slot: Slot,
        from_initiator: bool,
        tcp: &Tcp,
        sink: &mut impl Sink,
    ) {
        let Some((_, connection)) = self.flows.with_connection_mut(slot) else { return };
        let pattern = connection.slow_request(Some((from_initiator, tcp)), self.now);
        self.report_pattern(slot, pattern, sink);
        if from_initiator && tcp.payload_length > 0 {
            self.check_request_later(slot);
        }
    }

    pub(super) fn report_pattern(
        &mut self,
        slot: Slot,
        pattern: Option<TrafficPattern>,
        sink: &mut impl Sink,
    ) {
        let Some(pattern) = pattern else { return };
        let Some((flow, connection)) = self.flows.with_connection(slot) else { return };
        let activity = ApplicationActivity {
            flow: Some(id_of(slot, flow)),
            is_request_incomplete: connection.has_open_head().then_some(true),
            ..ApplicationActivity::default()
        };
        self.observe(slot, FlowEvent::Ongoing(pattern, activity), self.now, sink);
    }
}
