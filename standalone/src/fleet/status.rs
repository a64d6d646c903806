//! `netguard status`: shows the roles of this host, and on a coordinator the fleet.

use super::host::{Host, Place};
use clap::{Args, ValueEnum};
use netguard_cluster::node::Node;
use netguard_core::identity::Role;
use netguard_daemon::{remark, say, terminal::for_reader};
use serde_json::json;

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum Format {
    Table,
    Json,
}

#[derive(Debug, Args)]
pub(crate) struct Status {
    #[command(flatten)]
    pub(crate) place: Place,
    /// Output format
    #[arg(short, long, value_enum, default_value = "table")]
    output: Format,
}

impl Status {
    /// Errors: a role of this host does not do its work.
    pub(crate) async fn run(self) -> anyhow::Result<()> {
        let host = Host::find(&self.place, None)?;
        let roles = host.require_roles()?;
        let (mut report, mut table, mut failing) = (json!({}), String::new(), None);
        let mut changed = Vec::new();
        for &role in &roles {
            let enforces = if role == Role::Responder { host.check_enforcement() } else { Ok(()) };
            let checked = enforces.and(host.check(role).await);
            let file = host.settings_file(role);
            if host.service(role).pid().is_some_and(|pid| super::processes::is_older_than(pid, &file))
                && !changed.contains(&file)
            {
                changed.push(file);
            }
            let state = match checked {
                Ok(()) => "working".to_owned(),
                Err(why) => {
                    failing.get_or_insert(role);
                    format!("{why:#}")
                }
            };
            table.push_str(&format!("{:<12} {state}\n", role.name()));
            report["roles"][role.name()] = state.into();
        }
        table.extend(
            changed
                .iter()
                .map(|file| format!("{} has changed, and needs a restart of its program\n", file.display())),
        );
        report["pending_restart"] = json!(changed);
        if roles.contains(&Role::Coordinator) {
            table.extend(foreign_address(&host));
            let admin = host.admin().await?;
            let queried = match self.output {
                Format::Table => {
                    admin.run(&["status"]).await.map(|fleet| table.push_str(&format!("\n{fleet}")))
                }
                Format::Json => admin.json(&["status"]).await.map(|fleet| report["fleet"] = fleet),
            };
            queried.unwrap_or_else(|error| {
                remark!("{error:#}\n`netguard admin status` also tries the other coordinators")
            });
        } else {
            let unprotected = super::services::unprotected(&host);
            table.extend(unprotected.iter().map(|line| format!("  ! {line}\n")));
            report["unprotected"] = json!(unprotected);
        }
        match self.output {
            Format::Table => say!("{}", for_reader(table.trim_end())),
            Format::Json => say!("{report:#}"),
        }
        if let Some(role) = failing {
            if role != Role::Coordinator && host.service(role).pid().is_some() {
                host.check_enforcement()?;
                check_membership(&host).await?;
            }
            let is_stopped = host.service(role).pid().is_none() && !host.is_alone();
            let remedy = if is_stopped { ": `netguard join` starts it" } else { "" };
            anyhow::bail!(
                "the {role} of this host does not work{remedy}. {}",
                host.service(role).end_of_log()
            );
        }
        let is_protected = roles.contains(&Role::Sensor) && roles.contains(&Role::Responder);
        anyhow::ensure!(is_protected, "this host lacks a sensor or a responder: `netguard join` adds them");
        Ok(())
    }
}

/// Describes the coordinator's address if this machine does not have it, which is right only behind NAT.
fn foreign_address(host: &Host) -> Option<String> {
    let config = host.coordinator().ok()?;
    let address = config.advertise.agents.unwrap_or(Node::load(&config.data_dir).ok()?.advertise_agents);
    let remedy = "if it has changed, run `netguard join --address NEW`";
    (!super::address::is_own(&address))
        .then(|| format!("hosts connect to {address}, which is no address of this machine: {remedy}\n"))
}

/// Errors: the fleet cannot be reached, or refuses this host; with the remedy.
async fn check_membership(host: &Host) -> anyhow::Result<()> {
    let Some(identity) = host.identity(Role::Responder)?.filter(|_| host.single.is_none()) else {
        return Ok(());
    };
    let servers = host.endpoints()?.addresses();
    let Ok((server, _)) = super::address::reach(&servers).await else {
        anyhow::bail!(
            "no coordinator answers at {}: if they have moved, run `netguard join --server NEW`",
            servers.join(", ")
        );
    };
    anyhow::ensure!(
        netguard_client::enrolment::is_accepted(&identity, server).await?,
        "the fleet no longer knows this host: run `netguard join TOKEN` with a new token, or `netguard leave`"
    );
    Ok(())
}
