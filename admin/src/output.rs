//! Prints results as a table for people, or as JSON or YAML for programs.
//!
//! Invariant: fields of the JSON and YAML output are only ever added. Every time appears twice: `x` in ISO 8601 (or
//! null), and `x_us` in microseconds, as on the wire.

mod columns;
mod parts;
pub(crate) mod terminal;

pub use columns::Columns;
pub(crate) use parts::ListInParts;

use crate::{Failure, cluster::ClusterClock, escape, moment};
use clap::ValueEnum;
use netguard_proto::hosts::SMALL_FLEET;
use serde::Serialize;
use std::io::Write;

/// The format in which results are printed.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub enum Format {
    #[default]
    Table,
    Json,
    Yaml,
}

/// A result that can be printed in every [`Format`].
pub(crate) trait View: Serialize {
    /// Returns the text for people. Its relative times count from `now`. It escapes text from other sources itself, or passes it to
    /// [`table`], which does.
    fn text(&self, now: u64) -> String;
}

/// A list, and whether it is cut.
#[derive(Serialize)]
struct List<'a, T> {
    #[serde(flatten)]
    list: &'a T,
    more: bool,
}

impl<T: View> View for List<'_, T> {
    fn text(&self, now: u64) -> String {
        self.list.text(now)
    }
}

/// Returns the most entries of a list for an option in which 0 stands for all.
pub(crate) const fn limit_or_all(limit: usize) -> usize {
    if limit == 0 { usize::MAX } else { limit }
}

/// The destinations of results and of messages to the user.
pub(crate) struct Output<'a> {
    pub(crate) format: Format,
    /// Whether commands show what they would change, instead of changing it.
    pub(crate) is_preview: bool,
    out: &'a mut (dyn Write + Send),
    err: &'a mut (dyn Write + Send),
    clock: ClusterClock,
}

impl<'a> Output<'a> {
    pub(crate) fn new(
        format: Format,
        out: &'a mut (dyn Write + Send),
        err: &'a mut (dyn Write + Send),
    ) -> Self {
        Self { format, is_preview: false, out, err, clock: ClusterClock::default() }
    }

    /// Has commands show what they would change, if `is_preview`.
    pub(crate) fn with_preview(self, is_preview: bool) -> Self {
        Self { is_preview, ..self }
    }

    /// Shows relative times by this clock from now on.
    pub(crate) fn follow(&mut self, clock: ClusterClock) {
        self.clock = clock;
    }

    /// Returns the time from which relative times count.
    pub(crate) fn now(&self) -> u64 {
        moment::by(&self.clock)
    }

    pub(crate) fn show(&mut self, view: &impl View) -> Result<(), Failure> {
        let text = match self.format {
            Format::Table => view.text(self.now()),
            Format::Json => json(view, serde_json::to_string_pretty)?,
            Format::Yaml => yaml(view)?,
        };
        self.write(&text)
    }

    /// Returns the most hosts to show, or `None` for all. Unless a limit is given, people get a page and programs get all.
    pub(crate) fn host_limit(&self, given: Option<u32>) -> Option<u32> {
        given.or((self.format == Format::Table).then_some(SMALL_FLEET)).filter(|limit| *limit > 0)
    }

    /// Shows a list with the field `more`. If it is cut, `remedy` says how to see the rest.
    pub(crate) fn show_list(&mut self, list: &impl View, more: bool, remedy: &str) -> Result<(), Failure> {
        self.show(&List { list, more })?;
        if more {
            self.remark_cut(remedy);
        }
        Ok(())
    }

    /// Says that a list is cut, where people see it even if the result goes to another program.
    pub(crate) fn remark_cut(&mut self, remedy: &str) {
        self.remark(&format!("the list is cut: {remedy}"));
    }

    /// Writes one line and flushes it immediately, for streams.
    pub(crate) fn line(&mut self, text: &str) -> Result<(), Failure> {
        self.write(text)?;
        Ok(self.out.flush()?)
    }

    /// Writes binary data and flushes it immediately.
    pub(crate) fn bytes(&mut self, data: &[u8]) -> Result<(), Failure> {
        self.out.write_all(data)?;
        Ok(self.out.flush()?)
    }

    /// Writes text as it is, with exactly one line end.
    pub(crate) fn write(&mut self, text: &str) -> Result<(), Failure> {
        Ok(writeln!(self.out, "{}", text.trim_end_matches('\n'))?)
    }

    /// Writes a message to the user on standard error. It is not part of the result.
    pub(crate) fn remark(&mut self, text: &str) {
        // A message that cannot be written must not prevent the result from being written.
        let _ = writeln!(self.err, "{}", escape::one_line(text));
    }
}

pub(crate) fn json<T: Serialize + ?Sized>(
    value: &T,
    write: impl Fn(&T) -> serde_json::Result<String>,
) -> Result<String, Failure> {
    let text = write(value).map_err(std::io::Error::other)?;
    Ok(escape::json(&text).into_owned())
}

pub(crate) fn yaml<T: Serialize + ?Sized>(value: &T) -> Result<String, Failure> {
    let text = serde_norway::to_string(value).map_err(std::io::Error::other)?;
    if escape::lines(&text) == text {
        return Ok(text);
    }
    // The YAML writer escapes control characters itself, but not the characters that hide or reorder text. These are written out in
    // the values, since within its quotes `\u{202e}` would be no valid YAML.
    let mut value = serde_norway::to_value(value).map_err(std::io::Error::other)?;
    escape_texts(&mut value);
    Ok(escape::lines(&serde_norway::to_string(&value).map_err(std::io::Error::other)?))
}

fn escape_texts(value: &mut serde_norway::Value) {
    match value {
        serde_norway::Value::String(text) => *text = escape::lines(text),
        serde_norway::Value::Sequence(values) => values.iter_mut().for_each(escape_texts),
        serde_norway::Value::Mapping(fields) => fields.values_mut().for_each(escape_texts),
        _ => {}
    }
}

/// Formats rows as columns without borders, so that `awk` and `cut` work on them. Every cell is escaped. On a terminal, the table
/// is no wider than that.
pub fn table<const N: usize>(header: [&str; N], rows: impl IntoIterator<Item = [String; N]>) -> String {
    Columns::default().part(header, rows)
}

/// Formats `name  value` lines with aligned values. Pairs with an empty value are left out.
pub(crate) fn pairs(pairs: &[(&str, String)]) -> String {
    let width = pairs.iter().map(|(name, _)| name.len()).max().unwrap_or(0);
    pairs
        .iter()
        .filter(|(_, value)| !value.is_empty())
        .map(|(name, value)| format!("{name:width$}  {}", escape::one_line(value)))
        .collect::<Vec<_>>()
        .join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn table_columns_are_aligned_and_escaped() {
        let rows = [
            ["10.0.0.1".into(), "block".into()],
            ["2001:db8::1".into(), "\u{1b}[31m".into()],
            ["x".into(), String::new()],
        ];
        assert_eq!(
            table(["TARGET", "VERB"], rows),
            "TARGET       VERB\n10.0.0.1     block\n2001:db8::1  \\u{1b}[31m\nx            -"
        );
        assert_eq!(table(["A"], []), "(none)");
    }

    #[test]
    fn a_narrow_terminal_loses_details_first_and_never_the_first_column() {
        let fitted = |width| {
            let header = ["TARGET", "BYTES", "ORIGIN", "STATE", "REASON"];
            let row = ["2001:db8:1:2::/64", "1200", "detector", "enforced", &"界".repeat(30)];
            Columns::default()
                .fitted([header, row].map(|line| line.map(str::to_owned).into()).into(), Some(width))
        };
        assert_eq!(fitted(106).lines().count(), 2, "{}", fitted(106));
        let reason = "界".repeat(17);
        assert_eq!(
            fitted(74),
            format!(
                "TARGET             ORIGIN    STATE     REASON\n2001:db8:1:2::/64  detector  enforced  {reason}…\n(--wide shows all)"
            )
        );
        assert!(fitted(20).contains("\n2001:db8:1:2::/64  enforced  界界界…\n"), "{}", fitted(20));
    }

    #[test]
    fn pairs_are_aligned_and_skip_empty_values() {
        assert_eq!(
            pairs(&[("id", "1".into()), ("reason", "a\nb".into()), ("x", String::new())]),
            "id      1\nreason  a\\nb"
        );
    }
}
