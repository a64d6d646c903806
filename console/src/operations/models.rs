//! Learned models, and the quality of detection.

use super::{Context, Failure, cluster::NoFields};
use netguard_proto::{
    json::{Models, Quality},
    v1::{self, preview_request::Change},
};

pub(super) async fn list(context: Context, _: NoFields) -> Result<Models, Failure> {
    Ok(context.cluster().list_models(v1::ListModelsRequest {}).await?.into_inner().into())
}

pub(super) fn switch<const ON: bool>(_: &Context, _: NoFields) -> Change {
    Change::SwitchModels(v1::SwitchModelsRequest { on: ON })
}

pub(super) async fn quality(context: Context, request: v1::GetQualityRequest) -> Result<Quality, Failure> {
    Ok(context.cluster().get_quality(request).await?.into_inner().into())
}
