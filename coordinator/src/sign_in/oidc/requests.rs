//! Requests to the OpenID Connect provider.
//!
//! Invariants: redirects are not followed, so that no code or secret reaches another host. Each request has a time limit, and each answer
//! a maximum size.

use super::config::OidcConfig;
use anyhow::Context as _;
use openidconnect::{HttpRequest, HttpResponse};
use std::time::Duration;

/// Timeout of a request. A sign-in needs up to four.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// Largest accepted answer, in bytes. The keys of a provider have a few KiB.
const MAX_ANSWER_BYTES: usize = 1 << 20;

/// The error of a request.
#[derive(Debug, thiserror::Error)]
pub(super) enum HttpError {
    #[error(transparent)]
    Request(#[from] reqwest::Error),
    #[error("the answer is longer than {MAX_ANSWER_BYTES} bytes")]
    TooLong,
}

/// Creates a client for a provider.
///
/// Errors: its address is not allowed, or the file with the certificate authorities cannot be used.
pub(super) fn client(config: &OidcConfig) -> anyhow::Result<reqwest::Client> {
    let url = config.url()?;
    let tls = config.tls.with_ca_file(config.ca_file.as_deref()).context("sign_in.oidc")?;
    netguard_http::builder(
        "netguard-coordinator",
        tls.load().context("sign_in.oidc")?,
        REQUEST_TIMEOUT,
        !netguard_http::is_loopback(&url),
    )
    .https_only(url.scheme() == "https")
    .build()
    .context("the client for the OpenID Connect provider cannot be set up")
}

/// Sends a request of the library and reads the answer.
pub(super) async fn send(client: reqwest::Client, request: HttpRequest) -> Result<HttpResponse, HttpError> {
    let mut answer = client.execute(request.try_into()?).await?;
    let mut body = Vec::new();
    while let Some(chunk) = answer.chunk().await? {
        if body.len() + chunk.len() > MAX_ANSWER_BYTES {
            return Err(HttpError::TooLong);
        }
        body.extend_from_slice(&chunk);
    }
    let mut response = HttpResponse::new(body);
    *response.status_mut() = answer.status();
    *response.headers_mut() = answer.headers().clone();
    Ok(response)
}
