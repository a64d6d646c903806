//! Translates `datepattern`. fail2ban cuts the date out of a line before it applies a filter.

use super::{
    parse::parse,
    tree::{Group, Node},
    write::{Definitions, plain},
};
use crate::settings::lines;
use anyhow::{Context as _, Result, ensure};

const LINE_START: &str = "{^LN-BEG}";
const EPOCH: &str = r"\d{10,11}\b(?:\.\d{3,6})?";
const LONG_EPOCH: &str = r"\d{10,11}(?:\d{3}(?:\.\d{1,6}|\d{3})?)?";
const TAI64N: &str = r"@[\da-f]{24}";

/// The dates that are recognised anywhere without a `datepattern`: year first, month's name first, day first, and others.
const USUAL: [&str; 5] = [
    r"20\d\d(?:[-/.]%m[-/.]%d(?:T| {1,2})%T|\d{4}(?:T| {1,2})\d{6})(?:[,.]%f)?(?: *%z)?",
    r"(?:%a )?%b %d(?:  ?%T(?:\.%f)?(?: 20\d\d)?| %Y  ?%T(?:\.%f)?|, %Y %T %p)",
    r"%d[-/](?:%m[-/](?:20)?%y  ?%T|%b[-/]%Y[: ]?%T(?:\.%f)?(?: %z)?)",
    r"%m(?:/%d/%Y:%T|-%d-%Y  ?%T(?:\.%f)?)",
    r"\d{6} {1,2}%T",
];

/// Returns patterns that store the text around the date in `jail_before` and `jail_after`. The first match counts.
pub(crate) fn date_patterns(setting: &str, definitions: &mut Definitions) -> Result<Vec<String>> {
    let usual = format!("(?:{})", USUAL.join("|"));
    let leading = [
        format!(
            r"{LINE_START}(?:{usual}|{EPOCH}|%T|{TAI64N}|(?:%Z|%z) (?:%a )?%b %d %T(?:\.%f)?(?: 20\d\d)?)"
        ),
        "^(?:<%m/%d/%y@%T>|%b-%d-%y %T)".to_owned(),
    ];
    let audit = format!(r"audit\(({EPOCH}):\d+\)");
    let mut formats = Vec::new();
    for line in lines(if setting.trim().is_empty() { "{DEFAULT}" } else { setting }).map(str::trim) {
        match line.to_uppercase().trim_start_matches(LINE_START).trim_start_matches('^') {
            "" => formats.extend(leading.clone()),
            "{DEFAULT}" => formats.extend(leading.iter().chain([&usual, &audit]).cloned()),
            "{NONE}" => formats.push("{UNB}^".to_owned()),
            "EPOCH" => formats.extend([format!("{LINE_START}{EPOCH}"), audit.clone()]),
            "LEPOCH" => formats.push(format!("{LINE_START}{LONG_EPOCH}")),
            "TAI64N" => formats.push(format!("{LINE_START}{TAI64N}")),
            _ => formats.push(
                line.replace("{DATE}", &usual).replace("{EPOCH}", EPOCH).replace("{LEPOCH}", LONG_EPOCH),
            ),
        }
    }
    formats.iter().map(|format| translate(format, definitions)).collect()
}

fn translate(format: &str, definitions: &mut Definitions) -> Result<String> {
    let bare = format.trim_start_matches("{UNB}").trim_start_matches(LINE_START);
    let is_bounded = !format.starts_with("{UNB}");
    let start = match () {
        () if format.starts_with(LINE_START) => r"\W{0,2}",
        () if bare.starts_with('^') => "",
        () if is_bounded && bare.starts_with(|c: char| c.is_alphanumeric() || "%(".contains(c)) => r".*?\b",
        () => ".*?",
    };
    let end = if is_bounded && !bare.ends_with("**") { r"(?:\b|\W|$)" } else { "" };
    let mut branches =
        parse(&without_directives(bare.trim_start_matches("**").trim_end_matches("**"))?, false)?;
    let nodes = if branches.len() == 1 { branches.remove(0) } else { vec![Node::group(branches)] };
    // If the format has a group, only that is cut out.
    let is_cut = |node: &Node| matches!(node, Node::Group(Group::Capture { name, .. }, _) if name.is_empty());
    let (before, date, after) = match nodes.iter().position(|node| node.find(&is_cut).is_some()) {
        Some(place) => {
            let (before, rest) = nodes.split_at(place);
            let (date, after) = rest.split_at(1);
            ensure!(date.iter().all(is_cut), "its first group is optional, or within another");
            (plain(before, true), plain(date, true), plain(after, true))
        }
        None => (String::new(), plain(&nodes, true), String::new()),
    };
    let before = definitions.capture(&format!("{start}{before}"), "before");
    Ok(format!("^{before}{date}{}", definitions.capture(&format!("{after}{end}.*"), "after")))
}

/// Replaces the directives of strptime(3) by regular expressions.
fn without_directives(format: &str) -> Result<String> {
    let (mut text, mut rest) = (String::new(), format);
    while let Some((before, after)) = rest.split_once('%') {
        let mut after = after.trim_start_matches("Ex").chars();
        let meaning = match after.next().context("it ends with `%`")? {
            'Y' => r"\d{4}",
            'y' => r"\d\d",
            'm' | 'I' => "1[0-2]|0?[1-9]",
            'd' => r"3[01]|[12]\d|[ 0]?[1-9]",
            'H' => r"[0-2]?\d",
            'k' | 'l' => r" ?[0-2]?\d",
            'M' | 'S' => r"[0-6]?\d",
            'T' => r"[0-2]?\d:[0-5]?\d:[0-6]?\d",
            'f' => r"\d{1,6}",
            'j' => r"\d{1,3}",
            'a' => "(?i)mon|tue|wed|thu|fri|sat|sun",
            'b' => "(?i)jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec",
            'A' | 'B' => "[A-Za-z]{3,9}",
            'p' => "(?i)[ap]m",
            'z' => r"[-+][01]\d(?::?\d\d)?|GMT|UTC|Z",
            'Z' => "[A-Z]{3,5}|Z",
            '%' => "%",
            other => anyhow::bail!("`%{other}` is not supported"),
        };
        text.extend([before, "(?:", meaning, ")"]);
        rest = after.as_str();
    }
    Ok(text + rest)
}
