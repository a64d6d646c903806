//! Records for Kafka: all events, and the decisions in force as a compacted topic.

use super::{Unsendable, decisions::DecisionChange, fields::EventFields};
use crate::event::RelayEvent;

/// The name of the header with the event's id, by which consumers recognise repeated records.
#[cfg(feature = "kafka")]
pub(crate) const ID_HEADER: &str = "event-id";
/// The name of the header with the id of the installation, within which that id is unique.
#[cfg(feature = "kafka")]
pub(crate) const INSTALLATION_HEADER: &str = "installation";

/// The topic of a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KafkaTopic {
    /// Every event.
    Events,
    /// The latest state of each decision. Read from its start, this topic is the list of all decisions.
    Decisions,
}

/// A record without the id, which is that of its event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KafkaRecord {
    pub topic: KafkaTopic,
    /// Records with the same key stay in order.
    pub key: Option<String>,
    /// Whether the value is the event. Without a value, the record ends a decision.
    pub has_value: bool,
}

/// Returns the records of an event, whose value is its JSON.
///
/// Errors: the event cannot be read.
pub fn kafka_records(event: &RelayEvent) -> Result<Vec<KafkaRecord>, Unsendable> {
    let fields = EventFields::of(event)?;
    let key = fields.source_prefix().or(fields.inner().target.as_deref()).or(fields.host());
    let mut records =
        vec![KafkaRecord { topic: KafkaTopic::Events, key: key.map(str::to_owned), has_value: true }];
    if let Some(DecisionChange { verb, target, until }) = DecisionChange::of(&fields)? {
        let key = Some(format!("{verb} {target}"));
        records.push(KafkaRecord { topic: KafkaTopic::Decisions, key, has_value: until.is_some() });
    }
    Ok(records)
}

#[cfg(test)]
mod tests {
    use super::{super::samples, *};
    use proptest::prelude::*;
    use serde_json::{Value, json};
    use std::collections::BTreeMap;

    fn record(topic: KafkaTopic, key: Option<&str>, has_value: bool) -> KafkaRecord {
        KafkaRecord { topic, key: key.map(str::to_owned), has_value }
    }

    #[test]
    fn a_decision_is_in_both_topics_until_it_ends() {
        let records = |event_type: &str, netguard: &Value| {
            kafka_records(&samples::event(event_type, netguard)).unwrap()
        };
        let decision = json!({ "verb": "block", "target": "192.0.2.7", "expires_at": "2026-01-01T12:10:00.000000+0000" });
        let event = record(KafkaTopic::Events, Some("192.0.2.7"), true);
        let state = |has_value| record(KafkaTopic::Decisions, Some("block 192.0.2.7"), has_value);
        assert_eq!(records("decision", &decision), [event.clone(), state(true)]);
        assert_eq!(records("expire", &decision), [event.clone(), state(false)]);
        assert_eq!(records("enforced", &decision), [event]);
    }

    #[test]
    fn the_decisions_read_from_the_start_are_those_in_force() {
        let mut list: BTreeMap<_, Vec<bool>> = BTreeMap::new();
        for event in samples::all() {
            for record in kafka_records(&event).unwrap() {
                if record.topic == KafkaTopic::Decisions {
                    list.entry(record.key).or_default().push(record.has_value);
                }
            }
        }
        // All decisions of the samples end, this one by a revert.
        assert_eq!(list[&Some("block 203.0.113.50".to_owned())], [true, false]);
        assert!(list.values().all(|values| values.last() == Some(&false)), "{list:?}");
    }

    proptest! {
        #[test]
        fn events_about_the_same_target_have_the_same_key(text in samples::texts()) {
            for event in samples::with_text(&text) {
                for record in kafka_records(&event).unwrap() {
                    if record.topic == KafkaTopic::Decisions {
                        prop_assert!(record.key.unwrap().ends_with(&text));
                    }
                }
            }
        }
    }

    #[test]
    fn events_without_a_source_are_ordered_by_host() {
        let condition = r#"{"event_type":"condition","netguard":{"sensor":"web-1"},"timestamp":"2026-01-01T12:00:00.000000+0000"}"#;
        let records = kafka_records(&samples::raw(condition)).unwrap();
        assert_eq!(records, [record(KafkaTopic::Events, Some("web-1"), true)]);
    }
}
