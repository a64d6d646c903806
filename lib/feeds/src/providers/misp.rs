//! Fetches from the API of a MISP server, and from a directory of its events.

use crate::{
    FetchError,
    pages::Pages,
    session::{Session, hash, parse},
    urls::ending_with,
};
use netguard_core::feed::FeedFormat;
use reqwest::{StatusCode, Url};
use serde::{Deserialize, de::IgnoredAny};
use serde_json::{Map, Value, json, value::RawValue};
use std::collections::BTreeMap;

const PAGE: usize = 5_000;
const SINCE: &str = "timestamp";
/// Searches overlap by this number of seconds, since the cursor is a time of our clock.
const OVERLAP: u64 = 3_600;
const DIGESTS: &str = "manifest";
/// The cursor has room for a digest of each of this number of groups of events. A time would miss events that are published late.
const GROUPS: u64 = 256;
const MAX_EVENTS: usize = 100_000;

#[derive(Deserialize)]
struct Found {
    response: Attributes,
}

#[derive(Deserialize)]
struct Attributes {
    #[serde(rename = "Attribute", default)]
    all: Vec<IgnoredAny>,
}

#[derive(Deserialize)]
struct Listed {
    timestamp: Box<RawValue>,
}

/// Converts the value of a filter. PHP would take the text `false` for true.
fn filter(text: &str) -> Value {
    match text {
        "any" => json!([0, 1]),
        text => text.parse::<bool>().map_or_else(|_| text.into(), Value::from),
    }
}

/// Searches attributes. The query of the URL has further filters, such as `tags=tlp:clear`.
pub(super) async fn search(session: &mut Session, url: &Url) -> Result<(), FetchError> {
    let mut search = json!({"returnFormat": "json", "limit": PAGE, "includeEventTags": true});
    // MISP applies these to its exports for detection, but not to JSON.
    (search["published"], search["enforceWarninglist"]) = (json!(true), json!(true));
    let filters: Map<_, _> = url.query_pairs().map(|(name, value)| (name.into(), filter(&value))).collect();
    filters.into_iter().for_each(|(name, value)| search[name] = value);
    match session.before.get(SINCE) {
        // Attributes that were deleted or lost `to_ids` have to arrive too, so that they leave the set.
        Some(since) => {
            // An attribute may be published long after it was written.
            let changed = if search["published"] == true { "publish_timestamp" } else { SINCE };
            (search[changed], search["deleted"]) = (json!(since), json!([0, 1]));
        }
        None => search["to_ids"] = json!(true),
    }
    session.after.insert(SINCE.to_owned(), session.now.as_secs().saturating_sub(OVERLAP).to_string());
    let url = ending_with(url, "/attributes/restSearch");
    let headers = [("accept", "application/json"), ("content-type", "application/json")];
    let (mut pages, mut before) = (Pages::default(), None);
    loop {
        search["page"] = json!(pages.number + 1);
        let answer = session.client.send(&url, &headers, Some(search.to_string())).await?;
        let body = session.read(answer, FeedFormat::Misp).await?;
        let content = hash(&body);
        let count = parse::<Found>(body, "result of a MISP search").await?.response.all.len();
        // A short page need not be the last, since a server may have a lower limit.
        if count == 0 || count < PAGE && before.replace(content) == Some(content) {
            return Ok(());
        }
        pages.turn(content, ())?;
    }
}

/// Reads `manifest.json`, and the events of each group in which something has changed.
pub(super) async fn directory(session: &mut Session, url: &Url) -> Result<(), FetchError> {
    let mut url = ending_with(url, "/manifest.json");
    let manifest = session.client.send(&url, &[], None).await?.body()?;
    let manifest: BTreeMap<String, Listed> = parse(manifest, "manifest of a MISP feed").await?;
    let is_uuid =
        |id: &String| id.len() <= 64 && id.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
    if manifest.len() > MAX_EVENTS || !manifest.keys().all(is_uuid) {
        return Err(FetchError::new(format!(
            "the manifest must list at most {MAX_EVENTS} events, by UUID: check the URL"
        )));
    }
    let mut groups: BTreeMap<u64, Vec<_>> = BTreeMap::new();
    for (id, listed) in &manifest {
        groups.entry(hash(id) % GROUPS).or_default().push((id, listed.timestamp.get()));
    }
    let (known, mut digests) = (session.before.get(DIGESTS).cloned().unwrap_or_default(), String::new());
    let directory = url.path().trim_end_matches("manifest.json").to_owned();
    let mut missing = 0;
    for events in groups.values() {
        let (digest, missing_before) = (format!("{:012x} ", hash(events) >> 16), missing);
        for (id, _) in if known.contains(&digest) { &[][..] } else { events } {
            url.set_path(&format!("{directory}{id}.json"));
            let answer = session.client.send(&url, &[], None).await?;
            // A missing event is requested again next time. It fails the fetch only if all are missing.
            if answer.status == StatusCode::NOT_FOUND && missing + 1 < manifest.len() {
                missing += 1;
                continue;
            }
            let read = session.read(answer, FeedFormat::Misp).await;
            read.map_err(|error| FetchError { why: format!("event {id}: {error}"), ..error })?;
        }
        digests.extend((missing == missing_before).then_some(digest));
    }
    session.after.insert(DIGESTS.to_owned(), digests);
    session.existing = Some(manifest.into_keys().collect());
    Ok(())
}
