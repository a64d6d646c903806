//! One section of the settings for jails.

use crate::{
    filter::Filter,
    ini::Options,
    installation::Installation,
    settings::{Settings, lines},
};
use anyhow::{Context as _, Result};

/// The options of a filter that a jail can replace.
const FILTER_OPTIONS: [&str; 7] =
    ["prefregex", "failregex", "ignoreregex", "datepattern", "journalmatch", "maxlines", "usedns"];

/// The beginnings of the names of actions that ban nobody.
const NOTIFYING: [&str; 12] = [
    "abuseipdb",
    "apprise",
    "blocklist_de",
    "complain",
    "dshield",
    "dummy",
    "mail",
    "ntfy",
    "sendmail",
    "smtp",
    "telegram",
    "xarf",
];

/// Units of time: the shortest form, the longest, and the seconds. A year has 365.25 days.
const UNITS: [(&str, &str, f64); 7] = [
    ("", "seconds", 1.0),
    ("m", "minutes", 60.0),
    ("h", "hours", 3_600.0),
    ("d", "days", 86_400.0),
    ("w", "weeks", 604_800.0),
    ("mo", "months", 2_629_800.0),
    ("y", "years", 31_557_600.0),
];

#[derive(Debug, Clone, Copy)]
pub(crate) struct Jail<'a> {
    pub(crate) name: &'a str,
    pub(crate) settings: &'a Settings,
}

impl Jail<'_> {
    /// Returns an option, or an empty text.
    pub(crate) fn get(&self, key: &str) -> Result<String> {
        Ok(self.settings.get(self.name, key, &Options::new())?.unwrap_or_default().trim().to_owned())
    }

    pub(crate) fn is_on(&self, key: &str) -> Result<bool> {
        match self.get(key)?.to_lowercase().as_str() {
            "true" | "yes" | "on" | "1" => Ok(true),
            "false" | "no" | "off" | "0" | "" => Ok(false),
            other => anyhow::bail!("`{key} = {other}` is neither true nor false"),
        }
    }

    /// Returns a number, or a duration in seconds.
    pub(crate) fn number(&self, key: &str, default: f64) -> Result<f64> {
        let text = self.get(key)?;
        if text.is_empty() {
            return Ok(default);
        }
        parse_number(&text).with_context(|| format!("`{key} = {text}` is no number or duration"))
    }

    pub(crate) fn only_notifies(&self) -> bool {
        let actions = self.get("action").unwrap_or_default();
        !actions.is_empty()
            && lines(&actions)
                .all(|action| NOTIFYING.iter().any(|name| action.trim_start().starts_with(name)))
    }

    /// Returns its filter as the files define it.
    pub(crate) fn filter(&self, from: &dyn Installation) -> Result<Filter> {
        let reference = self.settings.get(self.name, "filter", &Options::new())?.unwrap_or_default();
        let backend = self.get("backend")?;
        let filter = Filter::read(from, &reference, backend.starts_with("systemd"))?;
        // fail2ban 1.1.1 turns to the journal if no log file exists.
        if backend == "auto"
            && !(filter.get("journalmatch")?.is_empty() && self.get("journalmatch")?.is_empty())
            && self.log_paths()?.iter().all(|path| from.is_missing(path.as_ref()))
        {
            return Filter::read(from, &reference, true);
        }
        Ok(filter)
    }

    pub(crate) fn log_paths(&self) -> Result<Vec<String>> {
        let path = |line: &str| line.trim_end_matches(" tail").trim_end_matches(" head").trim().to_owned();
        Ok(lines(&self.get("logpath")?).map(path).collect())
    }

    /// Returns the entries of `ignoreip`, with the content of those that name a file.
    pub(crate) fn ignored_sources(&self, from: &dyn Installation) -> Result<Vec<String>> {
        let words = |text: &str| {
            text.split([',', ' ', '\t', '\n'])
                .filter(|word| !word.is_empty())
                .map(str::to_owned)
                .collect::<Vec<_>>()
        };
        let mut entries = Vec::new();
        for entry in words(&self.get("ignoreip")?) {
            let Some(file) = entry.strip_prefix("file:") else {
                entries.push(entry);
                continue;
            };
            let content = from
                .read(file.as_ref())
                .and_then(|found| Ok(String::from_utf8(found.context("it is missing")?)?));
            let content = content.with_context(|| format!("ignoreip {entry}"))?;
            let rows = content.trim_start_matches('\u{feff}').split(['\r', '\n']);
            entries.extend(rows.filter_map(|row| row.split(['#', ';']).next()).flat_map(words));
        }
        Ok(entries)
    }

    /// Replaces the options of the filter that the jail sets itself.
    pub(crate) fn adjust(&self, filter: &mut Filter) -> Result<()> {
        let mut known = Options::new();
        for key in FILTER_OPTIONS.into_iter().chain(["__prefix_line", "_daemon"]) {
            known.insert(format!("known/{key}"), filter.get(key)?.replace('%', "%%"));
        }
        for key in FILTER_OPTIONS {
            if let Some(value) = self.settings.get(self.name, key, &known)? {
                filter.given.entry(key.to_owned()).or_insert(value.replace('%', "%%"));
            }
        }
        Ok(())
    }
}

/// Parses sums of products, such as `1d 12h` and `24*60*60`.
fn parse_number(text: &str) -> Option<f64> {
    let text = text.split('#').next()?.to_lowercase();
    let (mut rest, mut sum, mut product) = (text.trim(), 0.0, 1.0);
    loop {
        let after = rest.trim_start_matches(|c: char| c.is_ascii_digit() || c == '.' || c == '-');
        let number: f64 = rest.strip_suffix(after)?.parse().ok()?;
        rest = after.trim_start().trim_start_matches(char::is_alphabetic);
        let unit = after.strip_suffix(rest)?.trim();
        let (.., seconds) =
            UNITS.iter().find(|(short, long, _)| unit.starts_with(short) && long.starts_with(unit))?;
        product *= number * seconds;
        if !rest.trim_start().starts_with('*') {
            sum += std::mem::replace(&mut product, 1.0);
        }
        if rest.is_empty() {
            return sum.is_finite().then_some(sum);
        }
        rest = rest.trim_start();
        rest = rest.strip_prefix(['*', '+']).unwrap_or(rest).trim_start();
    }
}

/// Rounds down to a whole number of at least 1.
#[expect(clippy::cast_possible_truncation, reason = "the cast saturates")]
pub(crate) fn whole(number: f64) -> u64 {
    (number as u64).max(1)
}
