//! Reads tables with any separator, and the intelligence files of Zeek.

mod content;
mod header;

use super::{
    fields::Role,
    record::Record,
    text::{is_blank, is_comment},
};
use crate::{
    UnreadableList,
    lists::{
        cells::{RecordError, cells, multi_line_record},
        decode::{lines, trim_invisible},
    },
    reader::{Details, Reader},
    unreadable::{LONG_LINE, MAX_LINE, NO_ADDRESS},
    value,
};
use netguard_core::feed::FeedFormat;

pub(super) struct Table {
    /// The number of the line above the first row.
    header: u32,
    separator: char,
    names: Vec<String>,
    roles: Vec<Option<Role>>,
    is_zeek: bool,
}

/// Splits a line. Many feeds do not escape the quotes in their cells.
fn split(line: &str, separator: char) -> Vec<String> {
    cells(line, separator).unwrap_or_else(|_| line.split(separator).map(value::plain).collect())
}

impl Table {
    /// Returns whether a line is a comment, and no row whose first cell is empty or a ticket such as `#4711`.
    fn is_comment(&self, line: &str) -> bool {
        let is_ticket = || {
            let has_all = cells(line, self.separator).map_or(true, |cells| cells.len() == self.roles.len());
            let name = self.names.first().map(|name| name.to_lowercase()).unwrap_or_default();
            has_all
                && (name == "#"
                    || ["ticket", "case", "issue", "ref", "incident"].iter().any(|it| name.contains(it)))
        };
        is_comment(trim_invisible(line))
            && !(line.starts_with(self.separator) && self.separator != ' ')
            && !is_ticket()
    }

    pub(super) fn read(&self, reader: &mut Reader, text: &str) -> Result<FeedFormat, UnreadableList> {
        // One name above a list may also be its title, with bullets and comments below it.
        if let ([name], [Some(Role::Indicator | Role::Host | Role::Name | Role::Network)]) =
            (&self.names[..], &self.roles[..])
        {
            reader.context.note_column(name);
            return super::text::read_below(reader, text, FeedFormat::Csv, self.header as usize);
        }
        let mut rest = lines(text);
        while let Some((number, line)) = rest.next() {
            reader.check_limits()?;
            reader.context.line = number;
            if number <= self.header || is_blank(line) || self.is_comment(line) {
                continue;
            }
            if line.len() > MAX_LINE {
                reader.unreadable(line, LONG_LINE);
                continue;
            }
            let row = cells(line, self.separator).or_else(|error| {
                let mut ahead = rest.clone();
                let below = ahead.by_ref().map(|(_, line)| line);
                let continues = error == RecordError::Unclosed && !self.is_zeek;
                let whole = continues.then(|| multi_line_record(line, below, self.separator)).flatten();
                whole.inspect(|_| rest = ahead).ok_or(error)
            });
            match row {
                Ok(row) if self.separator == ' ' && row.len() != self.roles.len() => {
                    reader.unreadable(line, "other columns than the header: separate them by commas or tabs");
                }
                Ok(row) => self.add(reader, line, &row)?,
                Err(error) if reader.is_strict() => reader.unreadable(line, &error.to_string()),
                Err(_) => self.add(reader, line, &split(line, self.separator))?,
            }
        }
        Ok(if self.is_zeek { FeedFormat::Zeek } else { FeedFormat::Csv })
    }

    fn add(&self, reader: &mut Reader, line: &str, row: &[String]) -> Result<(), UnreadableList> {
        let cells = row.iter().map(String::as_str).chain(std::iter::repeat(""));
        let mut fields =
            self.roles.iter().zip(&self.names).zip(cells).map(|((role, name), cell)| (*role, &**name, cell));
        // Files that were joined repeat their header.
        if fields.clone().all(|(_, name, cell)| name.trim().eq_ignore_ascii_case(cell.trim())) {
            return Ok(());
        }
        let record = Record::new(reader, &mut fields);
        record.check_rivals(reader)?;
        match record.subject() {
            Some(_) => record.add_to(reader, &Details::default(), self.is_zeek),
            None => reader.unreadable(line, NO_ADDRESS),
        }
        Ok(())
    }
}
