//! Writes the records of a CSV file (RFC 4180), in which no spreadsheet finds a formula.

use super::cells::is_formula;
use csv_core::{QuoteStyle, WriterBuilder};
use netguard_core::escape;

/// The cells that are written in quotes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Quoting {
    All,
    /// Those with a comma, a semicolon or a quote, so that scripts can cut addresses out of a line.
    Necessary,
}

/// Returns a record as one line, without its line end.
#[must_use]
pub fn record(cells: &[impl AsRef<str>], quoting: Quoting) -> String {
    let cells: Vec<String> = cells.iter().map(|cell| without_formulas(cell.as_ref())).collect();
    let style = match quoting {
        Quoting::All => QuoteStyle::Always,
        Quoting::Necessary => QuoteStyle::Necessary,
    };
    // The writer quotes each cell that contains the comment character. Many spreadsheets split at an unquoted `;`.
    let mut writer = WriterBuilder::new().quote_style(style).comment(Some(b';')).build();
    // At worst each byte is a quote, which is doubled. A cell also has two quotes and a comma.
    let mut line = vec![0; cells.iter().map(|cell| 2 * cell.len() + 3).sum()];
    let mut end = 0;
    for (index, cell) in cells.iter().enumerate() {
        if index > 0 {
            end += writer.delimiter(&mut line[end..]).1;
        }
        end += writer.field(cell.as_bytes(), &mut line[end..]).2;
    }
    end += writer.finish(&mut line[end..]).1;
    String::from_utf8_lossy(&line[..end]).into_owned()
}

/// Returns a cell on one line, so that a spreadsheet shows it instead of computing it.
fn without_formulas(cell: &str) -> String {
    let guard = |piece: &str| if is_formula(piece) { format!("'{piece}") } else { piece.to_owned() };
    // Where `;` separates cells, as in many countries, each of these pieces is a cell of its own.
    escape::one_line(cell).split(';').map(guard).collect::<Vec<_>>().join(";")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_is_one_line_without_formulas() {
        let cells = ["192.0.2.1", "", "=cmd|' /C calc'!A0", "x;＝1", "a \"b\",\nc", "\"\""];
        assert_eq!(
            record(&cells, Quoting::Necessary),
            r#"192.0.2.1,,'=cmd|' /C calc'!A0,"x;'＝1","a ""b"",\nc","""""""#
        );
        assert_eq!(record(&cells[..3], Quoting::All), r#""192.0.2.1","","'=cmd|' /C calc'!A0""#);
    }
}
