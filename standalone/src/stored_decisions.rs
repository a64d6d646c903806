//! Keeps a single host enforcing the decisions that it has stored while its coordinator starts or is damaged.

use crate::options::{Options, from_this_host};
use netguard_cluster::{store::is_in_use, unfit::Unfit};
use netguard_daemon::{drain::Drain, readiness::Readiness, remark, service_manager};
use netguard_responder::{app as responder, config::ResponderConfig};
use std::{
    net::{SocketAddr, TcpListener},
    path::PathBuf,
    time::Duration,
};

/// The time in which the responder writes its last files.
const STOP_TIMEOUT: Duration = Duration::from_secs(10);

/// The responder of a single host, for a start without the other roles.
#[derive(Debug)]
pub(crate) struct StoredDecisions {
    coordinator_dir: PathBuf,
    agents: SocketAddr,
    responder: ResponderConfig,
}

impl StoredDecisions {
    pub(crate) fn of(options: &Options) -> Self {
        let agents = options.coordinator.listen.agents;
        let coordinators = vec![from_this_host(agents).to_string()];
        Self {
            coordinator_dir: options.data_dir.join("coordinator"),
            agents,
            responder: ResponderConfig { coordinators, ..options.responder.clone() },
        }
    }

    fn has_run(&self) -> bool {
        self.responder.data_dir.join("identity").exists()
    }

    /// Restores the blocks after a reboot, before the coordinator reads its log.
    pub(crate) async fn restore(&self) {
        // If the log or the port is taken, the rules belong to a NetGuard that runs, and this start is going to fail.
        let is_second = || {
            is_in_use(&self.coordinator_dir.join("raft")).unwrap_or(false)
                || TcpListener::bind(self.agents).is_err()
        };
        if !self.has_run() || is_second() {
            return;
        }
        // The responder tries again when it starts, and then reports what is wrong.
        if let Err(error) = responder::restore_blocks(self.responder.clone()).await {
            tracing::debug!(%error, "the stored blocks are not restored yet");
        }
    }

    /// Runs the responder until `drain`, if a damaged file has caused the `error` of a start.
    ///
    /// Errors: that error if it has another cause, which a restart may remove.
    pub(crate) async fn enforce_after(self, error: anyhow::Error, drain: Drain) -> anyhow::Result<()> {
        let unfit = Unfit::find(&self.coordinator_dir).filter(|_| self.has_run());
        let Some(unfit) = unfit else { return Err(error) };
        responder::run(self.responder, drain.clone()).await?;
        remark!(
            "netguard: {unfit}. This host enforces the decisions that it has stored, and makes no new ones: `netguard status` prints the remedy."
        );
        service_manager::report_state(&Readiness::new(), &drain);
        drain.started().await;
        // The kernel keeps the rules in any case.
        let _ = drain.finish(STOP_TIMEOUT).await;
        Ok(())
    }
}
