//! The changes that bring a firewall to the desired state.

use super::{Element, Layout};
use crate::time::Timestamp;
use std::{collections::BTreeMap, time::Duration};

/// Expiries that differ by no more than this are treated as equal. Kernel timeouts run on the kernel's own
/// clock, some firewalls round them up to whole seconds, and time passes between reading the clock and the
/// start of a timeout.
pub const EXPIRY_TOLERANCE: Duration = Duration::from_secs(2);

/// The elements of NetGuard that a firewall contains.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Actual {
    pub elements: BTreeMap<Element, Timestamp>,
    /// The rate up to which a throttle lets connections pass. `None` if the firewall cannot report it or none
    /// is set.
    pub throttle_per_minute: Option<u32>,
}

/// A change to a firewall. All actions of a diff are one transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Action {
    /// Sets how many new connections a minute each throttled source may open.
    SetThrottle {
        per_minute: u32,
    },
    /// Adds an element that the firewall does not contain.
    Add {
        element: Element,
        expires_at: Timestamp,
    },
    /// Gives an element of the firewall another expiry, earlier or later.
    Extend {
        element: Element,
        expires_at: Timestamp,
    },
    Remove {
        element: Element,
    },
}

impl Layout {
    /// Returns the actions that turn `actual` into this layout: first additions and later expiries, then
    /// earlier expiries, last removals. Even if they are carried out one by one, no address is stopped for
    /// less time in between than it is both before and after.
    #[must_use]
    pub fn diff(&self, actual: &Actual) -> Vec<Action> {
        let mut actions = Vec::new();
        let mut shorter = Vec::new();
        if actual.throttle_per_minute != Some(self.throttle_per_minute) {
            actions.push(Action::SetThrottle { per_minute: self.throttle_per_minute });
        }
        for (&element, &expires_at) in self.elements.iter() {
            match self.actual_expiry(actual, &element) {
                None => actions.push(Action::Add { element, expires_at }),
                Some(current) if !self.differs(current, expires_at) => {}
                Some(current) if current < expires_at => actions.push(Action::Extend { element, expires_at }),
                Some(_) => shorter.push(Action::Extend { element, expires_at }),
            }
        }
        actions.append(&mut shorter);
        let gone = self.actual_in_scope(actual).filter(|element| !self.elements.contains_key(element));
        actions.extend(gone.map(|element| Action::Remove { element }));
        actions
    }

    /// Iterates over the elements that the firewall lacks, or has with another expiry.
    pub fn missing<'a>(&'a self, actual: &'a Actual) -> impl Iterator<Item = Element> + 'a {
        self.elements
            .iter()
            .filter(|&(element, &expires_at)| {
                self.actual_expiry(actual, element).is_none_or(|current| self.differs(current, expires_at))
            })
            .map(|(&element, _)| element)
    }

    fn actual_expiry(&self, actual: &Actual, element: &Element) -> Option<Timestamp> {
        actual.elements.get(element).copied().filter(|expires_at| *expires_at > self.now)
    }

    fn differs(&self, current: Timestamp, wanted: Timestamp) -> bool {
        wanted.since(current) > EXPIRY_TOLERANCE
            || current.since(wanted) > EXPIRY_TOLERANCE + self.timeout_delay
    }

    /// Iterates over the elements of the firewall that are in the scope of this layout.
    fn actual_in_scope<'a>(&'a self, actual: &'a Actual) -> Box<dyn Iterator<Item = Element> + 'a> {
        let unexpired =
            |(element, expires_at): (&Element, &Timestamp)| (*expires_at > self.now).then_some(*element);
        let Some(regions) = &self.regions else {
            return Box::new(actual.elements.iter().filter_map(unexpired));
        };
        Box::new(regions.iter().flat_map(move |region| {
            actual.elements.range(*region..=region.last_within()).filter_map(unexpired)
        }))
    }
}
