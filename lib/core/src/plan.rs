//! Plans what a responder has to change so that its firewall enforces what the cluster decided.
//!
//! Pure. [`Desired`] is what the cluster wants enforced, [`Actual`] what the firewall contains, [`Layout`]
//! the firewall elements for the desired state, and [`Layout::diff`] the [`Action`]s between the two.
//!
//! Invariants:
//! * The never-block list is the last check before an element is laid out. What overlaps it is left out and
//!   reported.
//! * While a rollout is limited to its canaries, its decisions are not laid out on any other host. They count
//!   as held back, not as failing.
//! * Expired decisions are never laid out, and a firewall removes them by its own timeout.
//! * An element is left out if a wider one covers it for at least as long, and laid out again when the wider
//!   one goes (see [`layout`]).
//! * The actions of one diff are one transaction: an address that is blocked before and after it is never let
//!   through in between. The order of the actions ensures this also for a firewall that carries them out one
//!   by one.

mod desired;
mod diff;
mod elements;
mod holds;
pub mod layout;

pub use desired::{Desired, SnapshotBuilder};
pub use diff::{Action, Actual, EXPIRY_TOLERANCE};
pub use elements::Elements;
pub use holds::CanaryHolds;
pub use layout::{Layout, NotEffective, Scope};

use crate::{
    change::Entry,
    decision::{Target, Verb},
    net::Prefix,
    signature::Flood,
    subject::Service,
};
use std::fmt;

/// An entry of a firewall: a source in the set of its verb, or a shielded service.
///
/// A decision becomes an element unless a wider element covers it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Element {
    pub verb: Verb,
    pub target: Target,
}

impl Element {
    #[must_use]
    pub const fn block(prefix: Prefix) -> Self {
        Self { verb: Verb::Block, target: Target::Source(prefix) }
    }

    #[must_use]
    pub const fn throttle(prefix: Prefix) -> Self {
        Self { verb: Verb::Throttle, target: Target::Source(prefix) }
    }

    #[must_use]
    pub const fn shield(service: Service) -> Self {
        Self { verb: Verb::Shield, target: Target::Service(service) }
    }

    /// Returns the element that shields a service from one flood.
    #[must_use]
    pub const fn shield_from(flood: Flood) -> Self {
        Self { verb: Verb::Shield, target: Target::Flood(flood) }
    }

    /// Returns whether verb and target fit together: a shield has a service as its target, the other verbs a
    /// source.
    #[must_use]
    pub const fn is_coherent(&self) -> bool {
        matches!(
            (self.verb, self.target),
            (Verb::Shield, Target::Service(_) | Target::Flood(_))
                | (Verb::Block | Verb::Throttle, Target::Source(_))
                | (Verb::Block, Target::SourceAt(..))
        )
    }

    /// Returns the element of an entry.
    #[must_use]
    pub const fn from_entry(entry: &Entry) -> Self {
        Self { verb: entry.verb, target: entry.target }
    }

    /// Returns the source prefix if it is wider than one address.
    #[must_use]
    pub fn wide_prefix(&self) -> Option<Prefix> {
        self.target.source().filter(|prefix| !prefix.is_host())
    }

    /// Returns whether both have the same verb and ports, and the other target lies within this one or is the same.
    #[must_use]
    pub fn contains(&self, other: &Self) -> bool {
        self.verb == other.verb
            && self.target.ports() == other.target.ports()
            && match (self.target.source(), other.target.source()) {
                (Some(a), Some(b)) => a.prefix_len() <= b.prefix_len() && a.contains(b.address()),
                _ => self.target == other.target,
            }
    }

    /// Returns the last element, in their order, that this one contains. The first one is this element
    /// itself.
    pub(crate) fn last_within(&self) -> Self {
        match self.target {
            Target::Source(prefix) | Target::SourceAt(_, prefix) => Self {
                verb: self.verb,
                target: Target::of_source(Prefix::host(prefix.last_address()), self.target.ports()),
            },
            Target::Service(_) | Target::Flood(_) => *self,
        }
    }

    /// Returns whether both have the same verb and ports and their targets have an address or service in common.
    #[must_use]
    pub fn overlaps(&self, other: &Self) -> bool {
        self.verb == other.verb
            && self.target.ports() == other.target.ports()
            && match (self.target.source(), other.target.source()) {
                (Some(a), Some(b)) => a.overlaps(&b),
                _ => self.target == other.target,
            }
    }
}

impl fmt::Display for Element {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.verb, self.target)
    }
}

#[cfg(test)]
mod tests;
