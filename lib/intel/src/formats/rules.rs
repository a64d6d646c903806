//! Reads the addresses in the rules of nginx, Apache and `hosts.deny`, and in Tor's `exit-addresses`.

use super::{document::Done, text::is_comment};
use crate::{
    lists::{
        decode::{lines, trim_invisible},
        range,
    },
    reader::{Details, Omission, Purpose, Reader},
};
use netguard_core::escape::beginning;
use std::{collections::HashSet, mem};

const ENDS: [char; 3] = [';', '{', '}'];
const MAX_DEPTH: usize = 64;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Verb {
    Deny,
    Allow,
    /// The name of the file decides, as with `hosts.allow` and `hosts.deny`.
    List,
}

/// The words with which a rule begins.
const BEGINNINGS: [(&[&str], Verb); 6] = [
    (&["require", "not", "ip"], Verb::Deny),
    (&["require", "ip"], Verb::Allow),
    (&["deny", "from"], Verb::Deny),
    (&["allow", "from"], Verb::Allow),
    (&["deny"], Verb::Deny),
    (&["allow"], Verb::Allow),
];

struct Rule<'a> {
    verb: Verb,
    clients: Vec<&'a str>,
}

/// A block of nginx or a section of Apache, in which a rule that allows everybody can override those that deny.
#[derive(Default)]
struct Section {
    /// `allow all` has come, and the first rule that matches decides.
    has_allowed_all: bool,
    has_allow_from_all: bool,
    /// Without `Order allow,deny`, Apache lets `Allow` win.
    lets_deny_win: bool,
    /// The numbers of the lines with `Deny from`.
    denials: Vec<u32>,
}

/// Returns the rules that deny without effect, by the number of their line and their position in it.
fn overridden_rules(text: &str) -> HashSet<(u32, usize)> {
    let mut overridden = HashSet::new();
    let mut outer = Vec::new();
    let mut section = Section::default();
    for (number, line) in joined_lines(text).chain([(0, "}".to_owned())]) {
        for (position, part) in content(&line).to_ascii_lowercase().split_inclusive(ENDS).enumerate() {
            let statement = part.trim_end_matches(ENDS).trim();
            let is_of_apache = statement.split_whitespace().nth(1) == Some("from");
            match parse(statement).map(|rule| (rule.verb, is_all(&rule.clients))) {
                Some((Verb::Allow, true)) if is_of_apache => section.has_allow_from_all = true,
                Some((Verb::Allow, true)) if !statement.starts_with("require") => {
                    section.has_allowed_all = true
                }
                Some((Verb::Deny, _)) if is_of_apache => section.denials.push(number),
                Some((Verb::Deny | Verb::List, _)) if section.has_allowed_all => {
                    overridden.extend([(number, position)])
                }
                None if statement.starts_with("order") => {
                    section.lets_deny_win = !statement.ends_with("allow")
                }
                _ => {}
            }
            if part.ends_with('}') || statement.starts_with("</") {
                let closed = mem::replace(&mut section, outer.pop().unwrap_or_default());
                if closed.has_allow_from_all && !closed.lets_deny_win {
                    overridden.extend(closed.denials.into_iter().map(|line| (line, 0)));
                }
            } else if (part.ends_with('{') || statement.starts_with('<')) && outer.len() < MAX_DEPTH {
                outer.push(mem::take(&mut section));
            }
        }
    }
    overridden
}

/// Returns whether most of the first lines that have an address are rules.
pub(super) fn recognise(text: &str) -> bool {
    let mut rules = 0;
    let mut others = 0;
    for (_, line) in joined_lines(beginning(text, super::MAX_INSPECTED)).take(2_000) {
        let line = content(&line);
        if statements(line)
            .filter_map(parse)
            .any(|rule| rule.clients.iter().any(|client| range::is_source(&completed(client))))
        {
            rules += 1;
        } else if super::line::words(line).any(range::is_source) && !line.ends_with(';') {
            others += 1;
        }
    }
    let is_other_document =
        trim_invisible(text).starts_with(['{', '[']) || beginning(text, 200).to_lowercase().contains("<html");
    rules > 0 && rules >= others && !is_other_document
}

pub(super) fn read(reader: &mut Reader, text: &str) -> Done {
    let denies = |line| {
        statements(content(line))
            .filter_map(parse)
            .any(|rule| rule.verb != Verb::Allow && !is_all(&rule.clients))
    };
    let lists_allowed = reader.context.purpose == Purpose::Allow
        || reader.context.has_only_networks && !text.lines().any(denies);
    let overridden = overridden_rules(text);
    let mut is_negated = false;
    for (number, line) in joined_lines(text) {
        reader.check_limits()?;
        reader.context.line = number;
        let whole = content(&line);
        match whole.to_ascii_lowercase().as_str() {
            "<requirenone>" => is_negated = true,
            "</requirenone>" => is_negated = false,
            _ => {}
        }
        for (position, statement) in statements(whole).enumerate() {
            match parse(statement) {
                Some(_) if overridden.contains(&(number, position)) => {
                    reader.skip(statement, "without effect, since a rule that allows everybody overrides it")
                }
                Some(rule) => {
                    let is_allowed = (rule.verb == Verb::Allow) != is_negated;
                    add(reader, &rule.clients, rule.verb == Verb::List || is_allowed == lists_allowed);
                }
                None if super::line::words(statement).any(range::is_source) => {
                    reader.unreadable(statement, "not a rule that denies or allows an address")
                }
                None => {}
            }
        }
    }
    Ok(())
}

/// Iterates over the lines with their numbers. One that ends with a backslash, or with a word of nginx, includes the next.
fn joined_lines(text: &str) -> impl Iterator<Item = (u32, String)> {
    let mut rest = lines(text);
    std::iter::from_fn(move || {
        let (number, mut line) = rest.next()?;
        let mut whole = String::new();
        loop {
            line = trim_invisible(line);
            whole.extend([line.trim_end_matches('\\'), " "]);
            let is_open_rule = matches!(statements(content(line)).last(), Some("allow" | "deny"));
            let goes_on = line.ends_with('\\')
                || is_open_rule && rest.clone().next().is_some_and(|(_, next)| next.contains(';'));
            let Some((_, next)) = goes_on.then(|| rest.next()).flatten() else {
                return Some((number, whole));
            };
            line = next;
        }
    })
}

fn add(reader: &mut Reader, clients: &[&str], mut is_listed: bool) {
    for client in clients {
        if client.eq_ignore_ascii_case("except") {
            is_listed = false;
        } else if !is_all(&[client]) {
            let omission = (!is_listed).then_some(Omission::Exception);
            reader.add(&completed(client), &Details { omission, ..Details::default() });
        } else if is_listed {
            reader.skip(client, "a rule for everybody: use an access rule with `only`");
        }
    }
}

fn is_all(clients: &[&str]) -> bool {
    matches!(clients, [only] if only.eq_ignore_ascii_case("all") || only.ends_with("/0"))
}

fn content(line: &str) -> &str {
    let line = trim_invisible(line);
    if is_comment(line) { "" } else { trim_invisible(line.split('#').next().unwrap_or(line)) }
}

fn statements(line: &str) -> impl Iterator<Item = &str> {
    line.split(ENDS).map(str::trim)
}

fn parse(statement: &str) -> Option<Rule<'_>> {
    let words: Vec<&str> = statement.split_whitespace().collect();
    if let [name, address, ..] = words[..]
        && name.eq_ignore_ascii_case("ExitAddress")
    {
        return Some(Rule { verb: Verb::List, clients: vec![address] });
    }
    for (start, verb) in BEGINNINGS {
        let Some((own, clients)) = words.split_at_checked(start.len()) else { continue };
        // A word of nginx has one address. The rules of routers and of ufw also name the destination.
        let is_plain = (start.len() > 1 || clients.len() == 1) && !clients.contains(&"to");
        if is_plain && own.iter().zip(start).all(|(own, word)| own.eq_ignore_ascii_case(word)) {
            return Some(Rule { verb, clients: clients.to_vec() });
        }
    }
    parse_hosts_access(statement)
}

/// Parses `daemons : clients : options`, see hosts_access(5).
fn parse_hosts_access(statement: &str) -> Option<Rule<'_>> {
    let mut is_in_brackets = false;
    let mut fields = statement.split(|sign| {
        is_in_brackets = sign == '[' || is_in_brackets && sign != ']';
        sign == ':' && !is_in_brackets
    });
    let items = |field| str::split(field, [' ', '\t', ',']).filter(|item| !item.is_empty());
    // `Error: 203.0.113.7` and `victim: 203.0.113.7` have the same form, so a daemon has to be known.
    let is_daemon = |name: &str| {
        let name = name.to_ascii_lowercase();
        name == "all"
            || [
                "ssh", "ftp", "telnet", "sendmail", "imap", "pop", "rpc", "portmap", "mountd", "mysqld",
                "slapd", "snmpd",
            ]
            .iter()
            .any(|known| name.contains(known))
    };
    if !items(fields.next()?).any(is_daemon) {
        return None;
    }
    let clients = items(fields.next()?).collect();
    let verb = match fields.last().map(|option| option.trim().to_ascii_lowercase()).as_deref() {
        Some("allow") => Verb::Allow,
        Some("deny") => Verb::Deny,
        _ => Verb::List,
    };
    Some(Rule { verb, clients })
}

/// Returns `198.51.100.` and `198.51` as prefixes, and an IPv6 address without its brackets.
fn completed(client: &str) -> String {
    let client = client.replace(['[', ']', '"', '\''], "");
    let start = client.trim_end_matches('.');
    let bytes = start.split('.').count();
    if bytes < 4 && client.contains('.') && start.split('.').all(|byte| byte.parse::<u8>().is_ok()) {
        return format!("{start}{}/{}", ".0".repeat(4 - bytes), 8 * bytes);
    }
    client
}
