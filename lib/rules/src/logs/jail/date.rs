//! Compiles `datepattern`. fail2ban cuts the date out of a line before it applies a filter.

use super::{dialect::rewrite, pattern::Pattern};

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

/// Returns patterns whose first group is the date. The first match counts.
pub(super) fn date_patterns(setting: &[String]) -> Result<Vec<Pattern>, String> {
    let usual = format!("(?:{})", USUAL.join("|"));
    let leading = [
        format!(
            r"{LINE_START}(?:{usual}|{EPOCH}|%T|{TAI64N}|(?:%Z|%z) (?:%a )?%b %d %T(?:\.%f)?(?: 20\d\d)?)"
        ),
        "^(?:<%m/%d/%y@%T>|%b-%d-%y %T)".to_owned(),
    ];
    let audit = format!(r"audit\(({EPOCH}):\d+\)");
    let mut formats = Vec::new();
    for line in setting.iter().map(|line| line.trim()).chain(setting.is_empty().then_some("{DEFAULT}")) {
        match line.to_uppercase().trim_start_matches(LINE_START).trim_start_matches('^') {
            "" => formats.extend(leading.clone()),
            "{DEFAULT}" => formats.extend(leading.iter().chain([&usual, &audit]).cloned()),
            "{NONE}" => formats.push("{UNB}^".to_owned()),
            "EPOCH" => formats.extend([format!("{LINE_START}{EPOCH}"), audit.clone()]),
            "LEPOCH" => formats.push(format!("{LINE_START}{LONG_EPOCH}")),
            "TAI64N" => formats.push(format!("{LINE_START}{TAI64N}")),
            _ => formats.push(with_epoch(&line.replace("{DATE}", &usual))),
        }
    }
    formats.iter().map(|format| compile(format)).collect()
}

/// Replaces `{EPOCH}` or `{LEPOCH}`, in any letter case.
fn with_epoch(format: &str) -> String {
    let mut format = format.to_owned();
    for (name, meaning) in [("{EPOCH}", EPOCH), ("{LEPOCH}", LONG_EPOCH)] {
        if let Some(start) = format.to_ascii_uppercase().find(name) {
            format.replace_range(start..start + name.len(), meaning);
        }
    }
    format
}

fn compile(format: &str) -> Result<Pattern, String> {
    let bare = format.trim_start_matches("{UNB}").trim_start_matches(LINE_START);
    let is_bounded = !format.starts_with("{UNB}");
    let start = match () {
        () if format.starts_with(LINE_START) => r"^\W{0,2}",
        () if is_bounded && bare.starts_with(|c: char| c.is_alphanumeric() || "%(".contains(c)) => {
            r"(?:^|\W)"
        }
        () => "",
    };
    let end = if is_bounded && !bare.ends_with("**") { r"(?:\b|\W|$)" } else { "" };
    let bare = bare.trim_start_matches("**").trim_end_matches("**");
    let plain = without_directives(bare, "(?:")?;
    // If the format has a group, fail2ban cuts out only the first one, and each directive counts as one.
    let date = if rewrite(&plain)?.1.iter().any(String::is_empty) {
        format!("(?:{})", without_directives(bare, "(")?)
    } else {
        format!("({plain})")
    };
    Pattern::new(&format!("{start}{date}{end}"))
}

/// Replaces the directives of strptime(3) by regular expressions.
fn without_directives(format: &str, group_start: &str) -> Result<String, String> {
    let (mut text, mut rest) = (String::new(), format);
    while let Some((before, after)) = rest.split_once('%') {
        let mut after = after.trim_start_matches("Ex").chars();
        let meaning = match after.next().ok_or("it ends with `%`")? {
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
            'a' => "(?i:mon|tue|wed|thu|fri|sat|sun)",
            'b' => "(?i:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)",
            'A' | 'B' => "[A-Za-z]{3,9}",
            'p' => "(?i:[ap]m)",
            'z' => r"[-+][01]\d(?::?\d\d)?|GMT|UTC|Z",
            'Z' => "[A-Z]{3,5}|Z",
            '%' => "%",
            other => return Err(format!("`%{other}` is not supported")),
        };
        text.extend([before, group_start, meaning, ")"]);
        rest = after.as_str();
    }
    Ok(text + rest)
}
