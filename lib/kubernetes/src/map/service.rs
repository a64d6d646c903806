//! A Service that can be reached from outside the cluster.

use super::{
    entry::{Entry, ObjectName, addresses, annotation, label, port, protocol},
    ingress::Ingress,
};
use k8s_openapi::api::core::v1 as api;
use netguard_core::net::Protocol;
use std::net::IpAddr;

/// With the value `true`, this annotation accepts that a Service is unprotected.
pub const ACCEPT_ANNOTATION: &str = "netguard.io/accept-unprotected";

/// A Service with node ports or external addresses.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Service {
    pub name: ObjectName,
    pub service_type: ServiceType,
    /// Whether it has `externalTrafficPolicy: Local`, so that its pods see the addresses of clients.
    pub is_local: bool,
    /// The addresses of its load balancer, which a controller has written into its status.
    pub load_balancer_addresses: Vec<IpAddr>,
    /// Its `externalIPs`. Everybody who may create a Service can name any address there.
    pub external_addresses: Vec<IpAddr>,
    pub ports: Vec<ServicePorts>,
    /// The port at which kube-proxy answers the health checks of a load balancer.
    pub health_check_node_port: Option<u16>,
    /// The ingress controller to which it belongs.
    pub ingress: Option<Ingress>,
    /// Whether NetGuard's chart has created it.
    pub is_own: bool,
    /// Whether it has [`ACCEPT_ANNOTATION`].
    pub is_accepted: bool,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum ServiceType {
    #[default]
    ClusterIp,
    NodePort,
    LoadBalancer,
}

/// The numbers under which one port of a Service can be reached.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ServicePorts {
    /// The port of its endpoints has the same name. It is empty for the only port of a Service.
    pub name: String,
    pub protocol: Protocol,
    /// The port at the addresses of the Service.
    pub port: u16,
    pub node_port: Option<u16>,
}

impl ServicePorts {
    fn of(entry: api::ServicePort) -> Option<Self> {
        Some(Self {
            name: entry.name.unwrap_or_default(),
            protocol: protocol(entry.protocol.as_deref()),
            port: port(entry.port)?,
            node_port: entry.node_port.and_then(port),
        })
    }
}

impl Entry for Service {
    type Object = api::Service;

    fn of(service: api::Service) -> Option<Self> {
        let spec = service.spec?;
        let external_addresses = addresses(spec.external_ips.unwrap_or_default());
        let service_type = match spec.type_.as_deref() {
            Some("LoadBalancer") => ServiceType::LoadBalancer,
            Some("NodePort") => ServiceType::NodePort,
            Some("ClusterIP") | None if !external_addresses.is_empty() => ServiceType::ClusterIp,
            _ => return None,
        };
        let balancers = service.status.and_then(|status| status.load_balancer?.ingress).unwrap_or_default();
        let ports: Vec<_> = spec.ports.into_iter().flatten().filter_map(ServicePorts::of).collect();
        let tcp_names = ports.iter().filter(|it| it.protocol == Protocol::TCP).map(|it| it.name.clone());
        Some(Self {
            ingress: Ingress::recognise(&service.metadata, tcp_names.collect()),
            is_own: label(&service.metadata, "app.kubernetes.io/part-of") == Some("netguard"),
            is_accepted: annotation(&service.metadata, ACCEPT_ANNOTATION) == Some("true"),
            name: ObjectName::of(&service.metadata),
            service_type,
            is_local: spec.external_traffic_policy.as_deref() == Some("Local"),
            load_balancer_addresses: addresses(balancers.into_iter().filter_map(|balancer| balancer.ip)),
            external_addresses,
            ports,
            health_check_node_port: spec.health_check_node_port.and_then(port),
        })
    }
}
