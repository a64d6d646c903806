//! Where the roles of this host have their settings and data, and what runs them.

use super::{
    health,
    service::{Service, has_units},
    settings_file,
    single::Single,
};
use crate::{admin::Admin, first_host::Invocation};
use anyhow::Context as _;
use clap::Args;
use netguard_client::{endpoints::Endpoints, known_coordinators, machine};
use netguard_cluster::{backup, node::DataDir, root_admin};
use netguard_console::config::ConsoleConfig;
use netguard_coordinator::config::Config;
use netguard_core::{
    alert::{ENFORCEMENT_STOPPED, Problem},
    identity::Role,
};
use netguard_daemon::{
    identity::{Identity, IdentityDir},
    ownership::check_only_root_writes,
    remark, say,
};
use netguard_relay::config::RelayConfig;
use netguard_responder::{config::ResponderConfig, emergency_stop::EmergencyStop};
use netguard_sensor::config::SensorConfig;
use std::{
    ffi::OsString,
    net::SocketAddr,
    path::{Path, PathBuf},
};

/// The roles of a host, in the order of their start.
pub(super) const ROLES: [Role; 6] =
    [Role::Coordinator, Role::Responder, Role::Sensor, Role::Relay, Role::Console, Role::Decoy];

pub(super) const IS_COPY: &str = "this machine has the identity of another one: run `netguard join TOKEN --name NAME`, with a token from \
    `netguard-admin token create`, or from `netguard-admin hosts replace` if the other one is gone";

#[derive(Debug, Args)]
pub(crate) struct Place {
    /// One directory for settings, data and logs; the programs then run without systemd [default: /etc/netguard and /var/lib/netguard]
    #[arg(long, alias = "dir", env = "NETGUARD_DATA_DIR", value_name = "DIR")]
    pub(crate) data_dir: Option<PathBuf>,
}

impl Place {
    /// Sends a request to the responder of this host.
    pub(crate) async fn send(self, request: netguard_responder::local::Request) -> anyhow::Result<()> {
        request.send(&Host::find(&self, None)?.directory(Role::Responder)?).await
    }

    /// Returns whether this is root on a host that enforces decisions.
    pub(crate) fn has_responder(&self) -> bool {
        Host::find(self, None)
            .and_then(|host| host.roles())
            .is_ok_and(|roles| roles.contains(&Role::Responder))
    }

    /// Returns the command line with which the responder runs `panic` or `resume` for this host. Settings that cannot be read must not
    /// prevent these commands, so the responder's defaults stand in for them.
    pub(crate) fn responder_command(&self, command: &str) -> Vec<OsString> {
        let host = Host::find(self, None).ok();
        let data_dir = host.as_ref().and_then(|host| host.directory(Role::Responder).ok());
        let data_dir = data_dir.or_else(|| Some(self.data_dir.as_ref()?.join(Role::Responder.name())));
        let run_dir = host.and_then(|host| host.responder().ok()).map(|config| config.run_dir);
        let options = [("--data-dir", data_dir), ("--run-dir", run_dir)];
        let options = options.into_iter().filter_map(|(name, path)| Some([name.into(), path?.into()]));
        ["netguard", command].map(OsString::from).into_iter().chain(options.flatten()).collect()
    }

    pub(crate) async fn stop(self) -> anyhow::Result<()> {
        let host = Host::find(&self, None)?;
        host.require_roles()?;
        host.stop().await?;
        let again = if host.is_alone() { "" } else { " `netguard join` starts it again." };
        say!("NetGuard is stopped on this host, and its blocks stay until they end.{again}");
        Ok(())
    }
}

#[derive(Debug)]
pub(super) struct Host {
    pub(super) settings_dir: PathBuf,
    pub(super) data_dir: PathBuf,
    /// `None` if each role is a program of its own.
    pub(super) single: Option<Single>,
    has_units: bool,
}

impl Host {
    /// Looks at this host, and changes nothing. `config` is the file of a single host that does not run.
    pub(super) fn find(place: &Place, config: Option<&Path>) -> anyhow::Result<Self> {
        anyhow::ensure!(rustix::process::geteuid().is_root(), "this command needs root: run it with sudo");
        place.data_dir.as_deref().map(check_only_root_writes).transpose()?;
        let named = place
            .data_dir
            .as_ref()
            .map(|path| path.canonicalize().or_else(|_| std::path::absolute(path)))
            .transpose()?;
        let mut host = Self {
            settings_dir: named.clone().unwrap_or_else(|| "/etc/netguard".into()),
            data_dir: named.clone().unwrap_or_else(|| "/var/lib/netguard".into()),
            single: Single::running(named.as_deref())?,
            has_units: named.is_none() && has_units(),
        };
        if host.single.is_none() && host.roles()?.is_empty() {
            host.single = Single::stopped(named.as_deref(), config)?;
        }
        Ok(host)
    }

    /// Returns whether this is a single host that no others can join.
    pub(super) fn is_alone(&self) -> bool {
        self.single.as_ref().is_some_and(|single| !single.options.is_in_fleet)
    }

    pub(super) fn settings_file(&self, role: Role) -> PathBuf {
        match &self.single {
            Some(single) => single.options.file.clone(),
            None => self.settings_dir.join(format!("{role}.yaml")),
        }
    }

    /// Returns the data directory of a role.
    pub(super) fn directory(&self, role: Role) -> anyhow::Result<PathBuf> {
        if let Some(single) = &self.single {
            return Ok(single.options.data_dir.join(role.name()));
        }
        let setting = settings_file::get(&self.settings_file(role), "data_dir")?;
        Ok(setting.as_str().map_or_else(|| self.data_dir.join(role.name()), PathBuf::from))
    }

    /// Returns the identity of a role, if it is enrolled.
    pub(super) fn identity(&self, role: Role) -> anyhow::Result<Option<Identity>> {
        let directory = self.directory(role)?;
        let stored = match (role, DataDir::at(&directory)) {
            (Role::Coordinator, node) if !node.node_file().exists() => return Ok(None),
            (Role::Coordinator, node) => IdentityDir::at(node.agents_identity()),
            _ => IdentityDir::at(directory.join("identity")),
        };
        Ok(stored.exists().then(|| stored.load()).transpose()?)
    }

    /// Returns the roles that are set up.
    pub(super) fn roles(&self) -> anyhow::Result<Vec<Role>> {
        let mut roles = Vec::new();
        for role in ROLES {
            let is_set_up = match &self.single {
                Some(single) if role == Role::Decoy => !single.options.decoy.decoys.is_empty(),
                Some(single) => role != Role::Relay || single.options.needs_relay(),
                None => self.settings_file(role).exists() && self.identity(role)?.is_some(),
            };
            roles.extend(is_set_up.then_some(role));
        }
        Ok(roles)
    }

    pub(super) fn require_roles(&self) -> anyhow::Result<Vec<Role>> {
        let roles = self.roles()?;
        anyhow::ensure!(
            !roles.is_empty(),
            "NetGuard is not set up in {}: run `netguard init` or `netguard join TOKEN`, or name its directory with --data-dir. A single host starts with `systemctl enable --now netguard`",
            self.data_dir.display()
        );
        Ok(roles)
    }

    /// Returns the refusal to take this host out of its fleet.
    pub(super) fn belongs_to(&self, cluster: &str) -> anyhow::Error {
        anyhow::anyhow!(
            "this host belongs to the fleet {cluster} already, and nothing was changed. To leave that, run `netguard leave`"
        )
    }

    pub(super) fn service(&self, role: Role) -> Service {
        match &self.single {
            Some(single) => single.service(),
            None if self.has_units => Service::Unit(format!("netguard-{role}")),
            None => {
                let mut invocation = Invocation::of(&[role.name(), "run"]);
                invocation.add("--config", &self.settings_file(role));
                Service::Process { invocation, log: self.data_dir.join(format!("{role}.log")) }
            }
        }
    }

    pub(super) async fn stop(&self) -> anyhow::Result<()> {
        for role in ROLES.into_iter().rev() {
            self.service(role).stop().await?;
        }
        Ok(())
    }

    pub(super) fn coordinator(&self) -> anyhow::Result<Config> {
        match &self.single {
            Some(single) => Ok(single.options.coordinator.clone()),
            None => settings_file::load(&self.settings_file(Role::Coordinator)),
        }
    }

    pub(super) fn console(&self) -> anyhow::Result<ConsoleConfig> {
        match &self.single {
            Some(single) => Ok(single.options.console.clone()),
            None => settings_file::load(&self.settings_file(Role::Console)),
        }
    }

    pub(super) fn relay(&self) -> anyhow::Result<RelayConfig> {
        match &self.single {
            Some(single) => Ok(single.options.relay.clone()),
            None => settings_file::load(&self.settings_file(Role::Relay)),
        }
    }

    pub(super) fn responder(&self) -> anyhow::Result<ResponderConfig> {
        match &self.single {
            Some(single) => Ok(single.options.responder.clone()),
            None => settings_file::load(&self.settings_file(Role::Responder)),
        }
    }

    pub(super) fn emergency_stop(&self) -> anyhow::Result<EmergencyStop> {
        Ok(EmergencyStop::new(self.responder()?.run_dir, self.directory(Role::Responder)?))
    }

    /// Returns the coordinators that the responder tries.
    pub(super) fn endpoints(&self) -> anyhow::Result<Endpoints> {
        let (mut configured, identity) =
            (self.responder()?.coordinators, self.directory(Role::Responder)?.join("identity"));
        known_coordinators::fill_in(&mut configured, &identity);
        Ok(Endpoints::new(Endpoints::new(configured)?.remembering(&identity).addresses())?)
    }

    /// Returns whether the identities were enrolled on another machine.
    pub(super) fn is_copy(&self) -> anyhow::Result<bool> {
        Ok(self.single.is_none()
            && self.identity(Role::Responder)?.is_some()
            && machine::is_copy(&self.directory(Role::Responder)?.join("identity")))
    }

    /// Errors: a person has to act before this host is protected, although its programs run.
    pub(super) fn check_enforcement(&self) -> anyhow::Result<()> {
        anyhow::ensure!(!self.emergency_stop()?.is_stopped(), Problem::describe(ENFORCEMENT_STOPPED));
        anyhow::ensure!(!self.is_copy()?, IS_COPY);
        Ok(())
    }

    /// Stops a role for good, and deletes its data except for backups. Its directory stays, since that has the right owner.
    pub(super) async fn remove(&self, role: Role) -> anyhow::Result<()> {
        self.service(role).disable().await?;
        let directory = self.directory(role)?;
        // A directory with another name was chosen by a person, and may have other files.
        let is_ours = |name: &std::ffi::OsStr| {
            directory.ends_with(role.name())
                || ["identity", "node.json", "ca", "raft", "raft.begun", "history", "channels"]
                    .iter()
                    .any(|own| name == *own)
        };
        for entry in std::fs::read_dir(&directory)
            .into_iter()
            .flatten()
            .flatten()
            .filter(|entry| is_ours(&entry.file_name()))
        {
            if backup::is_backup(&entry.path()) {
                remark!(
                    "The backups in {} are kept, and contain the keys of the fleet. Copy those that you need: new daily backups replace old ones.",
                    entry.path().display()
                );
                continue;
            }
            let remove =
                if entry.file_type()?.is_dir() { std::fs::remove_dir_all } else { std::fs::remove_file };
            remove(entry.path()).with_context(|| format!("cannot delete {}", entry.path().display()))?;
        }
        Ok(())
    }

    /// Returns root as an owner, on a coordinator.
    pub(super) async fn admin(&self) -> anyhow::Result<Admin> {
        let config = self.coordinator()?;
        Ok(Admin::new(config.listen.agents, root_admin::identity(&config.data_dir).await?))
    }

    /// Returns the listener of a role for health and metrics.
    pub(super) fn health_listener(&self, role: Role) -> anyhow::Result<SocketAddr> {
        let file = self.settings_file(role);
        Ok(match (role, &self.single) {
            (Role::Coordinator, _) => self.coordinator()?.listen.health,
            (Role::Console, _) => self.console()?.metrics,
            (Role::Sensor, Some(single)) => single.options.sensor.metrics,
            (Role::Sensor, None) => settings_file::load::<SensorConfig>(&file)?.metrics,
            (Role::Responder, Some(single)) => single.options.responder.metrics,
            (Role::Responder, None) => settings_file::load::<ResponderConfig>(&file)?.metrics,
            (Role::Decoy, Some(single)) => single.options.decoy.metrics,
            (Role::Decoy, None) => settings_file::load::<netguard_decoy::config::DecoyConfig>(&file)?.metrics,
            _ => self.relay()?.metrics,
        })
    }

    /// Errors: why the role does not do its work.
    pub(super) async fn check(&self, role: Role) -> anyhow::Result<()> {
        self.service(role).pid().context("not running")?;
        match self.health_listener(role)? {
            // Only the process knows which port it got.
            listener if listener.port() == 0 => Ok(()),
            listener => health::check(role, listener).await,
        }
    }
}
