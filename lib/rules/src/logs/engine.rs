//! Runs the parsers and rules of all packs on lines.

mod cost;
mod index;
mod jails;
mod programs;
mod sample;
mod whitelists;

use super::{
    Alert, Event, LineInput, LogMatch, LogPack, MatchScope, PackFields, Parser, ParserMemory, Parsers,
    Places, Reading, Scope, ValueDigests,
    jail::LogClocks,
    live_buckets::{LiveBuckets, Poured},
    scenario::Scenario,
};
use crate::sigma::{SigmaEngine, SigmaRules};
use foldhash::quality::FixedState;
use index::ScenarioIndex;
use netguard_core::{kind::RuleId, rules::MAX_RULES, time::Timestamp};
use std::{
    collections::{BTreeMap, BTreeSet},
    hash::BuildHasher as _,
    net::IpAddr,
    sync::Arc,
};
use whitelists::{WhitelistMemory, Whitelists};

/// Scenarios can count the overflows of other scenarios. This is the longest chain of them.
const MAX_REPROCESSED: usize = 2;
/// Approximate memory of an event without its texts, in bytes.
const EVENT_BYTES: usize = 1_024;
/// Approximate number of copies of the line in an event: the whole line, and its fields.
const TEXT_COPIES: usize = 3;

/// The parsers and rules of several packs, compiled together.
#[derive(Debug)]
pub struct LogRules {
    parsers: Parsers,
    /// Their last stages, whose whitelists apply to jails too.
    enrichers: Parsers,
    /// For each pack, its parsers that accept only the lines of certain programs.
    program_parsers: Vec<(String, Vec<Arc<Parser>>)>,
    whitelists: Whitelists,
    scenarios: Vec<Scenario>,
    /// The names of the rules whose matches alone block a source.
    blocking: BTreeSet<&'static str>,
    index: ScenarioIndex,
    sigma: Arc<SigmaRules>,
    digests: ValueDigests,
}

/// Judges lines, and counts for the rules whose events are counted on this host.
#[derive(Debug)]
pub struct LogRuleEngine {
    rules: Arc<LogRules>,
    counting: Counting,
    sigma: SigmaEngine,
}

/// The state that an engine keeps between lines.
#[derive(Debug)]
struct Counting {
    parsing: ParserMemory,
    whitelisting: WhitelistMemory,
    buckets: LiveBuckets,
    clocks: LogClocks,
    digests: FixedState,
    /// Whether the engine counts for all rules, even for those whose events the judges count over all hosts.
    is_local: bool,
    sources: SourceCounts,
}

/// Whether the lines that scenarios matched had the address of a source.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct SourceCounts {
    /// Whether any line had one.
    pub has_source: bool,
    /// Number of lines without one, after the last that had one.
    pub sourceless_lines: u64,
}

/// The result of explaining a line.
#[derive(Debug)]
pub struct ExplainedLine {
    /// The stage and name of each parser that succeeded.
    pub parsers: Vec<(String, String)>,
    /// The scenarios that count the line, under the names that their authors gave them.
    pub scenarios: Vec<String>,
    /// The line with all fields, after the last parser.
    pub event: Event,
}

/// The results for one line.
struct Found<'a> {
    matches: &'a mut Vec<LogMatch>,
    /// Overflows that may be counted by other scenarios.
    overflows: Vec<Event>,
    /// Approximate memory of a copy of the event.
    event_bytes: usize,
    /// Whether a scenario about sources matched.
    needs_source: bool,
}

impl LogRules {
    /// Compiles packs. If several packs have a parser with the same name, that of the pack whose name sorts first is
    /// used. Scenarios that would count all sources together, because no parser sets the field by which they group, are
    /// disabled.
    ///
    /// Errors: there are too many rules.
    pub fn new(packs: impl IntoIterator<Item = Arc<LogPack>>) -> Result<Self, String> {
        Self::for_cluster("", packs)
    }

    /// As [`Self::new`], for the hosts of a cluster. `cluster` is an identifier that only they know. It makes the
    /// digests of counted values comparable between them.
    ///
    /// Errors: as for [`Self::new`].
    pub fn for_cluster(cluster: &str, packs: impl IntoIterator<Item = Arc<LogPack>>) -> Result<Self, String> {
        let (mut parsers, mut scenarios) = (BTreeMap::new(), Vec::new());
        let mut packs: Vec<Arc<LogPack>> = packs.into_iter().collect();
        // Hosts get their packs in any order, and all of them have to find the same fields.
        packs.sort_by(|one, other| one.name().cmp(other.name()));
        for pack in &packs {
            add_parsers(&mut parsers, &pack.parsers);
            scenarios.extend(pack.scenarios.iter().cloned());
        }
        let fields: Vec<&PackFields> = packs.iter().map(|pack| &pack.fields).collect();
        let disabled = PackFields::disabled_rules(&fields);
        scenarios.retain(|scenario: &Scenario| !disabled.contains(&scenario.rule));
        if scenarios.len() > MAX_RULES {
            return Err(format!("all packs together have more than {MAX_RULES} rules"));
        }
        let whitelists = Whitelists::new(&packs);
        if whitelists.read_events() {
            scenarios.iter_mut().for_each(Scenario::remember_events);
        }
        let digests = ValueDigests::new(cluster);
        let sigma = SigmaRules::new(packs.iter().map(|pack| &pack.sigma))?.with_digests(digests.clone());
        let rules = packs.iter().filter_map(|pack| pack.rules()).flat_map(|pack| pack.rules());
        Ok(Self {
            blocking: rules.filter(|(_, rule)| rule.blocks_by_default()).map(|(id, _)| id.name()).collect(),
            enrichers: Parsers::enriching(parsers.clone()),
            parsers: Parsers::new(parsers),
            program_parsers: packs
                .iter()
                .map(|pack| (pack.name().to_owned(), program_parsers(pack)))
                .collect(),
            whitelists,
            index: ScenarioIndex::new(&scenarios),
            scenarios,
            sigma: Arc::new(sigma),
            digests,
        })
    }

    /// Returns an engine with empty counters. Each thread that reads lines needs its own. `seed` has to be random,
    /// so that an attacker cannot choose texts that collide in its tables.
    #[must_use]
    pub fn engine(self: &Arc<Self>, seed: u64) -> LogRuleEngine {
        let digests = FixedState::with_seed(seed);
        let (parsing, buckets) = (ParserMemory::default(), LiveBuckets::new(digests.clone()));
        let whitelisting = self.whitelists.memory();
        let counting = Counting {
            parsing,
            whitelisting,
            buckets,
            clocks: LogClocks::default(),
            digests,
            is_local: false,
            sources: SourceCounts::default(),
        };
        LogRuleEngine { rules: self.clone(), counting, sigma: self.sigma.engine() }
    }

    /// Returns an engine that counts for all rules on this host, as `CrowdSec` does, and returns only overflows. It
    /// accepts the dates in lines however old they are.
    #[must_use]
    pub fn local_engine(self: &Arc<Self>, seed: u64) -> LogRuleEngine {
        let mut engine = self.engine(seed);
        (engine.counting.parsing, engine.counting.is_local) = (ParserMemory::replay(), true);
        engine
    }

    /// Whether the matches of the rule with this name block a source by themselves, under the default policy.
    #[must_use]
    pub fn blocks(&self, rule: &str) -> bool {
        self.blocking.contains(rule)
    }

    /// Returns the name of a scenario that its author chose, such as `crowdsecurity/ssh-bf`.
    #[must_use]
    pub fn scenario_name(&self, rule: RuleId) -> Option<&str> {
        self.scenarios.iter().find(|scenario| scenario.rule == rule).map(|scenario| scenario.name.as_str())
    }
}

/// Returns the parsers of a pack that accept only the lines of certain programs.
fn program_parsers(pack: &LogPack) -> Vec<Arc<Parser>> {
    pack.parsers.values().flatten().filter(|parser| !parser.accepts("")).cloned().collect()
}

/// Adds the parsers of a pack to those of earlier ones.
fn add_parsers(all: &mut BTreeMap<String, Vec<Arc<Parser>>>, added: &BTreeMap<String, Vec<Arc<Parser>>>) {
    for (stage, parsers) in added {
        let known = all.entry(stage.clone()).or_default();
        let names: BTreeSet<String> = known.iter().map(|parser| parser.name().to_owned()).collect();
        known.extend(parsers.iter().filter(|parser| !names.contains(parser.name())).cloned());
    }
}

impl LogRuleEngine {
    /// Adds databases from which parsers take the country and network of sources.
    #[must_use]
    pub fn with_places(mut self, places: Arc<Places>) -> Self {
        self.counting.parsing = std::mem::take(&mut self.counting.parsing).with_places(places);
        self
    }

    /// Whether the engine uses exactly these rules.
    #[must_use]
    pub fn runs(&self, rules: &Arc<LogRules>) -> bool {
        Arc::ptr_eq(&self.rules, rules)
    }

    /// Judges a line, and adds the events that rules count to `matches`.
    pub fn on_line(&mut self, line: &LineInput<'_>, matches: &mut Vec<LogMatch>) {
        self.judge(line, None, matches);
    }

    /// As [`Self::on_line`], for a running sensor: jails take the time of a failure from its date, and skip old ones.
    pub fn on_read_line(&mut self, line: &LineInput<'_>, reading: Reading, matches: &mut Vec<LogMatch>) {
        self.judge(line, Some(reading), matches);
    }

    fn judge(&mut self, line: &LineInput<'_>, reading: Option<Reading>, matches: &mut Vec<LogMatch>) {
        let Self { rules, counting, sigma } = self;
        let mut event = Event::from_line(line);
        let is_parsed = rules.parsers.run(&mut event, &mut counting.parsing);
        if event.whitelisted_by().is_some() {
            return;
        }
        sigma.on_line(line, event.source(), matches);
        let failures = counting.failures_of_jails(rules, (line, reading), &event);
        if !is_parsed && failures.is_empty() {
            return;
        }
        let event_bytes = EVENT_BYTES + TEXT_COPIES * line.text.len();
        let mut found = Found { matches, overflows: Vec::new(), event_bytes, needs_source: false };
        for number in rules.index.of_line(&event, is_parsed) {
            counting.count(rules, *number, &event, &mut found);
        }
        if found.needs_source && event.source().is_some() {
            counting.sources = SourceCounts { has_source: true, sourceless_lines: 0 };
        } else if found.needs_source {
            counting.sources.sourceless_lines += 1;
        }
        for (number, failure) in &failures {
            counting.count(rules, *number, failure, &mut found);
            counting.sources = SourceCounts { has_source: true, sourceless_lines: 0 };
        }
        for _ in 0..MAX_REPROCESSED {
            for overflow in std::mem::take(&mut found.overflows) {
                for number in rules.index.of_overflow() {
                    counting.count(rules, *number, &overflow, &mut found);
                }
            }
        }
        counting.buckets.tidy(event.at(), &rules.scenarios);
    }

    /// Returns whether the lines since the last call had the addresses that scenarios need.
    pub fn take_source_counts(&mut self) -> SourceCounts {
        std::mem::take(&mut self.counting.sources)
    }

    /// Explains how a line is judged. Counts nothing.
    pub fn explain(&mut self, line: &LineInput<'_>) -> ExplainedLine {
        let Self { rules, counting, .. } = self;
        let (mut event, mut parsers) = (Event::from_line(line), Vec::new());
        let is_parsed =
            rules.parsers.trace(&mut event, &mut counting.parsing, |stage, name, succeeded, _| {
                if succeeded {
                    parsers.push((stage.to_owned(), name.to_owned()));
                }
            });
        let candidates = rules.index.of_line(&event, is_parsed);
        let scenarios = candidates.filter_map(|number| rules.scenarios.get(*number as usize));
        let matching = scenarios.filter(|scenario| scenario.filter.is_true(&Scope::new(&event)));
        let mut scenarios: Vec<String> = Vec::new();
        for scenario in matching {
            // Two packs may have the same scenario.
            if !scenarios.contains(&scenario.name) {
                scenarios.push(scenario.name.clone());
            }
        }
        for (number, failure) in counting.failures_of_jails(rules, (line, None), &event) {
            scenarios.extend(rules.scenarios.get(number as usize).map(|jail| jail.rule.name().to_owned()));
            event = failure;
        }
        ExplainedLine { parsers, scenarios, event }
    }

    #[cfg(test)]
    pub(super) const fn limit_memory(&mut self, bytes: usize) {
        self.counting.buckets.limit_memory(bytes);
    }

    /// Returns the number of buckets on this host.
    #[must_use]
    pub fn live_buckets(&self) -> usize {
        self.counting.buckets.len()
    }

    /// Returns the number of buckets that were removed too early because of the limit for their memory.
    #[must_use]
    pub const fn evicted_buckets(&self) -> u64 {
        self.counting.buckets.evicted()
    }
}

impl Counting {
    /// Counts an event for the scenario with this number, if the event matches it.
    fn count(&mut self, rules: &LogRules, number: u32, event: &Event, found: &mut Found<'_>) {
        let Some(scenario) = rules.scenarios.get(number as usize) else { return };
        let fields = Scope::new(event);
        if !scenario.filter.is_true(&fields) {
            return;
        }
        found.needs_source |= scenario.is_about_source;
        let source = if scenario.is_about_source { source_of(event) } else { None };
        if scenario.is_about_source && source.is_none() {
            return;
        }
        let key = scenario.group_by.as_ref().map_or(0, |group| self.digests.hash_one(&*group.text(&fields)));
        let value = scenario.distinct.as_ref().map(|value| value.text(&fields));
        let at = event.at();
        let scope = if self.is_local { MatchScope::Overflow } else { scenario.scope };
        let new_match = |at, value| {
            let sample = sample::describe(event);
            LogMatch { rule: scenario.rule, source, key, value, at, scope, is_shared: false, sample }
        };
        if scope == MatchScope::Fleet {
            let counted = scenario.settings.threshold();
            let value = value.as_deref().map(|value| rules.digests.of(value.as_bytes(), counted));
            let due = self.due_matches(source, (number, scenario), (at, value));
            let overflow = || new_overflow(scenario, event, vec![event.clone()]);
            if !due.is_empty() && !self.is_whitelisted(rules, (number, source), overflow) {
                found.matches.extend(due.into_iter().map(|(at, value)| new_match(at, value)));
            }
            // Only overflows of this host are counted by other scenarios.
            if !scenario.reprocess || rules.index.of_overflow().is_empty() {
                return;
            }
        }
        let value = value.as_deref().map(|value| self.digests.hash_one(value));
        let poured = Poured { event, at, value, bytes: found.event_bytes };
        let Some((events, is_shared)) = self.pour((key, source), (number, scenario), poured) else { return };
        let overflow = new_overflow(scenario, event, events);
        if self.is_whitelisted(rules, (number, source), || overflow.clone()) {
            return;
        }
        if scope == MatchScope::Overflow {
            found.matches.push(LogMatch { is_shared, ..new_match(at, None) });
        }
        // Otherwise another scenario would count what others did as repeated attacks of this source.
        if scenario.reprocess && !is_shared {
            found.overflows.push(overflow);
        }
    }

    /// Pours an event into the buckets of its group. If one overflows, returns its events, and whether only several
    /// sources together filled it.
    ///
    /// A scenario may count different sources in one bucket, for example all that try the same user name. So each
    /// source has a bucket of its own in every group too, and the last one is not blamed for the others.
    fn pour(
        &mut self,
        (key, source): (u64, Option<IpAddr>),
        scenario: (u32, &Scenario),
        poured: Poured<'_>,
    ) -> Option<(Vec<Event>, bool)> {
        let together = self.digests.hash_one((scenario.0, key));
        let Some(source) = source.filter(|_| !self.is_local) else {
            return self.buckets.pour(together, scenario, poured).map(|events| (events, false));
        };
        let alone = self.digests.hash_one((scenario.0, key, source));
        let of_source = self.buckets.pour(alone, scenario, poured);
        let of_all = match scenario.1.separates_sources {
            true => None,
            false => self.buckets.pour(together, scenario, poured),
        };
        of_source.map(|events| (events, false)).or_else(|| of_all.map(|events| (events, true)))
    }

    /// Returns the matches of a source that have to be sent to the judges after another match.
    fn due_matches(
        &mut self,
        source: Option<IpAddr>,
        (number, scenario): (u32, &Scenario),
        (at, value): (Timestamp, Option<u64>),
    ) -> Vec<(Timestamp, Option<u64>)> {
        if !scenario.is_ordinary {
            return vec![(at, value)];
        }
        // Judges count by source, and a parser may leave the field empty by which the scenario groups.
        let (group, mut due) = (self.digests.hash_one((number, source)), Vec::new());
        self.buckets.hold(group, (number, scenario), (at, value), |at, value| due.push((at, value)));
        due
    }

    /// Whether a whitelist of the packs excludes an overflow of the scenario with this number.
    fn is_whitelisted(
        &mut self,
        rules: &LogRules,
        about: (u32, Option<IpAddr>),
        overflow: impl Fn() -> Event,
    ) -> bool {
        rules.whitelists.name(about, &mut self.whitelisting, overflow)
    }
}

/// Returns the address to which an event is attributed.
fn source_of(event: &Event) -> Option<IpAddr> {
    event.source().or_else(|| event.alert()?.ip.parse().ok())
}

/// Returns an overflow as an event for other scenarios and whitelists. `event` caused the overflow.
fn new_overflow(scenario: &Scenario, event: &Event, events: Vec<Event>) -> Event {
    let ip = source_of(event).map(|source| source.to_string()).unwrap_or_default();
    let alert = Alert {
        scenario: scenario.name.clone(),
        remediation: scenario.remediation,
        scope: scenario.subject.clone(),
        value: ip.clone(),
        ip,
        range: event.meta("SourceRange").to_owned(),
        events,
    };
    Event::overflow(alert, event.at())
}
