//! The requests by which users log in to an application, as any access log shows them.

use crate::list::list;
use netguard_core::logs::{LoggedRequest, Meaning};
use percent_encoding::percent_decode;
use serde::Deserialize;
use std::ops::RangeInclusive;

/// An item of the section `requests`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct RequestRule {
    #[serde(default = "only_post", deserialize_with = "list")]
    method: Vec<String>,
    pub(crate) path: PathPattern,
    /// Whether the path may have no prefix.
    #[serde(default)]
    whole: bool,
    query: Option<String>,
    #[serde(deserialize_with = "list")]
    status: Vec<u16>,
    bytes: Option<Lengths>,
    /// Whether the line may name no HTTP user.
    #[serde(default)]
    anonymous: bool,
    pub(crate) means: Meaning,
    /// Whether it applies only on a host with the application, since other programs have the same path.
    #[serde(default)]
    pub(crate) local: bool,
}

fn only_post() -> Vec<String> {
    vec!["POST".to_owned()]
}

/// A path in lower case, in which `*` stands for one segment.
#[derive(Debug, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct PathPattern {
    pub(crate) text: String,
    segments: Vec<String>,
    /// The [`bit_of`] each segment other than `*`.
    bits: u64,
    /// Whether any segments may follow.
    is_open: bool,
}

impl TryFrom<String> for PathPattern {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let mut segments: Vec<_> =
            text.split('/').filter(|it| !it.is_empty()).map(str::to_ascii_lowercase).collect();
        let is_open = segments.pop_if(|last| last == "**").is_some();
        if !text.starts_with('/')
            || text.contains('?')
            || segments.iter().any(|it| it.contains('*') && it != "*")
        {
            return Err(
                "a path begins with `/` and has no query; `*` is a whole segment, and `**` is the last one",
            );
        }
        let bits = segments.iter().filter(|it| *it != "*").fold(0, |bits, it| bits | bit_of(it.as_bytes()));
        Ok(Self { text, segments, bits, is_open })
    }
}

/// Returns one bit that is the same for equal segments, so that most rules are ruled out without comparing texts.
fn bit_of(segment: &[u8]) -> u64 {
    1 << (segment.iter().fold(0_u8, |sum, byte| sum.wrapping_mul(31).wrapping_add(*byte)) % 64)
}

/// The segments of a request's path.
#[derive(Debug)]
pub(crate) struct Segments<'a> {
    names: Vec<&'a [u8]>,
    bits: u64,
}

/// Lengths of a response: `6`, `65-700` or `2000-`.
#[derive(Debug, Deserialize)]
#[serde(try_from = "String")]
struct Lengths(RangeInclusive<u64>);

impl TryFrom<String> for Lengths {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let (least, most) = text.split_once('-').unwrap_or((&text, &text));
        let most = if most.is_empty() { Ok(u64::MAX) } else { most.parse() };
        match (least.parse(), most) {
            (Ok(least), Ok(most)) if least <= most => Ok(Self(least..=most)),
            _ => Err("`bytes` takes a number, or a range such as 65-700 or 2000-"),
        }
    }
}

/// A request whose target is decoded, so that no spelling of it avoids a rule.
#[derive(Debug)]
pub(crate) struct Request<'a> {
    logged: &'a LoggedRequest<'a>,
    /// In lower case.
    path: Vec<u8>,
    query: &'a [u8],
}

impl<'a> Request<'a> {
    pub(crate) fn of(logged: &'a LoggedRequest<'a>) -> Self {
        let mut halves = logged.target.splitn(2, |byte| *byte == b'?');
        let path =
            percent_decode(halves.next().unwrap_or_default()).map(|byte| byte.to_ascii_lowercase()).collect();
        Self { logged, path, query: halves.next().unwrap_or_default() }
    }

    /// Returns the segments, without the parameters after `;` that servers for Java ignore.
    pub(crate) fn segments(&self) -> Segments<'_> {
        let mut segments = Vec::new();
        for segment in self.path.split(|byte| *byte == b'/') {
            match segment.split(|byte| *byte == b';').next().unwrap_or_default() {
                b"" | b"." => {}
                b".." => {
                    segments.pop();
                }
                name => segments.push(name),
            }
        }
        let bits = segments.iter().fold(0, |bits, name| bits | bit_of(name));
        Segments { names: segments, bits }
    }
}

impl RequestRule {
    #[inline]
    pub(crate) fn matches(&self, request: &Request<'_>, segments: &Segments<'_>) -> bool {
        self.path.bits & !segments.bits == 0 && self.matches_exactly(request, &segments.names)
    }

    fn matches_exactly(&self, request: &Request<'_>, segments: &[&[u8]]) -> bool {
        let Request { logged, query, .. } = request;
        let has_query = |wanted: &String| {
            let query: Vec<u8> = percent_decode(query).collect();
            query.windows(wanted.len().max(1)).any(|part| part.eq_ignore_ascii_case(wanted.as_bytes()))
        };
        self.status.contains(&logged.status)
            && self.has_method(&logged.method)
            && self.has_path(segments)
            && self.query.as_ref().is_none_or(has_query)
            && self
                .bytes
                .as_ref()
                .is_none_or(|lengths| logged.bytes.is_some_and(|it| lengths.0.contains(&it)))
            && (!self.anonymous || logged.user.is_empty())
    }

    fn has_method(&self, method: &[u8]) -> bool {
        self.method.iter().any(|known| known == "*" || known.as_bytes().eq_ignore_ascii_case(method))
    }

    fn has_path(&self, segments: &[&[u8]]) -> bool {
        let PathPattern { segments: wanted, is_open, .. } = &self.path;
        let Some(spare) = segments.len().checked_sub(wanted.len()) else { return false };
        // `/` would otherwise be the end of every path.
        let longest_prefix = if self.whole || wanted.is_empty() { 0 } else { spare };
        let shortest_prefix = if *is_open { 0 } else { spare };
        (shortest_prefix..=longest_prefix).any(|prefix| {
            let mut pairs = wanted.iter().zip(segments.iter().skip(prefix));
            pairs.all(|(wanted, found)| wanted == "*" || wanted.as_bytes() == *found)
        })
    }

    /// Whether it counts a request as a refusal.
    pub(crate) fn counts(&self) -> bool {
        matches!(self.means, Meaning::Refused | Meaning::RefusedOrExpired | Meaning::Pending)
    }

    pub(crate) fn needs_redirect(&self) -> bool {
        self.means == Meaning::RefusedBefore
    }
}
