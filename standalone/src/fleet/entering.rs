//! Takes a host into a fleet and out of it. Its settings and its data stay where they are.
//!
//! Invariant: the record names a change before it begins, and each step of it can be repeated.

use super::{
    address::listener_for,
    first_host::{self, FirstHost},
    host::{FORMER_MARK, Host, Place, ROLES},
    record::{Pending, Record},
    rights,
};
use crate::{console::check_port, options::from_this_host, sources::HOME};
use anyhow::Context as _;
use netguard_client::known_coordinators::remember_enrolment;
use netguard_cluster::{node::HostPort, recover};
use netguard_core::identity::Role;
use netguard_daemon::{config::layers::applied_file, ownership::create_private_dir, remark};
use serde_json::json;
use std::{fs, net::SocketAddr, path::Path};

/// The program that changes the host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Caller {
    Command,
    /// `netguard.service` or `netguard run`, which must neither stop nor start itself.
    Service,
}

impl Host {
    /// Finds this host, and completes what an interruption or an earlier release has left.
    pub(super) async fn settled(
        place: &Place,
        config: Option<&Path>,
        caller: Caller,
    ) -> anyhow::Result<Self> {
        let mut host = Self::find(place, config)?;
        if host.settle(caller).await? { Ok(host) } else { Self::find(place, config) }
    }

    /// Returns false if there was only the record of a refused attempt, which is deleted.
    pub(super) async fn settle(&mut self, caller: Caller) -> anyhow::Result<bool> {
        let first = FirstHost::load(&self.record.data_dir)?;
        if first.is_none() && !Record::exists(&self.home) {
            return Ok(true);
        }
        let _lock = self.lock()?;
        if let (false, Some(first)) = (self.load_record(), first) {
            self.set_addresses(&[first.agents, first.peers])?;
            self.record.pending = Some(Pending::Separate);
        }
        let coordinator = self.directory(Role::Coordinator)?;
        if recover::is_unfinished(&coordinator) && self.service(Role::Coordinator).pid().is_none() {
            recover::finish(&coordinator)?;
        }
        if self.record.pending.is_some() {
            self.enter(caller).await?;
        } else if self.roles()?.is_empty() {
            self.forget_fleet()?;
            return Ok(false);
        }
        Ok(true)
    }

    /// Records where the coordinator of a host that was alone is reached.
    pub(super) fn set_addresses(&mut self, [agents, peers]: &[HostPort; 2]) -> anyhow::Result<()> {
        let present = self.record.sources.load()?.listen;
        for (name, advertised, present) in
            [("agents", agents, present.agents), ("peers", peers, present.peers)]
        {
            let listener = SocketAddr::new(listener_for(advertised), advertised.port());
            if listener.port() != present.port() && !self.record.data_dir.join(first_host::FILE).exists() {
                check_port(listener).context("choose another port with --address HOST:PORT")?;
            }
            self.record.set_address(Role::Coordinator, &format!("listen.{name}"), json!(listener));
            self.record.set_address(Role::Coordinator, &format!("advertise.{name}"), json!(advertised));
        }
        Ok(())
    }

    /// Makes this a host of a fleet, and applies its settings. Returns whether that has restarted a role.
    pub(super) async fn enter(&mut self, caller: Caller) -> anyhow::Result<bool> {
        self.shares()?;
        let needs_users =
            self.has_units && self.record.data_dir != Path::new(HOME) && !Record::exists(&self.home);
        let former = self.alone.take();
        if former.is_some() || needs_users {
            self.record.pending.get_or_insert(Pending::Separate);
        }
        let Some(pending) = self.record.pending.clone() else { return self.apply().await };
        if caller == Caller::Command {
            former.iter().try_for_each(super::service::Service::check_stoppable)?;
        }
        self.record.store(&self.home)?;
        if caller == Caller::Command {
            self.stop().await?;
        }
        if let Pending::Join { staged, aside } = &pending {
            self.exchange_identities(staged, aside)?;
        }
        self.prepare_roles(&pending).await?;
        if self.has_units {
            rights::separate(self)?;
        }
        self.record.pending = None;
        self.apply().await?;
        for role in self.roles()? {
            self.service(role).launch().await?;
        }
        Ok(true)
    }

    /// Makes up for what the roles got from their common process.
    async fn prepare_roles(&mut self, pending: &Pending) -> anyhow::Result<()> {
        self.record.has_declared_decoy |= self.record.data_dir.join("decoy/identity").exists();
        self.apply().await?;
        let server = from_this_host(self.coordinator()?.listen.agents).to_string();
        for role in self.roles()?.into_iter().filter(|role| *role != Role::Coordinator) {
            if *pending == Pending::Separate || self.has_former_identity(role) {
                remember_enrolment(&self.directory(role)?.join("identity"), &server, &[]);
            }
            if let Err(error) = check_port(self.health_listener(role)?) {
                remark!("Warning: {error:#}. Set `listen.{role}_metrics` to get the metrics of the {role}.");
                self.record.set_address(role, "metrics", json!("127.0.0.1:0"));
            }
        }
        Ok(())
    }

    fn exchange_identities(&self, staged: &Path, aside: &Path) -> anyhow::Result<()> {
        let data_dir = &self.record.data_dir;
        for name in ["coordinator", "relay", "console", "admin", "decoy/identity"] {
            move_once(&data_dir.join(name), &aside.join(name))?;
        }
        for name in ["sensor/identity", "responder/identity"] {
            let place = data_dir.join(name);
            if staged.join("coordinator/node.json").exists() && place.exists() {
                // A new coordinator enrols its agents once it votes. Until then, the stored blocks stay in force.
                fs::write(place.join(FORMER_MARK), "")?;
            } else if staged.join(name).exists() {
                move_once(&place, &aside.join(name))?;
                move_once(&staged.join(name), &place)?;
            }
        }
        move_once(&staged.join("coordinator"), &data_dir.join("coordinator"))?;
        // It may be gone since an earlier attempt.
        let _ = fs::remove_dir_all(staged);
        Ok(())
    }

    /// Deletes what makes this a host of a fleet, after its roles were removed.
    pub(super) fn forget_fleet(&self) -> anyhow::Result<()> {
        if self.has_units {
            rights::unite(self)?;
        }
        let applied = ROLES.map(|role| applied_file(&self.role_file(role)));
        let others = [self.record.data_dir.join(first_host::FILE), self.refusal_file(), self.address_note()];
        for file in applied.iter().chain(&others).filter(|file| file.exists()) {
            fs::remove_file(file).with_context(|| format!("cannot delete {}", file.display()))?;
        }
        self.forget_owner();
        Record::delete(&self.home)
    }

    /// Deletes the identity that `netguard run` has issued, if there is one.
    pub(super) fn forget_owner(&self) {
        let _ = fs::remove_dir_all(self.record.data_dir.join("admin"));
    }
}

fn move_once(from: &Path, to: &Path) -> anyhow::Result<()> {
    if from.exists() && !to.exists() {
        create_private_dir(to.parent().unwrap_or(to))?;
        fs::rename(from, to).with_context(|| format!("cannot move {}", from.display()))?;
    }
    Ok(())
}
