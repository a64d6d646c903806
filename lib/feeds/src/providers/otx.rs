//! Fetches the pulses of AlienVault OTX.

use crate::{
    FetchError,
    pages::Pages,
    session::{Session, parse},
    urls::{ending_with, with_query},
};
use netguard_core::{feed::FeedFormat, time::eve_time};
use netguard_intel::OBJECT_LIFETIME_DAYS;
use reqwest::Url;
use serde::Deserialize;
use serde_json::value::RawValue;
use std::time::Duration;

const SINCE: &str = "modified_since";
/// Fetches overlap by this time, since the cursor is a time of our clock.
const OVERLAP: Duration = Duration::from_secs(3_600);

#[derive(Deserialize)]
struct Page {
    results: Box<RawValue>,
    next: Option<String>,
}

pub(super) async fn fetch(
    session: &mut Session,
    url: &Url,
    lifetime_days: Option<u16>,
) -> Result<(), FetchError> {
    let time = |ago| eve_time(session.now.saturating_sub(ago)).replace("+0000", "");
    // Older pulses have no confidence left, and OTX often fails to list them all.
    let lifetime = Duration::from_secs(86_400 * u64::from(lifetime_days.unwrap_or(OBJECT_LIFETIME_DAYS)));
    let given =
        |name| url.query_pairs().find(|(known, _)| known == name).map(|(_, value)| value.into_owned());
    let since = session.before.get(SINCE).cloned().or(given(SINCE)).unwrap_or_else(|| time(lifetime));
    let base = if url.path().contains("/pulses/") {
        url.clone()
    } else {
        ending_with(url, "/api/v1/pulses/subscribed")
    };
    let mut url =
        with_query(&base, &[("limit", given("limit").as_deref().or(Some("50"))), (SINCE, Some(&since))]);
    session.after.insert(SINCE.to_owned(), time(OVERLAP));
    let mut pages = Pages::default();
    loop {
        let answer = session.client.send(&url, &[], None).await?;
        let page: Page = parse(session.read(answer, FeedFormat::Otx).await?, "page of pulses").await?;
        let Some(next) = page.next.filter(|next| !next.is_empty()) else { return Ok(()) };
        pages.turn(page.results.get(), &next)?;
        url = url.join(&next).map_err(|_| pages.stop("`next` is no URL"))?;
    }
}
