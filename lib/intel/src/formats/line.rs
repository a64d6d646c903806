//! Reads one line of a list without columns.

use super::fields::Mark;
use crate::{
    Indicator,
    lists::{durations::parse_duration, range},
    reader::{Details, Reader},
    unreadable::{LONG_LINE, MAX_LINE},
    value::{self, Value},
};

/// The addresses to which hosts files send bad names.
pub(super) const SINKS: [&str; 4] = ["0.0.0.0", "127.0.0.1", "::", "::1"];

pub(super) fn words(text: &str) -> impl Iterator<Item = &str> + Clone {
    text.split([' ', '\t', ',', ';', '|', '"']).filter(|word| !word.is_empty())
}

/// Adds the entries with which a line begins. In a hosts file, these are the names after the address.
pub(super) fn read(reader: &mut Reader, line: &str, is_hosts_file: bool, details: &Details) {
    let entry = without_marker(line);
    let content = without_comment(entry);
    if reader.is_strict() && has_cells(entry) {
        return reader
            .unreadable(line, "several columns: name them in the first line, like address;duration;reason");
    }
    let is_address = |word| range::is_source(word) && !range::is_mask(word) && !word.ends_with('-');
    let is_name =
        |word: &str| word.len() <= MAX_LINE && matches!(Indicator::parse(word), Some(Indicator::Name(_)));
    let first_words: Vec<_> = words(content).take(MAX_LINE).collect();
    let (text, rest) = match first_words[..] {
        [address, name, ..] if is_local(address, &name.to_ascii_lowercase()) => return,
        [from, to] if from.ends_with(".0") && to.ends_with(".255") && !range::is_mask(to) => {
            return reader.unreadable(line, SEVERAL);
        }
        [_, _, ..] if words(content).all(is_address) || words(content).all(is_name) => {
            return words(content).for_each(|word| reader.add(word, details));
        }
        _ if line.len() > MAX_LINE => return reader.unreadable(line, LONG_LINE),
        // A URL may contain any separator.
        [start, ..] if matches!(value::parse(start), Value::One(Indicator::Url(_))) => {
            return reader
                .add(entry.split_whitespace().next().unwrap_or(start).trim_end_matches([',', ';']), details);
        }
        [only] => return reader.add(only, details),
        [address, name, ..]
            if (SINKS.contains(&address) || is_hosts_file && is_address(address))
                && value::is_entry(name) =>
        {
            return words(content).skip(1).for_each(|name| reader.add(name, details));
        }
        [from, "-" | "–" | "—" | ".." | "to" | "bis", to, ref rest @ ..]
            if range::is_source(to) || rest.is_empty() && to.parse::<u8>().is_ok() =>
        {
            (format!("{from}-{to}"), rest)
        }
        [from, to] if range::is_source(from) && (from.ends_with('-') || to.starts_with('-')) => {
            (format!("{from}{to}"), &[][..])
        }
        // Start, end and prefix length, as in the lists of DShield.
        [from, to, length, ..] if range::is_prefix(from, to, length) => (format!("{from}/{length}"), &[][..]),
        [network, mask, ref rest @ ..] | [network, "mask" | "netmask", mask, ref rest @ ..]
            if range::is_mask(mask) =>
        {
            (format!("{network}/{mask}"), rest)
        }
        [network, length, ref rest @ ..]
            if is_address(network)
                && length.starts_with('/')
                && length.trim_start_matches('/').parse::<u8>().is_ok() =>
        {
            (format!("{network}{length}"), rest)
        }
        [first, second, ..] if is_address(first) && is_address(second) => {
            return reader.unreadable(line, SEVERAL);
        }
        [first, ref rest @ ..] if value::is_entry(first) => (first.to_owned(), rest),
        _ if words(content).any(range::is_source) => {
            return reader.unreadable(
                line,
                "text before the address: remove it, or name the columns in the first line",
            );
        }
        _ => return reader.unreadable(line, "it does not begin with an address or a name"),
    };
    let purpose = reader.context.purpose;
    match rest.iter().chain([&&*rest.concat()]).find_map(|word| Mark::omission(word, purpose)) {
        None if (reader.is_strict() || reader.context.has_only_networks)
            && !rest.iter().all(|word| is_figure(word)) =>
        {
            reader.unreadable(
                line,
                "text after the address: begin it with #, or name the columns in the first line",
            );
        }
        None => reader.add(&text, details),
        omission => reader.add(&text, &Details { omission, ..Details::default() }),
    }
    for _ in rest.iter().filter(|word| value::begins_with_indicator(word)) {
        reader.context.pass_over("after the entry of a line");
    }
}

const SEVERAL: &str = "several addresses: write one per line, or a range like 203.0.113.10-203.0.113.20";

/// Removes what lists have before an entry: a bullet, its number, or the count that `uniq -c` prints.
fn without_marker(line: &str) -> &str {
    let is_marker = |word: &str| {
        word.chars().all(|c| "-*+•·–—".contains(c))
            || word.trim_end_matches(['.', ')']).parse::<u32>().is_ok()
    };
    line.split_once(char::is_whitespace)
        .filter(|(word, _)| is_marker(word))
        .map_or(line, |(_, rest)| rest.trim_start())
}

/// Removes a comment. A `;` directly after a word separates it from the next.
fn without_comment(line: &str) -> &str {
    let line = ["#", " ;", "\t;", " //", "\t//"]
        .iter()
        .fold(line, |line, start| line.split(start).next().unwrap_or(line));
    let is_note = |(_, note): &(&str, &str)| {
        !value::begins_with_indicator(note) && words(note).all(|it| Mark::of(it).is_none())
    };
    line.split_once(';').filter(is_note).map_or(line, |(entry, _)| entry)
}

/// Returns whether `;` separates cells in this line: a duration or another `;` follows it.
fn has_cells(line: &str) -> bool {
    line.split_once(';').is_some_and(|(first, rest)| {
        !first.ends_with(char::is_whitespace)
            && range::is_source(first)
            && !words(rest).all(range::is_source)
            && (rest.contains(';') || parse_duration(rest, 1).is_some())
    })
}

/// Returns whether a word is a number, a date or a time, which says nothing about the source itself.
fn is_figure(word: &str) -> bool {
    word.starts_with(|c: char| c.is_ascii_digit())
        && word.chars().all(|c| c.is_ascii_digit() || matches!(c, '.' | ':' | '-' | '/' | '+' | 'T' | 'Z'))
        && !range::is_source(word)
}

/// Returns whether every hosts file has this line.
fn is_local(address: &str, name: &str) -> bool {
    let is_usual =
        matches!(name, "localhost" | "localhost.localdomain" | "local" | "broadcasthost" | "0.0.0.0");
    (is_usual || name.starts_with("ip6-") && !name.contains('.'))
        && (SINKS.contains(&address)
            || ["255.", "fe80:", "fe00:", "ff0"].iter().any(|start| address.starts_with(start)))
}
