//! The audit trail.

pub use netguard_core::audit_chain::{MAX_AUDIT, MAX_AUDIT_BY_PEOPLE};

use super::{Command, Ledger, Outcome, Refusal, Request};
use netguard_core::{
    audit_chain::{AuditChain, AuditEntry, RENEW},
    decision::{Decision, DecisionId},
    escape::beginning,
    net::Prefix,
    time::Timestamp,
};
use rpds::RedBlackTreeMapSync;
use std::{collections::BTreeSet, ops::Bound};

/// Maximum number of targets that a subject names, and the longest reason in it, in bytes.
const MAX_TARGETS: usize = 20;
const MAX_REASON: usize = 512;

/// The audit trail: the latest entries, oldest first.
#[derive(Debug, Clone, Default)]
pub(crate) struct Audit {
    pub(crate) entries: RedBlackTreeMapSync<u64, AuditEntry>,
    pub(crate) written: u64,
    /// Entries of people's actions that are older than these.
    pub(crate) by_people: RedBlackTreeMapSync<u64, AuditEntry>,
    /// Proves that the trail is complete. Since version 4.
    pub(crate) chain: AuditChain,
}

impl Audit {
    /// Appends an entry. With `is_chained`, as since version 4, it becomes a leaf of the trees, and entries of
    /// people's actions are kept when they are no longer among the latest.
    pub(super) fn append(
        &mut self,
        log_index: u64,
        at: Timestamp,
        request: &Request,
        (subject, outcome): (String, String),
        is_chained: bool,
    ) {
        self.written += 1;
        let entry = AuditEntry {
            number: self.written,
            log_index,
            at,
            actor: request.actor.to_string(),
            action: request.command.action().to_owned(),
            subject,
            outcome,
            trace: request.trace.clone(),
        };
        if is_chained {
            self.chain.append(&entry.leaf());
        }
        self.entries.insert_mut(entry.number, entry);
        if self.entries.size() <= MAX_AUDIT {
            return;
        }
        let Some(oldest) = self.entries.first().map(|(_, oldest)| oldest.clone()) else { return };
        self.entries.remove_mut(&oldest.number);
        if !is_chained {
            return;
        }
        self.chain.drop_entry(&oldest.leaf());
        if oldest.is_by_person() {
            self.by_people.insert_mut(oldest.number, oldest);
        }
        if self.by_people.size() > MAX_AUDIT_BY_PEOPLE
            && let Some(oldest) = self.by_people.first().map(|(_, oldest)| oldest.clone())
        {
            self.by_people.remove_mut(&oldest.number);
            self.chain.drop_entry_of_person(&oldest.leaf());
        }
    }

    pub(super) fn entries_after(&self, number: u64, limit: usize) -> impl Iterator<Item = &AuditEntry> {
        let later = (Bound::Excluded(number), Bound::Unbounded);
        let by_people = self.by_people.range::<u64, _>(later);
        by_people.chain(self.entries.range::<u64, _>(later)).map(|(_, entry)| entry).take(limit)
    }

    /// Iterates over at most `limit` entries with numbers below `number`, newest first.
    pub(super) fn entries_before(&self, number: u64, limit: usize) -> impl Iterator<Item = &AuditEntry> {
        let earlier = (Bound::Unbounded, Bound::Excluded(number));
        let by_people = self.by_people.range::<u64, _>(earlier).rev();
        self.entries.range::<u64, _>(earlier).rev().chain(by_people).map(|(_, entry)| entry).take(limit)
    }

    pub(super) fn last_number(&self) -> u64 {
        self.written
    }

    /// Stores a signed head, if it covers more entries than the latest one.
    pub(super) fn record_head(&mut self, last: u64, head: &str) -> Outcome {
        if last <= self.chain.signed_to {
            return Outcome::Unchanged;
        }
        self.chain.signed_to = last;
        head.clone_into(&mut self.chain.head);
        Outcome::Done
    }
}

impl Ledger {
    /// Returns the subject of the audit entry for a command that was just executed. Since version 8, it names the
    /// targets of decisions instead of their ids, and ends with the reason that a person gave.
    pub(super) fn subject_text(&self, command: &Command, given: Option<String>) -> String {
        if self.version() < 8 {
            return command.subject();
        }
        let subject = given.or_else(|| self.name_targets(command)).unwrap_or_else(|| command.subject());
        match command.reason() {
            "" => subject,
            reason => format!("{subject}: {}", beginning(reason, MAX_REASON)),
        }
    }

    /// Names the targets of a command that has only ids, also if it had no effect. `None`: they are no longer stored.
    fn name_targets(&self, command: &Command) -> Option<String> {
        let stored = |ids: &[DecisionId]| {
            let ids: BTreeSet<_> = ids.iter().copied().collect();
            let ended = self.ended_decisions().map(|it| &it.decision).filter(|it| ids.contains(&it.id));
            let found: Vec<_> = ids.iter().filter_map(|id| self.decision(*id)).chain(ended).collect();
            (!found.is_empty()).then_some(found)
        };
        match command {
            Command::UnblockDecision { id, .. } => Some(targets(stored(&[*id])?.into_iter())),
            Command::UnblockDecisions { ids, .. } => Some(targets(stored(ids)?.into_iter())),
            Command::Prolong { ids, ttl_seconds, .. } => {
                let decisions = stored(ids)?;
                let verbs: BTreeSet<_> = decisions.iter().map(|it| it.verb.name()).collect();
                let verbs = Vec::from_iter(verbs).join(" and ");
                Some(format!("{verbs} of {} for {ttl_seconds} s", targets(decisions.into_iter())))
            }
            Command::Undo { log_index, .. } => {
                let mut entries = self.audit.entries_before(u64::MAX, MAX_AUDIT);
                let entry = entries.find(|entry| entry.log_index == *log_index)?;
                let mut words =
                    entry.subject.split([' ', ',']).map(|word| word.strip_suffix(':').unwrap_or(word));
                let target = words.find_map(|word| word.parse::<Prefix>().ok());
                let about = target.map(|target| format!(" about {target}")).unwrap_or_default();
                Some(format!("change {}{about}", entry.number))
            }
            _ => None,
        }
    }
}

/// Names the targets of decisions, each once.
pub(super) fn targets<'a>(decisions: impl Iterator<Item = &'a Decision>) -> String {
    let all: BTreeSet<_> = decisions.map(|decision| decision.target).collect();
    let named: Vec<_> = all.iter().take(MAX_TARGETS).map(ToString::to_string).collect();
    match all.len() - named.len() {
        0 => named.join(", "),
        more => format!("{} and {more} more", named.join(", ")),
    }
}

/// Describes an outcome for the audit trail. All replicas must write the same text, so a text can only change
/// together with the version.
pub(super) fn outcome_text(outcome: &Result<Outcome, Refusal>, version: u16) -> String {
    match outcome {
        // The texts of NetGuard 0.1.0.
        Err(Refusal::Revoked { role, agent }) if version < 4 => {
            format!(
                "refused: {role}/{agent} is revoked; its name is free again 72 h after its last certificate ended"
            )
        }
        Err(Refusal::Ttl { seconds, max }) if version < 4 => {
            format!("refused: a TTL of {seconds} s is outside 1 s to {max} s (policy max_ttl_seconds)")
        }
        Err(refusal) => format!("refused: {refusal}"),
        Ok(Outcome::Unchanged) => "unchanged".to_owned(),
        Ok(Outcome::Done | Outcome::Undone(_)) => "done".to_owned(),
        Ok(Outcome::Decisions(decisions)) => match decisions.as_slice() {
            [one] => decision_text(one),
            many => format!("{} decisions", many.len()),
        },
        Ok(Outcome::Token { id, .. }) => format!("token {id}"),
        Ok(Outcome::Enrolled { role, agent, .. }) => format!("enrolled {role}/{agent}"),
        Ok(Outcome::PolicyVersion(version)) => format!("policy version {version}"),
        Ok(Outcome::Expired { decisions, allowlist, tokens }) => {
            format!("{decisions} decisions, {allowlist} allowlist entries and {tokens} tokens expired")
        }
        Ok(Outcome::Imported(_)) => "imported".to_owned(),
        Ok(Outcome::Allowed(_)) => "allowed".to_owned(),
        Ok(Outcome::Networks { unconfirmed }) if unconfirmed.is_empty() => "done".to_owned(),
        Ok(Outcome::Networks { unconfirmed }) => {
            format!("{} not accepted", unconfirmed.networks.len() + unconfirmed.addresses.len())
        }
        Ok(Outcome::Released(decision)) => decision_text(decision),
        Ok(Outcome::Lifted { count, .. }) => format!("{count} decisions"),
        Ok(Outcome::Pruned(agents)) => format!("{agents} agents left the registry"),
        Ok(Outcome::Rollout(rollout)) => format!("rollout {}: {}", rollout.id, rollout.state.name()),
        Ok(Outcome::Content(item)) => match item.versions.last() {
            Some(newest) => format!("version {}: {}", newest.number, newest.state.name()),
            None => "done".to_owned(),
        },
        Ok(Outcome::Models(changes)) => match changes.last() {
            Some(change) => format!("version {}: {}", change.version, change.state.name()),
            None => "only counted".to_owned(),
        },
        Ok(Outcome::Detected(detection)) => detection.subject.to_string(),
        Ok(Outcome::Feed(feed)) => format!("{}, {} entries", feed.state, feed.entries),
        Ok(Outcome::Created(number)) => format!("number {number}"),
        Ok(Outcome::Breaker { open: true }) => "the breaker is open".to_owned(),
        Ok(Outcome::Breaker { open: false }) => "the breaker is closed".to_owned(),
    }
}

fn decision_text(decision: &Decision) -> String {
    let simulated = if decision.is_simulated() { ", simulated" } else { "" };
    format!("decision {}: {} {}{simulated}", decision.id, decision.verb, decision.target)
}

impl Command {
    /// Returns the reason that a person gave, unless [`Self::subject`] has it already.
    fn reason(&self) -> &str {
        match self {
            Self::AdminBlock { reason, .. }
            | Self::AdminBlockAt { reason, .. }
            | Self::Prolong { reason, .. }
            | Self::Undo { reason, .. }
            | Self::UnblockPrefix { reason, .. }
            | Self::UnblockDecision { reason, .. }
            | Self::UnblockDecisions { reason, .. }
            | Self::Release { reason, .. }
            | Self::AllowlistAdd { reason, .. }
            | Self::AgentRevoke { reason, .. }
            | Self::Expect { reason: Some(reason), .. } => reason,
            _ => "",
        }
    }

    /// Returns the name of the action in the audit trail.
    #[must_use]
    pub const fn action(&self) -> &'static str {
        match self {
            Self::Initialise { .. } => "initialise",
            Self::Propose { .. } => "propose",
            Self::Detect(_) => "detect",
            Self::AdminBlock { .. } | Self::AdminBlockAt { .. } => "block",
            Self::UnblockPrefix { .. }
            | Self::UnblockDecision { .. }
            | Self::UnblockDecisions { .. }
            | Self::Release { .. } => "unblock",
            Self::Prolong { .. } => "prolong",
            Self::Undo { .. } => "undo",
            Self::Expire => "expire",
            Self::AllowlistAdd { .. } | Self::Allow(_) => "allowlist.add",
            Self::AllowlistRemove { .. } => "allowlist.remove",
            Self::NeverBlockSet { .. } => "never_block.set",
            Self::PolicyApply { .. } => "policy.apply",
            Self::TokenCreate { .. } | Self::CountedTokenCreate(_) => "token.create",
            Self::TokenRevoke { .. } => "token.revoke",
            Self::Enrol { .. } | Self::Join(_) => "enrol",
            Self::Renewed { .. } => RENEW,
            Self::AgentRevoke { .. } => "agent.revoke",
            Self::MembershipChanged { .. } => "membership",
            Self::NotEnrolled(_) => "enrol.refused",
            Self::Import(_) | Self::ImportAt { .. } => "import",
            Self::Forget { .. } => "forget",
            Self::Host { command, .. } => command.action(),
            Self::Access(command) => command.action(),
            Self::Signs(_) | Self::Callers(_) => "suspects.signs",
            Self::Expect { reason: Some(_), .. } => "suspects.expect",
            Self::Expect { .. } => "suspects.unexpect",
            Self::ChannelSet(_) => "channel.set",
            Self::ChannelRemove { .. } => "channel.remove",
            Self::BackupFetched => "snapshot.fetched",
            Self::BouncerAdd { .. } | Self::BouncerAddFor { .. } => "bouncer.add",
            Self::BouncerRemove { .. } => "bouncer.remove",
            Self::RolloutStage { .. } => "rollout.stage",
            Self::RolloutPromote { .. } => "rollout.promote",
            Self::RolloutRevert { .. } => "rollout.revert",
            Self::BreakerTrip { .. } => "breaker.trip",
            Self::BreakerReset { .. } => "breaker.reset",
            Self::RaiseVersion { .. } => "cluster.upgrade",
            Self::SetClock { .. } => "cluster.clock",
            Self::AgentsPrune { .. } => "agents.prune",
            Self::SensorNetworks { .. } => "sensor.networks",
            Self::NetworksAccept { .. } => "sensor.accept",
            Self::Content(command) => command.action(),
            Self::Alert(command) => command.action(),
            Self::Relay(command) => command.action(),
            Self::People(command) => command.action(),
            Self::AuditHead { .. } => "audit.head",
            Self::Identity(command) => command.action(),
            Self::Authority(command) => command.action(),
            Self::Feed(command) => command.action(),
            Self::Decoy(command) => command.action(),
            Self::Model(command) => command.action(),
            Self::Capture(command) => command.action(),
            Self::Quality(command) => command.action(),
            Self::AgentLeft { left: true, .. } => "agent.left",
            Self::AgentLeft { left: false, .. } => "agent.returned",
            Self::HostDeleted { deleted: true, .. } => "host.deleted",
            Self::HostDeleted { deleted: false, .. } => "host.returned",
        }
    }

    /// Returns whether the audit trail records the command.
    #[must_use]
    pub const fn is_audited(&self) -> bool {
        match self {
            Self::Alert(command) => command.is_audited(),
            Self::Relay(command) => command.is_audited(),
            Self::People(command) => command.is_audited(),
            Self::Authority(command) => command.is_audited(),
            Self::Feed(command) => command.is_audited(),
            Self::Decoy(command) => command.is_audited(),
            Self::Model(command) => command.is_audited(),
            Self::Quality(command) => command.is_audited(),
            // An entry about a head would need the next head.
            Self::AuditHead { .. } => false,
            // The request for the backup has an entry.
            Self::BackupFetched => false,
            Self::Signs(_) | Self::Callers(_) => false,
            Self::Access(command) => command.is_audited(),
            _ => true,
        }
    }

    /// Returns whether the event stream reports the command.
    #[must_use]
    pub const fn is_reported(&self) -> bool {
        self.is_audited()
            || matches!(
                self,
                Self::AuditHead { .. } | Self::Feed(_) | Self::Signs(_) | Self::Callers(_) | Self::Access(_)
            )
    }

    /// Describes the object of the command for the audit trail. It never contains a secret.
    #[must_use]
    pub fn subject(&self) -> String {
        match self {
            Self::Initialise { cluster, .. } => cluster.clone(),
            Self::Propose { decision } => format!("{} {}", decision.verb, decision.target),
            Self::Detect(detection) => detection.subject.to_string(),
            Self::AdminBlockAt { ports, prefix, ttl_seconds, .. } => {
                format!("block {prefix} at {ports} for {ttl_seconds} s")
            }
            Self::AdminBlock { verb, prefix, ttl_seconds, .. } => {
                format!("{verb} {prefix} for {ttl_seconds} s")
            }
            Self::UnblockPrefix { prefix, .. }
            | Self::AllowlistAdd { prefix, .. }
            | Self::AllowlistRemove { prefix } => prefix.to_string(),
            Self::Release { id, imported_for, .. } => format!("{id}, imported for {imported_for}"),
            Self::UnblockDecision { id, .. } => id.to_string(),
            Self::UnblockDecisions { ids, .. } | Self::Prolong { ids, .. } => {
                format!("{} decisions", ids.len())
            }
            Self::Undo { log_index, .. } => format!("the change with log index {log_index}"),
            Self::Access(command) => command.subject(),
            Self::ChannelSet(channel) => format!("{} to {}", channel.name, channel.kind.name()),
            Self::ChannelRemove { name } => name.clone(),
            Self::Expect { host, peer, .. } => {
                format!("{peer} for {}", if host.is_empty() { "all hosts" } else { host })
            }
            Self::Signs(_)
            | Self::Callers(_)
            | Self::BackupFetched
            | Self::Expire
            | Self::AgentsPrune { .. } => String::new(),
            Self::SensorNetworks { sensor, from, .. } => format!("{sensor} from {from}"),
            Self::NetworksAccept { sensor, .. } => sensor.clone(),
            Self::NeverBlockSet { owner, entries } => format!("{owner}: {} entries", entries.len()),
            Self::PolicyApply { base_version, .. } => format!("over version {base_version}"),
            Self::TokenCreate { id, role, name, .. } => {
                format!("{id} for {role}/{}", name.as_deref().unwrap_or("*"))
            }
            Self::CountedTokenCreate(new) => {
                let (role, name) = (new.uses.role_name(new.role), new.name.as_deref().unwrap_or("*"));
                format!("{} for {role}/{name}, uses: {}", new.id, new.uses.limit)
            }
            Self::Join(join) => format!("{} with token {}", join.agent, join.token),
            Self::TokenRevoke { id } => id.to_string(),
            Self::Enrol { token, agent, .. } => format!("{agent} with token {token}"),
            Self::Renewed { role, agent, .. } | Self::AgentRevoke { role, agent, .. } => {
                format!("{role}/{agent}")
            }
            Self::MembershipChanged { what } => what.clone(),
            Self::NotEnrolled(refused) => refused.to_string(),
            Self::Allow(allow) => match allow.entries.as_slice() {
                [only] => only.prefix.to_string(),
                entries => format!("{} entries", entries.len()),
            },
            Self::Import(import) => format!("{} of {} entries", import.verb, import.entries.len()),
            Self::ImportAt { ports, import } => {
                format!("block of {} entries at {ports}", import.entries.len())
            }
            Self::Host { name, command } => command.describe(name),
            Self::Forget { address } => address.to_string(),
            Self::BouncerAdd { name, .. }
            | Self::BouncerAddFor { name, .. }
            | Self::BouncerRemove { name } => name.clone(),
            Self::RolloutStage { id, canaries } => format!("{id} on {}", canaries.join(", ")),
            Self::RolloutPromote { id, why } | Self::RolloutRevert { id, why } => format!("{id}: {why}"),
            Self::BreakerTrip { responder, why, .. } => format!("{responder}: {why}"),
            Self::BreakerReset { reason } => reason.clone(),
            Self::Content(command) => command.subject(),
            Self::Alert(command) => command.subject(),
            Self::Relay(command) => command.subject(),
            Self::People(command) => command.subject(),
            Self::AuditHead { last, .. } => format!("up to entry {last}"),
            Self::Identity(command) => command.subject(),
            Self::Authority(command) => command.subject(),
            Self::Feed(command) => command.subject(),
            Self::Decoy(command) => command.subject(),
            Self::Model(command) => command.subject(),
            Self::Capture(command) => command.subject(),
            Self::Quality(command) => command.subject(),
            Self::AgentLeft { role, agent, .. } => format!("{role}/{agent}"),
            Self::HostDeleted { host, .. } => host.clone(),
            Self::RaiseVersion { to } => format!("to version {to}"),
            Self::SetClock { to } => format!("to {} s after 1970-01-01", to.as_secs()),
        }
    }
}
