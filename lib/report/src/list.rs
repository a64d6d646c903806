//! Lists the decisions of a period, a page at a time.

use crate::{
    best::Best,
    imports::ImportedList,
    index::Index,
    row::{Code as _, Row, Source},
    selection::{Filter, Selection},
    table::{Chunk, Section},
    words::Search,
};
use netguard_core::{
    decision::{DecisionId, Origin, Verb},
    location::Location,
};
use std::{
    collections::{BTreeMap, HashMap},
    io,
    ops::Range,
};

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Order {
    #[default]
    Time,
    Target,
    /// By the name of the first kind.
    Kind,
    /// By the time at which the decision was lifted, or else expires.
    End,
    Packets,
}

/// The place of a decision in an order. It is the same in every index.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Position<Text = String> {
    /// What the order compares first, if that is a text, and if it is a number.
    pub text: Text,
    pub number: u128,
    pub at: u64,
    pub id: u128,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ListQuery {
    pub period: Range<u64>,
    /// Imported decisions are listed only if it has their origin, or the search has an id.
    pub only: Selection,
    pub search: Search,
    pub order: Order,
    pub is_ascending: bool,
    pub limit: usize,
    /// The last decision of the previous page.
    pub after: Option<Position>,
    pub with_total: bool,
    /// Whether the decision that stops most stands in the place of all about its source.
    pub by_source: bool,
    /// The time of the request. Of the decisions about a source, those that are in force then come first.
    pub now: u64,
}

/// What the index knows about a decision besides the event that made it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Listed {
    pub position: Position,
    /// The number of that event.
    pub record: u64,
    /// After the latest prolongation.
    pub expires_at: u64,
    pub lifted_at: Option<u64>,
    /// All that it has stopped, also after the period.
    pub packets: u64,
    pub bytes: u64,
    pub service: String,
    pub location: Location,
    /// The name of its list, if it was imported.
    pub list: String,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Page {
    pub decisions: Vec<Listed>,
    pub has_more: bool,
    /// The number of decisions on all pages, if it was requested.
    pub total: Option<u64>,
    /// In a list by source: how many of them are shields.
    pub floods: u64,
    /// On the first page of a query without an origin: the lists whose decisions are left out.
    pub lists: Vec<ImportedList>,
}

/// Orders the decisions about one source: one in force first, then an enforced block, and of equal ones the latest.
type Strength = (bool, bool, bool, u64, u128);

fn strength(row: &Row, now: u64) -> Strength {
    let is_in_force = row.lifted_at == 0 && row.expires_at > now;
    (is_in_force, row.simulated == 0, row.verb == Verb::Block.code(), row.at, row.id)
}

impl ListQuery {
    /// Returns whether a chunk has only decisions that come before `after`, or behind `last`.
    fn can_skip(&self, chunk: &Chunk, last: Option<&Position<&str>>) -> bool {
        let (after, last) = (self.after.as_ref().map(|it| it.at), last.map(|it| it.at));
        let (since, until) = if self.is_ascending { (after, last) } else { (last, after) };
        let is_outside =
            since.is_some_and(|at| chunk.latest < at) || until.is_some_and(|at| chunk.earliest > at);
        self.order == Order::Time && !self.with_total && is_outside
    }
}

impl Index {
    /// Returns a page of the decisions that were made in a period.
    ///
    /// Errors: those of the storage.
    pub fn list(&self, query: &ListQuery) -> io::Result<Page> {
        let wants_imported = matches!(query.only.origin, Some(Origin::Import | Origin::Feed));
        let chunks = self.table.chunks(&query.period).filter(|chunk| match chunk.section {
            Section::Decisions { .. } => !wants_imported,
            section => (wants_imported || query.search.has_id()) && section == Section::Imported,
        });
        let mut chunks: Vec<&Chunk> = chunks.collect();
        // The first chunks fill the page, so that most others can be skipped.
        chunks.sort_by_key(|chunk| if query.is_ascending { chunk.earliest } else { u64::MAX - chunk.latest });
        let after = query.after.as_ref().map(|Position { text, number, at, id }| Position {
            text: text.as_str(),
            number: *number,
            at: *at,
            id: *id,
        });
        let filter = Filter::new(&query.only, &self.names);
        let strongest =
            if query.by_source { self.strongest(&chunks, query, &filter)? } else { HashMap::new() };
        let is_listed = |row: &Row| {
            filter.matches(row)
                && (!query.by_source
                    || !row.has_source()
                    || strongest.get(&row.source()) == Some(&strength(row, query.now)))
        };
        let mut floods = 0;
        // The extra decision shows whether another page follows.
        let mut best: Best<Position<&str>, Row> = Best::new(query.limit + 1, query.is_ascending);
        let (mut total, mut buffer, mut text) = (0, Vec::new(), String::new());
        for chunk in chunks {
            if query.can_skip(chunk, best.last()) {
                continue;
            }
            for row in self.table.rows(chunk, &query.period, &mut buffer)?.filter(is_listed) {
                let position = self.position(&row, query.order);
                let follows = |after| if query.is_ascending { position > after } else { position < after };
                let is_wanted = after.is_none_or(follows) && best.admits(&position);
                if (is_wanted || query.with_total) && self.finds(&query.search, &row, &mut text)? {
                    total += 1;
                    floods += u64::from(query.by_source && query.with_total && !row.has_source());
                    if is_wanted {
                        best.offer(position, || row);
                    }
                }
            }
        }
        let found = best.into_sorted();
        let has_lists = query.only.origin.is_none() && query.after.is_none();
        Ok(Page {
            decisions: found.iter().take(query.limit).map(|(_, row)| self.listed(row, query.order)).collect(),
            has_more: found.len() > query.limit,
            total: query.with_total.then_some(total),
            floods,
            lists: if has_lists { self.lists(query, &filter)? } else { Vec::new() },
        })
    }

    /// Returns the decision with an id.
    ///
    /// Errors: those of the storage.
    pub fn find(&self, id: DecisionId) -> io::Result<Option<Listed>> {
        Ok(self.decision(id)?.map(|(_, row)| self.listed(&row, Order::Time)))
    }

    fn strongest(
        &self,
        chunks: &[&Chunk],
        query: &ListQuery,
        filter: &Filter<'_>,
    ) -> io::Result<HashMap<Source, Strength>> {
        let (mut found, mut buffer, mut text) =
            (HashMap::<Source, Strength>::new(), Vec::new(), String::new());
        for chunk in chunks {
            for row in self.table.rows(chunk, &query.period, &mut buffer)? {
                if row.has_source() && filter.matches(&row) && self.finds(&query.search, &row, &mut text)? {
                    let known = found.entry(row.source()).or_default();
                    *known = strength(&row, query.now).max(*known);
                }
            }
        }
        Ok(found)
    }

    fn lists(&self, query: &ListQuery, filter: &Filter<'_>) -> io::Result<Vec<ImportedList>> {
        let (mut decisions, mut buffer, mut text) = (BTreeMap::<u32, u64>::new(), Vec::new(), String::new());
        for chunk in self
            .table
            .chunks(&query.period)
            .filter(|chunk| chunk.section == Section::Imported && !query.search.has_id())
        {
            for row in self.table.rows(chunk, &query.period, &mut buffer)? {
                if filter.matches(&row) && self.finds(&query.search, &row, &mut text)? {
                    *decisions.entry(row.reason).or_default() += 1;
                }
            }
        }
        Ok(self.imports.newest(&decisions))
    }

    fn position(&self, row: &Row, order: Order) -> Position<&str> {
        let first_kind = || self.names.kinds_of(row.kinds).first().copied().unwrap_or(0);
        let (text, number): (&str, u128) = match order {
            Order::Time => ("", 0),
            Order::Target => ("", row.address),
            Order::Kind => (self.names.kinds.name(first_kind()), 0),
            Order::End if row.lifted_at != 0 => ("", row.lifted_at.into()),
            Order::End => ("", row.expires_at.into()),
            Order::Packets => ("", row.packets.into()),
        };
        Position { text, number, at: row.at, id: row.id }
    }

    fn listed(&self, row: &Row, order: Order) -> Listed {
        let Position { text, number, at, id } = self.position(row, order);
        Listed {
            position: Position { text: text.to_owned(), number, at, id },
            record: row.record,
            expires_at: row.expires_at,
            lifted_at: (row.lifted_at != 0).then_some(row.lifted_at),
            packets: row.packets,
            bytes: row.bytes,
            service: self.names.services.name(row.service).to_owned(),
            location: self.names.location(row.country, row.asn),
            list: if row.is_imported() { self.imports.name(row.reason).to_owned() } else { String::new() },
        }
    }
}
