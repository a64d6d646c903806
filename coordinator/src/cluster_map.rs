//! Keeps the map of the Kubernetes cluster up to date, and reports when that fails.

use crate::{enforcement::agents::Components, exposure::Exposure};
use netguard_cluster::{raft::Consensus, wall_clock::now};
use netguard_core::{alert::Problem, shard::NodeId, time::Timestamp};
use netguard_daemon::ticks;
use netguard_kubernetes::ClusterMap;
use netguard_proto::convert::Condition;
use std::{sync::Arc, time::Duration};
use tokio::sync::watch;

/// The version of the ledger from which all coordinators know pods, Services and logins.
pub(crate) const FIRST_VERSION: u16 = 8;
const UNREACHABLE: &str = "kubernetes.unreachable";
const TOO_MANY_ENDPOINTS: &str = "kubernetes.too_many_endpoints";
/// How long the API server may fail before that is a problem. Its restart takes less.
const TOLERATED_FOR: Duration = Duration::from_secs(45);
/// A condition that is not reported again ends after 15 s.
const CHECK_EVERY: Duration = Duration::from_secs(10);

/// Starts a task once the ledger has [`FIRST_VERSION`]. An older coordinator would take a sensor's evidence about a
/// Service's address for foreign, and ignore that sensor.
pub(crate) async fn after_upgrade(consensus: Consensus, task: impl Future<Output = ()>) {
    let mut applied = consensus.applied();
    if applied.wait_for(|_| consensus.ledger().version() >= FIRST_VERSION).await.is_err() {
        return;
    }
    task.await;
}

/// Reports while the map is out of date. Never returns.
pub(crate) async fn report_faults(map: watch::Receiver<ClusterMap>, components: Components, node: NodeId) {
    let mut was_reported = false;
    loop {
        let found = condition(&map.borrow(), now());
        if let Some(found) = found.as_ref().filter(|_| !was_reported) {
            tracing::warn!("{}", found.what);
        }
        was_reported = found.is_some();
        components
            .report(UNREACHABLE, found.map(|it| (format!("coordinator {node}"), it)).into_iter().collect());
        ticks::pause(CHECK_EVERY).await;
    }
}

/// Reports while a limit keeps addresses of Services from being monitored. Never returns.
pub(crate) async fn report_left_out(
    exposure: watch::Receiver<Arc<Exposure>>,
    components: Components,
    node: NodeId,
) {
    loop {
        let left_out = exposure.borrow().left_out.clone();
        let found = left_out.map(|service| {
            let what = format!("{} (such as {service})", Problem::describe(TOO_MANY_ENDPOINTS));
            (format!("coordinator {node}"), Condition { name: TOO_MANY_ENDPOINTS.to_owned(), what })
        });
        components.report(TOO_MANY_ENDPOINTS, found.into_iter().collect());
        ticks::pause(CHECK_EVERY).await;
    }
}

fn condition(map: &ClusterMap, now: Timestamp) -> Option<Condition> {
    let fault = map.fault().filter(|fault| now.since(fault.since) >= TOLERATED_FOR)?;
    let what = format!("{} ({})", Problem::describe(UNREACHABLE), fault.message);
    Some(Condition { name: UNREACHABLE.to_owned(), what })
}
