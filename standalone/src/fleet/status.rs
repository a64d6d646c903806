//! `netguard status`: shows the roles of this host, and on a coordinator the fleet.

use super::host::{Host, Place};
use clap::{Args, ValueEnum};
use netguard_core::{
    escape::{into_one_line, one_line},
    identity::Role,
};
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
    pub(super) output: Format,
    /// Whether a problem of a working role is a failure.
    #[arg(skip)]
    pub(super) is_check: bool,
}

impl Status {
    /// Errors: a role of this host does not do its work.
    pub(crate) async fn run(self) -> anyhow::Result<()> {
        let host = Host::find(&self.place, None)?;
        let roles = host.require_roles()?;
        let (mut report, mut table, mut failing) = (json!({ "alone": host.is_alone() }), String::new(), None);
        let mut problems = Vec::new();
        for &role in &roles {
            let enforces = if role == Role::Responder { host.check_enforcement() } else { Ok(()) };
            let checked = enforces.and(host.check(role).await);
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
        let restart = host.restart_command();
        for role in host.optional_roles()?.into_iter().filter(|role| !roles.contains(role)) {
            table.push_str(&format!("{:<12} not set up\n", role.name()));
            report["roles"][role.name()] = "not set up".into();
            problems.push(format!("the {role} of this host is not set up: run `netguard join`"));
        }
        let changed = host.changed_files().unwrap_or_else(|error| {
            problems.push(format!("the former settings stay in effect: {error:#}"));
            Vec::new()
        });
        table.extend(
            changed
                .iter()
                .map(|file| format!("{} has changed, and needs a restart: `{restart}`\n", file.display())),
        );
        report["pending_restart"] = json!(changed);
        if host.is_joining() {
            table.push_str("  ! this coordinator is not admitted yet: open TCP 7444 between the coordinators in both directions, and run `netguard join`\n");
        } else if roles.contains(&Role::Coordinator) {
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
            let reported = if failing.is_none() { reported_problems(&host).await } else { None };
            if reported.is_none() {
                table.push_str("  - The problems that this host has reported are unknown here: see `netguard status` on a coordinator.\n");
            }
            let is_known = reported.is_some() && problems.is_empty();
            let own = [unprotected.clone(), reported.unwrap_or_default()].concat();
            table.extend(own.iter().map(|line| format!("  ! {}\n", one_line(line))));
            if is_known && own.is_empty() {
                table.push_str(
                    "This host has no problems. For its fleet, run `netguard status` on a coordinator.\n",
                );
            }
            report["problems"] = json!(own);
            if !roles.contains(&Role::Relay) {
                table.extend(
                    host.describe_coordinator_settings()
                        .unwrap_or_default()
                        .map(|line| format!("  - {line}\n")),
                );
            }
            report["unprotected"] = json!(unprotected);
            problems.extend(own.into_iter().map(into_one_line).filter(|_| self.is_check));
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
            let service = host.service(role);
            anyhow::ensure!(
                service.pid().is_some(),
                "the {role} of this host does not work: `{restart}` starts it. {}",
                service.end_of_log()
            );
            anyhow::bail!(
                "the {role} of this host does not work: {}",
                report["roles"][role.name()].as_str().unwrap_or_default()
            );
        }
        let is_protected = roles.contains(&Role::Sensor) && roles.contains(&Role::Responder);
        anyhow::ensure!(is_protected, "this host lacks a sensor or a responder: `netguard join` adds them");
        anyhow::ensure!(problems.is_empty(), problems.join("\n"));
        Ok(())
    }
}

async fn reported_problems(host: &Host) -> Option<Vec<String>> {
    netguard_client::enrolment::own_problems(host.identity(Role::Responder).ok()??, host.endpoints().ok()?)
        .await
        .ok()
}

/// Describes the coordinator's address if this machine does not have it, which is right only behind NAT.
fn foreign_address(host: &Host) -> Option<String> {
    let address = host.own_address().ok()?;
    let remedy = "if it has changed, run `netguard join --address NEW`";
    (!super::address::is_own(&address))
        .then(|| format!("hosts connect to {address}, which is no address of this machine: {remedy}\n"))
}

/// Errors: the fleet cannot be reached, or refuses this host; with the remedy.
async fn check_membership(host: &Host) -> anyhow::Result<()> {
    let is_joining = [Role::Sensor, Role::Responder].into_iter().any(|role| host.has_former_identity(role));
    anyhow::ensure!(!is_joining, "this host has not finished joining its fleet: run `netguard join`");
    let Some(identity) = host.identity(Role::Responder)?.filter(|_| !host.is_alone()) else {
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
        "the fleet no longer knows this host: run `netguard join -` and paste a new token, or `netguard leave`"
    );
    Ok(())
}
