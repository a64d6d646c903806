//! Lists past events, newest first.

use super::{Service, decisions::page_size, error::ServiceError, watch::check_types};
use crate::{
    events::{EventFilter, FoundEvents},
    history::Cursor,
    redaction::Redaction,
};
use netguard_core::{event::Severity, time::Timestamp};

/// Number of events on a page: by default, and at most.
const DEFAULT_PAGE: usize = 100;
const MAX_PAGE: usize = 1_000;
/// The longest text to search, in bytes.
const MAX_SEARCH_BYTES: usize = 200;

/// Selects past events.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct EventQuery {
    /// The event types. None stand for all.
    pub(crate) types: Vec<String>,
    /// A text that occurs in a value of the event, whatever its case. Empty: all events match.
    pub(crate) search: String,
    pub(crate) since: Option<Timestamp>,
    /// The first moment after the period.
    pub(crate) until: Option<Timestamp>,
    /// The lowest severity.
    pub(crate) severity: Option<Severity>,
    /// 0: the default.
    pub(crate) limit: u32,
    /// The end of the previous page.
    pub(crate) before: Option<Cursor>,
}

impl Service {
    /// Returns a page of the events that have happened. Its search is limited, so it can be short although there are more.
    pub(crate) async fn past_events(
        &self,
        redaction: Redaction,
        query: EventQuery,
    ) -> Result<FoundEvents, ServiceError> {
        let EventQuery { types, search, since, until, severity, limit, before } = query;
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
            redaction,
        };
        // The semaphore is never closed.
        let _permit = self.shared.searches.acquire().await.ok();
        let limit = page_size(limit, DEFAULT_PAGE, MAX_PAGE);
        Ok(self.shared.pipeline.events().find_past(&filter, limit).await)
    }
}
