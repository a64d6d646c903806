//! A writable collection of a TAXII 2.1 server, such as the TAXII push ingester of OpenCTI.

use super::{Platform, TIMEOUT, blocks, reply, time_of};
use crate::{
    output::{
        Batch, Outcome, Sink,
        endpoint::{Credential, Endpoint},
        reason,
    },
    tls::TlsConfig,
};
use anyhow::Context as _;
use netguard_client::backoff::Backoff;
use netguard_core::escape;
use netguard_daemon::config::HumanDuration;
use netguard_intel::stix::{SharedBlock, TAXII_JSON, Tlp, identity};
use reqwest::header::{ACCEPT, CONTENT_TYPE};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Value, json};
use std::{path::PathBuf, time::Duration};
use tokio::time::Instant;

const TARGET: &str = "a TAXII 2.1 server";
/// Shortest and longest bound of the random pause between two queries of a status.
const STATUS_PAUSES: (Duration, Duration) = (Duration::from_millis(200), Duration::from_secs(10));
/// Objects that are still pending after this time are sent again.
const MAX_PENDING: Duration = Duration::from_secs(600);

/// The settings of a TAXII collection.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct TaxiiConfig {
    /// The address of the collection, such as `https://opencti.example/taxii2/root/collections/ID`.
    pub url: String,
    /// File with a token that is sent as `Authorization: Bearer`.
    pub token_file: Option<PathBuf>,
    /// Environment variable with that token.
    pub token_env: Option<String>,
    /// The user, if there is no token.
    pub user: Option<String>,
    /// File with the user's password.
    pub password_file: Option<PathBuf>,
    /// Environment variable with that password.
    pub password_env: Option<String>,
    /// How widely readers may share the objects.
    pub tlp: Tlp,
    /// How long to wait for an answer.
    pub timeout: HumanDuration,
    /// Certificates for the connection.
    pub tls: TlsConfig,
}

impl Default for TaxiiConfig {
    fn default() -> Self {
        Self {
            url: String::new(),
            token_file: None,
            token_env: None,
            user: None,
            password_file: None,
            password_env: None,
            tlp: Tlp::default(),
            timeout: TIMEOUT,
            tls: TlsConfig::default(),
        }
    }
}

impl Platform for TaxiiConfig {
    fn sink(&self) -> anyhow::Result<Box<dyn Sink>> {
        let token = Credential::authorization(
            "Bearer",
            "token",
            self.token_file.as_deref(),
            self.token_env.as_deref(),
        )?;
        let user = Credential::user(
            self.user.as_deref(),
            self.password_file.as_deref(),
            self.password_env.as_deref(),
        )?;
        // OpenCTI shows the address with `/objects`.
        let url = self.url.trim_end_matches('/').trim_end_matches("/objects");
        let (root, id) = url
            .rsplit_once("/collections/")
            .filter(|(_, id)| !id.contains(['/', '?', '#']))
            .context("`url` has to be that of a collection: https://HOST/ROOT/collections/ID")?;
        let root = Endpoint::new(root, token.or(user)?, &self.tls, self.timeout.0)?;
        root.check_credential()?;
        Ok(Box::new(Taxii {
            root,
            collection: format!("collections/{id}"),
            tlp: self.tlp,
            has_identity: false,
        }))
    }
}

struct Taxii {
    root: Endpoint,
    /// The path of the collection below the root.
    collection: String,
    tlp: Tlp,
    /// Whether the identity was sent that sightings refer to.
    has_identity: bool,
}

impl Taxii {
    async fn get(&self, path: &str) -> Result<crate::http::Answer, Outcome> {
        self.root.send(self.root.http.get(self.root.url(path, &[])).header(ACCEPT, TAXII_JSON)).await
    }

    /// Adds objects, and returns their status as soon as it is complete.
    async fn add(&self, objects: &[Value]) -> Result<Value, Outcome> {
        let request = self.root.http.post(self.root.url(&format!("{}/objects/", self.collection), &[]));
        let request = request.header(ACCEPT, TAXII_JSON).header(CONTENT_TYPE, TAXII_JSON);
        let mut answer = self.root.send(request.body(json!({ "objects": objects }).to_string())).await?;
        let (mut backoff, began) = (Backoff::between(STATUS_PAUSES.0, STATUS_PAUSES.1), Instant::now());
        let is_plain = |id: &str| !id.contains(['/', '\\', '%']) && !id.starts_with('.');
        while began.elapsed() < MAX_PENDING {
            let status = reply(&answer, TARGET, "status")?;
            match (status["status"].as_str(), status["id"].as_str()) {
                (Some("complete"), _) => return Ok(status),
                (Some("pending"), Some(id)) if is_plain(id) => {
                    backoff.wait().await;
                    answer = self.get(&format!("status/{id}/")).await?;
                }
                _ => return Err(answer.unexpected(TARGET)),
            }
        }
        let why = "the server leaves the objects pending: check its workers".to_owned();
        Err(Outcome::Retry { after: Some(STATUS_PAUSES.1), why })
    }

    /// Checks that the server has an object, or a later version. Some servers report one that they had before as a failure.
    async fn confirm(&self, object: &Value, status: &Value) -> Result<(), Outcome> {
        let failures = status["failures"].as_array().map(Vec::as_slice).unwrap_or_default();
        let failure = failures.iter().find(|failure| failure["id"] == object["id"]);
        // A server need not list its failures.
        if failure.is_none() && status["failure_count"].as_u64().unwrap_or(0) <= failures.len() as u64 {
            return Ok(());
        }
        let id = object["id"].as_str().unwrap_or_default();
        let answer = self.get(&format!("{}/objects/{id}/", self.collection)).await?;
        if let Some(retry @ Outcome::Retry { .. }) = answer.failure() {
            return Err(retry);
        }
        let stored = Value::from(answer.object());
        let millis = |object: &Value| time_of(&object["modified"]).map(|at| at.as_micros() / 1_000);
        if stored["objects"].as_array().into_iter().flatten().any(|stored| millis(stored) >= millis(object)) {
            return Ok(());
        }
        let why = failure.and_then(|failure| failure["message"].as_str()).unwrap_or("it gave no reason");
        Err(Outcome::Refused(format!(
            "the server refused {id} ({})",
            escape::one_line(escape::beginning(why, 200))
        )))
    }

    async fn store(&mut self, blocks: &[SharedBlock]) -> Result<Vec<Outcome>, Outcome> {
        if !self.has_identity {
            self.add(&[identity()]).await?;
            self.has_identity = true;
        }
        let pairs: Vec<_> =
            blocks.iter().map(|block| [block.indicator(self.tlp), block.sighting(self.tlp)]).collect();
        self.store_pairs(&pairs).await
    }

    async fn store_pairs(&self, pairs: &[[Value; 2]]) -> Result<Vec<Outcome>, Outcome> {
        let (status, mut outcomes) = (self.add(pairs.as_flattened()).await?, Vec::new());
        let named = status["failures"].as_array().map_or(0, Vec::len) as u64;
        // OpenCTI names no failures, and its collections for pushing cannot be read.
        if pairs.len() > 1 && status["failure_count"].as_u64() > Some(named) {
            for half in pairs.chunks(pairs.len().div_ceil(2)) {
                outcomes.extend(Box::pin(self.store_pairs(half)).await?);
            }
            return Ok(outcomes);
        }
        for [indicator, sighting] in pairs {
            let confirmed = async {
                self.confirm(indicator, &status).await?;
                self.confirm(sighting, &status).await
            };
            match confirmed.await {
                Ok(()) => outcomes.push(Outcome::Delivered),
                Err(refused @ Outcome::Refused(_)) => outcomes.push(refused),
                Err(failure) => {
                    outcomes.resize(pairs.len(), failure);
                    break;
                }
            }
        }
        Ok(outcomes)
    }
}

#[tonic::async_trait]
impl Sink for Taxii {
    async fn send(&mut self, batch: &Batch) -> Vec<Outcome> {
        self.store(&blocks(batch)).await.unwrap_or_else(|failure| batch.answer_all(&failure))
    }

    async fn check(&mut self) -> Result<(), String> {
        let answer = self.get(&format!("{}/", self.collection)).await;
        let collection = answer.and_then(|answer| reply(&answer, TARGET, "can_write")).map_err(reason)?;
        if collection["can_write"] == true {
            return Ok(());
        }
        Err("the collection can only be read: check its `url`, and the rights of the user".to_owned())
    }
}
