//! Admission of new flows, and eviction when a limit is reached.

use super::*;
use netguard_core::net::address_to_number;

impl FlowTable {
    /// Returns the number of flows that are one-way, half-open or failed.
    pub(super) fn embryonic(&self) -> usize {
        lane::EMBRYONIC.iter().map(|lane| self.flows.lane_len(*lane)).sum::<usize>() + self.syns.len()
    }

    /// Returns the length of a lane, including stored SYNs: pending ones count as opening, settled ones as settled.
    #[inline]
    fn lane_len(&self, lane: usize) -> usize {
        let syns = match lane {
            lane::OPENING => self.syns.len() - self.syns.settled_len(),
            lane::SETTLED => self.syns.settled_len(),
            _ => 0,
        };
        self.flows.lane_len(lane) + syns
    }

    /// Whether a new flow may be added. False if its source or the source's network has too many pending flows.
    /// Evicts another flow if the table is full.
    pub(super) fn admit(&mut self, source: QuotaKey, lane: usize, sink: &mut impl Sink) -> bool {
        if lane::is_pending(lane) && self.quota.is_exhausted(source, &self.limits) {
            self.counts.source_quota += 1;
            return false;
        }
        if self.embryonic() >= self.limits.max_embryonic.max(1) {
            // Settled flows go first, then the longest lane, so that a flood of one kind evicts its own flows.
            let victim = if self.lane_len(lane::SETTLED) > 0 {
                lane::SETTLED
            } else {
                lane::PENDING.into_iter().max_by_key(|lane| self.lane_len(*lane)).unwrap_or(lane::OPENING)
            };
            if victim != lane::SETTLED {
                self.counts.evicted_embryonic += 1;
                if self.emergency.on_eviction() {
                    self.counts.emergencies += 1;
                    self.timeouts = Timeouts::new(&self.limits, true);
                    // All pending flows have shorter timeouts from now on.
                    self.next_due = self.now;
                }
            }
            if victim == lane::OPENING && self.drop_oldest_syn(FlowEndReason::Forced, sink) {
            } else if victim == lane::SETTLED && self.syns.settled_len() > self.flows.lane_len(lane::SETTLED)
            {
                self.forget_settled_syn(FlowEndReason::Forced, sink);
            } else if let Some(slot) = self.flows.oldest(victim) {
                self.remove(slot, FlowEndReason::Forced, sink);
            }
        }
        true
    }

    /// Evicts a flow if there are too many two-way ones. Called before a flow becomes two-way.
    pub(super) fn evict_for_two_way(&mut self, sink: &mut impl Sink) {
        let two_way = [lane::DATAGRAMS, lane::CONNECTED, lane::CLOSED];
        let count: usize = two_way.iter().map(|lane| self.flows.lane_len(*lane)).sum();
        if count < self.limits.max_flows.max(1) {
            return;
        }
        let victim = if self.flows.lane_len(lane::CLOSED) > 0 {
            lane::CLOSED
        } else if self.flows.lane_len(lane::DATAGRAMS) > self.flows.lane_len(lane::CONNECTED) {
            lane::DATAGRAMS
        } else {
            lane::CONNECTED
        };
        if victim != lane::CLOSED {
            self.counts.evicted_two_way += 1;
        }
        if let Some(slot) = self.flows.oldest(victim) {
            self.remove(slot, FlowEndReason::Forced, sink);
        }
    }

    pub(super) fn open_flow(
        &mut self,
        opening: InitialState,
        lookup: &FlowLookup,
        header: &Header,
        flags: TcpFlags,
        sink: &mut impl Sink,
    ) -> Option<Slot> {
        let counters = |source| Quota::key_of(address_to_number(source), |number| self.flows.hash(&number));
        let source = counters(header.source);
        let initiator = if opening.reversed { counters(header.destination) } else { source };
        if !self.admit(source, opening.lane, sink) {
            return None;
        }
        let beginning = FlowInit {
            opening,
            generation: self.flows_opened,
            initiator_is_low: lookup.source_is_low != opening.reversed,
            is_evidence: self.is_evidence(header),
            quota: initiator,
            at: self.now,
            next_check: self.next_check(opening.lane),
        };
        let flow = Flow::new(&beginning, header);
        let is_fresh = flow.is_fresh();
        let slot = self.flows.insert(lookup.tag, lookup.key, flow, opening.lane);
        if !is_fresh && let Some((_, connection)) = self.flows.with_connection_mut(slot) {
            write_connection(connection, &opening, header, flags);
        }
        self.flows_opened = self.flows_opened.wrapping_add(1);
        if lane::is_pending(opening.lane) {
            self.quota.add(initiator);
        }
        self.schedule(slot);
        Some(slot)
    }
}
