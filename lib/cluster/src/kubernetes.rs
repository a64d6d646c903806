//! Runs coordinators as Kubernetes pods: they form a cluster automatically and accept the tokens of service accounts.
//!
//! Invariants:
//!
//! * Only the first pod creates a cluster, and only while no other pod has published or belongs to one.
//! * A pod that lost its volume joins again with a new node id, which replaces the old one. With its old id and an
//!   empty disk it could elect a leader that lacks acknowledged data.
//! * A pod gets the role that the configuration lists for its service account, and a name that it cannot choose.

mod client;
mod membership;
mod pod_setup;
mod review;
mod siblings;

pub use client::client;
pub use membership::{become_member, leave};
pub use pod_setup::{keep_ca_published, keep_owner_renewed, prepare};
pub use review::{PodIdentity, ReviewError, Reviewer};

use crate::{node::HostPort, services::Services};
use netguard_core::identity::Role;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, de::Error as _};
use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

/// The settings of a coordinator that runs in Kubernetes.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct KubernetesConfig {
    /// The name of a new cluster.
    pub cluster: String,
    /// The StatefulSet of the coordinators.
    pub stateful_set: String,
    /// The ConfigMap in which the cluster's CA certificate is published. It is created if it is missing.
    pub published: String,
    /// Further namespaces in which the CA certificate is published.
    #[serde(default)]
    pub publish_in: Vec<String>,
    /// The address of the coordinators' Service, through which any of them can be reached.
    pub server: HostPort,
    /// The address at which hosts outside the Kubernetes cluster reach the coordinators. Join tokens name it, and so do
    /// the coordinators' certificates.
    #[serde(default)]
    pub external: Option<HostPort>,
    /// The Service at which ingress controllers query responders, as `NAME.NAMESPACE.svc:PORT`. The certificates of
    /// responders are then also valid for a server with that name.
    #[serde(default)]
    pub forward_auth: Option<HostPort>,
    /// Service accounts as `namespace/name`, and the role that their pods get.
    #[serde(deserialize_with = "accounts")]
    #[schemars(with = "BTreeMap<String, String>")]
    pub accounts: BTreeMap<String, Role>,
    /// The audience that the tokens of pods must have.
    #[serde(default = "audience")]
    pub audience: String,
    /// The file with this pod's own token for `audience`.
    #[serde(default = "token")]
    pub token: PathBuf,
    /// The address of the API server. By default it comes from `KUBERNETES_SERVICE_HOST` and `KUBERNETES_SERVICE_PORT`.
    #[serde(default)]
    pub api_server: Option<HostPort>,
    /// The directory with the pod's credentials for the API server: `token`, `ca.crt` and `namespace`.
    #[serde(default = "service_account")]
    pub service_account: PathBuf,
}

fn audience() -> String {
    "netguard".to_owned()
}

fn token() -> PathBuf {
    "/var/run/secrets/netguard/token".into()
}

fn service_account() -> PathBuf {
    "/var/run/secrets/kubernetes.io/serviceaccount".into()
}

fn accounts<'de, D: Deserializer<'de>>(deserializer: D) -> Result<BTreeMap<String, Role>, D::Error> {
    BTreeMap::<String, String>::deserialize(deserializer)?
        .into_iter()
        .map(|(account, role)| {
            if account.split('/').filter(|part| !part.is_empty()).count() != 2 {
                return Err(D::Error::custom(format!("accounts: write {account:?} as namespace/name")));
            }
            let role =
                role.parse().map_err(|error| D::Error::custom(format!("accounts: {role}: {error}")))?;
            Ok((account, role))
        })
        .collect()
}

impl KubernetesConfig {
    /// Returns the Services whose names certificates contain.
    #[must_use]
    pub fn services(&self) -> Services {
        Services {
            external: self.external.clone(),
            forward_auth: self.forward_auth.clone(),
            ca_config_map: Some(self.published.clone()),
        }
    }

    /// Returns the ordinal of the pod that advertises `address`: 2 for `netguard-2.peers.security.svc`.
    fn ordinal(&self, address: &HostPort) -> Option<u64> {
        let pod = address.host().split('.').next()?;
        pod.strip_prefix(&self.stateful_set)?.strip_prefix('-')?.parse().ok()
    }

    /// Returns the same address for another pod.
    fn sibling(&self, address: &HostPort, ordinal: u64) -> Option<String> {
        let (_, rest) = address.host().split_once('.')?;
        Some(format!("{}-{ordinal}.{rest}:{}", self.stateful_set, address.port()))
    }
}

/// Returns the directory of the owner's identity that commands in this pod use.
#[must_use]
pub fn owner_dir(data_dir: &Path) -> PathBuf {
    data_dir.join("owner")
}

#[cfg(test)]
mod tests;
