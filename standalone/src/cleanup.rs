//! The steps with which the chart removes NetGuard from the nodes, since the image has neither a shell nor `kubectl`.

use anyhow::Context as _;
use clap::Subcommand;
use k8s_openapi::api::apps::v1::DaemonSet;
use kube::{
    Api,
    api::{ApiResource, DeleteParams, DynamicObject},
};
use netguard_daemon::{drain::Drain, say};
use netguard_kubernetes::request::answer;
use std::{
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

const POLL_INTERVAL: Duration = Duration::from_secs(2);

#[derive(Debug, Subcommand)]
pub(crate) enum Cleanup {
    /// Delete the DaemonSets of agents, and wait until the one that cleans up is ready on every node
    Replace {
        /// The DaemonSet that cleans up
        #[arg(long)]
        with: String,
        /// The DaemonSets of agents
        agents: Vec<String>,
    },
    /// Delete the data that the pods of agents have left on this node
    Data {
        /// The data directories of the agents
        directories: Vec<PathBuf>,
    },
    /// Wait for a signal, because the pod of a DaemonSet is only ready while it runs
    Idle,
}

impl Cleanup {
    pub(crate) async fn run(self) -> anyhow::Result<()> {
        match self {
            Self::Replace { with, agents } => replace(&agents, &with).await,
            Self::Data { directories } => directories.iter().try_for_each(|directory| delete_data(directory)),
            Self::Idle => {
                let drain = Drain::on_signals()?;
                drain.started().await;
                Ok(())
            }
        }
    }
}

/// Has no time limit and repeats no failed request: the Job that runs it does both.
async fn replace(agents: &[String], cleanup: &str) -> anyhow::Result<()> {
    let client = kube::Client::try_from(kube::Config::incluster().context("this is not a pod")?)?;
    let resource = ApiResource::erase::<DaemonSet>(&());
    let daemon_sets = Api::<DynamicObject>::default_namespaced_with(client, &resource);
    for name in agents {
        answer(daemon_sets.delete_opt(name, &DeleteParams::default())).await?;
        say!("{name} is deleted");
    }
    loop {
        let daemon_set = answer(daemon_sets.get(cleanup)).await?.data;
        let number = |field| daemon_set.get("status").and_then(|it| it.get(field)?.as_u64()).unwrap_or(0);
        let (clean, nodes) = (number("numberReady"), number("desiredNumberScheduled"));
        say!("{clean} of {nodes} nodes are clean");
        // Both numbers are 0 until Kubernetes has looked at the DaemonSet.
        if number("observedGeneration") > 0 && clean >= nodes {
            return Ok(());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Deletes a directory if a pod has used it. A pod keeps its key in memory, and leaves an empty mount point.
fn delete_data(directory: &Path) -> anyhow::Result<()> {
    if !fs::read_dir(directory.join("identity")).is_ok_and(|mut files| files.next().is_none()) {
        say!("{} has no data of a pod", directory.display());
        return Ok(());
    }
    fs::remove_dir_all(directory).with_context(|| format!("{} cannot be deleted", directory.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_data_of_pods_is_deleted() {
        let root = tempfile::tempdir().unwrap();
        for directory in ["pod/identity", "package/identity", "foreign"] {
            fs::create_dir_all(root.path().join(directory)).unwrap();
        }
        for file in ["pod/content.json", "package/identity/key.pem", "foreign/notes"] {
            fs::write(root.path().join(file), "").unwrap();
        }
        let is_left = ["pod", "package", "foreign", "missing"].map(|name| {
            let directory = root.path().join(name);
            delete_data(&directory).unwrap();
            directory.exists()
        });
        assert_eq!(is_left, [false, true, true, false]);
    }
}
