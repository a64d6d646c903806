//! Elasticsearch and OpenSearch: documents for data streams, by `_bulk`.

use super::{
    Batch, BatchLimits, Outcome, Output, Sink,
    endpoint::{Credential, Endpoint},
    reason,
};
use crate::{
    format::{BulkDocument, Encode, INDEX_TEMPLATE},
    http::Answer,
    tls::TlsConfig,
};
use netguard_daemon::config::HumanDuration;
use reqwest::header::{CONTENT_LENGTH, CONTENT_TYPE};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Value, json};
use std::{path::PathBuf, time::Duration};
use tokio::time::Instant;

/// The target in messages.
const TARGET: &str = "a search engine";
/// Time after which the index template is checked again, since the target may have come back empty.
const TEMPLATE_VALID: Duration = Duration::from_secs(10);
/// The index template.
const TEMPLATE_PATH: &str = "_index_template/netguard";
/// The component templates in which operators change the settings of all logs, and those of NetGuard.
const CUSTOM_COMPONENTS: [&str; 2] = ["logs@custom", "netguard@custom"];
/// The parts of an answer that are read. Without the others it is a tenth as long.
const ANSWER_FILTER: &str =
    "items.*.status,items.*.error.type,items.*.error.reason,items.*.error.caused_by.reason";
/// Documents are about three times as large as the events, and 3 MiB are enough for one request.
const LIMITS: BatchLimits =
    BatchLimits { events: 2_000, bytes: 1 << 20, wait: Duration::from_millis(20), in_flight: 4 };

/// The settings of Elasticsearch and OpenSearch.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct ElasticsearchConfig {
    /// The address of the cluster.
    pub url: String,
    /// File with an API key in its encoded form.
    pub api_key_file: Option<PathBuf>,
    /// Environment variable with that key.
    pub api_key_env: Option<String>,
    /// The user, for targets without API keys.
    pub user: Option<String>,
    /// File with the user's password.
    pub password_file: Option<PathBuf>,
    /// Environment variable with that password.
    pub password_env: Option<String>,
    /// The end of the names of the data streams, which are `logs-netguard.TYPE-NAMESPACE`.
    pub namespace: String,
    /// Whether the relay creates the index template `netguard` and keeps it up to date.
    pub manage_template: bool,
    /// How long to wait for an answer.
    pub timeout: HumanDuration,
    /// Certificates for the connection.
    pub tls: TlsConfig,
}

impl Default for ElasticsearchConfig {
    fn default() -> Self {
        Self {
            url: String::new(),
            api_key_file: None,
            api_key_env: None,
            user: None,
            password_file: None,
            password_env: None,
            namespace: "default".to_owned(),
            manage_template: true,
            timeout: HumanDuration(Duration::from_secs(60)),
            tls: TlsConfig::default(),
        }
    }
}

impl ElasticsearchConfig {
    fn sink(&self) -> anyhow::Result<Elasticsearch> {
        let key = (self.api_key_file.as_deref(), self.api_key_env.as_deref());
        let password = (self.password_file.as_deref(), self.password_env.as_deref());
        let credential = Credential::authorization("ApiKey", "api_key", key.0, key.1)?
            .or(Credential::user(self.user.as_deref(), password.0, password.1)?)?;
        let endpoint = Endpoint::new(&self.url, credential, &self.tls, self.timeout.0)?;
        Ok(Elasticsearch {
            endpoint,
            namespace: self.namespace.clone(),
            manages_template: self.manage_template,
            template_seen_at: None,
        })
    }
}

impl Output for ElasticsearchConfig {
    fn validate(&self) -> anyhow::Result<()> {
        let allowed =
            |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || matches!(byte, b'_' | b'.');
        anyhow::ensure!(
            (1..=100).contains(&self.namespace.len()) && self.namespace.bytes().all(allowed),
            "`namespace` takes 1 to 100 of a-z, 0-9, '_', '.'"
        );
        self.sink()?.endpoint.check_credential()
    }

    fn format(&self) -> Box<dyn Encode> {
        Box::new(BulkDocument::new(&self.namespace))
    }

    fn limits(&self) -> BatchLimits {
        LIMITS
    }

    fn connect(&self) -> anyhow::Result<Box<dyn Sink>> {
        Ok(Box::new(self.sink()?))
    }
}

#[derive(Debug)]
struct Elasticsearch {
    endpoint: Endpoint,
    namespace: String,
    manages_template: bool,
    /// When the index template was last checked. Without one, the first event would create a plain index with guessed types.
    template_seen_at: Option<Instant>,
}

/// The state of the index template at the target.
#[derive(Debug, PartialEq, Eq)]
enum TemplateState {
    Current,
    MissingOrOld,
}

#[derive(Debug, Deserialize)]
struct Templates {
    index_templates: Vec<NamedTemplate>,
}

#[derive(Debug, Deserialize)]
struct NamedTemplate {
    index_template: Template,
}

#[derive(Debug, Deserialize)]
struct Template {
    #[serde(default)]
    version: u64,
}

impl Elasticsearch {
    async fn template_state(&self) -> Result<TemplateState, Outcome> {
        let answer =
            self.endpoint.send(self.endpoint.http.get(self.endpoint.url(TEMPLATE_PATH, &[]))).await?;
        if answer.status.as_u16() == 404 && (answer.body.is_empty() || answer.object().is_some()) {
            return Ok(TemplateState::MissingOrOld);
        }
        if let Some(failure) = answer.failure() {
            return Err(failure.map_text(template_advice));
        }
        let known: Templates = serde_json::from_slice(&answer.body).map_err(|_| answer.unexpected(TARGET))?;
        let version = known.index_templates.first().map_or(0, |known| known.index_template.version);
        let ours = serde_json::from_str(INDEX_TEMPLATE).map_or(0, |ours: Template| ours.version);
        Ok(if version >= ours { TemplateState::Current } else { TemplateState::MissingOrOld })
    }

    /// Returns the index template. It displaces Elasticsearch's own for logs, so it includes the lifecycle of that one.
    async fn template(&self) -> Result<String, Outcome> {
        let mut template: Value = serde_json::from_str(INDEX_TEMPLATE).unwrap_or_default();
        if self.has_component("logs@settings").await? {
            template["composed_of"] = json!([&["logs@settings"][..], &CUSTOM_COMPONENTS].concat());
            template["ignore_missing_component_templates"] = json!(CUSTOM_COMPONENTS);
        } else if self.has_component("logs-settings").await? {
            // Older versions have this name, and may refuse components that are missing.
            template["composed_of"] = json!(["logs-settings"]);
        }
        Ok(template.to_string())
    }

    async fn has_component(&self, name: &str) -> Result<bool, Outcome> {
        let url = self.endpoint.url(&format!("_component_template/{name}"), &[]);
        let answer = self.endpoint.send(self.endpoint.http.get(url)).await?;
        match answer.failure() {
            Some(failure @ Outcome::Retry { .. }) => Err(failure),
            Some(_) => Ok(false),
            None => Ok(answer.object().is_some_and(|reply| reply.contains_key("component_templates"))),
        }
    }

    /// Checks the address and the credential by a write without documents, which needs no right on the cluster.
    async fn check_empty_write(&self) -> Result<(), Outcome> {
        let request = self.endpoint.http.post(self.endpoint.url("_bulk", &[]));
        let request = request.header(CONTENT_TYPE, "application/x-ndjson").header(CONTENT_LENGTH, 0);
        let answer = self.endpoint.send(request).await?;
        let reply: Value = serde_json::from_slice(&answer.body).unwrap_or_default();
        match answer.confirmation(TARGET, reply["items"].is_array()) {
            Outcome::Delivered => Ok(()),
            Outcome::BatchRefused(_) if reply["error"]["type"].is_string() => Ok(()),
            failure => Err(failure),
        }
    }

    /// Checks the right to add documents. OpenSearch has no such query, and passes.
    async fn check_privileges(&self) -> Result<(), String> {
        let stream = format!("logs-netguard.decision-{}", self.namespace);
        let query = json!({ "index": [{ "names": [stream], "privileges": ["create_doc"] }] });
        let request = self.endpoint.http.post(self.endpoint.url("_security/user/_has_privileges", &[]));
        let request = request.header(CONTENT_TYPE, "application/json").body(query.to_string());
        let reply = self.endpoint.send(request).await.map_err(reason)?.object().unwrap_or_default();
        if reply.get("has_all_requested") == Some(&Value::Bool(false)) {
            return Err(format!(
                "the credential may not write to {stream}: give it `create_doc` on logs-netguard.*"
            ));
        }
        Ok(())
    }

    /// Creates the index template, unless the target has it.
    async fn ensure_template(&mut self) -> Result<(), Outcome> {
        if !self.manages_template || self.template_seen_at.is_some_and(|at| at.elapsed() < TEMPLATE_VALID) {
            return Ok(());
        }
        if self.template_state().await? == TemplateState::MissingOrOld {
            let request = self.endpoint.http.put(self.endpoint.url(TEMPLATE_PATH, &[]));
            let request = request.header(CONTENT_TYPE, "application/json").body(self.template().await?);
            match self.endpoint.send(request).await?.failure() {
                None => tracing::info!("created the index template `netguard`"),
                // The server refused the template, not an event.
                Some(Outcome::BatchRefused(why)) => return Err(Outcome::Pause(template_advice(&why))),
                Some(failure) => return Err(failure.map_text(template_advice)),
            }
        }
        self.template_seen_at = Some(Instant::now());
        Ok(())
    }
}

fn template_advice(why: &str) -> String {
    format!(
        "the index template `netguard` cannot be managed: {why}. Or create it yourself, and set `manage_template: false`"
    )
}

#[tonic::async_trait]
impl Sink for Elasticsearch {
    async fn send(&mut self, batch: &Batch) -> Vec<Outcome> {
        if let Err(outcome) = self.ensure_template().await {
            return batch.answer_all(&outcome);
        }
        let url = self.endpoint.url("_bulk", &[("filter_path", ANSWER_FILTER)]);
        let request = self.endpoint.http.post(url).header(CONTENT_TYPE, "application/x-ndjson");
        let request = request.body(batch.body());
        match self.endpoint.send(request).await {
            Ok(answer) => outcomes(&answer, batch),
            Err(outcome) => {
                self.template_seen_at = None;
                batch.answer_all(&outcome)
            }
        }
    }

    async fn check(&mut self) -> Result<(), String> {
        if self.manages_template {
            self.template_state().await.map_err(reason)?;
        }
        self.check_empty_write().await.map_err(reason)?;
        self.check_privileges().await
    }
}

#[derive(Debug, Deserialize)]
struct BulkAnswer {
    items: Vec<Item>,
}

#[derive(Debug, Deserialize)]
struct Item {
    create: Created,
}

#[derive(Debug, Deserialize)]
struct Created {
    status: u16,
    error: Option<ItemError>,
}

#[derive(Debug, Default, Deserialize)]
struct ItemError {
    r#type: Option<String>,
    reason: Option<String>,
    caused_by: Option<Cause>,
}

#[derive(Debug, Deserialize)]
struct Cause {
    reason: Option<String>,
}

fn outcomes(answer: &Answer, batch: &Batch) -> Vec<Outcome> {
    if let Some(outcome) = answer.failure() {
        return batch.answer_all(&outcome);
    }
    match serde_json::from_slice::<BulkAnswer>(&answer.body) {
        Ok(answer) => answer.items.into_iter().map(|item| outcome(item.create)).collect(),
        Err(_) => batch.answer_all(&answer.unexpected(TARGET)),
    }
}

/// Returns the outcome for one document.
fn outcome(Created { status, error }: Created) -> Outcome {
    if (200..=299).contains(&status) {
        return Outcome::Delivered;
    }
    let ItemError { r#type: kind, reason, caused_by } = error.unwrap_or_default();
    let kind = kind.unwrap_or_default();
    let cause =
        caused_by.and_then(|cause| cause.reason).map(|cause| format!(" ({cause})")).unwrap_or_default();
    let why = format!("{kind}: {}{cause}", reason.unwrap_or_default());
    match status {
        // An earlier request has created the document.
        409 if kind == "version_conflict_engine_exception" => Outcome::Delivered,
        400 => Outcome::Refused(why),
        // The index is blocked by an administrator or missing, or the credential may not write to it.
        401 | 403 | 404 => Outcome::Pause(why),
        _ => Outcome::Retry { after: None, why: format!("{status} {why}") },
    }
}

#[cfg(test)]
mod tests;
