//! Sends a message through a channel, and records it in the cluster: that it is being sent, and then the result.

use super::{
    channel::{CORRECTION_PAUSE, Channel, Sent},
    config::{ChannelConfig, Target},
    notice::Notice,
    template::Template,
};
use crate::{conditions::Conditions, coordinators::Coordinators, metrics::RelayMetrics};
use netguard_core::alert::{DueMessage, MAX_MESSAGE_ALERTS, MessageAlert, MessageResult};
use netguard_proto::v1::{
    self, BeginMessageRequest, FinishMessageRequest, alert_service_client::AlertServiceClient,
};
use std::{
    sync::{Arc, OnceLock},
    time::Duration,
};
use tokio::time::sleep;

/// Time limit for a coordinator's answer.
const CALL_TIMEOUT: Duration = Duration::from_secs(5);
/// Pause after a call to a coordinator failed, or another relay was faster.
pub(super) const CALL_PAUSE: Duration = Duration::from_secs(1);
/// Pauses before a message is sent again: the first one, and the longest.
const FIRST_PAUSE: Duration = Duration::from_secs(2);
pub(super) const LONGEST_PAUSE: Duration = Duration::from_secs(60);
/// The longest pause that a channel can request.
const LONGEST_REQUESTED: Duration = Duration::from_secs(3_600);
/// Maximum number of repetitions of a message that the channel may have received. They take about half an hour.
pub(super) const MAX_REPETITIONS: u32 = 30;

/// A channel in use.
pub(super) struct Outlet {
    pub(super) name: String,
    target: Target,
    takes_reviews: bool,
    is_added: bool,
    /// Empty until the files that the channel needs could be read.
    channel: OnceLock<Arc<dyn Channel>>,
    pub(super) template: Template,
    metrics: RelayMetrics,
    conditions: Conditions,
}

impl Outlet {
    /// Errors: the template cannot be used.
    pub(super) fn new(config: &ChannelConfig, relay: &super::Relay) -> anyhow::Result<Self> {
        Ok(Self {
            name: config.name().to_owned(),
            target: config.target.clone(),
            takes_reviews: config.takes_reviews(),
            is_added: relay.added.iter().any(|name| name == config.name()),
            channel: config.target.channel().map(OnceLock::from).unwrap_or_default(),
            template: Template::new(config.template.as_deref())?,
            metrics: relay.metrics.clone(),
            conditions: relay.conditions.clone(),
        })
    }

    /// Returns the shortest pause between two messages.
    pub(super) fn pause(&self) -> Duration {
        self.channel.get().map_or(Duration::ZERO, |channel| channel.pause())
    }

    /// Returns the interval at which open alerts have to be sent again.
    pub(super) fn repeats(&self) -> Option<Duration> {
        self.channel.get()?.repeats()
    }

    /// Sends a message, after setting the channel up if that has failed so far.
    async fn deliver(&self, notice: &Notice) -> Sent {
        if notice.kind == netguard_core::alert::ACTIVITY_TO_REVIEW && !self.takes_reviews {
            return Sent::Delivered;
        }
        let channel = match self.channel.get().cloned().map_or_else(|| self.target.channel(), Ok) {
            Ok(channel) => self.channel.get_or_init(|| channel),
            Err(error) => return Sent::Failed { why: format!("{error:#}"), after: None },
        };
        let sent = channel.send(notice).await;
        if sent == Sent::Delivered {
            self.conditions.set_tested(&self.name, None);
        }
        sent
    }

    /// Records a message in the cluster, unless it is recorded already, and sends it. Returns `None` if it could not be
    /// recorded, and was therefore not sent.
    pub(super) async fn send(
        &self,
        coordinators: &Coordinators,
        message: &DueMessage,
        notice: &Notice,
        is_recorded: bool,
    ) -> Option<Sent> {
        if !is_recorded && !begin(coordinators, message, self.is_added).await {
            return None;
        }
        if notice.alerts.is_empty() {
            // Deleted alerts need no message.
            return Some(Sent::Delivered);
        }
        let sent = self.deliver(notice).await;
        self.metrics.count_message(&self.name, sent == Sent::Delivered);
        Some(sent)
    }

    /// Repeats messages that the channel has received. Stops at the first failure, since the next repetition follows
    /// soon.
    pub(super) async fn repeat(&self, notices: Vec<Notice>) {
        for notice in notices {
            if self.deliver(&notice).await != Sent::Delivered {
                return;
            }
        }
    }
}

/// The next step after an attempt to send a message.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Next {
    /// The same message again, after this pause.
    Repeat(Duration),
    /// Unless the channel has the message, another one with the current alerts follows.
    Finish(MessageResult),
}

/// Returns what follows an attempt. `was_tried`: an earlier attempt may have delivered the message. `failures`: the number
/// of attempts before this one that have failed one after the other.
pub(super) fn next_step(sent: &Sent, was_tried: bool, failures: u32) -> Next {
    let pause = FIRST_PAUSE.saturating_mul(1 << failures.min(5)).min(LONGEST_PAUSE);
    let (pause, may_have_arrived) = match sent {
        Sent::Delivered => return Next::Finish(MessageResult::Delivered),
        Sent::Refused { .. } => {
            let retry_after_seconds = CORRECTION_PAUSE.as_secs();
            return Next::Finish(MessageResult::Failed { retry_after_seconds });
        }
        Sent::Failed { after, .. } => {
            (after.unwrap_or_default().max(pause).min(LONGEST_REQUESTED), was_tried)
        }
        Sent::Unclear { .. } => (pause, true),
    };
    // Without this limit, a channel that fails only with this message would receive no further alerts of this kind.
    let retry_after_seconds = pause.as_secs().max(1);
    match may_have_arrived {
        true if failures < MAX_REPETITIONS => Next::Repeat(pause),
        true => Next::Finish(MessageResult::Unclear { retry_after_seconds }),
        false => Next::Finish(MessageResult::Failed { retry_after_seconds }),
    }
}

/// Records that a message is being sent. Returns whether it may be sent.
pub(super) async fn begin(coordinators: &Coordinators, message: &DueMessage, is_added: bool) -> bool {
    // A message that is recorded already keeps its alerts.
    let alerts: &[MessageAlert] = if message.is_begun { &[] } else { &message.alerts };
    let mut parts: Vec<&[MessageAlert]> = alerts.chunks(MAX_MESSAGE_ALERTS).collect();
    if parts.is_empty() {
        parts.push(&[]);
    }
    for (index, part) in parts.into_iter().enumerate() {
        let request = BeginMessageRequest {
            channel: message.channel.clone(),
            kind: message.kind.clone(),
            number: message.number,
            severity: v1::Severity::from(message.severity).into(),
            alerts: part.iter().copied().map(Into::into).collect(),
            continues: message.is_begun || index > 0,
            is_added,
        };
        let recorded = coordinators.call(CALL_TIMEOUT, |channel| async move {
            AlertServiceClient::new(channel).begin_message(request).await
        });
        match recorded.await {
            Ok(answer) if answer.may_send => {}
            Ok(_) => return false,
            Err(why) => {
                tracing::debug!(why, "a message about alerts cannot be recorded");
                return false;
            }
        }
    }
    true
}

/// Records the result of an attempt, and repeats that until a coordinator has accepted it.
pub(super) async fn finish(coordinators: &Coordinators, message: &DueMessage, result: MessageResult) {
    let request = FinishMessageRequest {
        channel: message.channel.clone(),
        kind: message.kind.clone(),
        number: message.number,
        ..FinishMessageRequest::from(result)
    };
    loop {
        let request = request.clone();
        let recorded = coordinators.call(CALL_TIMEOUT, |channel| async move {
            AlertServiceClient::new(channel).finish_message(request).await
        });
        match recorded.await {
            Ok(_) => return,
            Err(why) => tracing::debug!(why, "the result of a message about alerts cannot be recorded"),
        }
        sleep(CALL_PAUSE).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_that_may_have_arrived_is_repeated_but_does_not_hold_up_others_for_good() {
        let unclear = Sent::Unclear { why: "no answer".to_owned() };
        let away = Sent::Failed { why: "busy".to_owned(), after: Some(Duration::from_secs(7)) };
        let seconds = Duration::from_secs;
        assert_eq!(next_step(&unclear, false, 0), Next::Repeat(seconds(2)));
        assert_eq!(
            next_step(&away, true, 0),
            Next::Repeat(seconds(7)),
            "an earlier attempt may have delivered it"
        );
        let failed = |retry_after_seconds| Next::Finish(MessageResult::Failed { retry_after_seconds });
        assert_eq!(next_step(&away, false, 0), failed(7));
        for sent in [&unclear, &away] {
            let retry_after_seconds = LONGEST_PAUSE.as_secs();
            let finished = Next::Finish(MessageResult::Unclear { retry_after_seconds });
            assert_eq!(next_step(sent, true, MAX_REPETITIONS), finished);
        }
        let refused = Sent::Refused { why: "too large".to_owned() };
        assert_eq!(next_step(&refused, true, 0), failed(CORRECTION_PAUSE.as_secs()));
        assert_eq!(next_step(&Sent::Delivered, true, 3), Next::Finish(MessageResult::Delivered));
    }
}
