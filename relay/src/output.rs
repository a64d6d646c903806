//! Outputs: the systems to which events are sent.
//!
//! To add one, write a file in `output/` with its settings, which implement [`Output`], and its [`Sink`]; then list the
//! settings in [`crate::config::Target`]. The engine does everything else: batches, retries, positions.

mod elasticsearch;
mod endpoint;
mod influxdb;
mod kafka;
mod otlp;
mod parquet;
mod sharing;
mod splunk;
mod syslog;
mod valkey;
mod webhook;

pub use self::parquet::ParquetConfig;
pub use elasticsearch::ElasticsearchConfig;
pub use influxdb::InfluxdbConfig;
pub use kafka::{KafkaCompression, KafkaConfig, SaslMechanism};
pub use otlp::OtlpConfig;
pub use sharing::{MispConfig, OtxConfig, TaxiiConfig};
pub use splunk::SplunkConfig;
pub use syslog::{SyslogConfig, SyslogFormat, SyslogFraming};
pub use valkey::ValkeyConfig;
pub(crate) use webhook::Webhook;
pub use webhook::WebhookConfig;

use crate::{
    event::RelayEvent,
    format::{Encode, Unsendable, fields::EventFields},
};
use bytes::Bytes;
use data_encoding::HEXLOWER;
use std::{sync::Arc, time::Duration};
use tokio::time::Instant;

/// The factor by which a format makes usual events larger, at most.
const MAX_GROWTH: usize = 4;

/// The settings of an output, from which its format and its connections are made.
pub trait Output: Send + Sync {
    /// Checks the settings and reads the secrets, without a connection.
    ///
    /// Errors: what to correct.
    fn validate(&self) -> anyhow::Result<()>;

    /// Returns whether the target is to get an event. The others count neither as delivered nor as refused.
    fn selects(&self, _event: &RelayEvent) -> bool {
        true
    }

    fn format(&self) -> Box<dyn Encode>;

    fn limits(&self) -> BatchLimits {
        BatchLimits::default()
    }

    /// Returns whether the target is a cache of the decisions in force, which can lose them. Its sink implements
    /// [`Sink::replace_marker`].
    fn is_cache(&self) -> bool {
        false
    }

    /// Returns whether the target has a key for each decision in force.
    fn keeps_decisions(&self) -> bool {
        self.is_cache()
    }

    /// Creates a connection. Each request that is in flight at the same time has its own.
    ///
    /// Errors: what to correct. The output pauses.
    fn connect(&self) -> anyhow::Result<Box<dyn Sink>>;
}

/// A connection to a target, which speaks one protocol.
#[tonic::async_trait]
pub trait Sink: Send {
    /// Sends a batch. Returns the outcome of each event, in the order of the batch.
    async fn send(&mut self, batch: &Batch) -> Vec<Outcome>;

    /// Checks whether the target answers and is set up, without sending an event.
    ///
    /// Errors: the fault, and how to correct it.
    async fn check(&mut self) -> Result<(), String>;

    /// Stores a value in a cache under the name of an output, and returns the one that was there.
    ///
    /// Errors: the cache does not answer, or refuses it.
    async fn replace_marker(&mut self, _name: &str, _value: &str) -> Result<Option<String>, Outcome> {
        Ok(None)
    }

    /// Returns when [`flush`](Self::flush) is due, while there are events with the outcome [`Outcome::Held`].
    fn flush_at(&self) -> Option<Instant> {
        None
    }

    /// Makes the target store events with the outcome [`Outcome::Held`]. Returns the number of held events, counted from the
    /// oldest, that are now stored safely. A call before [`flush_at`](Self::flush_at) stores all of them.
    ///
    /// Errors: the outcome for all events that the target still holds. The output reads them again and sends them again.
    async fn flush(&mut self) -> Result<usize, Outcome> {
        Ok(0)
    }
}

/// The answer of a target about one event. An answer that is not understood is [`Outcome::Retry`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Outcome {
    /// The target has the event, now or from an earlier attempt.
    Delivered,
    /// The target has the event but could still lose it. [`Sink::flush`] confirms it. Only for outputs with one request in
    /// flight.
    Held,
    /// The event is valid and has to be sent again, after this time if the target gave one. Without a time, the cause may be
    /// this event: if the target fails again and again with this one only, it is refused.
    Retry { after: Option<Duration>, why: String },
    /// The batch is too large. It is halved; a single event is refused with its size.
    TooLarge,
    /// The target refused the batch as a whole, perhaps because of one event. It is halved; a single event is refused.
    BatchRefused(String),
    /// The target refused this event and would refuse it again.
    Refused(String),
    /// No event can be sent until a person acts, such as after wrong credentials. The output tries again every
    /// minute.
    Pause(String),
}

impl Outcome {
    /// Returns the outcome with `change` applied to its text, for example to remove a secret.
    #[must_use]
    pub fn map_text(self, change: impl FnOnce(&str) -> String) -> Self {
        match self {
            Self::Delivered | Self::Held | Self::TooLarge => self,
            Self::Retry { after, why } => Self::Retry { after, why: change(&why) },
            Self::BatchRefused(why) => Self::BatchRefused(change(&why)),
            Self::Refused(why) => Self::Refused(change(&why)),
            Self::Pause(why) => Self::Pause(change(&why)),
        }
    }
}

/// Returns the text of an outcome without success.
pub(crate) fn reason(outcome: Outcome) -> String {
    match outcome {
        Outcome::Pause(why)
        | Outcome::Retry { why, .. }
        | Outcome::BatchRefused(why)
        | Outcome::Refused(why) => why,
        Outcome::TooLarge => "the request is too large".to_owned(),
        Outcome::Delivered | Outcome::Held => String::new(),
    }
}

/// Copies the first outcome that requires another attempt to all later events, so that they are sent again in order. This is
/// needed for targets in which the latest event about a subject replaces the earlier ones.
fn in_order(outcomes: Vec<Outcome>) -> Vec<Outcome> {
    let mut failure: Option<Outcome> = None;
    let outcomes = outcomes.into_iter().map(|outcome| {
        if failure.is_none() && !matches!(outcome, Outcome::Delivered | Outcome::Refused(_)) {
            failure = Some(outcome.clone());
        }
        failure.clone().unwrap_or(outcome)
    });
    outcomes.collect()
}

/// Limits for the batches of an output.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BatchLimits {
    /// Maximum number of events in a batch.
    pub events: usize,
    /// Maximum number of bytes of events in a batch, as JSON in the event stream has them. A larger event is
    /// sent alone.
    pub bytes: usize,
    /// Maximum time for which an event waits for others in its batch.
    pub wait: Duration,
    /// Maximum number of requests in flight. With more than one, batches may arrive in another order.
    pub in_flight: usize,
}

impl Default for BatchLimits {
    /// Large enough that the cost of a request does not matter, and small enough that 20 outputs take little
    /// memory. A wait of 20 ms leaves most of the 50 ms within which an event is to be on the wire.
    fn default() -> Self {
        Self { events: 1_000, bytes: 1 << 20, wait: Duration::from_millis(20), in_flight: 4 }
    }
}

/// Events that are sent together, each in the format of the output.
#[derive(Debug)]
pub struct Batch {
    events: Vec<Arc<RelayEvent>>,
    /// The encoded events one after the other, and where each ends.
    text: Bytes,
    ends: Vec<usize>,
}

impl Batch {
    /// Writes events in a format. Also returns, for each event, why the format cannot represent it; such events are
    /// not in the batch.
    #[must_use]
    pub fn encode(events: &[Arc<RelayEvent>], format: &dyn Encode) -> (Self, Vec<Option<Unsendable>>) {
        let size: usize = events.iter().map(|event| event.json().len()).sum();
        let (mut text, mut ends) = (Vec::new(), Vec::with_capacity(events.len()));
        let mut encoded = Vec::with_capacity(events.len());
        let problems = events.iter().map(|event| {
            let begin = text.len();
            match format.encode(event, &mut text) {
                Ok(()) => {
                    if ends.is_empty() {
                        // The others grow about as much as the first, so the text is rarely moved.
                        let expected = size.saturating_mul(text.len()) / event.json().len().max(1);
                        text.reserve_exact((expected + expected / 16).min(size.saturating_mul(MAX_GROWTH)));
                    }
                    ends.push(text.len());
                    encoded.push(event.clone());
                    None
                }
                Err(unsendable) => {
                    text.truncate(begin);
                    Some(unsendable)
                }
            }
        });
        let problems = problems.collect();
        (Self { events: encoded, text: text.into(), ends }, problems)
    }

    #[must_use]
    pub fn len(&self) -> usize {
        self.events.len()
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.events.is_empty()
    }

    /// Returns the size of all encoded events in bytes.
    #[must_use]
    pub fn size(&self) -> usize {
        self.text.len()
    }

    /// Returns all encoded events, one after the other.
    #[must_use]
    pub fn text(&self) -> &[u8] {
        &self.text
    }

    /// Returns the same as [`text`](Self::text) for the body of a request, without a copy.
    #[must_use]
    pub fn body(&self) -> Bytes {
        self.text.clone()
    }

    /// Iterates over the events with their encoded form.
    pub fn iter(&self) -> impl Iterator<Item = (&RelayEvent, &[u8])> {
        let begins = std::iter::once(0).chain(self.ends.iter().copied());
        let bodies =
            begins.zip(&self.ends).map(|(begin, end)| self.text.get(begin..*end).unwrap_or_default());
        self.events.iter().map(Arc::as_ref).zip(bodies)
    }

    /// Returns the same outcome for each event, for protocols that answer once for a whole request.
    #[must_use]
    pub fn answer_all(&self, outcome: &Outcome) -> Vec<Outcome> {
        vec![outcome.clone(); self.len()]
    }

    /// Returns an id that is the same whenever the same events are sent together: 32 hex digits.
    #[must_use]
    pub fn id(&self) -> String {
        let mut digest = ring::digest::Context::new(&ring::digest::SHA256);
        // After a recovery from a backup, later events can have the ids of lost ones, but not their time.
        let first = self.events.first().filter(|first| first.installation().is_some());
        if let Some(Ok(fields)) = first.map(|first| EventFields::of(first)) {
            digest.update(fields.time().as_bytes());
        }
        for event in &self.events {
            digest.update(event.unique_id().as_bytes());
            digest.update(b"\n");
        }
        HEXLOWER.encode(&digest.finish().as_ref()[..16])
    }
}

#[cfg(test)]
mod other_servers;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::format::Json;
    use netguard_core::time::Timestamp;

    struct OnlyEven;

    impl Encode for OnlyEven {
        fn encode(&self, event: &RelayEvent, out: &mut Vec<u8>) -> Result<(), Unsendable> {
            out.extend(event.id().as_bytes());
            if event.id().ends_with(['1', '3']) { Err(Unsendable("odd".to_owned())) } else { Ok(()) }
        }
    }

    fn events(numbers: &[u64]) -> Vec<Arc<RelayEvent>> {
        let event = |number: &u64| Arc::new(RelayEvent::test("a", *number, Timestamp::default()));
        numbers.iter().map(event).collect()
    }

    #[test]
    fn events_that_a_format_cannot_represent_are_left_out() {
        let (batch, problems) = Batch::encode(&events(&[1, 2, 3, 4]), &OnlyEven);
        let bodies: Vec<_> = batch.iter().map(|(event, body)| (event.id(), body)).collect();
        assert_eq!(bodies, [("test.a.2", &b"test.a.2"[..]), ("test.a.4", &b"test.a.4"[..])]);
        let problems: Vec<_> = problems.iter().map(Option::is_some).collect();
        assert_eq!(problems, [true, false, true, false]);
    }

    #[test]
    fn events_after_a_failed_one_are_sent_again_after_it() {
        let retry = Outcome::Retry { after: None, why: "busy".to_owned() };
        let refused = Outcome::Refused("too large".to_owned());
        let outcomes = vec![refused.clone(), Outcome::Delivered, retry.clone(), Outcome::Delivered];
        assert_eq!(in_order(outcomes), [refused, Outcome::Delivered, retry.clone(), retry]);
        let halved = Outcome::BatchRefused("one record is invalid".to_owned());
        assert_eq!(in_order(vec![halved.clone(), Outcome::Delivered]), [halved.clone(), halved]);
    }

    #[test]
    fn the_id_of_a_batch_depends_on_its_events_only() {
        let id = |numbers: &[u64]| Batch::encode(&events(numbers), &Json).0.id();
        assert_eq!(id(&[1, 2]), id(&[1, 2]));
        assert_eq!(id(&[1, 2]).len(), 32);
        assert_ne!(id(&[1, 2]), id(&[1, 12]));
        assert_ne!(id(&[1, 2]), id(&[1]));
    }
}
