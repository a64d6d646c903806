//! Where the roles of this host have their settings and data, and what runs them.

use super::{
    foreground, health,
    processes::Invocation,
    record::Record,
    service::{PLACE_VARIABLES, Service, UNIT},
    settings_file,
    state::State,
};
use crate::{admin::Admin, options::Options, sources::HOME};
use anyhow::Context as _;
use clap::Args;
use netguard_client::machine;
use netguard_cluster::{node::DataDir, root_admin};
use netguard_console::config::ConsoleConfig;
use netguard_coordinator::config::Config;
use netguard_core::{
    alert::{ENFORCEMENT_STOPPED, Problem},
    identity::Role,
};
use netguard_daemon::{
    config::layers,
    identity::{Identity, IdentityDir},
    ownership::check_only_root_writes,
    say,
};
use netguard_relay::config::RelayConfig;
use netguard_responder::{config::ResponderConfig, emergency_stop::EmergencyStop};
use netguard_sensor::config::SensorConfig;
use serde::de::DeserializeOwned;
use std::{
    collections::BTreeMap, ffi::OsString, fs::File, net::SocketAddr, os::unix::fs::OpenOptionsExt as _,
    path::PathBuf,
};

/// The roles of a host, in the order of their start.
pub(super) const ROLES: [Role; 6] =
    [Role::Coordinator, Role::Responder, Role::Sensor, Role::Relay, Role::Console, Role::Decoy];

/// The roles that enrol with the coordinators.
pub(super) const AGENTS: [Role; 5] = [Role::Sensor, Role::Responder, Role::Relay, Role::Console, Role::Decoy];

/// A file beside an identity that is used only until the host's new coordinator has replaced it.
pub(super) const FORMER_MARK: &str = "former";

#[derive(Debug, Args)]
pub(crate) struct Place {
    /// One directory for settings, data and logs; the programs then run without systemd [default: /etc/netguard and /var/lib/netguard]
    #[arg(long, env = "NETGUARD_DATA_DIR", value_name = "DIR")]
    pub(crate) data_dir: Option<PathBuf>,
}

impl Place {
    /// Sends a request to the responder of this host.
    pub(crate) async fn send(self, request: netguard_responder::local::Request) -> anyhow::Result<()> {
        request.send(&Host::find(&self, None)?.directory(Role::Responder)?).await
    }

    /// Returns whether this is root on a host that enforces decisions.
    pub(crate) fn has_responder(&self) -> bool {
        self.roles().is_ok_and(|roles| roles.contains(&Role::Responder))
    }

    /// Returns whether a coordinator waits here to be admitted. Its host may have no other role yet.
    pub(crate) fn is_joining(&self) -> bool {
        Host::find(self, None).is_ok_and(|host| host.is_joining())
    }

    fn roles(&self) -> anyhow::Result<Vec<Role>> {
        Host::find(self, None)?.roles()
    }

    /// Returns a mistake in the settings that keeps this host from starting.
    pub(crate) fn mistake(&self) -> Option<anyhow::Error> {
        let may_look = rustix::process::geteuid().is_root()
            && self.data_dir.iter().all(|named| check_only_root_writes(named).is_ok());
        self.roles().err().filter(|_| may_look)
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
        say!(
            "NetGuard is stopped on this host, and its blocks stay until they end. `{}` starts it again.",
            if host.has_units { "netguard start" } else { host.restart_command() }
        );
        Ok(())
    }

    pub(crate) async fn start(self) -> anyhow::Result<()> {
        let host = Host::find(&self, None)?;
        anyhow::ensure!(
            host.has_units,
            "systemd does not run NetGuard on this host: start it with `{}`",
            if host.roles()?.is_empty() { "netguard run" } else { host.restart_command() }
        );
        Service::Unit(UNIT.to_owned()).start().await?;
        say!("NetGuard is started on this host. `netguard status` shows whether it protects it.");
        Ok(())
    }
}

#[derive(Debug, Clone)]
pub(super) struct Host {
    /// The directory of the record and of logs.
    pub(super) home: PathBuf,
    /// The directory of the files for single roles.
    pub(super) settings_dir: PathBuf,
    pub(super) record: Record,
    /// Whether the record was rebuilt from the shares of the roles, which do not say where the settings are.
    pub(super) has_lost_record: bool,
    pub(super) has_units: bool,
    /// The one program of all roles, while the host is in no fleet (ADR 39).
    pub(super) alone: Option<Service>,
    /// The variables of that program, which its successors get too.
    pub(super) environment: BTreeMap<String, String>,
}

impl Host {
    pub(super) const fn is_alone(&self) -> bool {
        self.alone.is_some()
    }

    /// Returns the command that applies the settings, and starts what does not run.
    pub(super) const fn restart_command(&self) -> &'static str {
        match self.alone {
            Some(Service::Process { .. }) => "netguard run",
            None if !self.has_units => "netguard join",
            _ => "systemctl restart netguard",
        }
    }

    /// Waits for other commands that change this host. They wait in turn until the file is closed.
    pub(super) fn lock(&self) -> anyhow::Result<File> {
        let file = self.home.join("setup.lock");
        let lock = File::options().append(true).create(true).mode(0o600).open(&file);
        // The roles can start on a disk that has become read-only.
        let lock = lock.or_else(|error| File::open(&file).map_err(|_| error));
        let lock = lock.with_context(|| format!("cannot write {}", file.display()))?;
        lock.lock()?;
        Ok(lock)
    }

    /// Returns the file with settings for only one role, which need not exist.
    pub(super) fn role_file(&self, role: Role) -> PathBuf {
        self.settings_dir.join(format!("{role}.yaml"))
    }

    /// Returns the data directory of a role.
    pub(super) fn directory(&self, role: Role) -> anyhow::Result<PathBuf> {
        let setting = if self.is_alone() {
            None
        } else {
            settings_file::get(&self.role_file(role), "data_dir")?.as_str().map(PathBuf::from)
        };
        // Up to 0.4.0, a decoy could be enrolled beside the one process of a host.
        let beside = Some(self.home.join(role.name())).filter(|place| {
            role == Role::Decoy
                && self.record.data_dir.join(super::first_host::FILE).exists()
                && place.join("identity").exists()
        });
        Ok(setting.or(beside).unwrap_or_else(|| self.record.data_dir.join(role.name())))
    }

    /// Returns whether the coordinator of this host waits for the others to admit it.
    pub(super) fn is_joining(&self) -> bool {
        self.directory(Role::Coordinator).is_ok_and(|directory| directory.join("joining").exists())
    }

    pub(super) fn has_former_identity(&self, role: Role) -> bool {
        self.directory(role).is_ok_and(|directory| directory.join("identity").join(FORMER_MARK).exists())
    }

    /// Returns the identity of a role, if it is enrolled.
    pub(super) fn identity(&self, role: Role) -> anyhow::Result<Option<Identity>> {
        Ok(self.identity_dir(role)?.map(|stored| stored.load()).transpose()?)
    }

    pub(super) fn identity_dir(&self, role: Role) -> anyhow::Result<Option<IdentityDir>> {
        let directory = self.directory(role)?;
        if role == Role::Coordinator {
            let node = DataDir::at(&directory);
            return Ok(node.has_node().then(|| IdentityDir::at(node.agents_identity())));
        }
        Ok(Some(IdentityDir::at(directory.join("identity"))).filter(IdentityDir::exists))
    }

    /// Returns whether a role is enrolled, whatever the state of its files.
    pub(super) fn has(&self, role: Role) -> anyhow::Result<bool> {
        Ok(self.identity_dir(role)?.is_some())
    }

    /// Returns whether this is a coordinator of a fleet.
    pub(super) fn is_coordinator(&self) -> bool {
        !self.is_alone() && self.has(Role::Coordinator).unwrap_or_default()
    }

    /// Returns the name in the certificates of this host.
    pub(super) fn name(&self) -> Option<String> {
        AGENTS.into_iter().find_map(|role| Some(self.identity_dir(role).ok()??.holder()?.id))
    }

    /// Returns any identity of this host's fleet that can be read.
    pub(super) fn fleet_identity(&self) -> Option<Identity> {
        let mut roles = ROLES.into_iter().filter(|role| !self.has_former_identity(*role));
        roles.find_map(|role| self.identity(role).ok()?)
    }

    /// Returns the roles that are set up.
    pub(super) fn roles(&self) -> anyhow::Result<Vec<Role>> {
        let common = self.is_alone().then(|| Options::new(&self.record.sources)).transpose()?;
        let mut roles = Vec::new();
        for role in ROLES {
            let is_set_up = match &common {
                Some(options) if role == Role::Decoy => !options.decoy.decoys.is_empty(),
                Some(options) => role != Role::Relay || options.relay.has_targets(),
                None if role == Role::Decoy && self.has_ended_decoy() => false,
                None if matches!(role, Role::Console | Role::Relay) && self.service(role).is_masked() => {
                    false
                }
                None => self.identity_dir(role)?.is_some(),
            };
            roles.extend(is_set_up.then_some(role));
        }
        Ok(roles)
    }

    fn declares_decoy(&self) -> bool {
        self.applied(Role::Decoy).is_some_and(|share| share.contains_key("decoys"))
    }

    pub(super) fn has_ended_decoy(&self) -> bool {
        self.record.has_declared_decoy && !self.declares_decoy()
    }

    /// Returns the roles without which a host of a fleet is protected, as far as it has them or is meant to.
    pub(super) fn optional_roles(&self) -> anyhow::Result<Vec<Role>> {
        let roles = self.roles()?;
        let is_meant = |role| {
            if role == Role::Decoy {
                self.declares_decoy()
            } else {
                roles.contains(&Role::Coordinator)
                    && self.applied(Role::Relay).is_some_and(|share| !share.is_empty())
            }
        };
        let is_wanted = |role: &Role| {
            roles.contains(role) || !self.is_alone() && is_meant(*role) && !self.service(*role).is_masked()
        };
        Ok([Role::Relay, Role::Console, Role::Decoy].into_iter().filter(is_wanted).collect())
    }

    pub(super) fn require_roles(&self) -> anyhow::Result<Vec<Role>> {
        let roles = self.roles()?;
        anyhow::ensure!(!roles.is_empty(), self.advice(&State::New));
        Ok(roles)
    }

    /// Returns the refusal to take this host out of its fleet.
    pub(super) fn belongs_to(&self, cluster: &str) -> anyhow::Error {
        anyhow::anyhow!(
            "this host belongs to the fleet {cluster} already, and nothing was changed. To leave that, run `netguard leave`"
        )
    }

    pub(super) fn service(&self, role: Role) -> Service {
        match &self.alone {
            Some(common) => common.clone(),
            None if self.has_units => Service::Unit(format!("netguard-{role}")),
            None => {
                let mut invocation = Invocation {
                    environment: self.environment.clone(),
                    ..Invocation::of(&[role.name(), "run"])
                };
                invocation.environment.retain(|name, _| !PLACE_VARIABLES.contains(&name.as_str()));
                invocation.add("--config", &self.role_file(role));
                Service::Process { invocation, log: self.home.join(format!("{role}.log")) }
            }
        }
    }

    /// Stops the roles, and first the programs that would start them again.
    pub(super) async fn stop(&self) -> anyhow::Result<()> {
        if self.has_units {
            Service::Unit(UNIT.to_owned()).stop().await?;
        }
        if let Some(common) = &self.alone {
            return common.stop().await;
        }
        let running = foreground::find(Some(&self.record.data_dir));
        let is_plain =
            |(_, found): &(_, Invocation)| found.arguments == ["run"] && self.home.as_os_str() == HOME;
        if let Some((_, invocation)) = running.or_else(|| foreground::find(None).filter(is_plain)) {
            Service::Process { invocation, log: PathBuf::new() }.stop().await?;
        }
        self.stop_roles().await
    }

    pub(super) async fn stop_roles(&self) -> anyhow::Result<()> {
        for role in ROLES.into_iter().rev() {
            self.service(role).stop().await?;
        }
        Ok(())
    }

    /// Returns the settings with which a role starts.
    fn config<T: DeserializeOwned>(&self, role: Role, among_all: fn(Options) -> T) -> anyhow::Result<T> {
        if self.is_alone() {
            return Options::new(&self.record.sources).map(among_all);
        }
        let file = self.role_file(role);
        Ok(layers::typed(&file, layers::written_for_role::<T>(&file)?)?)
    }

    pub(super) fn coordinator(&self) -> anyhow::Result<Config> {
        self.config(Role::Coordinator, |all| all.coordinator)
    }

    pub(super) fn console(&self) -> anyhow::Result<ConsoleConfig> {
        self.config(Role::Console, |all| all.console)
    }

    pub(super) fn relay(&self) -> anyhow::Result<RelayConfig> {
        self.config(Role::Relay, |all| all.relay)
    }

    pub(super) fn responder(&self) -> anyhow::Result<ResponderConfig> {
        self.config(Role::Responder, |all| all.responder)
    }

    pub(super) fn sensor(&self) -> anyhow::Result<SensorConfig> {
        self.config(Role::Sensor, |all| all.sensor)
    }

    pub(super) fn emergency_stop(&self) -> anyhow::Result<EmergencyStop> {
        Ok(EmergencyStop::new(self.responder()?.run_dir, self.directory(Role::Responder)?))
    }

    /// Returns whether the identities were enrolled on another machine.
    pub(super) fn is_other_machine(&self) -> anyhow::Result<bool> {
        let stored =
            self.identity_dir(Role::Responder)?.filter(|_| !self.has_former_identity(Role::Responder));
        Ok(!self.is_alone() && stored.is_some_and(|stored| machine::is_copy(stored.path())))
    }

    /// Errors: `netguard panic` keeps this host from blocking.
    pub(super) fn check_enforcement(&self) -> anyhow::Result<()> {
        anyhow::ensure!(!self.emergency_stop()?.is_stopped(), Problem::describe(ENFORCEMENT_STOPPED));
        Ok(())
    }

    /// Returns root as an owner, on a coordinator.
    pub(super) async fn admin(&self) -> anyhow::Result<Admin> {
        let identity = root_admin::identity(&self.directory(Role::Coordinator)?).await?;
        Ok(Admin::new(self.coordinator()?.listen.agents, identity))
    }

    /// Returns the listener of a role for health and metrics.
    pub(super) fn health_listener(&self, role: Role) -> anyhow::Result<SocketAddr> {
        Ok(match role {
            Role::Coordinator => self.coordinator()?.listen.health,
            Role::Console => self.console()?.metrics,
            Role::Sensor => self.sensor()?.metrics,
            Role::Responder => self.responder()?.metrics,
            Role::Decoy => self.config(role, |all| all.decoy)?.metrics,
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
