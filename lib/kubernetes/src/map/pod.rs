//! A running pod, and the workload that owns it.

use super::{
    access_log::AccessLog,
    entry::{Entry, ObjectName, addresses, label},
};
use crate::agent_name;
use k8s_openapi::{api::core::v1 as api, apimachinery::pkg::apis::meta::v1::ObjectMeta};
use netguard_core::{pod::PodName, time::Timestamp};
use std::{net::IpAddr, sync::Arc};

/// A pod that has a node, and has not ended.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Pod {
    pub name: ObjectName,
    pub uid: String,
    pub workload: Workload,
    /// The name of the agents on its node.
    pub node: String,
    /// Empty until it has its network, and for a pod in the network of its node.
    pub addresses: Vec<IpAddr>,
    pub created_at: Timestamp,
    /// Whether it is being deleted, so that its addresses will soon be free.
    pub is_terminating: bool,
    /// What its arguments say about its access log, if they do.
    pub access_log: Option<AccessLog>,
}

impl Pod {
    /// Returns its name in detections and alerts.
    #[must_use]
    pub fn full_name(&self) -> PodName {
        let ObjectName { namespace, name } = self.name.clone();
        PodName { namespace, workload: self.workload.name.clone(), name }
    }
}

/// The Deployment, DaemonSet, StatefulSet or Job of a pod. A pod without an owner is its own workload.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Workload {
    pub kind: String,
    pub name: String,
}

impl Workload {
    fn of(pod: &ObjectMeta) -> Self {
        let new = |kind: &str, name: &str| Self { kind: kind.to_owned(), name: name.to_owned() };
        let mut owners = pod.owner_references.iter().flatten();
        // The owner of a static pod is its node.
        let Some(owner) = owners.find(|owner| owner.controller == Some(true) && owner.kind != "Node") else {
            return new("Pod", pod.name.as_deref().unwrap_or_default());
        };
        // A Deployment names each of its ReplicaSets after itself and this label.
        let deployment = label(pod, "pod-template-hash")
            .filter(|_| owner.kind == "ReplicaSet")
            .and_then(|hash| owner.name.strip_suffix(hash)?.strip_suffix('-'));
        deployment.map_or_else(|| new(&owner.kind, &owner.name), |name| new("Deployment", name))
    }
}

impl Entry for Arc<Pod> {
    type Object = api::Pod;

    fn of(pod: api::Pod) -> Option<Self> {
        let (metadata, spec, status) = (pod.metadata, pod.spec?, pod.status?);
        // Such a pod still lists its addresses, although another pod may have them.
        if matches!(status.phase.as_deref(), Some("Succeeded" | "Failed")) {
            return None;
        }
        let own = status.pod_ips.filter(|_| spec.host_network != Some(true)).unwrap_or_default();
        let created = metadata.creation_timestamp.as_ref().map_or(0, |time| time.0.as_second());
        Some(Self::new(Pod {
            name: ObjectName::of(&metadata),
            workload: Workload::of(&metadata),
            uid: metadata.uid?,
            node: agent_name(&spec.node_name?),
            addresses: addresses(own.iter().map(|it| &it.ip)),
            created_at: Timestamp::from_secs(created.try_into().unwrap_or_default()),
            is_terminating: metadata.deletion_timestamp.is_some(),
            access_log: spec.containers.iter().find_map(AccessLog::of),
        }))
    }
}
