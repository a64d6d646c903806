//! Prepares a pod before its coordinator runs: it creates the cluster or joins it, unless it is already a member.

use super::{KubernetesConfig, client, owner_dir, siblings};
use crate::{
    authority::AuthoritySet,
    key_ring::KeyRing,
    node::{Advertise, DataDir, HostPort, Node},
    setup::{self, InitSettings, JoinSettings, SetupError},
};
use anyhow::Context as _;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::{
    Api, Client,
    api::{ObjectMeta, Patch, PatchParams, PostParams},
};
use netguard_core::identity::Role;
use netguard_daemon::{
    BoxFuture,
    backoff::Backoff,
    identity::{EnrolmentCredential, IdentityDir, ca_spki_sha256},
};
use netguard_kubernetes::request::{ApiError, answer};
use std::net::SocketAddr;
use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    path::{Path, PathBuf},
    sync::Arc,
    time::{Duration, Instant},
};

/// Shortest and longest pause between attempts, while other pods are starting.
const PAUSES: (Duration, Duration) = (Duration::from_millis(300), Duration::from_secs(5));
/// Interval at which the owner's certificate is renewed. It is valid for eight hours.
const OWNER_RENEWAL_INTERVAL: Duration = Duration::from_secs(3600);
/// Interval at which the published CA certificate is checked.
const PUBLISH_INTERVAL: Duration = Duration::from_secs(60);
/// The file that marks a node which was removed from its cluster. The content of its volume is obsolete.
pub(super) const LEFT_MARKER: &str = "left";
/// The certificate's name in the ConfigMap.
const CA_KEY: &str = "ca.pem";
/// The name under which ingress controllers look for the same text.
const CONTROLLERS_CA_KEY: &str = "ca.crt";

/// Returns when there is a node in the data directory and its cluster's CA is published.
///
/// Errors: the settings are not valid, or the volume belongs to another cluster.
pub fn prepare<'a>(
    data_dir: &'a Path,
    advertise: &'a Advertise,
    listen_peers: SocketAddr,
    kubernetes: &'a KubernetesConfig,
) -> BoxFuture<'a, anyhow::Result<()>> {
    Box::pin(async move {
        let api = client(kubernetes)?;
        let advertise = advertise.agents.clone().zip(advertise.peers.clone());
        let (agents, peers) = advertise
            .context("the addresses of this pod are missing: set advertise.agents and advertise.peers")?;
        let ordinal = kubernetes.ordinal(&peers).with_context(|| {
            format!(
                "{peers} is not a pod of the StatefulSet {}: check advertise.peers",
                kubernetes.stateful_set
            )
        })?;
        clear_left_volume(data_dir)?;
        let (mut backoff, began) = (Backoff::between(PAUSES.0, PAUSES.1), Instant::now());
        let become_coordinator = async {
            while !DataDir::at(data_dir).node_file().exists() {
                let step = async {
                    match published_ca(&api, kubernetes).await? {
                        Some(ca) => join(kubernetes, data_dir, (&agents, &peers), &ca).await,
                        None if ordinal == 0 => {
                            siblings::check_no_cluster(&api, kubernetes, &peers, began.elapsed()).await?;
                            init(kubernetes, data_dir, (&agents, &peers))
                        }
                        None => anyhow::bail!("the first coordinator has not created the cluster yet"),
                    }
                };
                if let Err(error) = step.await {
                    tracing::info!("this pod is not a coordinator yet, trying again: {error:#}");
                    backoff.wait().await;
                }
            }
        };
        tokio::select! {
            biased;
            () = become_coordinator => {}
            never = siblings::report_no_cluster(listen_peers) => match never {},
        }
        let mut backoff = Backoff::between(PAUSES.0, PAUSES.1);
        let node = Node::load(data_dir)?;
        renew_owner(data_dir, &node)?;
        let ca = AuthoritySet::load(data_dir)?.agents_ca();
        loop {
            match publish_in_own_namespace(&api, kubernetes, &ca).await {
                Ok(true) => return Ok(()),
                Ok(false) => anyhow::bail!(
                    "this volume belongs to another cluster than the ConfigMap {} names: delete one of the two",
                    kubernetes.published
                ),
                // This node joined, so the CA was published before. A member does not wait for the API server.
                Err(error) if !node.first => {
                    tracing::warn!("could not publish the CA certificate again: {error}");
                    return Ok(());
                }
                Err(error) => {
                    tracing::warn!("could not publish the CA certificate, trying again: {error}");
                    backoff.wait().await;
                }
            }
        }
    })
}

/// Keeps the CA certificate published in every namespace where coordinators and agents need it to join. Publishes it
/// again if somebody removes it.
pub fn keep_ca_published(kubernetes: KubernetesConfig, ring: Arc<KeyRing>) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        let mut failed = BTreeSet::new();
        let mut rotations = ring.changes();
        loop {
            let ca = ring.set().agents_ca();
            let others = kubernetes.publish_in.iter().map(Some);
            for namespace in others.chain([None]) {
                let done = async {
                    let api = client(&kubernetes)?;
                    match namespace {
                        Some(namespace) => publish(&api, namespace, &kubernetes.published, &ca).await?,
                        None => anyhow::ensure!(
                            publish_in_own_namespace(&api, &kubernetes, &ca).await?,
                            "the ConfigMap {} contains the CA of another cluster: delete it",
                            kubernetes.published
                        ),
                    }
                    Ok(())
                };
                match done.await {
                    Ok(()) => drop(failed.remove(&namespace)),
                    Err(error) if failed.insert(namespace) => {
                        let namespace = namespace.map_or("the coordinators' own", String::as_str);
                        tracing::warn!(
                            namespace,
                            "could not publish the CA, so nothing can join in this namespace: {error:#}"
                        );
                    }
                    Err(_) => {}
                }
            }
            // Ingress controllers have to know a new authority before responders present its certificates.
            let pause = if failed.is_empty() { PUBLISH_INTERVAL } else { PAUSES.1 };
            let _ = tokio::time::timeout(pause, rotations.changed()).await;
        }
    })
}

/// Renews the identity that commands in this pod use, which expires after some hours.
pub async fn keep_owner_renewed(data_dir: PathBuf, node: Node) {
    loop {
        tokio::time::sleep(OWNER_RENEWAL_INTERVAL).await;
        if let Err(error) = renew_owner(&data_dir, &node) {
            tracing::warn!("could not renew the certificate for commands in this pod: {error}");
        }
    }
}

/// Issues an owner's certificate for commands in this pod. Anybody who can start one could also read the authorities'
/// keys, so this grants no further rights.
fn renew_owner(data_dir: &Path, node: &Node) -> Result<(), SetupError> {
    let directory = owner_dir(data_dir);
    let issue = || setup::issue_admin(data_dir, Role::AdminOwner, &admin_name(node), &directory).map(drop);
    match issue() {
        // It was issued before a rotation of the authorities that ended while this pod was away.
        Err(SetupError::IdentityExists { .. }) => {
            IdentityDir::at(&directory).remove()?;
            issue()
        }
        result => result,
    }
}

/// Returns the name under which the audit trail lists commands from this pod.
fn admin_name(node: &Node) -> String {
    format!("coordinator-{}", node.node_id)
}

fn init(
    kubernetes: &KubernetesConfig,
    data_dir: &Path,
    (agents, peers): (&HostPort, &HostPort),
) -> anyhow::Result<()> {
    clear_unfinished(data_dir)?;
    let init = InitSettings {
        cluster: kubernetes.cluster.clone(),
        data_dir: data_dir.to_owned(),
        advertise_agents: agents.clone(),
        advertise_peers: peers.clone(),
        admin_dir: owner_dir(data_dir),
        admin_name: "coordinator-1".to_owned(),
    };
    setup::init(&init)?;
    tracing::info!(cluster = %init.cluster, "created a new cluster");
    Ok(())
}

async fn join(
    kubernetes: &KubernetesConfig,
    data_dir: &Path,
    (agents, peers): (&HostPort, &HostPort),
    ca: &str,
) -> anyhow::Result<()> {
    clear_unfinished(data_dir)?;
    let join = JoinSettings {
        data_dir: data_dir.to_owned(),
        server: kubernetes.server.to_string(),
        ticket: EnrolmentCredential::from_service_account(&kubernetes.token, ca)?,
        advertise_agents: agents.clone(),
        advertise_peers: peers.clone(),
    };
    let node = setup::join(&join).await?;
    tracing::info!(cluster = %node.cluster, node = node.node_id, "joined the cluster");
    Ok(())
}

/// Removes the files of an interrupted attempt. `node.json` is written last, so without it no coordinator has run here.
fn clear_unfinished(data_dir: &Path) -> anyhow::Result<()> {
    let raft = data_dir.join("raft");
    anyhow::ensure!(
        !raft.exists(),
        "{} exists without node.json: restore that file, or empty the volume",
        raft.display()
    );
    remove(["raft.begun", "ca", "identity", "issued", "owner"].map(|name| data_dir.join(name)))
}

/// Removes all but the backups if this pod's coordinator was removed from the cluster before it stopped.
fn clear_left_volume(data_dir: &Path) -> anyhow::Result<()> {
    let marker = data_dir.join(LEFT_MARKER);
    if !marker.exists() {
        return Ok(());
    }
    let entries: io::Result<Vec<_>> = fs::read_dir(data_dir)?.map(|entry| Ok(entry?.path())).collect();
    remove(entries?.into_iter().filter(|path| *path != marker && !crate::backup::is_backup(path)))?;
    // It is removed last, so that the next start continues after an interruption.
    remove([marker])
}

fn remove(paths: impl IntoIterator<Item = PathBuf>) -> anyhow::Result<()> {
    for path in paths {
        let removed = if path.is_dir() { fs::remove_dir_all(&path) } else { fs::remove_file(&path) };
        match removed {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                return Err(error).with_context(|| path.display().to_string());
            }
            _ => {}
        }
    }
    Ok(())
}

fn ca_in(map: ConfigMap) -> Option<String> {
    map.data?.remove(CA_KEY)
}

/// Returns the published CA certificate of the cluster that these pods form, if there is one.
async fn published_ca(api: &Client, kubernetes: &KubernetesConfig) -> Result<Option<String>, ApiError> {
    let maps = Api::<ConfigMap>::default_namespaced(api.clone());
    Ok(answer(maps.get_opt(&kubernetes.published)).await?.and_then(ca_in))
}

/// Publishes the CA certificate in the coordinators' own namespace, unless there is one. Returns whether the published
/// one belongs to this cluster.
async fn publish_in_own_namespace(
    api: &Client,
    kubernetes: &KubernetesConfig,
    ca: &str,
) -> anyhow::Result<bool> {
    match published_ca(api, kubernetes).await? {
        // After a rotation, the others do not know the published one any more.
        Some(known) if setup::shares_certificate(&known, ca) => {
            publish(api, api.default_namespace(), &kubernetes.published, ca).await?;
            Ok(true)
        }
        Some(known) => Ok(known == ca || ca_spki_sha256(&known)? == ca_spki_sha256(ca)?),
        None => {
            publish(api, api.default_namespace(), &kubernetes.published, ca).await?;
            Ok(true)
        }
    }
}

async fn publish(api: &Client, namespace: &str, name: &str, ca: &str) -> Result<(), ApiError> {
    let maps = Api::<ConfigMap>::namespaced(api.clone(), namespace);
    let labels = BTreeMap::from([("app.kubernetes.io/part-of".to_owned(), "netguard".to_owned())]);
    let map = ConfigMap {
        metadata: ObjectMeta { name: Some(name.to_owned()), labels: Some(labels), ..ObjectMeta::default() },
        data: Some([CA_KEY, CONTROLLERS_CA_KEY].map(|key| (key.to_owned(), ca.to_owned())).into()),
        ..ConfigMap::default()
    };
    let is_complete = |known: ConfigMap| {
        let data = known.data.unwrap_or_default();
        [CA_KEY, CONTROLLERS_CA_KEY].iter().all(|key| data.get(*key).is_some_and(|text| text == ca))
    };
    match answer(maps.get_opt(name)).await?.map(is_complete) {
        Some(true) => Ok(()),
        Some(false) => answer(maps.patch(name, &PatchParams::default(), &Patch::Merge(&map))).await.map(drop),
        None => match answer(maps.create(&PostParams::default(), &map)).await {
            // Another pod has just created it. If that one has another CA, the next check finds out.
            Err(ApiError::Refused(status)) if status.is_already_exists() => Ok(()),
            created => created.map(drop),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_volume_whose_coordinator_left_the_cluster_has_only_backups_at_the_next_start() {
        let volume = tempfile::tempdir().unwrap();
        for directory in
            ["raft", "ca", "identity/agents", "history", "evidence", "content", "backups", "saved"]
        {
            fs::create_dir_all(volume.path().join(directory)).unwrap();
            fs::write(volume.path().join(directory).join("file"), "old").unwrap();
        }
        for file in ["node.json", "raft.begun", "saved/old.backup.gz"] {
            fs::write(volume.path().join(file), "old").unwrap();
        }
        clear_left_volume(volume.path()).unwrap();
        assert!(volume.path().join("node.json").exists(), "a member keeps its data");
        fs::write(volume.path().join(LEFT_MARKER), "").unwrap();
        clear_left_volume(volume.path()).unwrap();
        assert_eq!(fs::read_dir(volume.path()).unwrap().count(), 2);
        assert!(volume.path().join("backups/file").exists());
    }
}
