//! The settings of the roles within one process.

use crate::{
    host_name, shares,
    sources::{DATA_DIR, Sources, insert},
};
use netguard_console::config::ConsoleConfig;
use netguard_coordinator::config::Config;
use netguard_core::identity::Role;
use netguard_daemon::{
    config::layers::{Written, typed},
    privileges::Sandbox,
    telemetry::TelemetryConfig,
};
use netguard_decoy::config::DecoyConfig;
use netguard_relay::config::RelayConfig;
use netguard_responder::config::ResponderConfig;
use netguard_sensor::config::SensorConfig;
use std::{
    net::{Ipv4Addr, SocketAddr},
    path::PathBuf,
};

/// The settings that the operator chose.
#[derive(Debug, Clone)]
pub(crate) struct Options {
    pub(crate) host_name: String,
    pub(crate) enforce: bool,
    pub(crate) data_dir: PathBuf,
    /// The configuration file, which need not exist.
    pub(crate) file: PathBuf,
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
    pub(crate) fn new(sources: &Sources) -> anyhow::Result<Self> {
        let written = sources.read()?;
        let settings = sources.load()?;
        let file = sources.file.clone();
        let data_dir = settings.data_dir.clone().unwrap_or_else(|| DATA_DIR.into());
        let share = |role: Role| {
            let mut share = shares::of(role, &written, &settings, &Written::new());
            insert(&mut share, "data_dir", data_dir.join(role.name()).to_string_lossy().into());
            // A host that is alone is reached at its listeners.
            share.remove("advertise");
            share
        };
        let mut options = Self {
            coordinator: typed(&file, share(Role::Coordinator))?,
            sensor: typed(&file, share(Role::Sensor))?,
            responder: ResponderConfig {
                backend: settings.backend.unwrap_or_default(),
                beside_coordinator: true,
                ..typed(&file, share(Role::Responder))?
            },
            relay: RelayConfig {
                written_alerts: written.get("alerts").cloned(),
                ..typed(&file, share(Role::Relay))?
            },
            console: typed(&file, share(Role::Console))?,
            decoy: DecoyConfig { decoys: settings.decoys.clone(), ..typed(&file, share(Role::Decoy))? },
            host_name: host_name::choose(settings.host_name)?,
            enforce: settings.enforce,
            sandbox: settings.sandbox,
            telemetry: settings.telemetry,
            data_dir,
            file,
        };
        options.coordinator.listen.agents = settings.listen.agents;
        options.coordinator.listen.peers = settings.listen.peers;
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

    fn check(&self) -> anyhow::Result<()> {
        self.coordinator.raft.timing()?;
        self.coordinator.budget.check()?;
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::{ConsoleOptions, StandaloneConfig};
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
            BTreeSet::from(["console_url", "coordinators", "fleet_channels", "kubernetes", "metrics"])
        );
    }
}
