//! Access rules, websites and lists. They are changed with the policy.

use super::{Context, Failure, cluster::NoFields};
use netguard_proto::v1::{AccessOverview, GetAccessRequest};

pub(super) async fn get(context: Context, _: NoFields) -> Result<AccessOverview, Failure> {
    Ok(context.cluster().get_access(GetAccessRequest {}).await?.into_inner())
}
