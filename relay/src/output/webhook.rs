//! Webhook: posts events as a JSON array, signed as <https://www.standardwebhooks.com> specifies.

mod content;

use super::{Batch, BatchLimits, Outcome, Output, Sink, reason};
use crate::{
    address::Address,
    format::{Encode, Json},
    http::{HttpClient, is_page},
    secret::{CurrentSecret, Secret, SecretSource, WEBHOOK_KEY_PREFIX},
    template::{Values, check_only_events},
    tls::TlsConfig,
};
use base64::{Engine as _, engine::general_purpose::STANDARD as BASE64};
use content::{Content, ContentTemplate};
use netguard_client::clock;
use netguard_daemon::config::HumanDuration;
use reqwest::{Method, RequestBuilder, Url, header::HeaderMap};
use ring::hmac;
use schemars::JsonSchema;
use serde::Deserialize;
use std::{
    collections::BTreeMap,
    path::PathBuf,
    time::{Duration, SystemTime},
};

/// The settings of a webhook.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct WebhookConfig {
    /// The address to which events are posted. If it contains a credential, use `url_file` or `url_env` instead.
    pub url: Option<String>,
    /// File with the address.
    pub url_file: Option<PathBuf>,
    /// Environment variable with the address.
    pub url_env: Option<String>,
    /// File with the key that signs each request: `whsec_` and Base64, or any other text.
    pub secret_file: Option<PathBuf>,
    /// Environment variable with that key.
    pub secret_env: Option<String>,
    /// File with a token that is sent as `Authorization: Bearer`.
    pub token_file: Option<PathBuf>,
    /// Environment variable with that token.
    pub token_env: Option<String>,
    /// Further headers by name. Their values are templates.
    pub headers: BTreeMap<String, String>,
    /// Secret headers: for each name, the file with its value.
    pub header_files: BTreeMap<String, PathBuf>,
    /// Secret headers: for each name, the environment variable with its value.
    pub header_envs: BTreeMap<String, String>,
    /// Template of the body, in the language of Jinja. Values are escaped for the header `Content-Type`, by default for JSON.
    pub body: Option<String>,
    /// Whether an answer with a whole HTML page confirms a request. Usually it comes from a sign-in page or a default site.
    pub accept_html: bool,
    /// The most events in one request.
    pub max_events: usize,
    /// How long to wait for an answer.
    pub timeout: HumanDuration,
    /// Certificates for the connection.
    pub tls: TlsConfig,
}

impl Default for WebhookConfig {
    fn default() -> Self {
        Self {
            url: None,
            url_file: None,
            url_env: None,
            secret_file: None,
            secret_env: None,
            token_file: None,
            token_env: None,
            headers: BTreeMap::new(),
            header_files: BTreeMap::new(),
            header_envs: BTreeMap::new(),
            body: None,
            accept_html: false,
            max_events: 500,
            timeout: HumanDuration(Duration::from_secs(30)),
            tls: TlsConfig::default(),
        }
    }
}

impl WebhookConfig {
    /// Returns the receiver. It reads its secrets for each request.
    ///
    /// Errors: what to correct in the settings.
    pub(crate) fn receiver(&self) -> anyhow::Result<Webhook> {
        let source = SecretSource::from_settings;
        let key = source("secret", self.secret_file.as_deref(), self.secret_env.as_deref())?;
        let token = source("token", self.token_file.as_deref(), self.token_env.as_deref())?;
        let (file, variable) = (self.url_file.as_deref(), self.url_env.as_deref());
        Ok(Webhook {
            content: ContentTemplate::new(self)?,
            http: HttpClient::new(&self.tls, self.timeout.0)?,
            address: Address::from_settings("a webhook", self.url.as_deref(), file, variable)?,
            key: key.map(CurrentSecret::new),
            token: token.map(CurrentSecret::new),
            accepts_html: self.accept_html,
        })
    }
}

impl Output for WebhookConfig {
    fn validate(&self) -> anyhow::Result<()> {
        anyhow::ensure!(self.max_events > 0, "max_events has to be at least 1");
        let webhook = self.receiver()?;
        for template in self.headers.values().chain(&self.body) {
            check_only_events(template)?;
        }
        webhook.check_secrets()
    }

    fn format(&self) -> Box<dyn Encode> {
        Box::new(Json)
    }

    fn limits(&self) -> BatchLimits {
        BatchLimits { events: self.max_events, ..BatchLimits::default() }
    }

    fn connect(&self) -> anyhow::Result<Box<dyn Sink>> {
        Ok(Box::new(self.receiver()?))
    }
}

/// The current credentials for a request.
#[derive(Debug)]
struct Credentials {
    url: Url,
    key: Option<Secret>,
    token: Option<Secret>,
    headers: HeaderMap,
    /// All secrets, which are removed from the server's answers.
    secrets: Vec<Secret>,
}

/// A server that receives signed requests.
#[derive(Debug)]
pub(crate) struct Webhook {
    pub(crate) content: ContentTemplate,
    http: HttpClient,
    address: Address,
    key: Option<CurrentSecret>,
    token: Option<CurrentSecret>,
    accepts_html: bool,
}

impl Webhook {
    fn credentials(&self) -> anyhow::Result<Credentials> {
        let read = |secret: &Option<CurrentSecret>| secret.as_ref().map(CurrentSecret::get).transpose();
        let (key, token) = (read(&self.key)?, read(&self.token)?);
        let (url, mut secrets) = self.address.get()?;
        secrets.extend(key.iter().chain(&token).cloned());
        let headers = self.content.secret_headers(&mut secrets)?;
        Ok(Credentials { url, key, token, headers, secrets })
    }

    /// Checks whether the secrets can be read and used.
    ///
    /// Errors: one is missing or malformed, or everybody on this host can read it.
    pub(crate) fn check_secrets(&self) -> anyhow::Result<()> {
        let request = self.request(Method::POST, "", self.content.without_body(), &self.credentials()?)?;
        anyhow::ensure!(request.build().is_ok(), "the token of the webhook has to be a single line of text");
        Ok(())
    }

    /// Sends a request without a body. A server that accepts only POST refuses it, which shows that it answers.
    ///
    /// Errors: there is no answer, or one that shows a wrong address or credential.
    pub(crate) async fn reach_server(&self) -> Result<(), String> {
        self.head().await?.check_reached()
    }

    /// Errors: there is no answer.
    pub(crate) async fn head(&self) -> Result<crate::http::Answer, String> {
        let credentials = self.credentials().map_err(|error| format!("{error:#}"))?;
        let request = self
            .request(Method::HEAD, "check", self.content.without_body(), &credentials)
            .map_err(|error| format!("{error:#}"))?;
        self.http.send(request, &credentials.secrets).await.map_err(reason)
    }

    /// Posts a request under an id that is the same for each attempt.
    pub(crate) async fn post(&self, id: &str, content: Content) -> Outcome {
        let prepared = self.credentials().and_then(|credentials| {
            let request = self.request(Method::POST, id, content, &credentials)?;
            Ok((request, credentials.secrets))
        });
        let (request, secrets) = match prepared {
            Ok(prepared) => prepared,
            Err(error) => return Outcome::Pause(format!("{error:#}")),
        };
        match self.http.send(request, &secrets).await {
            // Some chats report a failure only in the body.
            Ok(answer)
                if self.content.has_body()
                    && answer.object().is_some_and(|reply| reply.get("ok") == Some(&false.into())) =>
            {
                answer.confirmation("a webhook that has the message", false)
            }
            Ok(answer) => answer.confirmation(
                "a webhook without `accept_html: true`",
                self.accepts_html || !is_page(&answer.body),
            ),
            Err(outcome) => outcome,
        }
    }

    fn request(
        &self,
        method: Method,
        id: &str,
        Content { headers, body }: Content,
        credentials: &Credentials,
    ) -> anyhow::Result<RequestBuilder> {
        let seconds = clock::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default().as_secs();
        let mut request = self
            .http
            .client(&credentials.url)
            .request(method, credentials.url.clone())
            .headers(headers)
            .headers(credentials.headers.clone())
            .header("webhook-id", id)
            .header("webhook-timestamp", seconds);
        if let Some(key) = &credentials.key {
            request = request.header("webhook-signature", sign(key, id, seconds, &body)?);
        }
        if let Some(token) = &credentials.token {
            request = request.bearer_auth(token.expose());
        }
        Ok(request.body(body))
    }
}

#[tonic::async_trait]
impl Sink for Webhook {
    async fn send(&mut self, batch: &Batch) -> Vec<Outcome> {
        batch.answer_all(&match self.content.render(array(batch), Values::of_events) {
            Ok(content) => self.post(&batch.id(), content).await,
            Err(error) => Outcome::BatchRefused(error.to_string()),
        })
    }

    async fn check(&mut self) -> Result<(), String> {
        self.reach_server().await
    }
}

/// Returns the events as a JSON array.
fn array(batch: &Batch) -> Vec<u8> {
    let mut body = Vec::with_capacity(batch.size() + 2 * batch.len() + 2);
    body.push(b'[');
    for (_, event) in batch.iter() {
        if body.len() > 1 {
            body.extend(b",\n");
        }
        body.extend(event);
    }
    body.push(b']');
    body
}

/// Signs `ID.SECONDS.BODY` by HMAC with SHA-256.
fn sign(key: &Secret, id: &str, seconds: u64, body: &[u8]) -> anyhow::Result<String> {
    let key = match key.expose().strip_prefix(WEBHOOK_KEY_PREFIX) {
        Some(encoded) => BASE64.decode(encoded).map_err(|_| {
            anyhow::anyhow!(
                "the key of the webhook begins with {WEBHOOK_KEY_PREFIX}, but the rest is not Base64"
            )
        })?,
        None => key.expose().as_bytes().to_vec(),
    };
    anyhow::ensure!(!key.is_empty(), "the key of the webhook has nothing after {WEBHOOK_KEY_PREFIX}");
    let mut signature = hmac::Context::with_key(&hmac::Key::new(hmac::HMAC_SHA256, &key));
    signature.update(format!("{id}.{seconds}.").as_bytes());
    signature.update(body);
    Ok(format!("v1,{}", BASE64.encode(signature.sign())))
}

#[cfg(test)]
mod tests;
