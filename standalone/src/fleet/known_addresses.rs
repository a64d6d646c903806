//! The addresses of coordinators that a host knows, and that of its own.

use super::{address, host::Host, settings_file};
use netguard_client::known_coordinators::{self, KnownCoordinators};
use netguard_cluster::node::{HostPort, Node};
use netguard_core::identity::Role;
use netguard_daemon::replace;
use serde_json::Value;
use std::{fs, path::PathBuf};

impl Host {
    /// Returns the address at which hosts reach this coordinator.
    pub(super) fn own_address(&self) -> anyhow::Result<HostPort> {
        match self.coordinator()?.advertise.agents {
            Some(configured) => Ok(configured),
            None => Ok(Node::load(&self.directory(Role::Coordinator)?)?.advertise_agents),
        }
    }

    /// Returns the coordinators that the settings of a role name.
    pub(super) fn configured_coordinators(&self, role: Role) -> anyhow::Result<Vec<String>> {
        Ok(match settings_file::get(&self.role_file(role), "coordinators")? {
            Value::String(only) => vec![only],
            list => serde_json::from_value(list).unwrap_or_default(),
        })
    }

    /// Returns the coordinators that a role tries first.
    pub(super) fn first_coordinators(&self, role: Role) -> anyhow::Result<Vec<String>> {
        let mut first = self.configured_coordinators(role)?;
        known_coordinators::fill_in(&mut first, &self.directory(role)?.join("identity"));
        Ok(first)
    }

    fn remembered_by(&self, role: Role) -> Vec<String> {
        let Ok(directory) = self.directory(role) else { return Vec::new() };
        let place = if role == Role::Coordinator { directory } else { directory.join("identity") };
        KnownCoordinators::beside_identity(&place).addresses()
    }

    /// Returns all coordinators that the responder and the sensor know.
    pub(super) fn coordinators(&self) -> Vec<String> {
        let mut all = Vec::new();
        for role in [Role::Responder, Role::Sensor] {
            for address in
                [self.first_coordinators(role).unwrap_or_default(), self.remembered_by(role)].concat()
            {
                if !all.contains(&address) {
                    all.push(address);
                }
            }
        }
        all
    }

    /// Returns the members of the cluster of this host's coordinator, as far as its files have them.
    fn members(&self) -> Vec<String> {
        let lists = [Role::Coordinator, Role::Responder, Role::Sensor].map(|role| self.remembered_by(role));
        lists.into_iter().find(|list| !list.is_empty() && !self.is_alone()).unwrap_or_default()
    }

    /// Returns the other members of that cluster.
    pub(super) fn other_coordinators(&self) -> Vec<String> {
        let node = self.directory(Role::Coordinator).ok().and_then(|directory| Node::load(&directory).ok());
        let present = self.own_address().ok().or_else(|| self.noted_address());
        let mut members = self.members();
        // The cluster may not have recorded a new address yet.
        let candidates =
            [present, node.map(|node| node.advertise_agents)].into_iter().flatten().map(String::from);
        let own = candidates.into_iter().find(|own| members.contains(own));
        members.retain(|member| Some(member) != own.as_ref());
        members
    }

    /// Returns whether no other host has a coordinator. Files that name no member at all do not show that.
    pub(super) fn is_only_coordinator(&self) -> bool {
        self.is_alone() || (!self.members().is_empty() && self.other_coordinators().is_empty())
    }

    pub(super) fn address_note(&self) -> PathBuf {
        self.home.join("applied/own-address")
    }

    pub(super) fn noted_address(&self) -> Option<HostPort> {
        fs::read_to_string(self.address_note()).ok()?.parse().ok()
    }

    /// Notes the coordinator's address while this machine has it. One that it has never had leads here through NAT.
    pub(super) fn note_address(&self) {
        let own = self.own_address().ok().filter(|own| self.is_coordinator() && address::is_own(own));
        if let Some(own) = own.filter(|own| self.noted_address().as_ref() != Some(own)) {
            // Without the note, a move only shows as a coordinator without a leader.
            let _ = replace::file(&self.address_note(), own.to_string().as_bytes(), 0o644);
        }
    }

    /// Returns the coordinator's address if this machine had it, and no longer has it.
    pub(super) fn lost_address(&self) -> Option<HostPort> {
        let noted = self.noted_address().filter(|_| self.is_coordinator())?;
        (self.own_address().ok()? == noted && address::is_foreign(&noted)).then_some(noted)
    }
}
