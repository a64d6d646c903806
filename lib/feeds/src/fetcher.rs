//! One fetch, from the last set and its cursor to the next.

use crate::{
    FetchError, FetchSettings,
    client::Client,
    providers,
    reach::Hosts,
    session::{Marks, Session, blocking, hash},
};
use netguard_core::{
    escape,
    feed::{FeedSet, FeedSettings, MAX_CURSOR, Provider},
    time::Timestamp,
};
use netguard_intel::{FeedReader, Guard, IndicatorSet, ReadFeed};
use serde::{Deserialize, Serialize};
use std::{collections::HashMap, net::IpAddr, pin::Pin, sync::Arc, time::Duration};

const MAX_FETCH: Duration = Duration::from_secs(3_600);
/// Maximum length of a reason in bytes.
const MAX_WHY: usize = 500;

/// What to fetch.
#[derive(Debug, Clone)]
pub struct Fetch {
    pub settings: FeedSettings,
    pub guard: Guard,
    /// The set in use. Without it, everything is fetched.
    pub previous: Option<(Arc<IndicatorSet>, FeedSet)>,
    pub now: Timestamp,
}

/// The whole new set, and the cursor that has to be stored together with it.
#[derive(Debug, Clone)]
pub struct Fetched {
    pub read: ReadFeed,
    pub cursor: String,
}

#[derive(Default, Serialize, Deserialize)]
struct Cursor {
    /// A hash of the settings for which it holds.
    source: u64,
    /// When everything was last fetched. Only that shows deleted objects, and entries that are no longer refused.
    whole_at: Timestamp,
    marks: Marks,
}

/// Fetches feeds for a coordinator.
#[derive(Debug, Clone)]
pub struct Fetcher {
    settings: FetchSettings,
    hosts: Option<Hosts>,
}

impl Fetcher {
    #[must_use]
    pub const fn new(settings: FetchSettings) -> Self {
        Self { settings, hosts: None }
    }

    /// Resolves names by this table alone. Its addresses are checked like any others.
    #[must_use]
    pub fn with_hosts(self, hosts: HashMap<String, Vec<IpAddr>>) -> Self {
        Self { hosts: Some(Arc::new(hosts)), ..self }
    }

    pub fn fetch(&self, fetch: Fetch) -> Pin<Box<dyn Future<Output = Result<Fetched, FetchError>> + Send>> {
        let (Self { settings, hosts }, feed) = (self.clone(), fetch.settings.clone());
        let short = |why: &str| escape::beginning(&escape::one_line(why), MAX_WHY).to_owned();
        Box::pin(async move {
            let max_bytes = fetch.guard.document_bytes();
            let client = blocking(move || Client::new(&settings, &feed, hosts, max_bytes)).await;
            let client = client.map_err(|error| FetchError::new(short(&error.why)))?;
            let credential = client.credential.clone();
            let late = |_| {
                Err(FetchError::new("the fetch took longer than the limit of an hour: use a smaller feed"))
            };
            let fetched = tokio::time::timeout(MAX_FETCH, run(client, fetch)).await.unwrap_or_else(late);
            fetched.map_err(|error| FetchError { why: short(&credential.hide(&error.why)), ..error })
        })
    }
}

async fn run(client: Client, Fetch { settings, guard, previous, now }: Fetch) -> Result<Fetched, FetchError> {
    let FeedSettings { provider, urls, format, secret, allow_reserved, column, .. } = &settings;
    let source = hash((provider.name(), urls, format.name(), secret, allow_reserved, column));
    // MISP keeps the old times of events that it gets from other servers, so a search for changes misses them.
    let days = if matches!(provider, Provider::Url | Provider::Misp) { 1 } else { 7 };
    let cursor = previous.as_ref().and_then(|(_, set)| serde_json::from_str::<Cursor>(&set.cursor).ok());
    let holds =
        |cursor: &Cursor| cursor.source == source && now.since(cursor.whole_at).as_secs() < days * 86_400;
    let Cursor { mut whole_at, marks: before, .. } = cursor.filter(holds).unwrap_or_default();

    let reader = FeedReader::new(&settings, &guard, now).hiding(client.credential.forms.clone());
    let mut session = Session { client, reader, now, before, after: Marks::new(), existing: None };
    providers::fetch(&mut session, &settings).await?;

    let Session { client, mut reader, before, after: marks, existing, .. } = session;
    blocking(move || {
        match previous.filter(|_| !before.is_empty()) {
            Some((set, stored)) => {
                reader.keep(&set, &stored.summary, &|id| existing.as_ref().is_none_or(|all| all.contains(id)))
            }
            None => whole_at = now,
        }
        let cursor =
            (!marks.is_empty()).then(|| serde_json::to_string(&Cursor { source, whole_at, marks }).ok());
        let cursor =
            cursor.flatten().filter(|text| text.len() <= MAX_CURSOR && client.credential.hide(text) == *text);
        Ok(Fetched { read: reader.finish()?, cursor: cursor.unwrap_or_default() })
    })
    .await
}
