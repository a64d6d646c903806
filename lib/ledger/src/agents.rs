//! Agents, their certificates, and the tokens with which they join.

use super::{
    Actor, Applicant, Ledger, Outcome, Refusal, SensorLocation, TokenId,
    context::{Context, check_name},
    departures::Departed,
    expiry::Expiry,
    sensor_location::LocationIndex,
};
use netguard_core::{
    identity::{Role, Token, TokenState, is_name},
    time::Timestamp,
};
use rpds::{RedBlackTreeMapSync, RedBlackTreeSetSync};
use std::time::Duration;

/// Maximum number of agents in the registry, including revoked ones: ten times the fleet with which one
/// coordinator was measured.
pub const MAX_AGENTS: usize = 100_000;
/// Maximum number of join tokens that are neither used nor expired: one for each agent of 10,000 hosts.
pub const MAX_OPEN_TOKENS: usize = 30_000;
const MAX_OPEN_TOKENS_BEFORE_VERSION_5: usize = 10_000;
/// Maximum number of used, expired and revoked tokens that are kept to be shown.
const MAX_CLOSED_TOKENS: usize = 1_000;
const MAX_TOKEN_TTL_SECONDS: u64 = 30 * 24 * 3600;
/// Time after its expiry in which a certificate can still be renewed. Until then no other agent gets the
/// agent's name, because the old certificate could be renewed for it.
pub const RENEWAL_GRACE: Duration = Duration::from_secs(14 * 24 * 3600);
/// The same in a cluster of version 3.
const RENEWAL_GRACE_V3: Duration = Duration::from_secs(72 * 3600);
/// Time for which an agent stays in the registry after it can no longer renew its certificate.
const SHOWN_AFTER_EXPIRY: Duration = Duration::from_secs(7 * 24 * 3600);
/// Maximum number of agents that one command removes from the registry, which takes a few milliseconds.
pub const MAX_PRUNED_AT_ONCE: usize = 1_000;

/// An agent in the registry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Agent {
    pub role: Role,
    pub id: String,
    pub enrolled_at: Timestamp,
    /// When the last certificate expires, or the epoch if that is not known.
    pub certificate_expires_at: Timestamp,
    pub revoked: Option<Revocation>,
    /// The token with which it enrolled. `None` for the first coordinator and for admins.
    pub token: Option<TokenId>,
    /// A coordinator's id in Raft.
    pub node_id: Option<u64>,
    /// The networks and addresses of a sensor. Set when it first connects to a cluster of version 4.
    pub place: Option<SensorLocation>,
    /// Set if its token counts hosts.
    pub applicant: Option<Applicant>,
    /// Whether it leaves by itself. Since version 5.
    pub ephemeral: bool,
    /// When it left, if it has not come back. Since version 5.
    pub left_at: Option<Timestamp>,
}

impl Agent {
    fn counts_as_sensor(&self) -> bool {
        self.role == Role::Sensor && self.revoked.is_none()
    }

    /// Returns whether the last certificate of a sensor, responder, relay or console has expired. Its host is off
    /// or no longer exists.
    #[must_use]
    pub fn has_expired(&self, now: Timestamp) -> bool {
        self.last_expiry().is_some_and(|end| end <= now)
    }

    /// Returns when the last certificate of a sensor, responder, relay or console expires. Admins and coordinators
    /// stay in the registry even after that, because a revoked one without an entry could act again.
    fn last_expiry(&self) -> Option<Timestamp> {
        self.role.is_agent().then_some(self.certificate_expires_at)
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Revocation {
    pub by: String,
    pub at: Timestamp,
    pub reason: String,
}

/// The registry of agents, and of the tokens with which they join.
#[derive(Debug, Clone)]
pub(crate) struct Registry {
    pub(crate) agents: RedBlackTreeMapSync<(Role, String), Agent>,
    pub(crate) tokens: RedBlackTreeMapSync<TokenId, Token>,
    /// Closed tokens in the order in which they were closed.
    pub(crate) closed: RedBlackTreeMapSync<u64, TokenId>,
    pub(crate) closed_so_far: u64,
    /// The id of the next coordinator. It only grows, so that no id is used twice.
    pub(crate) next_node_id: u64,
    /// Sensors, responders, relays and consoles, sorted by when their last certificates expire.
    pub(crate) by_end: RedBlackTreeSetSync<(Timestamp, Role, String)>,
    pub(crate) places: LocationIndex,
    /// Number of sensors in `agents` that are not revoked.
    pub(crate) sensors: usize,
    /// Stored since version 5.
    pub(crate) departed: Departed,
}

impl Default for Registry {
    fn default() -> Self {
        Self {
            agents: RedBlackTreeMapSync::new_sync(),
            tokens: RedBlackTreeMapSync::new_sync(),
            closed: RedBlackTreeMapSync::new_sync(),
            closed_so_far: 0,
            next_node_id: 1,
            by_end: RedBlackTreeSetSync::new_sync(),
            places: LocationIndex::default(),
            sensors: 0,
            departed: Departed::default(),
        }
    }
}

impl Registry {
    pub(super) fn index(&mut self) {
        self.departed.index();
        self.sensors = self.agents.values().filter(|agent| agent.counts_as_sensor()).count();
        (self.by_end, self.places) = (RedBlackTreeSetSync::new_sync(), LocationIndex::default());
        for agent in self.agents.values() {
            if let Some(end) = agent.last_expiry() {
                self.by_end.insert_mut((end, agent.role, agent.id.clone()));
            }
            self.places.add(&agent.id, agent.place.as_ref());
        }
    }

    /// Stores an agent, replacing the one with the same role and id.
    pub(super) fn insert(&mut self, agent: Agent) {
        self.remove(agent.role, &agent.id);
        if agent.left_at.is_some() {
            return self.departed.insert(agent);
        }
        self.sensors += usize::from(agent.counts_as_sensor());
        self.places.add(&agent.id, agent.place.as_ref());
        if let Some(end) = agent.last_expiry() {
            self.by_end.insert_mut((end, agent.role, agent.id.clone()));
        }
        self.agents.insert_mut((agent.role, agent.id.clone()), agent);
    }

    fn remove(&mut self, role: Role, id: &str) {
        let key = (role, id.to_owned());
        self.departed.remove(&key);
        let Some(agent) = self.agents.get(&key) else { return };
        self.sensors -= usize::from(agent.counts_as_sensor());
        self.places.remove(&agent.id, agent.place.as_ref());
        if let Some(end) = agent.last_expiry() {
            self.by_end.remove_mut(&(end, role, key.1.clone()));
        }
        self.agents.remove_mut(&key);
    }

    fn close(&mut self, id: TokenId, state: TokenState) {
        let Some(token) = self.tokens.get_mut(&id) else { return };
        let was_used = matches!(token.state, TokenState::Used { .. });
        token.state = state;
        if was_used {
            return;
        }
        self.closed.insert_mut(self.closed_so_far, id);
        self.closed_so_far += 1;
        while self.closed.size() > MAX_CLOSED_TOKENS {
            let Some((oldest, id)) = self.closed.first().map(|(number, id)| (*number, *id)) else { break };
            self.closed.remove_mut(&oldest);
            self.tokens.remove_mut(&id);
        }
    }

    /// Adds the coordinator with which the cluster begins.
    pub(super) fn add_first_coordinator(&mut self, node_id: u64, now: Timestamp) {
        let agent = Agent {
            role: Role::Coordinator,
            id: node_id.to_string(),
            enrolled_at: now,
            certificate_expires_at: Timestamp::default(),
            revoked: None,
            token: None,
            node_id: Some(node_id),
            place: None,
            applicant: None,
            ephemeral: false,
            left_at: None,
        };
        self.insert(agent);
        self.next_node_id = self.next_node_id.max(node_id.saturating_add(1));
    }
}

impl Ledger {
    pub(super) fn token_create(
        &mut self,
        context: &mut Context<'_>,
        id: TokenId,
        secret_sha256: [u8; 32],
        role: Role,
        name: Option<&str>,
        ttl_seconds: u64,
    ) -> Result<Outcome, Refusal> {
        let bad = |what: &str, takes: &str| {
            Err(Refusal::BadValue { what: what.to_owned(), takes: takes.to_owned() })
        };
        if !role.is_agent() && role != Role::Coordinator {
            let roles = if self.version() >= 5 {
                "sensor, responder, decoy, relay, console or coordinator"
            } else if self.version() >= 4 {
                "sensor, responder, relay, console or coordinator"
            } else {
                "sensor, responder or coordinator"
            };
            return bad("a join token's role", roles);
        }
        if name.is_some() && role == Role::Coordinator {
            return bad("a coordinator's join token", "no name: the cluster gives the node its number");
        }
        if let Some(name) = name {
            check_name("an agent's name", name)?;
        }
        if !(1..=MAX_TOKEN_TTL_SECONDS).contains(&ttl_seconds) {
            return bad("a join token's life", "1 s to 2592000 s (30 days)");
        }
        if self.registry.tokens.contains_key(&id) {
            return bad("a join token's id", "a new one: this id is in use, try again");
        }
        let limit = if self.version() >= 5 { MAX_OPEN_TOKENS } else { MAX_OPEN_TOKENS_BEFORE_VERSION_5 };
        if self.registry.tokens.size() - self.registry.closed.size() >= limit {
            return Err(Refusal::Full { what: "the list of open tokens".to_owned(), limit: limit as u64 });
        }
        let expires_at = context.now.saturating_add(Duration::from_secs(ttl_seconds));
        let token = Token {
            id,
            secret_sha256,
            role,
            name: name.map(str::to_owned),
            created_by: context.actor.to_string(),
            created_at: context.now,
            expires_at,
            state: TokenState::Open,
            uses: None,
        };
        self.registry.tokens.insert_mut(id, token);
        self.derived.expiries.insert_mut((expires_at, Expiry::Token(id)));
        Ok(Outcome::Token { id, expires_at })
    }

    pub(super) fn token_revoke(
        &mut self,
        context: &mut Context<'_>,
        id: TokenId,
    ) -> Result<Outcome, Refusal> {
        let token = self.registry.tokens.get(&id).ok_or(Refusal::Token)?;
        match token.state {
            TokenState::Open => {}
            // It would still enrol the second agents of its hosts.
            TokenState::Used { .. } if token.uses.is_some() => {}
            TokenState::Revoked { .. } => return Ok(Outcome::Unchanged),
            TokenState::Used { .. } | TokenState::Expired => return Err(Refusal::Token),
        }
        self.close_token(id, TokenState::Revoked { by: context.actor.to_string(), at: context.now });
        Ok(Outcome::Done)
    }

    pub(super) fn close_token(&mut self, id: TokenId, state: TokenState) {
        if let Some(token) = self.registry.tokens.get(&id) {
            self.derived.expiries.remove_mut(&(token.expires_at, Expiry::Token(id)));
        }
        self.registry.close(id, state);
    }

    /// Uses the token and adds the agent to the registry. A refused attempt does not use up the token.
    pub(super) fn enrol(
        &mut self,
        context: &mut Context<'_>,
        token_id: TokenId,
        secret_sha256: &[u8; 32],
        requested_id: &str,
        certificate_expires_at: Timestamp,
    ) -> Result<Outcome, Refusal> {
        let token = self.unexpired_token(token_id, secret_sha256, context.now)?;
        if token.state != TokenState::Open {
            return Err(Refusal::Token);
        }
        let name = match token.name.as_deref() {
            Some(name) if requested_id.is_empty() || requested_id == name => name,
            Some(_) => return Err(Refusal::Token),
            None => requested_id,
        };
        let (role, name) = (token.role, name.to_owned());
        let (agent, node_id) =
            self.add_agent(context, token_id, role, &name, certificate_expires_at, None)?;
        self.close_token(token_id, TokenState::Used { by: format!("{role}/{agent}"), at: context.now });
        Ok(Outcome::Enrolled { role, agent, node_id })
    }

    /// Returns the token if it has this secret and its time has not run out.
    pub(super) fn unexpired_token(
        &self,
        id: TokenId,
        secret_sha256: &[u8; 32],
        now: Timestamp,
    ) -> Result<&Token, Refusal> {
        let token = self.registry.tokens.get(&id).ok_or(Refusal::Token)?;
        let secret_differs =
            token.secret_sha256.iter().zip(secret_sha256).fold(0, |differs, (a, b)| differs | (a ^ b)) != 0;
        if secret_differs || token.expires_at <= now { Err(Refusal::Token) } else { Ok(token) }
    }

    /// Adds an agent under a free name, or a coordinator under the next number. Returns the name and the number.
    pub(super) fn add_agent(
        &mut self,
        context: &Context<'_>,
        token_id: TokenId,
        role: Role,
        name: &str,
        certificate_expires_at: Timestamp,
        applicant: Option<Applicant>,
    ) -> Result<(String, Option<u64>), Refusal> {
        let node_id = (role == Role::Coordinator).then_some(self.registry.next_node_id);
        let agent = node_id.map_or_else(|| name.to_owned(), |node_id| node_id.to_string());
        check_name("an agent's name", &agent)?;
        let ephemeral = self.token(token_id).and_then(|token| token.uses).is_some_and(|uses| uses.ephemeral);
        match self.agent(role, &agent).filter(|known| !(ephemeral && known.has_freed_name())) {
            None if self.registry.agents.size() >= MAX_AGENTS => {
                return Err(Refusal::Full {
                    what: "the registry of agents".to_owned(),
                    limit: MAX_AGENTS as u64,
                });
            }
            None => {}
            Some(known) if known.revoked.is_none() && self.can_still_renew(known, context.now) => {
                return Err(Refusal::AgentExists { role, agent });
            }
            Some(known) if self.can_still_renew(known, context.now) => {
                return Err(Refusal::Revoked { role, agent });
            }
            Some(_) => {}
        }
        let row = Agent {
            role,
            id: agent.clone(),
            enrolled_at: context.now,
            certificate_expires_at,
            revoked: None,
            token: Some(token_id),
            node_id,
            place: None,
            applicant,
            ephemeral,
            left_at: None,
        };
        self.registry.insert(row);
        if let Some(node_id) = node_id {
            self.registry.next_node_id = node_id.saturating_add(1);
        }
        Ok((agent, node_id))
    }

    /// Returns whether an agent's last certificate can still be renewed, or could be if the agent were not
    /// revoked.
    pub(super) fn can_still_renew(&self, known: &Agent, now: Timestamp) -> bool {
        let until = |grace| known.certificate_expires_at.saturating_add(grace) > now;
        if self.version() < 4 {
            return known.revoked.is_none() || until(RENEWAL_GRACE_V3);
        }
        until(RENEWAL_GRACE)
    }

    pub(super) fn renewed(
        &mut self,
        context: &mut Context<'_>,
        role: Role,
        agent: &str,
        certificate_expires_at: Timestamp,
    ) -> Result<Outcome, Refusal> {
        if self.agent(role, agent).is_none() {
            if !role.is_admin() {
                return Err(Refusal::NoAgent { role, agent: agent.to_owned() });
            }
            // Admins' certificates are issued without the cluster, so an admin is added to the registry when the
            // certificate is renewed.
            self.add_admin(context, role, agent)?;
        }
        let Some(mut row) = self.agent(role, agent).cloned() else { return Ok(Outcome::Unchanged) };
        if row.revoked.is_some() {
            return Err(Refusal::Revoked { role, agent: agent.to_owned() });
        }
        row.certificate_expires_at = row.certificate_expires_at.max(certificate_expires_at);
        self.registry.insert(row);
        Ok(Outcome::Done)
    }

    pub(super) fn agent_revoke(
        &mut self,
        context: &mut Context<'_>,
        role: Role,
        agent: &str,
        reason: &str,
    ) -> Result<Outcome, Refusal> {
        context.check_text("reason", reason)?;
        if self.agent(role, agent).is_none() {
            if !role.is_admin() {
                return Err(Refusal::NoAgent { role, agent: agent.to_owned() });
            }
            self.add_admin(context, role, agent)?;
        }
        let Some(mut row) = self.agent(role, agent).cloned() else { return Ok(Outcome::Unchanged) };
        if row.revoked.is_some() {
            return Ok(Outcome::Unchanged);
        }
        row.revoked =
            Some(Revocation { by: context.actor.to_string(), at: context.now, reason: reason.to_owned() });
        self.registry.insert(row);
        Ok(Outcome::Done)
    }

    fn add_admin(&mut self, context: &Context<'_>, role: Role, agent: &str) -> Result<(), Refusal> {
        if !is_name(agent) {
            return Err(Refusal::NoAgent { role, agent: agent.to_owned() });
        }
        if self.registry.agents.size() >= MAX_AGENTS {
            return Err(Refusal::Full {
                what: "the registry of agents".to_owned(),
                limit: MAX_AGENTS as u64,
            });
        }
        let row = Agent {
            role,
            id: agent.to_owned(),
            enrolled_at: context.now,
            certificate_expires_at: Timestamp::default(),
            revoked: None,
            token: None,
            node_id: None,
            place: None,
            applicant: None,
            ephemeral: false,
            left_at: None,
        };
        self.registry.insert(row);
        Ok(())
    }

    /// Checks that the actor is neither revoked nor signed out, since the coordinator that received the command may
    /// have an outdated ledger.
    ///
    /// Errors: [`Refusal::Barred`] and [`Refusal::SignedOut`], since version 4.
    pub(super) fn check_actor(&self, actor: &Actor) -> Result<(), Refusal> {
        let identity = match actor {
            Actor::Identity(identity) => identity,
            Actor::Person(person) => return self.check_signed_in(person),
            Actor::Judge(_) | Actor::Leader(_) => return Ok(()),
        };
        let is_revoked = |row: &Agent| row.revoked.is_some();
        if self.version() >= 4 && self.agent(identity.role, &identity.id).is_some_and(is_revoked) {
            return Err(Refusal::Barred { role: identity.role, agent: identity.id.clone() });
        }
        Ok(())
    }

    /// Iterates over the sensors, responders, relays and consoles whose last certificates expired too long ago to be
    /// renewed, those with the earliest expiry first. Revoked agents are included, since their certificates
    /// have expired too.
    pub fn unrenewable_agents(&self, now: Timestamp) -> impl Iterator<Item = &Agent> {
        let rows = &self.registry;
        let is_long_gone = move |end: Timestamp| end.saturating_add(RENEWAL_GRACE) <= now;
        rows.by_end
            .iter()
            .take_while(move |(end, ..)| is_long_gone(*end))
            .filter_map(|(_, role, id)| rows.agents.get(&(*role, id.clone())))
    }

    /// Returns when the next agent leaves the registry because its certificate can no longer be renewed.
    #[must_use]
    pub fn next_agent_removal(&self) -> Option<Timestamp> {
        let (end, ..) = self.registry.by_end.first()?;
        Some(end.saturating_add(RENEWAL_GRACE + SHOWN_AFTER_EXPIRY))
    }

    /// Removes agents that can no longer renew their certificates: all of them with `at_once`, otherwise
    /// those that have been shown for long enough.
    pub(super) fn agents_prune(&mut self, context: &Context<'_>, at_once: bool) -> Outcome {
        let shown = if at_once { Duration::ZERO } else { SHOWN_AFTER_EXPIRY };
        let leaving = self.unrenewable_agents(context.now.saturating_sub(shown)).take(MAX_PRUNED_AT_ONCE);
        let leaving: Vec<_> = leaving.map(|agent| (agent.role, agent.id.clone())).collect();
        for (role, id) in &leaving {
            self.remove_agent(*role, id);
        }
        if leaving.is_empty() { Outcome::Unchanged } else { Outcome::Pruned(leaving.len() as u64) }
    }

    pub(super) fn remove_agent(&mut self, role: Role, id: &str) {
        self.registry.remove(role, id);
        if role == Role::Responder && self.version() >= 5 && self.breaker.open_since.is_none() {
            self.breaker.trips.remove(id);
        }
        if role == Role::Decoy {
            self.decoys.ports.remove_mut(id);
        }
    }

    /// Returns the number of responders that may enforce decisions, at most `most`.
    pub(super) fn count_responders(&self, now: Timestamp, most: usize) -> usize {
        self.count_agents(Role::Responder, now, most)
    }

    /// Returns the number of agents with this role that are not revoked, at most `most`. Since version 4, those
    /// whose certificates have expired do not count.
    pub(super) fn count_agents(&self, role: Role, now: Timestamp, most: usize) -> usize {
        let counts =
            |agent: &&Agent| agent.revoked.is_none() && !(self.version() >= 4 && agent.has_expired(now));
        self.agents_of(role).filter(counts).take(most).count()
    }

    /// Iterates over the agents with this role by id, without those that have left.
    pub fn agents_of(&self, role: Role) -> impl Iterator<Item = &Agent> {
        let from_first = self.registry.agents.range((role, String::new())..).map(|(_, agent)| agent);
        from_first.take_while(move |agent| agent.role == role)
    }

    /// Returns the number of rows in the registry, in constant time.
    #[must_use]
    pub fn agent_count(&self) -> usize {
        self.registry.agents.size()
    }

    /// Returns the number of sensors that are not revoked and have not left, in constant time.
    #[must_use]
    pub fn sensor_count(&self) -> usize {
        self.registry.sensors
    }
}
