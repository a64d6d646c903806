//! Aligns rows in columns without borders, so that `awk` and `cut` work on them.

use super::terminal::{self, GAP, width_of};
use crate::escape;
use std::iter::{once, repeat_n};

/// The columns of a table that is printed in parts. They get wider when a later part needs that.
#[derive(Debug, Default)]
pub struct Columns {
    widths: Vec<usize>,
}

impl Columns {
    /// Makes room for a row that is printed later.
    pub fn widen(&mut self, row: &[String]) {
        self.widths.resize(self.widths.len().max(row.len()), 0);
        for (width, cell) in self.widths.iter_mut().zip(row) {
            *width = width_of(cell).max(*width);
        }
    }

    /// Formats rows, and escapes every cell.
    pub fn rows<const N: usize>(&mut self, rows: impl IntoIterator<Item = [String; N]>) -> String {
        self.align(&rows.into_iter().map(escaped).collect::<Vec<_>>())
    }

    /// Formats the next part of a table. A terminal gets each part with the header, and no wider than itself.
    pub(crate) fn part<const N: usize>(
        &mut self,
        header: [&str; N],
        rows: impl IntoIterator<Item = [String; N]>,
    ) -> String {
        let width = terminal::width();
        if width.is_none() && !self.widths.is_empty() {
            return self.rows(rows);
        }
        let lines = once(header.map(str::to_owned).into()).chain(rows.into_iter().map(escaped));
        *self = Self::default();
        self.fitted(lines.collect(), width)
    }

    /// Formats a header and its rows.
    pub(super) fn fitted(&mut self, mut lines: Vec<Vec<String>>, width: Option<usize>) -> String {
        if lines.len() < 2 {
            return "(none)".to_owned();
        }
        let is_cut = width.is_some_and(|width| terminal::fit(&mut lines, width));
        let text = self.align(&lines);
        if is_cut { text + "\n(--wide shows all)" } else { text }
    }

    fn align(&mut self, lines: &[Vec<String>]) -> String {
        lines.iter().for_each(|line| self.widen(line));
        let align_line = |line: &Vec<String>| {
            let mut text = String::new();
            for (cell, width) in line.iter().zip(&self.widths) {
                text.push_str(cell);
                text.extend(repeat_n(' ', width - width_of(cell) + usize::from(GAP)));
            }
            text.truncate(text.trim_end().len());
            text
        };
        lines.iter().map(align_line).collect::<Vec<_>>().join("\n")
    }
}

fn escaped<const N: usize>(row: [String; N]) -> Vec<String> {
    let escape =
        |cell: &String| if cell.is_empty() { "-".to_owned() } else { escape::one_line(cell).into_owned() };
    row.iter().map(escape).collect()
}
