//! HTTP requests to targets, and the evaluation of the answers.
//!
//! Invariants: a redirect is not followed, so that no credential reaches another host. Every wait and every answer is
//! bounded. No secret in a request is in its result, even if the server repeats it.

mod proxy;

pub(crate) use proxy::{proxy_for, with_proxy};

use crate::{
    output::{Outcome, reason},
    secret::{Secret, redact},
    tls::{TlsConfig, certificate_problem},
};
use anyhow::Context as _;
use netguard_client::{clock, cluster::parse_http_date};
use netguard_core::escape;
use reqwest::{
    Request, RequestBuilder, StatusCode, Url,
    header::{CONTENT_TYPE, HeaderMap, LOCATION, RETRY_AFTER, SET_COOKIE},
};
use serde_json::{Map, Value};
use std::{error::Error, time::Duration};

/// Maximum number of bytes read of an answer. A search engine reports on each event of a batch.
pub(crate) const MAX_ANSWER_BYTES: usize = 8 << 20;
/// Maximum number of characters of an answer in a reason.
const MAX_EXCERPT: usize = 200;
/// Number of bytes within which a web page has its first tag, as browsers assume when they look for its encoding.
const PAGE_BEGINNING: usize = 1_024;
/// Time limit for opening a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// Pause before the next attempt at a server that accepts no connection. The attempt costs little, and events
/// arrive again as soon as the server is back.
const AWAY_PAUSE: Duration = Duration::from_secs(1);

/// Pause after an answer that the protocol does not define. No single event can be its cause.
const UNEXPECTED_PAUSE: Duration = Duration::from_secs(10);

/// Sends requests over connections that it keeps open.
#[derive(Debug, Clone)]
pub struct HttpClient {
    client: reqwest::Client,
    /// Uses the proxy of the environment.
    proxied: reqwest::Client,
}

/// The answer of a server.
#[derive(Debug)]
pub struct Answer {
    pub status: StatusCode,
    pub body: Vec<u8>,
    /// The type of the body in lower case, without parameters. Empty if the server names none.
    pub content_type: String,
    /// The pause that the server requests before the next request.
    retry_after: Option<Duration>,
    /// The scheme, host and port to which it redirects.
    redirect_host: Option<String>,
    /// The names and values of the cookies that it sets.
    pub(crate) cookies: Vec<(String, String)>,
    /// The proxy that passed the answer on, or gave it.
    proxy: Option<String>,
}

impl HttpClient {
    /// Creates a client whose requests may take up to `timeout` each.
    ///
    /// Errors: a file in the TLS settings cannot be used.
    pub fn new(tls: &TlsConfig, timeout: Duration) -> anyhow::Result<Self> {
        let tls = tls.load()?;
        let build = |is_proxied| {
            netguard_http::builder("netguard-relay", tls.clone(), timeout, is_proxied)
                .connect_timeout(CONNECT_TIMEOUT)
                .build()
                .context("the HTTP client cannot be set up")
        };
        Ok(Self { client: build(false)?, proxied: build(true)? })
    }

    /// Returns the client for an address.
    #[must_use]
    pub fn client(&self, url: &Url) -> &reqwest::Client {
        if proxy_for(url).is_some() { &self.proxied } else { &self.client }
    }

    pub fn post(&self, url: Url) -> RequestBuilder {
        self.client.post(url)
    }

    pub fn head(&self, url: Url) -> RequestBuilder {
        self.client.head(url)
    }

    pub fn get(&self, url: Url) -> RequestBuilder {
        self.client.get(url)
    }

    pub fn patch(&self, url: Url) -> RequestBuilder {
        self.client.patch(url)
    }

    pub fn put(&self, url: Url) -> RequestBuilder {
        self.client.put(url)
    }

    /// Sends a request and reads the answer, of which at most `MAX_ANSWER_BYTES` are kept. `secrets` are those in the
    /// request.
    ///
    /// Errors: there was no complete answer. Returns the outcome for the events in the request.
    pub async fn send(&self, request: RequestBuilder, secrets: &[Secret]) -> Result<Answer, Outcome> {
        let request = request.build().map_err(|error| outcome_of_error(&error))?;
        let proxy = proxy_for(request.url());
        match self.exchange(request).await {
            Ok(mut answer) => {
                answer.redact(secrets);
                Ok(Answer { proxy, ..answer })
            }
            Err(outcome) => Err(outcome.map_text(|why| with_proxy(&redact(secrets, why), proxy.as_deref()))),
        }
    }

    async fn exchange(&self, request: Request) -> Result<Answer, Outcome> {
        let mut response =
            self.client(request.url()).execute(request).await.map_err(|error| outcome_of_error(&error))?;
        let headers = response.headers();
        let mut answer = Answer {
            status: response.status(),
            retry_after: retry_after(headers),
            redirect_host: redirect_host(response.url(), headers),
            content_type: content_type(headers),
            cookies: cookies(headers),
            proxy: None,
            body: Vec::new(),
        };
        while let Some(chunk) = response.chunk().await.map_err(|error| outcome_of_error(&error))? {
            let space = MAX_ANSWER_BYTES - answer.body.len();
            answer.body.extend_from_slice(chunk.get(..space).unwrap_or(&chunk));
            if answer.body.len() == MAX_ANSWER_BYTES {
                break;
            }
        }
        Ok(answer)
    }
}

impl Answer {
    /// Removes secrets, since a server may repeat the request. A reason contains only the beginning of the body, in which
    /// a part of a secret would not be recognised any more.
    fn redact(&mut self, secrets: &[Secret]) {
        self.redirect_host = self.redirect_host.take().map(|host| redact(secrets, &host));
        for secret in secrets {
            if contains(&self.body, secret.expose()) {
                self.body = secret.redact(&String::from_utf8_lossy(&self.body)).into_bytes();
            }
        }
    }

    /// Returns the outcome for all events in the request according to the status, or `None` for a success.
    /// Protocols in which a status has another meaning handle it before.
    #[must_use]
    pub fn failure(&self) -> Option<Outcome> {
        let status = self.status;
        let reason = || format!("the server answered {status}{}", self.excerpt());
        let outcome = match status.as_u16() {
            200..=299 => return None,
            300..=399 => {
                let host = self.redirect_host.as_deref().unwrap_or("another address");
                Outcome::Pause(format!(
                    "the server redirects to {host}, which is not followed: set `url` to the final address"
                ))
            }
            400 | 422 => Outcome::BatchRefused(reason()),
            407 => Outcome::Pause(format!("{}: check the user and password of the proxy", reason())),
            403 if self.proxy.is_some() => {
                Outcome::Pause(format!("{}: check the proxy's rules, and the credentials", reason()))
            }
            401 | 403 => Outcome::Pause(format!("{}: check the credentials of this output", reason())),
            404 | 405 | 410 | 415 => Outcome::Pause(format!("{}: check the `url` of this output", reason())),
            413 => Outcome::TooLarge,
            _ => Outcome::Retry { after: self.retry_after, why: reason() },
        };
        Some(outcome.map_text(|why| with_proxy(why, self.proxy.as_deref())))
    }

    /// Returns the outcome for a protocol in which one answer confirms a whole request. `is_confirmed`: this is that
    /// answer of the `target`.
    #[must_use]
    pub fn confirmation(&self, target: &str, is_confirmed: bool) -> Outcome {
        self.failure()
            .unwrap_or_else(|| if is_confirmed { Outcome::Delivered } else { self.unexpected(target) })
    }

    /// Returns the outcome for a success that is not the answer of the `target`, such as a page for signing in.
    #[must_use]
    pub fn unexpected(&self, target: &str) -> Outcome {
        let body = if is_page(&self.body) { " with a web page".to_owned() } else { self.excerpt() };
        let why = format!(
            "the answer is not that of {target}: check the `url`. The server answered {}{body}",
            self.status
        );
        Outcome::Retry { after: Some(UNEXPECTED_PAUSE), why: with_proxy(&why, self.proxy.as_deref()) }
    }

    /// Checks the answer to a request without a body at an address that accepts only POST.
    ///
    /// Errors: the answer shows another fault than the method or the missing body.
    pub fn check_reached(&self) -> Result<(), String> {
        match self.failure() {
            Some(failure) if self.status == StatusCode::NOT_FOUND => Err(format!(
                "{}. Some services answer so to all but a message: try `netguard alerts test` or `outputs test`",
                reason(failure)
            )),
            Some(failure) if !matches!(self.status.as_u16(), 400 | 405 | 411 | 415 | 422 | 501) => {
                Err(reason(failure))
            }
            _ => Ok(()),
        }
    }

    /// Returns the body, if it is a JSON object.
    #[must_use]
    pub fn object(&self) -> Option<Map<String, Value>> {
        serde_json::from_slice(&self.body).ok()
    }

    /// Returns the beginning of the body for a reason, in brackets, or an empty text.
    fn excerpt(&self) -> String {
        let text =
            String::from_utf8_lossy(self.body.get(..MAX_EXCERPT * 4).unwrap_or(&self.body)).into_owned();
        let text: String = text.trim().chars().take(MAX_EXCERPT).collect();
        if text.is_empty() { text } else { format!(" ({})", escape::one_line(&text)) }
    }
}

/// Returns whether a body is a whole HTML document. Its content type shows nothing: PHP calls every answer HTML.
pub(crate) fn is_page(body: &[u8]) -> bool {
    let beginning = body.get(..PAGE_BEGINNING).unwrap_or(body).to_ascii_lowercase();
    let beginning = beginning.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&beginning).trim_ascii_start();
    beginning.starts_with(b"<")
        && ["<!doctype html", "<html", "<head>", "<meta ", "<body"].iter().any(|tag| contains(beginning, tag))
}

fn content_type(headers: &HeaderMap) -> String {
    let value = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default();
    value.split(';').next().unwrap_or_default().trim().to_ascii_lowercase()
}

fn cookies(headers: &HeaderMap) -> Vec<(String, String)> {
    let pairs = headers.get_all(SET_COOKIE).iter().filter_map(|cookie| {
        let (name, value) = cookie.to_str().ok()?.split(';').next()?.split_once('=')?;
        Some((name.trim().to_owned(), value.trim().to_owned()))
    });
    pairs.collect()
}

fn contains(body: &[u8], text: &str) -> bool {
    !text.is_empty() && body.windows(text.len()).any(|part| part == text.as_bytes())
}

fn outcome_of_error(error: &reqwest::Error) -> Outcome {
    if let Some(problem) = certificate_problem(error) {
        return Outcome::Pause(problem);
    }
    if error.is_builder() {
        return Outcome::Pause("the request cannot be made: check the `url` of this output".to_owned());
    }
    let why = match error.source() {
        _ if error.is_timeout() => "the server did not answer in time".to_owned(),
        // The error itself contains the URL. The last cause is the most specific one.
        Some(cause) => format!("the connection failed: {}", root_cause(cause)),
        None => "the connection failed".to_owned(),
    };
    Outcome::Retry { after: error.is_connect().then_some(AWAY_PAUSE), why }
}

fn root_cause<'a>(error: &'a (dyn Error + 'static)) -> &'a (dyn Error + 'static) {
    let mut last = error;
    while let Some(next) = last.source() {
        last = next;
    }
    last
}

/// Parses `Retry-After`, which has seconds or a date (RFC 9110 section 10.2.3). Returns `None` for a pause of 0, so that
/// the usual one applies, and the server is not called constantly.
fn retry_after(headers: &HeaderMap) -> Option<Duration> {
    let text = headers.get(RETRY_AFTER)?.to_str().ok()?.trim();
    let pause = match text.parse() {
        Ok(seconds) => Duration::from_secs(seconds),
        Err(_) => parse_http_date(text)?.duration_since(clock::now()).unwrap_or_default(),
    };
    Some(pause).filter(|pause| !pause.is_zero())
}

/// Returns the scheme, host and port in `Location`. The rest may be a secret.
fn redirect_host(from: &Url, headers: &HeaderMap) -> Option<String> {
    let location = from.join(headers.get(LOCATION)?.to_str().ok()?).ok()?;
    let origin = location.origin();
    let place = if origin == from.origin() { "another path of " } else { "" };
    origin.is_tuple().then(|| format!("{place}{}", origin.ascii_serialization()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer(status: u16, body: &str) -> Answer {
        Answer {
            status: StatusCode::from_u16(status).unwrap(),
            body: body.as_bytes().to_vec(),
            content_type: String::new(),
            cookies: Vec::new(),
            proxy: None,
            retry_after: Some(Duration::from_secs(7)),
            redirect_host: Some("other.example".to_owned()),
        }
    }

    #[test]
    fn each_status_has_one_meaning_and_unknown_ones_are_retried() {
        let meaning = |status| match answer(status, "").failure() {
            None => "delivered",
            Some(Outcome::Pause(_)) => "pause",
            Some(Outcome::TooLarge) => "halve",
            Some(Outcome::BatchRefused(_)) => "refused",
            Some(Outcome::Retry { after, .. }) => {
                assert_eq!(after, Some(Duration::from_secs(7)));
                "retry"
            }
            other => panic!("{other:?}"),
        };
        for (statuses, expected) in [
            (&[200, 201, 202, 204][..], "delivered"),
            (&[301, 302, 307, 308, 401, 403, 404, 405, 410], "pause"),
            (&[413], "halve"),
            (&[400, 422], "refused"),
            (&[408, 418, 425, 429, 500, 502, 503, 504, 599], "retry"),
        ] {
            for status in statuses {
                assert_eq!(meaning(*status), expected, "{status}");
            }
        }
    }

    #[test]
    fn reasons_have_the_beginning_of_the_answer_without_control_characters() {
        let long = format!("\u{1b}[2Jno\n{}", "x".repeat(10_000));
        let Some(Outcome::BatchRefused(why)) = answer(400, &long).failure() else { panic!("not refused") };
        assert!(why.starts_with("the server answered 400 Bad Request (\\u{1b}[2Jno\\nxxx"), "{why}");
        assert!(why.len() < 300);
        let Some(Outcome::Pause(why)) = answer(302, "").failure() else { panic!("not paused") };
        assert!(why.contains("redirects to other.example"), "{why}");
    }

    #[test]
    fn a_secret_that_begins_at_the_end_of_a_reason_is_not_shown_in_part() {
        let mut answer = answer(401, &format!("{} s3cr3t-t0ken", "x".repeat(MAX_EXCERPT - 5)));
        answer.redact(&["s3cr3t-t0ken".to_owned().into()]);
        let Some(Outcome::Pause(why)) = answer.failure() else { panic!("not paused") };
        assert!(why.contains("x ***") && !why.contains("s3c"), "{why}");
    }

    #[test]
    fn retry_after_has_seconds_or_a_date() {
        let parse = |text: &str| {
            let mut headers = HeaderMap::new();
            headers.insert(RETRY_AFTER, text.parse().unwrap());
            retry_after(&headers)
        };
        assert_eq!(parse("120"), Some(Duration::from_secs(120)));
        for over in ["Fri, 18 Dec 2020 15:58:18 GMT", "0"] {
            assert_eq!(parse(over), None, "the usual pause follows");
        }
        assert_eq!(parse("soon"), None);
        assert_eq!(retry_after(&HeaderMap::new()), None);
    }
}
