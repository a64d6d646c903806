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
        // After a failure the agent leaves an hour later. Coordinators of 0.2.0 refuse the call.
        let _ = timeout(TIMEOUT, Box::pin(client.leave(LeaveRequest {}))).await;
    })
}
