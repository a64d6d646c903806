//! Finds the columns of a table without known names, by their content.

use super::{Table, split};
use crate::{
    Indicator, UnreadableList,
    formats::{
        fields::{Role, is_innocent},
        text::{SINKS, is_hosts_file, sample},
    },
    lists::{cells::SEPARATORS, range},
    reader::Reader,
    value,
};
use netguard_core::net::address_to_number;
use std::{collections::HashSet, mem::discriminant, net::IpAddr};

/// The first rows of a table.
struct Sample {
    /// The line above them, if it has as many cells.
    names: Option<Vec<String>>,
    rows: Vec<Vec<String>>,
}

impl Table {
    /// Returns `None` for lines of text.
    ///
    /// Errors: several columns may have the entries.
    pub(in crate::formats) fn by_content(
        head: &str,
        reader: &Reader,
    ) -> Result<Option<Self>, UnreadableList> {
        let (lines, chosen) = (sample(head), reader.context.column.as_deref());
        let may_be_message = reader.context.has_only_networks && lines.len() == 1;
        if chosen.is_none() && (may_be_message || is_hosts_file(head)) {
            return Ok(None);
        }
        for separator in SEPARATORS.into_iter().chain([' ']) {
            let mut above: Vec<_> = lines.iter().map(|(_, line)| split(line, separator)).collect();
            let is_row = |row: &Vec<String>| row.len() > 1 && row.iter().any(|cell| value::is_entry(cell));
            let Some(first) = above.iter().position(is_row) else { continue };
            let rows = above.split_off(first);
            if above.iter().flatten().any(|cell| value::is_entry(cell)) {
                continue;
            }
            let width = rows.first().map_or(0, Vec::len);
            let sample = Sample {
                names: above
                    .pop()
                    .filter(|names| names.len() == width && names.iter().skip(1).any(|it| !it.is_empty())),
                rows,
            };
            let names =
                sample.names.clone().unwrap_or_else(|| (1..=width).map(|it| it.to_string()).collect());
            let mut roles: Vec<_> =
                (1..).zip(&names).map(|(at, name)| Role::by_choice(name, Some(at), chosen)).collect();
            if chosen.is_none() {
                roles.iter_mut().for_each(|role| *role = role.filter(|role| !role.has_indicators()));
                let found = sample.find_roles(separator, head.contains('"'), reader.is_strict());
                let name = |column: usize| reader.context.shown(names.get(column)?);
                let ambiguous = |columns: Vec<_>| {
                    UnreadableList::Ambiguous(columns.into_iter().filter_map(name).collect())
                };
                for (column, role) in found.map_err(ambiguous)? {
                    roles.iter_mut().skip(column).take(1).for_each(|known| *known = Some(role));
                }
            }
            if roles.iter().flatten().any(|role| role.has_indicators()) {
                // Any other cell may be a word such as `allow`.
                roles.iter_mut().for_each(|role| *role = role.or(Some(Role::Action)));
                let header = lines.get(first).map_or(0, |(number, _)| number - 1);
                return Ok(Some(Self { header, separator, names, roles, is_zeek: false }));
            }
        }
        Ok(None)
    }
}

impl Sample {
    fn cells(&self, column: usize) -> impl Iterator<Item = &str> {
        self.rows.iter().filter(|row| row.len() > 1).filter_map(move |row| Some(row.get(column)?.trim()))
    }

    fn is_mostly(&self, column: usize, is: fn(&str) -> bool) -> bool {
        self.cells(column).filter(|cell| is(cell)).count() * 2 > self.rows.len()
    }

    fn repeats(&self, column: usize) -> bool {
        self.cells(column).collect::<HashSet<_>>().len() < self.cells(column).count()
    }

    /// Returns the columns with the entries, or none for lines of text.
    ///
    /// Errors: the columns among which a person has to choose.
    fn find_roles(
        &self,
        separator: char,
        has_quotes: bool,
        is_strict: bool,
    ) -> Result<Vec<(usize, Role)>, Vec<usize>> {
        let width = self.rows.first().map_or(0, Vec::len);
        let is_even = self.rows.len() > 1 && self.rows.iter().all(|row| row.len() == width);
        let filled: Vec<_> = (0..width).filter(|column| self.is_mostly(*column, value::is_entry)).collect();
        let names = self.names.as_deref().filter(|_| separator != ' ').unwrap_or_default();
        let kind = |column| self.cells(column).find_map(Indicator::parse).as_ref().map(discriminant);
        let mut columns = filled.clone();
        columns.retain(|column| !names.get(*column).is_some_and(|name| is_innocent(name)));
        let Some(&first) = columns.first() else {
            return if filled.is_empty() { Ok(Vec::new()) } else { Err(filled) };
        };
        columns.retain(|column| *column == first || kind(first).is_some() && kind(*column) == kind(first));

        let is_hosts_file = self.is_mostly(0, |cell| SINKS.contains(&cell));
        // A URL may contain any separator.
        let is_url = self.is_mostly(0, |cell| cell.contains("://")) && !has_quotes && !is_even;
        let has_comments = first > 0 && self.is_mostly(0, value::begins_with_indicator);
        let is_enumeration =
            filled.len() == width && !(is_even && (width == 2 || filled.iter().any(|it| self.repeats(*it))));
        let is_addresses = self.is_mostly(first, range::is_source);
        Ok(match columns[..] {
            _ if is_hosts_file || names.is_empty() && (is_url || has_comments) => Vec::new(),
            _ if separator == ' ' && !(is_even && is_addresses && columns.get(1) == Some(&(first + 1))) => {
                Vec::new()
            }
            [_] if names.is_empty() && self.are_lengths(first) => {
                vec![(first, Role::Indicator), (first + 1, Role::Mask)]
            }
            [_, mask, ..] if self.is_mostly(mask, range::is_mask) => {
                vec![(first, Role::Indicator), (mask, Role::Mask)]
            }
            [_, last, ..] if self.are_ranges(first, last) => vec![(first, Role::First), (last, Role::Last)],
            [_, _, ..] if names.is_empty() && is_enumeration => Vec::new(),
            // A name that every row repeats is that of the publisher or of the malware.
            [_, other, ..] if is_addresses || !self.repeats(other) => return Err(columns),
            // Without names, a duration would be lost, or the rest of the line is a comment.
            _ if names.is_empty() && (is_strict || first == 0 && is_addresses && separator != ',') => {
                Vec::new()
            }
            _ => vec![(first, Role::Indicator)],
        })
    }

    /// Returns whether the column after that of the addresses has their prefix lengths: all fit, and some make a whole /24 or more.
    fn are_lengths(&self, addresses: usize) -> bool {
        let pairs = || self.cells(addresses).zip(self.cells(addresses + 1));
        pairs().all(|(address, length)| range::is_length_of(address, length))
            && pairs()
                .any(|(_, length)| length.trim_start_matches('/').parse::<u8>().is_ok_and(|it| it <= 24))
    }

    /// Returns whether two columns have the ends of ranges: nearly all ascend, and most are on the borders of networks.
    fn are_ranges(&self, first: usize, last: usize) -> bool {
        let number = |cell: &str| cell.parse::<IpAddr>().ok().map(address_to_number);
        let ends =
            self.cells(first).zip(self.cells(last)).filter_map(|(from, to)| number(from).zip(number(to)));
        let ascending: Vec<_> = ends.filter(|(from, to)| from <= to).collect();
        // Two unrelated addresses that are on such borders by chance are far apart.
        let is_network = |(from, to): &&(u128, u128)| {
            let free_bits = from.trailing_zeros().min(to.trailing_ones());
            from == to
                || free_bits >= 2 && (to - from).checked_shr(free_bits).unwrap_or(0) < 1 << free_bits.min(8)
        };
        ascending.len() * 10 > self.rows.len() * 9
            && ascending.iter().filter(is_network).count() * 2 > self.rows.len()
    }
}
