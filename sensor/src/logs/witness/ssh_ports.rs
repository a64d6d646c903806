//! Finds the ports of SSH, which admins often move.

use super::{WEB_PORTS, Witness};
use netguard_core::{logs::AccountService, time::Timestamp};

/// Most other ports that are remembered.
pub(super) const PLACES: usize = 64;
const USUAL: [u16; 2] = [22, 2222];

impl Witness {
    /// Records a port that has sent the banner of SSH. Web and mail servers send the texts of their users, so theirs are ignored.
    pub(crate) fn on_ssh_banner(&self, port: u16, at: Timestamp) {
        if !WEB_PORTS.contains(&port) && AccountService::at_port(port).is_none() {
            self.ssh_ports.insert(port.into(), at.as_secs());
        }
    }

    /// Whether a port is a usual one of sshd, or has sent its banner.
    #[must_use]
    pub fn is_ssh_port(&self, port: u16) -> bool {
        USUAL.contains(&port) || self.ssh_ports.get(port.into()).is_some()
    }
}
