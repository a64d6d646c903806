//! Blocks and unblocks on an admin's request.

use super::{
    Service,
    error::ServiceError,
    not_found, text,
    writer::{ChangeContext, Written},
};
use crate::caller::Caller;
use netguard_core::{
    decision::{Decision, DecisionId, Origin, Ports, Target, Verb},
    net::Prefix,
};
use netguard_ledger::{Command, Ledger, Outcome};
use netguard_proto::convert;
use std::time::Duration;

/// The most hosts that are named in the answer to a block.
const MAX_NAMED_HOSTS: usize = 5;

/// A source to block or throttle.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Block {
    pub(crate) prefix: Prefix,
    pub(crate) verb: Verb,
    /// `None`: all ports.
    pub(crate) ports: Option<Ports>,
    /// `None`: for as long as the policy says.
    pub(crate) ttl_seconds: Option<u64>,
    pub(crate) reason: String,
    /// Whether it is enforced on canaries first even if it is small.
    pub(crate) canary: bool,
}

/// What to unblock.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum UnblockTarget {
    /// All decisions about sources within the prefix.
    Sources(Prefix),
    Decision(DecisionId),
    /// Several decisions. Those that have ended are skipped.
    Decisions(DecisionId, Vec<DecisionId>),
    /// The claim on a decision that was imported for this reason. Other claims stay.
    ImportedClaim(DecisionId, String),
}

impl Service {
    pub(crate) async fn block(&self, by: ChangeContext, block: Block) -> Result<Written, ServiceError> {
        let writer = self.writer("block", by);
        let Block { prefix, ports, verb, ttl_seconds, reason, canary } = block;
        refuse_own_address(&prefix, &writer.caller)?;
        let ttl_seconds = ttl_seconds.unwrap_or_else(|| self.ledger().policy().default_ttl_seconds);
        let id = writer.decision_id();
        let reason = convert::text("reason", reason)?;
        let mut incoming = Vec::new();
        if (verb, ports) == (Verb::Block, Some(Ports::Outgoing)) {
            let (id, reason) = (DecisionId(!id.0), reason.clone());
            let command = Command::AdminBlock { id, verb, prefix, ttl_seconds, reason, canary };
            if let Ok(Outcome::Decisions(decisions)) = writer.commit_chunk(1, command).await?.outcome {
                incoming = decisions;
            }
        }
        let command = match ports {
            None => Command::AdminBlock { id, verb, prefix, ttl_seconds, reason, canary },
            Some(ports) if verb == Verb::Block => {
                Command::AdminBlockAt { id, ports, prefix, ttl_seconds, reason, canary }
            }
            Some(_) => {
                return Err(ServiceError::invalid("a throttle applies to all ports: leave out the ports"));
            }
        };
        let mut written = writer
            .commit_and_describe(command, |outcome| match outcome {
                Outcome::Decisions(decisions) => match decisions.as_slice() {
                    [decision] => describe_block(&self.ledger(), decision, id, ttl_seconds),
                    decisions => text::format_count(decisions.len(), "decision"),
                },
                _ => format!("{verb} {prefix} was already in force"),
            })
            .await?;
        written.total = written.total.map(|total| total + incoming.len() as u64);
        written.decisions.append(&mut incoming);
        written.notes.extend(name_own_hosts(&self.ledger(), prefix));
        Ok(written)
    }

    pub(crate) async fn unblock(
        &self,
        by: ChangeContext,
        target: UnblockTarget,
        reason: String,
    ) -> Result<Written, ServiceError> {
        let writer = self.writer("unblock", by);
        let reason = convert::text("reason", reason)?;
        let command = match target.clone() {
            UnblockTarget::Sources(prefix) => Command::UnblockPrefix { prefix, reason },
            UnblockTarget::ImportedClaim(id, imported_for) => Command::Release { id, imported_for, reason },
            UnblockTarget::Decisions(first, others) => {
                let others = others.into_iter().filter(|id| *id != first);
                Command::UnblockDecisions { ids: std::iter::once(first).chain(others).collect(), reason }
            }
            UnblockTarget::Decision(id) => Command::UnblockDecision { id, reason },
        };
        let lifted = writer.commit_and_describe(command, |outcome| match outcome {
            Outcome::Released(decision) => {
                let Decision { verb, target, reason, expires_at, .. } = decision.as_ref();
                let (done, until) = (not_found::participle(*verb), text::format_time(*expires_at));
                format!("{target} stays {done} until {until} for another reason: {reason}")
            }
            outcome => {
                text::describe_lifted(outcome).unwrap_or_else(|| "there was nothing to lift".to_owned())
            }
        });
        let mut written = lifted.await.map_err(|error| match target {
            UnblockTarget::Decision(id)
            | UnblockTarget::Decisions(id, _)
            | UnblockTarget::ImportedClaim(id, _) => {
                not_found::name_ended_decision(error, &self.ledger(), id)
            }
            UnblockTarget::Sources(prefix) => {
                not_found::name_covering_decision(error, &self.ledger(), prefix)
            }
        })?;
        if written.decisions.iter().any(|decision| decision.origin == Origin::Feed) {
            written.notes.push(
                "a feed that still lists it blocks it again within a day, unless it is on the allowlist"
                    .to_owned(),
            );
        }
        if let [Decision { target: Target::Source(source) | Target::SourceAt(_, source), .. }] =
            written.decisions.as_slice()
        {
            written.notes.extend(not_found::describe_covering_decision(&self.ledger(), *source));
        }
        if !written.decisions.is_empty() {
            written.notes.extend(self.describe_unreached().await);
        }
        Ok(written)
    }

    /// Names the hosts that keep a lifted block, since their responders are away.
    async fn describe_unreached(&self) -> Option<String> {
        // A coordinator that has failed answers late, and must not delay an unblock.
        let fleet = tokio::time::timeout(Duration::from_millis(300), self.fleet()).await.ok()?;
        let (ledger, role) = (self.ledger(), netguard_core::identity::Role::Responder);
        let enrolled =
            ledger.agents().filter(|it| it.role == role && it.revoked.is_none() && it.left_at.is_none());
        let mut away = enrolled.filter(|it| !fleet.get(role, &it.id).is_some_and(|status| status.connected));
        let first = &away.next()?.id;
        let others = match away.count() {
            0 => String::new(),
            more => format!(" and {more} more"),
        };
        Some(format!(
            "not lifted yet on {first}{others}: a host whose responder is not connected keeps the block until it connects or the block ends"
        ))
    }
}

/// Returns a warning for each enrolled host with an address in the prefix.
fn name_own_hosts(ledger: &Ledger, prefix: Prefix) -> Vec<String> {
    let mut hosts = ledger.hosts_within(prefix);
    let named = hosts.by_ref().take(MAX_NAMED_HOSTS).map(|(address, name)| {
        let within = if prefix.is_host() { String::new() } else { format!("{prefix} contains ") };
        format!("{within}{address}: this is your host {name}, and the decision stops its traffic to your other hosts")
    });
    let mut notes: Vec<String> = named.collect();
    let more = hosts.count();
    notes.extend((more > 0).then(|| format!("{prefix} contains further addresses of your hosts: {more}")));
    notes
}

/// Describes the result of a block. `id` is the id that a new decision would have, `ttl_seconds` the requested
/// duration.
fn describe_block(ledger: &Ledger, decision: &Decision, id: DecisionId, ttl_seconds: u64) -> String {
    let Decision { verb, target, expires_at, .. } = decision;
    let (requested, until) =
        (text::format_duration(Duration::from_secs(ttl_seconds)), text::format_time(*expires_at));
    let pending = ledger.rollout_of(decision.id).filter(|rollout| rollout.ended_at.is_none());
    let rollout_note = pending.map_or_else(String::new, |rollout| {
        format!("; rollout {} enforces it on a few hosts first", rollout.id)
    });
    if expires_at.since(ledger.now()) > Duration::from_secs(ttl_seconds) {
        let done = not_found::participle(*verb);
        return format!(
            "{target} stays {done} until {until}, longer than the requested {requested}: to shorten it, unblock it first{rollout_note}"
        );
    }
    let existing = if decision.id == id { "" } else { "; the decision already existed" };
    format!("{verb} {target} for {requested}, until {until}{existing}{rollout_note}")
}

/// Refuses a prefix that contains an address from which the caller acts: its own, and that of the browser if it is a
/// console. The ledger protects these addresses too, but only after it has learned them.
pub(super) fn refuse_own_address(prefix: &Prefix, caller: &Caller) -> Result<(), ServiceError> {
    let browser = caller.client_address;
    if let Some(own) = browser.filter(|address| prefix.contains(*address)) {
        return Err(ServiceError::precondition(format!(
            "{prefix} contains {own}, from where you use the console: you would lock yourself out"
        )));
    }
    let own = caller.remote.ip();
    if !prefix.contains(own) {
        return Ok(());
    }
    let whose = if browser.is_some() { "of the console" } else { "you are connected from" };
    Err(ServiceError::precondition(format!(
        "{prefix} contains {own}, the address {whose}: you would lock yourself out"
    )))
}
