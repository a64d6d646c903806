//! Receives requests: checks them before any handler sees them, and adds to each response what protects browsers.
//!
//! Invariants: a request for another host name is refused; a handler gets a whole body of limited size; every response has the headers
//! in `headers.rs`.

mod headers;
mod request_space;
mod waiting;

use crate::{client::Client, compression, rest::describe_refusal, state::Console};
use axum::{Router, body::Body as RoutedBody};
use http::{HeaderName, Request, Response, StatusCode, header::HOST, request::Parts};
use hyper::body::Incoming;
use netguard_core::forward_auth;
use netguard_daemon::{
    drain::Drain,
    metrics::DropCounters,
    server::{
        Limits,
        http::{
            Body, HttpListener, Peer, discard_body, read_counted_body, streamed_body, text_response,
            with_connection_close,
        },
    },
};
use request_space::{RequestSpace, UsedSpace};
use std::net::IpAddr;
use tower::ServiceExt as _;
pub(crate) use waiting::until_enrolled;

/// The stage under which refused connections and requests are counted.
pub(crate) const STAGE: &str = "console";
/// Largest body of a request, in bytes.
const MAX_BODY_BYTES: usize = 64 << 10;
/// Largest body of a request with a policy or the list of a feed, in bytes. Forms encode it, which makes it larger by up to a half.
const MAX_POLICY_BYTES: usize = 3 << 19;
/// The paths that take a policy.
const POLICY_PATHS: [&str; 5] =
    ["/ui/preview", "/api/v1/policy", "/api/v1/policy/test", "/api/v1/preview", "/api/v1/config"];
const FORWARDED_FOR: HeaderName = HeaderName::from_static("x-forwarded-for");

/// Answers requests until `drain` starts.
pub(crate) async fn serve(
    listener: HttpListener,
    (console, router): (Console, Router),
    dropped: DropCounters,
    drain: Drain,
) {
    let proxies = console.config.trusted_proxies.clone();
    // A program with many calls at a time needs as many connections as a proxy.
    let mut listener = listener.with_http2().with_limits(Limits::for_proxies());
    if !proxies.is_empty() {
        let is_trusted = move |address| forward_auth::is_trusted(address, &proxies);
        listener = listener.for_proxies(is_trusted);
    }
    let space = RequestSpace::default();
    let handler = move |request: Request<Incoming>, peer: Peer| {
        let (console, router, dropped) = (console.clone(), router.clone(), dropped.clone());
        let space = space.clone();
        async move { answer(&console, router, request, &peer, &space, &dropped).await }
    };
    listener.serve(handler, drain).await;
}

async fn answer(
    console: &Console,
    router: Router,
    request: Request<Incoming>,
    peer: &Peer,
    space: &RequestSpace,
    dropped: &DropCounters,
) -> Response<Body> {
    let takes_gzip = compression::is_accepted(request.headers());
    let mut response = match prepare(console, request, peer, space, dropped).await {
        Ok((request, _used_space)) => {
            let Ok(response) = router.oneshot(request).await;
            let response = if takes_gzip { compression::compress(response).await } else { response };
            response.map(streamed_body)
        }
        Err(refusal) => refusal,
    };
    console.metrics.count_response(response.status());
    headers::add(response.headers_mut());
    response
}

/// Checks a request, and reads its body. Returns it with the space that it uses until it is answered.
///
/// Errors: the response to send.
async fn prepare(
    console: &Console,
    request: Request<Incoming>,
    peer: &Peer,
    space: &RequestSpace,
    dropped: &DropCounters,
) -> Result<(Request<RoutedBody>, UsedSpace), Response<Body>> {
    let host = requested_host(&request);
    if !host.is_some_and(|host| console.config.is_own_host(host)) {
        dropped.count(STAGE, "foreign_host");
        let why = format!(
            "this console has another name than {:?}: open the address in its setting `public_url`. A reverse proxy has to pass on \
             that name with its port",
            host.unwrap_or_default()
        );
        return Err(text_response(StatusCode::MISDIRECTED_REQUEST, &why));
    }
    let port = host.and_then(|host| host.rsplit_once(':')?.1.parse().ok());
    let limit = max_body_bytes(request.uri().path());
    let (mut parts, body) = request.into_parts();
    let address = client_address(console, peer, &parts);
    let Some(mut used) = space.wait_for(address).await else {
        dropped.count(STAGE, "too_many_requests");
        let why = "too many requests arrive at a time, and nothing was changed: try again soon";
        // A connection that is closed with unread bytes is reset, and its client may never see the answer.
        discard_body(Request::from_parts(parts, body)).await;
        return Err(with_connection_close(text_response(StatusCode::SERVICE_UNAVAILABLE, why)));
    };
    let body = Request::from_parts(parts.clone(), body);
    let body = read_counted_body(body, limit, |bytes| used.take(bytes)).await;
    let body = body.map_err(|refusal| describe_refusal(parts.uri.path(), limit, refusal))?;
    parts.extensions.insert(Client { address, port });
    Ok((Request::from_parts(parts, RoutedBody::from(body)), used))
}

/// Returns the host for which a request is. HTTP/2 has it in the address of the request.
fn requested_host<T>(request: &Request<T>) -> Option<&str> {
    let authority = request.uri().authority().map(http::uri::Authority::as_str);
    authority.or_else(|| request.headers().get(HOST)?.to_str().ok())
}

fn max_body_bytes(path: &str) -> usize {
    if POLICY_PATHS.contains(&path) || path == "/api/v1/feeds" { MAX_POLICY_BYTES } else { MAX_BODY_BYTES }
}

/// Returns the address of the browser. If a trusted proxy does not name it, that of the proxy counts.
fn client_address(console: &Console, peer: &Peer, parts: &Parts) -> IpAddr {
    let named = parts.headers.get_all(FORWARDED_FOR);
    let named = named.iter().map(http::HeaderValue::as_bytes);
    let proxies = &console.config.trusted_proxies;
    let address = forward_auth::client_address(peer.remote.ip(), named, proxies);
    address.unwrap_or_else(|_| peer.remote.ip().to_canonical())
}

#[cfg(test)]
mod tests;
