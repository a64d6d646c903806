//! MISP: an event for each day, with an attribute for each address whose block began on it.
//!
//! MISP refuses a value twice in one event, so all blocks of an address on one day have the same attribute.

use super::{Platform, TIMEOUT, blocks, reply, time_of};
use crate::{
    http::Answer,
    output::{
        Batch, Outcome, Sink,
        endpoint::{Credential, Endpoint},
        reason,
    },
    tls::TlsConfig,
};
use netguard_core::{attack::technique, escape};
use netguard_daemon::config::HumanDuration;
use netguard_intel::stix::{SharedBlock, Tlp, stable_id, stix_time};
use reqwest::{
    StatusCode,
    header::{ACCEPT, CONTENT_TYPE},
};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Value, json};
use std::{collections::BTreeSet, path::PathBuf};

const TARGET: &str = "MISP";
const JSON: &str = "application/json";

/// The settings of MISP.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct MispConfig {
    /// The address of the server, such as `https://misp.example`.
    pub url: String,
    /// File with the key of a user who may add and change events.
    pub api_key_file: Option<PathBuf>,
    /// Environment variable with that key.
    pub api_key_env: Option<String>,
    /// Who sees the events: 0 your organisation, 1 this community, 2 connected communities, 3 all.
    pub distribution: u8,
    /// Whether an event is published after each change, without e-mail. Only published events reach other servers.
    pub publish: bool,
    /// How widely readers may share the events.
    pub tlp: Tlp,
    /// How long to wait for an answer.
    pub timeout: HumanDuration,
    /// Certificates for the connection.
    pub tls: TlsConfig,
}

impl Default for MispConfig {
    fn default() -> Self {
        Self {
            url: String::new(),
            api_key_file: None,
            api_key_env: None,
            distribution: 0,
            publish: false,
            tlp: Tlp::default(),
            timeout: TIMEOUT,
            tls: TlsConfig::default(),
        }
    }
}

impl Platform for MispConfig {
    fn sink(&self) -> anyhow::Result<Box<dyn Sink>> {
        let key = Credential::authorization(
            "",
            "api_key",
            self.api_key_file.as_deref(),
            self.api_key_env.as_deref(),
        )?;
        anyhow::ensure!(!matches!(key, Credential::None), "MISP needs `api_key_file` or `api_key_env`");
        anyhow::ensure!(self.distribution <= 3, "`distribution` takes 0 to 3");
        let endpoint = Endpoint::new(&self.url, key, &self.tls, self.timeout.0)?;
        endpoint.check_credential()?;
        Ok(Box::new(Misp { endpoint, config: self.clone() }))
    }
}

struct Misp {
    endpoint: Endpoint,
    config: MispConfig,
}

impl Misp {
    async fn get(&self, path: &str) -> Result<Answer, Outcome> {
        self.endpoint.send(self.endpoint.http.get(self.endpoint.url(path, &[])).header(ACCEPT, JSON)).await
    }

    async fn post(&self, path: &str, body: &Value) -> Result<Answer, Outcome> {
        let request = self.endpoint.http.post(self.endpoint.url(path, &[])).body(body.to_string());
        self.endpoint.send(request.header(ACCEPT, JSON).header(CONTENT_TYPE, JSON)).await
    }

    /// Adds or changes the attribute of a block. Returns the UUID of its event.
    async fn store(&self, installation: &str, block: &SharedBlock) -> Result<String, Outcome> {
        let day: String =
            stix_time(block.created).chars().take_while(|character| *character != 'T').collect();
        let event = stable_id(&format!("event {installation} {day}")).to_string();
        let uuid = stable_id(&format!("attribute {event} {}", block.source)).to_string();
        let (add, attribute) = (format!("attributes/add/{event}"), attribute(&uuid, block));
        let mut answer = self.post(&add, &attribute).await?;
        if answer.status == StatusCode::NOT_FOUND {
            self.add_event(&event, &day).await?;
            answer = self.post(&add, &attribute).await?;
        }
        let exists =
            |errors: Value| errors.get("uuid").is_some() || errors.to_string().contains("already exists");
        if invalid_fields(&answer).is_some_and(exists) {
            let stored = self.get(&format!("attributes/view/{uuid}")).await?;
            // What an analyst has deleted, or added by hand, stays so.
            if stored.status == StatusCode::NOT_FOUND {
                return Ok(event);
            }
            let stored = &reply(&stored, TARGET, "Attribute")?["Attribute"];
            if stored["deleted"] == true || !block.replaces(time_of(&stored["last_seen"])) {
                return Ok(event);
            }
            answer = self.post(&format!("attributes/edit/{uuid}"), &attribute).await?;
        }
        if let Some(errors) = invalid_fields(&answer) {
            let errors = escape::one_line(escape::beginning(&errors.to_string(), 200)).into_owned();
            return Err(Outcome::Refused(format!("MISP refused the attribute ({errors})")));
        }
        reply(&answer, TARGET, "Attribute").map(|_| event)
    }

    async fn add_event(&self, uuid: &str, day: &str) -> Result<(), Outcome> {
        let event = json!({ "Event": {
            "uuid": uuid,
            "info": format!("Addresses that NetGuard blocked on {day}"),
            "date": day,
            "distribution": self.config.distribution.to_string(),
            // Low, and completed.
            "threat_level_id": "3",
            "analysis": "2",
            "Tag": [{ "name": self.config.tlp.tag() }],
        } });
        let answer = self.post("events/add", &event).await?;
        // MISP never accepts a deleted event again, which must not stop those of other days.
        if answer.status.is_client_error()
            && String::from_utf8_lossy(&answer.body).contains("event blocklist")
        {
            return Err(Outcome::Refused(format!(
                "the event {uuid} was deleted: remove it from MISP's event blocklist"
            )));
        }
        reply(&answer, TARGET, "Event").map(drop)
    }
}

/// Returns the faults of an attribute, which have the same status as a wrong key.
fn invalid_fields(answer: &Answer) -> Option<Value> {
    answer.object()?.remove("errors").filter(|_| answer.status == StatusCode::FORBIDDEN)
}

fn attribute(uuid: &str, block: &SharedBlock) -> Value {
    let tags = block.techniques.iter().filter_map(|id| technique(id)).map(|known| {
        json!({ "name": format!("misp-galaxy:mitre-attack-pattern=\"{} - {}\"", known.name, known.id) })
    });
    json!({
        "uuid": uuid,
        "type": "ip-src",
        "category": "Network activity",
        "value": block.source.to_string(),
        "to_ids": !block.is_revoked,
        "comment": block.description(),
        "first_seen": stix_time(block.created),
        "last_seen": stix_time(block.modified),
        // That of the event.
        "distribution": "5",
        "Tag": tags.collect::<Vec<_>>(),
    })
}

#[tonic::async_trait]
impl Sink for Misp {
    async fn send(&mut self, batch: &Batch) -> Vec<Outcome> {
        let installation = batch.iter().find_map(|(event, _)| event.installation()).unwrap_or_default();
        let (mut outcomes, mut events) = (Vec::new(), BTreeSet::new());
        for block in blocks(batch) {
            match self.store(installation, &block).await {
                Ok(event) => {
                    events.extend(self.config.publish.then_some(event));
                    outcomes.push(Outcome::Delivered);
                }
                Err(Outcome::Refused(why) | Outcome::BatchRefused(why)) => {
                    outcomes.push(Outcome::Refused(why))
                }
                Err(failure) => {
                    outcomes.resize(batch.len(), failure);
                    break;
                }
            }
        }
        for event in events {
            let answer = self.post(&format!("events/publish/{event}"), &json!({})).await;
            if let Err(failure) = answer.and_then(|answer| reply(&answer, TARGET, "message")) {
                return batch.answer_all(&failure);
            }
        }
        outcomes
    }

    async fn check(&mut self) -> Result<(), String> {
        let answer = self.get("servers/getVersion").await;
        answer.and_then(|answer| reply(&answer, TARGET, "version")).map(drop).map_err(reason)
    }
}
