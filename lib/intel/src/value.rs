//! Recognises one value of a feed, and brings it into the form in which it is compared.

use crate::{
    Indicator,
    lists::{decode::trim_invisible, range},
    unreadable::MAX_LINE,
};
use netguard_core::{
    net::{Prefix, PrefixError},
    time::{CivilTime, Timestamp, month_from_name, parse_iso_time},
};
use url::{Host, Url};

/// Maximum length of a name (RFC 1035 section 2.3.4).
pub(crate) const MAX_NAME: usize = 253;
/// How reports keep a value from becoming a link. A scheme such as `hxxp` needs no row, since schemes are dropped.
const DEFANGED: [(&str, &[&str]); 5] = [
    (".", &["[.]", "(.)", "{.}", "[dot]", "(dot)", "[DOT]", "\\."]),
    (":", &["[:]"]),
    ("://", &["[://]"]),
    ("/", &["[/]"]),
    ("@", &["[@]", "[at]"]),
];
/// Endings of files that are no top-level domains.
const FILE_ENDINGS: [&str; 16] = [
    "exe", "dll", "bat", "ps1", "vbs", "js", "lnk", "apk", "doc", "docx", "xlsx", "pdf", "txt", "csv", "php",
    "html",
];

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Value {
    One(Indicator),
    Range(Vec<Prefix>),
    /// A digest, a file or a mail address, which no sensor can see.
    Unmatched,
    /// A name of one label.
    Word,
    Unreadable(&'static str),
}

pub(crate) const UNKNOWN: &str = "not an address, network, name, URL or JA4 fingerprint";

impl Indicator {
    /// Reads an address, a network, a name, a URL or a JA4 fingerprint as people write them.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let Value::One(indicator) = parse(text) else { return None };
        Some(indicator)
    }
}

impl Value {
    pub(crate) fn indicators(self) -> Vec<Indicator> {
        match self {
            Self::One(indicator) => vec![indicator],
            Self::Range(networks) => networks.into_iter().map(Indicator::Network).collect(),
            _ => Vec::new(),
        }
    }
}

/// Returns whether the first word of a text is something that sensors can see.
pub(crate) fn begins_with_indicator(text: &str) -> bool {
    let word = text.trim_start().split([' ', ',', ';', '|', '\n']).next().unwrap_or_default();
    word.len() <= MAX_LINE
        && word.contains(['.', ':'])
        && matches!(parse(word), Value::One(_) | Value::Range(_))
}

/// Iterates over the names above a name, the shortest first, without the top level.
pub(crate) fn parents(name: &str) -> impl Iterator<Item = &str> {
    name.rmatch_indices('.').skip(1).filter_map(|(dot, _)| name.get(dot + 1..))
}

pub(crate) fn parse_as(text: &str, is_url: bool) -> Value {
    match is_url.then(|| url(&plain(text))) {
        None => parse(text),
        Some(Some(url)) => Value::One(url),
        Some(None) if text.starts_with('/') => Value::Unmatched,
        Some(None) => Value::Unreadable("not a URL"),
    }
}

/// Returns whether a text is an indicator of any kind.
pub(crate) fn is_entry(text: &str) -> bool {
    !matches!(parse(text), Value::Word | Value::Unreadable(_))
}

pub(crate) fn parse(text: &str) -> Value {
    if let Ok(network) = text.parse() {
        return Value::One(Indicator::Network(network));
    }
    let text = plain(text);
    if let Some(networks) = networks(&range::strip_decoration(&text)) {
        return networks;
    }
    if text.contains('/') {
        // Without a scheme, only a whole host makes a URL: `n/a` and `1/2/2026` are none.
        let host = text.split('/').next().unwrap_or_default();
        let is_url = without_scheme(&text).is_some()
            || !text.contains([' ', '\t']) && matches!(parse(host), Value::One(_));
        return url(&text).filter(|_| is_url).map_or(Value::Unreadable(UNKNOWN), Value::One);
    }
    let is_hex = |text: &str| text.bytes().all(|byte| byte.is_ascii_hexdigit());
    if let [first, ciphers, extensions] = text.splitn(3, '_').collect::<Vec<_>>()[..]
        && first.len() == 10
        && first.bytes().all(|byte| byte.is_ascii_alphanumeric())
        && [ciphers, extensions].iter().all(|digest| digest.len() == 12 && is_hex(digest))
    {
        return Value::One(Indicator::Ja4(text.to_ascii_lowercase()));
    }
    let is_mail = text
        .split_once('@')
        .is_some_and(|(user, domain)| !user.contains(' ') && matches!(name(domain), Some(Value::One(_))));
    if is_mail || text.len() >= 32 && is_hex(&text) {
        return Value::Unmatched;
    }
    name(&text).unwrap_or(Value::Unreadable(UNKNOWN))
}

/// Removes quotes, and undoes defanging.
pub(crate) fn plain(text: &str) -> String {
    let mut text = trim_invisible(text).trim_matches(['"', '\'', '`', '“', '”', '‘', '’']).to_owned();
    if text.contains(['[', '(', '{', '\\']) {
        for (plain, forms) in DEFANGED {
            text = forms.iter().fold(text, |text, form| text.replace(form, plain));
        }
    }
    text
}

fn networks(text: &str) -> Option<Value> {
    if let Some((first, last)) = text.split_once(['-', '–', '—']) {
        let (first, last) = (first.trim(), last.trim());
        let prefixes = range::prefixes(first, &range::complete_range_end(first, last))?;
        return Some(Value::Range(prefixes.iter().filter_map(|prefix| prefix.parse().ok()).collect()));
    }
    let usual = range::from_netmask(text).or_else(|| range::from_wildcard(text)).or_else(|| unpadded(text));
    // `/2x` is a mistyped length, and `/2.sh` the path of a URL.
    let rest = text.split_once('/').unwrap_or_default().1;
    let has_path = rest.split(['.', '/', '?', '~']).any(|word| word.starts_with(char::is_alphabetic));
    match usual.as_deref().unwrap_or(text).parse() {
        Ok(network) => Some(Value::One(Indicator::Network(network))),
        Err(PrefixError::HostBits { .. }) => Some(Value::Unreadable(
            "bits are set after the prefix length: it may mean one address or the network",
        )),
        Err(PrefixError::Length) if !has_path => Some(Value::Unreadable("no valid prefix length")),
        Err(_) => None,
    }
}

/// Converts `005.009.010.001`, as DShield writes addresses. Any other leading zero might mean an octal number.
fn unpadded(text: &str) -> Option<String> {
    let number = |digits: &str| Some(digits.parse::<u8>().ok().filter(|_| digits.len() == 3)?.to_string());
    Some(text.split('.').map(number).collect::<Option<Vec<_>>>()?.join("."))
}

fn name(text: &str) -> Option<Value> {
    let text =
        text.rsplit_once(':').filter(|(_, port)| port.parse::<u16>().is_ok()).map_or(text, |(name, _)| name);
    let text = text.strip_prefix("*.").or(text.strip_prefix('.')).unwrap_or(text);
    let text = text.strip_suffix('.').unwrap_or(text);
    let name = if text.is_ascii() { text.to_ascii_lowercase() } else { Host::parse(text).ok()?.to_string() };
    let is_label = |label: &str| {
        (1..=63).contains(&label.len())
            && label.bytes().all(|b| b.is_ascii_alphanumeric() || b"-_".contains(&b))
    };
    if name.len() > MAX_NAME || !name.split('.').all(is_label) {
        return None;
    }
    let top = name.rsplit('.').next()?;
    let is_top = top.starts_with("xn--") || top.len() > 1 && top.bytes().all(|b| b.is_ascii_alphabetic());
    match top {
        _ if top == name => is_top.then_some(Value::Word),
        _ if FILE_ENDINGS.contains(&top) => Some(Value::Unmatched),
        _ => is_top.then_some(Value::One(Indicator::Name(name))),
    }
}

pub(crate) fn without_scheme(text: &str) -> Option<&str> {
    let (scheme, rest) = text.split_once("://")?;
    scheme.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"[]*+".contains(&byte)).then_some(rest)
}

/// Reads a URL with any scheme or none.
pub(crate) fn url(text: &str) -> Option<Indicator> {
    let rest = Some(without_scheme(text).unwrap_or(text)).filter(|rest| !rest.starts_with(['/', '\\']))?;
    let url = Url::parse(&format!("http://{rest}")).ok()?;
    let port = url.port().filter(|port| *port != 443).map(|port| format!(":{port}")).unwrap_or_default();
    let query = url.query().map(|query| format!("?{query}")).unwrap_or_default();
    Some(Indicator::Url(format!("{}{port}{}{query}", url.host_str()?.trim_end_matches('.'), url.path())))
}

/// Returns the address or the name in a URL.
pub(crate) fn host_of(indicator: &Indicator) -> Option<Indicator> {
    let Indicator::Url(url) = indicator else { return None };
    Indicator::parse(url.split('/').next()?)
}

/// Reads a time of RFC 3339, seconds or their fractions since 1970, or the end of a day that has only one meaning.
pub(crate) fn time(text: &str) -> Option<Timestamp> {
    if let Some(time) =
        parse_iso_time(text.as_bytes()).or_else(|| parse_iso_time(format!("{text}Z").as_bytes()))
    {
        return Some(time);
    }
    let words: Vec<_> =
        text.split(['-', '/', '.', ',', ' ', 'T']).filter(|word| !word.is_empty()).take(3).collect();
    let by_name = |word: &&str| month_from_name(word.as_bytes().get(..3)?).map(u64::from);
    let numbers: Vec<u64> =
        words.iter().map(|word| word.parse().ok().or(by_name(word))).collect::<Option<_>>()?;
    let named = words.iter().position(|word| by_name(word).is_some());
    let is_day_first = named == Some(1) || text.matches('.').count() > 1;
    let (year, month, day) = match numbers[..] {
        [seconds @ 100_000_000..100_000_000_000, ..] => return Some(Timestamp::from_secs(seconds)),
        [millis @ 100_000_000_000..100_000_000_000_000] => return Some(Timestamp::from_secs(millis / 1_000)),
        [micros @ 100_000_000_000_000..=u64::MAX] => return Some(Timestamp::from_micros(micros)),
        [year @ 1_971..=9_999, month, day] | [month, day @ 13..=31, year] => (year, month, day),
        // Spreadsheets count days, and 1970 begins with their 25,569th. These are the years 2019 to 2050.
        [days @ 43_466..55_154, ..] => return Some(Timestamp::from_secs((days - 25_568) * 86_400 - 1)),
        [day, month, year @ 0..100] if named == Some(1) && day <= 31 => (2_000 + year, month, day),
        [digits @ 19_710_101..30_000_000] => (digits / 10_000, digits / 100 % 100, digits % 100),
        [month, day, year] if named == Some(0) => (year, month, day),
        [day, month, year] if day > 12 || day == month || is_day_first => (year, month, day),
        _ => return None,
    };
    let (year, month, day) = (year.try_into().ok()?, month.try_into().ok()?, day.try_into().ok()?);
    CivilTime { year, month, day, hour: 23, minute: 59, second: 59 }.at_offset(0)
}

/// Reads a time, or the later meaning of a date such as `03/11/2026`.
pub(crate) fn latest_time(text: &str) -> Option<Timestamp> {
    time(text).or_else(|| {
        let [a, b, year] = text.split(['/', '-', ' ']).take(3).collect::<Vec<_>>()[..] else { return None };
        let year =
            if year.len() == 2 && a.len() <= 2 && text.contains('/') { &format!("20{year}") } else { year };
        time(&format!("{year}/{a}/{b}")).max(time(&format!("{year}/{b}/{a}"))).filter(|_| year.len() == 4)
    })
}

/// Reads a confidence: 0 to 100, a fraction such as `0.8`, or a word of the scale in STIX 2.1, appendix A.
#[expect(clippy::cast_possible_truncation, reason = "it is between 0 and 100")]
pub(crate) fn confidence(text: &str) -> Option<u8> {
    let percent = match text.to_ascii_lowercase().replace(',', ".").trim_end_matches(['%', ' ']) {
        "low" => 15.0,
        "med" | "medium" => 50.0,
        "high" => 85.0,
        text => {
            text.parse::<f64>().ok().map(|n| if n <= 1.0 && text.contains('.') { n * 100.0 } else { n })?
        }
    };
    (0.0..=100.0).contains(&percent).then_some(percent.round() as u8)
}
