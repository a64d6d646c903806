//! Notifies people when this relay cannot reach the cluster, since the cluster cannot create an alert for this
//! itself, and when a single host stops for its store.

use super::{
    channel::Sent,
    config::{ChannelConfig, UNREACHABLE_KIND},
    contact::Contact,
    notice::{Notice, NoticeAlert},
    now,
};
use crate::installation::Installation;
use netguard_core::{
    alert::{Alert, AlertId, Basis, Concern},
    event::Severity,
    time::Timestamp,
};
use netguard_daemon::BoxFuture;
use std::{future::pending, time::Duration};
use tokio::{
    sync::watch,
    task::JoinSet,
    time::{Instant, sleep, timeout, timeout_at},
};

/// Pause between two attempts at a channel.
const RETRY_PAUSE: Duration = Duration::from_secs(10);
/// Time for which the answers of channels are awaited after contact has returned.
const ANSWER_WAIT: Duration = Duration::from_secs(2);
/// Time limit for sending the message that the cluster can be reached again.
const END_TIMEOUT: Duration = Duration::from_secs(10 * 60);
const STORE_FAILED: &str = "store_failed";
/// Time for which a process that has to end waits for its channels: enough for a second attempt.
const LAST_TIMEOUT: Duration = Duration::from_secs(15);

/// Sends the reason for which the store of `host` failed, until the channels have it or a time limit has passed.
pub(crate) fn notify_of_failed_store(
    channels: Vec<ChannelConfig>,
    cluster: &str,
    host: &str,
    installation: &Installation,
    reason: &str,
) -> BoxFuture<'static, ()> {
    let summary = format!("NetGuard has stopped, and detects nothing: {reason}");
    let alert = Alert { kind: STORE_FAILED.to_owned(), summary, ..alert(host, now()) };
    let name = format!("{STORE_FAILED}.{host}.{}", alert.first_at.as_secs());
    let alerts = vec![NoticeAlert::new(&alert, false)];
    let notice = Notice::new((cluster, STORE_FAILED, &name), alert.severity, alerts, 1, now())
        .of_installation(&installation.get());
    Box::pin(async move {
        let attempts: JoinSet<_> =
            chosen(&channels, &alert).into_iter().map(|channel| send(channel, notice.clone())).collect();
        if timeout(LAST_TIMEOUT, attempts.join_all()).await.is_err() {
            tracing::warn!("some channels did not receive the message that the store failed");
        }
    })
}

/// Sends a message whenever contact is lost. When there is contact again, sends the end to the channels that
/// received the message. Never returns.
pub(super) async fn run(
    channels: Vec<ChannelConfig>,
    (cluster, host): (String, String),
    installation: Installation,
    mut contact: watch::Receiver<Contact>,
) {
    loop {
        if contact.wait_for(|state| *state == Contact::Lost).await.is_err() {
            return pending().await;
        }
        tracing::error!("no coordinator can be reached, so no alerts can be sent");
        let alert = alert(&host, now());
        // The end of the outage needs the same ids as its beginning.
        let id = installation.get();
        let mut attempts = JoinSet::new();
        for channel in chosen(&channels, &alert) {
            attempts.spawn(send(channel, notice(&cluster, &host, &alert, false).of_installation(&id)));
        }
        let mut notified = Vec::new();
        while *contact.borrow() != Contact::Reached {
            tokio::select! {
                // The sender is dropped when the relay stops.
                changed = contact.changed() => if changed.is_err() {
                    return pending().await;
                },
                Some(channel) = attempts.join_next() => notified.extend(channel.ok()),
            }
        }
        // A channel may have the message although its answer has not arrived yet. It has to get the end, too.
        let deadline = Instant::now() + ANSWER_WAIT;
        while let Ok(Some(channel)) = timeout_at(deadline, attempts.join_next()).await {
            notified.extend(channel.ok());
        }
        attempts.abort_all();
        // Some attempts may have succeeded before they were aborted.
        while let Some(channel) = attempts.join_next().await {
            notified.extend(channel.ok());
        }
        tracing::info!("the cluster can be reached again");
        let ends: JoinSet<_> = notified
            .into_iter()
            .map(|channel| send(channel, notice(&cluster, &host, &alert, true).of_installation(&id)))
            .collect();
        // If contact is lost again, people are notified of that at once, instead of the end of this outage.
        let is_lost_again = async { contact.wait_for(|state| *state == Contact::Lost).await.is_ok() };
        let are_sent = tokio::select! {
            sent = timeout(END_TIMEOUT, ends.join_all()) => sent.is_ok(),
            true = is_lost_again => false,
        };
        if !are_sent {
            tracing::warn!("some channels did not receive the message that the cluster can be reached again");
        }
    }
}

/// Returns the channels that receive this immediately, or if there are none, those that receive it with a delay.
fn chosen(channels: &[ChannelConfig], alert: &Alert) -> Vec<ChannelConfig> {
    let matching = channels.iter().filter(|channel| channel.alerts && channel.route().matches(alert));
    let (first, later): (Vec<_>, Vec<_>) =
        matching.cloned().partition(|channel| channel.route().after.is_zero());
    if first.is_empty() { later } else { first }
}

/// Sends a message until the channel has it. Returns the channel.
async fn send(config: ChannelConfig, notice: Notice) -> ChannelConfig {
    loop {
        let why = match config.target.channel() {
            Ok(channel) => match channel.send(&notice).await {
                Sent::Delivered => return config,
                Sent::Refused { why } | Sent::Failed { why, .. } | Sent::Unclear { why } => why,
            },
            Err(error) => format!("{error:#}"),
        };
        tracing::warn!(channel = config.name(), why, "a channel for alerts failed");
        sleep(RETRY_PAUSE).await;
    }
}

fn notice(cluster: &str, host: &str, alert: &Alert, is_over: bool) -> Notice {
    let name = format!(
        "{UNREACHABLE_KIND}.{host}.{}{}",
        alert.first_at.as_secs(),
        if is_over { ".over" } else { "" }
    );
    let alerts = vec![NoticeAlert::new(alert, is_over)];
    let notice =
        Notice::new((cluster, UNREACHABLE_KIND, &name), alert.severity, alerts, usize::from(!is_over), now());
    let text = if is_over {
        format!("The relay {host} reaches the cluster again.")
    } else {
        format!(
            "The relay {host} has reached no coordinator that follows a leader for a minute. No alerts are sent until it does.\n\
             Check on a coordinator: netguard status"
        )
    };
    Notice { text, incident: format!("{cluster}/{UNREACHABLE_KIND}/{host}"), ..notice }
}

fn alert(host: &str, at: Timestamp) -> Alert {
    Alert {
        id: AlertId(0),
        kind: UNREACHABLE_KIND.to_owned(),
        concern: Concern::Host(host.to_owned()),
        severity: Severity::Error,
        summary: "this relay reaches no coordinator".to_owned(),
        sources: 0,
        named_sources: Vec::new(),
        first_at: at,
        last_at: at,
        basis: Basis::Condition,
        ends_at: None,
        version: 1,
        audible_version: 1,
        acknowledged: None,
        ended: None,
    }
}
