//! The settings that are changed most often besides the detections: durations, and trusted addresses.

use super::{Edit, Settings, with_base};
use crate::change::{Field, Known, Wrong, action::Input, request::seconds_of};
use netguard_core::time::format_duration;
use netguard_proto::v1::preview_request::Change as Request;
use serde_json::Value;

/// How a setting is written in its field.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Shape {
    Duration,
    Durations,
    Names,
}

/// A setting by its path, with its label and an explanation.
pub(crate) type General = (&'static str, Shape, &'static str, &'static str);

pub(crate) const DURATIONS: &[General] = &[
    (
        "ttl_ladder_seconds",
        Shape::Durations,
        "Automatic blocks",
        "The first time, the second time, and so on.",
    ),
    ("default_ttl_seconds", Shape::Duration, "Blocks by hand", "Unless the person chooses another time."),
    ("max_ttl_seconds", Shape::Duration, "At most", "No block lasts longer."),
];

pub(crate) const TRUSTED: &[General] = &[
    (
        "trusted.fronts",
        Shape::Names,
        "CDNs and load balancers",
        "Addresses, networks or names of feeds, with commas.",
    ),
    ("trusted.proxies", Shape::Names, "Proxies", "Addresses that many users share."),
    ("trusted.monitoring", Shape::Names, "Monitoring", "Its checks can look like a port scan."),
    ("trusted.scanners", Shape::Names, "Your own scanners", "They search your hosts for weak spots."),
];

/// Returns a setting as its field shows it.
pub(crate) fn written(policy: &Settings, &(path, shape, ..): &General) -> String {
    let values = match policy.at(&Vec::from_iter(path.split('.'))) {
        Some(Value::Array(values)) => values.as_slice(),
        value => value.map(std::slice::from_ref).unwrap_or_default(),
    };
    let words = values.iter().map(|value| match value.as_u64().filter(|_| shape != Shape::Names) {
        Some(seconds) => format_duration(seconds),
        None => value.as_str().map_or_else(|| value.to_string(), str::to_owned),
    });
    words.collect::<Vec<_>>().join(", ")
}

pub(super) fn fields(group: &[General], known: &Known) -> Vec<Field> {
    let settings = known.policies.settings();
    let field = |it @ &(path, _, label, hint): &General| {
        Field::text(path, label).hint(hint).initially(written(&settings, it))
    };
    with_base(known, group.iter().map(field).collect())
}

pub(super) fn request(group: &[General], Input { change, known, .. }: &Input<'_>) -> Result<Request, Wrong> {
    let settings = known.policies.settings();
    let edit = |&(path, shape, ..): &General| {
        let value: serde_norway::Value = match shape {
            _ if change.get(path).is_empty() => Default::default(),
            Shape::Duration => seconds_of(path, change.get(path))?.into(),
            Shape::Durations => {
                change.list(path).map(|word| seconds_of(path, word)).collect::<Result<Vec<_>, _>>()?.into()
            }
            Shape::Names => change.list(path).collect(),
        };
        Ok(Edit::new(path, &Vec::from_iter(path.split('.')), value))
    };
    let changed = group.iter().filter(|it| written(&settings, it) != change.get(it.0));
    known.policies.with(changed.map(edit).collect::<Result<_, Wrong>>()?)
}
