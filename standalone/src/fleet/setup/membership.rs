//! Enrols the roles of a host, also in place of identities that are copied or that the fleet refuses.
//!
//! Invariant: an identity is given up only after the new one is on the disk.

use super::Setup;
use crate::fleet::settings_file;
use anyhow::Context as _;
use netguard_client::{
    enrolment::{enrol_client, is_accepted},
    known_coordinators::remember_enrolment,
};
use netguard_core::identity::Role;
use netguard_daemon::{
    identity::{EnrolmentCredential, Identity},
    remark,
};
use serde_json::{Value, json};
use std::fs;

/// Returns a coordinator of a status.
pub(in crate::fleet) fn member(status: &Value, id: u64) -> Option<&Value> {
    status["coordinators"].as_array()?.iter().find(|member| member["id"] == id)
}

impl Setup<'_> {
    /// Takes the name of `--name` if this host can enrol anew, and otherwise names the command that changes it.
    pub(in crate::fleet) fn take_typed_name(&mut self, can_enrol: bool) {
        let Some(typed) = self.options.name.clone().filter(|typed| *typed != self.name) else { return };
        let known = &self.name;
        if can_enrol {
            self.warnings.push(format!("{known} stays in the fleet. Unless this machine is a copy of it, run `netguard-admin hosts remove {known}`"));
            self.name = typed;
        } else {
            remark!(
                "This host keeps the name {known}: `netguard-admin hosts rename {known} {typed}` changes it."
            );
        }
    }

    /// Returns whether a role lacks an identity of its own that `server` accepts.
    pub(in crate::fleet) async fn needs_identity(
        &self,
        role: Role,
        server: Option<&str>,
    ) -> anyhow::Result<bool> {
        let Some(identity) = self.host.identity(role)? else { return Ok(true) };
        if self.host.is_copy()?
            || self.host.has_former_identity(role)
            || (self.options.name.is_some() && role.is_on_host() && identity.spiffe.id != self.name)
        {
            return Ok(true);
        }
        Ok(match server {
            Some(server) => !is_accepted(&identity, server).await?,
            None => false,
        })
    }

    pub(in crate::fleet) async fn enrol(
        &mut self,
        role: Role,
        server: &str,
        token: EnrolmentCredential,
    ) -> anyhow::Result<()> {
        let directory = self.host.directory(role)?.join("identity");
        let replaces = self.host.identity(role)?.is_some();
        let staged = if replaces { directory.with_extension("new") } else { directory.clone() };
        let enrolled = match Identity::load(&staged) {
            Ok(earlier) => Ok(earlier),
            Err(_) => enrol_client(server, token, role, Some(&self.name), &staged).await,
        };
        // The token may prescribe the name.
        self.name = enrolled.with_context(|| format!("this host cannot join as {}", self.name))?.spiffe.id;
        if replaces {
            self.host.service(role).stop().await?;
            fs::remove_dir_all(&directory)?;
            fs::rename(staged, directory)?;
        }
        self.has_changed = true;
        Ok(())
    }

    /// Removes roles whose identities belong to the machine that this one no longer is.
    pub(in crate::fleet) async fn give_up(&mut self, roles: &[Role]) -> anyhow::Result<()> {
        for role in self.host.roles()?.into_iter().filter(|role| roles.contains(role)) {
            self.host.remove(role).await?;
            if !self.host.optional_roles()?.contains(&role) {
                self.warnings.push(format!(
                    "the {role} of the former identity is removed: set it up again if this host needs one"
                ));
            }
        }
        Ok(())
    }

    /// Lets all roles connect to `server` first. Those that did not are stopped.
    pub(in crate::fleet) async fn point_to(&mut self, server: &str) -> anyhow::Result<()> {
        for role in self.host.roles()?.into_iter().filter(|role| *role != Role::Coordinator) {
            let identity = self.host.directory(role)?.join("identity");
            let mut first = match settings_file::get(&self.host.role_file(role), "coordinators")? {
                Value::String(only) => vec![only],
                list => serde_json::from_value(list).unwrap_or_default(),
            };
            let is_configured = !first.is_empty();
            netguard_client::known_coordinators::fill_in(&mut first, &identity);
            if first.iter().any(|known| known == server) {
                continue;
            }
            self.host.service(role).stop().await?;
            remember_enrolment(&identity, server, &[]);
            if is_configured {
                self.set_in(&self.host.role_file(role), role, "coordinators", json!([server])).await?;
            }
        }
        Ok(())
    }
}
