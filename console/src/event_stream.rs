//! Responses with server-sent events, for pages and programs.

use axum::{
    body::{Body, Bytes},
    response::{IntoResponse as _, Response},
};
use http::{HeaderName, HeaderValue, header::CONTENT_TYPE};
use std::convert::Infallible;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;

/// The media type of such a response.
pub(crate) const EVENT_STREAM: &str = "text/event-stream";
/// Says to a reverse proxy whether it may collect the response.
const BUFFERING: HeaderName = HeaderName::from_static("x-accel-buffering");

/// Sends messages to the client of such a response.
pub(crate) type MessageSender = mpsc::Sender<Result<Bytes, Infallible>>;

/// Returns a response, and the sender of its messages. It ends when the sender is dropped. Up to `queue` messages wait for the client.
pub(crate) fn event_stream(queue: usize) -> (MessageSender, Response) {
    let (sender, messages) = mpsc::channel(queue);
    let mut response = Body::from_stream(ReceiverStream::new(messages)).into_response();
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(EVENT_STREAM));
    // nginx would hold events back until it has some KiB of them.
    response.headers_mut().insert(BUFFERING, HeaderValue::from_static("no"));
    (sender, response)
}
