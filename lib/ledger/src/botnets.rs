//! Says when an automatic decision may be about a whole IPv4 /24, in which a judge has found a botnet.

use super::{Ledger, Refusal};
use netguard_core::{
    decision::{Decision, Origin, Verb},
    identity::Role,
    net::{Prefix, is_public},
};

const PREFIX_LEN: u8 = 24;

impl Ledger {
    /// Returns whether a proposal blocks a public /24, and the cluster allows that.
    pub(super) fn is_botnet(&self, proposed: &Decision) -> bool {
        let Some(network) = proposed.target.source() else { return false };
        self.version() >= 5
            && (proposed.verb, proposed.origin) == (Verb::Block, Origin::Detector)
            && network.is_ipv4()
            && network.prefix_len() == PREFIX_LEN
            && is_public(network.address())
            && self.policy().botnet_addresses > 0
            && self.policy().widest_ipv4_prefix <= PREFIX_LEN
    }

    /// Checks that no sensor has an address or a network there.
    pub(super) fn check_foreign(&self, prefix: Prefix) -> Result<(), Refusal> {
        let hosts = self.hosts_within(prefix).map(|(address, sensor)| (Prefix::host(address), sensor));
        let networks = self.agents_of(Role::Sensor).filter_map(|sensor| {
            let place = sensor.place.as_ref()?;
            let mut own = place.pinned.networks.iter().chain(&place.learned.networks);
            Some((*own.find(|own| own.overlaps(&prefix))?, sensor.id.as_str()))
        });
        let Some((never_block, sensor)) = hosts.chain(networks).next() else { return Ok(()) };
        Err(Refusal::NeverBlock { prefix, never_block, why: format!("belongs to sensor {sensor}") })
    }
}
