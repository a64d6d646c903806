//! Describes how the fields of an entry change. Secrets are only named.

use super::file::{Allowed, Bouncer, Feed, Pack, Person};
use netguard_proto::v1;
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// An entry of the file that replaces one which the cluster lists as `Known`.
pub(super) trait Fields {
    type Known;
    fn changes(&self, known: &Self::Known) -> Vec<String>;
}

pub(super) fn compare(old: &Value, new: &Value) -> Vec<String> {
    let keys: BTreeSet<&String> =
        [old, new].into_iter().filter_map(Value::as_object).flat_map(|fields| fields.keys()).collect();
    let shown = |value: &Value| match value.as_str() {
        Some(text) if !text.is_empty() => text.to_owned(),
        None if !value.is_null() => value.to_string(),
        _ => "(none)".to_owned(),
    };
    let changed = keys.into_iter().filter(|key| old[key] != new[key]);
    changed.map(|key| format!("{key}: {} → {}", shown(&old[key]), shown(&new[key]))).collect()
}

fn or_else(changes: Vec<String>, other: &str) -> Vec<String> {
    if changes.is_empty() { vec![other.to_owned()] } else { changes }
}

impl Fields for Allowed {
    type Known = String;

    fn changes(&self, reason: &String) -> Vec<String> {
        compare(&json!({ "reason": reason }), &json!({ "reason": self.reason }))
    }
}

impl Fields for Feed {
    type Known = v1::Feed;

    fn changes(&self, known: &v1::Feed) -> Vec<String> {
        let old = Self::from(known.clone());
        let mut changes = compare(&json!(old), &json!(self.clone().with_defaults(&old)));
        // The cluster lists URLs without their queries.
        let places = |urls: &[String]| {
            Vec::from_iter(urls.iter().filter_map(|url| url.split('?').next()).map(str::to_owned))
        };
        let has_moved = !self.url.is_empty()
            && known.settings.iter().any(|settings| places(&settings.urls) != places(&self.url));
        changes.extend(has_moved.then(|| "url: another one".to_owned()));
        or_else(changes, if self.file.is_some() { "file: other entries" } else { "url: another one" })
    }
}

impl Fields for Pack {
    type Known = (String, Vec<u8>);

    fn changes(&self, _: &Self::Known) -> Vec<String> {
        vec!["files: a new version".to_owned()]
    }
}

impl Fields for Person {
    type Known = v1::Person;

    fn changes(&self, known: &v1::Person) -> Vec<String> {
        let fields = |role: &str, disabled: bool| json!({ "role": role.to_lowercase().replace("admin:", ""), "disabled": disabled });
        compare(&fields(&known.role, known.disabled), &fields(&self.role, self.disabled))
    }
}

impl Fields for Bouncer {
    type Known = v1::Bouncer;

    fn changes(&self, known: &v1::Bouncer) -> Vec<String> {
        let mut changes =
            compare(&json!({ "ports": known.ports }), &json!({ "ports": self.ports.to_lowercase() }));
        changes.push("key: replaced by the one that the file names".to_owned());
        changes
    }
}
