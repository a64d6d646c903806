//! Reads text lists: one address, prefix or range per line, and what known lists write in addition.

use super::{
    List, ListError, MAX_ENTRIES, MAX_LINE,
    decode::{lines, trim_invisible},
    durations, range,
};
use std::net::IpAddr;

/// Reads the sources of each line. Text after `#` or `;` is a comment.
pub(super) fn read(text: &str) -> Result<List, ListError> {
    let mut list = List::default();
    for (number, line) in lines(text) {
        if let Some(sources) = several_sources(trim_invisible(line)) {
            for source in sources {
                range::add(&mut list, number, source, None, None)?;
            }
            continue;
        }
        if line.len() > MAX_LINE {
            list.reject(number, line, format!("longer than {MAX_LINE} bytes"));
            continue;
        }
        let line = trim_invisible(line);
        // Most lines of long lists need no closer look.
        if is_plain(line) {
            list.add(number, line, None, None)?;
            continue;
        }
        let entry = without_marker(line);
        if is_record(entry) {
            list.reject(
                number,
                line,
                "several columns: name them in the first line, like address;duration;reason",
            );
            continue;
        }
        let content = without_comment(entry);
        if content.is_empty() {
            continue;
        }
        match source(content) {
            Ok(source) => range::add(&mut list, number, &source, None, None)?,
            Err(why) => list.reject(number, line, why),
        }
    }
    Ok(list)
}

/// Returns whether a text begins like the output of `fail2ban-client banned`, or of `get JAIL banned`.
pub(super) fn is_python_list(text: &str) -> bool {
    let first_value = text.strip_prefix("[{'").and_then(|rest| rest.split_once("': "));
    text.starts_with("['") || first_value.is_some_and(|(_, value)| value.starts_with('['))
}

/// Returns the sources of a line that is a list by itself.
fn several_sources(line: &str) -> Option<Vec<&str>> {
    if is_plain(line) {
        return None;
    }
    if is_python_list(line) && line.ends_with(']') {
        // The names of jails are outside of the innermost brackets.
        let lists = line.split('[').filter_map(|rest| Some(rest.split_once(']')?.0));
        return Some(
            lists.flat_map(|list| list.split('\'').skip(1).step_by(2)).take(MAX_ENTRIES + 1).collect(),
        );
    }
    let words = without_comment(line).split([' ', '\t', ',']).filter(|word| !word.is_empty());
    let words: Vec<&str> = words.take(MAX_ENTRIES + 1).collect();
    let is_source = |word: &&str| {
        let address = word.split('/').next().unwrap_or_default();
        is_plain(word) && address.parse::<IpAddr>().is_ok() && !is_mask(word)
    };
    // These may be the ends of a range.
    let is_ambiguous =
        matches!(words.as_slice(), [first, last] if first.ends_with(".0") && last.ends_with(".255"));
    (words.len() > 1 && !is_ambiguous && words.iter().all(is_source)).then_some(words)
}

/// Returns whether a line is a single address or prefix in the form that the coordinator reads.
fn is_plain(line: &str) -> bool {
    let (address, length) = line.split_once('/').unwrap_or((line, ""));
    let consists_of =
        |separator: u8| address.bytes().all(|byte| byte.is_ascii_hexdigit() || byte == separator);
    !address.is_empty()
        && (consists_of(b'.') || consists_of(b':'))
        && length.bytes().all(|byte| byte.is_ascii_digit())
}

/// Removes what lists have before an entry: a bullet, its number, or the count that `uniq -c` prints.
fn without_marker(line: &str) -> &str {
    let Some((marker, rest)) = line.split_once(char::is_whitespace) else { return line };
    let rest = rest.trim_start();
    let number = marker.strip_suffix(['.', ')']).unwrap_or(marker);
    let is_number = !number.is_empty() && number.bytes().all(|byte| byte.is_ascii_digit());
    let is_marker = matches!(marker, "-" | "*" | "+" | "•" | "·" | "–" | "—")
        || is_number && rest.split_whitespace().next().is_some_and(range::is_source);
    if is_marker { rest } else { line }
}

/// Removes a comment. In a URL, `//` begins none.
fn without_comment(line: &str) -> &str {
    let line = line.split(['#', ';']).next().unwrap_or_default();
    let is_scheme = |text: &str| {
        text.strip_suffix(':').is_some_and(|scheme| scheme.ends_with(|c: char| c.is_ascii_alphabetic()))
            && !text.contains("::")
    };
    match line.split_once("//") {
        Some((before, _)) if !is_scheme(before) => trim_invisible(before),
        _ => trim_invisible(line),
    }
}

/// Returns whether `;` separates cells in this line instead of beginning a comment: a duration or another `;`
/// follows it.
fn is_record(line: &str) -> bool {
    let Some((first, rest)) = line.split_once(';') else { return false };
    let next = rest.split(';').next().unwrap_or_default();
    !first.ends_with(char::is_whitespace)
        && range::is_source(first)
        && (rest.contains(';') || durations::parse_duration(next, 1).is_some())
}

/// Extracts the source from a line, without the numbers and dates that many lists have after it.
fn source(content: &str) -> Result<String, String> {
    if range::is_source(content) && !content.contains(char::is_whitespace) {
        return Ok(content.to_owned());
    }
    let words: Vec<&str> =
        content.split([' ', '\t', ',', '|', '\u{a0}']).filter(|word| !word.is_empty()).collect();
    let address = |place: usize| words.get(place).and_then(|word| word.parse::<IpAddr>().ok());
    match words.as_slice() {
        // The coordinator says what is wrong with a single word of unknown form.
        [only] => Ok((*only).to_owned()),
        [first, "-" | "–" | "—" | "to", last] if range::is_source(first) => Ok(format!("{first}-{last}")),
        [first, last] if range::is_source(first) && (first.ends_with('-') || last.starts_with('-')) => {
            Ok(format!("{first}{last}"))
        }
        [first, mask] if is_mask(mask) && address(0).is_some() => Ok(format!("{first}/{mask}")),
        // Start, end and prefix length, as in the lists of DShield.
        [first, last, length, ..] if range::is_prefix(first, last, length) => Ok(format!("{first}-{last}")),
        [_, ..] if address(0).is_some() && address(1).is_some() => {
            Err("several addresses: write one per line, or a range like 203.0.113.10-203.0.113.20".to_owned())
        }
        [first, rest @ ..] if range::is_source(first) && rest.iter().all(|word| is_figure(word)) => {
            Ok((*first).to_owned())
        }
        [first, ..] if range::is_source(first) => {
            Err("text after the address: begin it with #, or name the columns in the first line".to_owned())
        }
        words if words.iter().any(|word| range::is_source(word)) => {
            Err("text before the address: remove it, or name the columns in the first line".to_owned())
        }
        _ => {
            Err("it does not begin with an address; if this is no text list, choose another --format"
                .to_owned())
        }
    }
}

fn is_mask(word: &str) -> bool {
    let mask = word.parse::<std::net::Ipv4Addr>().map(std::net::Ipv4Addr::to_bits);
    mask.is_ok_and(|mask| mask != 0 && mask.leading_ones() + mask.trailing_zeros() == 32)
}

/// Returns whether a word is a number, a date or a time, which says nothing about the source itself.
fn is_figure(word: &str) -> bool {
    word.starts_with(|c: char| c.is_ascii_digit())
        && word.chars().all(|c| c.is_ascii_digit() || matches!(c, '.' | ':' | '-' | '/' | '+' | 'T' | 'Z'))
        && !range::is_source(word)
}
