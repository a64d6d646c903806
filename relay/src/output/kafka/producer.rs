//! Sends records to Kafka's brokers with an idempotent producer.

use super::{KafkaCompression, KafkaConfig, SaslMechanism, tunnel::Tunnel};
use crate::{
    event::RelayEvent,
    format::{ID_HEADER, INSTALLATION_HEADER, KafkaRecord, KafkaTopic, kafka_records},
    http::MAX_ANSWER_BYTES,
    output::{Batch, Outcome, Sink, in_order, reason},
    secret::CurrentSecret,
    stream::{AWAY_PAUSE, Connector, outcome_of_error},
    tls,
};
use bytes::Bytes;
use krafka::{
    CloseOptions, Compression, Kafka as Cluster, ProxyConfig, Record,
    auth::{AuthConfig, TlsConfig},
    error::{ErrorCode, KrafkaError, ProtocolErrorKind},
    producer::{Acks, DeliveryHandle, Producer},
};
use std::{iter, sync::Arc, time::Duration};
use tokio::{runtime::Handle, time::timeout};

/// Maximum time for which a record waits before it is sent, for example for the metadata of its topic.
const MAX_WAIT: Duration = Duration::from_secs(10);
/// Time limit for the brokers to accept a record, with all attempts.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(60);
/// Time after which a check takes a topic for missing. The library would wait longer than `run --test`.
const TOPIC_TIMEOUT: Duration = Duration::from_secs(5);
/// Time limit for closing a connection.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);

/// Sends to the brokers, with a new connection after an error.
pub(super) struct Kafka {
    config: KafkaConfig,
    login: Option<(String, CurrentSecret)>,
    connection: Option<Connection>,
}

/// A producer that is closed when this is dropped.
struct Connection {
    producer: Arc<Producer>,
    tunnel: Option<Tunnel>,
}

impl Drop for Connection {
    fn drop(&mut self) {
        let (producer, tunnel) = (self.producer.clone(), self.tunnel.take());
        if let Ok(runtime) = Handle::try_current() {
            runtime.spawn(async move {
                // An error has no effect: records without an answer are sent again.
                let _ = producer.close_with(CloseOptions::new().timeout(CLOSE_TIMEOUT)).await;
                drop(tunnel);
            });
        }
    }
}

impl Kafka {
    /// Errors: the user or the password is missing.
    pub(super) fn new(config: &KafkaConfig) -> anyhow::Result<Self> {
        Ok(Self { config: config.clone(), login: config.login()?, connection: None })
    }

    fn security(&self) -> anyhow::Result<AuthConfig> {
        let login = match &self.login {
            None => AuthConfig::plaintext(),
            Some((user, password)) => {
                let password = password.get()?;
                let password = password.expose();
                match self.config.mechanism {
                    SaslMechanism::ScramSha512 => AuthConfig::sasl_scram_sha512(user, password),
                    SaslMechanism::ScramSha256 => AuthConfig::sasl_scram_sha256(user, password),
                    SaslMechanism::Plain => AuthConfig::sasl_plain(user, password),
                }
            }
        };
        let is_direct = self.config.encrypt && !self.needs_tunnel();
        Ok(if is_direct { login.with_tls(TlsConfig::new().with_native_roots()) } else { login })
    }

    fn needs_tunnel(&self) -> bool {
        self.config.encrypt && self.config.tls != tls::TlsConfig::default()
    }

    async fn tunnel(&self) -> anyhow::Result<Option<Tunnel>> {
        if !self.needs_tunnel() {
            return Ok(None);
        }
        let tls = self.config.tls.load()?;
        Ok(Some(Tunnel::start(tls).await?))
    }

    async fn connect(&self) -> Result<Connection, Outcome> {
        let pause = |error: anyhow::Error| Outcome::Pause(format!("{error:#}"));
        let (security, tunnel) = (self.security().map_err(pause)?, self.tunnel().await.map_err(pause)?);
        match self.producer(security, tunnel.as_ref()).await {
            Ok(producer) => Ok(Connection { producer: Arc::new(producer), tunnel }),
            Err(error) if tunnel.is_some() => Err(explained(outcome(&error), tunnel.as_ref())),
            Err(error) => Err(self.certificate_problem().await.unwrap_or_else(|| outcome(&error))),
        }
    }

    async fn producer(&self, security: AuthConfig, tunnel: Option<&Tunnel>) -> Result<Producer, KrafkaError> {
        let cluster = Cluster::builder(self.config.brokers.join(","));
        let mut cluster =
            cluster.client_id("netguard-relay").security(security).max_response_size(MAX_ANSWER_BYTES);
        if let Some(Tunnel { address, password, .. }) = tunnel {
            cluster = cluster.proxy(ProxyConfig::with_credentials(address.to_string(), "relay", password));
        }
        let compression = match self.config.compression {
            KafkaCompression::Lz4 => Compression::Lz4,
            KafkaCompression::Gzip => Compression::Gzip,
            KafkaCompression::Snappy => Compression::Snappy,
            KafkaCompression::None => Compression::None,
        };
        let cluster = cluster.connect().await?;
        let producer = cluster.producer().acks(Acks::All).compression(compression);
        producer.max_block(MAX_WAIT).delivery_timeout(DELIVERY_TIMEOUT).metrics_push(false).build().await
    }

    /// Returns the advice for the certificate of the first broker, if that is not accepted.
    async fn certificate_problem(&self) -> Option<Outcome> {
        let (host, port) = self.config.brokers.first().filter(|_| self.config.encrypt)?.rsplit_once(':')?;
        let connector = Connector::new(host, port.parse().ok()?, Some(self.config.tls.load().ok()?)).ok()?;
        let error = connector.connect().await.err()?;
        Some(outcome_of_error(&error)).filter(|failure| matches!(failure, Outcome::Pause(_)))
    }

    /// Returns a record in the form that the library requires, or `None` if its topic is not configured.
    fn record(&self, event: &RelayEvent, value: &[u8], record: KafkaRecord) -> Option<Record> {
        let topic = match record.topic {
            KafkaTopic::Events => self.config.topic.clone(),
            KafkaTopic::Decisions => self.config.decisions_topic.clone()?,
        };
        let key = record.key.map(Bytes::from);
        let made = match (record.has_value, key) {
            (true, Some(key)) => Record::new(topic, Bytes::copy_from_slice(value)).key(key),
            (true, None) => Record::new(topic, Bytes::copy_from_slice(value)),
            (false, key) => Record::tombstone(topic, key.unwrap_or_default()),
        };
        let made = match event.installation() {
            Some(installation) => made.header(INSTALLATION_HEADER, Bytes::from(installation.to_owned())),
            None => made,
        };
        Some(made.header(ID_HEADER, Bytes::from(event.id().to_owned())))
    }

    /// Queues the records of an event. They are sent in this order.
    async fn enqueue(
        &self,
        producer: &Producer,
        event: &RelayEvent,
        value: &[u8],
    ) -> Result<Vec<DeliveryHandle>, Outcome> {
        let records = kafka_records(event).map_err(|unsendable| Outcome::Refused(unsendable.0))?;
        let mut handles = Vec::with_capacity(records.len());
        for record in records.into_iter().filter_map(|record| self.record(event, value, record)) {
            handles.push(producer.enqueue(record).await.map_err(|error| outcome(&error))?);
        }
        Ok(handles)
    }
}

#[tonic::async_trait]
impl Sink for Kafka {
    async fn send(&mut self, batch: &Batch) -> Vec<Outcome> {
        let connection = match self.connection.take() {
            Some(connection) => connection,
            None => match self.connect().await {
                Ok(connection) => connection,
                Err(outcome) => return batch.answer_all(&outcome),
            },
        };
        let mut sent: Vec<Result<Vec<DeliveryHandle>, Outcome>> = Vec::with_capacity(batch.len());
        for (event, value) in batch.iter() {
            let handles = match sent.last() {
                // The brokers accept nothing now, so the next records would only wait for the same reason.
                Some(Err(outcome)) if !matches!(outcome, Outcome::Refused(_)) => Err(outcome.clone()),
                _ => self.enqueue(&connection.producer, event, value).await,
            };
            sent.push(handles);
        }
        let mut outcomes = Vec::with_capacity(batch.len());
        for handles in sent {
            let outcome = match handles {
                Ok(handles) => delivered(handles).await,
                Err(outcome) => outcome,
            };
            outcomes.push(explained(outcome, connection.tunnel.as_ref()));
        }
        // After an error, the next attempt begins with a new connection and the current password.
        if outcomes.iter().all(|outcome| matches!(outcome, Outcome::Delivered | Outcome::Refused(_))) {
            self.connection = Some(connection);
        }
        in_order(outcomes)
    }

    async fn check(&mut self) -> Result<(), String> {
        let connection = self.connect().await.map_err(reason)?;
        for topic in iter::once(&self.config.topic).chain(&self.config.decisions_topic) {
            let partitions = timeout(TOPIC_TIMEOUT, connection.producer.partitions_for(topic)).await;
            let partitions = partitions.unwrap_or_else(|_| Err(KrafkaError::unknown_topic(topic.as_str())));
            partitions.map_err(|error| reason(explained(outcome(&error), connection.tunnel.as_ref())))?;
        }
        Ok(())
    }
}

/// Returns the cause of a failed connection instead of the library's view of it, if the tunnel knows it.
fn explained(outcome: Outcome, tunnel: Option<&Tunnel>) -> Outcome {
    match outcome {
        Outcome::Retry { after: Some(_), .. } => tunnel.and_then(Tunnel::failure).unwrap_or(outcome),
        _ => outcome,
    }
}

/// Waits for the answers to all records of an event.
async fn delivered(handles: Vec<DeliveryHandle>) -> Outcome {
    let mut outcome_of_event = Outcome::Delivered;
    for handle in handles {
        if let Err(error) = handle.await {
            outcome_of_event = outcome(&error);
        }
    }
    outcome_of_event
}

/// Returns the outcome for a record after an error.
fn outcome(error: &KrafkaError) -> Outcome {
    let why = error.to_string();
    match error {
        KrafkaError::Broker { code: ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge, .. }
        | KrafkaError::Protocol { kind: ProtocolErrorKind::FrameTooLarge, .. } => Outcome::Refused(why),
        // The broker refuses all records of a request because of one.
        KrafkaError::Broker { code: ErrorCode::InvalidRecord | ErrorCode::InvalidTimestamp, .. } => {
            Outcome::BatchRefused(why)
        }
        KrafkaError::UnknownTopic { .. }
        | KrafkaError::Broker { code: ErrorCode::UnknownTopicOrPartition, .. } => {
            Outcome::Pause(format!("{why}: create the topics, see docs/reference/outputs.md"))
        }
        KrafkaError::Auth { .. } | KrafkaError::Config { .. } => Outcome::Pause(why),
        KrafkaError::Broker {
            code:
                ErrorCode::TopicAuthorizationFailed
                | ErrorCode::ClusterAuthorizationFailed
                | ErrorCode::SaslAuthenticationFailed
                | ErrorCode::UnsupportedSaslMechanism
                | ErrorCode::InvalidTopic,
            ..
        } => Outcome::Pause(why),
        // These errors concern all events: there is no answer, or too few replicas work.
        _ if error.is_retriable() => Outcome::Retry { after: Some(AWAY_PAUSE), why },
        KrafkaError::DeliveryTimeout { .. } => Outcome::Retry { after: Some(AWAY_PAUSE), why },
        _ => Outcome::Retry { after: None, why },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_error_has_one_meaning() {
        let broker = |code| outcome(&KrafkaError::broker(code, "no"));
        assert!(matches!(broker(ErrorCode::MessageTooLarge), Outcome::Refused(_)));
        assert!(matches!(broker(ErrorCode::InvalidRecord), Outcome::BatchRefused(_)));
        for code in [ErrorCode::TopicAuthorizationFailed, ErrorCode::UnknownTopicOrPartition] {
            assert!(matches!(broker(code), Outcome::Pause(_)), "{code:?}");
        }
        for code in
            [ErrorCode::NotEnoughReplicas, ErrorCode::NotLeaderForPartition, ErrorCode::KafkaStorageException]
        {
            assert!(matches!(broker(code), Outcome::Retry { .. }), "{code:?}");
        }
        assert!(matches!(outcome(&KrafkaError::unknown_topic("netguard.events")), Outcome::Pause(_)));
        for error in [KrafkaError::delivery_timeout(true, "slow"), KrafkaError::timeout("connect")] {
            assert!(matches!(outcome(&error), Outcome::Retry { after: Some(_), .. }), "{error:?}");
        }
        // The cause may be one event.
        assert!(matches!(broker(ErrorCode::UnknownServerError), Outcome::Retry { after: None, .. }));
    }
}
