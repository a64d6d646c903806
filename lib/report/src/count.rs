//! Counts the rows of a period, one shard at a time, and ranks the results.

use crate::{
    best::Best,
    counters::{ByCategory, Counter, Counters},
    index::{Index, SHARDS},
    names::{Names, Numbered},
    report::{CountQuery, Ranked, Ranking, Report, Step, Tally},
    row::{Code as _, Row, Source, prefix_of},
    selection::Filter,
    table::{Chunk, Section},
};
use foldhash::fast::FixedState;
use netguard_core::{decision::Origin, kind::Category};
use std::{
    cmp::Reverse,
    collections::{BTreeMap, HashMap},
    io,
};

/// The most rows whose sources are grouped at once, which takes 25 MiB. A larger shard is read several times. Tests need
/// few rows for that.
const MAX_GROUPED: usize = if cfg!(test) { 4 } else { 100_000 };

/// A ranking while it is made.
struct Ranker<K> {
    best: Best<(Reverse<u64>, Reverse<u64>, K), Ranked>,
    total: u64,
}

impl<K: Ord + Copy> Ranker<K> {
    fn new(top: usize) -> Self {
        Self { best: Best::new(top, true), total: 0 }
    }

    fn offer(&mut self, key: K, tally: Tally, describe: impl FnOnce(K) -> Ranked) {
        if !tally.is_empty() {
            self.total += 1;
            let rank = (Reverse(tally.decisions), Reverse(tally.packets), key);
            self.best.offer(rank, || Ranked { tally, ..describe(key) });
        }
    }

    fn finish(self) -> Ranking {
        Ranking { rows: self.best.into_sorted().into_iter().map(|(_, row)| row).collect(), total: self.total }
    }
}

fn rank<K: Ord + Copy>(
    entries: impl Iterator<Item = (K, Tally)>,
    top: usize,
    describe: impl Fn(K) -> Ranked,
) -> Ranking {
    let mut ranker = Ranker::new(top);
    entries.for_each(|(key, tally)| ranker.offer(key, tally, &describe));
    ranker.finish()
}

fn named(name: &str) -> Ranked {
    Ranked { key: name.to_owned(), ..Ranked::default() }
}

fn by_name<'a>(
    names: &'a Numbered<String>,
    counters: &'a [Counter],
) -> impl Iterator<Item = (&'a str, Tally)> {
    (0..=u16::MAX).zip(counters).skip(1).map(move |(number, counter)| (names.name(number), counter.tally))
}

fn by_category(counters: &ByCategory) -> Vec<(Category, Tally)> {
    let tally = |category: Category| Some((category, counters.get(usize::from(category.code()))?.tally));
    Category::ALL.into_iter().filter_map(tally).filter(|(_, tally)| !tally.is_empty()).collect()
}

/// Returns the service with the most decisions. "None" can win too, but not a tie.
fn usual_service(names: &Names, decisions: impl Iterator<Item = (u16, u64)>) -> String {
    let named =
        decisions.map(|(service, count)| (count, service != 0, Reverse(names.services.name(service))));
    named.max().map(|(_, _, Reverse(name))| name.to_owned()).unwrap_or_default()
}

/// The rows of some sources, grouped by source.
struct Groups {
    numbers: HashMap<Source, usize, FixedState>,
    groups: Vec<Group>,
    /// Each with the place of the previous one about its source.
    decisions: Vec<(Row, Option<usize>)>,
}

#[derive(Default)]
struct Group {
    source: Source,
    last_decision: Option<usize>,
    packets: u64,
    /// The time, the country and the network of its newest row.
    newest: (u64, u16, u32),
}

impl Groups {
    /// Adds a decision, or packets.
    fn add(&mut self, row: &Row, is_decision: bool) {
        let number = *self.numbers.entry(row.source()).or_insert(self.groups.len());
        if number == self.groups.len() {
            self.groups.push(Group { source: row.source(), ..Group::default() });
        }
        let Some(group) = self.groups.get_mut(number) else { return };
        if row.at >= group.newest.0 {
            group.newest = (row.at, row.country, row.asn);
        }
        if is_decision {
            let previous = group.last_decision.replace(self.decisions.len());
            self.decisions.push((*row, previous));
        } else {
            group.packets = group.packets.saturating_add(row.packets);
        }
    }

    fn decisions_of(&self, group: &Group) -> impl Iterator<Item = &Row> + use<'_> {
        let at = move |place: Option<usize>| self.decisions.get(place?);
        std::iter::successors(at(group.last_decision), move |(_, previous)| at(*previous)).map(|(row, _)| row)
    }
}

/// A report while it is counted.
struct Counting<'a> {
    index: &'a Index,
    query: &'a CountQuery,
    filter: Filter<'a>,
    counters: Counters<'a>,
    groups: Groups,
    sources: Ranker<Source>,
    likely_mistakes: Ranker<Source>,
    counted_sources: u64,
    /// The number of decisions for each list of techniques.
    techniques: Vec<u64>,
    /// The imported decisions of each list, and the packets of all.
    imported: BTreeMap<u32, u64>,
    imported_packets: u64,
}

impl Index {
    /// Counts the decisions and the stopped packets of a period.
    ///
    /// Errors: those of the storage.
    pub fn count(&self, query: &CountQuery) -> io::Result<Report> {
        let hasher = FixedState::with_seed(!self.seed);
        let numbers = HashMap::with_hasher(hasher.clone());
        let mut counting = Counting {
            index: self,
            query,
            filter: Filter::new(&query.only, &self.names),
            counters: Counters::new(query, &self.names, hasher),
            groups: Groups { numbers, groups: Vec::new(), decisions: Vec::new() },
            sources: Ranker::new(query.top),
            likely_mistakes: Ranker::new(query.top),
            counted_sources: 0,
            techniques: vec![0; self.names.techniques.count()],
            imported: BTreeMap::new(),
            imported_packets: 0,
        };
        let period = query.previous_since.unwrap_or(query.period.start)..query.period.end;
        // The chunks without a shard are together, under `None`.
        let mut shards: BTreeMap<Option<u64>, Vec<&Chunk>> = BTreeMap::new();
        for chunk in self.table.chunks(&period) {
            let shard = match chunk.section {
                Section::Decisions { shard } | Section::Packets { shard } => Some(shard),
                Section::Imported | Section::ImportedPackets | Section::OtherPackets => None,
                Section::Reasons => continue,
            };
            shards.entry(shard).or_default().push(chunk);
        }
        let mut buffer = Vec::new();
        for (shard, chunks) in shards {
            let rows: usize = chunks.iter().map(|chunk| chunk.rows).sum();
            let passes = if shard.is_some() { rows.div_ceil(MAX_GROUPED) as u64 } else { 1 };
            for pass in 0..passes {
                for chunk in &chunks {
                    for row in self.table.rows(chunk, &period, &mut buffer)? {
                        if passes == 1 || self.hash(row.source()) / SHARDS % passes == pass {
                            counting.add(chunk.section, &row);
                        }
                    }
                }
                counting.count_groups();
            }
        }
        Ok(counting.finish())
    }
}

impl Counting<'_> {
    #[inline]
    fn add(&mut self, section: Section, row: &Row) {
        if !self.filter.matches(row) {
            return;
        }
        let is_in_period = row.at >= self.query.period.start;
        if is_in_period
            && matches!(section, Section::Decisions { .. })
            && let Some(decisions) = self.techniques.get_mut(usize::from(row.techniques))
        {
            *decisions += 1;
        }
        match section {
            Section::Decisions { .. } if row.has_source() => self.groups.add(row, true),
            Section::Decisions { .. } => self.counters.add_decision(row, 0),
            Section::Packets { .. } | Section::OtherPackets => {
                self.counters.add_packets(row);
                if is_in_period && row.has_source() {
                    self.groups.add(row, false);
                }
            }
            Section::Imported if is_in_period => *self.imported.entry(row.reason).or_default() += 1,
            Section::ImportedPackets if is_in_period => {
                self.imported_packets = self.imported_packets.saturating_add(row.packets);
            }
            Section::Imported | Section::ImportedPackets | Section::Reasons => {}
        }
    }

    /// Counts the decisions in the groups, ranks their sources, and empties the groups.
    fn count_groups(&mut self) {
        let (names, since, groups) = (&self.index.names, self.query.period.start, &self.groups);
        for group in &groups.groups {
            self.counted_sources += 1;
            let (mut own, mut had_successes) = (Counter::default(), false);
            for row in groups.decisions_of(group) {
                self.counters.add_decision(row, self.counted_sources);
                if row.at >= since {
                    own.add_decision(row, self.counted_sources);
                    had_successes |= row.had_successes != 0;
                }
            }
            let describe = |source| {
                let mut services: BTreeMap<u16, u64> = BTreeMap::new();
                for row in groups.decisions_of(group).filter(|row| row.at >= since) {
                    *services.entry(row.service).or_default() += 1;
                }
                let (_, country, asn) = group.newest;
                Ranked {
                    key: prefix_of(source).to_string(),
                    location: names.location(country, asn),
                    service: usual_service(names, services.into_iter()),
                    ..Ranked::default()
                }
            };
            let tally = Tally { packets: group.packets, ..own.tally };
            self.sources.offer(group.source, tally, describe);
            // A person who has allowed or blocked an address has reviewed it.
            let is_reviewed = || {
                let source = prefix_of(group.source);
                let is_by_hand = |row: &Row| row.origin == Origin::Admin.code() && row.lifted_at == 0;
                groups.decisions_of(group).any(is_by_hand)
                    || self.query.allowed.iter().any(|it| it.overlaps(&source))
            };
            if had_successes && !is_reviewed() {
                self.likely_mistakes.offer(group.source, tally, describe);
            }
        }
        self.groups.numbers.clear();
        self.groups.groups.clear();
        self.groups.decisions.clear();
    }

    fn finish(self) -> Report {
        let Self { index, query, counters, sources, imported, imported_packets, .. } = self;
        let (names, top) = (&index.names, query.top);
        let series = query.steps().zip(&counters.steps).map(|(period, (total, categories))| Step {
            period,
            total: total.tally,
            by_category: by_category(categories),
        });
        let categories = by_category(&counters.categories).into_iter().map(|(it, tally)| (it.name(), tally));
        let networks = counters.networks.iter().map(|(asn, counter)| (*asn, counter.tally));
        let network =
            |asn: u32| Ranked { key: asn.to_string(), location: names.location(0, asn), ..Ranked::default() };
        let host_services: BTreeMap<(u16, u16), u64> = counters.host_services.into_iter().collect();
        let host = |name: &str| {
            let number = names.hosts.number(name);
            let services = host_services.range((number, 0)..=(number, u16::MAX));
            let services = services.map(|((_, service), decisions)| (*service, *decisions));
            Ranked { service: usual_service(names, services), ..named(name) }
        };
        let mut techniques = BTreeMap::new();
        for (list, decisions) in (0..=u16::MAX).zip(self.techniques).filter(|(_, decisions)| *decisions > 0) {
            for id in names.techniques.name(list).split_whitespace() {
                *techniques.entry(id.to_owned()).or_default() += decisions;
            }
        }
        Report {
            techniques,
            total: counters.total.tally,
            previous: query.previous_since.map(|_| counters.previous.tally),
            series: series.collect(),
            categories: rank(categories, usize::MAX, named),
            kinds: rank(by_name(&names.kinds, &counters.kinds), usize::MAX, named),
            sources: sources.finish(),
            likely_mistakes: self.likely_mistakes.finish(),
            countries: rank(by_name(&names.countries, &counters.countries), top, named),
            networks: rank(networks, top, network),
            hosts: rank(by_name(&names.hosts, &counters.hosts), top, host),
            services: rank(by_name(&names.services, &counters.services), top, named),
            imported: imported.values().sum(),
            imported_packets,
            imports: index.imports.newest(&imported),
        }
    }
}
