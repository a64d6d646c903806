//! The pods and ports behind a Service.

use super::entry::{Entry, addresses, label, port, protocol};
use k8s_openapi::api::discovery::v1 as api;
use netguard_core::net::Protocol;
use std::net::IpAddr;

/// Endpoints of a Service that have the same ports.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct EndpointSlice {
    /// The name of the Service, which is in the same namespace.
    pub service: String,
    pub ports: Vec<EndpointPort>,
    /// All of them, ready or not.
    pub endpoints: Vec<Endpoint>,
}

/// A port at which the endpoints listen.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EndpointPort {
    pub name: String,
    pub protocol: Protocol,
    pub port: u16,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Endpoint {
    pub address: IpAddr,
    /// The name of its pod.
    pub pod: Option<String>,
    /// Whether it gets new connections.
    pub is_ready: bool,
}

impl Entry for EndpointSlice {
    type Object = api::EndpointSlice;

    fn of(slice: api::EndpointSlice) -> Option<Self> {
        let to_port = |entry: api::EndpointPort| {
            let protocol = protocol(entry.protocol.as_deref());
            Some(EndpointPort { name: entry.name.unwrap_or_default(), protocol, port: port(entry.port?)? })
        };
        let to_endpoint = |entry: api::Endpoint| {
            let pod = entry.target_ref.filter(|target| target.kind.as_deref() == Some("Pod"));
            // Kubernetes uses only the first address of an endpoint.
            let address = addresses(entry.addresses.first()).pop()?;
            // The API defines a missing condition as ready.
            let is_ready = entry.conditions.and_then(|conditions| conditions.ready).unwrap_or(true);
            Some(Endpoint { address, pod: pod.and_then(|pod| pod.name), is_ready })
        };
        Some(Self {
            service: label(&slice.metadata, "kubernetes.io/service-name")?.to_owned(),
            ports: slice.ports.into_iter().flatten().filter_map(to_port).collect(),
            endpoints: slice.endpoints.into_iter().filter_map(to_endpoint).collect(),
        })
    }
}
