//! Reads tables with any separator, and the intelligence files of Zeek.

mod header;
mod unnamed;

use super::{
    fields::{Role, is_innocent},
    record::Record,
    text::{is_blank, is_comment},
};
use crate::{
    UnreadableList,
    lists::{
        cells::Splitter,
        decode::{lines, trim_invisible},
    },
    reader::{Details, Reader},
    unreadable::{LONG_LINE, MAX_LINE, NO_ADDRESS},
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

/// Splits a line above the rows, or one of the first rows.
fn split(line: &str, separator: char) -> Vec<String> {
    Splitter::new(separator, true).split(line).cells
}

fn padded(row: &[String]) -> impl Iterator<Item = &str> {
    row.iter().map(String::as_str).chain(std::iter::repeat(""))
}

fn is_same(name: &str, cell: &str) -> bool {
    name.trim().eq_ignore_ascii_case(cell.trim())
}

impl Table {
    /// Returns whether a line is a comment, and no row whose first cell is empty.
    fn is_comment(&self, line: &str) -> bool {
        is_comment(trim_invisible(line)) && !(line.starts_with(self.separator) && self.separator != ' ')
    }

    /// Returns whether a comment may also be a row with a number such as `#4711` before its entry.
    fn may_begin_with_ticket(&self, line: &str) -> bool {
        let cells = split(line, self.separator);
        let is_ticket =
            |cell: &String| cell.strip_prefix('#').is_some_and(|number| number.parse::<u64>().is_ok());
        cells.len() == self.roles.len() && cells.first().is_some_and(is_ticket)
    }

    /// Returns whether a row has the name of a column in the place of each entry.
    fn is_header(&self, row: &[String]) -> bool {
        let columns = self.roles.iter().zip(&self.names).zip(padded(row));
        let mut of_entries =
            columns.filter(|((role, _), _)| role.is_some_and(Role::has_indicators)).peekable();
        of_entries.peek().is_some() && of_entries.all(|((_, name), cell)| is_same(name, cell))
    }

    /// Returns whether a row ends before its exception or its victim, whose address may have moved to another column.
    fn lacks_decisive_cell(&self, row: &[String]) -> bool {
        let mut missing = self.roles.iter().zip(&self.names).skip(row.len());
        missing.any(|(role, name)| matches!(role, Some(Role::Harmless | Role::Target)) || is_innocent(name))
    }

    pub(super) fn read(&self, reader: &mut Reader, text: &str) -> Result<FeedFormat, UnreadableList> {
        // One name above a list may also be its title, with bullets and comments below it.
        if let ([name], [Some(Role::Indicator | Role::Host | Role::Name | Role::Network)]) =
            (&self.names[..], &self.roles[..])
        {
            reader.context.note_column(name);
            return super::text::read_below(reader, text, FeedFormat::Csv, self.header as usize);
        }
        let mut splitter = Splitter::new(self.separator, !self.is_zeek);
        let mut rest = lines(text);
        let mut has_other_header = false;
        while let Some((number, line)) = rest.next() {
            reader.check_limits()?;
            reader.context.line = number;
            if number <= self.header || is_blank(line) {
                continue;
            }
            if self.is_comment(line) {
                if self.may_begin_with_ticket(line) {
                    reader.unreadable(
                        line,
                        "`#` begins a comment: remove it from a row, or add a space after it",
                    );
                }
                continue;
            }
            if line.len() > MAX_LINE {
                reader.unreadable(line, LONG_LINE);
                continue;
            }
            let row = splitter.split(line);
            let cells = row.is_complete.then_some(row.cells).or_else(|| {
                let mut ahead = rest.clone();
                let below = ahead.by_ref().map(|(_, line)| line);
                splitter.split_lines(line, below).inspect(|_| rest = ahead)
            });
            match cells {
                Some(cells) if self.separator == ' ' && cells.len() != self.roles.len() => {
                    reader.unreadable(line, "other columns than the header: separate them by commas or tabs");
                }
                // Files that were joined repeat their header.
                Some(cells) if self.is_header(&cells) => {
                    let mut columns =
                        padded(&self.names).zip(padded(&cells)).take(cells.len().max(self.names.len()));
                    has_other_header = !columns.all(|(name, cell)| is_same(name, cell));
                }
                Some(_) if has_other_header => {
                    reader.unreadable(line, "it is below a header with other columns")
                }
                Some(cells) if self.lacks_decisive_cell(&cells) => {
                    reader.unreadable(line, "fewer columns than the header")
                }
                Some(cells) => self.add(reader, line, &cells)?,
                None => reader.unreadable(line, "a quote is not closed"),
            }
        }
        Ok(if self.is_zeek { FeedFormat::Zeek } else { FeedFormat::Csv })
    }

    fn add(&self, reader: &mut Reader, line: &str, row: &[String]) -> Result<(), UnreadableList> {
        let mut fields = self
            .roles
            .iter()
            .zip(&self.names)
            .zip(padded(row))
            .map(|((role, name), cell)| (*role, &**name, cell));
        let record = Record::new(reader, &mut fields);
        record.check_rivals(reader)?;
        match record.subject() {
            Some(_) => record.add_to(reader, &Details::default(), self.is_zeek),
            None => reader.unreadable(line, NO_ADDRESS),
        }
        Ok(())
    }
}
