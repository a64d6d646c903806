//! Finds a context of a kubeconfig as kubectl does, and creates its client.

use anyhow::Context as _;
use kube::config::{KubeConfigOptions, Kubeconfig};
use serde::{Deserialize, Serialize};
use std::{
    env,
    path::{self, Path, PathBuf},
};

/// A context and its files. It stays the same when the user changes the current context or `KUBECONFIG`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Context {
    pub name: String,
    files: Vec<PathBuf>,
}

impl Context {
    /// Returns the context `name`, or else the current one: from `file`, else from the files in `KUBECONFIG`, else
    /// from `~/.kube/config`.
    ///
    /// Errors: there is no such file, it cannot be read, or it has no current context.
    pub fn find(file: Option<&Path>, name: Option<&str>) -> anyhow::Result<Self> {
        let files = match (file, env::var_os("KUBECONFIG").filter(|list| !list.is_empty())) {
            (Some(file), _) => vec![file.to_owned()],
            (None, Some(list)) => env::split_paths(&list).filter(|file| file.exists()).collect(),
            (None, None) => vec![env::home_dir().context("HOME is not set")?.join(".kube/config")],
        };
        let files: Vec<PathBuf> = files.iter().map(path::absolute).collect::<Result<_, _>>()?;
        let name = name.map(str::to_owned).or(read(&files)?.current_context).filter(|name| !name.is_empty());
        Ok(Self { name: name.context("there is no current context: name one with --context")?, files })
    }

    /// Returns a client with the credentials of the context. That runs its plugin for credentials, if it has one.
    pub(super) async fn client(&self) -> anyhow::Result<kube::Client> {
        let options = KubeConfigOptions { context: Some(self.name.clone()), ..KubeConfigOptions::default() };
        let config = kube::Config::from_custom_kubeconfig(read(&self.files)?, &options).await?;
        Ok(kube::Client::try_from(config)?)
    }
}

fn read(files: &[PathBuf]) -> anyhow::Result<Kubeconfig> {
    files
        .iter()
        .try_fold(Kubeconfig::default(), |merged, file| Ok(merged.merge(Kubeconfig::read_from(file)?)?))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[tokio::test]
    async fn a_context_stays_when_another_one_becomes_current() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("config");
        let make_current = |name: &str| {
            let text = format!(
                "current-context: '{name}'\n\
                 clusters: [{{name: c, cluster: {{server: 'https://127.0.0.1:1', insecure-skip-tls-verify: true}}}}]\n\
                 users: [{{name: u, user: {{token: t}}}}]\n\
                 contexts:\n\
                 - {{name: test, context: {{cluster: c, user: u, namespace: of-test}}}}\n\
                 - {{name: prod, context: {{cluster: c, user: u, namespace: of-prod}}}}\n"
            );
            fs::write(&file, text).unwrap();
        };
        make_current("test");
        let context = Context::find(Some(&file), None).unwrap();
        make_current("prod");
        assert_eq!(context.client().await.unwrap().default_namespace(), "of-test");
        assert_eq!(Context::find(Some(&file), Some("test")).unwrap(), context);
        make_current("");
        assert!(Context::find(Some(&file), None).unwrap_err().to_string().contains("--context"));
    }
}
