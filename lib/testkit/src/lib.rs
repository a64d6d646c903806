//! What the tests of several crates and the lab need: packets, capture files, network namespaces, power cuts, programs,
//! servers, checks of what a test requires, and waiting for conditions.
//!
//! Invariant: it depends on no other crate of NetGuard, so that a change in one program does not rebuild the tests of
//! the others.

#![allow(clippy::unwrap_used, reason = "a panic is the report of a test")]

pub mod frame;
pub mod network;
pub mod packets;
pub mod pcap;
pub mod power_cut;
pub mod programs;
pub mod random;
pub mod requirements;
pub mod servers;
pub mod waiting;
