//! Documents for Elasticsearch and OpenSearch, with the fields of the Elastic Common Schema (ECS).

use super::{Encode, Unsendable, fields::EventFields, json_object::JsonObject, severity_of_ten};
use crate::event::RelayEvent;
use netguard_core::{attack, decision::Verb, kind::Kind};
use std::{collections::BTreeSet, ops::Deref};

/// The version of the schema whose fields are used.
const ECS_VERSION: &str = "8.17.0";
/// The name of the product in documents. The names of its data streams begin with it.
const PRODUCT: &str = "netguard";
/// Maximum number of characters of an event type in the name of a data stream.
const MAX_TYPE_LENGTH: usize = 64;
/// Events that change a setting or a list. All others are about traffic, or about the protection against it.
const CHANGES: [&str; 11] = [
    "allowlist",
    "bouncer",
    "content",
    "decoy_port",
    "feed",
    "model",
    "import",
    "person",
    "policy",
    "rollout",
    "token",
];

/// The index template with the types of the fields, for every data stream with events.
pub const INDEX_TEMPLATE: &str = include_str!("ecs/template.json");

/// A document for a data stream, after the line that names the stream and the id, as `_bulk` expects it.
#[derive(Debug, Clone)]
pub struct BulkDocument {
    namespace: String,
}

impl BulkDocument {
    #[must_use]
    pub fn new(namespace: &str) -> Self {
        Self { namespace: namespace.to_owned() }
    }
}

impl Encode for BulkDocument {
    fn encode(&self, event: &RelayEvent, out: &mut Vec<u8>) -> Result<(), Unsendable> {
        let fields = EventFields::of(event)?;
        let (dataset, message) = (dataset(fields.event_type()), fields.describe(event)?);
        JsonObject::write(out, |action| {
            action.object("create", |create| {
                create.joined("_index", &["logs-", &dataset, "-", &self.namespace]);
                match event.installation() {
                    // After a recovery from a backup, later events can have the ids of lost ones, but not their time.
                    Some(installation) => {
                        create.joined("_id", &[installation, ".", event.id(), ".", fields.time()])
                    }
                    None => create.text("_id", event.id()),
                }
            });
        });
        out.push(b'\n');
        JsonObject::write(out, |document| {
            document.joined("@timestamp", &[fields.time(), "Z"]);
            document.text("message", &message);
            document.object("ecs", |ecs| ecs.constant("version", ECS_VERSION));
            document.object("data_stream", |stream| {
                stream.constant("type", "logs");
                stream.text("dataset", &dataset);
                stream.text("namespace", &self.namespace);
            });
            document.object("event", |object| add_event_fields(object, event, &fields, &dataset));
            document.object("log", |log| log.constant("level", event.severity().name()));
            if let Some(installation) = event.installation() {
                document.object("labels", |labels| labels.text("installation", installation));
            }
            add_observer_and_endpoints(document, &fields);
            add_rule_and_threat(document, &fields);
            if let Some(id) = fields.inner().trace_id.as_deref().filter(|id| !id.is_empty()) {
                document.object("trace", |trace| trace.text("id", id));
            }
            fields.netguard().map_or(Ok(()), |netguard| document.json("netguard", netguard))
        })?;
        out.push(b'\n');
        Ok(())
    }
}

/// Returns the dataset of an event type. A hyphen would divide the name of the stream.
fn dataset(event_type: &str) -> String {
    let allowed = |character: char| character.is_ascii_lowercase() || character.is_ascii_digit();
    let name = event_type
        .chars()
        .take(MAX_TYPE_LENGTH)
        .map(|character| if allowed(character) { character } else { '_' });
    let mut dataset = String::with_capacity(PRODUCT.len() + 1 + MAX_TYPE_LENGTH);
    dataset.extend([PRODUCT, "."]);
    dataset.extend(name);
    dataset
}

/// Adds the fields of the object `event`.
fn add_event_fields(
    object: &mut JsonObject<'_>,
    event: &RelayEvent,
    fields: &EventFields<'_>,
    dataset: &str,
) {
    let (event_type, inner) = (fields.event_type(), fields.inner());
    let is_decision = event_type == "decision";
    let is_detected = matches!(event_type, "detection" | "warning" | "honeytoken")
        || is_decision
            && inner.origin.as_deref().is_some_and(|origin| matches!(origin, "detector" | "decoy"));
    let is_block = matches!(event_type, "decision" | "enforced") && inner.verb.as_deref() == Some("block");
    object.text("id", event.id());
    object.constant("kind", if is_detected { "alert" } else { "event" });
    if CHANGES.contains(&event_type) {
        object.texts("category", ["configuration"]);
        object.texts("type", ["change"]);
    } else {
        object.texts("category", ["network", "intrusion_detection"]);
        object.texts("type", [if is_block && !inner.simulated { "denied" } else { "info" }]);
    }
    object.text("action", inner.verb.as_deref().filter(|_| is_decision).unwrap_or(event_type));
    object.text("dataset", dataset);
    object.constant("module", PRODUCT);
    object.number("severity", Some(severity_of_ten(event.severity()).into()));
    object.number("risk_score", fields.score());
    object.optional_text("reason", fields.reason());
}

/// Adds the sensors that saw the event, and the host, addresses and protocol that it is about.
fn add_observer_and_endpoints(document: &mut JsonObject<'_>, fields: &EventFields<'_>) {
    let (inner, service) = (fields.inner(), fields.service());
    document.object("observer", |observer| {
        observer.constant("vendor", "NetGuard");
        observer.constant("product", "NetGuard");
        observer.constant("type", "ids");
        observer.texts("name", inner.sensors.iter().map(Deref::deref));
    });
    if let Some(name) = fields.host() {
        document.object("host", |host| host.text("name", name));
    }
    if let Some(address) = fields.source_prefix() {
        document.object("source", |source| {
            source.text("address", address);
            source.optional_text("ip", fields.source());
            if let Some(country) = inner.country.as_deref() {
                source.object("geo", |geo| geo.text("country_iso_code", country));
            }
            if inner.asn.is_some() {
                source.object("as", |system| {
                    system.number("number", inner.asn.map(u64::from));
                    if let Some(name) = inner.as_name.as_deref() {
                        system.object("organization", |organization| organization.text("name", name));
                    }
                });
            }
        });
    }
    if let Some((address, port)) = service {
        document.object("destination", |destination| {
            destination.text("address", address);
            destination.text("ip", address);
            destination.number("port", port.map(u64::from));
        });
    }
    if fields.protocol().is_some() || fields.community_id().is_some() {
        document.object("network", |network| {
            network.optional_text("transport", fields.protocol().map(str::to_lowercase).as_deref());
            network.optional_text("community_id", fields.community_id());
        });
    }
    let addresses = fields.source().into_iter().chain(service.map(|(address, _)| address));
    let mut addresses = addresses.chain(inner.seen_from.iter().map(Deref::deref)).peekable();
    if addresses.peek().is_some() {
        document.object("related", |related| related.texts("ip", addresses));
    }
}

/// Adds the kinds of the evidence, and their techniques in MITRE ATT&CK.
fn add_rule_and_threat(document: &mut JsonObject<'_>, fields: &EventFields<'_>) {
    let inner = fields.inner();
    let kinds = || inner.kinds.iter().map(Deref::deref);
    if !inner.kinds.is_empty() {
        document.object("rule", |rule| rule.texts("name", kinds()));
    }
    let mut ids: Vec<&str> = inner.techniques.iter().map(|technique| &*technique.id).collect();
    if ids.is_empty() {
        // Events that early releases have stored in the history name only kinds.
        let verb =
            inner.verb.as_deref().map(|verb| if verb == "shield" { Verb::Shield } else { Verb::Block });
        ids = attack::technique_ids(&kinds().filter_map(Kind::built_in).collect::<Vec<_>>(), verb, &[]);
    }
    if ids.is_empty() {
        return;
    }
    let parents = distinct(ids.iter().filter_map(|id| id.split('.').next()));
    let children = distinct(ids.iter().copied().filter(|id| id.contains('.')));
    let tactics = distinct(ids.iter().filter_map(|id| Some(attack::technique(id)?.tactic)));
    document.object("threat", |threat| {
        threat.constant("framework", "MITRE ATT&CK");
        if !tactics.is_empty() {
            threat.object("tactic", |tactic| tactic.texts("name", tactics));
        }
        threat.object("technique", |object| {
            add_techniques(object, &parents);
            if !children.is_empty() {
                object.object("subtechnique", |object| add_techniques(object, &children));
            }
        });
    });
}

fn distinct<'a>(texts: impl Iterator<Item = &'a str>) -> Vec<&'a str> {
    let mut seen = BTreeSet::new();
    texts.filter(|text| seen.insert(*text)).collect()
}

fn add_techniques(object: &mut JsonObject<'_>, ids: &[&str]) {
    let name = |id| attack::technique(id).filter(|known| known.id == id).map_or(id, |known| known.name);
    object.texts("id", ids.iter().copied());
    object.texts("name", ids.iter().copied().map(name));
}

#[cfg(test)]
mod tests;
