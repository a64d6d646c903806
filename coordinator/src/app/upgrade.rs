//! Raises the ledger of an old release at once, since this program serves no version before that of the previous release.

use netguard_cluster::raft::{ClusterView, Consensus};
use netguard_core::trace::TraceParent;
use netguard_ledger::{Actor, Command, PREVIOUS_VERSION, RequestId};
use std::time::Duration;
use tokio::time::sleep;

const CHECK_EVERY: Duration = Duration::from_millis(200);

/// Returns when the ledger has at least [`PREVIOUS_VERSION`]. The leader raises it further after the usual time.
pub(super) async fn raise_old_ledger(consensus: Consensus) {
    while consensus.ledger().version() < PREVIOUS_VERSION {
        let is_due = may_raise(&consensus.cluster().borrow());
        if is_due {
            let (id, actor) = (RequestId(rand::random()), Actor::Leader(consensus.node_id()));
            let raise = Command::RaiseVersion { to: PREVIOUS_VERSION };
            if let Err(error) = consensus.propose(id, actor, TraceParent::default(), raise).await {
                tracing::debug!(%error, "the version of the ledger is not raised yet");
            }
        }
        sleep(CHECK_EVERY).await;
    }
}

/// Returns whether this node leads, and no member runs an older program. A silent member is not awaited, since it may be
/// lost for good.
fn may_raise(view: &ClusterView) -> bool {
    view.leader == Some(view.node_id) && view.newest_versions.values().all(|it| *it >= PREVIOUS_VERSION)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        app::{identities, initialise_cluster, start_consensus},
        config::Config,
        testing::{create_cluster, local_config, start},
    };
    use netguard_cluster::{key_ring::KeyRing, node::Node, raft::Timing};
    use netguard_daemon::drain::Drain;
    use netguard_ledger::OLDEST_VERSION;
    use std::sync::Arc;
    use tokio::{runtime::Handle, time::timeout};

    async fn initialise_with_oldest_version(config: &Config) {
        let (node, drain) = (Node::load(&config.data_dir).unwrap(), Drain::new());
        let ring = Arc::new(KeyRing::open(&config.data_dir, config.longest_certificate.0).unwrap());
        let own = identities::start(&config.data_dir, &node, &ring, drain.token()).await.unwrap();
        let timing = Timing { newest_version: OLDEST_VERSION, ..Timing::default() };
        let consensus =
            start_consensus(&Handle::current(), config, &node, &own, timing, &drain).await.unwrap();
        initialise_cluster(&consensus, &node).await.unwrap();
        assert_eq!(consensus.ledger().version(), OLDEST_VERSION);
        let mut cluster = consensus.cluster();
        let view = cluster.wait_for(|view| view.leader.is_some()).await.unwrap().clone();
        assert!(!may_raise(&view), "its own program is too old");
        drain.start();
        consensus.shutdown().await;
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn the_ledger_of_an_old_release_is_raised_at_the_start() {
        let (directory, drain) = (tempfile::tempdir().unwrap(), Drain::new());
        create_cluster(directory.path()).unwrap();
        let config = local_config(&directory.path().join("data"));
        initialise_with_oldest_version(&config).await;

        let coordinator = start(&config, &drain).await.unwrap();
        let (consensus, mut applied) = (&coordinator.consensus, coordinator.consensus.applied());
        let raised = applied.wait_for(|_| consensus.ledger().version() > OLDEST_VERSION);
        timeout(Duration::from_secs(60), raised).await.unwrap().unwrap();
        assert_eq!(consensus.ledger().version(), PREVIOUS_VERSION);
    }
}
