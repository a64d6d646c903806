//! Turns the Services of the map into their endpoints.
//!
//! Invariants: an `externalIP` takes no endpoint from a load balancer, and the Services of one namespace cannot push those of
//! another one over the limit.

use netguard_core::{
    decision::Ports,
    exposed::{Endpoint, ExposedService, ExposedServices, MAX_ENDPOINTS, MAX_SCOPES},
    net::{Prefix, Protocol, is_service_name, service_name},
};
use netguard_kubernetes::{ClusterMap, ObjectName, Service, ServicePorts};
use std::{collections::BTreeMap, net::IpAddr};

/// The most ports that are closed together. Each has up to two scopes: its own number and its node port.
const MAX_PORTS: usize = MAX_SCOPES / 2;
/// The most `externalIPs` of one Service. With iptables, each takes two rules for every blocked scope.
const MAX_EXTERNAL_IPS: usize = 16;

/// Returns the exposed Services, and the name of one that has exceeded a limit.
pub(super) fn of_services(map: &ClusterMap) -> (ExposedServices, Option<ObjectName>) {
    let owners = Owners::of(map);
    let mut left_out =
        map.services().find(|it| it.external_addresses.len() > MAX_EXTERNAL_IPS).map(|it| &it.name);
    let mut used: BTreeMap<&str, usize> = BTreeMap::new();
    let mut candidates = Vec::new();
    for service in map.services() {
        for ports in service.ports.chunks(MAX_PORTS) {
            let endpoints = owners.endpoints(map, service, ports);
            let in_namespace = used.entry(&service.name.namespace).or_default();
            *in_namespace += endpoints.len();
            candidates.extend((!endpoints.is_empty()).then_some((*in_namespace, &service.name, endpoints)));
        }
    }
    // The namespaces take turns.
    candidates.sort_by_key(|(in_namespace, ..)| *in_namespace);
    let (mut services, mut free) = (Vec::new(), MAX_ENDPOINTS);
    for (_, name, endpoints) in candidates {
        if let Some(left) = free.checked_sub(endpoints.len()) {
            free = left;
            services.push(ExposedService { name: name.to_string(), endpoints });
        } else {
            left_out.get_or_insert(name);
        }
    }
    (ExposedServices::new(services), left_out.cloned())
}

/// The Services that have each address and port.
struct Owners<'a>(BTreeMap<(IpAddr, u16), Vec<&'a ObjectName>>);

impl<'a> Owners<'a> {
    fn of(map: &'a ClusterMap) -> Self {
        let mut owners = Self::by(map, |service| &service.load_balancer_addresses);
        for (endpoint, names) in Self::by(map, external_ips).0 {
            owners.0.entry(endpoint).or_insert(names);
        }
        owners
    }

    fn by(map: &'a ClusterMap, addresses: fn(&Service) -> &[IpAddr]) -> Self {
        let mut owners: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for service in map.services() {
            for address in addresses(service).iter().filter(|address| is_unicast(**address)) {
                for port in &service.ports {
                    let names = owners.entry((*address, port.port)).or_default();
                    // TCP and UDP may have the same port.
                    if names.last() != Some(&&service.name) {
                        names.push(&service.name);
                    }
                }
            }
        }
        Self(owners)
    }

    /// Returns the endpoints for some ports of a Service, each with the port that evidence names for it.
    fn endpoints(
        &self,
        map: &ClusterMap,
        service: &Service,
        ports: &[ServicePorts],
    ) -> BTreeMap<Endpoint, u16> {
        let mut endpoints = BTreeMap::new();
        for &ServicePorts { port, node_port, .. } in ports {
            endpoints.extend(node_port.map(|port| (Endpoint { address: None, port }, port)));
            for &address in service.load_balancer_addresses.iter().chain(external_ips(service)) {
                let owners =
                    self.0.get(&(address, port)).filter(|names| names.binary_search(&&service.name).is_ok());
                let Some(owners) = owners else { continue };
                // Evidence from a node's logs names the node's address also for ports that belong to no Service.
                let is_own = owners.len() == 1 && map.node_within(Prefix::host(address)).is_none();
                let counted = node_port.filter(|_| is_own && !is_judged_by_number(port)).unwrap_or(port);
                endpoints.entry(Endpoint { address: Some(address), port }).or_insert(counted);
            }
        }
        endpoints
    }
}

fn external_ips(service: &Service) -> &[IpAddr] {
    service.external_addresses.get(..MAX_EXTERNAL_IPS).unwrap_or(&service.external_addresses)
}

fn is_unicast(address: IpAddr) -> bool {
    !address.is_unspecified() && !address.is_loopback() && !address.is_multicast()
}

/// Whether judges need a port's own number, by which they know the logins of mail clients and databases.
fn is_judged_by_number(port: u16) -> bool {
    match Ports::around(port) {
        Ports::Web => false,
        Ports::One(_) => is_service_name(&service_name(Protocol::TCP, port)),
        _ => true,
    }
}
