//! Calls a web address every minute, so that an external service detects an outage of the whole cluster.

use super::{config::HeartbeatConfig, contact::Contact};
use crate::{
    conditions::Conditions,
    http::{HttpClient, proxy_for},
    output::reason,
    stream::{Connector, outcome_of_error},
};
use std::{future::pending, time::Duration};
use tokio::{
    sync::watch,
    time::{MissedTickBehavior, interval},
};

const INTERVAL: Duration = Duration::from_secs(60);
const TIMEOUT: Duration = Duration::from_secs(15);

/// Calls the address while the relay reaches the cluster. Never returns.
pub(super) async fn run(
    config: Option<HeartbeatConfig>,
    mut contact: watch::Receiver<Contact>,
    conditions: Conditions,
) {
    let Some(config) = config else { return pending().await };
    let mut ticks = interval(INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        if contact.wait_for(|state| *state == Contact::Reached).await.is_err() {
            return pending().await;
        }
        ticks.tick().await;
        let why = call(&config).await.err();
        let what = why.as_ref().map(|why| format!("its address cannot be called: {why}"));
        if conditions.set("heartbeat", "heartbeat.failing", what)
            && let Some(why) = why
        {
            tracing::warn!(why, "the address of `heartbeat` cannot be called");
        }
    }
}

async fn call(config: &HeartbeatConfig) -> Result<(), String> {
    let prepared = config.address().and_then(|address| address.get());
    let (url, secrets) = prepared.map_err(|error| format!("{error:#}"))?;
    let http = HttpClient::new(&config.tls, TIMEOUT).map_err(|error| format!("{error:#}"))?;
    let answer = http.send(http.get(url), &secrets).await.map_err(reason)?;
    answer.failure().map_or(Ok(()), |failure| Err(reason(failure)))
}

/// Checks the connection and the certificate without a request, which would report a relay that runs. Returns what was
/// checked.
pub(crate) async fn reach(config: &HeartbeatConfig) -> anyhow::Result<String> {
    let ((url, _), tls) = (config.address()?.get()?, config.tls.load()?);
    if let Some(proxy) = proxy_for(&url) {
        return Ok(format!("its files can be read; the connection through the proxy {proxy} was not tried"));
    }
    let (host, port) = (url.host_str().unwrap_or_default(), url.port_or_known_default().unwrap_or_default());
    let connector = Connector::new(host, port, (url.scheme() == "https").then_some(tls))?;
    connector.connect().await.map_err(|error| anyhow::anyhow!(reason(outcome_of_error(&error))))?;
    Ok("the server accepts a connection; the address was not called".to_owned())
}
