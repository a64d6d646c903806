//! The map of a Kubernetes cluster.

pub mod request;
