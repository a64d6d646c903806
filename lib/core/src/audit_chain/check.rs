//! Checks the entries of an audit trail against its trees, and against the heads that witnesses stored.

use super::{AuditChain, AuditHead, AuditLeaf, Hash, MAX_AUDIT, MAX_AUDIT_BY_PEOPLE, TrailTree, TreeHead};
use std::fmt;

/// A contradiction in an audit trail.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AuditFault {
    /// The trail has no entry with this number, or has it at the wrong position.
    Missing { number: u64 },
    /// The trail has an entry that its trees do not contain.
    Additional { number: u64 },
    /// An entry was edited, removed, inserted or moved: one of those from `after` + 1 to `up_to`.
    Altered { after: u64, up_to: u64 },
    /// A witness has a head that covers the entry `seen`, but the trail ends with the entry `last`.
    Cut { last: u64, seen: u64 },
    /// The trees of the trail contradict themselves.
    Invalid,
}

impl fmt::Display for AuditFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Missing { number } => write!(f, "entry {number} is missing"),
            Self::Additional { number } => write!(f, "entry {number} was inserted"),
            Self::Altered { after, up_to } => {
                write!(f, "entries {} to {up_to} do not match their hashes", after.saturating_add(1))
            }
            Self::Cut { last, seen } => {
                write!(f, "the trail ends with entry {last}, but a witness has seen entry {seen}")
            }
            Self::Invalid => f.write_str("the hashes of the trail contradict each other"),
        }
    }
}

/// The result of a check.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AuditReport {
    /// The numbers of the first and the last entry that were checked. The first is greater if there were none.
    pub first: u64,
    pub last: u64,
    /// The number of heads that the trail matches.
    pub matching_heads: usize,
    /// The number of heads that cannot be checked, because they are older than the entries in the trail.
    pub old_heads: usize,
    pub faults: Vec<AuditFault>,
}

/// Checks the `entries` of a trail, in their order, against its `chain`, and the chain against the `heads`.
#[must_use]
pub fn check(entries: &[AuditLeaf], chain: &AuditChain, heads: &[AuditHead]) -> AuditReport {
    check_kept(entries, chain, heads, [MAX_AUDIT, MAX_AUDIT_BY_PEOPLE])
}

/// Checks a trail that keeps the given numbers of entries: the latest ones, and older ones of people's actions.
pub(super) fn check_kept(
    entries: &[AuditLeaf],
    chain: &AuditChain,
    heads: &[AuditHead],
    kept: [usize; 2],
) -> AuditReport {
    let mut heads: Vec<&AuditHead> = heads.iter().collect();
    heads.sort_by_key(|head| head.last);
    let (last, first) = (chain.last(), chain.after.saturating_add(chain.entries.dropped.size));
    let mut report = AuditReport { first: first.saturating_add(1), last, ..AuditReport::default() };
    let trees = [&chain.entries, &chain.by_people];
    if trees.iter().any(|tree| !tree.dropped.is_valid() || !tree.all.is_valid()) {
        report.faults.push(AuditFault::Invalid);
        return report;
    }
    report.faults.extend(left_early(entries, chain, kept));
    report.faults.extend(misplaced(entries, first, last));
    if let Some(seen) = heads.last().map(|head| head.last).filter(|seen| *seen > last) {
        report.faults.push(AuditFault::Cut { last, seen });
    }

    let recent = entries.iter().filter(|entry| entry.number > first);
    let of_entries = Walk { tree: &chain.entries, after: first, last, head: |head| head.entries };
    let (faults, matching) = of_entries.check(recent, &heads);
    report.matching_heads = matching;
    report.old_heads = heads.iter().filter(|head| head.entries.size < chain.entries.dropped.size).count();
    report.faults.extend(faults);

    let by_people = entries.iter().filter(|entry| entry.is_by_person && entry.number > chain.after);
    let of_people = Walk { tree: &chain.by_people, after: chain.after, last, head: |head| head.by_people };
    let (faults, _) = of_people.check(by_people, &heads);
    report.faults.extend(faults);
    report.faults.dedup();
    report
}

/// Returns a fault if entries were dropped although the trail had space for them. An attacker who controls a
/// coordinator could otherwise hide any old entry.
fn left_early(entries: &[AuditLeaf], chain: &AuditChain, kept: [usize; 2]) -> Option<AuditFault> {
    let [of_everybody, of_people] = kept.map(|count| u64::try_from(count).unwrap_or(u64::MAX));
    let (last, first) = (chain.last(), chain.after.saturating_add(chain.entries.dropped.size));
    let oldest = last.saturating_sub(of_everybody).max(chain.after);
    if first > oldest {
        return Some(AuditFault::Missing { number: oldest.saturating_add(1) });
    }
    let is_older = |entry: &&AuditLeaf| (chain.after..first).contains(&entry.number.saturating_sub(1));
    let older = entries.iter().filter(is_older);
    if let Some(other) = older.clone().find(|entry| !entry.is_by_person) {
        return Some(AuditFault::Additional { number: other.number });
    }
    let is_incomplete = chain.by_people.dropped.size > 0 && (older.count() as u64) < of_people;
    is_incomplete.then_some(AuditFault::Altered { after: chain.after, up_to: first })
}

/// Returns a fault if the entries are not in order, or if a number after `first` and up to `last` is missing.
fn misplaced(entries: &[AuditLeaf], first: u64, last: u64) -> Option<AuditFault> {
    let mut expected = first;
    let mut before = 0;
    for entry in entries {
        if entry.number <= before {
            return Some(AuditFault::Missing { number: before.saturating_add(1) });
        }
        before = entry.number;
        if entry.number <= first {
            continue;
        }
        expected = expected.saturating_add(1);
        if entry.number > last {
            return Some(AuditFault::Additional { number: entry.number });
        }
        if entry.number != expected {
            return Some(AuditFault::Missing { number: expected });
        }
    }
    (expected < last).then(|| AuditFault::Missing { number: expected.saturating_add(1) })
}

/// Rebuilds one of the trees, and compares each intermediate state with the heads.
struct Walk<'a> {
    tree: &'a TrailTree,
    /// The number of the last entry that is not checked, because it was dropped or is older than the chain.
    after: u64,
    last: u64,
    head: fn(&AuditHead) -> TreeHead,
}

impl Walk<'_> {
    /// Returns the first fault, and the number of heads that match.
    fn check<'e>(
        &self,
        entries: impl Iterator<Item = &'e AuditLeaf>,
        heads: &[&AuditHead],
    ) -> (Option<AuditFault>, usize) {
        let mut tree = self.tree.dropped.clone();
        let mut heads = heads.iter().map(|head| (head.last, (self.head)(head))).peekable();
        while heads.next_if(|(_, head)| head.size < tree.size).is_some() {}
        let (mut matching, mut after) = (0, self.after);
        let mut compare = |size: u64, root: &dyn Fn() -> Hash| {
            while let Some((last, head)) = heads.next_if(|(_, head)| head.size <= size) {
                if head.size != size || head.root != root() {
                    return Some(AuditFault::Altered { after, up_to: last });
                }
                (matching, after) = (matching + 1, last);
            }
            None
        };
        let mut fault = compare(tree.size, &|| tree.root());
        for entry in entries {
            if fault.is_some() {
                break;
            }
            tree.append(entry.hash);
            fault = compare(tree.size, &|| tree.root());
        }
        // The next head covers more entries than the tree has, although its last entry is in the trail. So entries were
        // removed.
        if fault.is_none()
            && let Some((up_to, _)) = heads.next().filter(|(last, _)| *last <= self.last)
        {
            fault = Some(AuditFault::Altered { after, up_to });
        }
        // The stored tree was computed when the entries were written.
        if fault.is_none() && tree != self.tree.all {
            fault = Some(AuditFault::Altered { after, up_to: self.last });
        }
        (fault, matching)
    }
}
