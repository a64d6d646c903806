//! Requests to the model server.
//!
//! Invariants: a redirect is not followed, so that neither a question nor the key reaches another host; every wait and every answer is
//! bounded.

use super::chat::{Message, Reply};
use crate::config::AssistantConfig;
use anyhow::Context as _;
use netguard_daemon::config::{ConfigError, read_group_secret};
use netguard_daemon::tls::certificate_problem;
use reqwest::{Client, StatusCode, Url, header::CONTENT_TYPE};
use serde::Deserialize;
use serde_json::{Map, Value, json};
use std::{error::Error, path::PathBuf, time::Duration};

/// Largest accepted answer, in bytes.
const MAX_ANSWER_BYTES: usize = 1 << 20;
/// How much of a refusal is logged.
const MAX_REASON_CHARS: usize = 500;

/// A model on a server with OpenAI's API.
#[derive(Debug)]
pub(super) struct Model {
    client: Client,
    url: Url,
    name: String,
    key_file: Option<PathBuf>,
    request_fields: Map<String, Value>,
}

/// Why there is no answer.
#[derive(Debug, thiserror::Error)]
pub(super) enum ModelError {
    #[error("the key for the model server cannot be read: {0}")]
    Key(#[from] ConfigError),
    #[error("the model server cannot be reached: {0}")]
    Unreachable(String),
    #[error("the model did not answer in time")]
    TimedOut,
    #[error("the model server answered {}", explain(.0))]
    Refused(StatusCode),
    #[error("the model server answered with more than {MAX_ANSWER_BYTES} bytes")]
    TooLong,
    #[error("the answer of the model server cannot be understood: check `assistant.url`")]
    Nonsense,
    #[error("the model returned no text")]
    Silent,
}

/// Says what to check after a status that is no success.
fn explain(status: &StatusCode) -> String {
    let advice = match status.as_u16() {
        300..=399 => "redirects are not followed, so set `assistant.url` to the final address",
        401 | 403 => "check `assistant.key_file`",
        404 | 405 => "check `assistant.url` and `assistant.model`",
        413 => "the question and the state of the cluster are too long for it",
        429 => "it has too many requests, so try again later",
        503 => "it may still load the model, so try again later",
        _ => "the log of the console says why",
    };
    format!("{status}: {advice}")
}

#[derive(Deserialize)]
struct Completion {
    choices: Vec<Choice>,
}

#[derive(Deserialize)]
struct Choice {
    message: Reply,
}

impl Model {
    /// Creates a client whose requests may take up to `time_limit` each.
    ///
    /// Errors: a setting cannot be used.
    pub(super) fn new(config: &AssistantConfig, time_limit: Duration) -> anyhow::Result<Self> {
        let url = config.endpoint()?;
        let tls = config.tls.load().context("assistant")?;
        let client =
            netguard_http::builder("netguard-console", tls, time_limit, !netguard_http::is_loopback(&url))
                .build()
                .context("the client for the model server cannot be set up")?;
        Ok(Self {
            client,
            url,
            name: config.model.clone(),
            key_file: config.key_file.clone(),
            request_fields: config.request_fields.clone(),
        })
    }

    pub(super) fn name(&self) -> &str {
        &self.name
    }

    /// Returns the host that gets the questions.
    pub(super) fn host(&self) -> &str {
        self.url.host_str().unwrap_or_default()
    }

    /// Returns the model's next message. It may call the tools, if it can.
    pub(super) async fn complete(&self, messages: &[Message], tools: &[Value]) -> Result<Reply, ModelError> {
        match self.request(messages, tools).await {
            // For a model that cannot use tools, servers refuse the whole request, each with another status.
            Err(ModelError::Refused(status))
                if !tools.is_empty() && matches!(status.as_u16(), 400 | 422 | 500 | 501) =>
            {
                Ok(Reply { has_refused_tools: true, ..self.request(messages, &[]).await? })
            }
            other => other,
        }
    }

    async fn request(&self, messages: &[Message], tools: &[Value]) -> Result<Reply, ModelError> {
        let mut body = Value::Object(self.request_fields.clone());
        body["model"] = json!(self.name);
        body["messages"] = json!(messages);
        body["stream"] = json!(false);
        if !tools.is_empty() {
            body["tools"] = tools.into();
        }
        let mut request = self
            .client
            .post(self.url.clone())
            .header(CONTENT_TYPE, "application/json")
            .body(body.to_string());
        if let Some(file) = &self.key_file {
            // It is read each time, so that it can be replaced.
            request = request.bearer_auth(read_group_secret(file)?);
        }
        let mut response = request.send().await.map_err(|error| unreachable(&error))?;
        let status = response.status();
        if !status.is_success() {
            // The refusal of a key may repeat that key.
            if !matches!(status.as_u16(), 401 | 403) {
                let body = response.chunk().await.ok().flatten().unwrap_or_default();
                let reason: String = String::from_utf8_lossy(&body).chars().take(MAX_REASON_CHARS).collect();
                tracing::warn!(%status, ?reason, tools = tools.len(), "the model server refused a request");
            }
            return Err(ModelError::Refused(status));
        }
        let mut answer = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(|error| unreachable(&error))? {
            if answer.len() + chunk.len() > MAX_ANSWER_BYTES {
                return Err(ModelError::TooLong);
            }
            answer.extend_from_slice(&chunk);
        }
        let completion: Completion = serde_json::from_slice(&answer).map_err(|_| ModelError::Nonsense)?;
        completion.choices.into_iter().next().map(|choice| choice.message).ok_or(ModelError::Nonsense)
    }
}

/// Returns why a request failed, without its address.
fn unreachable(error: &reqwest::Error) -> ModelError {
    if error.is_timeout() {
        return ModelError::TimedOut;
    }
    // The last cause says most.
    let mut cause: &dyn Error = error;
    while let Some(next) = cause.source() {
        cause = next;
    }
    ModelError::Unreachable(certificate_problem(error).unwrap_or_else(|| cause.to_string()))
}
