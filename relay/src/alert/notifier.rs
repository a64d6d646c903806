//! Sends messages when they are due.
//!
//! Invariant: each channel is sent one message at a time, and no channel waits for another one.

use super::{
    Relay,
    channel::{CORRECTION_PAUSE, Sent},
    config::ChannelConfig,
    known::{Known, Records},
    outlet::{CALL_PAUSE, LONGEST_PAUSE, MAX_REPETITIONS, Next, Outlet, finish, next_step},
};
use crate::{coordinators::Coordinators, installation::Installation};
use netguard_core::alert::{DueMessage, Route};
use netguard_daemon::drain::Drain;
use netguard_proto::v1::AlertUpdate;
use std::{
    cmp::Reverse,
    collections::{BTreeMap, HashMap},
    mem,
    sync::Arc,
    time::Duration,
};
use tokio::{
    sync::{mpsc, watch},
    task::{Id, JoinError, JoinSet},
    time::{Instant, sleep_until, timeout},
};

/// Time for which a stopping relay waits for messages that are being sent.
pub(super) const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// The channel and the kind of a message.
type Key = (String, String);

/// Sends messages while this relay has the lease.
pub(super) struct Notifier {
    outlets: Vec<Arc<Outlet>>,
    routes: Vec<Route>,
    coordinators: Coordinators,
    may_send: watch::Receiver<bool>,
    installation: Installation,
    known: Known,
    records: watch::Sender<Option<Records>>,
    tasks: JoinSet<Ended>,
    /// The channel that each task uses.
    in_use: HashMap<Id, String>,
    /// By channel: when it may be used again, and when its open alerts are repeated.
    free_at: BTreeMap<String, Instant>,
    repeat_at: BTreeMap<String, Instant>,
    progress: BTreeMap<Key, Progress>,
    /// The number of the last message that the channel may have received, from this relay or from those that had the lease
    /// before. The cluster decides whether such a message may be sent again. It records later ones itself, for this relay.
    tried: BTreeMap<Key, u64>,
    /// Whether `tried` includes the messages of the relays that had the lease before.
    knows_earlier: bool,
}

/// The progress of the last message of a channel and kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Progress {
    /// The message is being sent, or its result is being recorded.
    Active,
    /// The next update of the cluster shows the message with this number as finished.
    Finished {
        number: u64,
        failures: u32,
    },
    Later {
        at: Instant,
        failures: u32,
    },
}

/// A task that has ended.
enum Ended {
    /// A channel has answered. `None`: the message could not be recorded, so it was not sent.
    Sent { message: DueMessage, sent: Option<Sent>, was_tried: bool, failures: u32 },
    /// The cluster has the result of a message.
    Recorded(Key, Progress),
    /// Open alerts were repeated.
    Repeated,
}

fn key_of(message: &DueMessage) -> Key {
    (message.channel.clone(), message.kind.clone())
}

impl Notifier {
    /// Errors: a channel cannot be used.
    pub(super) fn new(
        channels: &[ChannelConfig],
        coordinators: Coordinators,
        relay: &Relay,
    ) -> anyhow::Result<Self> {
        let outlets = channels.iter().map(|config| Ok(Arc::new(Outlet::new(config, relay)?)));
        Ok(Self {
            outlets: outlets.collect::<anyhow::Result<_>>()?,
            routes: channels.iter().map(ChannelConfig::route).collect(),
            coordinators,
            may_send: relay.may_send.clone(),
            installation: relay.installation.clone(),
            known: Known::default(),
            records: watch::Sender::new(None),
            tasks: JoinSet::new(),
            in_use: HashMap::new(),
            free_at: BTreeMap::new(),
            repeat_at: BTreeMap::new(),
            progress: BTreeMap::new(),
            tried: BTreeMap::new(),
            knows_earlier: false,
        })
    }

    /// Returns what the cluster has recorded, which changes with each of its updates. It is `None` while this relay may not send.
    pub(super) fn records(&self) -> watch::Receiver<Option<Records>> {
        self.records.subscribe()
    }

    /// Runs until the drain starts, and then finishes the messages that are being sent.
    pub(super) async fn run(mut self, mut updates: mpsc::Receiver<AlertUpdate>, drain: &Drain) {
        loop {
            let wake_at = self.send_due();
            tokio::select! {
                () = drain.started() => break,
                update = updates.recv() => match update {
                    Some(update) => self.apply(update),
                    None => break,
                },
                Some(ended) = self.tasks.join_next_with_id() => self.on_ended(ended),
                changed = self.may_send.changed() => {
                    if changed.is_err() {
                        break;
                    }
                    if !*self.may_send.borrow_and_update() {
                        // Another relay continues, so the attempts of this one end.
                        self.tasks = JoinSet::new();
                        self.in_use.clear();
                        self.progress.clear();
                        self.knows_earlier = false;
                    }
                }
                () = sleep_until(wake_at) => {}
            }
        }
        let finished = async {
            while let Some(ended) = self.tasks.join_next_with_id().await {
                self.on_ended(ended);
            }
        };
        if timeout(STOP_TIMEOUT, finished).await.is_err() {
            tracing::warn!(
                "some alerts may be sent again by another relay, since a channel did not answer in time"
            );
        }
    }

    fn apply(&mut self, update: AlertUpdate) {
        if update.is_first {
            // The cluster may have been restored from a backup, in which numbers are lower.
            self.progress.retain(|_, progress| *progress == Progress::Active);
        }
        self.installation.set_console_url(&update.console_url);
        self.known.apply(update);
        self.records.send_replace(self.known.records());
    }

    /// Starts to send the next due message to each idle channel. Returns the time of the next check.
    fn send_due(&mut self) -> Instant {
        let now = Instant::now();
        let mut wake_at = now + LONGEST_PAUSE;
        if !*self.may_send.borrow() || !self.known.may_send() {
            return wake_at;
        }
        if !mem::replace(&mut self.knows_earlier, true) {
            for (key, number) in self.known.begun() {
                let tried = self.tried.entry(key).or_default();
                *tried = number.max(*tried);
            }
        }
        let schedule = self.known.due(&self.routes);
        if let Some(next_at) = schedule.next_at {
            wake_at = wake_at.min(now + next_at.since(self.known.now()) + Duration::from_millis(1));
        }
        for outlet in self.outlets.clone() {
            if self.in_use.values().any(|channel| *channel == outlet.name) {
                continue;
            }
            let free_at = self.free_at.get(&outlet.name).copied().filter(|at| *at > now);
            let message = self.next_message(&outlet.name, &schedule.messages);
            let next_at = match (free_at, message) {
                (Some(free_at), _) => Some(free_at),
                (None, Some((Some(retry_at), _))) if retry_at > now => Some(retry_at),
                (None, Some((_, message))) => {
                    self.send(outlet, message.clone());
                    continue;
                }
                (None, None) => None,
            };
            wake_at = wake_at.min(next_at.unwrap_or(wake_at));
            if free_at.is_none() {
                wake_at = wake_at.min(self.repeat(outlet, now));
            }
        }
        wake_at
    }

    /// Returns the next message for a channel, and when it may be sent again if it has failed. New messages come before
    /// those, and the most severe one comes first.
    fn next_message<'a>(
        &self,
        channel: &str,
        messages: &'a [DueMessage],
    ) -> Option<(Option<Instant>, &'a DueMessage)> {
        let of_channel = messages.iter().filter(|message| message.channel == channel);
        let waiting = of_channel.filter_map(|message| match self.progress.get(&key_of(message)) {
            Some(Progress::Active) => None,
            Some(Progress::Finished { number, .. }) if message.number <= *number => None,
            Some(Progress::Later { at, .. }) => Some((Some(*at), message)),
            Some(Progress::Finished { .. }) | None => Some((None, message)),
        });
        waiting.min_by_key(|(retry_at, message)| (*retry_at, Reverse(message.severity)))
    }

    fn send(&mut self, outlet: Arc<Outlet>, message: DueMessage) {
        let failures = match self.progress.insert(key_of(&message), Progress::Active) {
            Some(Progress::Finished { failures, .. } | Progress::Later { failures, .. }) => failures,
            Some(Progress::Active) | None => 0,
        };
        let tried = self.tried.insert(key_of(&message), message.number);
        let was_tried = message.is_begun && tried.is_some_and(|tried| message.number <= tried);
        let is_recorded = message.is_begun && !was_tried;
        let mut notice = self.known.notice(&message).in_console(&self.installation.console_url());
        outlet.template.apply(&mut notice);
        let (coordinators, channel) = (self.coordinators.clone(), outlet.name.clone());
        let task = self.tasks.spawn(async move {
            let sent = outlet.send(&coordinators, &message, &notice, is_recorded).await;
            Ended::Sent { message, sent, was_tried, failures }
        });
        self.in_use.insert(task.id(), channel);
    }

    /// Sends open alerts again if the channel requires it and it is time. Returns the time of the next repetition.
    fn repeat(&mut self, outlet: Arc<Outlet>, now: Instant) -> Instant {
        let Some(interval) = outlet.repeats() else { return now + LONGEST_PAUSE };
        if let Some(at) = self.repeat_at.get(&outlet.name).filter(|at| **at > now) {
            return *at;
        }
        let (channel, notices) = (outlet.name.clone(), self.known.repeated(&outlet.name));
        let task = self.tasks.spawn(async move {
            outlet.repeat(notices).await;
            Ended::Repeated
        });
        self.in_use.insert(task.id(), channel.clone());
        self.repeat_at.insert(channel, now + interval);
        now + interval
    }

    fn on_ended(&mut self, ended: Result<(Id, Ended), JoinError>) {
        let (id, pause) = match &ended {
            Ok((id, _)) => (*id, Duration::ZERO),
            Err(error) => (error.id(), CORRECTION_PAUSE),
        };
        let used = self.in_use.remove(&id);
        if let Some(channel) = &used {
            let outlet = self.outlets.iter().find(|outlet| outlet.name == *channel);
            let pause = outlet.map_or(pause, |outlet| pause.max(outlet.pause()));
            self.free_at.insert(channel.clone(), Instant::now() + pause);
        }
        match ended {
            Ok((_, Ended::Sent { message, sent, was_tried, failures })) => {
                self.on_sent(message, sent, was_tried, failures);
            }
            Ok((_, Ended::Recorded(key, progress))) => drop(self.progress.insert(key, progress)),
            Ok((_, Ended::Repeated)) => {}
            Err(error) => {
                tracing::error!(%error, "a message about alerts was abandoned; it is sent again");
                let is_other = |channel: &String| used.as_ref().is_some_and(|used| used != channel);
                self.progress
                    .retain(|(channel, _), progress| *progress != Progress::Active || is_other(channel));
            }
        }
    }

    /// Determines what follows an attempt to send a message.
    fn on_sent(&mut self, message: DueMessage, sent: Option<Sent>, was_tried: bool, failures: u32) {
        let key = key_of(&message);
        let Some(sent) = sent else {
            let at = Instant::now() + CALL_PAUSE;
            self.progress.insert(key, Progress::Later { at, failures });
            return;
        };
        let next = next_step(&sent, was_tried, failures);
        let failures = match sent {
            Sent::Delivered => 0,
            Sent::Refused { why } | Sent::Failed { why, .. } | Sent::Unclear { why } => {
                if failures == 0 {
                    let channel = &message.channel;
                    tracing::warn!(channel, why, "a channel for alerts failed; trying again");
                }
                failures + 1
            }
        };
        match next {
            Next::Repeat(pause) => {
                let at = Instant::now() + pause;
                self.progress.insert(key, Progress::Later { at, failures });
            }
            Next::Finish(result) => {
                // The next message has the same number of attempts.
                let failures = if failures > MAX_REPETITIONS { 0 } else { failures };
                let finished = Progress::Finished { number: message.number, failures };
                let coordinators = self.coordinators.clone();
                self.progress.insert(key.clone(), Progress::Active);
                self.tasks.spawn(async move {
                    finish(&coordinators, &message, result).await;
                    Ended::Recorded(key, finished)
                });
            }
        }
    }
}
