//! `netguard init`: makes this host the first of a fleet.

use super::{
    address,
    diagnosis::Scope,
    entering::Caller,
    host::Host,
    setup::{Setup, SetupOptions},
};
use anyhow::Context as _;
use clap::Args;
use netguard_cluster::setup::create_cluster;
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
    pub(super) enforce: bool,
    /// Print a sign-in link for this person; a new person becomes an owner [default: admin, until somebody has an account]
    #[arg(long, value_name = "NAME")]
    sign_in: Option<String>,
    /// Configuration file of a single host that does not run now [default: /etc/netguard/netguard.yaml]
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Never block this address or network, such as your own; can be given several times
    #[arg(long, value_name = "ADDRESS")]
    allow: Vec<netguard_core::net::Prefix>,
    /// Print new lines that add hosts and coordinators [default: only the first time]
    #[arg(long)]
    tokens: bool,
    #[command(flatten)]
    pub(super) options: SetupOptions,
}

impl Init {
    pub(crate) async fn run(self) -> anyhow::Result<()> {
        let mut setup = Setup::begin(
            Host::settled(&self.options.place, self.config.as_deref(), Caller::Command).await?,
            &self.options,
        )?;
        self.check(&setup.host).await?;
        // Only --address moves a coordinator.
        let guess = address::guess().filter(|_| !setup.host.is_coordinator());
        let addresses = setup.choose_addresses(guess).await?;
        setup.prepare(Role::Sensor).await?;
        let data_dir = setup.host.directory(Role::Coordinator)?;
        if !setup.host.has(Role::Coordinator)? {
            set_unfinished_aside(&data_dir)?;
            create_cluster(self.cluster.as_deref().unwrap_or("netguard"), &data_dir, addresses.clone())?;
        }
        setup.restore_channels().await?;
        setup.start_coordinator().await?;

        let admin = setup.host.admin().await?;
        let mut enforces = admin.json(&["status"]).await?["mode"] == "enforce";
        let allowed = self.allow(&admin, &mut setup).await?;
        let mut notes = String::new();
        if self.enforce && !enforces {
            let applied = admin.json(&["policy", "apply", "--mode", "enforce"]).await?;
            notes.extend(
                applied["notes"]
                    .as_array()
                    .into_iter()
                    .flatten()
                    .filter_map(|note| note.as_str())
                    .flat_map(|note| ["\n  ", note]),
            );
            (enforces, setup.has_changed) = (true, true);
        }
        let mut text = String::from(if enforces {
            " Decisions are enforced."
        } else {
            " Decisions are only shown until you run `sudo netguard enforce`."
        });
        text += &(notes + allowed.as_str());
        let [agents, peers] = addresses;
        let mut report = json!({ "address": agents, "enforces": enforces, "sign_in": null, "host_token": null, "coordinator_token": null });
        if setup.host.check(Role::Console).await.is_ok() {
            let console = setup.host.console()?;
            let url = address::console_url(&console, &agents)?;
            let link = admin.sign_in_link(&url, self.sign_in.as_deref()).await?;
            text += &match &link {
                Some(link) => format!("\n\nThis link signs you in to the web console once:\n  {link}"),
                None => format!(
                    "\n\nThe web console is at {url}. `sudo netguard sign-in NAME` prints a link that signs you in."
                ),
            };
            if console.listen.ip().is_loopback() && console.public_url.is_none() {
                let (listen, host) = (console.listen, agents.host());
                text +=
                    &format!("\nFrom another machine, first run `ssh -L {}:{listen} {host}`.", listen.port());
            }
            report["sign_in"] = json!(link);
        }
        let listed = admin.json(&["token", "list"]).await?;
        if !self.tokens
            && listed["tokens"].as_array().into_iter().flatten().any(|token| token["role"] == "coordinator")
        {
            return setup.finish(&(text + "\n\n`sudo netguard init --tokens` prints new lines that add hosts and coordinators."), report).await;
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
            // An argument would show the token in sudo's log and in the list of processes.
            text += &format!(
                "\n\nThis adds up to {uses} {role}s within {ttl}. {needs}:\n  sudo netguard join{option}\nPaste this token when it prompts for one:\n  {token}"
            );
            report[format!("{role}_token")] = json!(token);
        }
        setup.finish(&text, report).await
    }

    /// Adds the addresses of `--allow` to the allowlist. Returns the offer to do that for the address of the user, if it can be blocked.
    async fn allow(&self, admin: &crate::admin::Admin, setup: &mut Setup<'_>) -> anyhow::Result<String> {
        let listed = admin.json(&["allowlist", "list"]).await?;
        let entries = listed["entries"]
            .as_array()
            .into_iter()
            .flatten()
            .filter(|it| it["never_block"] == false && it["expires_at_us"] == 0);
        let known: Vec<netguard_core::net::Prefix> =
            entries.filter_map(|entry| entry["prefix"].as_str()?.parse().ok()).collect();
        for prefix in self.allow.iter().filter(|prefix| !known.contains(prefix)) {
            admin.run(&["allowlist", "add", &prefix.to_string(), "--reason", "an admin"]).await?;
            setup.has_changed = true;
        }
        let own = super::processes::ssh_client().filter(|own| {
            !own.is_loopback() && !known.iter().chain(&self.allow).any(|prefix| prefix.contains(*own))
        });
        let offer = |own| {
            format!(
                "\n\nYou are logged in from {own}. This keeps that address from being blocked:\n  sudo netguard init --allow {own}"
            )
        };
        Ok(own.map(offer).unwrap_or_default())
    }

    /// Errors: the options contradict what this host is already.
    async fn check(&self, host: &Host) -> anyhow::Result<()> {
        let state = host.diagnose(Scope::Local).await?.state;
        anyhow::ensure!(!state.may_be_copy() && !state.has_unfit_coordinator(), host.advice(&state));
        anyhow::ensure!(
            self.config.is_none() || !host.roles()?.is_empty(),
            "--config is for a single host that has run before, but its data was not found: name it with --data-dir"
        );
        if let Some(coordinator) = host.identity(Role::Coordinator)? {
            let present = coordinator.spiffe.cluster;
            anyhow::ensure!(
                self.cluster.as_ref().is_none_or(|named| *named == present),
                "this host has the cluster {present}, whose name is in all its certificates: leave out --cluster"
            );
        } else if let Some(agent) = host.fleet_identity() {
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
