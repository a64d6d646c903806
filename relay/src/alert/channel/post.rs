//! Channels that accept messages as JSON at an address.

use super::Sent;
use crate::{
    address::Address,
    http::{Answer, HttpClient},
    output::{Outcome, reason},
    secret::Secret,
    tls::TlsConfig,
};
use reqwest::{Url, header::CONTENT_TYPE};
use serde_json::Value;
use std::{path::Path, time::Duration};

/// Time limit for an answer.
const TIMEOUT: Duration = Duration::from_secs(15);

/// The service at an address.
#[derive(Debug, Clone, Copy)]
pub(super) struct Service {
    /// The name in messages.
    pub(super) name: &'static str,
    /// Returns whether a success is the answer with which the service confirms a message.
    pub(super) confirms: fn(&Answer) -> bool,
}

/// An address to which JSON is posted.
#[derive(Debug)]
pub(super) struct Poster {
    http: HttpClient,
    address: Address,
}

impl Poster {
    /// Takes the address from the settings `url`, `url_file` and `url_env` of `what`.
    ///
    /// Errors: what to correct.
    pub(super) fn new(
        what: &str,
        (url, file, variable): (Option<&str>, Option<&Path>, Option<&str>),
        tls: &TlsConfig,
    ) -> anyhow::Result<Self> {
        let address = Address::from_settings(what, url, file, variable)?;
        Ok(Self { http: HttpClient::new(tls, TIMEOUT)?, address })
    }

    /// Errors: the address cannot be read.
    pub(super) fn check(&self) -> anyhow::Result<()> {
        self.address.get().map(drop)
    }

    /// Sends a request without a body. Most services refuse it, which shows that they answer.
    ///
    /// Errors: there is no answer, or one that shows a wrong address or credential.
    pub(super) async fn reach(&self, service: Service) -> Result<(), String> {
        let answer = self.head().await?;
        if answer.status.is_success() && answer.content_type == "text/html" {
            return Err(reason(answer.unexpected(service.name)));
        }
        answer.check_reached()
    }

    /// Errors: there is no answer.
    pub(super) async fn ping(&self) -> Result<(), String> {
        self.head().await.map(drop)
    }

    async fn head(&self) -> Result<Answer, String> {
        let (url, secrets) = self.address.get().map_err(|error| format!("{error:#}"))?;
        self.http.send(self.http.head(url), &secrets).await.map_err(reason)
    }

    /// Requests a JSON object at a path below the address.
    ///
    /// Errors: there is no such answer.
    pub(super) async fn reach_object(&self, service: Service, path: &str) -> Result<(), String> {
        let (url, secrets) = self.address.get().map_err(|error| format!("{error:#}"))?;
        let answer = self.http.send(self.http.get(below(url, path)), &secrets).await.map_err(reason)?;
        match answer.confirmation(service.name, answer.object().is_some()) {
            Outcome::Delivered => Ok(()),
            failure => Err(reason(failure)),
        }
    }

    /// Posts a message. `secrets` are those in its body, and `path` is added to the address.
    pub(super) async fn post(&self, service: Service, path: &str, body: &Value, secrets: &[Secret]) -> Sent {
        let (url, mut all_secrets) = match self.address.get() {
            Ok(address) => address,
            Err(error) => return Outcome::Pause(format!("{error:#}")).into(),
        };
        all_secrets.extend_from_slice(secrets);
        let url = if path.is_empty() { url } else { below(url, path) };
        let request = self.http.post(url).header(CONTENT_TYPE, "application/json").body(body.to_string());
        match self.http.send(request, &all_secrets).await {
            Ok(answer) => answer.confirmation(service.name, (service.confirms)(&answer)).into(),
            Err(outcome) => outcome.into(),
        }
    }
}

/// Returns the address of a path below that of a server.
fn below(mut url: Url, path: &str) -> Url {
    let path = format!("{}/{path}", url.path().trim_end_matches('/'));
    url.set_path(&path);
    url
}
