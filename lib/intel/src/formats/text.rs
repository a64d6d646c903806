//! Reads lists with an entry on each line: plain ones, netsets, hosts files, rules of ad blockers, and Suricata's `iprep`.

use super::{
    fields::{Mark, Role},
    line::{self, words},
};
use crate::{
    Indicator, UnreadableList,
    lists::{
        decode::{lines, trim_invisible},
        range,
    },
    reader::{Details, Omission, Purpose, Reader},
    unreadable::MAX_LINE,
    value,
};
use netguard_core::{feed::FeedFormat, net::Prefix};

/// The highest score of `iprep`, and its highest category.
const MAX_SCORE: u16 = 127;
const MAX_CATEGORY: u8 = 60;
const MAX_SINKHOLES: usize = 3;
const MAX_TITLE_LINES: usize = 4;

/// Returns whether a trimmed line is a comment, a rule, or the empty row or the sum of a spreadsheet.
pub(super) fn is_comment(line: &str) -> bool {
    ["#", "\"#", ";", "!", "//", "[Adblock", "sep=", "Total,", "Total;", "Total\t"]
        .iter()
        .any(|start| line.starts_with(start))
        || is_blank(line)
}

pub(super) fn is_blank(line: &str) -> bool {
    line.chars().all(|c| ",;|\"-=:\t ".contains(c)) && line != "::"
}

/// Returns the first lines that are no comments.
pub(super) fn sample(head: &str) -> Vec<(u32, &str)> {
    let rows = lines(head).filter(|(_, line)| line.len() <= MAX_LINE && !is_comment(trim_invisible(line)));
    rows.filter(|(_, line)| !is_rule(line)).take(100).collect()
}

pub(super) fn recognise(head: &str) -> FeedFormat {
    let rows = sample(head);
    if rows.iter().filter(|(_, line)| iprep(line).is_some()).count() * 2 > rows.len() {
        FeedFormat::Iprep
    } else if head.contains("hash:net ipset") || head.contains("hash:ip ipset") {
        FeedFormat::Netset
    } else {
        FeedFormat::Text
    }
}

pub(super) fn read(
    reader: &mut Reader,
    text: &str,
    format: FeedFormat,
) -> Result<FeedFormat, UnreadableList> {
    read_below(reader, text, format, title_lines(text))
}

/// Reads the lines after those of a title.
pub(super) fn read_below(
    reader: &mut Reader,
    text: &str,
    format: FeedFormat,
    title: usize,
) -> Result<FeedFormat, UnreadableList> {
    let (mut section, has_sinkholes) = (Details::default(), is_hosts_file(text));
    let exception = Details { omission: Some(Omission::Exception), ..Details::default() };
    for (number, line) in lines(text) {
        reader.check_limits()?;
        reader.context.line = number;
        let line = trim_invisible(line);
        // Most lines of long lists need no closer look.
        if format != FeedFormat::Iprep && line.parse::<Prefix>().is_ok() {
            reader.add(line, &section);
            continue;
        }
        let mark = if line.contains(|c: char| c == '.' || c.is_numeric()) { None } else { Mark::of(line) };
        match line.strip_prefix('!').filter(|rest| !rest.starts_with(' ') && range::is_source(rest)) {
            // The tables of pf negate an entry in this way.
            Some(negated) => reader.add(negated, &exception),
            None if is_comment(line) || number as usize <= title && mark.is_none() => {}
            // `Too Many Requests` has the form of a heading, and can end a list halfway.
            None if reader.context.has_only_networks
                && reader.context.is_list
                && mark.is_none()
                && is_heading(line)
                && !line.ends_with([':', ']']) =>
            {
                reader.unreadable(line, "text among the addresses: begin it with #");
            }
            None if mark.is_some() || is_heading(line) => {
                section.omission = below_heading(line, section.omission, reader.context.purpose);
                reader.skip(line, "a heading, not an address");
            }
            None if format == FeedFormat::Iprep => match iprep(line) {
                Some((network, score)) => {
                    reader.add(network, &Details { confidence: Some(score), ..section.clone() })
                }
                None => reader.unreadable(line, "not address,category,score with a score up to 127"),
            },
            None if is_python_list(line) && line.ends_with(']') => {
                // The names of jails are outside of the innermost brackets.
                let lists = line.split('[').filter_map(|rest| Some(rest.split_once(']')?.0));
                lists
                    .flat_map(|list| list.split('\'').skip(1).step_by(2))
                    .for_each(|it| reader.add(it, &section));
            }
            None if is_rule(line) => match name_of_rule(line) {
                Some((name, is_exception)) => {
                    reader.add(name, if is_exception { &exception } else { &section })
                }
                None => reader.unmatched(line),
            },
            None => line::read(reader, line, has_sinkholes, &section),
        }
    }
    Ok(format)
}

/// Returns whether most lines send a name to one of a few addresses.
pub(super) fn is_hosts_file(text: &str) -> bool {
    let mut rows = sample(text);
    rows.retain(|(_, line)| !["localhost", "ip6-", "broadcasthost"].iter().any(|name| line.contains(name)));
    let pairs = rows
        .iter()
        .filter_map(|(_, line)| line.split_whitespace().next().zip(line.split_whitespace().nth(1)));
    let pairs = pairs.filter(|(address, name)| {
        address.parse::<Prefix>().is_ok() && matches!(Indicator::parse(name), Some(Indicator::Name(_)))
    });
    let mut addresses: Vec<_> = pairs.map(|(address, _)| address).collect();
    addresses.sort_unstable();
    let shared: Vec<_> =
        addresses.chunk_by(|a, b| a == b).map(<[_]>::len).filter(|count| *count > 1).collect();
    shared.len() <= MAX_SINKHOLES && shared.iter().sum::<usize>() * 2 > rows.len()
}

/// Returns why the lines below a heading are not listed. Exceptions go on below subheadings, until a heading accuses again.
pub(super) fn below_heading(whole: &str, above: Option<Omission>, purpose: Purpose) -> Option<Omission> {
    // An addition counts only if it is a mark itself, unlike that of `IOCs (false positives removed)`.
    let mut segments =
        whole.split(" - ").flat_map(|it| it.split(['(', ')'])).filter(|it| !it.trim().is_empty());
    let first = segments.next().unwrap_or(whole);
    let heading = segments.find(|it| Mark::of(it).is_some()).unwrap_or(first);
    let has = |words: &[&str]| words.iter().any(|word| heading.to_lowercase().contains(word));
    let is_short = whole.ends_with(':') || heading.split_whitespace().count() <= 3;
    match purpose {
        Purpose::Allow => {
            Mark::omission(heading, purpose).or(above.filter(|_| !Mark::Harmless.is_in(heading)))
        }
        _ if is_short && (Mark::Harmless.is_in(heading) || has(&["false pos", "not block"])) => {
            Some(Omission::Exception)
        }
        _ if is_short
            && (Mark::Withdrawn.is_in(heading) || Mark::Lifted.is_in(heading) || has(&["reference"])) =>
        {
            Some(Omission::Because("below a heading of victims, references or past entries".to_owned()))
        }
        _ if Mark::Blocked.is_in(heading) || has(&["ioc", "indicator", "attack", "malware", "c2"]) => None,
        _ => above.filter(|it| *it == Omission::Exception),
    }
}

fn is_heading(line: &str) -> bool {
    let is_text =
        line.trim_end_matches(':').chars().all(|c| c.is_ascii_alphanumeric() || " -_&/()[]*".contains(c));
    let has_form = line.contains([' ', '['])
        || line.ends_with(':')
        || Role::of(line).is_some_and(|it| it != Role::Network);
    is_text
        && has_form
        && line.len() < 80
        && line.contains(char::is_alphabetic)
        && !words(line).any(value::is_entry)
}

/// Returns whether a line is the rule of an ad blocker.
fn is_rule(line: &str) -> bool {
    let is_cosmetic = |(sites, rest): (&str, &str)| {
        !sites.contains([' ', '\t', '/'])
            && !range::is_source(sites)
            && rest.trim_start_matches(['@', '?', '$', '%']).starts_with('#')
    };
    let is_path =
        line.strip_prefix(['/', '-', '&']).is_some_and(|rest| rest.starts_with(char::is_alphabetic));
    is_path
        || line.contains("$$") && !line.contains('/')
        || line.starts_with("||")
        || line.starts_with("@@")
        || line.split_once('#').is_some_and(is_cosmetic)
}

/// Returns the name in a rule, and whether it is excepted. A rule lists a name only if it has no condition.
fn name_of_rule(rule: &str) -> Option<(&str, bool)> {
    let (pattern, options) = rule.split_once('$').unwrap_or((rule, ""));
    let is_exception = rule.starts_with("@@") || options == "badfilter";
    let name = pattern.trim_start_matches(['@', '|']).trim_end_matches('|');
    let name = name
        .strip_suffix('^')
        .or(is_exception.then_some(name))
        .filter(|name| Indicator::parse(name).is_some())?;
    (is_exception || matches!(options, "" | "all" | "important" | "document" | "doc"))
        .then_some((name, is_exception))
}

/// Returns whether a text begins like the output of `fail2ban-client banned`, or of `get JAIL banned`.
pub(super) fn is_python_list(text: &str) -> bool {
    let first_value = text.strip_prefix("[{'").and_then(|rest| rest.split_once("': "));
    text.starts_with("['") || first_value.is_some_and(|(_, value)| value.starts_with('['))
}

/// Returns the number of lines of a title, which an empty line separates from the first entry.
fn title_lines(text: &str) -> usize {
    let head = lines(text).map(|(_, line)| trim_invisible(line)).take_while(|line| line.len() <= MAX_LINE);
    let head: Vec<_> = head.take(MAX_TITLE_LINES + 2).collect();
    let first = head.iter().position(|line| words(line).any(value::is_entry));
    head.iter().take(first.unwrap_or(0)).rposition(|line| is_blank(line)).unwrap_or(0)
}

/// Returns the address of `address,category,score`, and the score in percent.
fn iprep(line: &str) -> Option<(&str, u8)> {
    let [network, category, score] = words(line.split('#').next()?).take(4).collect::<Vec<_>>()[..] else {
        return None;
    };
    category.parse::<u8>().ok().filter(|category| *category <= MAX_CATEGORY && range::is_source(network))?;
    let score = score.parse::<u16>().ok().filter(|score| *score <= MAX_SCORE)?;
    Some((network, u8::try_from((score * 100 + MAX_SCORE / 2) / MAX_SCORE).ok()?))
}
