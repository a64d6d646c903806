//! The HTTP requests of a fetch. Every wait and every answer is bounded, and every redirect is checked.

use crate::{
    FetchError,
    credential::Credential,
    reach::{GuardedResolver, Hosts},
    urls,
};
use netguard_client::{clock, cluster::parse_http_date};
use netguard_core::feed::{FeedSettings, Provider};
use netguard_daemon::tls::{TlsConfig, certificate_problem};
use netguard_intel::UnreadableList;
use reqwest::{Proxy, StatusCode, Url, header::HeaderMap};
use std::{error::Error, io, path::PathBuf, sync::Arc, time::Duration};

const MAX_REDIRECTS: usize = 3;
/// A request is repeated as often as the client of OTX does, with pauses that double.
const RETRIES: u32 = 5;
const FIRST_PAUSE: Duration = Duration::from_millis(500);
/// If a server requests a longer pause, the whole fetch is repeated after it.
const MAX_PAUSE: Duration = Duration::from_secs(60);
const SILENCE_TIMEOUT: Duration = Duration::from_secs(60);
/// The largest document needs 2 Mbit/s.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(600);

/// What a coordinator sets for all feeds.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FetchSettings {
    /// The directory with a file for each secret.
    pub secrets: PathBuf,
    /// It resolves the names, and so has to keep requests from inside addresses itself.
    pub proxy: Option<String>,
    /// Certificate authorities in addition to those of the host.
    pub ca_file: Option<PathBuf>,
}

impl Default for FetchSettings {
    fn default() -> Self {
        Self { secrets: "/etc/netguard/feeds".into(), proxy: None, ca_file: None }
    }
}

pub(crate) struct Client {
    http: reqwest::Client,
    allow_private: bool,
    /// Whether a fetch takes many requests, so that one failure must not end it.
    has_pages: bool,
    max_bytes: usize,
    pub(crate) credential: Credential,
    /// The URLs of the feed, with its secret.
    pub(crate) urls: Vec<Url>,
}

pub(crate) struct Answer {
    pub(crate) status: StatusCode,
    headers: HeaderMap,
    /// Empty unless the status is a success.
    body: Vec<u8>,
}

impl Client {
    /// Reads the secret and the certificates, so that each fetch has the current ones.
    pub(crate) fn new(
        settings: &FetchSettings,
        feed: &FeedSettings,
        hosts: Option<Hosts>,
        max_bytes: usize,
    ) -> Result<Self, FetchError> {
        let credential = Credential::read(&settings.secrets, feed)?;
        let urls = feed.urls.iter().map(|url| credential.url(url)).collect::<Result<_, _>>()?;
        let tls = TlsConfig { ca_file: settings.ca_file.clone(), ..TlsConfig::default() }
            .load_with_host_authorities()
            .map_err(|error| FetchError::new(format!("check the setting feeds.ca_file: {error:#}")))?;
        // With a proxy, only its own name is resolved here.
        let resolver =
            GuardedResolver { allow_private: feed.allow_private || settings.proxy.is_some(), hosts };
        let mut builder = netguard_http::builder("netguard", tls, REQUEST_TIMEOUT, false)
            .dns_resolver(Arc::new(resolver))
            .read_timeout(SILENCE_TIMEOUT);
        if let Some(proxy) = &settings.proxy {
            // The client would pass by a proxy with any other scheme.
            let url = Url::parse(proxy).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
            let proxy = url.and_then(|url| Proxy::all(url).ok());
            builder = builder
                .proxy(proxy.ok_or(FetchError::new("write the setting feeds.proxy like http://host:3128"))?);
        }
        Ok(Self {
            http: builder.build().map_err(failure)?,
            allow_private: feed.allow_private,
            has_pages: feed.provider != Provider::Url,
            max_bytes,
            credential,
            urls,
        })
    }

    /// Sends a GET, or a POST if there is a body.
    pub(crate) async fn send(
        &self,
        url: &Url,
        headers: &[(&str, &str)],
        body: Option<String>,
    ) -> Result<Answer, FetchError> {
        for retry in (0..RETRIES).filter(|_| self.has_pages) {
            let sent = self.send_once(url, headers, body.clone()).await;
            let usual = FIRST_PAUSE * (1 << retry);
            let pause = match &sent {
                Ok(answer) if matches!(answer.status.as_u16(), 429 | 500 | 502..=504) => {
                    answer.retry_after().or(Some(usual))
                }
                Ok(_) => None,
                // Each of these may have taken minutes.
                Err(error) => error.retry_after.filter(|_| retry < 2).map(|_| usual),
            };
            let Some(pause) = pause.filter(|pause| *pause <= MAX_PAUSE) else { return sent };
            tokio::time::sleep(pause).await;
        }
        self.send_once(url, headers, body).await
    }

    async fn send_once(
        &self,
        url: &Url,
        headers: &[(&str, &str)],
        body: Option<String>,
    ) -> Result<Answer, FetchError> {
        let mut url = url.clone();
        for _ in 0..=MAX_REDIRECTS {
            urls::check(&url, self.allow_private)?;
            if url.scheme() == "http" && self.urls.iter().all(|own| own.scheme() == "https") {
                return Err(FetchError::new("the server leads from https to http: check the URL"));
            }
            let request = match &body {
                Some(body) => self.http.post(url.clone()).body(body.clone()),
                None => self.http.get(url.clone()),
            };
            let mut request =
                headers.iter().fold(request, |request, (name, value)| request.header(*name, *value));
            if let Some((name, value)) = &self.credential.header
                && self.urls.iter().any(|own| own.origin() == url.origin())
            {
                request = request.header(*name, value);
            }
            let mut response = request.header("accept-encoding", "identity").send().await.map_err(failure)?;
            let mut answer =
                Answer { status: response.status(), headers: response.headers().clone(), body: Vec::new() };
            if let (301..=303 | 307 | 308, Some(location)) =
                (answer.status.as_u16(), answer.header("location"))
            {
                url = url
                    .join(location)
                    .map_err(|_| FetchError::new("the server redirects to no URL: check the URL"))?;
                continue;
            }
            while answer.status.is_success()
                && let Some(chunk) = response.chunk().await.map_err(failure)?
            {
                let announced = response.content_length().is_some_and(|rest| rest > self.max_bytes as u64);
                if announced || answer.body.len() + chunk.len() > self.max_bytes {
                    return Err(UnreadableList::TooLarge(self.max_bytes).into());
                }
                answer.body.extend_from_slice(&chunk);
            }
            return Ok(answer);
        }
        Err(FetchError::new(format!(
            "the server redirects more than {MAX_REDIRECTS} times: use the last URL"
        )))
    }
}

impl Answer {
    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name)?.to_str().ok().map(str::trim)
    }

    /// Returns the body of a successful answer.
    pub(crate) fn body(self) -> Result<Vec<u8>, FetchError> {
        let advice = match self.status.as_u16() {
            200 | 203 | 204 | 206 => return Ok(self.body),
            401 | 403 => "check the key or password that --secret names, and its rights",
            407 => "check the setting feeds.proxy",
            429 => "fetch less often, with --every",
            500.. => "check the server if this lasts",
            _ => "check the URL and --provider",
        };
        Err(FetchError {
            why: format!("the server answered {}: {advice}", self.status),
            retry_after: self.retry_after(),
        })
    }

    fn retry_after(&self) -> Option<Duration> {
        let text = self.header("retry-after")?;
        text.parse()
            .map(Duration::from_secs)
            .ok()
            .or_else(|| parse_http_date(text)?.duration_since(clock::now()).ok())
    }
}

fn failure(error: reqwest::Error) -> FetchError {
    let error = error.without_url();
    let mut cause: &(dyn Error + 'static) = &error;
    // The source of an I/O error skips the error inside it.
    while let Some(next) =
        cause.downcast_ref().and_then(io::Error::get_ref).map(|inner| inner as _).or(cause.source())
    {
        cause = next;
    }
    let why = match certificate_problem(&error) {
        _ if cause.is::<FetchError>() => cause.to_string(),
        Some(problem) => {
            // Feeds cannot pin certificates.
            problem.split(", or compare").next().unwrap_or_default().replace("tls.ca_file", "feeds.ca_file")
        }
        _ if error.is_timeout() => {
            "the server did not answer in time: check the URL, and the setting feeds.proxy".to_owned()
        }
        _ => format!(
            "the connection failed ({cause}): check the URL, and whether the coordinators can reach it"
        ),
    };
    // A server that was reached may answer the next request.
    FetchError { why, retry_after: (!error.is_connect()).then_some(Duration::ZERO) }
}
