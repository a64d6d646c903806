//! `netguard status`: shows the roles of this host, and on a coordinator the fleet.

use super::{
    diagnosis::{Diagnosis, Scope},
    format::Format,
    host::{Host, Place},
    state::State,
};
use clap::Args;
use netguard_core::{
    escape::{into_one_line, one_line},
    identity::Role,
};
use netguard_daemon::{remark, say};
use serde_json::json;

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
        let Diagnosis { state, answers } = host.diagnose(Scope::Fleet(&[])).await?;
        let (roles, advice) = (host.roles()?, host.advice(&state));
        let (mut report, mut table, mut failing) = (json!(advice), String::new(), None);
        report["state"] = json!(state.name());
        report["alone"] = json!(host.is_alone());
        if state == State::New {
            if self.output == Format::Json {
                say!("{report:#}");
            }
            return Err(advice.into());
        }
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
        // What a coordinator that takes no part says of the fleet would mislead.
        let takes_part = host.service(Role::Coordinator).pid().is_some()
            && !host.is_joining()
            && !state.has_unfit_coordinator();
        if roles.contains(&Role::Coordinator) && takes_part {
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
        } else if !roles.contains(&Role::Coordinator) {
            let unprotected = super::services::unprotected(&host);
            let reported = answers.reported.filter(|_| failing.is_none()).map(|reported| reported.problems);
            if reported.is_none() {
                table.push_str("  - The problems that this host has reported are unknown here: see `netguard status` on a coordinator.\n");
            }
            let is_known = reported.is_some() && problems.is_empty() && state.is_healthy();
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
            Format::Table => say!("{}", table.trim_end()),
            Format::Json => say!("{report:#}"),
        }
        anyhow::ensure!(state.is_healthy(), advice);
        if let Some(role) = failing {
            let why = report["roles"][role.name()].as_str().unwrap_or_default();
            anyhow::bail!("the {role} of this host does not work: {why}");
        }
        anyhow::ensure!(problems.is_empty(), problems.join("\n"));
        Ok(())
    }
}
