//! Access rules, websites and lists. They are changed with the policy.

use super::{Context, Failure, cluster::NoFields};
use netguard_proto::v1::{AcceptRangesRequest, AccessOverview, GetAccessRequest, preview_request::Change};
use schemars::JsonSchema;
use serde::Deserialize;

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct AcceptedSource {
    /// Such as `country:DE`.
    source: String,
}

pub(super) async fn get(context: Context, _: NoFields) -> Result<AccessOverview, Failure> {
    Ok(context.cluster().get_access(GetAccessRequest {}).await?.into_inner())
}

pub(super) fn accept(_: &Context, AcceptedSource { source }: AcceptedSource) -> Change {
    Change::AcceptRanges(AcceptRangesRequest { source })
}
