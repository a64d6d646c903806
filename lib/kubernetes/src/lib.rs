//! The map of a Kubernetes cluster.
