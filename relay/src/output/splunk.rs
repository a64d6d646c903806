//! Splunk's HTTP Event Collector, with or without acknowledgement by the indexer.

use super::{
    Batch, BatchLimits, Outcome, Output, Sink,
    endpoint::{Credential, Endpoint},
    reason,
};
use crate::{
    format::{Encode, SplunkEvent},
    http::Answer,
    tls::TlsConfig,
};
use netguard_client::backoff::Backoff;
use netguard_daemon::config::HumanDuration;
use reqwest::{
    RequestBuilder,
    header::{CONTENT_LENGTH, CONTENT_TYPE, COOKIE},
};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::json;
use std::{
    collections::{BTreeMap, HashMap},
    path::PathBuf,
    time::Duration,
};
use tokio::time::{sleep, timeout};
use uuid::Uuid;

/// Shortest and longest bound of the random pause between two queries whether events are indexed.
const ACK_PAUSES: (Duration, Duration) = (Duration::from_millis(200), Duration::from_secs(10));
/// The requests that may wait for an acknowledgement at the same time, which takes seconds.
const IN_FLIGHT_WITH_ACK: usize = 16;
/// Pause of a connection after Splunk accepted events and reported that its queues are nearly full.
const BUSY_PAUSE: Duration = Duration::from_secs(1);

/// Maximum number of cookies that are kept. A load balancer sets one or two.
const MAX_COOKIES: usize = 16;
/// The code for a request with a valid token and without events.
const NO_DATA: u64 = 5;

/// The target in messages.
const TARGET: &str = "Splunk's HTTP Event Collector";

/// The settings of Splunk.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct SplunkConfig {
    /// The address of the collector, such as `https://splunk.example:8088`.
    pub url: String,
    /// File with the collector's token.
    pub token_file: Option<PathBuf>,
    /// Environment variable with that token.
    pub token_env: Option<String>,
    /// The index, if it is not the default one of the token.
    pub index: Option<String>,
    /// The source type of the events.
    pub sourcetype: String,
    /// Whether to wait until the events are indexed. The token needs *indexer acknowledgement*, which Splunk Cloud does not have.
    pub acknowledge: bool,
    /// How long to wait for that before the events are sent again.
    pub acknowledge_timeout: HumanDuration,
    /// How long to wait for an answer.
    pub timeout: HumanDuration,
    /// Certificates for the connection.
    pub tls: TlsConfig,
}

impl Default for SplunkConfig {
    fn default() -> Self {
        Self {
            url: String::new(),
            token_file: None,
            token_env: None,
            index: None,
            sourcetype: "netguard:event".to_owned(),
            acknowledge: false,
            acknowledge_timeout: HumanDuration(Duration::from_secs(300)),
            timeout: HumanDuration(Duration::from_secs(30)),
            tls: TlsConfig::default(),
        }
    }
}

impl SplunkConfig {
    fn sink(&self) -> anyhow::Result<Splunk> {
        let token = Credential::authorization(
            "Splunk",
            "token",
            self.token_file.as_deref(),
            self.token_env.as_deref(),
        )?;
        anyhow::ensure!(!matches!(token, Credential::None), "Splunk needs `token_file` or `token_env`");
        Ok(Splunk {
            endpoint: Endpoint::new(&self.url, token, &self.tls, self.timeout.0)?,
            cookies: BTreeMap::new(),
            channel: Uuid::new_v4().to_string(),
            acknowledge_within: self.acknowledge.then_some(self.acknowledge_timeout.0),
        })
    }
}

impl Output for SplunkConfig {
    fn validate(&self) -> anyhow::Result<()> {
        self.sink()?.endpoint.check_credential()
    }

    fn format(&self) -> Box<dyn Encode> {
        Box::new(SplunkEvent { index: self.index.clone(), source_type: self.sourcetype.clone() })
    }

    fn limits(&self) -> BatchLimits {
        let limits = BatchLimits::default();
        BatchLimits {
            in_flight: if self.acknowledge { IN_FLIGHT_WITH_ACK } else { limits.in_flight },
            ..limits
        }
    }

    fn connect(&self) -> anyhow::Result<Box<dyn Sink>> {
        Ok(Box::new(self.sink()?))
    }
}

#[derive(Debug)]
struct Splunk {
    endpoint: Endpoint,
    /// Acknowledgements are numbered in each channel.
    channel: String,
    /// With these, a load balancer passes the requests of the channel to the same indexer.
    cookies: BTreeMap<String, String>,
    /// Time limit for an acknowledgement; `None` if events count as delivered without one.
    acknowledge_within: Option<Duration>,
}

/// The collector's answer to a request.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Reply {
    text: String,
    /// Missing if a proxy answered instead.
    code: Option<u64>,
    #[serde(rename = "invalid-event-number")]
    invalid_event: Option<usize>,
    #[serde(rename = "ackId")]
    ack: Option<u64>,
}

#[derive(Debug, Deserialize)]
struct Acks {
    acks: HashMap<String, bool>,
}

impl Splunk {
    fn request(&self, path: &str) -> RequestBuilder {
        let request = self.endpoint.http.post(self.endpoint.url(path, &[]));
        let mut request = request.header(CONTENT_TYPE, "application/json");
        if !self.cookies.is_empty() {
            let pairs: Vec<_> = self.cookies.iter().map(|(name, value)| format!("{name}={value}")).collect();
            request = request.header(COOKIE, pairs.join("; "));
        }
        match self.acknowledge_within {
            Some(_) => request.header("x-splunk-request-channel", &self.channel),
            None => request,
        }
    }

    fn keep_cookies(&mut self, answer: &Answer) {
        if self.cookies.len() + answer.cookies.len() > MAX_COOKIES {
            self.cookies.clear();
        }
        self.cookies.extend(answer.cookies.iter().take(MAX_COOKIES).cloned());
    }

    /// Waits until a request is indexed. The collector gives a negative answer for unknown requests too.
    async fn acknowledged(&self, ack: u64, within: Duration) -> Outcome {
        let indexed = async {
            let mut pause = Backoff::between(ACK_PAUSES.0, ACK_PAUSES.1);
            loop {
                pause.wait().await;
                let question =
                    self.request("services/collector/ack").body(json!({ "acks": [ack] }).to_string());
                let Ok(answer) = self.endpoint.send(question).await else { continue };
                let acks = serde_json::from_slice(&answer.body)
                    .map_or_else(|_| HashMap::new(), |Acks { acks }| acks);
                if acks.get(&ack.to_string()) == Some(&true) {
                    return;
                }
            }
        };
        match timeout(within, indexed).await {
            Ok(()) => Outcome::Delivered,
            Err(_) => Outcome::Retry {
                after: Some(Duration::ZERO),
                why: "Splunk did not index the events in time".to_owned(),
            },
        }
    }
}

#[tonic::async_trait]
impl Sink for Splunk {
    async fn send(&mut self, batch: &Batch) -> Vec<Outcome> {
        let answer =
            match self.endpoint.send(self.request("services/collector/event").body(batch.body())).await {
                Ok(answer) => answer,
                Err(outcome) => return batch.answer_all(&outcome),
            };
        if self.acknowledge_within.is_some() {
            self.keep_cookies(&answer);
        }
        let reply: Reply = serde_json::from_slice(&answer.body).unwrap_or_default();
        let outcomes = outcomes(&answer, &reply, batch.len());
        if !outcomes.contains(&Outcome::Delivered) {
            return outcomes;
        }
        if matches!(reply.code, Some(24 | 25)) {
            sleep(BUSY_PAUSE).await;
        }
        match (self.acknowledge_within, reply.ack) {
            (None, _) => outcomes,
            (Some(within), Some(ack)) => batch.answer_all(&self.acknowledged(ack, within).await),
            (Some(_), None) => batch.answer_all(&Outcome::Pause(
                "the token has no indexer acknowledgement: enable it in Splunk, or remove `acknowledge`"
                    .to_owned(),
            )),
        }
    }

    async fn check(&mut self) -> Result<(), String> {
        // The collector's health check ignores the token.
        let request = self.request("services/collector/event").header(CONTENT_LENGTH, 0);
        let answer = self.endpoint.send(request).await.map_err(reason)?;
        let reply: Reply = serde_json::from_slice(&answer.body).unwrap_or_default();
        match outcomes(&answer, &reply, 1).pop() {
            Some(failure) if failure != Outcome::Delivered && reply.code != Some(NO_DATA) => {
                Err(reason(failure))
            }
            _ => Ok(()),
        }
    }
}

/// Returns the outcome of each event of a request with `count` events.
fn outcomes(answer: &Answer, reply: &Reply, count: usize) -> Vec<Outcome> {
    let Some(failure) = answer.failure() else {
        // With the codes 24 and 25, the collector has the events, and its queues are nearly full.
        return vec![answer.confirmation(TARGET, matches!(reply.code, Some(0 | 24 | 25))); count];
    };
    let why = format!("Splunk answered: {} (code {})", reply.text, reply.code.unwrap_or_default());
    let retry = |after| Outcome::Retry { after, why: why.clone() };
    let outcome = match (reply.code, reply.invalid_event) {
        // The token, the index or the channel is wrong.
        (Some(1..=4 | 7 | 10 | 11 | 14), _) => Outcome::Pause(why),
        // One event is invalid. The others are sent again at once.
        (Some(6 | 12 | 13 | 15), Some(invalid)) if invalid < count => {
            return (0..count)
                .map(|number| {
                    if number == invalid {
                        Outcome::Refused(why.clone())
                    } else {
                        retry(Some(Duration::ZERO))
                    }
                })
                .collect();
        }
        // The collector is busy, starting or stopping.
        (Some(8 | 9 | 18..=20 | 23 | 26 | 27), _) if !matches!(failure, Outcome::Retry { .. }) => retry(None),
        _ => failure,
    };
    vec![outcome; count]
}

#[cfg(test)]
mod tests;
