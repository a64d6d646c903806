//! The map of a Kubernetes cluster, and the requests to its API server that keep it up to date.
//!
//! Invariant: the map has only addresses, names and owners, and keeps them while the API server does not answer.

pub mod login;
mod map;
pub mod request;
mod watch;

pub use map::{
    ClusterMap, ENFORCE_LABEL, Endpoint, EndpointPort, EndpointSlice, Fault, Node, ObjectName, Pod, Service,
    ServicePorts, ServiceType, Workload,
};
pub use watch::watch;
