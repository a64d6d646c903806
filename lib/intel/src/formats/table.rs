//! Reads tables with any separator, and the intelligence files of Zeek.

mod header;
mod unnamed;

use super::{
    fields::Role,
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

impl Table {
    /// Returns whether a line is a comment, and no row whose first cell is empty.
    fn is_comment(&self, line: &str) -> bool {
        is_comment(trim_invisible(line)) && !(line.starts_with(self.separator) && self.separator != ' ')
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
                Some(cells) => self.add(reader, line, &cells)?,
                None => reader.unreadable(line, "a quote is not closed"),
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
