//! Reads the fields of a request, from wherever they came, and cuts lists into pages.

use super::{Failure, unique_fields::UniqueFields};
use base64::{Engine as _, prelude::BASE64_URL_SAFE_NO_PAD};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{
    Deserialize, Deserializer, Serialize,
    de::{DeserializeOwned, Error as _},
};
use serde_json::{Map, Value};
use serde_path_to_error::Path;
use std::{borrow::Cow, fmt::Display};

/// Deepest nesting of a body.
const MAX_DEPTH: usize = 16;
/// Most values in a body. In memory, each takes many times the two bytes of the shortest.
const MAX_VALUES: usize = 10_000;
/// Most entries on a page of a list, and how many there are without a request for another number.
const MAX_PAGE: u32 = 200;
const DEFAULT_PAGE: u32 = 50;

/// The fields of a request, before they have types.
#[derive(Debug, Clone)]
pub(crate) enum Input {
    /// From an address, where everything is text.
    Address(Vec<(String, String)>),
    /// From a body, or from a model that calls a tool.
    Json(Map<String, Value>),
}

impl Input {
    /// Errors: a field is missing, unknown or of another type. The failure names it.
    pub(crate) fn parse<T: DeserializeOwned>(self) -> Result<T, Failure> {
        match self {
            Self::Address(fields) => {
                let text = form_urlencoded::Serializer::new(String::new()).extend_pairs(fields).finish();
                let fields = serde_urlencoded::Deserializer::new(form_urlencoded::parse(text.as_bytes()));
                serde_path_to_error::deserialize(fields)
                    .map_err(|error| wrong_field(error.path(), error.inner()))
            }
            Self::Json(fields) => serde_path_to_error::deserialize(Value::Object(fields))
                .map_err(|error| wrong_field(error.path(), error.inner())),
        }
    }
}

fn wrong_field(path: &Path, why: &impl Display) -> Failure {
    let place = if path.iter().len() == 0 { String::new() } else { path.to_string() };
    Failure::at(place, why.to_string())
}

/// Returns the texts, numbers and truth values of an object as an address would have them. Programs and models mix them up.
pub(crate) fn texts(fields: &Map<String, Value>) -> Vec<(String, String)> {
    let texts = fields.iter().filter_map(|(name, value)| {
        let text = match value {
            Value::String(text) => text.clone(),
            Value::Number(_) | Value::Bool(_) => value.to_string(),
            Value::Null | Value::Array(_) | Value::Object(_) => return None,
        };
        Some((name.clone(), text))
    });
    texts.collect()
}

/// Reads the object in a body. An empty body is an empty object.
///
/// Errors: the body is something else, or has a field twice. The failure names the line and column.
pub(crate) fn read_object(json: &[u8]) -> Result<Map<String, Value>, Failure> {
    // PowerShell writes a byte order mark at the start of a file.
    let json = json.strip_prefix("\u{feff}".as_bytes()).unwrap_or(json);
    check_structure(json)?;
    if json.trim_ascii().is_empty() {
        return Ok(Map::new());
    }
    match serde_json::from_slice(json).and_then(|UniqueFields| serde_json::from_slice(json)) {
        Ok(Value::Object(fields)) => Ok(fields),
        Ok(Value::Array(_)) => Err(Failure::at(
            "body",
            r#"it has to be a JSON object; to block a list, send {"prefixes": […]} to /api/v1/decisions/import"#,
        )),
        Ok(_) => Err(Failure::at("body", "it has to be a JSON object")),
        Err(error) => Err(Failure::at(position(error.line(), error.column()), error.to_string())),
    }
}

fn position(line: usize, column: usize) -> String {
    format!("line {line}, column {column}")
}

/// Refuses a body that would need much memory, before anything is built from it.
fn check_structure(json: &[u8]) -> Result<(), Failure> {
    let (mut depth, mut values, mut is_text, mut is_escaped) = (0_usize, 0_usize, false, false);
    let (mut line, mut column) = (1_usize, 0_usize);
    for byte in json {
        column += 1;
        match byte {
            b'\n' => (line, column) = (line + 1, 0),
            _ if is_escaped => is_escaped = false,
            b'\\' if is_text => is_escaped = true,
            b'"' => is_text = !is_text,
            _ if is_text => {}
            b'[' | b'{' => depth += 1,
            b']' | b'}' => depth = depth.saturating_sub(1),
            b',' => values += 1,
            _ => {}
        }
        if depth > MAX_DEPTH {
            let why = format!("values are nested more than {MAX_DEPTH} levels deep");
            return Err(Failure::at(position(line, column), why));
        }
        if values >= MAX_VALUES {
            let why = format!("there are more than {MAX_VALUES} values");
            return Err(Failure::at(position(line, column), why));
        }
    }
    Ok(())
}

/// The number of entries on a page.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub(crate) struct Limit(pub(crate) u32);

impl Default for Limit {
    fn default() -> Self {
        Self(DEFAULT_PAGE)
    }
}

impl<'de> Deserialize<'de> for Limit {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let limit = u32::deserialize(deserializer)?;
        if (1..=MAX_PAGE).contains(&limit) {
            return Ok(Self(limit));
        }
        Err(D::Error::custom(format!("a page has 1 to {MAX_PAGE} entries")))
    }
}

impl JsonSchema for Limit {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        "Limit".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "type": "integer",
            "minimum": 1,
            "maximum": MAX_PAGE,
            "description": "The number of entries on a page.",
        })
    }
}

/// A part of a list.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "{T}Page")]
pub(super) struct Page<T> {
    #[serde(flatten)]
    pub(super) list: T,
    /// Where the next page begins: `next` of its request. Null on the last page.
    pub(super) next: Option<String>,
}

/// Returns a text, unless it is empty.
pub(super) fn non_empty(text: String) -> Option<String> {
    Some(text).filter(|text| !text.is_empty())
}

/// Returns one page of a list that the cluster sends as a whole, and where the next page begins. `id` names an entry.
///
/// Errors: `next` is not from such a list.
pub(super) fn page_of<T>(
    entries: Vec<T>,
    limit: Limit,
    next: &str,
    id: impl Fn(&T) -> String,
) -> Result<(Vec<T>, Option<String>), Failure> {
    let start = if next.is_empty() {
        0
    } else {
        let (end, last) = read_position(next)
            .ok_or_else(|| Failure::at("next", "it is not `next` of an answer with this list"))?;
        // The list may have changed since then. It is better to repeat an entry than to leave one out.
        let found = entries.iter().position(|entry| id(entry) == last);
        found.map_or(end.saturating_sub(1), |place| place + 1)
    };
    let total = entries.len();
    let page: Vec<T> = entries.into_iter().skip(start).take(limit.0 as usize).collect();
    let end = start.saturating_add(page.len());
    let last = page.last().filter(|_| end < total);
    let next = last.map(|last| BASE64_URL_SAFE_NO_PAD.encode(format!("{end} {}", id(last))));
    Ok((page, next))
}

/// Reads how many entries came before a page, and the id of the last of them.
fn read_position(next: &str) -> Option<(usize, String)> {
    let text = String::from_utf8(BASE64_URL_SAFE_NO_PAD.decode(next).ok()?).ok()?;
    let (end, last) = text.split_once(' ')?;
    Some((end.parse().ok()?, last.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_proto::rest::number;
    use serde_json::json;

    #[derive(Debug, PartialEq, Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Request {
        #[serde(deserialize_with = "number")]
        id: u64,
        #[serde(default)]
        limit: Limit,
        #[serde(default)]
        again: bool,
    }

    fn from_address(fields: &[(&str, &str)]) -> Result<Request, Failure> {
        let fields = fields.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
        Input::Address(fields.collect()).parse()
    }

    fn from_json(fields: Value) -> Result<Request, Failure> {
        let Value::Object(fields) = fields else { panic!("not an object") };
        Input::Json(fields).parse()
    }

    #[test]
    fn a_request_is_the_same_in_an_address_and_in_a_body() {
        let expected = Request { id: 7, limit: Limit(20), again: true };
        assert_eq!(from_address(&[("id", "7"), ("limit", "20"), ("again", "true")]).unwrap(), expected);
        assert_eq!(from_json(json!({ "id": "7", "limit": 20, "again": true })).unwrap(), expected);
        let Value::Object(mixed) = json!({ "id": "7", "limit": "20", "again": true }) else { panic!() };
        assert_eq!(Input::Address(texts(&mixed)).parse::<Request>().unwrap(), expected);
        assert_eq!(from_json(json!({ "id": 7 })).unwrap(), Request { limit: Limit(50), again: false, id: 7 });
    }

    #[test]
    fn a_wrong_field_is_named() {
        for (failed, place, why) in [
            (from_address(&[("id", "7"), ("limit", "201")]), "limit", "1 to 200"),
            (from_address(&[("id", "7"), ("limit", "x")]), "limit", "invalid digit"),
            (from_address(&[("id", "x")]), "id", "`x` is not a number"),
            (from_address(&[("id", "7"), ("id", "8")]), "", "duplicate field `id`"),
            (from_address(&[]), "", "missing field `id`"),
            (from_address(&[("id", "7"), ("limti", "2")]), "limti", "unknown field `limti`"),
            (from_json(json!({ "id": 7, "again": "yes" })), "again", "expected a boolean"),
            (from_json(json!({ "id": 7, "limti": 2 })), "limti", "unknown field `limti`"),
        ] {
            let failure = failed.unwrap_err();
            assert!(failure.detail.contains(why), "{failure:?}");
            // The explanation names a repeated or missing field itself.
            assert!(place.is_empty() || failure.place == place, "{failure:?}");
        }
    }

    #[test]
    fn a_body_that_would_need_much_memory_is_refused_before_it_is_built() {
        let nested = |depth: usize| format!("{{\"a\":{}{}}}", "[".repeat(depth - 1), "]".repeat(depth - 1));
        assert!(read_object(nested(MAX_DEPTH).as_bytes()).is_ok());
        let failure = read_object(nested(MAX_DEPTH + 1).as_bytes()).unwrap_err();
        assert_eq!((failure.status.as_u16(), failure.place.as_str()), (400, "line 1, column 21"));
        let many = format!("{{\"a\":[{}0]}}", "0,".repeat(MAX_VALUES));
        assert!(read_object(many.as_bytes()).unwrap_err().detail.contains("more than 10000 values"));
        assert!(read_object(br#"{"a": "[[[[[[[[[[[[[[[[[[ \" [[[["}"#).is_ok(), "brackets in a text");
        assert_eq!(read_object(b" \n").unwrap(), Map::new());
        assert_eq!(read_object(b"[]").unwrap_err().place, "body");
        assert_eq!(read_object(b"{\n\"a\" 1}").unwrap_err().place, "line 2, column 5");
    }

    #[test]
    fn pages_have_every_entry_although_the_list_changes() {
        let id = |entry: &u32| entry.to_string();
        let (first, next) = page_of(vec![1, 2, 3, 4, 5], Limit(2), "", id).unwrap();
        assert_eq!(first, [1, 2]);
        let next = next.unwrap();
        assert_eq!(
            page_of(vec![0, 1, 2, 3, 4], Limit(2), &next, id).unwrap().0,
            [3, 4],
            "one was added before"
        );
        assert_eq!(
            page_of(vec![1, 3, 4, 5], Limit(3), &next, id).unwrap().0,
            [3, 4, 5],
            "the last one is gone"
        );
        assert_eq!(page_of(vec![1, 2, 3], Limit(2), &next, id).unwrap(), (vec![3], None));
        assert_eq!(page_of(vec![1, 2], Limit(2), "x", id).unwrap_err().place, "next");
    }
}
