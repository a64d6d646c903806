//! A host and its signs, with their points.

use netguard_core::{
    sign::{Owner, Sign},
    time::Timestamp,
};

/// A sign with what the fleet knows about it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RankedSign {
    /// Its `owner` names all of `owners`.
    pub sign: Sign,
    /// 0 if it is expected.
    pub points: u32,
    /// The number of hosts that call the peer, and the first contact of any.
    pub callers: u64,
    pub known_since: Option<Timestamp>,
    /// Those that are not expected.
    pub owners: Vec<Owner>,
    pub is_of_first_day: bool,
    /// Whether it is a reason for the host's alert.
    pub is_reason: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RankedHost {
    pub host: String,
    pub points: u32,
    /// The strongest first.
    pub signs: Vec<RankedSign>,
}
