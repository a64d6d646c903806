//! Matches of rules in evidence records.

use super::Distinct;
use crate::time::Timestamp;
use serde::{Deserialize, Serialize};

/// Matches of one rule of a pack, all with or all without proof.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RuleMatches {
    /// The name of the rule, which the receiver may not know.
    pub rule: Box<str>,
    /// Whether the traffic that matched proves the address of its source.
    pub is_proven: bool,
    pub count: u64,
    /// The values with which a rule matched that counts distinct ones.
    pub values: Distinct,
    /// The same matches by second, sorted, for rules that count in a bucket; at most [`Self::MAX_CELLS`]. If there
    /// are none, all matches happened at the end of the record.
    pub cells: Vec<MatchCell>,
}

/// The matches of a rule within one second.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MatchCell {
    /// In seconds since the Unix epoch.
    pub second: u64,
    pub count: u32,
    /// The distinct values, sorted; only the smallest [`Self::MAX_VALUES`] are kept, so that the order of arrival
    /// does not matter.
    pub values: Vec<u64>,
}

impl MatchCell {
    /// Number of distinct values within a second. A source with more has filled the buckets of all known rules.
    pub const MAX_VALUES: usize = 64;

    fn merge(&mut self, other: &Self) {
        self.count = self.count.saturating_add(other.count);
        for value in &other.values {
            if let Err(at) = self.values.binary_search(value)
                && at < Self::MAX_VALUES
            {
                self.values.insert(at, *value);
                self.values.truncate(Self::MAX_VALUES);
            }
        }
    }
}

impl RuleMatches {
    /// Number of seconds that a record distinguishes. It covers a tenth of a second, or some minutes if its sensor
    /// reads old lines of a log.
    pub const MAX_CELLS: usize = 256;

    /// Adds the matches of a second. Only the newest seconds are kept: their number alone decides, so that the
    /// order of arrival does not matter.
    pub fn add_cell(&mut self, cell: &MatchCell) {
        match self.cells.binary_search_by_key(&cell.second, |own| own.second) {
            Ok(at) => {
                if let Some(own) = self.cells.get_mut(at) {
                    own.merge(cell);
                }
            }
            Err(0) if self.cells.len() >= Self::MAX_CELLS => {}
            Err(at) => {
                let mut new = MatchCell { second: cell.second, ..MatchCell::default() };
                new.merge(cell);
                self.cells.insert(at, new);
                if self.cells.len() > Self::MAX_CELLS {
                    self.cells.remove(0);
                }
            }
        }
    }

    /// Changes the times of all matches, for instance to those of another clock.
    pub fn change_times(&mut self, change: impl Fn(Timestamp) -> Timestamp) {
        for mut cell in std::mem::take(&mut self.cells) {
            cell.second = change(Timestamp::from_secs(cell.second)).as_secs();
            self.add_cell(&cell);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{evidence::EvidenceRecord, subject::Subject};

    #[test]
    fn records_with_many_rules_merge_alike_in_any_order() {
        let record = |rules: std::ops::Range<u32>| {
            let subject = Subject::Source("192.0.2.1".parse().unwrap());
            let mut record = EvidenceRecord::new(subject, Timestamp::default(), Timestamp::default());
            rules.for_each(|rule| {
                record.add_rule_match(&format!("acme/{rule:03}"), rule % 2 == 0, Some(rule.into()))
            });
            record
        };
        let merged = |parts: [&EvidenceRecord; 3]| {
            let mut merged = parts[0].clone();
            parts[1..].iter().for_each(|part| merged.merge(part));
            merged.rules
        };
        let (low, middle, high) = (record(0..40), record(20..60), record(50..150));
        let rules = merged([&low, &middle, &high]);
        assert_eq!(rules, merged([&high, &low, &middle]));
        assert_eq!(rules.len(), EvidenceRecord::MAX_RULES);
        let counted = |rule: usize| (&*rules[rule].rule, rules[rule].count, rules[rule].values.count());
        assert_eq!([counted(0), counted(30)], [("acme/000", 1, 1), ("acme/030", 2, 1)]);
    }

    #[test]
    fn matches_are_counted_by_second_in_any_order() {
        let seconds = RuleMatches::MAX_CELLS as u64 + 40;
        let added = |order: &mut dyn Iterator<Item = u64>| {
            let subject = Subject::Source("192.0.2.1".parse().unwrap());
            let mut record = EvidenceRecord::new(subject, Timestamp::default(), Timestamp::default());
            for second in order {
                let at = |value: u64| Timestamp::from_micros((1_000 + second) * 1_000_000 + value);
                (0..3).for_each(|value| record.add_rule_match_at("acme/a", true, Some(value % 2), at(value)));
            }
            record.rules.remove(0)
        };
        let matches = added(&mut (0..seconds));
        assert_eq!(matches, added(&mut (0..seconds).rev()));
        assert_eq!(matches.count, seconds * 3);
        let last = MatchCell { second: 1_000 + seconds - 1, count: 3, values: vec![0, 1] };
        assert_eq!((matches.cells.len(), matches.cells.last()), (RuleMatches::MAX_CELLS, Some(&last)));
        let mut moved = matches.clone();
        moved.change_times(|at| at.min(Timestamp::from_secs(1_100)));
        assert_eq!(moved.cells.last().map(|cell| cell.second), Some(1_100), "none is in the future");
        let total = |matches: &RuleMatches| matches.cells.iter().map(|cell| cell.count).sum::<u32>();
        assert_eq!(total(&moved), total(&matches));
    }
}
