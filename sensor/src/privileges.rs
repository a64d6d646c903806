//! The rights that the sensor gives up once it can capture, and what it opens before, since it could not do that later.

pub use crate::prepared::Prepared;

use crate::{
    capture::{InterfaceSelection, MIN_RING_BYTES, PacketSockets, SourceKind},
    config::SensorConfig,
    host_kernel,
    logs::LogsConfig,
    switch::Switch,
};
use netguard_daemon::privileges::{
    CapabilitySet, Needs, Programs, Restrictions, Sandbox, capabilities, restrict,
};
use std::{env, path::PathBuf};

/// Sockets for interfaces that appear later, besides two for each that exists: one for its ring, and one for a larger ring
/// that replaces it. Hosts get more than a few interfaces only by containers and virtual machines.
const SPARE_SOCKETS: usize = 8;
/// Names that containers and virtual machines give to their interfaces.
const OF_CONTAINERS: [&str; 5] = ["veth0", "cali0", "lxc0", "tap0", "vnet0"];

/// The environment variable by which a sensor that has to start again passes on what it has prepared.
const PREPARED: &str = "NETGUARD_SENSOR_PREPARED";

/// Opens the sockets for all interfaces, and then gives up the rights that the sensor does not need any more. Only for a
/// process that has no other threads yet.
pub(crate) fn prepare(config: &SensorConfig) -> (Prepared, Restrictions) {
    let mut needs = needs(config);
    let mut prepared = Prepared::default();
    if config.sandbox == Sandbox::On {
        if let Some(before) = env::var(PREPARED).ok().and_then(|encoded| Prepared::take_over(&encoded)) {
            prepared = before;
        } else if let Some(now) = prepare_now(config) {
            if !capabilities::can_be_changed()
                && let Ok(encoded) = now.hand_over()
            {
                // It returns only if it fails. Then `restrict` reports the capabilities that remain.
                let _ = capabilities::start_again_without(PREPARED, &encoded);
            }
            prepared = now;
        } else {
            needs.capabilities |= CapabilitySet::NET_RAW;
        }
    }
    // Those of its logs are covered by the capability that it keeps for them.
    let restrictions = restrict(config.sandbox, &needs, || true);
    (prepared, restrictions)
}

/// Does what needs a capability, or returns `None` if the sensor has to keep it.
fn prepare_now(config: &SensorConfig) -> Option<Prepared> {
    let sockets = open_sockets(config)?;
    Some(Prepared { sockets, malformed_fragments: host_kernel::probe_malformed_ipv6_fragment().ok() })
}

/// Returns what the sensor needs after its start, besides capturing.
pub fn needs(config: &SensorConfig) -> Needs {
    let logs = &config.logs;
    let syslog = logs.syslog.iter().map(|listener| listener.address);
    let listeners =
        syslog.chain(logs.forward.map(|listener| listener.address)).chain([config.metrics]).collect();
    // Files are rotated, which needs their directory.
    let records = config.records.iter().filter_map(|output| output.path.as_ref());
    let records = records.flat_map(|file| file.ancestors().take(2));
    let writes: Vec<PathBuf> = records.map(Into::into).chain([config.data_dir.clone()]).collect();
    let mut needs = Needs::of(listeners, writes);
    if logs.discover == Switch::On || !logs.units.is_empty() {
        // `journalctl`.
        needs.programs = Programs::ReadOnly;
    }
    if *logs != LogsConfig::off() {
        // Only a sensor that root starts has it. The packaged service reads logs as a member of their groups.
        needs.capabilities |= CapabilitySet::DAC_READ_SEARCH;
    }
    needs
}

/// Opens the sockets for all interfaces that may be captured. Returns `None` if the sensor has to open them later: sockets
/// that share an interface cannot capture another one afterwards, and the portable source opens its own.
fn open_sockets(config: &SensorConfig) -> Option<PacketSockets> {
    if config.capture.workers() > 1 || config.capture.source == SourceKind::Portable {
        return None;
    }
    let selection = InterfaceSelection::new(&config.interfaces).ok()?.among(&pnet_datalink::interfaces());
    let present = pnet_datalink::interfaces();
    let present = present.iter().filter(|found| selection.selects(&found.name, found.is_loopback())).count();
    let mut count = 2 * present.max(selection.names().count()) + SPARE_SOCKETS;
    if OF_CONTAINERS.iter().any(|name| selection.selects(name, false)) {
        count = count.max(config.ring_total() / MIN_RING_BYTES);
    }
    if config.save_packets == Switch::On {
        // Saved packets come from rings of their own.
        count *= 2;
    }
    PacketSockets::open(count).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_daemon::config;
    use std::path::Path;

    fn needs_with(settings: &str) -> Needs {
        let config: SensorConfig = config::parse(Path::new("sensor.yaml"), settings).unwrap();
        needs(&config)
    }

    #[test]
    fn only_a_sensor_that_reads_logs_starts_programs_and_reads_files_of_others() {
        let without = needs_with("logs: { discover: off }\ndata_dir: /srv/sensor\n");
        assert_eq!((without.capabilities, without.programs), (CapabilitySet::empty(), Programs::Never));
        assert_eq!(without.writes, [Path::new("/srv/sensor")]);
        let with = needs_with("{}");
        assert_eq!((with.capabilities, with.programs), (CapabilitySet::DAC_READ_SEARCH, Programs::ReadOnly));
    }

    #[test]
    fn listeners_and_the_directories_of_records_follow_from_the_configuration() {
        let needs = needs_with(
            "logs: { syslog: ['udp://127.0.0.1:514'], forward: '127.0.0.1:24224' }\n\
             records: [{ format: eve, to: file, path: /var/log/netguard/eve.json }]\n",
        );
        let ports: Vec<_> = needs.listeners.iter().map(std::net::SocketAddr::port).collect();
        assert_eq!(ports, [514, 24224, 9444]);
        let writes = ["/var/log/netguard/eve.json", "/var/log/netguard", "/var/lib/netguard/sensor"];
        assert_eq!(needs.writes, writes.map(Path::new));
    }
}
