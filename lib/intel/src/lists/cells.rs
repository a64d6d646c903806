//! Splits the records of a table (RFC 4180) into cells.

use crate::unreadable::MAX_LINE;

pub const SEPARATORS: [char; 4] = [',', ';', '\t', '|'];
/// Maximum number of lines in a record, since its quoted cells may contain line ends.
const MAX_RECORD: usize = 16;
/// Spreadsheets take a cell that begins with one of these for a formula. The last four are full-width forms, which
/// some accept.
const FORMULA_STARTS: [char; 10] = ['=', '+', '-', '@', '\t', '\r', '＝', '＋', '－', '＠'];

/// The reason why a line is not a valid record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum RecordError {
    #[error("a quote in the middle of a cell")]
    QuoteInsideCell,
    #[error("text after a closing quote")]
    TextAfterQuote,
    #[error("a quote is not closed")]
    Unclosed,
}

/// Splits a record into its cells.
pub fn cells(record: &str, separator: char) -> Result<Vec<String>, RecordError> {
    if separator == ' ' {
        return Ok(record.split_whitespace().map(str::to_owned).collect());
    }
    let mut cells = Vec::new();
    let mut rest = record;
    loop {
        // People often write a space after each separator.
        let quoted = rest.trim_start_matches(|c: char| c.is_whitespace() && c != separator).strip_prefix('"');
        let (cell, after) = match quoted {
            Some(quoted) => quoted_cell(quoted, separator)?,
            None => {
                let end = rest.find(separator).unwrap_or(rest.len());
                let (cell, after) = rest.split_at(end);
                if cell.contains('"') {
                    return Err(RecordError::QuoteInsideCell);
                }
                (cell.to_owned(), after)
            }
        };
        cells.push(cell);
        match after.strip_prefix(separator) {
            Some(more) => rest = more,
            None if after.is_empty() => return Ok(cells),
            None => return Err(RecordError::TextAfterQuote),
        }
    }
}

/// Reads a quoted cell, and returns it with the text after its closing quote. A doubled quote stands for one.
fn quoted_cell(mut rest: &str, separator: char) -> Result<(String, &str), RecordError> {
    let mut cell = String::new();
    loop {
        let (text, after) = rest.split_once('"').ok_or(RecordError::Unclosed)?;
        cell.push_str(text);
        match after.strip_prefix('"') {
            Some(more) => {
                cell.push('"');
                rest = more;
            }
            None => {
                return Ok((cell, after.trim_start_matches(|c: char| c.is_whitespace() && c != separator)));
            }
        }
    }
}

/// Reads a record whose quoted cells continue on the lines below.
pub fn multi_line_record<'a>(
    first: &str,
    below: impl Iterator<Item = &'a str>,
    separator: char,
) -> Option<Vec<String>> {
    let mut record = first.to_owned();
    for line in below.take(MAX_RECORD) {
        record.push('\n');
        record.push_str(line);
        if record.len() > MAX_LINE {
            return None;
        }
        match cells(&record, separator) {
            Ok(cells) => return Some(cells),
            Err(RecordError::Unclosed) => {}
            Err(_) => return None,
        }
    }
    None
}

/// Returns whether a spreadsheet might take a cell for a formula.
pub fn is_formula(cell: &str) -> bool {
    cell.starts_with(FORMULA_STARTS) || cell.trim_start().starts_with(FORMULA_STARTS)
}

/// Removes the quote that the writer adds before a formula.
pub(crate) fn without_formula_quote(cell: &str) -> &str {
    cell.strip_prefix('\'').filter(|rest| is_formula(rest)).unwrap_or(cell)
}
