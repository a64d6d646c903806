//! Learns that the cluster replaces its authorities, so that an agent renews its certificate at once.
//!
//! The call waits on the connection that the agent opened last, so that a fleet needs no further connections. It also
//! brings the size of the fleet, and its failure shows that the coordinator is lost to all its agents.

use crate::{
    backoff::Backoff,
    endpoints::{Endpoints, LastConnection},
    identity::{Identity, certificates},
    pacing::Pacing,
};
use netguard_proto::v1::{AwaitRotationRequest, enroll_service_client::EnrollServiceClient};
use std::{sync::Arc, time::Duration};
use tokio::sync::watch;

/// Shortest and longest pause before a connection is opened for this call alone.
const PAUSES: (Duration, Duration) = (Duration::from_secs(2), Duration::from_secs(60));

/// Changes `renew_now` whenever a coordinator requests a renewal of the identity in use.
pub(crate) async fn follow(
    endpoints: Endpoints,
    mut connections: watch::Receiver<Option<LastConnection>>,
    mut identity: watch::Receiver<Arc<Identity>>,
    renew_now: watch::Sender<u64>,
) {
    let mut backoff = Backoff::between(PAUSES.0, PAUSES.1);
    loop {
        let current = identity.borrow_and_update().clone();
        let last = connections.borrow_and_update().clone().filter(|last| last.serial == current.serial);
        let requested = async {
            if let Some(last) = last
                && is_requested(last, &current, &endpoints.pacing).await
            {
                return;
            }
            // The agent may have no reason to connect. A success changes `connections`.
            loop {
                endpoints.pacing.wait().await;
                backoff.wait().await;
                if !endpoints.pacing.is_connecting() {
                    let _ = Box::pin(endpoints.try_each(&current, None)).await;
                }
            }
        };
        let renewed = tokio::select! {
            Ok(()) = connections.changed() => continue,
            renewed = identity.changed() => renewed,
            () = requested => {
                renew_now.send_modify(|count| *count = count.wrapping_add(1));
                identity.changed().await
            }
        };
        if renewed.is_err() {
            return;
        }
        backoff.reset();
    }
}

/// Waits for the request to renew. Returns false if the connection fails.
async fn is_requested(connection: LastConnection, identity: &Identity, pacing: &Pacing) -> bool {
    let trusts_two = certificates("the CA certificate", &identity.ca_pem).is_ok_and(|all| all.len() > 1);
    let mut client = EnrollServiceClient::new(connection.channel);
    loop {
        let fleet_agents = Some(pacing.fleet_agents());
        match client.await_rotation(AwaitRotationRequest { trusts_two, fleet_agents }).await {
            Ok(answer) if answer.get_ref().renew => return true,
            Ok(answer) => pacing.set_fleet_agents(answer.get_ref().fleet_agents),
            Err(_) => {
                pacing.pause();
                return false;
            }
        }
    }
}
