//! Counts the matches of a rule, for the rule itself or for a correlation.

use super::{
    counts::{Counts, Limit},
    field::Field,
    record::Record,
};
use crate::logs::{LogMatch, MatchScope, ValueDigests};
use foldhash::quality::FixedState;
use netguard_core::{kind::RuleId, time::Timestamp};
use std::{borrow::Cow, hash::BuildHasher as _};

/// How the events of a rule are counted.
#[derive(Debug, Clone)]
pub(super) struct Output {
    pub(super) rule: RuleId,
    pub(super) group_by: Vec<Field>,
    /// The field whose distinct values are counted.
    pub(super) value: Option<Field>,
    /// The number of events or values that is an attack.
    pub(super) threshold: u64,
    /// The limit for counting on this host. `None` if the judges count the events of all hosts.
    pub(super) limit: Option<Limit>,
}

impl Output {
    /// Counts a matching line. Adds an event for the judges to `matches` if necessary.
    pub(super) fn count(
        &self,
        record: &Record<'_>,
        at: Timestamp,
        digests: &ValueDigests,
        counts: &mut Counts,
        matches: &mut Vec<LogMatch>,
    ) {
        let is_about_source = self.group_by.contains(&Field::Source);
        let source = record.source().filter(|_| is_about_source);
        let value = self.value.as_ref().map(|field| record.value(field));
        // An event without the field cannot be grouped or counted.
        if (is_about_source && source.is_none()) || value.as_ref().is_some_and(|value| value.is_empty()) {
            return;
        }
        let group: Vec<Cow<'_, [u8]>> = self.group_by.iter().map(|field| record.value(field)).collect();
        let own_digests = FixedState::with_seed(0);
        let key = own_digests.hash_one(group);
        let (value, scope) = match self.limit {
            None => (value.map(|value| digests.of(&value, self.threshold)), MatchScope::Fleet),
            Some(limit) => {
                let value = value.map(|value| own_digests.hash_one(value));
                if !counts.add((self.rule, key), limit, value, at) {
                    return;
                }
                (None, MatchScope::Overflow)
            }
        };
        // Only a correlation that groups by source names one, so its groups contain no others.
        let (rule, sample) = (self.rule, record.sample());
        matches.push(LogMatch { rule, source, key, value, at, scope, is_shared: false, sample });
    }
}
