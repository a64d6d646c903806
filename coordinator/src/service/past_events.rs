//! Lists past events, newest first.

use super::{Service, decisions::page_size, error::ServiceError, text, watch::check_types};
use crate::{
    caller::Caller,
    events::{EventFilter, WatchedEvent},
    history::Cursor,
};
use netguard_cluster::wall_clock::now;
use netguard_core::time::Timestamp;
use netguard_proto::{
    convert::{self, wire_time},
    v1,
};
use std::time::Duration;

/// Number of events on a page: by default, and at most.
const DEFAULT_PAGE: usize = 100;
const MAX_PAGE: usize = 1_000;
/// The longest text to search, in bytes.
const MAX_SEARCH_BYTES: usize = 200;

impl Service {
    /// Returns a page of the events that have happened. Its search is limited, so it can be short although there are more.
    pub(crate) async fn list_events(
        &self,
        caller: &Caller,
        request: v1::ListEventsRequest,
    ) -> Result<v1::ListEventsResponse, ServiceError> {
        let severity = convert::severity(request.severity());
        let v1::ListEventsRequest { types, search, since_seconds, limit, page, until, .. } = request;
        let before = match page.as_str() {
            "" => None,
            page => Some(page.parse::<Cursor>().map_err(|_| text::not_a_page(page))?),
        };
        let since = (since_seconds > 0).then(|| now().saturating_sub(Duration::from_secs(since_seconds)));
        let until = (until > 0).then_some(Timestamp::from_micros(until));
        check_types(&types)?;
        if search.len() > MAX_SEARCH_BYTES {
            return Err(ServiceError::invalid(format!("a search has at most {MAX_SEARCH_BYTES} bytes")));
        }
        let filter = EventFilter {
            types,
            text: search.trim().to_lowercase(),
            since,
            until,
            severity,
            before,
            redaction: self.redaction(caller),
        };
        // The semaphore is never closed.
        let _permit = self.shared.searches.acquire().await.ok();
        let limit = page_size(limit, DEFAULT_PAGE, MAX_PAGE);
        let found = self.shared.pipeline.events().find_past(&filter, limit).await;
        Ok(v1::ListEventsResponse {
            events: found.events.iter().map(WatchedEvent::to_wire).collect(),
            next_page: found.next.as_ref().map(ToString::to_string).unwrap_or_default(),
            searched_to: wire_time(found.searched_to),
        })
    }
}
