//! Applies the commands of the log to the ledger.

use super::{
    Actor, AllowEntry, Applied, Change, Command, EndReason, Ledger, Outcome, Refusal, Request, TokenState,
    allowlist::check_never_block,
    audit::outcome_text,
    context::{Context, check_name},
    expiry::Expiry,
};
use crate::BouncerScope;
use netguard_core::{
    decision::{Origin, Verb},
    net::{NeverBlockEntry, Prefix},
    time::Timestamp,
};

/// Maximum number of entries that one step of an expiry or a revert ends, so that it holds up no other command for
/// long. The leader repeats the command for the rest.
pub const MAX_STEP: usize = 1_000;
const MAX_EXPIRED_BEFORE_VERSION_7: usize = 10_000;

impl Ledger {
    /// Applies an entry of the log. If the request was applied before, returns its first outcome and changes
    /// nothing.
    ///
    /// The changes belong to revision `Applied::revision`. They are empty if nothing changed for responders.
    pub fn apply(&mut self, log_index: u64, request: &Request) -> (Applied, Vec<Change>) {
        self.log_index = log_index;
        if let Some(applied) = self.request_cache.get(request.id) {
            return (applied.clone(), Vec::new());
        }
        self.now = self.now.max(request.at.min(Timestamp::MAX_SANE));
        let mut context = Context {
            now: self.now,
            actor: &request.actor,
            trace: &request.trace,
            revision: self.revision + 1,
            changes: Vec::new(),
            audit_note: None,
            audit_subject: None,
            earlier_allowlist: self.allowlist.clone(),
        };
        let before = (self.version() >= 8 && request.command.undone_as().is_some()).then(|| self.clone());
        let outcome = self.execute(&mut context, request);
        if let Some(before) = before.filter(|_| outcome.as_ref().is_ok_and(|it| *it != Outcome::Unchanged)) {
            self.record_undoable(&before, &request.command, &context.changes);
        }
        if self.version() >= 6 {
            self.publish_holes(&mut context);
            self.follow_hosts(&request.command);
        }
        let Context { changes, audit_note: note, audit_subject, .. } = context;
        if !changes.is_empty() {
            self.revision += 1;
        }
        let mut text = outcome_text(&outcome, self.version());
        if let Some(note) = note {
            text = format!("{text} ({note})");
        }
        if request.command.is_audited() && !self.has_prolonged_login(&request.command) {
            let subject = self.subject_text(&request.command, audit_subject);
            self.audit.append(log_index, self.now, request, (subject, text), self.version() >= 4);
        }
        let applied = Applied { log_index, revision: self.revision, outcome };
        self.request_cache.insert(request.id, applied.clone());
        (applied, changes)
    }

    /// Executes a command. All checks come before the first change, so that a refused command leaves nothing
    /// but its audit entry.
    fn execute(&mut self, context: &mut Context<'_>, request: &Request) -> Result<Outcome, Refusal> {
        self.check_actor(context.actor)?;
        match &request.command {
            Command::Initialise { cluster, never_block } => {
                self.initialise(context, request, cluster, never_block)
            }
            Command::Propose { decision } => self.propose(context, decision),
            Command::AdminBlock { id, verb, prefix, ttl_seconds, reason, canary } => {
                self.admin_block(context, *id, *verb, (*prefix, None), *ttl_seconds, reason, *canary)
            }
            Command::AdminBlockAt { id, ports, prefix, ttl_seconds, reason, canary } => self.admin_block(
                context,
                *id,
                Verb::Block,
                (*prefix, Some(*ports)),
                *ttl_seconds,
                reason,
                *canary,
            ),
            Command::UnblockPrefix { prefix, reason } => self.unblock_prefix(context, prefix, reason),
            Command::UnblockDecision { id, reason } => self.unblock_decision(context, *id, reason),
            Command::UnblockDecisions { ids, reason } => self.unblock_decisions(context, ids, reason),
            Command::Release { id, imported_for, reason } => self.release(context, *id, imported_for, reason),
            Command::Prolong { ids, ttl_seconds, reason } => self.prolong(context, ids, *ttl_seconds, reason),
            Command::Undo { log_index, reason } => self.undo(context, *log_index, reason),
            Command::Detect(detection) => Ok(self.detect(context, detection)),
            Command::Expire => Ok(self.expire(context)),
            Command::AllowlistAdd { prefix, reason, expires_at } => {
                let (prefix, reason, expires_at) = (*prefix, reason.clone(), *expires_at);
                self.allowlist_add(context, &AllowEntry { prefix, reason, expires_at })
            }
            Command::Allow(allow) => self.allow(context, allow),
            Command::AgentsPrune { at_once } => Ok(self.agents_prune(context, *at_once)),
            Command::SensorNetworks { sensor, from, named } => self.sensor_networks(sensor, *from, named),
            Command::NetworksAccept { sensor, networks } => self.accept_networks(context, sensor, networks),
            Command::AllowlistRemove { prefix } => self.allowlist_remove(context, *prefix),
            Command::NeverBlockSet { owner, entries } => self.never_block_set(context, owner, entries),
            Command::PolicyApply { policy, base_version } => {
                self.apply_policy(context, policy, *base_version)
            }
            Command::TokenCreate { id, secret_sha256, role, name, ttl_seconds } => {
                self.token_create(context, *id, *secret_sha256, *role, name.as_deref(), *ttl_seconds)
            }
            Command::CountedTokenCreate(new) => self.counted_token_create(context, new),
            Command::Join(join) => self.join(context, join),
            Command::TokenRevoke { id } => self.token_revoke(context, *id),
            Command::Enrol { token, secret_sha256, agent, certificate_expires_at } => {
                let outcome = self.enrol(context, *token, secret_sha256, agent, *certificate_expires_at)?;
                if let Outcome::Enrolled { role, agent, .. } = &outcome {
                    self.authorities.record_renewal(*role, agent, context.now);
                }
                Ok(outcome)
            }
            Command::Renewed { role, agent, certificate_expires_at } => {
                let outcome = self.renewed(context, *role, agent, *certificate_expires_at)?;
                // An agent that requests a certificate may fail to store it. A coordinator records that one is used.
                if role.is_admin() || matches!(context.actor, Actor::Leader(_)) {
                    self.authorities.record_renewal(*role, agent, context.now);
                }
                Ok(outcome)
            }
            Command::AgentRevoke { role, agent, reason } => self.agent_revoke(context, *role, agent, reason),
            Command::MembershipChanged { what } => {
                context.check_text("a membership change", what)?;
                Ok(Outcome::Done)
            }
            Command::NotEnrolled(_) => Ok(Outcome::Done),
            Command::Import(import) => self.import(context, import, Origin::Import, None),
            Command::ImportAt { ports, import } => self.import(context, import, Origin::Import, Some(*ports)),
            Command::Feed(command) => self.change_feed(context, command),
            Command::Decoy(command) => self.change_decoys(context, command),
            Command::Model(command) => self.change_models(context, command),
            Command::Capture(command) => self.change_capture(context, command),
            Command::HostDeleted { host, deleted } => Ok(self.set_host_deleted(context, host, *deleted)),
            Command::AgentLeft { role, agent, left } => Ok(self.set_left(context, *role, agent, *left)),
            Command::Quality(command) => self.change_quality(context, command),
            Command::BouncerAdd { name, key_sha256 } => {
                self.bouncer_add(context, name, *key_sha256, BouncerScope::EveryBlock)
            }
            Command::BouncerAddFor { name, key_sha256, scope } => {
                self.bouncer_add(context, name, *key_sha256, *scope)
            }
            Command::Host { name, command } => self.change_host(context, name, command),
            Command::Access(command) => self.change_access(context, command),
            Command::Callers(report) => Ok(self.add_callers(context, report)),
            Command::ChannelSet(settings) => self.set_channel(context, settings),
            Command::ChannelRemove { name } => Ok(self.remove_channel(name)),
            Command::Signs(report) => Ok(self.add_signs(context, report)),
            Command::Expect { host, peer, reason } => {
                self.expect_peer(context, host, peer, reason.as_deref())
            }
            Command::BackupFetched => {
                self.backup_fetched_at = Some(context.now);
                Ok(Outcome::Done)
            }
            Command::Forget { address } => Ok(self.forget(*address, context.now)),
            Command::BouncerRemove { name } => self.bouncer_remove(name),
            Command::RolloutStage { id, canaries } => self.rollout_stage(context, *id, canaries),
            Command::RolloutPromote { id, why } => self.rollout_promote(context, *id, why),
            Command::RolloutRevert { id, why } => self.rollout_revert(context, *id, why),
            Command::BreakerTrip { responder, resets, why } => {
                self.breaker_trip(context, responder, *resets, why)
            }
            Command::BreakerReset { reason } => self.breaker_reset(context, reason),
            Command::RaiseVersion { to } => self.raise_version(*to),
            Command::SetClock { to } => {
                // The journal has times of the earlier clock.
                self.journal = Default::default();
                Ok(self.set_clock(context, *to))
            }
            Command::Content(command) => self.change_content(context, command),
            Command::Alert(command) => self.change_alerts(context, command),
            Command::Relay(command) => self.change_relay(context, command),
            Command::People(command) => self.change_people(context, command),
            Command::Identity(command) => self.change_identities(context, command),
            Command::Authority(command) => self.change_authorities(context, command),
            Command::AuditHead { last, head } => {
                context.check_text("a head of the audit trail", head)?;
                Ok(self.audit.record_head(*last, head))
            }
        }
    }

    fn initialise(
        &mut self,
        context: &mut Context<'_>,
        request: &Request,
        cluster: &str,
        never_block: &[NeverBlockEntry],
    ) -> Result<Outcome, Refusal> {
        if !self.id.is_empty() {
            return if self.cluster == cluster {
                Ok(Outcome::Unchanged)
            } else {
                Err(Refusal::BadValue {
                    what: format!("cluster {}", self.cluster),
                    takes: "no other name: it is initialised already".to_owned(),
                })
            };
        }
        check_name("a cluster's name", cluster)?;
        check_never_block(context, never_block)?;
        self.id = format!("{:032x}", request.id.0);
        cluster.clone_into(&mut self.cluster);
        if let Actor::Leader(node_id) = context.actor {
            self.registry.add_first_coordinator(*node_id, context.now);
        }
        if !never_block.is_empty() {
            self.computed_never_block.insert_mut("set-up".to_owned(), never_block.to_vec());
        }
        self.derive_computed();
        let all: Vec<Prefix> = self.derived.computed.entries().iter().map(|entry| entry.prefix).collect();
        self.update_never_block(context, all);
        Ok(Outcome::Done)
    }

    fn expire(&mut self, context: &mut Context<'_>) -> Outcome {
        let due: Vec<Expiry> = self
            .derived
            .expiries
            .iter()
            .take_while(|(at, _)| *at <= context.now)
            .take(if self.version() >= 7 { MAX_STEP } else { MAX_EXPIRED_BEFORE_VERSION_7 })
            .map(|(_, due)| *due)
            .collect();
        let (mut ids, mut claims, mut allowed, mut tokens) = (Vec::new(), Vec::new(), Vec::new(), 0);
        for due in due {
            match due {
                Expiry::Decision(id) => ids.push(id),
                Expiry::Claim(id) => claims.push(id),
                Expiry::Allowlist(prefix) => {
                    if self.remove_allowlist_entry(prefix) {
                        allowed.push(prefix);
                    }
                }
                Expiry::Token(id) => {
                    self.close_token(id, TokenState::Expired);
                    tokens += 1;
                }
            }
        }
        let allowlist = allowed.len() as u64;
        self.update_never_block(context, allowed);
        self.end_decisions(context, &ids, &EndReason::Expired);
        claims.retain(|id| self.decisions.live.contains_key(id));
        claims.iter().for_each(|id| self.show_next_claim(context, *id));
        if !claims.is_empty() {
            context.audit_note = Some(format!("{} continue for other reasons", claims.len()));
        }
        if ids.is_empty() && claims.is_empty() && allowlist == 0 && tokens == 0 {
            return Outcome::Unchanged;
        }
        Outcome::Expired { decisions: ids.len() as u64, allowlist, tokens }
    }
}
