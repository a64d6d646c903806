//! Gives a host the roles that follow from its settings and from being a coordinator, at each start.

use super::Setup;
use crate::fleet::{diagnosis::Scope, entering::Caller, host::Host, rights, state::State};
use anyhow::Context as _;
use netguard_client::{endpoints::Endpoints, enrolment::set_decoy};
use netguard_cluster::node::Node;
use netguard_core::identity::Role;
use netguard_daemon::remark;

impl Setup<'_> {
    /// Applies the settings and starts the roles. It needs no coordinator unless a role is new.
    ///
    /// Errors: the settings have a mistake, and the roles run with the former ones; or a role that protects the host does not start.
    pub(in crate::fleet) async fn start_as_service(mut self) -> anyhow::Result<Host> {
        if self.host.has_units
            && let Err(error) = rights::inherit()
        {
            self.warnings.push(format!("the roles lack the additions to netguard.service: {error:#}"));
        }
        let applied = match self.host.check_refusal() {
            // Default settings must not take the place of those that the record has named.
            _ if self.host.has_lost_record => Ok(false),
            Ok(()) => self.host.enter(Caller::Service).await.inspect(|_| self.host.forget_refusal()),
            Err(refusal) => Err(refusal),
        };
        let (roles, state) = (self.host.roles()?, self.launch_all().await?);
        applied.context("the settings were not applied, and the former ones stay in effect")?;
        let mut optional = self.host.optional_roles()?;
        for &role in
            roles.iter().filter(|role| !optional.contains(role) || self.former_share(**role).is_some())
        {
            let service = self.host.service(role);
            if state.lets_run(role) && service.has_failed().await && self.known_fault().await?.is_none() {
                let error = anyhow::anyhow!("the {role} does not start. {}", service.end_of_log());
                return Err(self.after_failure(error).await);
            }
        }
        if let Some(fault) = self.known_fault().await? {
            // The other roles run, and another start would change nothing.
            remark!("Warning: {}", self.host.advice(&fault));
            return Ok(self.host);
        }
        // A host that was alone may have the expired identity of a relay that it no longer ran.
        let now = std::time::SystemTime::now();
        optional.retain(|role| {
            self.host.identity(*role).is_ok_and(|found| found.is_none_or(|identity| identity.is_expired(now)))
        });
        let needed = if roles.contains(&Role::Coordinator) { Role::Coordinator } else { Role::Responder };
        match if optional.is_empty() { Ok(()) } else { self.start(needed).await } {
            Ok(()) => self.add_roles(&optional).await,
            Err(error) => self.warnings.push(format!("new roles are not set up: {error:#}")),
        }
        if let Err(error) = self.enforce_if_set().await {
            self.warnings.push(format!("`enforce` was not applied: {error:#}"));
        }
        self.warnings.iter().for_each(|warning| remark!("Warning: {warning}"));
        Ok(self.host)
    }

    /// Returns the state of this host if a person has to act on it.
    async fn known_fault(&self) -> anyhow::Result<Option<State>> {
        let state = self.host.diagnose(Scope::Local).await?.state;
        Ok(Some(state)
            .filter(|state| !state.is_healthy() && !matches!(state, State::Stopped(_) | State::Joining)))
    }

    /// The setting of a host that has joined must not change the mode of its fleet.
    pub(super) async fn enforce_if_set(&self) -> anyhow::Result<()> {
        if self.host.record.sources.load()?.enforce
            && Node::load(&self.host.directory(Role::Coordinator)?).is_ok_and(|node| node.first)
        {
            let admin = self.host.admin().await?;
            if admin.json(&["status"]).await?["mode"] != "enforce" {
                admin.run(&["policy", "apply", "--mode", "enforce"]).await?;
            }
        }
        Ok(())
    }

    /// Sets up and starts optional roles, and removes a decoy that has ended. Failures are only warnings.
    pub(in crate::fleet) async fn add_roles(&mut self, roles: &[Role]) {
        let is_coordinator = self.host.roles().is_ok_and(|present| present.contains(&Role::Coordinator));
        for &role in roles {
            let added =
                if is_coordinator { self.add_role(role).await } else { self.add_to_member(role).await };
            self.warnings.extend(added.err().map(|error| format!("there is no {role}: {error:#}")));
        }
        if self.host.has_ended_decoy()
            && let Err(error) = self.remove_decoy().await
        {
            self.warnings.push(format!(
                "the fleet misses the former decoy until NetGuard is restarted here: {error:#}"
            ));
        }
    }

    async fn add_to_member(&mut self, role: Role) -> anyhow::Result<()> {
        if role == Role::Decoy && self.needs_identity(role, None).await? {
            self.prepare(role).await?;
            if self.host.has(role)? {
                self.report_decoy(false).await?;
            }
            let (server, token) = self.report_decoy(true).await?;
            self.enrol(role, &server, token.parse()?).await?;
        }
        self.start(role).await
    }

    async fn report_decoy(&self, is_wanted: bool) -> anyhow::Result<(String, String)> {
        let responder = self.host.identity(Role::Responder)?.context("this host has no responder")?;
        set_decoy(responder, Endpoints::new(self.host.coordinators())?, is_wanted).await
    }

    /// Its records stay.
    async fn remove_decoy(&mut self) -> anyhow::Result<()> {
        self.host.service(Role::Decoy).disable().await?;
        if self.host.has(Role::Decoy)? {
            self.report_decoy(false).await?;
            self.host.move_identity_aside(Role::Decoy)?;
        }
        self.host.record.has_declared_decoy = false;
        self.host.record.store(&self.host.home)
    }
}
