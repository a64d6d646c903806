//! Kafka: a topic with all events, and a compacted one with the decisions in force.
//!
//! The library that speaks with the brokers takes minutes to compile, so it is behind the feature `kafka`.

#[cfg(feature = "kafka")]
mod producer;
#[cfg(any(feature = "kafka", test))]
mod tunnel;

use super::{BatchLimits, Output, Sink};
use crate::{
    format::{Encode, Json},
    secret::{CurrentSecret, login},
    tls::TlsConfig,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{path::PathBuf, time::Duration};

/// The settings of Kafka.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct KafkaConfig {
    /// Some of the brokers, `host:port`.
    pub brokers: Vec<String>,
    /// The topic for all events.
    pub topic: String,
    /// The compacted topic for the decisions in force; `null` for none.
    pub decisions_topic: Option<String>,
    /// Whether connections use TLS.
    pub encrypt: bool,
    /// The user, if the brokers require one.
    pub user: Option<String>,
    /// File with the user's password.
    pub password_file: Option<PathBuf>,
    /// Environment variable with that password.
    pub password_env: Option<String>,
    /// How the user proves the password.
    pub mechanism: SaslMechanism,
    /// How records are compressed.
    pub compression: KafkaCompression,
    /// Certificates for the connection.
    pub tls: TlsConfig,
}

/// How a user proves a password to Kafka.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum SaslMechanism {
    #[default]
    #[serde(rename = "scram-sha-512")]
    ScramSha512,
    #[serde(rename = "scram-sha-256")]
    ScramSha256,
    /// Sends the password, so use it with `encrypt: true` only.
    Plain,
}

/// How records for Kafka are compressed.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum KafkaCompression {
    #[default]
    Lz4,
    Gzip,
    Snappy,
    None,
}

impl Default for KafkaConfig {
    fn default() -> Self {
        Self {
            brokers: Vec::new(),
            topic: "netguard.events".to_owned(),
            decisions_topic: Some("netguard.decisions".to_owned()),
            encrypt: false,
            user: None,
            password_file: None,
            password_env: None,
            mechanism: SaslMechanism::default(),
            compression: KafkaCompression::default(),
            tls: TlsConfig::default(),
        }
    }
}

impl KafkaConfig {
    /// Returns the user with the password.
    ///
    /// Errors: one of them is missing.
    fn login(&self) -> anyhow::Result<Option<(String, CurrentSecret)>> {
        login(self.user.as_deref(), self.password_file.as_deref(), self.password_env.as_deref())
    }
}

impl Output for KafkaConfig {
    fn validate(&self) -> anyhow::Result<()> {
        anyhow::ensure!(!self.brokers.is_empty(), "`brokers` is missing");
        anyhow::ensure!(!self.topic.is_empty(), "`topic` is missing");
        anyhow::ensure!(
            self.encrypt || self.mechanism != SaslMechanism::Plain,
            "`mechanism: plain` sends the password as it is: set `encrypt: true`"
        );
        anyhow::ensure!(
            self.encrypt || self.tls.fingerprint.is_empty(),
            "`tls.fingerprint` needs `encrypt: true`"
        );
        if let Some((_, password)) = self.login()? {
            password.get()?;
        }
        self.tls.load()?;
        self.connect().map(drop)
    }

    fn format(&self) -> Box<dyn Encode> {
        Box::new(Json)
    }

    fn keeps_decisions(&self) -> bool {
        self.decisions_topic.is_some()
    }

    /// With one request in flight, a decision never begins after its end.
    fn limits(&self) -> BatchLimits {
        BatchLimits { in_flight: 1, wait: Duration::from_millis(5), ..BatchLimits::default() }
    }

    #[cfg(feature = "kafka")]
    fn connect(&self) -> anyhow::Result<Box<dyn Sink>> {
        Ok(Box::new(producer::Kafka::new(self)?))
    }

    #[cfg(not(feature = "kafka"))]
    fn connect(&self) -> anyhow::Result<Box<dyn Sink>> {
        anyhow::bail!(
            "this program was built without Kafka: build it with `--features kafka`, or use the package or the image"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_are_checked() {
        let problem = |config: KafkaConfig| format!("{:#}", config.validate().unwrap_err());
        let valid = KafkaConfig { brokers: vec!["localhost:9092".into()], ..KafkaConfig::default() };
        assert_eq!(valid.validate().is_ok(), cfg!(feature = "kafka"));
        assert!(problem(KafkaConfig::default()).contains("brokers"));
        assert!(
            problem(KafkaConfig { mechanism: SaslMechanism::Plain, ..valid.clone() }).contains("encrypt")
        );
        assert!(problem(KafkaConfig { user: Some("netguard".into()), ..valid }).contains("password_file"));
    }
}
