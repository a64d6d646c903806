//! Waits for a leader at the start, and keeps this host protected meanwhile.

use crate::{app::store_failed, options::Options};
use netguard_coordinator::app as coordinator;
use netguard_daemon::{drain::Drain, service_manager};
use std::time::Duration;

/// An election takes less if the other coordinators run.
const USUAL_WAIT: Duration = Duration::from_secs(2);
const STOP_TIMEOUT: Duration = Duration::from_secs(30);

/// Only a leader issues the identities of the roles. If it takes long, a responder runs with its last one until then.
///
/// Errors: the store has failed.
pub(crate) async fn wait_for(
    coordinator: &coordinator::Running,
    options: &Options,
    drain: &Drain,
) -> anyhow::Result<()> {
    let mut leader = std::pin::pin!(async {
        tokio::select! {
            () = coordinator.readiness.ready() => Ok(()),
            reason = coordinator.consensus.wait_for_failure() => Err(store_failed(&reason)),
        }
    });
    if coordinator.consensus.cluster().borrow().addresses.len() <= 1 {
        return leader.await;
    }
    if let Ok(found) = tokio::time::timeout(USUAL_WAIT, &mut leader).await {
        return found;
    }
    let meanwhile = Drain::new();
    if let Err(error) = netguard_responder::app::run(options.responder.clone(), meanwhile.clone()).await {
        tracing::warn!("the stored blocks are not enforced until there is a leader: {error:#}");
    }
    // systemd would otherwise end a start that takes this long.
    service_manager::report_state(&coordinator.readiness, drain);
    let found = leader.await;
    meanwhile.start();
    if let Err(tasks) = meanwhile.finish(STOP_TIMEOUT).await {
        anyhow::bail!("{tasks} tasks of the responder did not stop");
    }
    found
}
