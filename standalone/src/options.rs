//! Divides the settings of a single host among its roles.

use crate::{config::StandaloneConfig, first_host::FirstHost, host_name};
use netguard_console::config::ConsoleConfig;
use netguard_coordinator::config::{Config, Listen};
use netguard_daemon::{privileges::Sandbox, telemetry::TelemetryConfig};
use netguard_decoy::config::DecoyConfig;
use netguard_intel::Geoip;
use netguard_relay::config::RelayConfig;
use netguard_responder::config::{BackendKind, ResponderConfig};
use netguard_sensor::{config::SensorConfig, logs::LogsConfig};
use std::{
    net::{Ipv4Addr, SocketAddr},
    path::PathBuf,
};

pub(crate) const DATA_DIR: &str = "/var/lib/netguard/standalone";

/// The settings that the operator chose.
#[derive(Debug, Clone)]
pub(crate) struct Options {
    pub(crate) host_name: String,
    pub(crate) enforce: bool,
    pub(crate) data_dir: PathBuf,
    /// The configuration file, which need not exist.
    pub(crate) file: PathBuf,
    /// Whether `netguard init` has made this host the first of a fleet.
    pub(crate) is_in_fleet: bool,
    pub(crate) sandbox: Sandbox,
    pub(crate) telemetry: TelemetryConfig,
    pub(crate) coordinator: Config,
    pub(crate) sensor: SensorConfig,
    pub(crate) responder: ResponderConfig,
    pub(crate) relay: RelayConfig,
    pub(crate) console: ConsoleConfig,
    pub(crate) decoy: DecoyConfig,
}

impl Options {
    /// Errors: an invalid setting, and how to correct it.
    pub(crate) fn new(settings: StandaloneConfig, file: PathBuf) -> anyhow::Result<Self> {
        let data_dir = settings.data_dir.clone().unwrap_or_else(|| DATA_DIR.into());
        let mut options = Self {
            coordinator: coordinator(settings.clone(), data_dir.join("coordinator")),
            sensor: sensor(settings.clone(), data_dir.join("sensor")),
            responder: responder(settings.clone(), data_dir.join("responder")),
            relay: RelayConfig {
                data_dir: data_dir.join("relay"),
                metrics: settings.listen.relay_metrics,
                outputs: settings.outputs,
                alerts: settings.alerts,
                heartbeat: settings.heartbeat,
                private_channels: settings.private_channels,
                file: Some(file.clone()),
                ..RelayConfig::default()
            },
            console: ConsoleConfig {
                data_dir: data_dir.join("console"),
                metrics: settings.listen.console_metrics,
                ..settings.console.settings()
            },
            decoy: DecoyConfig {
                data_dir: data_dir.join("decoy"),
                metrics: settings.listen.decoy_metrics,
                decoys: settings.decoys,
                ..DecoyConfig::default()
            },
            host_name: host_name::choose(settings.host_name)?,
            enforce: settings.enforce,
            is_in_fleet: false,
            sandbox: settings.sandbox,
            telemetry: settings.telemetry,
            data_dir,
            file,
        };
        if let Some(first) = FirstHost::load(&options.data_dir)? {
            first.open(&mut options.coordinator);
            options.is_in_fleet = true;
        }
        options.connect_to(options.coordinator.listen.agents);
        options.check()?;
        Ok(options)
    }

    /// Gives all roles the coordinator with this listener.
    pub(crate) fn connect_to(&mut self, listener: SocketAddr) {
        let coordinators = vec![from_this_host(listener).to_string()];
        self.sensor.coordinators = coordinators.clone();
        self.responder.coordinators = coordinators.clone();
        self.relay.coordinators = coordinators.clone();
        self.console.coordinators = coordinators.clone();
        self.decoy.coordinators = coordinators;
    }

    /// Returns whether a relay has something to send.
    pub(crate) fn needs_relay(&self) -> bool {
        !self.relay.outputs.is_empty() || !self.relay.alerts.is_empty() || self.relay.heartbeat.is_some()
    }

    fn check(&self) -> anyhow::Result<()> {
        self.coordinator.raft.timing()?;
        self.sensor.check()?;
        self.responder.check()?;
        self.decoy.decoys.check()?;
        // This host is protected also if a secret or a certificate cannot be read. The relay reports that as a condition.
        self.relay.check_settings()?;
        let own = [self.coordinator.listen.agents, self.coordinator.listen.peers, self.console.listen];
        for decoy in self.decoy.decoys.listen.iter().map(|listener| listener.address) {
            let overlaps = |own: &SocketAddr| {
                *own == decoy || (own.port() == decoy.port() && decoy.ip().is_unspecified())
            };
            anyhow::ensure!(
                !own.iter().any(overlaps),
                "`decoys` names port {}, which NetGuard itself uses: choose another one",
                decoy.port()
            );
        }
        Ok(())
    }
}

/// Returns the address at which this host reaches one of its listeners.
pub(crate) fn from_this_host(listener: SocketAddr) -> SocketAddr {
    if listener.ip().is_unspecified() { (Ipv4Addr::LOCALHOST, listener.port()).into() } else { listener }
}

/// Leaves the default port to a container that publishes it, as Portainer does. That container could not start otherwise.
fn health_listener(configured: SocketAddr) -> SocketAddr {
    const OTHER_PORT: u16 = 19_443;
    let is_default = configured == crate::config::Listeners::default().health;
    if is_default && netguard_sensor::logs::is_port_of_container(configured.port()) {
        return SocketAddr::new(configured.ip(), OTHER_PORT);
    }
    configured
}

fn coordinator(settings: StandaloneConfig, data_dir: PathBuf) -> Config {
    let (listen, defaults) = (settings.listen, Config::default());
    Config {
        data_dir,
        listen: Listen { agents: listen.agents, peers: listen.peers, health: health_listener(listen.health) },
        store: settings.store,
        raft: settings.raft,
        per_address: settings.per_address,
        evidence_archive: settings.evidence_archive,
        history: settings.history,
        backups: settings.backups,
        geoip: settings.geoip,
        feeds: settings.feeds,
        never_block: settings.never_block,
        events: settings.events,
        bouncer_listen: settings.bouncer_listen,
        bouncer_tls: settings.bouncer_tls,
        audit: settings.audit,
        sign_in: settings.sign_in,
        longest_certificate: settings.longest_certificate.unwrap_or(defaults.longest_certificate),
        ..defaults
    }
}

fn sensor(settings: StandaloneConfig, data_dir: PathBuf) -> SensorConfig {
    let defaults = SensorConfig::default();
    let named = Some(settings.interfaces).filter(|names| !names.is_empty());
    SensorConfig {
        data_dir,
        interfaces: named
            .unwrap_or_else(|| vec![netguard_sensor::capture::InterfaceSelection::AUTO.to_owned()]),
        metrics: settings.listen.sensor_metrics,
        logs: sensor_logs(settings.logs, &settings.geoip),
        memory_limit: settings.memory_limit,
        spool_size: settings.spool_size.unwrap_or(defaults.spool_size),
        capture: settings.capture,
        flows: settings.flows,
        records: settings.records,
        application: settings.application,
        save_packets: settings.save_packets,
        flow_summaries: settings.flow_summaries.unwrap_or(defaults.flow_summaries),
        ..defaults
    }
}

/// Returns the settings of the sensor's logs. Their rules read only the format of MaxMind.
fn sensor_logs(mut logs: LogsConfig, geoip: &Geoip) -> LogsConfig {
    if logs.geoip.is_empty() && logs != LogsConfig::off() {
        logs.geoip = geoip.paths();
        // The coordinator reports a missing file already.
        logs.geoip.retain(|file| file.extension().is_some_and(|end| end == "mmdb") && file.is_file());
    }
    logs
}

fn responder(settings: StandaloneConfig, data_dir: PathBuf) -> ResponderConfig {
    let defaults = ResponderConfig::default();
    ResponderConfig {
        data_dir,
        backend: settings.backend.unwrap_or(BackendKind::Nftables),
        metrics: settings.listen.responder_metrics,
        never_block: settings.never_block.iter().map(|entry| entry.0).collect(),
        management: settings.management,
        blocked: settings.blocked,
        ebpf: settings.ebpf,
        accept_bypass: settings.accept_bypass,
        confirm: settings.confirm,
        forward_auth: settings.forward_auth,
        run_dir: settings.run_dir.unwrap_or(defaults.run_dir),
        known_peer_after: settings.known_peer_after.unwrap_or(defaults.known_peer_after),
        remove_after_disconnect: settings.remove_after_disconnect.unwrap_or(defaults.remove_after_disconnect),
        beside_coordinator: true,
        ..defaults
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::ConsoleOptions;
    use schemars::{JsonSchema, schema_for};
    use std::collections::BTreeSet;

    fn keys<T: JsonSchema>() -> Vec<String> {
        schema_for!(T).get("properties").unwrap().as_object().unwrap().keys().cloned().collect()
    }

    #[test]
    fn a_single_host_has_every_setting_of_a_fleet() {
        let single = [keys::<StandaloneConfig>(), keys::<ConsoleOptions>()].concat();
        let fleet = [
            keys::<Config>(),
            keys::<SensorConfig>(),
            keys::<ResponderConfig>(),
            keys::<RelayConfig>(),
            keys::<ConsoleConfig>(),
            keys::<DecoyConfig>(),
        ];
        let missing: BTreeSet<_> =
            fleet.iter().flatten().filter(|key| !single.contains(key)).map(String::as_str).collect();
        // `metrics` is in `listen`, `console_url` is `public_url`, and the others say where a cluster is.
        assert_eq!(
            missing,
            BTreeSet::from(["advertise", "console_url", "coordinators", "kubernetes", "metrics"])
        );
    }
}
