//! Streams events to people and to programs.

use super::{Service, error::ServiceError};
use crate::{
    events::{EventStream, StreamStart, WatchedEvent},
    history::Cursor,
};
use netguard_cluster::wall_clock::now;
use netguard_proto::v1;
use std::{
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
    time::Duration,
};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio_stream::Stream;

/// The most event types in a request, and the most bytes of a type's name.
const MAX_TYPES: usize = 64;
const MAX_TYPE_LEN: usize = 64;

/// The events that one client watches.
#[derive(Debug)]
pub(crate) struct FilteredEvents {
    events: EventStream,
    types: Vec<String>,
    _permit: OwnedSemaphorePermit,
}

impl Service {
    /// Returns the events that a client wants. A cursor takes precedence over a period.
    pub(crate) fn watch(&self, request: v1::WatchRequest) -> Result<FilteredEvents, ServiceError> {
        let v1::WatchRequest { after, types, since_seconds, until_now } = request;
        let start = match (after.as_str(), since_seconds) {
            ("", 0) => StreamStart::Now,
            ("", seconds) => StreamStart::Since(now().saturating_sub(Duration::from_secs(seconds))),
            (text, _) => {
                let cursor = text.parse::<Cursor>();
                StreamStart::After(cursor.map_err(|error| ServiceError::invalid(error.to_string()))?)
            }
        };
        check_types(&types)?;
        let permit = permit(&self.shared.watches)?;
        let events = self.shared.pipeline.events().stream(start, until_now);
        Ok(FilteredEvents { events, types, _permit: permit })
    }

    /// Returns a permit that a relay or a console holds while it watches.
    ///
    /// Errors: too many of them watch this coordinator.
    pub(super) fn component_permit(&self) -> Result<OwnedSemaphorePermit, ServiceError> {
        permit(&self.shared.component_watches)
    }
}

fn permit(watches: &Arc<Semaphore>) -> Result<OwnedSemaphorePermit, ServiceError> {
    Arc::clone(watches).try_acquire_owned().map_err(|_| {
        ServiceError::exhausted("too many clients watch this coordinator: watch another one, or end a watch")
    })
}

/// Checks the event types of a request.
pub(super) fn check_types(types: &[String]) -> Result<(), ServiceError> {
    if types.len() > MAX_TYPES || types.iter().any(|name| name.len() > MAX_TYPE_LEN) {
        return Err(ServiceError::invalid("too many event types, or one of them is too long"));
    }
    Ok(())
}

impl Stream for FilteredEvents {
    type Item = WatchedEvent;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<WatchedEvent>> {
        loop {
            match Pin::new(&mut self.events).poll_next(context) {
                Poll::Ready(Some(watched)) if watched.event.is_selected(&self.types) => {
                    return Poll::Ready(Some(watched));
                }
                Poll::Ready(Some(_)) => {}
                Poll::Ready(None) => return Poll::Ready(None),
                Poll::Pending => return Poll::Pending,
            }
        }
    }
}
