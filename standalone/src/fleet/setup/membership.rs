//! Enrols the roles of a host, also in place of identities that are copied or that the fleet refuses.
//!
//! Invariant: an identity is given up only after the new one is on the disk.

use super::Setup;
use crate::fleet::host::{AGENTS, FORMER_MARK};
use anyhow::Context as _;
use netguard_client::{enrolment::enrol_client, known_coordinators::remember_enrolment, membership::refusal};
use netguard_core::identity::Role;
use netguard_daemon::{
    identity::{EnrolmentCredential, Identity},
    ownership, remark,
};
use serde_json::json;
use std::fs;

/// What becomes of the identities that a host has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::fleet) enum Intent {
    /// They stay, unless they cannot be used.
    Keep,
    /// They stay with the original, and this machine joins under another name.
    NewHost,
    /// This machine takes the name from whichever has it.
    Replace,
}

impl Setup<'_> {
    /// Names the command that changes the name of a host, if `--name` has another one.
    pub(in crate::fleet) fn remark_typed_name(&self) {
        if let Some(typed) = self.options.name.as_ref().filter(|typed| **typed != self.name) {
            let known = &self.name;
            remark!("This host keeps the name {known}: `netguard hosts rename {known} {typed}` changes it.");
        }
    }

    /// Returns whether a role lacks an identity of its own that `server` accepts.
    pub(in crate::fleet) async fn needs_identity(
        &self,
        role: Role,
        server: Option<&str>,
    ) -> anyhow::Result<bool> {
        let Some(stored) = self.host.identity_dir(role)? else { return Ok(true) };
        if stored.damage().is_some() || self.host.has_former_identity(role) {
            return Ok(true);
        }
        let identity = stored.load()?;
        if self.intent != Intent::Keep && role.is_on_host() && identity.spiffe.id != self.name {
            return Ok(true);
        }
        Ok(match server {
            Some(server) => refusal(&identity, server).await?.is_some(),
            None => false,
        })
    }

    /// Marks the identities of all agents, so that the coordinator of this host replaces them, also after an interruption.
    pub(in crate::fleet) fn mark_identities(&self) -> anyhow::Result<()> {
        for role in AGENTS {
            if let Some(stored) = self.host.identity_dir(role)? {
                ownership::create_anew(&stored.path().join(FORMER_MARK), 0o644)?;
            }
        }
        Ok(())
    }

    pub(in crate::fleet) async fn enrol(
        &mut self,
        role: Role,
        server: &str,
        token: EnrolmentCredential,
    ) -> anyhow::Result<()> {
        let directory = self.host.directory(role)?.join("identity");
        let beside = directory.with_extension("new");
        let replaces = self.host.has(role)? || beside.exists();
        let staged = if replaces { beside } else { directory.clone() };
        let enrolled = match Identity::load(&staged) {
            Ok(earlier) => Ok(earlier),
            Err(_) => enrol_client(server, token, role, Some(&self.name), &staged).await,
        };
        // The token may prescribe the name.
        self.name = enrolled.with_context(|| format!("this host cannot join as {}", self.name))?.spiffe.id;
        if replaces {
            self.host.service(role).stop().await?;
            self.host.move_identity_aside(role)?;
            fs::rename(staged, directory)?;
        }
        self.has_changed = true;
        Ok(())
    }

    /// Removes roles whose identities belong to the machine that this one no longer is.
    pub(in crate::fleet) async fn give_up(&mut self, roles: &[Role]) -> anyhow::Result<()> {
        for role in self.host.roles()?.into_iter().filter(|role| roles.contains(role)) {
            self.host.remove(role).await?;
            if !self.host.optional_roles()?.contains(&role) && self.intent != Intent::NewHost {
                self.warnings.push(format!(
                    "the {role} of the former identity has ended: set it up again if this host needs one"
                ));
            }
        }
        Ok(())
    }

    /// Gives the roles that have lost the addresses of the coordinators those that the others know.
    pub(in crate::fleet) fn remind_of_coordinators(&self) -> anyhow::Result<()> {
        let known = self.host.coordinators();
        for role in self.host.roles()?.into_iter().filter(|role| *role != Role::Coordinator) {
            if let (Some(server), true) = (known.first(), self.host.first_coordinators(role)?.is_empty()) {
                remember_enrolment(&self.host.directory(role)?.join("identity"), server, &[]);
            }
        }
        Ok(())
    }

    /// Lets all roles connect to `server` first. Those that did not are stopped.
    pub(in crate::fleet) async fn point_to(&mut self, server: &str) -> anyhow::Result<()> {
        for role in self.host.roles()?.into_iter().filter(|role| *role != Role::Coordinator) {
            let identity = self.host.directory(role)?.join("identity");
            let is_configured = !self.host.configured_coordinators(role)?.is_empty();
            if self.host.first_coordinators(role)?.iter().any(|known| known == server) {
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
