//! Runs commands of `netguard-admin` in this process, so that the audit trail shows them like any other.

use crate::options::from_this_host;
use anyhow::Context as _;
use netguard_core::escape;
use serde_json::Value;
use std::{ffi::OsStr, net::SocketAddr, path::PathBuf};

/// The name of the first person, if the operator chose none.
const FIRST_PERSON: &str = "admin";

/// An owner of the coordinator on this host.
#[derive(Debug)]
pub(crate) struct Admin {
    pub(crate) server: String,
    identity: PathBuf,
}

impl Admin {
    pub(crate) fn new(listener: SocketAddr, identity: PathBuf) -> Self {
        Self { server: from_this_host(listener).to_string(), identity }
    }

    /// Returns what the command prints.
    ///
    /// Errors: the message of a command that failed.
    pub(crate) async fn run(&self, command: &[&str]) -> anyhow::Result<String> {
        let before = ["netguard", "--server", &self.server, "--identity"].map(OsStr::new);
        let arguments =
            before.into_iter().chain([self.identity.as_os_str()]).chain(command.iter().map(OsStr::new));
        let (mut printed, mut remarks) = (Vec::new(), Vec::new());
        let code = netguard_admin::run(arguments, &mut printed, &mut remarks).await;
        anyhow::ensure!(code == 0, "{}", escape::one_line(String::from_utf8_lossy(&remarks).trim()));
        Ok(String::from_utf8(printed)?.trim().to_owned())
    }

    pub(crate) async fn json(&self, command: &[&str]) -> anyhow::Result<Value> {
        Ok(serde_json::from_str(&self.run(&[command, &["-o", "json"]].concat()).await?)?)
    }

    /// Returns a link to `console` for the person with this name, who becomes an owner if the name is new. Without a name, there is
    /// a link only until people have accounts, so that a repeated command brings back no account that they have removed.
    ///
    /// Errors: the coordinator refused the name.
    pub(crate) async fn sign_in_link(
        &self,
        console: &str,
        name: Option<&str>,
    ) -> anyhow::Result<Option<String>> {
        let listed = self.json(&["people", "list"]).await?;
        let people = listed["people"].as_array().context("the coordinator sent no list of users")?;
        let is_unused = |person: &Value| person["name"] == FIRST_PERSON && person["has_password"] == false;
        let Some(name) = name.or(people.iter().all(is_unused).then_some(FIRST_PERSON)) else {
            return Ok(None);
        };
        let printed = self.run(&["sign-in", "--", name]).await?;
        // The command knows the console's address only after the console has connected.
        let path = printed.find(netguard_proto::SIGN_IN_LINK_PATH).and_then(|start| printed.get(start..));
        Ok(Some(format!(
            "{}{}",
            console.trim_end_matches('/'),
            path.context("the coordinator sent no link")?
        )))
    }
}
