//! How the desired state becomes firewall elements.
//!
//! Each source or service is an element of its own, in a hash set for its prefix length. So elements may be
//! nested, and each takes the same time to add and to remove. Only an element that a wider one of the same
//! verb covers for at least as long is left out. That makes no difference to any packet, and a list of a /16
//! and its sixty thousand addresses becomes one element. Each address is released exactly when its last
//! decision ends, even if only the kernel is left to do it. When the wider element is removed or shortened,
//! the same plan lays out what it covered.
//!
//! A network with allowed addresses in it becomes the fewest prefixes around these holes.
//!
//! Two halves of a prefix with the same expiry are *not* joined into it
//! (`docs/adr/0006-one-set-per-length.md`).

use super::{Desired, Element, Elements};
use crate::{
    change::Entry,
    decision::{DecisionId, Target},
    time::Timestamp,
};
use std::{collections::BTreeSet, time::Duration};

/// The part of the desired state that a plan covers.
#[derive(Debug, Clone, Copy)]
pub enum Scope<'a> {
    All,
    /// Only what may differ after changes to these elements. The cost grows with their number and with what
    /// lies within them, not with the size of the whole state.
    Touched(&'a BTreeSet<Element>),
}

/// A decision that is not in force on this host, and the reason in words for the operator.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NotEffective {
    pub element: Element,
    pub decision: DecisionId,
    pub why: String,
}

/// The elements that the firewall should contain, within a scope.
#[derive(Debug, Clone, Default)]
pub struct Layout {
    pub(super) elements: Elements,
    /// The regions that this layout covers, none within another. `None` stands for everything.
    pub(super) regions: Option<BTreeSet<Element>>,
    pub(super) throttle_per_minute: u32,
    /// Elements that expired before this time are gone from the firewall, even if an earlier listing contains
    /// them.
    pub(super) now: Timestamp,
    /// By how much an element may expire later than planned.
    pub(super) timeout_delay: Duration,
    not_effective: Vec<NotEffective>,
}

impl Layout {
    #[must_use]
    pub fn new(desired: &Desired, now: Timestamp, scope: Scope<'_>) -> Self {
        Self::for_firewall(desired, now, scope, |_| None)
    }

    /// Creates a layout for a firewall that cannot enforce everything. `unsupported_reason`
    /// returns why an element is not enforced, in words for the operator.
    #[must_use]
    pub fn for_firewall(
        desired: &Desired,
        now: Timestamp,
        scope: Scope<'_>,
        unsupported_reason: impl Fn(&Element) -> Option<String>,
    ) -> Self {
        let admission = EnforcementCheck { desired, now, unsupported_reason };
        let mut not_effective = Vec::new();
        let (elements, regions) = match scope {
            Scope::All => (admission.lay_out(desired.entries(), None, &mut not_effective).collect(), None),
            Scope::Touched(touched) => {
                // A touched element may contain parts of a wider one.
                let widened = |element: &Element| {
                    desired.split_around(element).last().map_or(*element, |wider| Element::from_entry(&wider))
                };
                let regions = outermost(&touched.iter().map(widened).collect());
                let mut elements = Vec::new();
                for region in &regions {
                    let covered_until = admission.covered_until(region);
                    elements.extend(admission.lay_out(
                        desired.within(region),
                        covered_until,
                        &mut not_effective,
                    ));
                }
                (elements.into_iter().collect(), Some(regions))
            }
        };
        let throttle_per_minute = desired.throttle_per_minute();
        Self { elements, regions, throttle_per_minute, now, timeout_delay: Duration::ZERO, not_effective }
    }

    /// Accepts expiries that are up to `delay` later than planned, for a firewall whose timeouts begin late: a
    /// transaction of a million elements takes seconds, and the timeout of each begins when it is processed.
    #[must_use]
    pub fn tolerating_delay(self, delay: Duration) -> Self {
        Self { timeout_delay: delay, ..self }
    }

    /// Returns the elements that the firewall should contain, with their expiries.
    #[must_use]
    pub fn elements(&self) -> &Elements {
        &self.elements
    }

    /// Returns the regions that this layout covers, none within another. `None` stands for everything.
    #[must_use]
    pub fn regions(&self) -> Option<&BTreeSet<Element>> {
        self.regions.as_ref()
    }

    /// Returns whether this layout covers `element`, so that the firewall must not contain it unless it is
    /// laid out.
    #[must_use]
    pub fn covers(&self, element: &Element) -> bool {
        let Some(regions) = &self.regions else { return true };
        // Only the last region before the element can contain it: a region between the two would lie within
        // that one.
        regions.range(..=*element).next_back().is_some_and(|region| region.contains(element))
    }

    /// Returns the decisions that are desired but not laid out, with the reasons.
    #[must_use]
    pub fn not_effective(&self) -> &[NotEffective] {
        &self.not_effective
    }
}

/// Decides which entries are enforced at a given time.
struct EnforcementCheck<'a, F> {
    desired: &'a Desired,
    now: Timestamp,
    unsupported_reason: F,
}

impl<'a, F: Fn(&Element) -> Option<String>> EnforcementCheck<'a, F> {
    /// Returns why an element must not be enforced, or `None` if it may be. The never-block list is the last
    /// check that does not depend on the firewall.
    fn refusal_reason(&self, element: &Element) -> Option<String> {
        if !element.is_coherent() {
            return Some(format!("a {} cannot be put on {}", element.verb, element.target));
        }
        let never = match element.target {
            Target::Source(prefix) | Target::SourceAt(_, prefix) => {
                self.desired.never_block_entry(&prefix).map(|never| {
                    format!("{prefix} overlaps {}, which this host never blocks: {}", never.prefix, never.why)
                })
            }
            Target::Service(_) | Target::Flood(_) => None,
        };
        let parts = self.desired.parts_of(*element).filter(|part| part != element);
        never
            .or_else(|| [*element].into_iter().chain(parts).find_map(|part| (self.unsupported_reason)(&part)))
    }

    /// Returns whether an entry is to be enforced now: it has not expired, and is not held back for canaries
    /// on other hosts.
    fn is_enforceable(&self, entry: &Entry) -> bool {
        entry.expires_at > self.now && !self.desired.holds().is_held_back(entry)
    }

    /// Returns until when wider elements cover all of `region`.
    fn covered_until(&self, region: &Element) -> Option<Timestamp> {
        self.desired
            .containing(region)
            .filter(|entry| {
                self.is_enforceable(entry) && self.refusal_reason(&Element::from_entry(entry)).is_none()
            })
            .map(|entry| entry.expires_at)
            .max()
    }

    /// Lays out `entries`, which are sorted so that wider ones come before those within them. `covered_until`
    /// is the time until which elements around the region cover all of them.
    fn lay_out(
        &'a self,
        entries: impl Iterator<Item = Entry> + 'a,
        covered_until: Option<Timestamp>,
        not_effective: &'a mut Vec<NotEffective>,
    ) -> impl Iterator<Item = (Element, Timestamp)> + 'a {
        // The laid out elements that contain the current entry, widest first. Each expires later than those
        // around it.
        let mut around: Vec<(Element, Timestamp)> = Vec::new();
        let laid_out = entries.filter_map(move |entry| {
            let expires_at = entry.expires_at;
            if !self.is_enforceable(&entry) {
                return None;
            }
            let element = Element::from_entry(&entry);
            while around.pop_if(|(wider, _)| !wider.contains(&element)).is_some() {}
            let covered = around.last().map(|&(_, expires_at)| expires_at).max(covered_until);
            if covered >= Some(expires_at) && !self.desired.fills_hole(&element) {
                // The wider element passed all checks. So this entry is enforced, even if it could not be by
                // itself.
                return None;
            }
            if let Some(why) = self.refusal_reason(&element) {
                not_effective.push(NotEffective { element, decision: entry.decision, why });
                return None;
            }
            around.push((element, expires_at));

            Some(self.desired.parts_of(element).map(move |part| (part, expires_at)))
        });
        laid_out.flatten()
    }
}

/// Returns the elements that do not lie within another one.
fn outermost(touched: &BTreeSet<Element>) -> BTreeSet<Element> {
    let mut regions = BTreeSet::new();
    let mut last: Option<Element> = None;
    for element in touched {
        if !last.is_some_and(|region| region.contains(element)) {
            regions.insert(*element);
            last = Some(*element);
        }
    }
    regions
}
