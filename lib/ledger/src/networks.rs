//! The networks and addresses about which a sensor may report.
//!
//! The networks and addresses that a sensor reports when it first connects are pinned. Later ones are accepted
//! automatically if they are ordinary for a host. Otherwise an admin has to accept them:
//!
//! * A network no wider than a LAN is accepted if no other sensor connects from within it, or if this sensor
//!   connects from within it too and another one there has the same network.
//! * An address is accepted if no other sensor has it, or if this sensor connects from it.
//! * Another host whose logs the sensor receives always has to be accepted, unless it is in an accepted network.
//!
//! If only one sensor reports an attack on a service, and another sensor has the service's address, the
//! decision is never enforced.

use super::{
    Ledger, Outcome, Refusal,
    agents::Agent,
    context::Context,
    sensor_location::{MAX_OWN_NETWORKS, ReportedNetworks, SensorLocation, is_within},
};
use netguard_core::{
    decision::{Decision, SimulationCause},
    identity::Role,
    net::Prefix,
};
use std::{collections::BTreeSet, net::IpAddr};

/// The shortest prefix lengths that are accepted automatically, for IPv4 and IPv6: those of a LAN, and of
/// what a provider gives a site (RFC 6177).
const LAN_PREFIX_LENGTHS: (u8, u8) = (16, 48);
/// The shortest prefix lengths that an admin can accept.
const MIN_PREFIX_LENGTHS: (u8, u8) = (8, 32);

/// Returns whether a network's prefix is at least as long as the given length for its address family.
fn is_at_least(network: &Prefix, (ipv4, ipv6): (u8, u8)) -> bool {
    network.prefix_len() >= if network.is_ipv4() { ipv4 } else { ipv6 }
}

impl Ledger {
    /// Iterates over the addresses within `prefix` that belong to hosts with a sensor, with the sensors' names.
    pub fn hosts_within(&self, prefix: Prefix) -> impl Iterator<Item = (IpAddr, &str)> {
        let all = (prefix.address(), String::new())..(prefix.last_address(), "\u{7f}".to_owned());
        self.registry.places.owners.range(all).map(|(address, id)| (*address, id.as_str()))
    }

    /// Returns where a sensor is after it connected from `from` and reported `named` as its own.
    #[must_use]
    pub fn locate_sensor(&self, sensor: &str, from: IpAddr, named: ReportedNetworks) -> SensorLocation {
        let named = named.truncated();
        let before = self.agent(Role::Sensor, sensor).and_then(|agent| agent.place.clone());
        let is_first = before.is_none();
        let mut place = before.unwrap_or_else(|| SensorLocation {
            from,
            pinned: ReportedNetworks::default(),
            learned: ReportedNetworks::default(),
            unconfirmed: ReportedNetworks::default(),
        });
        let known = std::mem::take(&mut place.learned);
        (place.from, place.unconfirmed) = (from, ReportedNetworks::default());
        for network in named.networks {
            if place.pinned.covers(&network) {
                continue;
            }
            let into = if is_first {
                &mut place.pinned
            } else if known.networks.contains(&network) || self.is_ordinary(sensor, from, &network) {
                &mut place.learned
            } else {
                &mut place.unconfirmed
            };
            into.networks.insert(network);
        }
        for address in named.addresses {
            if place.pinned.addresses.contains(&address) {
                continue;
            }
            let is_free = self.registry.places.owners_of(address).all(|owner| owner == sensor);
            let into = match is_free || address == from {
                true if is_first => &mut place.pinned,
                true => &mut place.learned,
                false => &mut place.unconfirmed,
            };
            into.addresses.insert(address);
        }
        for host in named.log_hosts {
            if !place.contains(host) {
                place.unconfirmed.networks.insert(Prefix::host(host));
            }
        }
        place
    }

    /// Returns whether such a network is ordinary for a host that connects from `from`.
    fn is_ordinary(&self, sensor: &str, from: IpAddr, network: &Prefix) -> bool {
        let places = &self.registry.places;
        let mut others = places.connecting_from(network).filter(|other| *other != sensor).peekable();
        let is_known_there = |other: &str| {
            let place = self.agent(Role::Sensor, other).and_then(|agent| agent.place.as_ref());
            place.is_some_and(|place| place.pinned.covers(network) || place.learned.covers(network))
        };
        is_at_least(network, LAN_PREFIX_LENGTHS)
            && (others.peek().is_none() || (network.contains(from) && others.any(is_known_there)))
    }

    /// Records what a sensor reports as its own.
    pub(super) fn sensor_networks(
        &mut self,
        sensor: &str,
        from: IpAddr,
        named: &ReportedNetworks,
    ) -> Result<Outcome, Refusal> {
        let (role, agent) = (Role::Sensor, sensor.to_owned());
        let Some(row) = self.agent(role, sensor).cloned() else {
            return Err(Refusal::NoAgent { role, agent });
        };
        let place = self.locate_sensor(sensor, from, named.clone());
        if row.place.as_ref() == Some(&place) {
            return Ok(Outcome::Unchanged);
        }
        let unconfirmed = place.unconfirmed.clone();
        self.registry.insert(Agent { place: Some(place), ..row });
        Ok(Outcome::Networks { unconfirmed })
    }

    /// Accepts all that waits for an admin, or only these networks, even if the sensor has not reported them
    /// yet.
    pub(super) fn accept_networks(
        &mut self,
        context: &mut Context<'_>,
        sensor: &str,
        networks: &BTreeSet<Prefix>,
    ) -> Result<Outcome, Refusal> {
        let (role, agent) = (Role::Sensor, sensor.to_owned());
        let Some(row) = self.agent(role, sensor).cloned() else {
            return Err(Refusal::NoAgent { role, agent });
        };
        let Some(mut place) = row.place.clone() else {
            return Err(Refusal::BadValue {
                what: format!("sensor {sensor}"),
                takes: "a first connection before its networks can be accepted".to_owned(),
            });
        };
        if networks.iter().any(|network| !is_at_least(network, MIN_PREFIX_LENGTHS)) {
            return Err(Refusal::BadValue {
                what: "a sensor's network".to_owned(),
                takes: "IPv4 up to /8, IPv6 up to /32".to_owned(),
            });
        }
        if networks.is_empty() {
            let mut waiting = std::mem::take(&mut place.unconfirmed);
            place.pinned.networks.append(&mut waiting.networks);
            place.pinned.addresses.append(&mut waiting.addresses);
        } else {
            place.pinned.networks.extend(networks);
            let covered = |network: &Prefix| networks.iter().any(|accepted| is_within(network, accepted));
            place.unconfirmed.networks.retain(|network| !covered(network));
        }
        if row.place.as_ref() == Some(&place) {
            return Ok(Outcome::Unchanged);
        }
        let full = place.pinned.networks.len().max(place.pinned.addresses.len()) > MAX_OWN_NETWORKS;
        if full {
            let what = format!("the list of networks of sensor {sensor}");
            return Err(Refusal::Full { what, limit: MAX_OWN_NETWORKS as u64 });
        }
        let pinned: Vec<String> = place.pinned.networks.iter().map(Prefix::to_string).collect();
        context.audit_note = Some(pinned.join(", "));
        self.registry.insert(Agent { place: Some(place), ..row });
        Ok(Outcome::Done)
    }

    /// Returns whether only one sensor reports an attack on a service that belongs to another one's host. Such a
    /// decision must not be enforced.
    pub(super) fn foreign_service(&self, decision: &Decision) -> Option<SimulationCause> {
        let ([sensor], Some(service)) = (decision.sensors.as_slice(), decision.target.service()) else {
            return None;
        };
        let mut owners = self.registry.places.owners_of(service.address).peekable();
        let owner = (*owners.peek()?).to_owned();
        (self.version() >= 4 && owners.all(|owner| owner != sensor)).then(|| {
            SimulationCause::ForeignService { sensor: sensor.clone(), address: service.address, owner }
        })
    }
}
