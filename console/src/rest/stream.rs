//! Sends events as they happen, as server-sent events.
//!
//! Invariant: each event has its cursor as its id, so a client that connects again continues after the last one, at any console.

use crate::{
    event_stream::{EVENT_STREAM, MessageSender, event_stream},
    live::Subscription,
    operations::{Context, Failure, Input, events::watch_request},
    rest::within_budget,
};
use axum::response::Response;
use http::{HeaderMap, HeaderName, StatusCode, header::ACCEPT};
use netguard_client::failure::is_unreachable;
use netguard_proto::{
    json,
    v1::{Event, GetSessionRequest, WatchRequest},
};
use std::time::Duration;
use tokio::time::{sleep, timeout};
use tonic::{Status, Streaming};

const LAST_EVENT_ID: HeaderName = HeaderName::from_static("last-event-id");
/// After this time without an event, a comment keeps proxies from closing the connection.
const KEEP_ALIVE: Duration = Duration::from_secs(15);
/// Pause before the stream continues at another coordinator.
const PAUSE: Duration = Duration::from_millis(500);
/// Events that wait for a slow client. Then the coordinator waits too.
const QUEUE: usize = 16;
/// When a client may try again that has too many streams.
const RETRY_AFTER: Duration = Duration::from_secs(60);

/// Returns whether a client wants a stream instead of a list.
pub(super) fn is_wanted(headers: &HeaderMap) -> bool {
    let accepted = headers.get(ACCEPT).and_then(|accepted| accepted.to_str().ok());
    accepted.is_some_and(|accepted| accepted.contains(EVENT_STREAM))
}

/// Answers with the events that `input` selects, until the client leaves or its token ends.
pub(crate) async fn follow(context: Context, input: Input, headers: &HeaderMap) -> Result<Response, Failure> {
    let last = headers.get(LAST_EVENT_ID).and_then(|last| last.to_str().ok()).unwrap_or_default();
    let request = watch_request(input, last)?;
    let opened = async {
        let mut sessions = context.console.cluster.session_of(&context.credential);
        let person = sessions.get_session(GetSessionRequest {}).await?.into_inner().person;
        let place = context.console.changes.subscribe(&person).ok_or_else(|| Failure {
            retry_after: Some(RETRY_AFTER),
            ..Failure::new(
                StatusCode::TOO_MANY_REQUESTS,
                "too many streams and pages of this person are open",
            )
        })?;
        Ok::<_, Failure>((place, open(&context, &request).await?))
    };
    let (place, events) = within_budget(&context, 1, opened).await?;
    let (client, response) = event_stream(QUEUE);
    tokio::spawn(forward(context, request, events, place, client));
    Ok(response)
}

async fn open(context: &Context, request: &WatchRequest) -> Result<Streaming<Event>, Status> {
    Ok(context.cluster().watch(request.clone()).await?.into_inner())
}

/// Forwards events. `_place` counts as an open page of the person.
async fn forward(
    context: Context,
    mut request: WatchRequest,
    mut events: Streaming<Event>,
    _place: Subscription,
    client: MessageSender,
) {
    let stop = context.console.stop.clone();
    let mut message = "retry: 2000\n\n".to_owned();
    loop {
        if client.send(Ok(message.into())).await.is_err() {
            return;
        }
        let next = tokio::select! {
            next = timeout(KEEP_ALIVE, events.message()) => next,
            () = client.closed() => return,
            () = stop.cancelled() => return,
        };
        message = match next {
            Ok(Ok(Some(event))) => {
                let written = write(&event);
                if !event.cursor.is_empty() {
                    request.after = event.cursor;
                }
                written
            }
            // The token has ended, or the request is wrong.
            Ok(Err(status)) if !is_unreachable(&status) => return,
            Ok(_) => {
                sleep(PAUSE).await;
                // If no coordinator answers, the client connects again.
                let Ok(reopened) = open(&context, &request).await else { return };
                events = reopened;
                ":\n\n".to_owned()
            }
            Err(_) => ":\n\n".to_owned(),
        };
    }
}

/// Writes an event as a message. JSON has no line ends.
fn write(event: &Event) -> String {
    let fields = serde_json::to_string(&json::Event::from(event)).unwrap_or_default();
    if event.cursor.is_empty() {
        return format!("data: {fields}\n\n");
    }
    format!("id: {}\ndata: {fields}\n\n", event.cursor)
}
