//! Tokens that count hosts. Since version 5.
//!
//! Invariants: a host spends one use, whatever the number of its agents and attempts. A token without a name enrols no
//! agent under a name that a sensor, responder or decoy of another machine has.

use super::{Agent, Ledger, MAX_AGENTS, Outcome, Refusal, Token, TokenId, TokenState, context::Context};
use netguard_core::{
    identity::{Role, TokenUses},
    time::Timestamp,
};
use serde::Serialize;

/// Maximum number of uses of a token: as many hosts with two agents as the registry holds.
const MAX_TOKEN_USES: usize = MAX_AGENTS / 2;
/// The same for hosts that leave again.
const MAX_EPHEMERAL_USES: usize = 1_000_000;
/// The roles whose names stand for hosts in evidence and decisions.
const HOST_ROLES: [Role; 3] = [Role::Sensor, Role::Responder, Role::Decoy];

/// A new token that counts hosts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct CountedToken {
    pub id: TokenId,
    pub secret_sha256: [u8; 32],
    pub role: Role,
    pub name: Option<String>,
    pub ttl_seconds: u64,
    pub uses: TokenUses,
}

/// The digests by which later requests of an agent and of its machine are recognised.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Applicant {
    pub key_sha256: [u8; 32],
    pub machine_sha256: [u8; 32],
}

/// The request to enrol an agent or a coordinator with a token that counts hosts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Join {
    pub token: TokenId,
    pub secret_sha256: [u8; 32],
    pub role: Role,
    /// Ignored for a coordinator, which gets a number.
    pub agent: String,
    pub applicant: Applicant,
    pub certificate_expires_at: Timestamp,
}

impl Ledger {
    pub(super) fn counted_token_create(
        &mut self,
        context: &mut Context<'_>,
        new: &CountedToken,
    ) -> Result<Outcome, Refusal> {
        let bad = |what: &str, takes: String| Err(Refusal::BadValue { what: what.to_owned(), takes });
        if new.uses.ephemeral && !HOST_ROLES.contains(&new.role) {
            return bad("an ephemeral token", "the role host, sensor, responder or decoy".to_owned());
        }
        let most = if new.uses.ephemeral { MAX_EPHEMERAL_USES } else { MAX_TOKEN_USES };
        if !(1..=most).contains(&(new.uses.limit as usize)) {
            return bad("a join token", format!("1 to {most} uses"));
        }
        if new.name.is_some() && new.uses.limit > 1 {
            return bad("a join token for several hosts", "no name: each joins under its own".to_owned());
        }
        let outcome = self.token_create(
            context,
            new.id,
            new.secret_sha256,
            new.role,
            new.name.as_deref(),
            new.ttl_seconds,
        )?;
        if let Some(token) = self.registry.tokens.get_mut(&new.id) {
            token.uses = Some(new.uses);
        }
        Ok(outcome)
    }

    /// Returns whether a request needs no use of its token: it is repeated, or for the second agent of a host.
    #[must_use]
    pub fn has_joined(&self, join: &Join) -> bool {
        let has_spent = |agent: &Agent| agent.token == Some(join.token) && join.is_from_machine_of(agent);
        let is_second = self
            .agent(join.role, &join.agent)
            .is_none_or(|own| own.token != Some(join.token) || own.has_freed_name())
            && self.agents_named(&join.agent).any(has_spent);
        is_second || self.earlier_attempt(join).is_some()
    }

    pub(super) fn join(&mut self, context: &mut Context<'_>, join: &Join) -> Result<Outcome, Refusal> {
        let (role, expires_at) = (join.role, join.certificate_expires_at);
        let token = self.unexpired_token(join.token, &join.secret_sha256, context.now)?;
        let has_joined = self.has_joined(join);
        if !join.may_use(token, has_joined) {
            return Err(Refusal::Token);
        }
        if let Some(Agent { id: agent, node_id, .. }) = self.earlier_attempt(join).cloned() {
            self.renewed(context, role, &agent, expires_at)?;
            return Ok(Outcome::Enrolled { role, agent, node_id });
        }
        if token.name.is_none() && role != Role::Coordinator {
            self.check_name_is_own(join, context.now)?;
        }
        self.make_room_for(context.now, join);
        let (agent, node_id) =
            self.add_agent(context, join.token, role, &join.agent, expires_at, Some(join.applicant))?;
        self.authorities.record_renewal(role, &agent, context.now);
        if !has_joined {
            self.spend_use(join.token, &agent, context.now);
        }
        Ok(Outcome::Enrolled { role, agent, node_id })
    }

    /// Returns the agent that was enrolled with the same key.
    fn earlier_attempt(&self, join: &Join) -> Option<&Agent> {
        let is_same = |agent: &&Agent| agent.applicant == Some(join.applicant);
        if join.role != Role::Coordinator {
            return self.agent(join.role, &join.agent).filter(is_same);
        }
        self.agents_of(join.role).find(is_same)
    }

    /// Iterates over the sensor, responder and decoy that hold a name.
    pub fn agents_named(&self, name: &str) -> impl Iterator<Item = &Agent> {
        HOST_ROLES
            .into_iter()
            .filter_map(move |role| self.agent(role, name))
            .filter(|agent| !agent.has_freed_name())
    }

    fn check_name_is_own(&self, join: &Join, now: Timestamp) -> Result<(), Refusal> {
        for holder in self.agents_named(&join.agent).filter(|holder| self.can_still_renew(holder, now)) {
            let (role, agent) = (holder.role, holder.id.clone());
            if holder.revoked.is_some() {
                return Err(Refusal::Revoked { role, agent });
            }
            if !join.is_from_machine_of(holder) {
                return Err(Refusal::AgentExists { role, agent });
            }
        }
        Ok(())
    }

    fn spend_use(&mut self, id: TokenId, agent: &str, at: Timestamp) {
        let Some(Token { role, uses: Some(uses), .. }) = self.registry.tokens.get_mut(&id) else { return };
        uses.spent = uses.spent.saturating_add(1);
        if uses.spent >= uses.limit {
            let by = format!("{}/{agent}", uses.role_name(*role));
            self.close_token(id, TokenState::Used { by, at });
        }
    }
}

impl Join {
    fn may_use(&self, token: &Token, has_joined: bool) -> bool {
        let is_open = match token.state {
            TokenState::Open => true,
            TokenState::Used { .. } => has_joined,
            TokenState::Revoked { .. } | TokenState::Expired => false,
        };
        let name_fits = token.name.as_ref().is_none_or(|name| *name == self.agent);
        is_open && name_fits && token.uses.is_some() && token.admits(self.role)
    }

    fn is_from_machine_of(&self, agent: &Agent) -> bool {
        agent.applicant.is_some_and(|known| known.machine_sha256 == self.applicant.machine_sha256)
    }
}
