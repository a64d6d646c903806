//! `netguard restore`: recovers the coordinator of a backup, and then sets the host up as `init` does.

mod summary;

use super::{
    Init, address,
    diagnosis::Scope,
    entering::Caller,
    host::Host,
    question::is_agreed,
    recover::{address_options, replace_coordinator, run_recovery},
    secret_file::store_secret,
    settings_file,
    setup::Setup,
    state::State,
};
use crate::sources::DATA_DIR;
use anyhow::Context as _;
use clap::Args;
use netguard_cluster::{
    backup,
    node::{HostPort, Node},
    recover::RESTORED_CHANNELS_FILE,
};
use netguard_coordinator::{backups::read_channels, single_host};
use netguard_core::{identity::Role, policy::Mode};
use netguard_daemon::{config::layers::entries, remark, say};
use std::{ffi::OsString, fs, path::PathBuf};

#[derive(Debug, Args)]
pub(crate) struct Restore {
    /// A file of `netguard backup`, or from `backups` in a coordinator's data directory
    backup: PathBuf,
    /// Only show the date of the backup, and the hosts and users that it trusts
    #[arg(long)]
    dry_run: bool,
    /// Replace the present data without a question, and accept an --address that leads here through NAT
    #[arg(short, long)]
    yes: bool,
    #[command(flatten)]
    init: Init,
}

impl Restore {
    pub(crate) async fn run(self) -> anyhow::Result<()> {
        let host = Host::find(&self.init.options.place, None)?;
        let content = backup::inspect(&self.backup)
            .with_context(|| format!("{} cannot be used", self.backup.display()))?;
        let summary = summary::describe(&content.ledger, &host).await;
        if self.dry_run {
            say!(
                "{summary}
Nothing was changed."
            );
            return Ok(());
        }
        remark!("{summary}");
        let host = Host::settled(&self.init.options.place, None, Caller::Command).await?;
        let former = content.addresses;
        let has_data = host.has(Role::Coordinator)?;
        let was_single = content.ledger.cluster() == single_host::CLUSTER
            && former.iter().all(|address| address.starts_with("127."));
        let is_single = was_single && (!has_data || host.is_alone());
        self.check_address(&former)?;
        let diagnosis = host.diagnose(Scope::Local).await?;
        anyhow::ensure!(!matches!(diagnosis.state, State::Copied { .. }), host.advice(&diagnosis.state));
        if let Some(member) = host.fleet_identity().filter(|_| is_single && !host.is_alone()) {
            return Err(host.belongs_to(&member.spiffe.cluster));
        }
        if diagnosis.state != State::New {
            anyhow::ensure!(
                is_single
                    || host.fleet_identity().is_none_or(|own| own.ca_pem.contains(content.ca_pem.trim())),
                "the backup is of another fleet, or from before a `ca rotate`, and nothing was changed: `netguard leave --force` moves the present data aside"
            );
            check_others_are_stopped(&host).await?;
            anyhow::ensure!(
                self.yes || is_agreed("Move the present data aside, and restore this backup?")?,
                "nothing was changed: --yes restores this backup in place of the present data"
            );
        }
        if is_single {
            return self.restore_single_host(host, content.ledger.policy().mode).await;
        }
        let mut setup = Setup::begin(host, &self.init.options)?;
        let own = former.iter().filter_map(|address| address.parse().ok()).find(address::is_own);
        let guess = own.or_else(address::guess);
        let addresses = if setup.host.is_coordinator() {
            setup.next_addresses(guess)?
        } else {
            setup.choose_addresses(guess).await?
        };
        replace_coordinator(&setup.host, &self.arguments(&addresses)).await?;
        setup.host.accept_as_same(&diagnosis).await?;
        setup.adopt_addresses(&addresses).await?;
        if !has_data {
            setup.point_to(&setup.host.admin().await?.server).await?;
        }
        drop(setup);
        let [agents, _] = addresses;
        if !former.contains(&agents.to_string()) && !was_single {
            remark!(
                "The hosts do not know this address. Run this on each of them:\n  sudo netguard join --server {agents}"
            );
        }
        self.init.run().await?;
        remark!(
            "The backup is restored. A host that joined after it needs a new token: `netguard token create`."
        );
        if former.len() > 1 {
            remark!(
                "\nThe fleet had {} coordinators, and has only this one now. To replace the others, see docs/recovery.md.",
                former.len()
            );
        }
        Ok(())
    }

    /// Errors: the hosts would be sent to an address that may not lead here.
    fn check_address(&self, former: &[String]) -> anyhow::Result<()> {
        let Some(named) = &self.init.options.address else { return Ok(()) };
        let is_former = former
            .iter()
            .filter_map(|known| known.parse::<HostPort>().ok())
            .any(|known| known.host() == named.host());
        anyhow::ensure!(
            self.yes || is_former || address::is_own(named),
            "{} is no address of this machine, nor of a coordinator in the backup, and nothing was changed. If it leads here through NAT, add --yes",
            named.host()
        );
        Ok(())
    }

    async fn restore_single_host(self, mut host: Host, mode: Mode) -> anyhow::Result<()> {
        let place = &self.init.options.place;
        let addresses = ["127.0.0.1:7443".parse()?, "127.0.0.1:7444".parse()?];
        if host.is_alone() {
            let own = Node::load(&host.directory(Role::Coordinator)?)
                .map(|node| [node.advertise_agents, node.advertise_peers]);
            replace_coordinator(&host, &self.arguments(&own.unwrap_or(addresses))).await?;
            host.forget_owner();
        } else {
            run_recovery(
                &place
                    .data_dir
                    .clone()
                    .or(host.record.sources.load()?.data_dir)
                    .unwrap_or_else(|| DATA_DIR.into())
                    .join("coordinator"),
                &self.arguments(&addresses),
            )?;
            host = Host::find(place, None)?;
        }
        anyhow::ensure!(host.is_alone(), "the settings name another data directory: give it with --data-dir");
        let mut setup = Setup::begin(host, &self.init.options)?;
        setup.restore_channels().await?;
        setup.enable();
        setup.start(Role::Sensor).await?;
        // The lost host may have had its mode from its settings, which are not in the backup.
        if mode == Mode::Enforce || self.init.enforce {
            setup.host.admin().await?.run(&["policy", "apply", "--mode", "enforce"]).await?;
        }
        setup.host.service(Role::Sensor).remark_background();
        say!("This host is protected again, with the decisions and alert channels of the backup.");
        Ok(())
    }

    /// Returns the options of `netguard coordinator recover`.
    fn arguments(&self, addresses: &[HostPort; 2]) -> Vec<OsString> {
        [vec!["--from".into(), self.backup.clone().into()], address_options(addresses)].concat()
    }
}

/// Errors: another coordinator runs, and would go on beside the restored one.
async fn check_others_are_stopped(host: &Host) -> anyhow::Result<()> {
    let others = if host.has(Role::Coordinator)? { host.other_coordinators() } else { host.coordinators() };
    if let Ok((other, _)) = address::reach(&others).await {
        anyhow::bail!(
            "the coordinator at {other} still runs, and nothing was changed: run `netguard stop` on the other coordinators first"
        );
    }
    Ok(())
}

impl Setup<'_> {
    /// Gives this host the alert channels of a recovery that it lacks. Their files go to `secrets`, wherever they were.
    pub(super) async fn restore_channels(&mut self) -> anyhow::Result<()> {
        let stored = self.host.directory(Role::Coordinator)?.join(RESTORED_CHANNELS_FILE);
        if !stored.exists() {
            return Ok(());
        }
        let channels = read_channels(&stored)?;
        let present = self.host.relay()?;
        let mut known = present.removed_channels;
        known.extend(present.alerts.iter().map(|channel| channel.name().to_owned()));
        let mut missing = entries(serde_json::from_str(&channels.alerts)?);
        missing.retain(|channel| {
            let name = channel.get("name").unwrap_or(&channel["to"]).as_str().unwrap_or_default();
            !known.contains(&name.to_lowercase())
        });
        // The channels of a single relay are an earlier state of this host's own.
        if !missing.is_empty() && (channels.is_shared || present.alerts.is_empty()) {
            let settings = self.host.file_with(Role::Relay, "alerts");
            let copies =
                (1..=u32::MAX).map(|number| settings.with_file_name(format!("secrets/restored-{number}")));
            let paths = missing.iter_mut().flat_map(netguard_relay::backup::paths_in);
            for (path, copy) in paths.zip(copies.filter(|copy| !copy.exists())) {
                match channels.files.get(path) {
                    Some(content) => store_secret(&copy, content)?,
                    None => remark!("The backup lacks {path:?}: copy it to {}.", copy.display()),
                }
                *path = copy.display().to_string();
            }
            let alerts = [entries(settings_file::get(&settings, "alerts")?), missing].concat();
            self.set_in(&settings, Role::Relay, "alerts", alerts.into()).await?;
            remark!("The alert channels are restored to {}.", settings.display());
        }
        Ok(fs::remove_file(stored)?)
    }
}
