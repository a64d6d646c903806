//! AlienVault OTX: an existing pulse, with an indicator for each address.
//!
//! OTX does not recognise a repeated request, so the pulse is read whenever it is uncertain what it has.

use super::{Platform, TIMEOUT, blocks, reply};
use crate::{
    output::{
        Batch, Outcome, Sink,
        endpoint::{Credential, Endpoint},
        reason,
    },
    secret::{CurrentSecret, SecretSource},
    tls::TlsConfig,
};
use anyhow::Context as _;
use netguard_core::{
    net::Prefix,
    time::{Timestamp, parse_iso_time},
};
use netguard_daemon::config::HumanDuration;
use netguard_intel::stix::{SharedBlock, stix_time};
use reqwest::header::{CONTENT_TYPE, HeaderName};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Value, json};
use std::{collections::BTreeMap, path::PathBuf};

const TARGET: &str = "OTX";
/// The indicators on a page, as OTX's own client requests them, and the most pages: together as many as the ledger has decisions.
const PAGE: &str = "2000";
const MAX_PAGES: u32 = 100;
/// Precedes the time of its version in the description of an indicator.
const AS_OF: &str = "As of ";

/// The settings of OTX.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct OtxConfig {
    /// The id of a pulse of yours: the 24 characters at the end of its address.
    pub pulse: String,
    /// File with your OTX key.
    pub api_key_file: Option<PathBuf>,
    /// Environment variable with that key.
    pub api_key_env: Option<String>,
    /// The address of the server.
    pub url: String,
    /// How long to wait for an answer.
    pub timeout: HumanDuration,
    /// Certificates for the connection.
    pub tls: TlsConfig,
}

impl Default for OtxConfig {
    fn default() -> Self {
        Self {
            pulse: String::new(),
            api_key_file: None,
            api_key_env: None,
            url: "https://otx.alienvault.com".to_owned(),
            timeout: TIMEOUT,
            tls: TlsConfig::default(),
        }
    }
}

impl Platform for OtxConfig {
    fn sink(&self) -> anyhow::Result<Box<dyn Sink>> {
        anyhow::ensure!(
            self.pulse.len() == 24 && self.pulse.bytes().all(|byte| byte.is_ascii_alphanumeric()),
            "`pulse` takes the 24 characters at the end of the pulse's address"
        );
        let key = SecretSource::from_settings(
            "api_key",
            self.api_key_file.as_deref(),
            self.api_key_env.as_deref(),
        )?;
        let secret = CurrentSecret::new(key.context("OTX needs `api_key_file` or `api_key_env`")?);
        let key = Credential::Header { name: HeaderName::from_static("x-otx-api-key"), scheme: "", secret };
        let endpoint = Endpoint::new(&self.url, key, &self.tls, self.timeout.0)?;
        endpoint.check_credential()?;
        Ok(Box::new(Otx { endpoint, pulse: format!("api/v1/pulses/{}", self.pulse), known: None }))
    }
}

struct Otx {
    endpoint: Endpoint,
    /// The path of the pulse.
    pulse: String,
    /// What the pulse has. `None` at first, and after a failure.
    known: Option<BTreeMap<Prefix, Stored>>,
}

/// An indicator of the pulse.
#[derive(Default)]
struct Stored {
    /// Null until the pulse is read again.
    id: Value,
    version: Option<Timestamp>,
}

impl Otx {
    async fn page(&self, number: u32, limit: &str) -> Result<Value, Outcome> {
        let parameters = [("limit", limit), ("include_inactive", "1"), ("page", &number.to_string())];
        let url = self.endpoint.url(&format!("{}/indicators", self.pulse), &parameters);
        reply(&self.endpoint.send(self.endpoint.http.get(url)).await?, TARGET, "results")
    }

    /// Reads the pulse. The address in `next` is not used, so that the key reaches no other server.
    async fn read(&self) -> Result<BTreeMap<Prefix, Stored>, Outcome> {
        let mut known = BTreeMap::new();
        for number in 1..=MAX_PAGES {
            let page = self.page(number, PAGE).await?;
            known.extend(page["results"].as_array().into_iter().flatten().filter_map(|stored| {
                let version = stored["description"].as_str().and_then(|text| text.strip_prefix(AS_OF));
                let version = version.and_then(|time| parse_iso_time(time.as_bytes()));
                Some((
                    stored["indicator"].as_str()?.parse::<Prefix>().ok()?,
                    Stored { id: stored["id"].clone(), version },
                ))
            }));
            if page["next"].as_str().is_none_or(str::is_empty) {
                return Ok(known);
            }
        }
        Err(Outcome::Pause(format!(
            "the pulse has more than {MAX_PAGES} pages of indicators: set `pulse` to a new one"
        )))
    }

    async fn store(&mut self, blocks: &[SharedBlock]) -> Result<(), Outcome> {
        let has_ids = |known: &BTreeMap<Prefix, Stored>| {
            blocks.iter().filter_map(|block| known.get(&block.source)).all(|stored| !stored.id.is_null())
        };
        let mut known = match self.known.take().filter(has_ids) {
            Some(known) => known,
            None => self.read().await?,
        };
        let mut changed = BTreeMap::new();
        for block in blocks {
            let stored = known.entry(block.source).or_default();
            if block.replaces(stored.version) {
                stored.version = Some(block.modified);
                changed.insert(block.source, indicator(block, &stored.id));
            }
        }
        if !changed.is_empty() {
            let (add, edit): (Vec<_>, Vec<_>) = changed.into_values().partition(|it| it["id"].is_null());
            let body = json!({ "indicators": { "add": add, "edit": edit } }).to_string();
            let request = self.endpoint.http.patch(self.endpoint.url(&self.pulse, &[]));
            let answer =
                self.endpoint.send(request.header(CONTENT_TYPE, "application/json").body(body)).await?;
            // The list of indicators has shown that this is OTX.
            match answer.confirmation(TARGET, answer.object().is_some()) {
                Outcome::Delivered => {}
                failure => return Err(failure),
            }
        }
        self.known = Some(known);
        Ok(())
    }
}

fn indicator(block: &SharedBlock, id: &Value) -> Value {
    let kind = match (block.source.is_host(), block.source.is_ipv4()) {
        (true, true) => "IPv4",
        (true, false) => "IPv6",
        (false, _) => "CIDR",
    };
    let mut indicator = json!({
        "indicator": block.source.to_string(),
        "type": kind,
        "title": block.description(),
        "description": format!("{AS_OF}{}", stix_time(block.modified)),
        "expiration": stix_time(block.until).trim_end_matches('Z'),
        "is_active": u8::from(!block.is_revoked),
    });
    if !id.is_null() {
        indicator["id"] = id.clone();
    }
    indicator
}

#[tonic::async_trait]
impl Sink for Otx {
    async fn send(&mut self, batch: &Batch) -> Vec<Outcome> {
        batch.answer_all(&self.store(&blocks(batch)).await.err().unwrap_or(Outcome::Delivered))
    }

    async fn check(&mut self) -> Result<(), String> {
        // Everybody can read a public pulse, so that would not check the key.
        let user = self.endpoint.http.get(self.endpoint.url("api/v1/users/me", &[]));
        self.endpoint.check(user, TARGET, |answer| answer.object().is_some()).await?;
        self.page(1, "1").await.map(drop).map_err(reason)
    }
}
