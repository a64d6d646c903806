//! The protocols by which entries arrive.

mod misp;
mod otx;
mod taxii;

use crate::{FetchError, session::Session};
use netguard_core::feed::{FeedFormat, FeedSettings, Provider};
use reqwest::{StatusCode, Url};

const ETAG: &str = "etag";

pub(crate) async fn fetch(session: &mut Session, settings: &FeedSettings) -> Result<(), FetchError> {
    match (settings.provider, &session.client.urls.clone()[..]) {
        (Provider::Upload, _) | (_, []) => Err(FetchError::new("the feed has no URL: upload its file again")),
        (Provider::Url, urls) => lists(session, urls, settings.format).await,
        (Provider::Taxii, urls) => taxii::fetch(session, urls).await,
        (Provider::Misp, [url]) => misp::search(session, url).await,
        (Provider::MispFeed, [url]) => misp::directory(session, url).await,
        (Provider::Otx, [url]) => otx::fetch(session, url, settings.lifetime_days).await,
        (provider, _) => Err(FetchError::new(format!("{provider} takes one URL: add a feed for each"))),
    }
}

/// Fetches whole lists. Only a single one is requested conditionally, since a set does not say which list had an entry.
async fn lists(session: &mut Session, urls: &[Url], format: FeedFormat) -> Result<(), FetchError> {
    for url in urls {
        let condition = session.before.get(ETAG).map(|etag| ("if-none-match", etag.as_str()));
        let answer = session.client.send(url, condition.as_slice(), None).await?;
        if answer.status == StatusCode::NOT_MODIFIED && condition.is_some() {
            session.after.clone_from(&session.before);
            break;
        }
        if answer.status == StatusCode::PARTIAL_CONTENT {
            return Err(FetchError::new(
                "the server sent only a range of the list (206): check it, and any cache before it",
            ));
        }
        session.before.clear();
        let etag = answer.header(ETAG).filter(|_| urls.len() == 1);
        session.after.extend(etag.map(|etag| (ETAG.to_owned(), etag.to_owned())));
        session.read(answer, format).await?;
    }
    Ok(())
}
