//! Derives the state of a TCP connection in Zeek's terms.

use super::History;
use crate::packet::TcpFlags;
use netguard_core::conversations::ConnState;

/// The state of one side of a TCP connection, derived from what it sent.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum SideState {
    /// Sent nothing.
    #[default]
    Inactive,
    SynSent,
    Established,
    /// Sent something, but no SYN.
    Partial,
    /// Sent a FIN.
    Closed,
    /// Sent an RST.
    Reset,
    /// Sent a FIN and an RST after it.
    ClosedThenReset,
}

impl SideState {
    /// Returns [`Self::Reset`] for both states that include an RST.
    fn simplified(self) -> Self {
        if self.is_reset() { Self::Reset } else { self }
    }

    pub(super) fn is_reset(self) -> bool {
        matches!(self, Self::Reset | Self::ClosedThenReset)
    }
}

/// Both sides of a TCP connection, in states that follow Zeek's rules.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct SideStates {
    initiator: SideState,
    other: SideState,
}

impl SideStates {
    pub(super) fn side(&self, initiator: bool) -> SideState {
        if initiator { self.initiator } else { self.other }
    }

    #[inline]
    pub(super) fn on_segment(&mut self, from_initiator: bool, flags: TcpFlags, payload_length: u32) {
        let has_no_control_flag = flags.has_none(TcpFlags::SYN | TcpFlags::FIN | TcpFlags::RST);
        if !(has_no_control_flag && self.side(from_initiator) != SideState::Inactive) {
            self.update(from_initiator, flags, payload_length);
        }
    }

    /// Handles a segment with SYN, FIN or RST, or the first one of its side.
    fn update(&mut self, from_initiator: bool, flags: TcpFlags, payload_length: u32) {
        let Self { initiator, other } = self;
        let (own, peer) = if from_initiator { (initiator, other) } else { (other, initiator) };
        let (fin, rst) = (flags.has(TcpFlags::FIN), flags.has(TcpFlags::RST));
        match *own {
            // If both sides have closed, an RST ends nothing and changes no state.
            SideState::Closed if rst && *peer != SideState::Closed => *own = SideState::ClosedThenReset,
            SideState::Closed | SideState::Reset | SideState::ClosedThenReset => {}
            _ if rst => *own = SideState::Reset,
            _ if fin => {
                *own = SideState::Closed;
                // Both sides closed after all.
                if *peer == SideState::ClosedThenReset {
                    *peer = SideState::Closed;
                }
            }
            SideState::Inactive if flags.has(TcpFlags::SYN) && from_initiator => {
                *own = if flags.has(TcpFlags::ACK) { SideState::Partial } else { SideState::SynSent };
            }
            SideState::Inactive if flags.has(TcpFlags::SYN) => {
                if *peer == SideState::SynSent {
                    *peer = SideState::Established;
                }
                *own = SideState::Established;
            }
            // Some stacks acknowledge a SYN before they answer it.
            SideState::Inactive if !from_initiator && payload_length == 0 && *peer == SideState::SynSent => {}
            // The SYN was missed, but its answer was seen.
            SideState::Inactive if flags.has(TcpFlags::ACK) && *peer == SideState::Established => {
                *own = SideState::Established
            }
            SideState::Inactive => *own = SideState::Partial,
            SideState::SynSent | SideState::Established | SideState::Partial => {}
        }
    }

    /// Returns Zeek's state; `silent` means that neither side sent payload.
    pub(super) fn conn_state(&self, silent: bool, history: &History) -> ConnState {
        let initiator_unseen = matches!(self.initiator, SideState::Inactive | SideState::Partial);
        let other_unseen = matches!(self.other, SideState::Inactive | SideState::Partial);
        match (self.initiator.simplified(), self.other.simplified()) {
            (SideState::SynSent, SideState::Reset) => ConnState::Rej,
            (SideState::Reset, SideState::Reset) if silent => ConnState::Rej,
            (_, SideState::Reset) if initiator_unseen => ConnState::Rstrh,
            (_, SideState::Reset) => ConnState::Rstr,
            (SideState::Reset, _) if other_unseen && history.is_aborted_attempt() => ConnState::RstoS0,
            (SideState::Reset, _) if other_unseen => ConnState::Oth,
            (SideState::Reset, _) => ConnState::Rsto,
            (SideState::Closed, SideState::Closed) => ConnState::Sf,
            (SideState::Closed, _) if other_unseen => ConnState::Sh,
            (SideState::Closed, _) => ConnState::S2,
            (_, SideState::Closed) if initiator_unseen => ConnState::Shr,
            (_, SideState::Closed) => ConnState::S3,
            (SideState::SynSent, SideState::Inactive) => ConnState::S0,
            (SideState::Established, SideState::Established) => ConnState::S1,
            _ => ConnState::Oth,
        }
    }
}
