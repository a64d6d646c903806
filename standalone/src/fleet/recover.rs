//! `netguard recover`: rebuilds a fleet from the data of this coordinator, and then sets the host up as `init` does.

use super::{
    Init, address, aside,
    diagnosis::Scope,
    entering::Caller,
    host::Host,
    setup::Setup,
    state::{Damaged, State},
};
use clap::Args;
use netguard_cluster::node::HostPort;
use netguard_core::identity::Role;
use netguard_daemon::{remark, say};
use std::{
    ffi::OsString,
    fs,
    path::{Path, PathBuf},
    process::Command,
};

#[derive(Debug, Args)]
pub(crate) struct Recover {
    #[command(flatten)]
    init: Init,
}

impl Recover {
    pub(crate) async fn run(self) -> anyhow::Result<()> {
        let host = Host::settled(&self.init.options.place, None, Caller::Command).await?;
        anyhow::ensure!(
            host.has(Role::Coordinator)?,
            "this host is no coordinator: run this on one, or restore a backup with `netguard restore FILE`"
        );
        let state = host.diagnose(Scope::Fleet(&[])).await?.state;
        let is_damaged = matches!(state, State::Damaged { part: Damaged::Node, .. });
        // A second cluster would begin beside the one that works.
        anyhow::ensure!(
            is_damaged || !(state.has_unfit_coordinator() || state.may_be_copy()),
            host.advice(&state)
        );
        let is_only_one = host.other_coordinators().is_empty();
        anyhow::ensure!(is_damaged || !is_only_one, "this is the only coordinator, and needs no recovery");
        // The only coordinator is a majority, which otherwise shows that no recovery is needed.
        let mut arguments = Vec::from_iter(is_only_one.then(|| "--force".into()));
        let mut setup = Setup::begin(host, &self.init.options)?;
        if setup.host.is_alone() {
            replace_coordinator(&setup.host, &arguments).await?;
            setup.start(Role::Sensor).await?;
            setup.host.service(Role::Sensor).remark_background();
            say!("This host is protected again, and has lost nothing.");
            return Ok(());
        }
        let addresses = setup
            .next_addresses(setup.host.noted_address().filter(address::is_own).or_else(address::guess))?;
        arguments.extend(address_options(&addresses));
        replace_coordinator(&setup.host, &arguments).await?;
        setup.adopt_addresses(&addresses).await?;
        drop(setup);
        self.init.run().await?;
        if !is_only_one {
            remark!(
                "\nThe fleet has only this coordinator now. For each other one, run `netguard hosts replace NAME`."
            );
        }
        Ok(())
    }
}

pub(super) fn address_options([agents, peers]: &[HostPort; 2]) -> Vec<OsString> {
    vec![format!("--advertise-agents={agents}").into(), format!("--advertise-peers={peers}").into()]
}

/// Recovers the coordinator of a host. One that ran is started again after a failure.
pub(super) async fn replace_coordinator(host: &Host, arguments: &[OsString]) -> anyhow::Result<()> {
    let (service, directory) = (host.service(Role::Coordinator), host.directory(Role::Coordinator)?);
    let (had_data, was_running) = (host.has(Role::Coordinator)?, service.pid().is_some());
    service.stop().await?;
    let recovered = run_recovery(&directory, arguments);
    match recovered {
        Ok(()) if had_data => remark!("The former data is kept in {}.", newest_aside(&directory).display()),
        Err(_) if was_running => service.start().await?,
        _ => {}
    }
    recovered
}

/// Runs the coordinator's own command, which gives up the rights that it does not need.
pub(super) fn run_recovery(data_dir: &Path, arguments: &[OsString]) -> anyhow::Result<()> {
    let mut command = Command::new(std::env::current_exe()?);
    let output =
        command.args(["coordinator", "recover", "--data-dir"]).arg(data_dir).args(arguments).output()?;
    let remarks = String::from_utf8_lossy(&output.stderr);
    anyhow::ensure!(output.status.success(), "{}", remarks.trim());
    remarks.lines().for_each(|line| remark!("{line}"));
    Ok(())
}

fn newest_aside(data_dir: &Path) -> PathBuf {
    let entries = fs::read_dir(data_dir).into_iter().flatten().flatten();
    let aside = entries.filter(|entry| entry.file_name().to_string_lossy().starts_with(aside::PREFIX));
    let newest = aside.max_by_key(|entry| entry.metadata().and_then(|found| found.modified()).ok());
    newest.map_or_else(|| data_dir.to_owned(), |entry| entry.path())
}
