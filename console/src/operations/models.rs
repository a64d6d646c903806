//! Learned models, and the quality of detection.

use super::{Context, Failure, cluster::NoFields};
use netguard_proto::{
    json::{Models, Quality},
    v1::{self, preview_request::Change},
};
use schemars::JsonSchema;
use serde::Deserialize;

pub(super) async fn list(context: Context, _: NoFields) -> Result<Models, Failure> {
    Ok(context.cluster().list_models(v1::ListModelsRequest {}).await?.into_inner().into())
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Training {
    /// The same samples and seed give the same model. By default a random one.
    seed: Option<u64>,
}

pub(super) fn train(_: &Context, Training { seed }: Training) -> Change {
    Change::TrainModel(v1::TrainModelRequest { seed })
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Version {
    /// The number of a version that has passed its shadow phase.
    #[serde(deserialize_with = "netguard_proto::rest::number")]
    version: u64,
}

pub(super) fn activate(_: &Context, Version { version }: Version) -> Change {
    Change::ActivateModel(v1::ActivateModelRequest { version })
}

pub(super) fn switch<const ON: bool>(_: &Context, _: NoFields) -> Change {
    Change::SwitchModels(v1::SwitchModelsRequest { on: ON })
}

#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(super) struct Days {
    /// The number of days: 30 by default, and 400 at most.
    days: u32,
}

pub(super) async fn quality(context: Context, Days { days }: Days) -> Result<Quality, Failure> {
    Ok(context.cluster().get_quality(v1::GetQualityRequest { days }).await?.into_inner().into())
}
