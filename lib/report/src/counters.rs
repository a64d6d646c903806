//! The counters of a report: one for each step, category, kind, country, network, host and service.
//!
//! Invariant: all decisions about one source are counted one after the other. So a counter finds the number of different
//! sources by remembering only the last one.

use crate::{
    names::Names,
    report::{CountQuery, Tally},
    row::Row,
};
use foldhash::fast::FixedState;
use netguard_core::kind::Category;
use std::collections::HashMap;

#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Counter {
    pub(crate) tally: Tally,
    last_source: u64,
}

/// A counter for each code of a category.
pub(crate) type ByCategory = [Counter; Category::ALL.len() + 1];

#[derive(Debug)]
pub(crate) struct Counters<'a> {
    query: &'a CountQuery,
    names: &'a Names,
    /// The number of the first step since 1970.
    first_step: u64,
    pub(crate) total: Counter,
    pub(crate) previous: Counter,
    pub(crate) steps: Vec<(Counter, ByCategory)>,
    pub(crate) categories: ByCategory,
    /// By the numbers of their names.
    pub(crate) kinds: Vec<Counter>,
    pub(crate) countries: Vec<Counter>,
    pub(crate) hosts: Vec<Counter>,
    pub(crate) services: Vec<Counter>,
    pub(crate) networks: HashMap<u32, Counter, FixedState>,
    /// The number of decisions for each host and service.
    pub(crate) host_services: HashMap<(u16, u16), u64, FixedState>,
}

impl Counter {
    /// Counts a decision. `source` is a number other than 0 that only its source has.
    #[inline]
    pub(crate) fn add_decision(&mut self, row: &Row, source: u64) {
        self.tally.decisions += 1;
        self.tally.simulated += u64::from(row.simulated);
        if row.has_source() {
            self.tally.attackers += u64::from(self.last_source != source);
            self.last_source = source;
        } else {
            self.tally.shields += 1;
        }
    }
}

impl<'a> Counters<'a> {
    pub(crate) fn new(query: &'a CountQuery, names: &'a Names, hasher: FixedState) -> Self {
        Self {
            query,
            names,
            first_step: query.period.start.checked_div(query.step).unwrap_or(0),
            total: Counter::default(),
            previous: Counter::default(),
            steps: query.steps().map(|_| Default::default()).collect(),
            categories: ByCategory::default(),
            kinds: vec![Counter::default(); names.kinds.count()],
            countries: vec![Counter::default(); names.countries.count()],
            hosts: vec![Counter::default(); names.hosts.count()],
            services: vec![Counter::default(); names.services.count()],
            networks: HashMap::with_hasher(hasher.clone()),
            host_services: HashMap::with_hasher(hasher),
        }
    }

    pub(crate) fn add_decision(&mut self, row: &Row, source: u64) {
        self.update(row, |counter| counter.add_decision(row, source));
        if row.at >= self.query.period.start {
            row.hosts().for_each(|host| *self.host_services.entry((host, row.service)).or_default() += 1);
        }
    }

    pub(crate) fn add_packets(&mut self, row: &Row) {
        self.update(row, |counter| counter.tally.packets = counter.tally.packets.saturating_add(row.packets));
    }

    /// Changes every counter to which a row belongs.
    #[inline]
    fn update(&mut self, row: &Row, change: impl Fn(&mut Counter)) {
        if row.at < self.query.period.start {
            change(&mut self.previous);
            return;
        }
        let change_at = |counters: &mut [Counter], number: u16| {
            if let Some(counter) = counters.get_mut(usize::from(number)) {
                change(counter);
            }
        };
        change(&mut self.total);
        let step =
            row.at.checked_div(self.query.step).and_then(|it| usize::try_from(it - self.first_step).ok());
        if let Some((total, categories)) = step.and_then(|step| self.steps.get_mut(step)) {
            change(total);
            change_at(categories, row.category.into());
        }
        change_at(&mut self.categories, row.category.into());
        change_at(&mut self.countries, row.country);
        change_at(&mut self.services, row.service);
        for kind in self.names.kinds_of(row.kinds) {
            change_at(&mut self.kinds, *kind);
        }
        for host in row.hosts() {
            change_at(&mut self.hosts, host);
        }
        if row.asn != 0 {
            change(self.networks.entry(row.asn).or_default());
        }
    }
}
