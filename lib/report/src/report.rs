//! What a report is requested for, and what it contains.

use crate::{imports::ImportedList, selection::Selection};
use netguard_core::{kind::Category, location::Location, net::Prefix};
use std::{collections::BTreeMap, ops::Range};

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct CountQuery {
    /// It must not be empty.
    pub period: Range<u64>,
    /// Also count the time from this one to the beginning of the period.
    pub previous_since: Option<u64>,
    /// The length of the steps, which end at its multiples. 0: no series. The caller limits their number.
    pub step: u64,
    /// The most rows of a ranking.
    pub top: usize,
    pub only: Selection,
    /// The allowlist. Its addresses are no likely mistakes any more.
    pub allowed: Vec<Prefix>,
}

impl CountQuery {
    /// Iterates over the steps of the period. The first and the last one can be shorter.
    pub fn steps(&self) -> impl Iterator<Item = Range<u64>> + use<> {
        let (Range { start, end }, step) = (self.period.clone(), self.step);
        let from = move |since: u64| {
            let until = (since.checked_div(step)? * step).saturating_add(step).min(end);
            (since < end).then_some(since..until)
        };
        std::iter::successors(from(start), move |last| from(last.end))
    }
}

/// The counts of some decisions.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Tally {
    pub decisions: u64,
    /// The different sources among their targets.
    pub attackers: u64,
    /// Packets that were stopped in the period, also by earlier decisions.
    pub packets: u64,
    pub simulated: u64,
    pub shields: u64,
}

impl Tally {
    pub(crate) fn is_empty(&self) -> bool {
        self.decisions == 0 && self.packets == 0
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Report {
    pub total: Tally,
    pub previous: Option<Tally>,
    pub series: Vec<Step>,
    /// These two are never cut.
    pub categories: Ranking,
    pub kinds: Ranking,
    pub sources: Ranking,
    /// Those of the sources that had logged in or used a website before a decision about them.
    pub likely_mistakes: Ranking,
    pub countries: Ranking,
    pub networks: Ranking,
    pub hosts: Ranking,
    pub services: Ranking,
    /// The number of decisions for the id of each ATT&CK technique.
    pub techniques: BTreeMap<String, u64>,
    /// Imported decisions and their packets, which are in no other count.
    pub imported: u64,
    pub imported_packets: u64,
    pub imports: Vec<ImportedList>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Step {
    pub period: Range<u64>,
    pub total: Tally,
    /// Without the categories that have nothing.
    pub by_category: Vec<(Category, Tally)>,
}

/// The rows with the most decisions first, then those with the most packets, then by key: addresses and numbers by value.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Ranking {
    pub rows: Vec<Ranked>,
    /// The number of rows before it was cut.
    pub total: u64,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Ranked {
    pub key: String,
    pub tally: Tally,
    /// For sources and networks.
    pub location: Location,
    /// For sources and hosts: the service of most decisions, or empty.
    pub service: String,
}
