//! Tracks what a newer coordinator sent and this responder does not understand, so that it is not enforced.

use netguard_core::{change::SetDigest, decision::DecisionId, plan::Element, time::Timestamp};
use netguard_proto::convert::LeftOut;

/// Maximum number of such items with details. Further ones are only counted.
const MAX_ITEMS: usize = 1_024;

/// The items ignored since the last snapshot, and the resulting difference between the cluster's sets and the
/// local ones.
///
/// Invariant: the first comparison after an item was ignored accepts any difference. All later comparisons
/// have to find the same difference, until another item is ignored.
#[derive(Debug, Default)]
pub(super) struct IgnoredItems {
    items: Vec<LeftOut>,
    further: u64,
    entries: Difference,
    never_block: Difference,
}

/// What the cluster's set contains in addition to the local one.
#[derive(Debug, Default)]
struct Difference {
    recorded: SetDigest,
    /// Whether something was ignored since the difference was recorded.
    is_outdated: bool,
}

impl Difference {
    fn explains(&mut self, ours: &SetDigest, theirs: &SetDigest) -> bool {
        let beyond = theirs.difference(ours);
        if std::mem::take(&mut self.is_outdated) {
            self.recorded = beyond;
        }
        self.recorded == beyond
    }
}

impl IgnoredItems {
    pub(super) fn add(&mut self, left_out: &[LeftOut]) {
        for item in left_out {
            self.allow_new_difference();
            // An extended decision is sent again, so the previous copy is removed.
            self.items.retain(|kept| kept.decision.is_none() || kept.decision != item.decision);
            if item.until == Timestamp::default() {
                continue;
            }
            if self.items.len() < MAX_ITEMS {
                self.items.push(*item);
            } else {
                self.further = self.further.saturating_add(1);
            }
        }
    }

    /// Called when a decision that is unknown here was replaced or ended: it may have been one of the ignored
    /// items.
    pub(super) fn decision_changed(&mut self, element: &Element) {
        let before = self.items.len();
        self.items.retain(|item| item.key != Some((element.verb, element.target)));
        if self.items.len() < before || self.further > 0 {
            self.allow_new_difference();
        }
    }

    fn allow_new_difference(&mut self) {
        (self.entries.is_outdated, self.never_block.is_outdated) = (true, true);
    }

    /// Whether the ignored items explain the difference between the cluster's entries and the local ones.
    pub(super) fn explains_entries(&mut self, ours: &SetDigest, theirs: &SetDigest) -> bool {
        self.entries.explains(ours, theirs)
    }

    /// Whether the ignored items explain the difference between the never-block lists.
    pub(super) fn explains_never_block(&mut self, ours: &SetDigest, theirs: &SetDigest) -> bool {
        self.never_block.explains(ours, theirs)
    }

    /// Returns the number of ignored items that have not expired.
    pub(super) fn count(&self, now: Timestamp) -> u64 {
        self.current(now).fold(self.further, |count, _| count.saturating_add(1))
    }

    /// Returns the decisions behind the ignored items, as far as they are known.
    pub(super) fn decisions(&self, now: Timestamp) -> impl Iterator<Item = DecisionId> {
        self.current(now).filter_map(|item| item.decision)
    }

    fn current(&self, now: Timestamp) -> impl Iterator<Item = &LeftOut> {
        self.items.iter().filter(move |item| item.until > now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn digest(count: u64, hash: u8) -> SetDigest {
        SetDigest { count, hash: [hash; 16] }
    }

    fn block(prefix: &str, until: u64) -> (Element, LeftOut) {
        let element = Element::block(prefix.parse().unwrap());
        let about = Some((element.verb, element.target));
        let decision = Some(DecisionId(until.into()));
        (element, LeftOut { decision, key: about, until: Timestamp::from_secs(until) })
    }

    #[test]
    fn only_ignored_items_explain_a_difference() {
        let mut unknown = IgnoredItems::default();
        let (ours, theirs) = (digest(2, 3), digest(3, 9));
        assert!(unknown.explains_entries(&ours, &ours));
        assert!(!unknown.explains_entries(&ours, &theirs), "nothing was left out");
        let (element, left) = block("192.0.2.1", 100);
        unknown.add(&[left]);
        for _ in 0..2 {
            assert!(unknown.explains_entries(&ours, &theirs) && unknown.explains_never_block(&ours, &ours));
        }
        assert!(!unknown.explains_entries(&digest(1, 1), &theirs), "something else is missing");
        assert!(!unknown.explains_never_block(&ours, &theirs));
        // The ignored decision ended.
        unknown.decision_changed(&element);
        assert!(unknown.explains_entries(&ours, &ours) && !unknown.explains_entries(&ours, &theirs));
    }

    #[test]
    fn ignored_items_are_counted_until_they_expire() {
        let (mut unknown, at) = (IgnoredItems::default(), Timestamp::from_secs);
        let ((_, first), (element, second)) = (block("192.0.2.1", 100), block("192.0.2.2", 200));
        let end = LeftOut { decision: None, key: None, until: at(0) };
        unknown.add(&[first, second, first, end]);
        assert_eq!((unknown.count(at(99)), unknown.count(at(100)), unknown.count(at(200))), (2, 1, 0));
        assert_eq!(unknown.decisions(at(100)).collect::<Vec<_>>(), [DecisionId(200)]);
        unknown.decision_changed(&element);
        assert_eq!(unknown.count(at(1)), 1);
        unknown.add(&vec![LeftOut { decision: None, ..first }; MAX_ITEMS]);
        assert_eq!(unknown.count(at(1)), MAX_ITEMS as u64 + 1, "items without details are counted too");
    }
}
