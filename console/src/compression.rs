//! Compresses pages and lists, which then need a fifth of the bytes.

mod gzip;

use self::gzip::gzip;
use axum::body::{Body, Bytes, HttpBody as _, to_bytes};
use http::{
    HeaderMap, HeaderValue, Response,
    header::{ACCEPT_ENCODING, CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE, VARY},
    response::Parts,
};
use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard, PoisonError},
};

/// Shorter bodies fit into a packet anyway.
const MIN_BYTES: u64 = 1_000;
/// Media types that are text, without their parameters.
const TEXTS: [&str; 6] = [
    "text/html",
    "text/css",
    "text/javascript",
    "text/plain",
    "application/json",
    "application/problem+json",
];

/// Marks a response that is always the same, and for everybody, by a name of its own. It is compressed once: anybody may request it, as
/// often as they like.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Unchanging(pub(crate) &'static str);

/// Returns what was compressed of [`Unchanging`] responses, by name.
fn compressed() -> MutexGuard<'static, BTreeMap<&'static str, Bytes>> {
    static COMPRESSED: Mutex<BTreeMap<&str, Bytes>> = Mutex::new(BTreeMap::new());
    // No code that holds the lock can panic.
    COMPRESSED.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns whether the client reads gzip.
pub(crate) fn is_accepted(headers: &HeaderMap) -> bool {
    let accepted = headers.get_all(ACCEPT_ENCODING);
    let mut accepted =
        accepted.iter().filter_map(|value| value.to_str().ok()).flat_map(|value| value.split(','));
    accepted.any(|coding| {
        let (name, weight) = coding.split_once(';').unwrap_or((coding, ""));
        name.trim().eq_ignore_ascii_case("gzip")
            && !matches!(weight.trim(), "q=0" | "q=0.0" | "q=0.00" | "q=0.000")
    })
}

/// Compresses a response whose whole body is there. Streams and other media stay as they are.
pub(crate) async fn compress(response: Response<Body>) -> Response<Body> {
    let media =
        response.headers().get(CONTENT_TYPE).and_then(|media| media.to_str().ok()).unwrap_or_default();
    let media = media.split(';').next().unwrap_or_default().trim();
    let is_long = response.body().size_hint().exact().is_some_and(|bytes| bytes >= MIN_BYTES);
    if !is_long || !TEXTS.contains(&media) || response.headers().contains_key(CONTENT_ENCODING) {
        return response;
    }
    let (parts, body) = response.into_parts();
    let name = parts.extensions.get::<Unchanging>().map(|Unchanging(name)| *name);
    let known = name.and_then(|name| compressed().get(name).cloned());
    if let Some(known) = known {
        return packed_response(parts, known);
    }
    // The size of the body is known, and it is in memory already.
    let plain = to_bytes(body, usize::MAX).await.unwrap_or_default();
    let Some(packed) = gzip(&plain).map(Bytes::from) else {
        return Response::from_parts(parts, plain.into());
    };
    if let Some(name) = name {
        compressed().insert(name, packed.clone());
    }
    packed_response(parts, packed)
}

fn packed_response(mut parts: Parts, packed: Bytes) -> Response<Body> {
    parts.headers.remove(CONTENT_LENGTH);
    parts.headers.insert(CONTENT_ENCODING, HeaderValue::from_static("gzip"));
    parts.headers.append(VARY, HeaderValue::from_static("accept-encoding"));
    Response::from_parts(parts, packed.into())
}

#[cfg(test)]
mod tests {
    use super::*;
    use flate2::read::GzDecoder;
    use std::io::Read as _;

    #[test]
    fn gzip_is_only_used_for_clients_that_read_it() {
        for (value, expected) in [
            ("gzip", true),
            ("br;q=1.0, gzip;q=0.8", true),
            ("gzip;q=0", false),
            ("br", false),
            ("x-gzip", false),
        ] {
            let headers = HeaderMap::from_iter([(ACCEPT_ENCODING, HeaderValue::from_static(value))]);
            assert_eq!(is_accepted(&headers), expected, "{value}");
        }
    }

    #[tokio::test]
    async fn long_text_is_compressed_and_nothing_else() {
        let text = "decisions ".repeat(500);
        let answer = |media: &'static str, body: String| {
            let mut answer = Response::new(Body::from(body));
            answer.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(media));
            compress(answer)
        };
        let packed = answer("text/html; charset=utf-8", text.clone()).await;
        assert_eq!(packed.headers()[CONTENT_ENCODING], "gzip");
        let bytes = to_bytes(packed.into_body(), usize::MAX).await.unwrap();
        assert!(bytes.len() < text.len() / 5);
        let mut plain = String::new();
        GzDecoder::new(&*bytes).read_to_string(&mut plain).unwrap();
        assert_eq!(plain, text);
        for (media, body) in [("text/html", "short".to_owned()), ("image/png", text)] {
            assert!(!answer(media, body).await.headers().contains_key(CONTENT_ENCODING), "{media}");
        }
    }

    #[tokio::test]
    async fn what_never_changes_is_compressed_once() {
        let mut packed = Vec::new();
        for text in ["once ", "again "] {
            let mut answer = Response::new(Body::from(text.repeat(500)));
            answer.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("text/css"));
            answer.extensions_mut().insert(Unchanging("test"));
            let answer = compress(answer).await;
            assert_eq!(answer.headers()[CONTENT_ENCODING], "gzip");
            packed.push(to_bytes(answer.into_body(), usize::MAX).await.unwrap());
        }
        assert_eq!(packed[0], packed[1]);
    }
}
