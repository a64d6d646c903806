//! Gives a relay the alert channels that people have added and those of the other coordinators, and lets it stand in for a
//! relay that has stopped.
//!
//! Invariant: a relay leaves the lease to one of an earlier rank, since outputs and a local mail server exist only on its host.

mod channel_set;

use crate::{
    alert::ChannelConfig,
    backup::with_files,
    config::RelayConfig,
    sender::{Duty, Sender},
};
use channel_set::{ChannelSet, Known};
use netguard_daemon::{drain::Drain, readiness::Blocker};
use netguard_proto::v1::{
    ChannelBackup, ReadChannelsRequest, RelayCondition, RelayRank, relay_service_client::RelayServiceClient,
};
use std::{path::PathBuf, time::Duration};
use tokio::time::sleep;

const EVERY: Duration = Duration::from_secs(5);
const TIMEOUT: Duration = Duration::from_secs(10);
/// Rounds without an earlier rank after which a relay stands in. A restarted coordinator knows of none at first.
const PATIENCE: u32 = 3;

/// Returns the channels beyond its settings that a relay has stored.
pub(crate) fn stored(config: &RelayConfig) -> Vec<ChannelConfig> {
    Known::load(&directory(config)).further(config, &directory(config))
}

fn directory(config: &RelayConfig) -> PathBuf {
    config.data_dir.join("channels")
}

pub(crate) fn start(sender: Sender, drain: &Drain) {
    let stop = drain.child();
    let starting = sender.ready.block("channels");
    let task = drain.spawn(run(sender, starting, stop.clone()));
    drain.run_before_drain(async move {
        stop.start();
        // This task has a time limit of its own.
        let _ = task.await;
    });
}

async fn run(sender: Sender, starting: Blocker, stop: Drain) {
    let mut starting = Some(starting);
    let mut known = Known::load(&directory(&sender.config));
    let mut turn = Turn::new(rank_of(&sender.config));
    let mut duty = None;
    let mut sending = Drain::new();
    let mut pause = Duration::ZERO;
    loop {
        let next = turn.duty(&known, &sender.config);
        if next != duty {
            finish(std::mem::take(&mut sending), &sender).await;
            if let Some(next) = next.clone() {
                sender.clone().start(next, &sending);
            }
            duty = next;
        }
        drop(starting.take());
        let round = async {
            sleep(std::mem::replace(&mut pause, EVERY)).await;
            exchange(&sender, &mut known).await
        };
        let Some(answer) = stop.unless_draining(round).await else { break };
        turn.observe(answer.unwrap_or_else(|why| {
            tracing::debug!(why, "the channels of the fleet cannot be compared");
            None
        }));
    }
    finish(sending, &sender).await;
}

async fn finish(sending: Drain, sender: &Sender) {
    sending.start_after_task().await;
    if sending.finish(TIMEOUT).await.is_err() {
        tracing::warn!("some messages may be sent again, since their targets did not answer in time");
    }
    sender.metrics.active.set(0);
}

/// Takes the current channels from the coordinators. Returns the earliest rank that reports.
async fn exchange(sender: &Sender, known: &mut Known) -> Result<Option<RelayRank>, String> {
    let Sender { coordinators, config, .. } = sender;
    let request = ReadChannelsRequest { only_added: !config.shares_channels() };
    let read = |channel| async move { RelayServiceClient::new(channel).read_channels(request).await };
    let answer = coordinators.call(TIMEOUT, read).await?;
    let mut next = if config.shares_channels() {
        share(sender, known, answer.channels).await?
    } else {
        Known::default()
    };
    next.added = answer.added.into_iter().collect();
    next.added_version = answer.added_version;
    if next != *known {
        match next.store(&directory(config)) {
            Ok(()) => *known = next,
            Err(error) => {
                tracing::warn!(%error, "the channels of the fleet cannot be stored: check the disk")
            }
        }
    }
    Ok(answer.first_rank.and_then(|rank| rank.try_into().ok()))
}

/// Gives the fleet the changes of this host, and returns them with those of the others.
async fn share(sender: &Sender, known: &Known, stored: Option<ChannelBackup>) -> Result<Known, String> {
    let Sender { coordinators, config, .. } = sender;
    let stored = stored.filter(|channels| channels.is_shared).map(ChannelSet::from);
    let own = with_files(config.written_alerts.clone().unwrap_or_default()).into();
    let next = known.updated(stored.clone(), own, &config.removed_channels);
    if next.fleet != stored.unwrap_or_default() {
        let channels = next.fleet.to_wire();
        coordinators
            .call(TIMEOUT, |channel| async move {
                RelayServiceClient::new(channel).store_channels(channels).await
            })
            .await?;
    }
    Ok(next)
}

const fn rank_of(config: &RelayConfig) -> RelayRank {
    if !config.shares_channels() || !config.outputs.is_empty() || config.heartbeat.is_some() {
        RelayRank::Unspecified
    } else if config.alerts.is_empty() {
        RelayRank::Standby
    } else {
        RelayRank::OwnChannels
    }
}

/// Decides whether this relay competes for the lease.
struct Turn {
    rank: RelayRank,
    rounds_to_wait: u32,
    /// The earlier rank that reported last.
    stands_in_for: Option<RelayRank>,
}

impl Turn {
    fn new(rank: RelayRank) -> Self {
        Self {
            rank,
            rounds_to_wait: if rank == RelayRank::Standby { PATIENCE } else { 0 },
            stands_in_for: None,
        }
    }

    fn observe(&mut self, first: Option<RelayRank>) {
        if first.is_some_and(|first| first < self.rank) {
            self.rounds_to_wait = PATIENCE;
            self.stands_in_for = first;
        } else {
            self.rounds_to_wait = self.rounds_to_wait.saturating_sub(1);
        }
    }

    fn duty(&self, known: &Known, config: &RelayConfig) -> Option<Duty> {
        let further_channels = known.further(config, &directory(config));
        let condition = (self.stands_in_for == Some(RelayRank::Unspecified)).then(|| RelayCondition {
            component: "outputs".to_owned(),
            name: "output.waiting".to_owned(),
            what: "the relay that had them has stopped, and another one sends only alerts: start it, or add `outputs` on another coordinator. If you have ended them, restart netguard on the coordinators".to_owned(),
        });
        let has_work = config.has_targets() || !further_channels.is_empty();
        (has_work && self.rounds_to_wait == 0).then_some(Duty {
            further_channels,
            added: known.added_names(config),
            added_version: known.added_version,
            rank: self.rank,
            condition,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_relay_leaves_the_lease_to_the_one_with_outputs_and_reports_its_absence() {
        let mut turn = Turn::new(RelayRank::OwnChannels);
        let seen = [
            Some(RelayRank::Standby),
            Some(RelayRank::Unspecified),
            None,
            None,
            None,
            Some(RelayRank::Unspecified),
        ];
        let config = RelayConfig {
            heartbeat: Some(crate::alert::HeartbeatConfig::default()),
            ..RelayConfig::default()
        };
        let reports_absence = seen.map(|first| {
            turn.observe(first);
            turn.duty(&Known::default(), &config).map(|duty| duty.condition.is_some())
        });
        assert_eq!(reports_absence, [Some(false), None, None, None, Some(true), None]);
    }
}
