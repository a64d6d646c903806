//! Starts the tasks that send events and alerts while this relay has the lease.

use crate::{
    alert::{self, ChannelConfig},
    config::RelayConfig,
    coordinators::Coordinators,
    installation::Installation,
    lease::LeaseKeeper,
    metrics::RelayMetrics,
    target_checks::{check_files, check_server},
};
use netguard_daemon::{drain::Drain, readiness::Readiness};
use netguard_proto::v1::{RelayCondition, RelayRank};
use std::slice;

#[derive(Debug, Clone)]
pub(crate) struct Sender {
    pub(crate) config: RelayConfig,
    pub(crate) coordinators: Coordinators,
    pub(crate) cluster: String,
    pub(crate) name: String,
    pub(crate) installation: Installation,
    pub(crate) metrics: RelayMetrics,
    pub(crate) ready: Readiness,
}

/// What a relay does for its fleet, beyond its own settings.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Duty {
    pub(crate) further_channels: Vec<ChannelConfig>,
    /// The names of those that people have added, and the version of the newest.
    pub(crate) added: Vec<String>,
    pub(crate) added_version: u64,
    pub(crate) rank: RelayRank,
    pub(crate) condition: Option<RelayCondition>,
}

impl Sender {
    pub(crate) fn start(self, duty: Duty, drain: &Drain) {
        let Self { config, coordinators, cluster, name, installation, metrics, ready } = self;
        let mut channels = [config.alerts, duty.further_channels].concat();
        let configured = (config.outputs.clone(), channels.clone());
        let keeper =
            LeaseKeeper::new(coordinators.clone(), configured, metrics.clone(), ready.block("coordinator"))
                .recording(installation.clone())
                .ranked(duty.rank, duty.condition)
                .with_added_version(duty.added_version);
        let conditions = keeper.conditions();
        drain.spawn_until_drain(check_files(conditions.clone(), config.outputs, channels.clone()));
        for channel in &channels {
            drain.spawn_until_drain(check_server(conditions.clone(), channel.clone()));
        }
        // An invalid channel of another host or of a person must not stop the others. `check_files` reports it.
        channels.retain(|channel| alert::validate(slice::from_ref(channel), None).is_ok());
        let relay = alert::Relay {
            cluster,
            name,
            installation,
            may_send: keeper.sends(),
            metrics,
            conditions,
            added: duty.added,
        };
        // Alerts stop first, while the relay still has the lease to record what it sent.
        let first = drain.child();
        let alerts = drain.spawn(alert::run(channels, config.heartbeat, coordinators, relay, first.clone()));
        drain.run_before_drain(async move {
            first.start();
            // This task has a time limit of its own.
            let _ = alerts.await;
        });
        drain.spawn(keeper.run(drain.clone()));
    }
}
