//! Reassembles IP fragments into datagrams as Linux does.
//!
//! A datagram that a Linux host behind the sensor would reassemble gives the same bytes here, and one that it
//! would discard is discarded (`net/ipv4/inet_fragment.c`, `ip_fragment.c` and `net/ipv6/reassembly.c` as of
//! Linux 6.18). A fragment inside a contiguous run of received data is a duplicate and ignored; any other
//! overlap discards the whole datagram, as RFC 5722 demands for IPv6. Where versions of Linux differ,
//! [`MalformedFragment`] selects the behaviour.
//!
//! Fragments of different datagrams are never mixed: the key contains everything that distinguishes
//! datagrams, and a datagram that was completed, discarded or timed out leaves no state for the next one with
//! the same identification. Memory is bounded by [`FragmentLimits`]; the oldest datagram is evicted first and
//! counted.
//!
//! Two differences to Linux: Linux accepts no new datagram while its memory is full, which would let a flood
//! blind the sensor, and it restarts a datagram after 64 others of the same source (`ipfrag_max_dist`).

mod datagram;
mod key;
mod limits;
mod reassembly;

pub use limits::{FragmentCounts, FragmentLimits, MalformedFragment};
pub use reassembly::{ReassembledDatagram, Reassembler};

#[cfg(test)]
mod tests;
