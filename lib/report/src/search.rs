//! Finds rows by words that people see of a decision.

use crate::{
    index::Index,
    row::{Code as _, Row},
};
use netguard_core::{
    decision::{DecisionId, Origin, Verb},
    kind::kind_title,
    net::{Prefix, service_title},
};
use std::{fmt::Write as _, io};

/// The fewest digits of an id that count as one. Shorter numbers occur in nearly every id by chance.
const MIN_ID_DIGITS: usize = 8;

/// Words that all have to occur in a decision, whatever their case. An address or prefix also finds what overlaps it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Search {
    /// In lower case, each with its value as a prefix.
    words: Vec<(String, Option<Prefix>)>,
}

impl Search {
    #[must_use]
    pub fn new(text: &str) -> Self {
        Self { words: text.split_whitespace().map(|word| (word.to_lowercase(), word.parse().ok())).collect() }
    }

    /// Returns whether all words occur in a row. `text` is reused for all rows.
    pub(crate) fn matches(&self, index: &Index, row: &Row, text: &mut String) -> io::Result<bool> {
        text.clear();
        for (word, prefix) in &self.words {
            let may_be_id = word.len() >= MIN_ID_DIGITS && word.bytes().all(|byte| byte.is_ascii_hexdigit());
            if prefix.is_some_and(|prefix| prefix.overlaps(&row.prefix()))
                || (may_be_id && DecisionId(row.id).to_string().starts_with(word.as_str()))
            {
                continue;
            }
            if text.is_empty() {
                write_text(index, row, text)?;
            }
            if !text.contains(word.as_str()) {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

/// Writes what people see of a decision, in lower case.
fn write_text(index: &Index, row: &Row, text: &mut String) -> io::Result<()> {
    let names = &index.names;
    let mut reason = vec![0; usize::from(row.reason_bytes)];
    if !reason.is_empty() {
        index.table.read(row.reason, &mut reason)?;
    }
    // Writing to a text does not fail.
    let _ = write!(text, "{} {}", row.prefix(), String::from_utf8_lossy(&reason));
    if row.asn != 0 {
        let _ = write!(text, " as{} {}", row.asn, names.network(row.asn).unwrap_or_default());
    }
    let verb = [Verb::Block, Verb::Throttle, Verb::Shield].into_iter().find(|it| it.code() == row.verb);
    let origin = Origin::ALL.into_iter().find(|origin| origin.code() == row.origin);
    let service = names.services.name(row.service);
    let words = [
        verb.map_or("", Verb::name),
        origin.map_or("", Origin::name),
        if row.is_imported() { index.imports.name(row.reason) } else { "" },
        service,
        service_title(service),
        names.countries.name(row.country),
    ];
    let kinds = names.kinds_of(row.kinds).iter().map(|kind| names.kinds.name(*kind));
    let hosts = row.hosts().map(|host| names.hosts.name(host));
    for word in words.into_iter().chain(kinds.flat_map(|kind| [kind, kind_title(kind)])).chain(hosts) {
        text.extend([" ", word]);
    }
    if text.is_ascii() {
        text.make_ascii_lowercase();
    } else {
        *text = text.to_lowercase();
    }
    Ok(())
}
