//! Reads the output of `ipset save`, such as `add NAME 192.0.2.1 timeout 300 comment "why"`, and that of `ipset
//! list`, where only the part after the name is printed.

use super::set_exceptions::{EXCEPTION, check_name};
use crate::{
    UnreadableList,
    lists::{
        FOREVER, List,
        decode::{lines, trim_invisible},
    },
    reader::Purpose,
    unreadable::MAX_LINE,
};
use std::collections::BTreeMap;

pub(super) fn read(text: &str, purpose: Purpose) -> Result<List, UnreadableList> {
    let mut list = List::default();
    // The timeouts of the sets whose elements can expire, by name.
    let mut timeouts: BTreeMap<&str, u64> = BTreeMap::new();
    let (mut listed_set, mut is_listing, mut is_known) = ("", false, false);
    for (number, line) in lines(text).map(|(number, line)| (number, without_program(trim_invisible(line)))) {
        let (first, rest) = line.split_once(char::is_whitespace).unwrap_or((line, ""));
        let (set, element) = match first {
            "" => continue,
            _ if line.starts_with('#') || line.len() > MAX_LINE => {
                if line.len() > MAX_LINE {
                    list.reject(number, line, format!("longer than {MAX_LINE} bytes"));
                }
                continue;
            }
            "create" | "-N" | "Header:" => {
                let words: Vec<&str> = rest.split_whitespace().collect();
                let name =
                    if first == "Header:" { listed_set } else { words.first().copied().unwrap_or_default() };
                if let Some(timeout) = word_after(&words, "timeout").and_then(parse_timeout) {
                    timeouts.insert(name, timeout);
                }
                is_known = true;
                continue;
            }
            "add" | "-A" => rest
                .split_once(char::is_whitespace)
                .map_or((rest, ""), |(set, element)| (set, element.trim())),
            "Name:" => {
                (listed_set, is_listing, is_known) = (rest.trim(), false, true);
                continue;
            }
            "Members:" => {
                is_listing = true;
                continue;
            }
            _ if is_listing => (listed_set, line),
            // These commands change whole sets. Only elements count.
            "flush" | "destroy" | "swap" | "rename" | "COMMIT" | "-F" | "-X" => continue,
            _ if line.contains(": ") && is_known => continue,
            _ => {
                list.reject(number, line, "not a line of `ipset save`");
                continue;
            }
        };
        is_known = true;
        let first = list.entries.len();
        add_element(&mut list, number, element, timeouts.get(set).copied())?;
        check_name(&mut list, first, set, purpose);
    }
    if is_known { Ok(list) } else { Err(UnreadableList::FormatMismatch("ipset set")) }
}

/// Removes the name of the program, which scripts have before each command, and the options after it.
fn without_program(line: &str) -> &str {
    let Some(command) = line.strip_prefix("sudo ").unwrap_or(line).strip_prefix("ipset ") else {
        return line;
    };
    let mut command = command.trim_start();
    let options = ["-exist ", "-! ", "-quiet ", "-q "];
    while let Some(rest) = options.iter().find_map(|option| command.strip_prefix(option)) {
        command = rest.trim_start();
    }
    command
}

/// Splits an element at its comment: returns the other words, and the text of the comment.
fn split_comment(element: &str) -> (Vec<&str>, Option<&str>) {
    let (before, comment, after) = match element.split_once(" comment \"") {
        Some((before, rest)) => {
            let (comment, after) = rest.split_once('"').unwrap_or((rest, ""));
            (before, Some(comment), after)
        }
        None => (element, None, ""),
    };
    (before.split_whitespace().chain(after.split_whitespace()).collect(), comment)
}

/// Returns the word after `name`.
fn word_after<'a>(words: &[&'a str], name: &str) -> Option<&'a str> {
    let place = words.iter().position(|word| *word == name)?;
    words.get(place + 1).copied()
}

/// Parses a timeout in seconds. 0 means that the element does not expire.
fn parse_timeout(text: &str) -> Option<u64> {
    text.parse::<u64>().ok().map(|seconds| if seconds == 0 { FOREVER } else { seconds })
}

/// Adds one element. `default` is the timeout of its set, if elements of that set can expire.
fn add_element(
    list: &mut List,
    number: u32,
    element: &str,
    default: Option<u64>,
) -> Result<(), UnreadableList> {
    let (words, comment) = split_comment(element);
    let Some((source, options)) = words.split_first() else {
        list.reject(number, "", "`add` without a set or an element");
        return Ok(());
    };
    let own = word_after(options, "timeout");
    let ttl = own.map_or(default, parse_timeout);
    let why = if source.contains(',') {
        "an element with a port, a protocol or an interface cannot be blocked as a source"
    } else if options.contains(&"nomatch") {
        EXCEPTION
    } else if own.is_some() && ttl.is_none() {
        "the timeout is not a number of seconds"
    } else {
        return list.push(number, source, ttl, comment);
    };
    list.reject(number, source, why);
    Ok(())
}
