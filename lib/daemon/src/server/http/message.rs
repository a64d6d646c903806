//! Checks and reads requests, and creates responses.

use super::{Body, BoxError};
use crate::server::limits::BODY_TIMEOUT;
use bytes::{Bytes, BytesMut};
use http::{
    HeaderMap, HeaderValue, Method, Request, Response, StatusCode, Version,
    header::{CONNECTION, CONTENT_LENGTH, CONTENT_TYPE, HOST, HeaderName, TRANSFER_ENCODING},
};
use http_body_util::{BodyExt as _, Full, LengthLimitError, Limited};
use hyper::body::Incoming;

/// Refuses requests that no handler should have to consider. With `any_body`, a `GET` may have a body too.
pub(super) fn check_request(
    request: &Request<Incoming>,
    any_body: bool,
) -> Result<(), (StatusCode, &'static str)> {
    let bad = |why| Err((StatusCode::BAD_REQUEST, why));
    // In HTTP/2, the authority is separate from the path, and frames mark the end of a body.
    let http2 = request.version() == Version::HTTP_2;
    if (request.uri().authority().is_some() && !http2) || !request.uri().path().starts_with('/') {
        return bad("the request target has to be a path");
    }
    let hosts = request.headers().get_all(HOST).iter().count();
    if hosts > 1 || (hosts == 0 && request.version() == Version::HTTP_11) {
        return bad("exactly one Host header is needed");
    }
    let length =
        single_header(request.headers(), &CONTENT_LENGTH).map_err(|why| (StatusCode::BAD_REQUEST, why))?;
    let has_body = length.is_some_and(|length| length.as_bytes() != b"0");
    if !any_body
        && matches!(*request.method(), Method::GET | Method::HEAD)
        && (has_body || request.headers().contains_key(TRANSFER_ENCODING))
    {
        return Err((StatusCode::PAYLOAD_TOO_LARGE, "a GET or HEAD request may not have a body"));
    }
    Ok(())
}

/// Returns the value of a header, if the request has it.
///
/// Errors: the header occurs twice. Programs differ in which value they use, so neither is.
pub fn single_header<'a>(
    headers: &'a HeaderMap,
    name: &HeaderName,
) -> Result<Option<&'a HeaderValue>, &'static str> {
    let mut values = headers.get_all(name).iter();
    match (values.next(), values.next()) {
        (value, None) => Ok(value),
        (_, Some(_)) => Err("a header occurs twice"),
    }
}

/// Reads a whole body of at most `limit` bytes.
///
/// Errors: the response to send.
pub async fn read_body(request: Request<Incoming>, limit: usize) -> Result<Bytes, Response<Body>> {
    read_counted_body(request, limit, |_| true).await
}

/// Reads a whole body of at most `limit` bytes. `has_space` gets the size of each part that arrives, and returns
/// whether there is memory for it.
///
/// Errors: the response to send.
pub async fn read_counted_body(
    request: Request<Incoming>,
    limit: usize,
    mut has_space: impl FnMut(usize) -> bool,
) -> Result<Bytes, Response<Body>> {
    let refuse = |status, why| with_connection_close(text_response(status, why));
    let announced =
        request.headers().get(CONTENT_LENGTH).and_then(|length| length.to_str().ok()?.parse::<u64>().ok());
    if announced.is_some_and(|length| usize::try_from(length).map_or(true, |length| length > limit)) {
        return Err(refuse(StatusCode::PAYLOAD_TOO_LARGE, "the body is too large"));
    }
    let mut body = Limited::new(request.into_body(), limit);
    let read = async {
        let mut whole = BytesMut::new();
        while let Some(frame) = body.frame().await {
            let Ok(part) = frame?.into_data() else { continue };
            if !has_space(part.len()) {
                return Ok(None);
            }
            whole.extend_from_slice(&part);
        }
        Ok::<_, BoxError>(Some(whole.freeze()))
    };
    match tokio::time::timeout(BODY_TIMEOUT, read).await {
        Ok(Ok(Some(body))) => Ok(body),
        Ok(Ok(None)) => {
            Err(refuse(StatusCode::SERVICE_UNAVAILABLE, "too many bodies arrive at a time: try again soon"))
        }
        Ok(Err(error)) if error.is::<LengthLimitError>() => {
            Err(refuse(StatusCode::PAYLOAD_TOO_LARGE, "the body is too large"))
        }
        Ok(Err(_)) => Err(refuse(StatusCode::BAD_REQUEST, "the body could not be read")),
        Err(_) => Err(refuse(StatusCode::REQUEST_TIMEOUT, "the body took too long")),
    }
}

/// Reads and discards a body of any size. Returns whether the connection can be used after it.
pub async fn discard_body(request: Request<Incoming>) -> bool {
    let mut body = request.into_body();
    let rest = async {
        while let Some(frame) = body.frame().await {
            if frame.is_err() {
                return false;
            }
        }
        true
    };
    tokio::time::timeout(BODY_TIMEOUT, rest).await.unwrap_or(false)
}

/// Returns a body that is sent piece by piece.
pub fn streamed_body<B>(body: B) -> Body
where
    B: http_body::Body<Data = Bytes, Error: Into<BoxError>> + Send + 'static,
{
    body.map_err(Into::into).boxed_unsync()
}

/// Returns a response with one line of text.
#[must_use]
pub fn text_response(status: StatusCode, line: &str) -> Response<Body> {
    typed_response(status, "text/plain; charset=utf-8", format!("{line}\n"))
}

/// Returns a complete response of a media type.
#[must_use]
pub fn typed_response(
    status: StatusCode,
    media_type: &'static str,
    body: impl Into<Bytes>,
) -> Response<Body> {
    let mut response = Response::new(streamed_body(Full::new(body.into())));
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(media_type));
    response
}

/// Marks a response as the connection's last. Further requests on the connection are not read.
#[must_use]
pub fn with_connection_close(mut response: Response<Body>) -> Response<Body> {
    response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
    response
}
