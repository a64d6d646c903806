//! Adds to the bounded lists of a record: summaries of logs, matches of rules, and entries of balances.

use super::EvidenceRecord;
use crate::{
    balance::{Class, CommonName, Entry},
    decision::Proof,
    evidence::{Distinct, Fact, LogSummary, MatchCell, RuleMatches},
    time::Timestamp,
};

impl EvidenceRecord {
    /// Number of summaries of logs in a record: an attacker appears in few logs of one host.
    pub const MAX_LOGS: usize = 8;

    /// Adds lines of a log. Only the summaries whose names come first are kept, so that the order of arrival does
    /// not matter.
    pub fn add_log(&mut self, summary: LogSummary) {
        let place =
            self.logs.binary_search_by(|own| (&own.log, &own.rule).cmp(&(&summary.log, &summary.rule)));
        match place {
            Ok(at) => {
                if let Some(own) = self.logs.get_mut(at) {
                    own.merge(&summary);
                }
            }
            Err(at) if at < Self::MAX_LOGS => {
                self.logs.insert(at, summary);
                self.logs.truncate(Self::MAX_LOGS);
            }
            Err(_) => {}
        }
    }

    /// Number of entries about packs' rules in a record. A source that matches more of them has long reached some
    /// thresholds.
    pub const MAX_RULES: usize = 64;

    /// Adds matches of a rule. Only the rules whose names come first are kept, so that the order of arrival does
    /// not matter.
    pub fn add_rule_matches(&mut self, matches: RuleMatches) {
        let RuleMatches { rule, is_proven, count, values, cells } = matches;
        if let Some(own) = self.matches_of(&rule, is_proven) {
            own.count = own.count.saturating_add(count);
            own.values.merge(&values);
            cells.iter().for_each(|cell| own.add_cell(cell));
        }
    }

    /// Counts one match of a rule, with the value that a rule about distinct values counts.
    pub fn add_rule_match(&mut self, rule: &str, is_proven: bool, value: Option<u64>) {
        if let Some(own) = self.matches_of(rule, is_proven) {
            own.count = own.count.saturating_add(1);
            value.into_iter().for_each(|value| own.values.insert(value));
        }
    }

    /// As [`Self::add_rule_match`], with the time of the match, by which rules with a bucket count. All matches of
    /// such a rule in a record must be added in this way.
    pub fn add_rule_match_at(&mut self, rule: &str, is_proven: bool, value: Option<u64>, at: Timestamp) {
        self.add_rule_match(rule, is_proven, value);
        if let Some(own) = self.matches_of(rule, is_proven) {
            own.add_cell(&MatchCell { second: at.as_secs(), count: 1, values: value.into_iter().collect() });
        }
    }

    /// Returns the time of the first match with a rule, as far as the sender said it.
    pub fn first_match(&self) -> Option<Timestamp> {
        let seconds = self.rules.iter().filter_map(|matches| matches.cells.first());
        seconds.map(|cell| Timestamp::from_secs(cell.second)).min()
    }

    /// Returns the entry of a rule, which is created if needed. `None` if the record is full.
    fn matches_of(&mut self, rule: &str, is_proven: bool) -> Option<&mut RuleMatches> {
        let place = self.rules.binary_search_by(|own| (&*own.rule, own.is_proven).cmp(&(rule, is_proven)));
        let at = place.unwrap_or_else(|at| at);
        if place.is_err() && at < Self::MAX_RULES {
            let (rule, values, cells) = (rule.into(), Distinct::default(), Vec::new());
            self.rules.insert(at, RuleMatches { rule, is_proven, count: 0, values, cells });
            self.rules.truncate(Self::MAX_RULES);
        }
        self.rules.get_mut(at)
    }

    /// More failures than reach any limit.
    pub const MAX_ENTRIES: usize = 128;

    /// Adds what a sensor has seen of a proven source.
    pub fn count_entry(&mut self, entry: Entry) {
        if entry.class.is_failure() {
            self.proof = self.proof.max(Proof::Handshake);
        } else if entry.class != Class::Accounts && !entry.class.is_about_name() {
            self.counters.add(Fact::AcceptedLogin, entry.count.into());
        }
        self.add_entry(entry);
    }

    /// Returns a record with only the names that this one has shown to be refused or in use. Every judge needs these,
    /// whichever of them owns the source.
    #[must_use]
    pub fn names(&self) -> Option<Self> {
        let is_user = self.counters.get(Fact::User) > 0;
        let name_in = |entry: &Entry| match entry.class {
            Class::KnownName => Some(*entry),
            Class::Name if !is_user && self.proof >= Proof::Handshake => {
                CommonName::of_object(entry.object).map(|_| Entry { class: Class::FailedName, ..*entry })
            }
            _ => None,
        };
        let entries: Vec<Entry> = self.entries.iter().filter_map(name_in).collect();
        if entries.is_empty() {
            return None;
        }
        let mut names = Self::new(self.subject.clone(), self.start, self.end);
        names.destinations.clone_from(&self.destinations);
        names.counters.add(Fact::User, is_user.into());
        Some(Self { entries, ..names })
    }

    /// Adds an entry without its facts. Of too many, the last failures are dropped.
    pub fn add_entry(&mut self, entry: Entry) {
        let key = |entry: &Entry| (entry.class, entry.port, entry.object);
        match self.entries.binary_search_by_key(&key(&entry), key) {
            Ok(at) => self.entries[at].count = self.entries[at].count.saturating_add(entry.count),
            Err(at) => {
                self.entries.insert(at, entry);
                self.entries.truncate(Self::MAX_ENTRIES);
            }
        }
    }
}
