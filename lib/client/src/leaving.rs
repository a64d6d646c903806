//! Reports to the cluster that an agent stops, so that an ephemeral one leaves at once.

use crate::{BoxFuture, endpoints::Endpoints};
use netguard_proto::v1::{LeaveRequest, enroll_service_client::EnrollServiceClient};
use std::time::Duration;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

/// Longest delay of a stop.
const TIMEOUT: Duration = Duration::from_secs(1);

/// Waits for `stop`, and reports it on the connection that was opened last.
pub fn leave_on_stop(endpoints: &Endpoints, stop: CancellationToken) -> BoxFuture<'static, ()> {
    let connections = endpoints.connections();
    Box::pin(async move {
        stop.cancelled().await;
        let Some(last) = connections.borrow().clone() else { return };
        let mut client = EnrollServiceClient::new(last.channel);
        // After a failure the agent leaves an hour later.
        let _ = timeout(TIMEOUT, Box::pin(client.leave(LeaveRequest { removes_host: false }))).await;
    })
}

/// Removes the host of a responder from its fleet, unless the fleet no longer knows it.
///
/// Errors: no coordinator has confirmed that.
pub fn remove_host(
    identity: crate::identity::Identity,
    endpoints: Endpoints,
) -> BoxFuture<'static, anyhow::Result<()>> {
    Box::pin(async move {
        let (server, channel) = endpoints.connect(&identity).await?;
        if crate::membership::refusal(&identity, &server).await?.is_none() {
            let answer = EnrollServiceClient::new(channel).leave(LeaveRequest { removes_host: true }).await;
            let answer = answer.map_err(crate::enrolment::EnrollError::from)?;
            anyhow::ensure!(answer.get_ref().is_removed, "{server} needs an upgrade for this");
        }
        Ok(())
    })
}
