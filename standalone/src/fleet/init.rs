//! `netguard init`: makes this host the first of a fleet.

use super::{
    address,
    host::Host,
    setup::{Setup, SetupOptions},
};
use anyhow::Context as _;
use clap::Args;
use netguard_cluster::{node::Node, setup::create_cluster};
use netguard_coordinator::single_host;
use netguard_core::identity::Role;
use serde_json::json;
use std::{
    fs,
    path::{Path, PathBuf},
};

/// Uses and lifetime of the printed tokens. That for coordinators gives away the keys of the fleet, so it covers only a cluster of three.
const HOSTS: (&str, &str) = ("100", "24h");
const COORDINATORS: (&str, &str) = ("2", "1h");

#[derive(Debug, Args)]
pub(crate) struct Init {
    /// Name of the fleet; a single host keeps `standalone` [default: netguard]
    #[arg(long, value_name = "NAME")]
    cluster: Option<String>,
    /// Enforce automatic decisions. Without this option, a new fleet only shows them
    #[arg(long)]
    enforce: bool,
    /// Print a sign-in link for this person; a new person becomes an owner [default: admin, until somebody has an account]
    #[arg(long, value_name = "NAME")]
    sign_in: Option<String>,
    /// Configuration file of a single host that does not run now [default: /etc/netguard/standalone.yaml]
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    #[command(flatten)]
    options: SetupOptions,
}

impl Init {
    pub(crate) async fn run(self) -> anyhow::Result<()> {
        let mut setup =
            Setup::begin(Host::find(&self.options.place, self.config.as_deref())?, &self.options)?;
        self.check(&setup.host)?;
        let addresses = setup.choose_addresses(address::of_this_host()).await?;
        setup.prepare(Role::Sensor).await?;
        let data_dir = setup.host.directory(Role::Coordinator)?;
        if setup.host.identity(Role::Coordinator)?.is_none() {
            set_unfinished_aside(&data_dir)?;
            create_cluster(self.cluster.as_deref().unwrap_or("netguard"), &data_dir, addresses.clone())?;
        }
        setup.start_coordinator(Node::load(&data_dir)?.first).await?;

        let admin = setup.host.admin().await?;
        let mut enforces = admin.json(&["status"]).await?["mode"] == "enforce";
        if self.enforce && !enforces {
            admin.run(&["policy", "apply", "--mode", "enforce"]).await?;
            (enforces, setup.has_changed) = (true, true);
        }
        let mut text = String::from(if enforces {
            " Decisions are enforced."
        } else {
            " Decisions are only shown until you run `sudo netguard init --enforce`."
        });
        let [agents, peers] = addresses;
        let mut report = json!({ "address": agents, "enforces": enforces, "sign_in": null });
        if setup.host.check(Role::Console).await.is_ok() {
            let console = setup.host.console()?;
            let url = address::console_url(&console, &agents)?;
            let link = admin.sign_in_link(&url, self.sign_in.as_deref()).await?;
            text += &match &link {
                Some(link) => format!("\n\nThis link signs you in to the web console once:\n  {link}"),
                None => format!("\n\nThe web console is at {url}; --sign-in NAME prints a link to it."),
            };
            if console.listen.ip().is_loopback() && console.public_url.is_none() {
                let (listen, host) = (console.listen, agents.host());
                text +=
                    &format!("\nFrom another machine, first run `ssh -L {}:{listen} {host}`.", listen.port());
            }
            report["sign_in"] = json!(link);
        }
        for (role, (uses, ttl), option, needs) in [
            ("host", HOSTS, "", format!("They connect to {agents}")),
            (
                "coordinator",
                COORDINATORS,
                " --coordinator",
                format!("They also connect to {peers}, and get the keys of the fleet"),
            ),
        ] {
            let token = admin.run(&["token", "create", "--role", role, "--uses", uses, "--ttl", ttl]).await?;
            // An argument would show the token with the fleet's keys in sudo's log and in the list of processes.
            let rest =
                if option.is_empty() { " " } else { "\nPaste this token when it prompts for one:\n  " };
            text += &format!(
                "\n\nThis adds up to {uses} {role}s within {ttl}. {needs}:\n  sudo netguard join{option}{rest}{token}"
            );
            report[format!("{role}_token")] = json!(token);
        }
        setup.finish(&text, report).await
    }

    /// Errors: the options contradict what this host is already.
    fn check(&self, host: &Host) -> anyhow::Result<()> {
        anyhow::ensure!(
            self.config.is_none() || host.single.is_some(),
            "--config is for a single host that has run before, but its data was not found: name it with --data-dir"
        );
        if let Some(coordinator) = host.identity(Role::Coordinator)? {
            let present = coordinator.spiffe.cluster;
            anyhow::ensure!(
                self.cluster.as_ref().is_none_or(|named| *named == present),
                "this host has the cluster {present}, whose name is in all its certificates: leave out --cluster"
            );
        } else if let Some(agent) = host.identity(Role::Sensor)?.or(host.identity(Role::Responder)?) {
            return Err(host.belongs_to(&agent.spiffe.cluster));
        } else {
            anyhow::ensure!(
                self.cluster.as_deref() != Some(single_host::CLUSTER),
                "that name is reserved for single hosts: choose another --cluster"
            );
        }
        Ok(())
    }
}

/// Moves away the keys of an interrupted attempt. Those of a coordinator that has ever run stay, and are refused later.
fn set_unfinished_aside(data_dir: &Path) -> anyhow::Result<()> {
    for left in ["ca", "identity"].map(|name| data_dir.join(name)) {
        if left.exists() && !data_dir.join("raft").exists() {
            let aside = left.with_extension(format!("unfinished-{}", uuid::Uuid::new_v4().simple()));
            fs::rename(&left, aside).with_context(|| format!("cannot move {}", left.display()))?;
        }
    }
    Ok(())
}
