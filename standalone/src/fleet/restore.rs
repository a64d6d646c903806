//! `netguard restore`: recovers the coordinator of a backup, and then sets the host up as `init` does.

use super::{Init, address, host::Host, settings_file, setup::Setup};
use crate::options::DATA_DIR;
use anyhow::Context as _;
use clap::Args;
use netguard_cluster::{backup, node::HostPort, recover::RESTORED_CHANNELS_FILE};
use netguard_coordinator::{backups::read_channels, single_host};
use netguard_core::{identity::Role, policy::Mode};
use netguard_daemon::{ownership, remark, replace, say};
use serde_json::Value;
use std::{
    fs,
    os::unix::fs::{MetadataExt as _, chown},
    path::{Path, PathBuf},
    process::Command,
};

#[derive(Debug, Args)]
pub(crate) struct Restore {
    /// A file of `netguard-admin snapshot save`, or from `backups` in a coordinator's data directory
    backup: PathBuf,
    #[command(flatten)]
    init: Init,
}

impl Restore {
    pub(crate) async fn run(self) -> anyhow::Result<()> {
        let host = Host::find(&self.init.options.place, None)?;
        let (cluster, former, mode) = backup::inspect(&self.backup)
            .with_context(|| format!("{} cannot be used", self.backup.display()))?;
        anyhow::ensure!(
            host.identity(Role::Coordinator)?.is_none(),
            "this host has a coordinator, and nothing was changed: `netguard init` completes an earlier restore, and `netguard leave --force` gives up its present data, except for the backups"
        );
        if cluster == single_host::CLUSTER && former.iter().all(|address| address.starts_with("127.")) {
            return self.restore_single_host(mode).await;
        }
        let mut setup = Setup::begin(host, &self.init.options)?;
        let own = former.iter().filter_map(|address| address.parse().ok()).find(address::is_own);
        let addresses = setup.choose_addresses(own.or_else(address::guess)).await?;
        self.recover(&setup.host.directory(Role::Coordinator)?, &addresses)?;
        drop(setup);
        let [agents, _] = addresses;
        if !former.contains(&agents.to_string()) {
            remark!(
                "The hosts do not know this address. Run this on each of them:\n  sudo netguard join --server {agents}"
            );
        }
        self.init.run().await?;
        if former.len() > 1 {
            remark!(
                "\nThe fleet had {} coordinators, and has only this one now. To replace the others, see docs/recovery.md.",
                former.len()
            );
        }
        Ok(())
    }

    async fn restore_single_host(self, mode: Mode) -> anyhow::Result<()> {
        let place = &self.init.options.place;
        let data_dir = place.data_dir.clone().unwrap_or_else(|| DATA_DIR.into());
        self.recover(&data_dir.join("coordinator"), &["127.0.0.1:7443".parse()?, "127.0.0.1:7444".parse()?])?;
        let mut host = Host::find(place, None)?;
        host.single
            .as_mut()
            .context("the settings name another data directory: give it with --data-dir")?
            .name_places()?;
        let mut setup = Setup::begin(host, &self.init.options)?;
        setup.restore_channels().await?;
        setup.start(Role::Sensor).await?;
        // The lost host may have had its mode from its settings, which are not in the backup.
        if mode == Mode::Enforce || self.init.enforce {
            setup.host.admin().await?.run(&["policy", "apply", "--mode", "enforce"]).await?;
        }
        say!("This host is protected again, with the decisions and alert channels of the backup.");
        Ok(())
    }

    /// Runs the coordinator's own command, which gives up the rights that it does not need.
    fn recover(&self, data_dir: &Path, [agents, peers]: &[HostPort; 2]) -> anyhow::Result<()> {
        let mut command = Command::new(std::env::current_exe()?);
        command.args(["coordinator", "recover", "--from"]).arg(&self.backup).arg("--data-dir").arg(data_dir);
        let output = command
            .arg(format!("--advertise-agents={agents}"))
            .arg(format!("--advertise-peers={peers}"))
            .output()?;
        anyhow::ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr).trim());
        Ok(())
    }
}

impl Setup<'_> {
    /// Gives the relay the alert channels of a recovery, unless it has some. Their files go to `secrets`, wherever they were.
    pub(super) async fn restore_channels(&mut self) -> anyhow::Result<()> {
        let (stored, settings) = (
            self.host.directory(Role::Coordinator)?.join(RESTORED_CHANNELS_FILE),
            self.host.settings_file(Role::Relay),
        );
        if !stored.exists() {
            return Ok(());
        }
        let present = settings_file::get(&settings, "alerts")?;
        if present.is_null() || present.as_array().is_some_and(Vec::is_empty) {
            let (channels, secrets) = (read_channels(&stored)?, settings.with_file_name("secrets"));
            let mut alerts: Value = serde_json::from_str(&channels.alerts)?;
            for (number, path) in (1..).zip(netguard_relay::backup::paths_in(&mut alerts)) {
                let copy = secrets.join(format!("restored-{number}"));
                match channels.files.get(path) {
                    Some(content) => store_secret(&copy, content)?,
                    None => remark!("The backup lacks {path:?}: copy it to {}.", copy.display()),
                }
                *path = copy.display().to_string();
            }
            self.set(Role::Relay, "alerts", alerts).await?;
            remark!("The alert channels are restored to {}.", settings.display());
        }
        Ok(fs::remove_file(stored)?)
    }
}

/// Writes a file for the group of its directory.
pub(super) fn store_secret(file: &Path, content: &[u8]) -> anyhow::Result<()> {
    let directory = file.parent().unwrap_or(file);
    ownership::create_private_dir(directory)?;
    replace::file(file, content, 0o640).with_context(|| file.display().to_string())?;
    Ok(chown(file, None, Some(fs::metadata(directory)?.gid()))?)
}
