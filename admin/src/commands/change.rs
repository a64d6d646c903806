//! Makes a change, or shows its preview.

use super::preview;
use crate::{
    Failure,
    cluster::{Cluster, Retry},
    output::Output,
};
use netguard_proto::{
    json::WriteResult,
    v1::{WriteResponse, preview_request::Change},
};

/// Makes a change and shows its outcome, without any secret in the answer. With `--preview`, it only shows what the change would do.
pub(super) async fn make(
    retry: Retry,
    change: Change,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    if output.is_preview {
        return preview::show(change, cluster, output).await;
    }
    let written = WriteResponse::from(cluster.call(retry, |client| change.clone().send(client, &[])).await?);
    output.show(&WriteResult { lifted: change.lifts_decisions(), ..written.into() })
}
