//! Finds out whether the other pods already form a cluster, before the first pod creates one.
//!
//! A pod without a cluster reports this on its peers' port. A coordinator waits there for a TLS handshake instead.

use super::KubernetesConfig;
use crate::node::HostPort;
use k8s_openapi::api::apps::v1::StatefulSet;
use kube::{
    Api, Client,
    api::{ApiResource, DynamicObject},
};
use netguard_kubernetes::request::{ApiError, answer};
use std::{convert::Infallible, net::SocketAddr, time::Duration};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpListener, TcpStream},
    time::timeout,
};

/// Sent by a pod without a cluster.
const NO_CLUSTER: &[u8] = b"netguard: no cluster here\n";
/// Timeout for a connection, and for its first bytes.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);
/// Time to wait for pods that cannot be reached: after a power cut they may start later, with their volumes. After this
/// time they count as new, since on a small test cluster they may never get a node.
const UNREACHABLE_WAIT: Duration = Duration::from_secs(60);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Sibling {
    NoCluster,
    InCluster,
    Unreachable,
}

/// Reports on the peers' port that this pod has no cluster, until the future is dropped.
pub(super) async fn report_no_cluster(listen: SocketAddr) -> Infallible {
    if let Ok(listener) = TcpListener::bind(listen).await {
        loop {
            match listener.accept().await {
                Ok((mut stream, _)) => drop(timeout(ANSWER_TIMEOUT, stream.write_all(NO_CLUSTER)).await),
                Err(_) => tokio::time::sleep(ANSWER_TIMEOUT).await,
            }
        }
    }
    std::future::pending().await
}

/// Checks that the first pod may create a cluster. `own` is its address for other coordinators, and `waited` the time
/// since it started.
///
/// Errors: another pod belongs to a cluster, or may belong to one and cannot be reached yet.
pub(super) async fn check_no_cluster(
    api: &Client,
    kubernetes: &KubernetesConfig,
    own: &HostPort,
    waited: Duration,
) -> anyhow::Result<()> {
    let set = stateful_set(api, kubernetes).await?;
    let replicas = set.map_or(1, |set| set.replicas);
    for address in (1..replicas).filter_map(|ordinal| kubernetes.sibling(own, ordinal)) {
        match probe(&address).await {
            Sibling::NoCluster => {}
            Sibling::InCluster => anyhow::bail!(
                "{address} belongs to a cluster: this pod joins it when the ConfigMap {} exists again",
                kubernetes.published
            ),
            Sibling::Unreachable if waited < UNREACHABLE_WAIT => {
                anyhow::bail!(
                    "{address} cannot be reached yet, so it is not known whether it belongs to a cluster"
                )
            }
            Sibling::Unreachable => {}
        }
    }
    Ok(())
}

async fn probe(address: &str) -> Sibling {
    let Ok(Ok(mut stream)) = timeout(ANSWER_TIMEOUT, TcpStream::connect(address)).await else {
        return Sibling::Unreachable;
    };
    let mut greeting = [0; NO_CLUSTER.len()];
    match timeout(ANSWER_TIMEOUT, stream.read_exact(&mut greeting)).await {
        Ok(Ok(_)) if greeting == NO_CLUSTER => Sibling::NoCluster,
        // A proxy accepted the connection, but found no pod behind it.
        Ok(Err(_)) => Sibling::Unreachable,
        Ok(Ok(_)) | Err(_) => Sibling::InCluster,
    }
}

/// The number of pods that the coordinators' StatefulSet should have.
pub(super) struct Scale {
    pub(super) replicas: u64,
    pub(super) is_being_deleted: bool,
}

/// Returns the scale of the coordinators' StatefulSet, if that exists.
pub(super) async fn stateful_set(
    api: &Client,
    kubernetes: &KubernetesConfig,
) -> Result<Option<Scale>, ApiError> {
    // The code that parses a whole StatefulSet is large, and two fields are needed.
    let resource = ApiResource::erase::<StatefulSet>(&());
    let sets = Api::<DynamicObject>::default_namespaced_with(api.clone(), &resource);
    let set = answer(sets.get_opt(&kubernetes.stateful_set)).await?;
    Ok(set.map(|set| Scale {
        replicas: set.data["spec"]["replicas"].as_u64().unwrap_or(1),
        is_being_deleted: set.metadata.deletion_timestamp.is_some(),
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_pod_reports_whether_it_has_a_cluster() {
        let any = "127.0.0.1:0";
        let coordinator = TcpListener::bind(any).await.unwrap();
        assert_eq!(probe(&coordinator.local_addr().unwrap().to_string()).await, Sibling::InCluster);
        let free = TcpListener::bind(any).await.unwrap().local_addr().unwrap();
        assert_eq!(probe(&free.to_string()).await, Sibling::Unreachable);
        tokio::select! {
            never = report_no_cluster(free) => match never {},
            () = async { while probe(&free.to_string()).await != Sibling::NoCluster {} } => {}
        }
        assert_eq!(probe("netguard-1.nowhere.invalid:7444").await, Sibling::Unreachable);
    }
}
