//! Translates the fields of older systems into those of our operations.

use crate::{
    operations::{self, Failure, Input, read_object},
    rest::{path_fields, query_fields},
};
use axum::body::{Body, to_bytes};
use http::request::Parts;
use serde_json::{Map, Value, json};

/// Most entries of a list of ours. Older systems allowed more.
const MAX_ENTRIES: u32 = 200;
/// The most entries with all their fields in an answer, which takes some tens of MiB.
const MAX_LIMIT: usize = 5_000;

/// With this in `Accept`, lists have one page and our levels.
pub(super) const OWN_TYPE: &str = "application/vnd.netguard+json";
/// Our levels of alerts in ascending order, and theirs.
pub(super) const LEVELS: [(&str, &str); 5] = [
    ("informational", "low"),
    ("notice", "low"),
    ("warning", "medium"),
    ("error", "high"),
    ("critical", "critical"),
];

pub(super) fn their_level(level: &str) -> Result<&'static str, Failure> {
    let found =
        LEVELS.iter().find(|(ours, theirs)| [ours, theirs].iter().any(|it| it.eq_ignore_ascii_case(level)));
    found
        .map(|(_, theirs)| *theirs)
        .ok_or_else(|| Failure::at("severity", "use low, medium, high or critical"))
}

pub(super) fn accepts(parts: &Parts, media_type: &str) -> bool {
    parts
        .headers
        .get_all(http::header::ACCEPT)
        .iter()
        .flat_map(|it| it.to_str())
        .any(|it| it.contains(media_type))
}

/// Where a field of an operation comes from.
#[derive(Debug, Clone, Copy)]
pub(super) enum Rule {
    /// Their name for it, and ours, which works too.
    Named(&'static str, &'static str),
    /// Our name, and the value that it always has.
    Always(&'static str, &'static str),
    /// Their name for the number of entries.
    Limit(&'static str),
    /// A period in `hours`.
    Hours,
    /// Whether an alert is `acknowledged`.
    Acknowledged,
}

/// What a request of such a program contains. Programs may send more than is known here.
#[derive(Debug)]
pub(super) struct Fields {
    /// From path, query and body, in this order.
    texts: Vec<(String, String)>,
    pub(super) body: Map<String, Value>,
    /// Whether the caller accepts the text of Prometheus, and names no JSON.
    pub(super) wants_text: bool,
    is_paged: bool,
}

impl Fields {
    pub(super) async fn read(parts: &mut Parts, body: Body) -> Result<Self, Failure> {
        let mut texts = path_fields(parts).await?;
        texts.extend(query_fields(&parts.uri));
        // The body was read within its limit before, so it is in memory.
        let body = read_object(&to_bytes(body, usize::MAX).await.unwrap_or_default())?;
        texts.extend(operations::texts(&body));
        let wants_text = accepts(parts, "text") && !accepts(parts, "text/html") && !accepts(parts, "json");
        Ok(Self { texts, body, wants_text, is_paged: accepts(parts, OWN_TYPE) })
    }

    /// Returns the number of entries that the caller wants.
    pub(super) fn limit(&self) -> Result<usize, Failure> {
        let limit = self
            .get("limit")
            .or(self.get("size"))
            .map_or(Ok(if self.is_paged { 50 } else { usize::MAX }), str::parse);
        limit.map(|limit| limit.clamp(1, MAX_LIMIT)).map_err(|_| Failure::at("limit", "it is not a number"))
    }

    /// Returns a field, unless it is missing or empty.
    pub(super) fn get(&self, name: &str) -> Option<&str> {
        let found = self.texts.iter().find(|(known, _)| known == name);
        found.map(|(_, value)| value.as_str()).filter(|value| !value.is_empty())
    }

    /// Returns whether a field was sent, whatever its value.
    pub(super) fn has(&self, name: &str) -> bool {
        self.body.contains_key(name) || self.texts.iter().any(|(known, _)| known == name)
    }

    /// Returns everything that distinguishes this request from others to the same route.
    pub(super) fn all(&self) -> Input {
        let body = ("body".to_owned(), Value::Object(self.body.clone()));
        Input::Json(Map::from_iter([body, ("texts".to_owned(), json!(self.texts))]))
    }

    /// Returns the fields of an operation.
    pub(super) fn translate(&self, rules: &[Rule]) -> Vec<(String, String)> {
        let translated = rules.iter().filter_map(|rule| match *rule {
            Rule::Named(theirs, ours) => Some((ours, self.get(theirs).or(self.get(ours))?.to_owned())),
            Rule::Always(ours, value) => Some((ours, value.to_owned())),
            Rule::Limit(theirs) => {
                let limit: u32 = self.get(theirs)?.parse().ok()?;
                Some(("limit", limit.clamp(1, MAX_ENTRIES).to_string()))
            }
            Rule::Hours => {
                let hours: u64 = self.get("hours")?.parse().ok()?;
                Some(("since_seconds", hours.saturating_mul(3_600).to_string()))
            }
            Rule::Acknowledged => {
                let state = if matches!(self.get("acknowledged")?, "true" | "True" | "1") {
                    "acknowledged"
                } else {
                    "open"
                };
                Some(("state", state.to_owned()))
            }
        });
        translated.map(|(name, value)| (name.to_owned(), value)).collect()
    }
}
