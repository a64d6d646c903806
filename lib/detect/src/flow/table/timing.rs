//! Timeouts of flows, and what happens when they end.

use super::*;
use netguard_core::time::saturating_micros;

/// Timeout for an answer in an emergency. All but broken networks answer within a second.
const EMERGENCY_ANSWER_TIMEOUT: Duration = Duration::from_secs(1);
/// Timeout for the end of a handshake in an emergency.
const EMERGENCY_HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(2);
/// Time for which settled flows are kept in an emergency.
const EMERGENCY_SETTLED_TIMEOUT: Duration = Duration::from_secs(10);
/// Number of pending flows from which a source is not considered spoofed, because each spoofed source is seen only
/// once.
const MIN_PENDING: u16 = 3;
/// A two-way flow is moved to the end of its lane when this fraction of its timeout has passed since the last move,
/// not at every packet. So it may expire late by this fraction, but never when a packet looks it up.
const CHECKS_PER_TIMEOUT: u64 = 8;

/// Timeouts in microseconds, ready to be added to a time with every packet.
#[derive(Debug, Clone, Copy)]
pub(super) struct Timeouts {
    lanes: [u64; lane::COUNT],
    /// Interval at which flows are reported because of their age.
    pub(super) active: u64,
}

impl Timeouts {
    /// Converts the limits. In an emergency the timeouts of pending and settled flows are shorter: an attempt without
    /// an answer after a second will hardly get one, and the space is needed.
    pub(super) fn new(limits: &FlowLimits, is_emergency: bool) -> Self {
        let shorten = |timeout: Duration, at_most| if is_emergency { timeout.min(at_most) } else { timeout };
        let mut lanes = [0; lane::COUNT];
        for (lane, timeout) in [
            (lane::OPENING, shorten(limits.answer_timeout, EMERGENCY_ANSWER_TIMEOUT)),
            (lane::ONE_WAY, shorten(limits.answer_timeout, EMERGENCY_ANSWER_TIMEOUT)),
            (lane::HALF_OPEN, shorten(limits.handshake_timeout, EMERGENCY_HANDSHAKE_TIMEOUT)),
            (lane::SETTLED, shorten(limits.settled_timeout, EMERGENCY_SETTLED_TIMEOUT)),
            (lane::DATAGRAMS, limits.datagram_idle_timeout),
            (lane::CONNECTED, limits.idle_timeout),
            (lane::CLOSED, limits.closed_timeout),
        ] {
            if let Some(place) = lanes.get_mut(lane) {
                *place = saturating_micros(timeout);
            }
        }
        Self { lanes, active: saturating_micros(limits.active_timeout) }
    }
}

impl FlowTable {
    pub(super) fn expire_due(&mut self, sink: &mut impl Sink) {
        self.expire_syns(sink);
        self.check_due_requests(sink);
        for lane in 0..lane::COUNT {
            while let Some(due) = self.lane_deadline(lane).filter(|due| *due <= self.now) {
                let Some(slot) = self.flows.oldest(lane) else { break };
                self.expire(slot, lane, due, sink);
            }
        }
        if self.emergency.update(self.embryonic(), self.limits.max_embryonic, self.now) {
            self.counts.emergencies_ended += 1;
            self.timeouts = Timeouts::new(&self.limits, false);
        }
        self.next_due = self.next_deadline().unwrap_or(NEVER);
    }

    /// Returns how long a flow stays in a lane, in microseconds.
    #[inline]
    pub(super) fn timeout(&self, lane: usize) -> u64 {
        self.timeouts.lanes.get(lane).copied().unwrap_or(0)
    }

    pub(super) fn lane_deadline(&self, lane: usize) -> Option<Timestamp> {
        Some(self.deadline_of(self.flows.get(self.flows.oldest(lane)?)?))
    }

    /// Returns when a flow times out if no packet comes.
    pub(super) fn deadline_of(&self, flow: &Flow) -> Timestamp {
        // These lanes are ordered by first packets, so the timeout counts from there.
        let opening = matches!(flow.lane(), lane::OPENING | lane::ONE_WAY);
        let since = if opening { flow.start } else { flow.last };
        since.saturating_add_micros(self.timeout(flow.lane()))
    }

    /// Updates the next deadline after a flow has entered its lane.
    pub(super) fn schedule(&mut self, slot: Slot) {
        let Some(due) = self.flows.get(slot).map(|flow| self.deadline_of(flow)) else { return };
        self.next_due = self.next_due.min(due);
    }

    pub(super) fn expire(&mut self, slot: Slot, lane: usize, due: Timestamp, sink: &mut impl Sink) {
        match lane {
            // In an emergency nearly all unanswered packets have a forged source that is seen only once. So only
            // sources with several pending flows are reported.
            lane::OPENING | lane::ONE_WAY
                if self.emergency.is_on()
                    && self.flows.get(slot).is_some_and(|flow| !self.has_several_pending(flow.quota)) =>
            {
                self.counts.dropped_early += 1;
                self.remove(slot, FlowEndReason::Forced, sink);
            }
            lane::OPENING | lane::ONE_WAY => self.fail(slot, FlowEvent::Unanswered, due, sink),
            lane::HALF_OPEN => self.fail(slot, FlowEvent::HalfOpen, due, sink),
            _ => {
                self.report_unfinished(slot, due, sink);
                self.remove(slot, FlowEndReason::Timeout, sink);
            }
        }
    }

    pub(super) fn has_several_pending(&self, source: QuotaKey) -> bool {
        self.quota.pending(source) >= MIN_PENDING
    }

    /// Returns when a flow that enters this lane must next be checked by one of its packets.
    pub(super) fn next_check(&self, lane: usize) -> Timestamp {
        // Pending lanes are ordered by the start of their timeout, not by the last packet, so their flows are not
        // moved.
        if lane::is_pending(lane) {
            return self.now.saturating_add_micros(self.timeouts.active);
        }
        self.now.saturating_add_micros(self.timeout(lane) / CHECKS_PER_TIMEOUT)
    }
}
