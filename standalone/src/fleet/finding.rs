//! Finds the settings and the data of this host, also as earlier releases have left them. Nothing is changed.

use super::{
    first_host::FirstHost,
    foreground,
    host::{Host, Place},
    processes::Invocation,
    record::Record,
    service::{Service, UNIT, has_units, systemctl},
};
use crate::sources::{DATA_DIR, FILE, HOME, SETTINGS_DIR, Sources};
use netguard_cluster::node::DataDir;
use netguard_core::identity::Role;
use netguard_daemon::ownership::check_only_root_writes;
use std::{
    collections::BTreeMap,
    path::{Path, PathBuf, absolute},
};

impl Host {
    /// `config` is the file of a `netguard run` that has stopped.
    pub(super) fn find(place: &Place, config: Option<&Path>) -> anyhow::Result<Self> {
        anyhow::ensure!(rustix::process::geteuid().is_root(), "this command needs root: run it with sudo");
        place.data_dir.as_deref().map(check_only_root_writes).transpose()?;
        let named = place.data_dir.as_deref().map(resolved).transpose()?;
        let mut host = Self::at(named.clone().filter(|named| named != Path::new(DATA_DIR)));
        if host.load_record() {
            return Ok(host);
        }
        if let Some((pid, invocation)) = foreground::find(named.as_deref()) {
            let is_unit = has_units() && Service::Unit(UNIT.to_owned()).pid() == Some(pid);
            return Self::started_by(invocation, is_unit);
        }
        if host.is_set_up_by_roles()? {
            return Ok(host);
        }
        let mut invocation = Invocation::of(&["run"]);
        for (option, path) in [("--data-dir", named.as_deref()), ("--config", config)] {
            if let Some(path) = path {
                invocation.add(option, &absolute(path)?);
            }
        }
        let chosen = foreground::sources_of(&invocation)?.load()?.data_dir;
        let data_dir = chosen.clone().unwrap_or_else(|| DATA_DIR.into());
        if !has_node(&data_dir) {
            host.record.data_dir = chosen.unwrap_or_else(|| host.home.clone());
            return Ok(host);
        }
        if let Some(first) = FirstHost::load(&data_dir)?.filter(|_| config.is_none()) {
            invocation = first.invocation;
        }
        let is_unit = invocation.arguments == ["run"] && has_units();
        Self::started_by(invocation, is_unit)
    }

    /// Returns a host with the places of the package, or with one named directory.
    pub(super) fn at(named: Option<PathBuf>) -> Self {
        let home = named.clone().unwrap_or_else(|| HOME.into());
        let settings_dir = named.clone().unwrap_or_else(|| SETTINGS_DIR.into());
        Self {
            record: Record::new(home.clone(), Sources::of_file(settings_dir.join(FILE))),
            has_lost_record: false,
            has_units: named.is_none() && has_units(),
            alone: None,
            environment: BTreeMap::new(),
            home,
            settings_dir,
        }
    }

    /// Returns the host of a `netguard run` with these settings.
    pub(super) fn with_sources(sources: Sources) -> anyhow::Result<Self> {
        let data_dir = resolved(&sources.load()?.data_dir.unwrap_or_else(|| DATA_DIR.into()))?;
        let is_chosen_for_system = sources.file.parent() == Some(Path::new(SETTINGS_DIR))
            && !sources.options.contains_key("data_dir");
        let is_usual = is_chosen_for_system || data_dir == resolved(Path::new(DATA_DIR))?;
        Ok(Self {
            record: Record::new(data_dir.clone(), sources),
            ..Self::at((!is_usual).then_some(data_dir))
        })
    }

    fn started_by(invocation: Invocation, is_unit: bool) -> anyhow::Result<Self> {
        let mut host = Self::with_sources(foreground::sources_of(&invocation)?)?;
        if !host.load_record() {
            host.environment.clone_from(&invocation.environment);
            let log = host.record.data_dir.join("netguard.log");
            host.alone = Some(if is_unit {
                Service::Unit(UNIT.to_owned())
            } else {
                Service::Process { invocation, log }
            });
        }
        Ok(host)
    }

    /// Returns whether the host has the record of a fleet.
    pub(super) fn load_record(&mut self) -> bool {
        if !Record::exists(&self.home) {
            return false;
        }
        self.alone = None;
        let stored = Record::load(&self.home);
        self.has_lost_record = stored.is_none();
        self.record = stored.unwrap_or_else(|| self.rebuild_record());
        true
    }

    /// Takes the data directory and the addresses from the shares with which the roles run.
    fn rebuild_record(&self) -> Record {
        let share = self.applied(Role::Responder).unwrap_or_default();
        let data_dir = share.get("data_dir").and_then(|path| Path::new(path.as_str()?).parent());
        let mut record = Record::new(data_dir.unwrap_or(&self.home).to_owned(), self.record.sources.clone());
        for (name, value) in self.applied(Role::Coordinator).unwrap_or_default() {
            if matches!(name.as_str(), "listen" | "advertise") {
                record.set_address(Role::Coordinator, &name, value);
            }
        }
        record
    }

    /// Returns whether roles were enrolled one by one or by 0.4.0, and not given up for a life alone.
    pub(super) fn is_set_up_by_roles(&self) -> anyhow::Result<bool> {
        if self.has_units && has_node(Path::new(DATA_DIR)) {
            let role = Role::Responder;
            let is_in_use = systemctl(&["is-enabled", "netguard-responder"]).is_ok()
                || self.service(role).pid().is_some();
            return Ok(is_in_use && self.roles()?.contains(&role));
        }
        Ok(self.roles()?.into_iter().any(|role| self.role_file(role).exists()))
    }
}

fn has_node(data_dir: &Path) -> bool {
    DataDir::at(&data_dir.join("coordinator")).has_node()
}

/// Processes are found by the paths in their arguments, so a directory needs one spelling.
pub(super) fn resolved(path: &Path) -> std::io::Result<PathBuf> {
    path.canonicalize().or_else(|_| absolute(path))
}
