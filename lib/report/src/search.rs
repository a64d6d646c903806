//! Finds rows by words that people see of a decision.

use crate::{
    index::Index,
    row::{Code as _, Row},
    words::{Search, Searched},
};
use netguard_core::{
    decision::{DecisionId, Origin, Verb},
    kind::kind_title,
    location::Location,
    net::{Prefix, service_title},
};
use std::{fmt::Write as _, io};

impl Index {
    /// Returns whether all words occur in a row. `text` is reused for all rows.
    pub(crate) fn finds(&self, search: &Search, row: &Row, text: &mut String) -> io::Result<bool> {
        let mut past = Past { index: self, row, read: Ok(()) };
        let is_found = search.matches(&mut past, text);
        past.read.map(|()| is_found)
    }
}

struct Past<'a> {
    index: &'a Index,
    row: &'a Row,
    read: io::Result<()>,
}

impl Searched for Past<'_> {
    fn id(&self) -> DecisionId {
        DecisionId(self.row.id)
    }

    fn overlaps(&self, prefix: &Prefix) -> bool {
        prefix.overlaps(&self.row.prefix())
    }

    fn write_text(&mut self, _: bool, text: &mut String) {
        self.read = write_text(self.index, self.row, text);
    }

    fn location(&self) -> Location {
        let (names, asn) = (&self.index.names, Some(self.row.asn).filter(|asn| *asn != 0));
        Location {
            country: Some(names.countries.name(self.row.country).into()),
            asn,
            as_name: names.network(self.row.asn).map(Into::into),
        }
    }
}

fn write_text(index: &Index, row: &Row, text: &mut String) -> io::Result<()> {
    let names = &index.names;
    let mut reason = vec![0; usize::from(row.reason_bytes)];
    if !reason.is_empty() {
        index.table.read(row.reason, &mut reason)?;
    }
    // Writing to a text does not fail.
    let _ = write!(text, "{} {}", row.prefix(), String::from_utf8_lossy(&reason));
    let verb = [Verb::Block, Verb::Throttle, Verb::Shield].into_iter().find(|it| it.code() == row.verb);
    let origin = Origin::ALL.into_iter().find(|origin| origin.code() == row.origin);
    let service = names.services.name(row.service);
    let words = [
        verb.map_or("", Verb::name),
        origin.map_or("", Origin::name),
        if row.is_imported() { index.imports.name(row.reason) } else { "" },
        service,
        service_title(service),
    ];
    let kinds = names.kinds_of(row.kinds).iter().map(|kind| names.kinds.name(*kind));
    let hosts = row.hosts().map(|host| names.hosts.name(host));
    for word in words.into_iter().chain(kinds.flat_map(|kind| [kind, kind_title(kind)])).chain(hosts) {
        text.extend([" ", word]);
    }
    Ok(())
}
