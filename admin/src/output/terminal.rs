//! Fits tables to the terminal. Output into a pipe or a file stays whole.

use netguard_core::identity::with_short_names;
use ratatui::{crossterm::terminal, text::Span};
use std::{
    ffi::OsString,
    io::{IsTerminal as _, stdout},
    sync::OnceLock,
};

/// Spaces between two columns.
pub(super) const GAP: u16 = 2;
/// The columns that are left out, in this order, before a text gets shorter than [`READABLE`].
const DETAILS: [&str; 20] = [
    "BYTES",
    "BATCHES",
    "DIGEST",
    "ID",
    "CERTIFICATE",
    "ENTRIES",
    "ORIGIN",
    "PACKETS",
    "KINDS",
    "NETWORK",
    "COUNTRY",
    "SENSORS",
    "VERSION",
    "BACKEND",
    "ADDED",
    "ADDED BY",
    "CREATED BY",
    "BY",
    "SEEN BY",
    "SEEN",
];
/// The columns whose cells are of no use once they are cut, besides the first one.
const NAMES: [&str; 6] = ["TARGET", "SOURCE", "ADDRESS", "FROM", "TO", "SUBJECT"];
/// The widths to which a text is cut before details are left out, and after that.
const READABLE: usize = 32;
const SHORTEST: usize = 8;
/// The width of the longest IPv6 prefix.
const LONGEST_PREFIX: usize = 43;

static WIDTH: OnceLock<usize> = OnceLock::new();

/// Fits all later tables of this process to its terminal, if it has one and its arguments lack `--wide`.
///
/// Removes that option before `add`: behind `allowlist add`, it also lifts a limit, which a shell's alias must not do.
pub fn fit_tables(arguments: &mut Vec<OsString>) {
    if stdout().is_terminal()
        && !arguments.iter().any(|word| word == "--wide")
        && let Ok((columns @ 1.., _)) = terminal::size()
    {
        WIDTH.get_or_init(|| columns.into());
    }
    if let Some(add) = arguments.iter().position(|word| word == "add") {
        let rest = arguments.split_off(add);
        arguments.retain(|word| word != "--wide");
        arguments.extend(rest);
    }
}

/// Returns the width of the terminal, if tables are fitted to one.
pub(crate) fn width() -> Option<usize> {
    WIDTH.get().copied()
}

struct Column {
    title: String,
    place: usize,
    width: usize,
}

impl Column {
    fn is_text(&self) -> bool {
        let has_sentences = self.title == "SUBJECT" && self.width > LONGEST_PREFIX;
        self.place > 0 && (has_sentences || !NAMES.contains(&self.title.as_str()))
    }
}

/// Returns the width of a line if no text is wider than `longest`.
fn line_width(columns: &[Column], longest: usize) -> usize {
    let widths = columns.iter().map(|it| if it.is_text() { it.width.min(longest) } else { it.width });
    widths.sum::<usize>() + usize::from(GAP) * columns.len().saturating_sub(1)
}

/// Makes a header and its rows fit a width. Returns whether something was left out.
pub(super) fn fit(lines: &mut [Vec<String>], width: usize) -> bool {
    lines.iter_mut().flatten().for_each(|cell| *cell = with_short_names(cell));
    let column = |(place, title): (usize, &String)| {
        let widths = lines.iter().filter_map(|line| line.get(place)).map(|cell| width_of(cell));
        Column { title: title.clone(), place, width: widths.max().unwrap_or(0) }
    };
    let mut columns: Vec<Column> = lines.first().into_iter().flatten().enumerate().map(column).collect();
    if line_width(&columns, usize::MAX) <= width {
        return false;
    }
    for detail in DETAILS {
        if line_width(&columns, READABLE) > width {
            columns.retain(|column| column.place == 0 || column.title != detail);
        }
    }
    let longest = (SHORTEST..=width).rfind(|it| line_width(&columns, *it) <= width).unwrap_or(SHORTEST);
    for line in lines {
        let cell = |column: &Column| {
            let cell = line.get(column.place)?;
            Some(if column.is_text() { cut(cell, longest) } else { cell.clone() })
        };
        *line = columns.iter().filter_map(cell).collect();
    }
    true
}

pub(super) fn width_of(text: &str) -> usize {
    Span::raw(text).width()
}

fn cut(text: &str, width: usize) -> String {
    if width_of(text) <= width {
        return text.to_owned();
    }
    let mut used = 0;
    let fits = |letter: &char| {
        used += width_of(letter.encode_utf8(&mut [0; 4]));
        used < width
    };
    text.chars().take_while(fits).chain(['…']).collect()
}
