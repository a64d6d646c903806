//! The rights that one process with all roles keeps: those of each role.

use crate::options::Options;
use netguard_daemon::privileges::{self, CapabilitySet, Needs, Restrictions};
use std::fs::File;

/// Gives up the rights that no role needs. Only for a process that has no other threads yet.
pub(crate) fn restrict(options: &Options) -> Restrictions {
    privileges::restrict(options.sandbox, &needs(options), || can_read_files(options))
}

fn needs(options: &Options) -> Needs {
    // The responder may start any program, which covers those of the other roles.
    let mut needs = netguard_responder::privileges::needs(&options.responder);
    for role in [options.coordinator.needs(), netguard_sensor::privileges::needs(&options.sensor)] {
        needs.capabilities |= role.capabilities;
        needs.listeners.extend(role.listeners);
        needs.writes.extend(role.writes);
    }
    // The sensor opens a packet socket for each interface that appears.
    needs.capabilities |= CapabilitySet::NET_RAW;
    if !options.decoy.decoys.is_empty() {
        needs.capabilities |= netguard_decoy::config::CAPABILITIES;
    }
    needs.listeners.extend([options.relay.metrics, options.console.metrics, options.console.listen]);
    needs.writes.extend(options.relay.written_directories());
    needs.writes.push(options.data_dir.clone());
    needs
}

/// Returns whether the secrets and certificates of all roles can be read.
fn can_read_files(options: &Options) -> bool {
    let mut tls = options.console.tls.iter().flat_map(|tls| [&tls.certificate, &tls.key]);
    options.relay.check().is_ok()
        && tls.all(|file| File::open(file).is_ok())
        && options.decoy.decoys.read_certificate().is_ok()
        && options.coordinator.can_read_files()
        && netguard_responder::privileges::can_read_files(&options.responder)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sources::Sources;
    use std::{net::SocketAddr, path::Path};

    #[test]
    fn every_listener_is_known_so_that_each_may_have_a_port_below_1024() {
        let text =
            "{interfaces: [lo], backend: memory, data_dir: /nonexistent, bouncer_listen: '127.0.0.1:80'}";
        let file = Path::new("standalone.yaml");
        let options = netguard_daemon::config::parse(file, text).unwrap();
        let options = Options::new(&Sources { options, ..Sources::of_file(file.into()) }).unwrap();
        let mut ports: Vec<u16> = needs(&options).listeners.iter().map(SocketAddr::port).collect();
        ports.sort_unstable();
        assert_eq!(ports, [80, 7443, 7444, 7445, 9443, 9444, 9445, 9448, 9449]);
    }
}
