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
    plural::counted,
};
use netguard_ledger::{Command, Ledger, MAX_UNBLOCK, Outcome};
use netguard_proto::{convert, v1};
use std::time::Duration;

/// The most hosts that are named in the answer to a block.
const MAX_NAMED_HOSTS: usize = 5;

/// What to unblock.
#[derive(Debug, Clone, PartialEq, Eq)]
enum UnblockTarget {
    /// All decisions about sources within the prefix.
    Sources(Prefix),
    Decision(DecisionId),
    /// Several decisions. Those that have ended are skipped.
    Decisions(DecisionId, Vec<DecisionId>),
    /// The claim on a decision that was imported for this reason. Other claims stay.
    ImportedClaim(DecisionId, String),
}

impl Service {
    pub(crate) async fn block(
        &self,
        by: ChangeContext,
        request: v1::BlockRequest,
    ) -> Result<Written, ServiceError> {
        let v1::BlockRequest { prefix, ports, verb, ttl_seconds, reason, canary, .. } = request;
        let (ports, prefix, verb) = (parse_ports(&ports)?, text::parse_prefix(&prefix)?, block_verb(verb)?);
        let writer = self.writer("block", by);
        refuse_own_address(&prefix, &writer.caller)?;
        let ttl_seconds =
            if ttl_seconds == 0 { self.ledger().policy().default_ttl_seconds } else { ttl_seconds };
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
                    decisions => counted(decisions.len(), "decision"),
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
        request: v1::UnblockRequest,
    ) -> Result<Written, ServiceError> {
        let v1::UnblockRequest { what, imported_for, also, reason, exact, .. } = request;
        let target = unblock_target(&self.complete_id(&what).await?, imported_for, &also)?;
        let writer = self.writer("unblock", by);
        let reason = convert::text("reason", reason)?;
        let command = match target.clone() {
            UnblockTarget::Sources(prefix) if exact => {
                let ids = decisions_about(&self.ledger(), prefix);
                if ids.is_empty() {
                    let error = ServiceError::not_found(format!("no decision is about exactly {prefix}"));
                    return Err(not_found::name_covering_decision(error, &self.ledger(), prefix));
                }
                Command::UnblockDecisions { ids, reason }
            }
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
                text::describe_lifted(outcome).unwrap_or_else(|| "there was nothing to unblock".to_owned())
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

    /// Moves the end of a decision, or of all enforced ones about a source.
    pub(crate) async fn prolong(
        &self,
        by: ChangeContext,
        request: v1::ProlongRequest,
    ) -> Result<Written, ServiceError> {
        let v1::ProlongRequest { what, ttl_seconds, reason, .. } = request;
        let (what, ledger) = (self.complete_id(&what).await?, self.ledger());
        let mut ids = match what.parse::<DecisionId>() {
            Ok(id) => vec![id],
            Err(_) => decisions_about(&ledger, text::parse_prefix(&what)?),
        };
        ids.retain(|id| ledger.decision(*id).is_some_and(|decision| !decision.is_simulated()));
        if ids.is_empty() {
            let what = text::escape_input(&what);
            return Err(ServiceError::not_found(format!("no enforced decision is about exactly {what}")));
        }
        let command = Command::Prolong { ids, ttl_seconds, reason: convert::text("reason", reason)? };
        let describe = |outcome: &Outcome| match outcome {
            Outcome::Decisions(decisions) => {
                let ends = decisions.iter().map(|Decision { verb, target, expires_at, .. }| {
                    format!(
                        "{target} stays {} until {}",
                        not_found::participle(*verb),
                        text::format_time(*expires_at)
                    )
                });
                ends.collect::<Vec<_>>().join("; ")
            }
            _ => "it lasts longer than that already".to_owned(),
        };
        self.writer("prolong", by).commit_and_describe(command, describe).await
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
            "not unblocked yet on {first}{others}: a host whose responder is not connected keeps the block until it connects or the block ends"
        ))
    }
}

/// Returns the decisions about exactly this source, whatever their verbs and ports.
fn decisions_about(ledger: &Ledger, source: Prefix) -> Vec<DecisionId> {
    let verbs = [Verb::Block, Verb::Throttle].into_iter();
    verbs.flat_map(|verb| ledger.decisions_about(source, verb)).map(|decision| decision.id).collect()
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

/// Converts the verb of a block, which is [`Verb::Block`] unless the client names one.
pub(super) fn block_verb(verb: i32) -> Result<Verb, ServiceError> {
    if verb == 0 { Ok(Verb::Block) } else { Ok(convert::verb(verb)?) }
}

pub(super) fn parse_ports(text: &str) -> Result<Option<Ports>, ServiceError> {
    let ports = (!text.is_empty()).then(|| text.parse::<Ports>());
    ports.transpose().map_err(|error| ServiceError::invalid(error.to_string()))
}

/// Returns what to unblock: `what`, and the decisions with the ids in `also`.
fn unblock_target(
    what: &str,
    imported_for: Option<String>,
    also: &[String],
) -> Result<UnblockTarget, ServiceError> {
    if !also.is_empty() {
        if imported_for.is_some() || also.len() >= MAX_UNBLOCK {
            return Err(ServiceError::invalid(format!(
                "`also` takes fewer than {MAX_UNBLOCK} ids, and no imported_for beside it"
            )));
        }
        let parse_id = |text: &str| {
            let invalid =
                |_| ServiceError::invalid(format!("`{}` is no decision id", text::escape_input(text)));
            text.parse::<DecisionId>().map_err(invalid)
        };
        let others = also.iter().map(|id| parse_id(id)).collect::<Result<_, _>>()?;
        return Ok(UnblockTarget::Decisions(parse_id(what)?, others));
    }
    match (what.parse::<DecisionId>(), imported_for) {
        (Ok(id), Some(imported_for)) => Ok(UnblockTarget::ImportedClaim(id, imported_for)),
        (Ok(id), None) => Ok(UnblockTarget::Decision(id)),
        (Err(_), imported_for) => {
            let prefix = text::parse_prefix(what)?;
            if imported_for.is_some() {
                return Err(ServiceError::invalid("imported_for needs a decision id in `what`"));
            }
            Ok(UnblockTarget::Sources(prefix))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_decision_can_lose_an_imported_claim() {
        let id = format!("{:032x}", 7);
        let reason = || Some("daily list".to_owned());
        assert!(matches!(unblock_target(&id, reason(), &[]), Ok(UnblockTarget::ImportedClaim(..))));
        assert!(matches!(unblock_target(&id, None, &[]), Ok(UnblockTarget::Decision(_))));
        assert!(matches!(unblock_target("192.0.2.1", None, &[]), Ok(UnblockTarget::Sources(_))));
        assert!(unblock_target("192.0.2.1", reason(), &[]).is_err());
    }

    #[test]
    fn only_ids_can_be_lifted_together() {
        let id = format!("{:032x}", 7);
        let also = std::slice::from_ref(&id);
        assert!(
            matches!(unblock_target(&id, None, also), Ok(UnblockTarget::Decisions(_, others)) if others.len() == 1)
        );
        assert!(unblock_target("192.0.2.1", None, also).is_err());
        assert!(unblock_target(&id, None, &["192.0.2.1".to_owned()]).is_err());
        assert!(unblock_target(&id, Some("daily list".to_owned()), also).is_err());
        assert!(unblock_target(&id, None, &vec![id.clone(); MAX_UNBLOCK]).is_err());
    }
}
