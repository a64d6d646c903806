//! Makes rows of events, and updates the row of a decision when it is prolonged or lifted, or stops packets.
//!
//! Rows are found by their id and by their source through chains: memory has the newest row for each hash, and each row the
//! number of the previous one.

use crate::{
    coverage::{Coverage, Omission},
    imports::Imports,
    names::Names,
    row::{Code as _, Row, Source},
    table::{Section, Storage, Table},
};
use foldhash::quality::FixedState;
use netguard_core::{
    attack::technique_ids,
    decision::{DecisionId, Origin, Verb},
    event::{DecisionEvent, Event, EventDecision, EventTarget, NewEnd, StoppedEvent},
    kind::{Category, Kind},
    net::{Prefix, address_to_number, service_name},
};
use std::{
    hash::{BuildHasher as _, Hash},
    io,
    ops::Range,
};

/// The number of shards. Of a million decisions, those of one shard take 2 MiB, and fit into a processor's cache.
pub(crate) const SHARDS: u64 = 64;
/// The number of chains of each type, whose beginnings take 1 MiB. With a million decisions, a chain has four rows.
const CHAINS: u32 = 1 << 18;
/// The most bytes of a reason that are searched.
const MAX_REASON_BYTES: u16 = 2_048;

/// The decisions and stopped packets of a history, in a form that is quick to count.
#[derive(Debug)]
pub struct Index {
    /// The caller reports the times of all events, and what is missing.
    pub coverage: Coverage,
    pub(crate) table: Table,
    pub(crate) names: Names,
    pub(crate) imports: Imports,
    pub(crate) seed: u64,
    by_id: Vec<u32>,
    by_source: Vec<u32>,
}

/// The rows with one id, each with its number.
#[derive(Debug, Default)]
struct Found {
    decision: Option<(u32, Row)>,
    /// Packets that arrived before their decision.
    waiting: Vec<(u32, Row)>,
}

impl Index {
    /// Returns an empty index. Without a storage, it keeps only the newest rows. Attackers must not know `seed`.
    #[must_use]
    pub fn new(storage: Option<Box<dyn Storage>>, seed: u64) -> Self {
        Self {
            coverage: Coverage::default(),
            table: Table::new(storage),
            names: Names::default(),
            imports: Imports::default(),
            seed,
            by_id: vec![0; CHAINS as usize],
            by_source: vec![0; CHAINS as usize],
        }
    }

    /// Adds an event, whose number `record` is higher than that of all earlier ones.
    ///
    /// Errors: those of the storage. The event may then be missing.
    pub fn add(&mut self, record: u64, at: u64, actor: &str, event: &Event) -> io::Result<()> {
        let new = Row { at, record, ..Row::default() };
        match event {
            Event::Decision(event) => self.add_decision(new, event),
            Event::Unblock(event) => self.lift(at, &event.decision),
            Event::Stopped(event) => self.add_stopped(new, event),
            Event::Import(event) => {
                self.imports.add_batch(at, actor, event.reason.as_deref().unwrap_or_default());
                event.new_ends.iter().try_for_each(|end| self.extend(end))
            }
            _ => Ok(()),
        }
    }

    /// Deletes what the events before this number have added.
    pub fn forget_before(&mut self, record: u64) {
        self.table.forget_before(record);
    }

    /// Returns whether all events of a period are known.
    #[must_use]
    pub fn covers(&self, period: &Range<u64>) -> bool {
        self.coverage.begins_at().is_some_and(|begin| begin.max(self.table.evicted_before) <= period.start)
            && self.coverage.gaps_in(period).is_empty()
    }

    /// Returns what answers about a period lack. A cluster that is younger than the period has lost nothing.
    #[must_use]
    pub fn omissions(&self, period: &Range<u64>) -> Vec<Omission> {
        let (missing, evicted) = (self.coverage.missing_before(), self.table.evicted_before);
        let begin =
            if evicted > missing { Omission::NoRoomBefore(evicted) } else { Omission::Before(missing) };
        let begin = (period.start < missing.max(evicted)).then_some(begin);
        let gaps = self.coverage.gaps_in(&(period.start.max(missing)..period.end));
        let names = self.names.is_exhausted().then_some(Omission::Names);
        begin.into_iter().chain(gaps.into_iter().map(Omission::Gap)).chain(names).collect()
    }

    pub(crate) fn hash(&self, value: impl Hash) -> u64 {
        FixedState::with_seed(self.seed).hash_one(value)
    }

    fn chain(&self, value: impl Hash) -> usize {
        usize::try_from(self.hash(value) % u64::from(CHAINS)).unwrap_or(0)
    }

    /// Returns the newest decision with an id.
    pub(crate) fn decision(&self, id: DecisionId) -> io::Result<Option<(u32, Row)>> {
        Ok(self.find_by_id(id, 1)?.decision)
    }

    /// Searches until it has found the decision, or this number of rows that wait for it.
    fn find_by_id(&self, id: DecisionId, max_waiting: usize) -> io::Result<Found> {
        let (mut found, mut number) =
            (Found::default(), self.by_id.get(self.chain(id)).copied().unwrap_or(0));
        while found.waiting.len() < max_waiting
            && let Some(row) = self.table.get(number)?
        {
            if row.id == id.0 && row.is_known() {
                found.decision = Some((number, row));
                break;
            }
            if row.id == id.0 {
                found.waiting.push((number, row));
            }
            number = row.next_by_id;
        }
        Ok(found)
    }

    /// Returns the newest decision with a verb about a source.
    fn find_by_source(&self, verb: u8, source: Source) -> io::Result<Option<(u32, Row)>> {
        let mut number = self.by_source.get(self.chain(source)).copied().unwrap_or(0);
        while let Some(row) = self.table.get(number)? {
            if (row.verb, row.source()) == (verb, source) {
                return Ok(Some((number, row)));
            }
            number = row.next_by_source;
        }
        Ok(None)
    }

    /// Adds a row at the beginning of its chains.
    fn add_chained(&mut self, section: Section, mut row: Row) -> io::Result<()> {
        let (id_chain, source_chain) = (self.chain(DecisionId(row.id)), self.chain(row.source()));
        let by_id = self.by_id.get_mut(id_chain);
        let by_source = self.by_source.get_mut(source_chain).filter(|_| row.has_source());
        row.next_by_id = by_id.as_deref().copied().unwrap_or(0);
        row.next_by_source = by_source.as_deref().copied().unwrap_or(0);
        let number = self.table.add(section, &row)?;
        by_id.into_iter().chain(by_source).for_each(|newest| *newest = number);
        Ok(())
    }

    fn add_decision(&mut self, new: Row, event: &DecisionEvent) -> io::Result<()> {
        let EventDecision { id: Some(id), expires_at, details, .. } = &event.decision else { return Ok(()) };
        let expires_at = expires_at.map_or(new.at, |at| at.as_micros());
        let created_at = details.as_ref().map(|details| details.created_at.as_micros());
        let Found { decision, waiting } = self.find_by_id(*id, usize::MAX)?;
        // Only the judge says whether it prolongs a decision. Admins and imports repeat its id and its time.
        let is_new = match (event.extended, &decision) {
            (Some(true), _) => false,
            (_, Some((_, known))) => created_at.is_some_and(|at| at > known.at),
            (Some(false), None) => true,
            (None, None) => created_at.is_none_or(|at| at >= new.at),
        };
        if !is_new {
            let Some((number, row)) = decision else { return Ok(()) };
            // An undo brings a lifted decision back under its id.
            let had_successes =
                row.had_successes | u8::from(details.as_ref().is_some_and(|it| it.had_successes));
            return self.table.replace(number, &Row { expires_at, had_successes, lifted_at: 0, ..row });
        }
        let Some(mut row) = self.describe(Row { id: id.0, expires_at, ..new }, event) else { return Ok(()) };
        // No event says that a simulated decision ends when an enforced one replaces it.
        if row.has_source() && row.simulated == 0 {
            let replaced = self.find_by_source(row.verb, row.source())?;
            self.end(replaced.filter(|(_, earlier)| earlier.simulated != 0), row.at)?;
        }
        for (number, packets) in waiting {
            self.table.replace(number, &Row { packets: 0, ..packets })?;
            self.add_packets(&mut row, &packets)?;
        }
        if row.is_imported() {
            row.reason = self.imports.current(row.at);
            return self.add_chained(Section::Imported, row);
        }
        let reason = details.as_ref().map(|details| details.reason.as_bytes()).unwrap_or_default();
        row.reason_bytes = u16::try_from(reason.len()).unwrap_or(u16::MAX).min(MAX_REASON_BYTES);
        if let Some(reason) = reason.get(..usize::from(row.reason_bytes)).filter(|reason| !reason.is_empty())
        {
            row.reason = self.table.add_bytes(Section::Reasons, &row, reason)?;
        }
        self.add_chained(Section::Decisions { shard: self.hash(row.source()) % SHARDS }, row)
    }

    fn extend(&mut self, end: &NewEnd) -> io::Result<()> {
        for id in &end.ids {
            if let Some((number, row)) = self.decision(*id)? {
                self.table.replace(number, &Row { expires_at: end.expires_at.as_micros(), ..row })?;
            }
        }
        Ok(())
    }

    /// Fills in what an event says about a decision. Returns `None` for a target that this version does not know.
    fn describe(&mut self, mut row: Row, event: &DecisionEvent) -> Option<Row> {
        let EventDecision { verb, target, origin, details, .. } = &event.decision;
        let (prefix, shielded) = match target {
            EventTarget::Source(prefix) => (*prefix, None),
            target => target.service().map(|service| (Prefix::host(service.address), Some(service)))?,
        };
        (row.address, row.prefix_length) = (address_to_number(prefix.address()), prefix.prefix_len());
        row.verb = if shielded.is_some() { Verb::Shield.code() } else { verb.code() };
        let origin = Origin::ALL.into_iter().find(|known| Some(known.name()) == origin.as_deref());
        row.origin = origin.map_or(0, |origin| origin.code());
        (row.country, row.asn) = self.names.add_location(&event.location);
        let service = details.as_ref().and_then(|details| details.service.clone()).or_else(|| {
            shielded.filter(|service| service.port != 0).map(|it| service_name(it.protocol, it.port))
        });
        row.service = self.names.services.add(service.as_deref().unwrap_or_default());
        let kinds = details.as_ref().map(|details| details.kinds.as_slice()).unwrap_or_default();
        row.kinds = self.names.add_kinds(kinds);
        let mut techniques: Vec<&str> =
            details.iter().flat_map(|it| &it.techniques).map(|it| &*it.id).collect();
        if techniques.is_empty() {
            // Events of older versions name none.
            let built_in: Vec<Kind> = kinds.iter().filter_map(|kind| Kind::built_in(kind)).collect();
            techniques = technique_ids(&built_in, Some(*verb), &[]);
        }
        row.techniques = self.names.techniques.add(techniques.join(" ").as_str());
        row.category = if row.is_imported() { 0 } else { Category::of_kinds(kinds).code() };
        row.simulated = event.decision.is_simulated().into();
        row.had_successes = details.as_ref().is_some_and(|it| it.had_successes).into();
        let sensors = details.iter().flat_map(|details| &details.sensors);
        let hosts = sensors.map(|host| self.names.hosts.add(host.as_str())).filter(|host| *host != 0);
        row.hosts.iter_mut().zip(hosts).for_each(|(place, host)| *place = host);
        Some(row)
    }

    fn lift(&mut self, at: u64, decision: &EventDecision) -> io::Result<()> {
        let found = match (decision.id, &decision.target) {
            (Some(id), _) => self.decision(id)?,
            (None, EventTarget::Source(prefix)) => {
                let source = (address_to_number(prefix.address()).to_be_bytes(), prefix.prefix_len());
                self.find_by_source(decision.verb.code(), source)?
            }
            (None, _) => None,
        };
        self.end(found, at)
    }

    /// Records that a decision ended early, unless it had ended already.
    fn end(&mut self, decision: Option<(u32, Row)>, at: u64) -> io::Result<()> {
        match decision.filter(|(_, row)| row.lifted_at == 0 && row.expires_at > at) {
            Some((number, row)) => self.table.replace(number, &Row { lifted_at: at, ..row }),
            None => Ok(()),
        }
    }

    fn add_stopped(&mut self, new: Row, event: &StoppedEvent) -> io::Result<()> {
        let mut unlisted = event.packets;
        for entry in &event.entries {
            unlisted = unlisted.saturating_sub(entry.packets);
            let mut packets = Row { id: entry.id.0, packets: entry.packets, bytes: entry.bytes, ..new };
            let [host, ..] = &mut packets.hosts;
            *host = self.names.hosts.add(entry.host.as_str());
            if let Some((number, mut decision)) = self.decision(entry.id)? {
                self.add_packets(&mut decision, &packets)?;
                self.table.replace(number, &decision)?;
            } else {
                // A coordinator that catches up can get the events of the others before those of the log.
                self.add_chained(Section::OtherPackets, packets)?;
            }
        }
        let imported = event.imported_not_listed.min(unlisted);
        let rest = [(Section::ImportedPackets, imported), (Section::OtherPackets, unlisted - imported)];
        for (section, packets) in rest.into_iter().filter(|(_, packets)| *packets > 0) {
            self.table.add(section, &Row { packets, ..new })?;
        }
        Ok(())
    }

    /// Adds a row for packets with the properties of their decision, and adds them to its total.
    fn add_packets(&mut self, decision: &mut Row, stopped: &Row) -> io::Result<()> {
        let Row { at, record, packets, bytes, hosts, .. } = *stopped;
        decision.packets = decision.packets.saturating_add(packets);
        decision.bytes = decision.bytes.saturating_add(bytes);
        let shard = self.hash(decision.source()) % SHARDS;
        let section =
            if decision.is_imported() { Section::ImportedPackets } else { Section::Packets { shard } };
        self.table.add(section, &Row { at, record, packets, bytes, hosts, ..*decision }).map(drop)
    }
}
