//! Distinguishes the answers of a monitored host from the flows that it begins.
//!
//! A service that answers from another address or port, as TFTP does, seems to begin a flow of its own.

use crate::{
    flow::{FlowEvent, FlowStart, Observation},
    packet::FiveTuple,
};
use netguard_core::{
    net::{Protocol, address_to_number},
    time::Timestamp,
};

/// A newer address replaces the one in its slot. They take 64 KiB.
const SLOTS: usize = 8_192;
/// Longer than the flow table waits for an answer.
const KEPT_SECONDS: u32 = 300;

/// Whether a flow has a server's port: that of active FTP, a system port, or that of STUN or a VPN.
/// The client's request was then missed, or came over another connection.
pub(crate) fn may_be_answer(flow: &FiveTuple) -> bool {
    match flow.protocol {
        Protocol::TCP => flow.source_port == 20,
        Protocol::UDP => matches!(flow.source_port, ..1_024 | 1_194 | 3_478 | 4_500 | 41_641 | 51_820),
        _ => false,
    }
}

/// The addresses that have recently begun a UDP flow to a monitored host.
#[derive(Debug)]
pub struct UdpClients {
    /// A part of the address's hash, and the second of its last flow.
    slots: Vec<(u32, u32)>,
    multiplier: u128,
}

fn second_of(at: Timestamp) -> u32 {
    u32::try_from(at.as_secs()).unwrap_or(u32::MAX)
}

impl UdpClients {
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self {
            slots: vec![(0, 0); SLOTS],
            multiplier: 0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835 ^ u128::from(seed) << 64,
        }
    }

    fn place(&self, address: u128) -> (usize, u32) {
        let hash = address.wrapping_mul(self.multiplier);
        ((hash >> (128 - SLOTS.ilog2())).try_into().unwrap_or(0), (hash >> 96) as u32)
    }

    /// Notes a flow that an address outside has begun.
    #[inline]
    pub fn add(&mut self, first: &FlowStart) {
        if first.protocol == Protocol::UDP {
            self.add_address(first.source, first.at);
        }
    }

    /// Does the same for a first datagram that has not taken the fast path.
    #[inline]
    pub fn observe(&mut self, observation: &Observation) {
        let Observation { flow, at, event, .. } = observation;
        if flow.protocol == Protocol::UDP && matches!(event, FlowEvent::UdpAttempt | FlowEvent::OverQuota) {
            self.add_address(address_to_number(flow.source), *at);
        }
    }

    fn add_address(&mut self, address: u128, at: Timestamp) {
        let (index, tag) = self.place(address);
        if let Some(slot) = self.slots.get_mut(index) {
            *slot = (tag, second_of(at));
        }
    }

    /// Whether a monitored host sends datagrams to one of these addresses.
    #[must_use]
    pub fn is_answer(&self, flow: &FiveTuple, at: Timestamp) -> bool {
        let (index, tag) = self.place(address_to_number(flow.destination));
        flow.protocol == Protocol::UDP
            && self
                .slots
                .get(index)
                .is_some_and(|slot| slot.0 == tag && second_of(at).saturating_sub(slot.1) < KEPT_SECONDS)
    }
}
