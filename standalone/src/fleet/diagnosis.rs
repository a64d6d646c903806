//! Finds out in which state this host is. `status`, `init`, `join`, `leave`, `restore`, `recover` and the start of the service act on
//! this, and make no such checks of their own.
//!
//! Invariant: nothing is concluded from a fleet that does not answer, except that it does not.

mod answers;

pub(super) use answers::{Answers, member};

use super::{
    host::{AGENTS, Host, Place},
    state::{Damaged, Others, Removed, Replaced, State},
};
use answers::Listing;
use netguard_client::membership::Refusal;
use netguard_cluster::unfit::{Cause, Unfit};
use netguard_core::identity::Role;
use netguard_daemon::remark;

/// The sources of a diagnosis.
#[derive(Debug, Clone, Copy)]
pub(super) enum Scope<'a> {
    /// The files, and the former address of a coordinator that has lost it. A start must not wait for the fleet.
    Local,
    /// Also the coordinators that the host knows, and these.
    Fleet(&'a [String]),
}

#[derive(Debug)]
pub(super) struct Diagnosis {
    pub(super) state: State,
    pub(super) answers: Answers,
}

impl Host {
    /// Errors: the settings cannot be read.
    pub(super) async fn diagnose(&self, scope: Scope<'_>) -> anyhow::Result<Diagnosis> {
        let roles = self.roles()?;
        if roles.is_empty() {
            return Ok(Diagnosis { state: State::New, answers: Answers::default() });
        }
        let unfit = if self.has(Role::Coordinator)? {
            Unfit::find(&self.directory(Role::Coordinator)?)
        } else {
            None
        };
        let answers = match scope {
            Scope::Fleet(further) if !self.is_alone() => Answers::query(self, further).await,
            _ => Answers::default(),
        };
        let found = match self.find_other_owner(&answers, unfit.as_ref()).await? {
            Some(state) => Some(state),
            None => self.find_damage(unfit, answers.reached_coordinators)?,
        };
        let state = found.unwrap_or_else(|| self.state_of_programs(&roles, &answers));
        Ok(Diagnosis { state, answers })
    }

    /// Returns the state in which the identity or the address of this host is not, or may not be, that of this machine.
    async fn find_other_owner(
        &self,
        answers: &Answers,
        unfit: Option<&Unfit>,
    ) -> anyhow::Result<Option<State>> {
        if self.is_alone() {
            return Ok(None);
        }
        let (is_other_machine, lost_address) = (self.is_other_machine()?, self.lost_address());
        let has_coordinator = self.has(Role::Coordinator)?;
        if let Some(former) = &lost_address
            && answers::has_original_at(self, former).await
        {
            return Ok(Some(State::Copied { is_the_copy: true }));
        }
        // A coordinator that has its address is the original.
        if answers.is_shared() && (is_other_machine || !has_coordinator) {
            return Ok(Some(State::Copied { is_the_copy: is_other_machine }));
        }
        let recovery = match (unfit, answers.coordinator) {
            (Some(Unfit { cause: Cause::Replaced, why }), _) => Some(why.clone()),
            (_, Listing::Succeeded { by }) => {
                Some(format!("a recovery has replaced this coordinator by coordinator {by}"))
            }
            _ => None,
        };
        Ok(match (answers.refusal, recovery) {
            (Some(Refusal::Replaced), _) => Some(State::Replaced(Replaced::ByMachine)),
            (Some(Refusal::Unknown), Some(_)) => Some(State::Removed(Removed::Coordinator)),
            (_, Some(why)) => Some(State::Replaced(Replaced::ByRecovery { why })),
            _ if answers.coordinator == Listing::Missing => Some(State::Removed(Removed::Coordinator)),
            (Some(refusal), _) if unfit.is_none() => Some(State::Removed(Removed::Agents(refusal))),
            // The remedy for an unfit coordinator gives it the present address too.
            _ if is_other_machine || (lost_address.is_some() && unfit.is_none()) => {
                Some(State::Moved { is_other_machine, lost_address })
            }
            _ => None,
        })
    }

    fn find_damage(&self, unfit: Option<Unfit>, reached: usize) -> anyhow::Result<Option<State>> {
        let known = self.other_coordinators().len();
        let others = match known {
            _ if self.is_only_coordinator() => Others::None,
            _ if known == 1 || (reached > 0 && reached * 2 <= known + 1) => Others::Minority,
            _ => Others::Some,
        };
        let damaged = |part, why| Ok(Some(State::Damaged { part, why, others }));
        match unfit {
            Some(Unfit { cause: Cause::Reverted, why }) => return Ok(Some(State::Reverted { why, others })),
            Some(Unfit { cause: Cause::DamagedNode, why }) => return damaged(Damaged::Node, why),
            Some(Unfit { why, .. }) => return damaged(Damaged::Data, why),
            // `netguard run` gives its roles new identities at each start.
            None if self.is_alone() => return Ok(None),
            None => {}
        }
        for role in AGENTS {
            if let Some(error) = self.identity_dir(role)?.and_then(|stored| stored.damage()) {
                return damaged(Damaged::Identity(role), error.to_string());
            }
        }
        if self.has_lost_record {
            return damaged(
                Damaged::Record,
                format!("host.json and its copy in {} are damaged", self.home.display()),
            );
        }
        for role in self.roles()?.into_iter().filter(|role| *role != Role::Coordinator) {
            if self.first_coordinators(role)?.is_empty() && !self.coordinators().is_empty() {
                let file = self.directory(role)?.join("identity/coordinators");
                return damaged(Damaged::Addresses, format!("{} names no coordinator", file.display()));
            }
        }
        Ok(None)
    }

    fn state_of_programs(&self, roles: &[Role], answers: &Answers) -> State {
        let protecting = [Role::Sensor, Role::Responder];
        let lacks_identity = |role: &Role| !roles.contains(role) || self.has_former_identity(*role);
        if self.is_joining() || protecting.iter().any(lacks_identity) {
            return State::Joining;
        }
        // A role that knows no coordinator cannot start.
        let can_start = self.is_alone() || !self.coordinators().is_empty();
        match roles.iter().find(|role| self.service(**role).pid().is_none()) {
            Some(role) if can_start => State::Stopped(*role),
            _ if !can_start || !answers.silent.is_empty() => State::CutOff(answers.silent.clone()),
            _ if self.is_alone() => State::Alone,
            _ if roles.contains(&Role::Coordinator) => State::Coordinator,
            _ => State::Member,
        }
    }
}

impl Place {
    /// Prints the diagnosis and its remedy, if NetGuard is set up on this host and something is wrong with it.
    pub(crate) async fn remark_state(&self, queries_fleet: bool) {
        let Ok(host) = Host::find(self, None) else { return };
        let scope = if queries_fleet { Scope::Fleet(&[]) } else { Scope::Local };
        if let Ok(Diagnosis { state, .. }) = host.diagnose(scope).await
            && !state.is_healthy()
            && state != State::New
        {
            remark!("{}", host.advice(&state));
        }
    }
}
