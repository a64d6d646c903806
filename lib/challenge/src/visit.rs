//! One request, with all that a decision about it needs.

use crate::{Request, request::Class};
use netguard_core::{decision::DecisionId, time::Timestamp};

/// When a client needs a pass.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Demand {
    WhileBusy,
    /// An access rule names it, so every site is busy for it.
    Always,
    /// It is blocked, so every request needs a pass for this decision.
    Blocked(DecisionId),
}

#[derive(Debug)]
pub(crate) struct Visit<'a> {
    pub(crate) request: &'a Request<'a>,
    pub(crate) path: String,
    pub(crate) class: Class,
    /// The address as tickets have it, which is the same on all hosts.
    pub(crate) client: u64,
    /// The address as the tables of this host have it.
    pub(crate) hash: u64,
    pub(crate) demand: Demand,
    pub(crate) now: Timestamp,
}

impl Visit<'_> {
    /// Returns the client's block as tickets have it.
    pub(crate) const fn block(&self) -> Option<u64> {
        match self.demand {
            Demand::Blocked(id) => Some(folded(id.0)),
            Demand::WhileBusy | Demand::Always => None,
        }
    }
}

#[expect(clippy::cast_possible_truncation, reason = "both halves are used")]
pub(crate) const fn folded(number: u128) -> u64 {
    (number >> 64) as u64 ^ number as u64
}
