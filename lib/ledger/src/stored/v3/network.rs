//! Addresses, times and identities.

use crate::stored::{NeedsUpgrade, Stored};
use netguard_core::{identity, net, subject, time, trace};
use serde::{Deserialize, Serialize};
use std::net::IpAddr;

stored! { pub struct Timestamp(u64) for time::Timestamp }
stored! { pub struct TraceParent(String) for trace::TraceParent }
stored! { pub struct Protocol(u8) for net::Protocol }

stored! {
    pub struct Service for subject::Service { address: IpAddr, protocol: Protocol, port: u16 }
}

/// An address and a prefix length.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Prefix {
    V4([u8; 4], u8),
    V6([u8; 16], u8),
}

impl Stored for Prefix {
    type Domain = net::Prefix;

    fn store(domain: &net::Prefix) -> Result<Self, NeedsUpgrade> {
        Ok(match domain.address() {
            IpAddr::V4(address) => Self::V4(address.octets(), domain.prefix_len()),
            IpAddr::V6(address) => Self::V6(address.octets(), domain.prefix_len()),
        })
    }

    fn restore(self) -> net::Prefix {
        match self {
            Self::V4(octets, len) => net::Prefix::containing(octets.into(), len),
            Self::V6(octets, len) => net::Prefix::containing(octets.into(), len),
        }
    }
}

stored! {
    pub struct NeverBlockEntry for net::NeverBlockEntry { prefix: Prefix, why: String }
}

stored! {
    pub enum Role for identity::Role {
        Sensor, Responder, Coordinator, AdminViewer, AdminOperator, AdminOwner, Bouncer,
    }
    without { Relay, Console, Decoy }
}

stored! {
    pub struct SpiffeId for identity::SpiffeId { cluster: String, role: Role, id: String }
}
