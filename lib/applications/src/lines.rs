//! An application's own log: where it is, and which of its lines are logins.

use crate::{
    fields::Fields,
    list::list,
    pattern::{ACCOUNT, ADDRESS, PORT, Pattern, TIME},
    written_time::WrittenTime,
};
use netguard_core::net::canonical;
use regex::bytes::{Captures, Regex};
use serde::{
    Deserialize, Deserializer,
    de::{Error, MapAccess, Visitor, value::MapAccessDeserializer},
};
use std::{borrow::Cow, cell::LazyCell, collections::BTreeMap, fmt, net::IpAddr, path::Path, sync::LazyLock};

/// The section `log` of a file.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct OwnLog {
    /// The identifiers under which it writes to the journal or to syslog.
    #[serde(deserialize_with = "list")]
    pub journal: Vec<String>,
    /// Patterns of its files on the host.
    #[serde(deserialize_with = "list")]
    pub files: Vec<String>,
    /// Patterns of the access logs that it writes itself, in the common or the combined format.
    #[serde(deserialize_with = "list")]
    pub access_files: Vec<String>,
    /// Whether the output of its container has the lines.
    pub output: bool,
    /// Patterns of its files inside a container.
    #[serde(deserialize_with = "list")]
    pub volumes: Vec<String>,
    /// Whether it writes the line breaks of a client as they are.
    pub(crate) unescaped: bool,
    /// Whether it takes a client's address from a header only behind the proxies in its settings.
    pub(crate) checks_proxies: bool,
    #[serde(deserialize_with = "list")]
    pub(crate) refused: Vec<LineRule>,
    #[serde(deserialize_with = "list")]
    pub(crate) accepted: Vec<LineRule>,
    pub(crate) passed_on: Option<PassedOn>,
}

/// The texts that mark a refusal as one that another server may have passed on for its users.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct PassedOn {
    #[serde(deserialize_with = "list")]
    with: Vec<String>,
    #[serde(default, deserialize_with = "list")]
    without: Vec<String>,
}

impl PassedOn {
    fn matches(&self, line: &[u8]) -> bool {
        let line = String::from_utf8_lossy(line);
        let has_any = |texts: &[String]| texts.iter().any(|text| line.contains(text));
        has_any(&self.with) && !has_any(&self.without)
    }
}

/// A login in a line.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Attempt {
    pub is_accepted: bool,
    /// Whether its source may be a server that passes on the passwords of its users.
    pub is_passed_on: bool,
    /// In its canonical form.
    pub source: IpAddr,
    pub port: Option<u16>,
    /// Empty if the line names none.
    pub account: Vec<u8>,
    pub time: Option<WrittenTime>,
}

/// Describes one kind of line.
#[derive(Debug)]
pub(crate) enum LineRule {
    Text(Pattern),
    Fields(BTreeMap<String, Pattern>),
}

impl OwnLog {
    /// Returns the login in a line that has no header of syslog.
    #[must_use]
    pub fn read(&self, line: &[u8]) -> Option<Attempt> {
        self.read_with_rule(line).map(|(attempt, _)| attempt)
    }

    /// Whether the journal has its lines if it runs as a service.
    #[must_use]
    pub fn is_in_journal(&self) -> bool {
        self.output || !self.journal.is_empty()
    }

    /// Whether a path is one of its usual files.
    #[must_use]
    pub fn has_file(&self, path: &Path) -> bool {
        is_among(path, &self.files)
    }

    #[must_use]
    pub fn has_access_file(&self, path: &Path) -> bool {
        is_among(path, &self.access_files)
    }

    pub(crate) fn read_with_rule(&self, line: &[u8]) -> Option<(Attempt, &LineRule)> {
        let line = plain(line);
        let fields = LazyCell::new(|| Fields::parse(&line));
        let refused = self.refused.iter().map(|rule| (rule, false));
        refused.chain(self.accepted.iter().map(|rule| (rule, true))).find_map(|(rule, is_accepted)| {
            let attempt = match rule {
                LineRule::Text(pattern) => Attempt::of(&[pattern.read(&line)?], is_accepted),
                LineRule::Fields(patterns) => Attempt::in_fields(&fields, patterns, is_accepted),
            };
            let attempt = attempt?;
            let is_passed_on = !is_accepted && self.passed_on.as_ref().is_some_and(|it| it.matches(&line));
            Some((Attempt { is_passed_on, ..attempt }, rule))
        })
    }

    /// Whether a success names its account, in a line that no client can have added.
    pub(crate) fn shows_accepted_accounts(&self) -> bool {
        let mut patterns = self.accepted.iter().flat_map(LineRule::patterns);
        !self.unescaped && patterns.any(|pattern| pattern.count(ACCOUNT) > 0)
    }

    pub(crate) fn rules(&self) -> impl Iterator<Item = &LineRule> {
        self.refused.iter().chain(&self.accepted)
    }
}

fn is_among(path: &Path, patterns: &[String]) -> bool {
    let options = glob::MatchOptions { require_literal_separator: true, ..glob::MatchOptions::new() };
    let mut patterns = patterns.iter().filter_map(|pattern| glob::Pattern::new(pattern).ok());
    patterns.any(|pattern| pattern.matches_path_with(path, options))
}

/// Returns a line without the colours of a terminal, and without space at its end.
pub(crate) fn plain(line: &[u8]) -> Cow<'_, [u8]> {
    static COLOUR: LazyLock<Option<Regex>> = LazyLock::new(|| Regex::new(r"\x1b\[[0-9;]*m").ok());
    if !line.contains(&0x1b) {
        return line.trim_ascii_end().into();
    }
    let without = COLOUR.as_ref().map_or(line.into(), |colour| colour.replace_all(line, &b""[..]));
    without.trim_ascii_end().to_vec().into()
}

impl Attempt {
    fn in_fields(fields: &Fields, patterns: &BTreeMap<String, Pattern>, is_accepted: bool) -> Option<Self> {
        let texts: Vec<Cow<'_, str>> = patterns.keys().map(|name| fields.get(name)).collect::<Option<_>>()?;
        let found = patterns.values().zip(&texts).map(|(pattern, text)| pattern.read(text.as_bytes()));
        Self::of(&found.collect::<Option<Vec<_>>>()?, is_accepted)
    }

    fn of(found: &[Captures<'_>], is_accepted: bool) -> Option<Self> {
        let bytes =
            |name: &str| found.iter().find_map(|found| found.name(name)).map(|value| value.as_bytes());
        let text = |name: &str| bytes(name).and_then(|value| str::from_utf8(value).ok());
        let address = text(ADDRESS)?.trim_matches(['[', ']']).split('%').next()?;
        Some(Self {
            is_accepted,
            is_passed_on: false,
            source: canonical(address.parse().ok()?),
            port: text(PORT).and_then(|port| port.parse().ok()).filter(|port: &u16| *port != 0),
            account: bytes(ACCOUNT).unwrap_or_default().to_vec(),
            time: text(TIME).and_then(WrittenTime::parse),
        })
    }
}

impl LineRule {
    pub(crate) fn patterns(&self) -> Vec<&Pattern> {
        match self {
            Self::Text(pattern) => vec![pattern],
            Self::Fields(patterns) => patterns.values().collect(),
        }
    }

    fn checked(self) -> Result<Self, &'static str> {
        let count = |placeholder| self.patterns().iter().map(|it| it.count(placeholder)).sum::<usize>();
        if count(ADDRESS) != 1 || count(ACCOUNT) > 1 {
            return Err("a line has <address> exactly once, and <account> at most once");
        }
        if matches!(&self, Self::Text(pattern) if pattern.begins_with_text()) {
            return Err("begin with what the application itself writes: other messages may quote a client");
        }
        Ok(self)
    }
}

impl<'de> Deserialize<'de> for LineRule {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_any(TextOrFields)
    }
}

struct TextOrFields;

impl<'de> Visitor<'de> for TextOrFields {
    type Value = LineRule;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a pattern, or `fields` with a pattern for each")
    }

    fn visit_str<E: Error>(self, pattern: &str) -> Result<LineRule, E> {
        let pattern = Pattern::try_from(pattern.to_owned()).map_err(E::custom)?;
        LineRule::Text(pattern).checked().map_err(E::custom)
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<LineRule, A::Error> {
        #[derive(Deserialize)]
        #[serde(deny_unknown_fields)]
        struct WithFields {
            fields: BTreeMap<String, Pattern>,
        }
        let WithFields { fields } = WithFields::deserialize(MapAccessDeserializer::new(map))?;
        LineRule::Fields(fields).checked().map_err(A::Error::custom)
    }
}
