//! Assembles the relay. This is the only file that depends on all its components.

use crate::{
    alert, config::RelayConfig, coordinators::Coordinators, fleet_channels, installation::Installation,
    last_message::LastMessage, metrics::RelayMetrics, sender::Sender,
};
use anyhow::Context as _;
use netguard_client::{endpoints::Endpoints, enrolment::keep_renewed};
use netguard_daemon::{
    BoxFuture,
    drain::Drain,
    identity::Identity,
    metrics::{self, CertificateTimeLeft},
    readiness::Readiness,
};
use std::net::SocketAddr;

/// A running relay.
#[derive(Debug)]
pub struct Running {
    /// Address of the listener for metrics and health checks.
    pub metrics: SocketAddr,
    pub ready: Readiness,
    pub last_message: LastMessage,
}

/// Sends a test message from this process, whichever relay has the lease.
///
/// Errors: why the channel did not accept it.
pub fn test_channel(
    config: RelayConfig,
    channel: &str,
    host: &str,
) -> BoxFuture<'static, Result<String, String>> {
    let installation = Installation::stored_in(&config.data_dir);
    installation.set_console_url(config.console_url.as_deref().unwrap_or_default());
    Box::pin(alert::test(config.alerts, channel.to_owned(), installation, host.to_owned()))
}

/// Starts the relay. Without outputs and channels, it waits for a channel that a person adds.
///
/// Errors: what is missing or already in use, with advice for the operator.
pub fn run(config: RelayConfig, drain: Drain) -> BoxFuture<'static, anyhow::Result<Running>> {
    Box::pin(async move {
        for error in config.check_settings()? {
            tracing::warn!(
                why = format!("{error:#}"),
                "a secret or certificate cannot be read: its output or channel waits until it can"
            );
        }
        let directory = config.data_dir.join("identity");
        let endpoints = Endpoints::new(config.coordinators.clone())?.remembering(&directory);
        let identity = Identity::load(&directory)
            .context("this host is not enrolled: run `netguard relay enroll --server HOST:7443`")?;
        let (cluster, name) = (identity.spiffe.cluster.clone(), identity.spiffe.id.clone());
        let identity = keep_renewed(identity, &directory, endpoints.clone(), drain.token());

        let mut shown = metrics::Metrics::new("netguard-relay", env!("CARGO_PKG_VERSION"));
        let relay_metrics = RelayMetrics::default();
        relay_metrics.register(&mut shown.registry);
        shown.registry.register_collector(CertificateTimeLeft::of([identity.clone()]));

        let (ready, coordinators) = (Readiness::new(), Coordinators::new(endpoints, identity));
        let installation = Installation::stored_in(&config.data_dir);
        installation.set_console_url(config.console_url.as_deref().unwrap_or_default());
        let last_message =
            LastMessage::new(config.clone(), (cluster.clone(), name.clone()), installation.clone());
        let sender = Sender {
            config: config.clone(),
            coordinators,
            cluster,
            name,
            installation,
            metrics: relay_metrics,
            ready: ready.clone(),
        };
        let is_backed_up = !config.fleet_channels && !config.private_channels && !config.alerts.is_empty();
        if let Some(alerts) = config.written_alerts.filter(|_| is_backed_up) {
            drain.spawn_until_drain(crate::backup::keep_sending(alerts, sender.coordinators.clone()));
        }
        fleet_channels::start(sender, &drain);
        let metrics =
            metrics::serve_until(config.metrics, shown.into_shared(), ready.clone(), drain.signal())
                .await
                .with_context(|| format!("metrics on {}", config.metrics))?;
        tracing::info!(%metrics, "the relay is running");
        Ok(Running { metrics, ready, last_message })
    })
}

#[cfg(test)]
mod tests;
