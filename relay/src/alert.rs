//! Notifies people of alerts: the cluster's alerts → `notice` → `channel`.
//!
//! To add a channel, write a file in `alert/channel/` with its settings and its `Channel`; then list the settings in
//! [`Target`]. All channels share the rest: the selection, the time, the text and the repetition of messages.
//!
//! Invariants:
//! * A message is recorded in the cluster before it is sent, and has the same id for each attempt, even by another
//!   relay.
//! * Text of an attacker is never interpreted: it cannot add formatting, mentions or links.

mod channel;
mod config;
mod contact;
mod heartbeat;
mod known;
mod notice;
mod notifier;
mod outlet;
mod reporter;
mod schedule;
mod template;
#[cfg(test)]
mod tests;
mod text;
mod unreachable;

pub use channel::{AlertmanagerConfig, ChatConfig, EmailConfig, PagerDutyConfig};
pub use config::{ChannelConfig, HeartbeatConfig, Target, validate};
pub(crate) use heartbeat::reach as reach_heartbeat;
pub(crate) use reporter::test_report;
pub use schedule::ReportInterval;
pub(crate) use unreachable::notify_of_failed_store;

use crate::{
    conditions::Conditions, coordinators::Coordinators, installation::Installation, metrics::RelayMetrics,
};
use channel::Sent;
use contact::Contact;
use netguard_core::time::Timestamp;
use netguard_daemon::drain::Drain;
use netguard_proto::v1::WatchAlertsRequest;
use notice::Notice;
use notifier::Notifier;
use reporter::Reporter;
use std::time::Duration;
use template::Template;
use tokio::{
    sync::{mpsc, watch},
    task::JoinSet,
    time::timeout,
};

/// Time limit of a channel for a test message.
const TEST_TIMEOUT: Duration = Duration::from_secs(30);

/// This relay as a member of its cluster.
#[derive(Debug, Clone)]
pub(crate) struct Relay {
    pub(crate) cluster: String,
    /// Its name, which is usually that of its host.
    pub(crate) name: String,
    pub(crate) installation: Installation,
    /// Whether it has the lease, so that it may send.
    pub(crate) may_send: watch::Receiver<bool>,
    pub(crate) metrics: RelayMetrics,
    pub(crate) conditions: Conditions,
    /// The names of its channels that people have added.
    pub(crate) added: Vec<String>,
}

/// Sends alerts and reports until the drain starts.
pub(crate) async fn run(
    channels: Vec<ChannelConfig>,
    heartbeat: Option<HeartbeatConfig>,
    coordinators: Coordinators,
    relay: Relay,
    drain: Drain,
) {
    let for_alerts: Vec<ChannelConfig> = channels.iter().filter(|channel| channel.alerts).cloned().collect();
    let notifier = match Notifier::new(&for_alerts, coordinators.clone(), &relay) {
        Ok(notifier) => notifier,
        Err(error) => return tracing::error!("no alerts are sent: {error:#}"),
    };
    let mut reporters = JoinSet::new();
    for reporter in
        channels.iter().filter_map(|channel| Reporter::new(channel, &coordinators, &relay.metrics))
    {
        reporters.spawn(reporter.run(notifier.records(), relay.may_send.clone()));
    }
    let routes = for_alerts.iter().map(|channel| (&channel.route()).into()).collect();
    let request = WatchAlertsRequest { routes, added: relay.added };
    let (updates, received) = mpsc::channel(4);
    let (state, contact) = watch::channel(Contact::default());
    tokio::select! {
        () = notifier.run(received, &drain) => {}
        () = contact::follow(&coordinators, request, updates, state, contact::PATIENCE) => {}
        () = heartbeat::run(heartbeat, contact.clone(), relay.conditions) => {}
        () = unreachable::run(channels, (relay.cluster, relay.name), relay.installation, contact.clone()) => {}
    }
    // Without the notifier, each reporter ends after the report that it is sending.
    let finished = async { while reporters.join_next().await.is_some() {} };
    if timeout(notifier::STOP_TIMEOUT, finished).await.is_err() {
        tracing::warn!(
            "a report may be sent again by another relay, since its channel did not answer in time"
        );
    }
}

/// Checks whether the server of a channel answers, without sending a message.
///
/// Errors: the fault, and how to correct it.
pub(crate) async fn reach(config: &ChannelConfig) -> Result<(), String> {
    config.target.channel().map_err(|error| format!("{error:#}"))?.reach().await
}

/// Checks whether the server of a channel gives any answer.
///
/// Errors: why it does not.
pub(crate) async fn ping(config: &ChannelConfig) -> Result<(), String> {
    config.target.channel().map_err(|error| format!("{error:#}"))?.ping().await
}

/// Sends a marked message to the channel `name`, and returns the result as a sentence.
pub(crate) async fn test(
    channels: Vec<ChannelConfig>,
    name: String,
    installation: Installation,
    relay: String,
) -> Result<String, String> {
    let Some(config) = channels.iter().find(|channel| channel.name() == name) else {
        return Err(format!(
            "this relay has no channel {name}: check `alerts` in its configuration, which all relays share, and restart it after a change"
        ));
    };
    let channel = config.target.channel().map_err(|error| format!("{error:#}"))?;
    let notice = Notice::test(config.name(), now()).of_installation(&installation.get()).on_host(&relay);
    let mut notice = notice.in_console(&installation.console_url());
    Template::new(config.template.as_deref()).map_err(|error| format!("{error:#}"))?.apply(&mut notice);
    match timeout(TEST_TIMEOUT, channel.send(&notice)).await {
        Ok(Sent::Delivered) => Ok(format!("the channel {name} has the test message")),
        Ok(Sent::Refused { why } | Sent::Failed { why, .. } | Sent::Unclear { why }) => Err(why),
        Err(_) => Err("the channel did not answer in time".to_owned()),
    }
}

/// Returns the time of this host, for messages that are not recorded in the cluster.
pub(crate) fn now() -> Timestamp {
    netguard_client::clock::now().into()
}
