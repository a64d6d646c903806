//! Divides the settings of a host among its roles.

use crate::{
    config::{Listeners, StandaloneConfig},
    sources::{DATA_DIR, get, insert},
};
use netguard_coordinator::evidence::archive::ArchiveConfig;
use netguard_core::identity::Role;
use netguard_daemon::config::layers::Written;
use netguard_sensor::{
    capture::InterfaceSelection,
    config::SensorConfig,
    logs::{LogsConfig, is_port_of_container},
};
use serde_json::json;
use std::{net::SocketAddr, path::Path};

/// Returns the settings that a role takes as they are written.
const fn names(role: Role) -> &'static str {
    match role {
        Role::Coordinator => {
            "advertise audit backups bouncer_listen bouncer_tls events evidence_archive feeds geoip history listen.health \
            longest_certificate never_block per_address raft sign_in store"
        }
        Role::Sensor => {
            "application capture flow_summaries flows interfaces logs memory_limit records save_packets spool_size"
        }
        Role::Responder => {
            "accept_bypass backend blocked confirm ebpf forward_auth known_peer_after management never_block \
            remove_after_disconnect run_dir"
        }
        Role::Relay => "alerts heartbeat outputs private_channels removed_channels",
        _ => "",
    }
}

/// Returns the share of a role. `settings` is `host` with its types, and `own` is the role's own file, which no default may hide.
pub(crate) fn of(role: Role, host: &Written, settings: &StandaloneConfig, own: &Written) -> Written {
    let mut share = Written::new();
    for name in names(role).split_whitespace().chain(["sandbox", "telemetry"]) {
        insert(&mut share, name, get(host, name));
    }
    insert(&mut share, "metrics", get(host, &format!("listen.{role}_metrics")));
    add_budget(&mut share, role, settings, own);
    let decoys = &settings.decoys;
    match role {
        Role::Coordinator => add_listeners(&mut share, settings.listen, own),
        Role::Sensor => add_sensor_defaults(&mut share, settings, own),
        Role::Console => share.extend(get(host, "console").as_object().cloned().unwrap_or_default()),
        Role::Responder if !decoys.listen.is_empty() => {
            let endpoints =
                decoys.listen.iter().map(|listener| listener.address).filter(|address| address.port() != 0);
            insert(
                &mut share,
                "decoys",
                json!({ "endpoints": Vec::from_iter(endpoints), "open_to_blocked": decoys.open_to_blocked }),
            );
        }
        Role::Decoy if !decoys.is_empty() => {
            // The package's file for the role has examples, which must not be opened.
            insert(&mut share, "decoys.listen", json!([]));
            insert(&mut share, "decoys", get(host, "decoys"));
            insert(&mut share, "decoys.open_to_blocked", json!(false));
        }
        _ => {}
    }
    share
}

/// Adds the limits that the budget lowers, unless they are written anywhere.
fn add_budget(share: &mut Written, role: Role, settings: &StandaloneConfig, own: &Written) {
    let budget = settings.budget.or_of_machine(settings.data_dir.as_deref().unwrap_or(Path::new(DATA_DIR)));
    let lowered = |bytes: u64, usual: u64| (bytes < usual).then_some(bytes);
    let sensor = SensorConfig::default();
    let sizes = match role {
        Role::Coordinator => vec![
            ("budget.memory", budget.memory.map(|size| size.0)),
            ("budget.disk", budget.disk.map(|size| size.0)),
            (
                "evidence_archive.max_size",
                lowered(budget.evidence_bytes(), ArchiveConfig::default().max_size.0),
            ),
        ],
        Role::Sensor => vec![
            ("memory_limit", lowered(budget.sensor_bytes(), sensor.memory().bytes() as u64)),
            ("spool_size", lowered(budget.spool_bytes(), sensor.spool_size.0)),
        ],
        _ => Vec::new(),
    };
    for (name, bytes) in sizes {
        if get(share, name).is_null() && get(own, name).is_null() {
            insert(share, name, json!(bytes.map(|bytes| format!("{}MiB", bytes >> 20))));
        }
    }
}

fn add_listeners(share: &mut Written, listen: Listeners, own: &Written) {
    const OTHER_HEALTH_PORT: u16 = 19_443;
    for (name, address) in [("listen.agents", listen.agents), ("listen.peers", listen.peers)] {
        // In a fleet, loopback stands for all addresses.
        insert(share, name, json!(Some(address).filter(|address| !address.ip().is_loopback())));
    }
    let usual = Listeners::default().health;
    if listen.health != usual || !own.is_empty() && get(own, "listen.health") != json!(usual) {
        return;
    }
    // A container that publishes this port, as Portainer does, could not start otherwise.
    if is_port_of_container(usual.port()) {
        insert(share, "listen.health", json!(SocketAddr::new(usual.ip(), OTHER_HEALTH_PORT)));
    } else if own.is_empty() {
        insert(share, "listen.health", json!(usual));
    }
}

fn add_sensor_defaults(share: &mut Written, settings: &StandaloneConfig, own: &Written) {
    if settings.interfaces.is_empty() && !own.contains_key("interfaces") {
        insert(share, "interfaces", json!([InterfaceSelection::AUTO]));
    }
    // The rules for logs read only the format of MaxMind. The coordinator reports a missing file already.
    let mut files = settings.geoip.paths();
    files.retain(|file| file.extension().is_some_and(|end| end == "mmdb") && file.is_file());
    if !files.is_empty()
        && settings.logs.geoip.is_empty()
        && settings.logs != LogsConfig::off()
        && !own.contains_key("logs")
    {
        insert(share, "logs.geoip", files.iter().map(|file| file.to_string_lossy()).collect());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_setting_of_a_host_reaches_a_role() {
        let schema = schemars::schema_for!(StandaloneConfig);
        let taken = [Role::Coordinator, Role::Sensor, Role::Responder, Role::Relay].map(names).join(" ");
        let keys = schema.get("properties").unwrap().as_object().unwrap().keys();
        let mut others: Vec<_> = keys.filter(|key| !taken.split(' ').any(|name| name == *key)).collect();
        others.sort();
        assert_eq!(
            others,
            [
                "budget",
                "console",
                "data_dir",
                "decoys",
                "enforce",
                "host_name",
                "listen",
                "sandbox",
                "telemetry"
            ]
        );
    }
}
