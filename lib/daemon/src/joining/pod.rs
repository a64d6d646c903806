//! Enrols a program in a pod when it starts, while its health can already be read.

use super::{JoinOptions, RETRY_DELAYS, TokenOptions};
use crate::{
    backoff::Backoff,
    metrics::{Metrics, serve_during},
    readiness::Readiness,
};
use anyhow::Context as _;
use netguard_client::enrolment::{EnrollError, enrol_client};
use netguard_core::identity::Role;
use std::{
    net::SocketAddr,
    path::{Path, PathBuf},
    time::Duration,
};
use tokio::time::sleep;

/// Pause between two attempts while the cluster does not know the role of the program, which may last for an hour.
const UPGRADE_RETRY: Duration = Duration::from_secs(10);

/// Options with which a program in a pod enrols itself when it starts.
#[derive(Debug, Clone, Default, clap::Args)]
pub struct PodOptions {
    /// For pods that are not enrolled yet: file with the token of the pod's service account for this cluster
    #[arg(long, value_name = "FILE", requires = "ca")]
    service_account_token: Option<PathBuf>,
    /// File with the cluster's CA certificate, for --service-account-token
    #[arg(long, value_name = "FILE", requires = "service_account_token")]
    ca: Option<PathBuf>,
}

/// What a program that is not enrolled yet waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Waiting {
    /// A coordinator that accepts it.
    Coordinator,
    /// The cluster has to enable what the version of its coordinators adds. Only then does it know the role of the program.
    Upgrade,
}

impl PodOptions {
    /// Returns whether the options were given.
    #[must_use]
    pub const fn are_given(&self) -> bool {
        self.service_account_token.is_some()
    }

    /// Enrols a pod as `role` at one of the `coordinators`, however long that takes, unless the options were not given or
    /// `data_dir` has a valid identity.
    ///
    /// Until then, `show` receives what the pod waits for, and `health` answers health checks. The pod counts as ready while it waits for
    /// [`Waiting::Upgrade`], since `helm upgrade --wait` would fail otherwise.
    ///
    /// Errors: the process cannot listen on the address `health`.
    pub async fn enrol(
        &self,
        role: Role,
        data_dir: &Path,
        coordinators: &[String],
        (health, metrics): (SocketAddr, Metrics),
        show: impl Fn(Waiting),
    ) -> anyhow::Result<()> {
        if !self.are_given() {
            return Ok(());
        }
        let directory = data_dir.join("identity");
        let enrol_at =
            async |server: &str, credential| enrol_client(server, credential, role, None, &directory).await;
        let ready = Readiness::new();
        let mut starting = Some(ready.block("enrolment"));
        let enrolled = async {
            let mut backoff = Backoff::between(RETRY_DELAYS.0, RETRY_DELAYS.1);
            for server in coordinators.iter().cycle() {
                let error = match self.joining(server).try_enrol(&directory, None, &enrol_at).await {
                    Ok(identity) => {
                        tracing::info!(identity = %identity.spiffe, "this pod is enrolled");
                        return;
                    }
                    Err(error) => error,
                };
                tracing::warn!(why = format!("{error:#}"), "this pod is not enrolled yet; trying again");
                if error.downcast_ref::<EnrollError>().is_some_and(EnrollError::needs_upgrade) {
                    show(Waiting::Upgrade);
                    drop(starting.take());
                    sleep(UPGRADE_RETRY).await;
                } else {
                    show(Waiting::Coordinator);
                    backoff.wait().await;
                }
            }
        };
        serve_during(health, metrics.into_shared(), ready, enrolled)
            .await
            .with_context(|| format!("metrics on {health}"))
    }

    fn joining(&self, server: &str) -> JoinOptions {
        let Self { service_account_token, ca } = self.clone();
        JoinOptions {
            server: Some(server.to_owned()),
            token: TokenOptions::default(),
            service_account_token,
            ca,
            wait: Duration::ZERO,
        }
    }
}
