//! Changes that concern all programs of a host.

use super::{Context, cluster::HostName};
use netguard_proto::v1::{self, preview_request::Change};
use schemars::JsonSchema;
use serde::Deserialize;

pub(super) fn replace(_: &Context, HostName { name }: HostName) -> Change {
    Change::ReplaceHost(v1::ReplaceHostRequest { name, ..Default::default() })
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Labelling {
    /// The name of the host.
    name: String,
    /// The labels to set. An empty value removes one.
    labels: std::collections::HashMap<String, String>,
}

pub(super) fn label(_: &Context, Labelling { name, labels }: Labelling) -> Change {
    Change::LabelHost(v1::LabelHostRequest { name, labels, ..Default::default() })
}
