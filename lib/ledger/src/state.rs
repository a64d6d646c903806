//! The state of the ledger, and how it is read.

use super::{
    Admins, Agent, AllowlistEntry, AuditEntry, AuthorityState, Bouncer, EndedDecision, Entry, NeverBlockList,
    PolicyVersion, Recency, Removal, RequestId, SetDigest, Token, TokenId,
    agents::Registry,
    alerts::AlertState,
    audit::Audit,
    breaker::Breaker,
    capture::Pauses,
    claims::Claims,
    clock::Clock,
    content::Contents,
    decisions::Decisions,
    decoys::Decoys,
    detections::Detections,
    expiry::Expiry,
    feeds::Feeds,
    models::Models,
    offences::Offences,
    policies::Policies,
    quality::Quality,
    quotas::Quotas,
    relay::Relay,
    removals::Removals,
    request_cache::RequestCache,
    rollouts::Rollouts,
    share::AddressShare,
    version::{NEWEST_VERSION, OLDEST_VERSION, Version},
};
use crate::{
    people::People,
    stored::{self, Checked, NeedsUpgrade},
};
use netguard_core::{
    audit_chain::AuditChain,
    decision::{Decision, DecisionId, Target, Verb},
    identity::Role,
    net::{NeverBlock, NeverBlockEntry, Prefix, PrefixMap},
    policy::Policy,
    time::Timestamp,
};
use rpds::{RedBlackTreeMapSync, RedBlackTreeSetSync};
use std::{net::IpAddr, ops::Bound, sync::Arc};

/// The replicated state of a cluster.
#[derive(Debug, Clone, Default)]
pub struct Ledger {
    /// [`Ledger::to_bytes`] writes it before everything else.
    pub(crate) version: Version,
    pub(crate) id: String,
    pub(crate) cluster: String,
    pub(crate) revision: u64,
    pub(crate) log_index: u64,
    pub(crate) now: Timestamp,
    pub(crate) decisions: Decisions,
    pub(crate) allowlist: PrefixMap<AllowlistEntry>,
    pub(crate) computed_never_block: RedBlackTreeMapSync<String, Vec<NeverBlockEntry>>,
    pub(crate) policies: Policies,
    pub(crate) registry: Registry,
    pub(crate) audit: Audit,
    pub(crate) request_cache: RequestCache,
    pub(crate) bouncers: RedBlackTreeMapSync<String, Bouncer>,
    pub(crate) removals: Removals,
    pub(crate) offences: Offences,
    pub(crate) rollouts: Rollouts,
    /// Stored until version 7.
    pub(crate) breaker: Breaker,
    /// Stored since version 4.
    pub(crate) clock: Clock,
    /// Stored since version 4.
    pub(crate) claims: Claims,
    /// Stored since version 4.
    pub(crate) detections: Detections,
    /// Stored since version 4.
    pub(crate) contents: Contents,
    /// Stored since version 4.
    pub(crate) alerts: AlertState,
    /// Stored since version 4.
    pub(crate) relay: Relay,
    /// Stored since version 4.
    pub(crate) people: People,
    /// Stored since version 4.
    pub(crate) admins: Admins,
    /// Stored since version 4.
    pub(crate) authorities: AuthorityState,
    /// Stored since version 5.
    pub(crate) feeds: Feeds,
    pub(crate) decoys: Decoys,
    pub(crate) models: Models,
    pub(crate) pauses: Pauses,
    pub(crate) quotas: Quotas,
    pub(crate) forgotten: crate::Forgotten,
    pub(crate) hosts: crate::hosts::Hosts,
    pub(crate) backup_fetched_at: Option<Timestamp>,
    pub(crate) suspects: netguard_suspects::Suspects,
    pub(crate) access: crate::Access,
    /// Stored since version 7.
    pub(crate) channels: crate::channels::Channels,
    /// Stored since version 8.
    pub(crate) journal: crate::undo::Journal,
    pub(crate) quality: Quality,
    /// The version with which the installation began, on which defaults depend. `None`: one before 5. Stored since
    /// version 5.
    pub(crate) first_version: Option<u16>,
    /// The id of the first incarnation, or an empty text if that began before version 5. Stored since version 5.
    pub(crate) first_id: String,
    pub(crate) derived: Derived,
}

/// Values that are computed from the rest of the state and kept for speed. They are computed again after a
/// restore.
#[derive(Debug, Clone)]
pub(crate) struct Derived {
    pub(super) policy: Arc<Policy>,
    /// The never-block entries that are built in or computed by coordinators.
    pub(super) computed: Arc<NeverBlock>,
    /// These entries and the operator's allowlist.
    pub(super) never_block: NeverBlockList,
    pub(super) expiries: RedBlackTreeSetSync<(Timestamp, Expiry)>,
    /// The share of all addresses that is blocked or throttled.
    pub(super) share: AddressShare,
}

impl Default for Derived {
    fn default() -> Self {
        let builtin = Arc::new(NeverBlock::with_builtin([]));
        Self {
            policy: Arc::new(Policy {
                reports_web_scanners: true,
                lacks_scopes: true,
                simulates_strictness: true,
                ..Policy::default()
            }),
            never_block: builtin.entries().iter().cloned().collect(),
            computed: builtin,
            expiries: RedBlackTreeSetSync::new_sync(),
            share: AddressShare::default(),
        }
    }
}

impl Ledger {
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns the id of the cluster's incarnation: 32 hex digits drawn when it was initialised, or an empty
    /// text before that.
    #[must_use]
    pub fn id(&self) -> &str {
        &self.id
    }

    /// Returns the cluster's name, or an empty text before it is initialised.
    #[must_use]
    pub fn cluster(&self) -> &str {
        &self.cluster
    }

    /// Returns the revision, which grows by one with every command that changes what responders enforce.
    #[must_use]
    pub fn revision(&self) -> u64 {
        self.revision
    }

    /// Returns the log index of the last applied command, or 0 before the first.
    #[must_use]
    pub fn log_index(&self) -> u64 {
        self.log_index
    }

    /// Returns the ledger's time, which is the latest of all commands unless the clock was set.
    #[must_use]
    pub fn now(&self) -> Timestamp {
        self.now
    }

    #[must_use]
    pub fn policy(&self) -> &Policy {
        &self.derived.policy
    }

    #[must_use]
    pub fn policy_version(&self) -> u64 {
        self.policies.versions.last().map_or(0, |(version, _)| *version)
    }

    /// Iterates over the stored versions of the policy, oldest first. The last one is in force.
    pub fn policy_versions(&self) -> impl Iterator<Item = &PolicyVersion> {
        self.policies.versions.values()
    }

    /// Iterates over all live decisions by id, including simulated ones.
    pub fn decisions(&self) -> impl Iterator<Item = &Decision> {
        self.decisions.live.values()
    }

    #[must_use]
    pub fn decision_count(&self) -> usize {
        self.decisions.live.size()
    }

    /// Returns the number of live decisions that are only simulated.
    #[must_use]
    pub fn simulated_count(&self) -> usize {
        // The digest counts exactly the enforced decisions.
        let enforced = usize::try_from(self.decisions.digest.count).unwrap_or(usize::MAX);
        self.decision_count().saturating_sub(enforced)
    }

    /// Iterates over the live decisions, newest first. If `before` is given, begins with the next older one.
    pub fn newest_decisions(&self, before: Option<Recency>) -> impl Iterator<Item = &Decision> {
        let until = before.map_or(Bound::Unbounded, Bound::Excluded);
        let older = self.decisions.by_recency.range::<Recency, _>((Bound::Unbounded, until));
        older.rev().filter_map(|recency| self.decision(recency.id))
    }

    #[must_use]
    pub fn decision(&self, id: DecisionId) -> Option<&Decision> {
        self.decisions.live.get(&id)
    }

    /// Iterates over the live decisions with ids above `after`, to continue a list that is read in parts.
    pub fn decisions_after(&self, after: Option<DecisionId>) -> impl Iterator<Item = &Decision> {
        let from = after.map_or(Bound::Unbounded, Bound::Excluded);
        self.decisions.live.range::<DecisionId, _>((from, Bound::Unbounded)).map(|(_, decision)| decision)
    }

    /// Returns the live decision with this target and verb.
    #[must_use]
    pub fn decision_on(&self, target: Target, verb: Verb) -> Option<&Decision> {
        self.decisions.find(target, verb)
    }

    /// Iterates over the live decisions with this verb about sources that contain `address`, narrowest first.
    /// Takes one lookup for each prefix length, regardless of the number of decisions.
    pub fn decisions_covering(&self, address: IpAddr, verb: Verb) -> impl Iterator<Item = &Decision> {
        let host = Prefix::host(address);
        let is_hole = self.allowlist.overlapping(&host).next().is_some();
        let prefixes: Vec<_> =
            self.decisions.lengths.wider_prefixes(host).filter(|_| !is_hole).chain([host]).collect();
        prefixes.into_iter().rev().flat_map(move |prefix| self.decisions_about(prefix, verb))
    }

    /// Iterates over the live decisions with this verb about exactly this source, beginning with that for all ports.
    pub fn decisions_about(&self, source: Prefix, verb: Verb) -> impl Iterator<Item = &Decision> {
        self.decisions
            .scopes()
            .filter_map(move |ports| self.decisions.find(Target::of_source(source, ports), verb))
    }

    /// Iterates over the sources that are no longer enforced, latest first. Their number is bounded, see
    /// [`Self::removals_complete_after`].
    pub fn removals(&self) -> impl Iterator<Item = &Removal> {
        self.removals.oldest_first().rev()
    }

    /// Returns the revision after which [`Self::removals`] contains every removal.
    #[must_use]
    pub fn removals_complete_after(&self) -> u64 {
        self.removals.complete_after()
    }

    /// Iterates over the live decisions about sources that overlap `prefix`, without looking at the others.
    pub fn decisions_overlapping(&self, prefix: Prefix) -> impl Iterator<Item = &Decision> {
        self.decisions.overlapping(prefix)
    }

    /// Iterates over the decisions that ended lately, oldest first.
    pub fn ended_decisions(&self) -> impl Iterator<Item = &EndedDecision> {
        self.decisions.ended.values()
    }

    /// Returns the number of decisions that have ever ended.
    #[must_use]
    pub fn ended_count(&self) -> u64 {
        self.decisions.ended_so_far
    }

    /// Iterates over the ended decisions after the first `count`, oldest first, as far as they are stored.
    pub fn ended_after(&self, count: u64) -> impl Iterator<Item = &EndedDecision> {
        self.decisions.ended.range::<u64, _>(count..).map(|(_, ended)| ended)
    }

    #[must_use]
    pub fn ended_decision(&self, id: DecisionId) -> Option<&EndedDecision> {
        self.ended_decisions().filter(|ended| ended.decision.id == id).last()
    }

    /// Iterates over what responders enforce: all live decisions that are not simulated.
    pub fn entries(&self) -> impl Iterator<Item = Entry> {
        self.decisions().filter(|decision| !decision.is_simulated()).map(|decision| self.entry(decision))
    }

    /// Returns the number of [`Self::entries`], and a hash of these and of [`Self::holds`].
    #[must_use]
    pub fn digest(&self) -> SetDigest {
        self.decisions.digest
    }

    /// Returns the whole never-block list: built-in entries, those computed by coordinators, and the
    /// operator's allowlist.
    #[must_use]
    pub fn never_block(&self) -> &NeverBlockList {
        &self.derived.never_block
    }

    /// Iterates over the never-block entries that coordinators computed, by owner.
    pub fn computed_never_block(&self) -> impl Iterator<Item = (&str, &[NeverBlockEntry])> {
        self.computed_never_block.iter().map(|(owner, entries)| (owner.as_str(), entries.as_slice()))
    }

    /// Returns the operators' entry for exactly this prefix.
    #[must_use]
    pub fn allowlist_entry(&self, prefix: &Prefix) -> Option<&AllowlistEntry> {
        self.allowlist.get(prefix)
    }

    pub fn allowlist(&self) -> impl Iterator<Item = &AllowlistEntry> {
        self.allowlist.values()
    }

    #[must_use]
    pub fn allowlist_count(&self) -> usize {
        self.allowlist.len()
    }

    pub fn tokens(&self) -> impl Iterator<Item = &Token> {
        self.registry.tokens.values()
    }

    #[must_use]
    pub fn token(&self, id: TokenId) -> Option<&Token> {
        self.registry.tokens.get(&id)
    }

    /// Iterates over the agents by role and id, without those that have left.
    pub fn agents(&self) -> impl Iterator<Item = &Agent> {
        self.registry.agents.values()
    }

    /// Returns an agent, even if it has left.
    #[must_use]
    pub fn agent(&self, role: Role, id: &str) -> Option<&Agent> {
        let key = (role, id.to_owned());
        self.registry.agents.get(&key).or_else(|| self.registry.departed.agents.get(&key))
    }

    /// Iterates over at most `limit` audit entries with numbers above `after`, in order.
    pub fn audit(&self, after: u64, limit: usize) -> impl Iterator<Item = &AuditEntry> {
        self.audit.entries_after(after, limit)
    }

    /// Iterates over at most `limit` audit entries with numbers below `before`, newest first.
    pub fn latest_audit(&self, before: u64, limit: usize) -> impl Iterator<Item = &AuditEntry> {
        self.audit.entries_before(before, limit)
    }

    /// Returns the proof that the audit trail is complete.
    #[must_use]
    pub fn audit_chain(&self) -> &AuditChain {
        &self.audit.chain
    }

    /// Returns the number of the latest audit entry, or 0 if there is none.
    #[must_use]
    pub fn audit_last(&self) -> u64 {
        self.audit.last_number()
    }

    /// Returns whether a request was applied lately, so that it would have no further effect.
    #[must_use]
    pub fn has_applied(&self, request: RequestId) -> bool {
        self.request_cache.get(request).is_some()
    }

    /// Returns when the next decision, allowlist entry or token expires.
    #[must_use]
    pub fn next_expiry(&self) -> Option<Timestamp> {
        self.derived.expiries.first().map(|(at, _)| *at)
    }

    /// Encodes the whole state. The bytes are the same on every replica.
    ///
    /// Errors: those of the encoder, which do not occur in practice.
    pub fn to_bytes(&self) -> Result<Vec<u8>, LedgerError> {
        let version = self.version();
        Ok(postcard::to_vec(&(version, Checked::new(self, version)?))?)
    }

    /// Decodes what [`Self::to_bytes`] wrote.
    ///
    /// Errors: [`LedgerError::Version`] for a version that this program does not support,
    /// [`LedgerError::Damaged`] if the state is inconsistent, [`LedgerError::Encoding`] for anything else.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, LedgerError> {
        let (version, rest) = postcard::take_from_bytes::<u16>(bytes)?;
        if !(OLDEST_VERSION..=NEWEST_VERSION).contains(&version) {
            return Err(LedgerError::Version { found: version });
        }
        let (mut ledger, rest) = stored::take_from_bytes::<Self>(rest, version)?;
        ledger.version = Version(version);
        if !rest.is_empty() {
            return Err(LedgerError::Damaged("unexpected bytes follow it"));
        }
        ledger.derive()?;
        Ok(ledger)
    }

    fn derive(&mut self) -> Result<(), LedgerError> {
        self.decisions.index()?;
        if self.decisions.digest != self.compute_digest() {
            return Err(LedgerError::Damaged("the digest does not match the decisions"));
        }
        if !self.rollouts.is_consistent(&self.decisions) {
            return Err(LedgerError::Damaged("the stored number of a rollout's decisions is wrong"));
        }
        if !self.claims.by_decision.keys().all(|id| self.decisions.live.contains_key(id)) {
            return Err(LedgerError::Damaged("a claim has no decision"));
        }
        if !self.contents.is_consistent() {
            return Err(LedgerError::Damaged("several versions of the same content are in use"));
        }
        self.derived.share = AddressShare::from_decisions(self.decisions.live.values());
        self.derive_policy();
        self.registry.index();
        self.removals.index();
        self.derive_computed();
        let allowed = self.allowlist.values().map(AllowlistEntry::as_never_block);
        self.derived.never_block = self.derived.computed.entries().iter().cloned().chain(allowed).collect();
        self.offences.index();
        self.quotas.index();
        self.alerts.alerts.index();
        self.derive_expiries();
        Ok(())
    }

    pub(super) fn derive_expiries(&mut self) {
        let decisions = self.decisions.live.values().map(|d| (d.expires_at, Expiry::Decision(d.id)));
        let allowlist =
            self.allowlist.values().filter_map(|e| Some((e.expires_at?, Expiry::Allowlist(e.prefix))));
        let tokens = self
            .registry
            .tokens
            .values()
            .filter(|token| token.state == super::TokenState::Open)
            .map(|token| (token.expires_at, Expiry::Token(token.id)));
        self.derived.expiries =
            decisions.chain(self.claims.expiries()).chain(allowlist).chain(tokens).collect();
    }

    /// Computes the list of built-in entries and of those that coordinators computed, without duplicates.
    pub(super) fn derive_computed(&mut self) {
        let mut computed: Vec<NeverBlockEntry> = Vec::new();
        for entry in self.computed_never_block.values().flatten() {
            if !computed.iter().any(|known| known.prefix == entry.prefix) {
                computed.push(entry.clone());
            }
        }
        self.derived.computed = Arc::new(NeverBlock::with_builtin(computed));
    }
}

/// The error of reading a ledger.
#[derive(Debug, thiserror::Error)]
pub enum LedgerError {
    #[error(
        "the state is of version {found}, and this program reads {OLDEST_VERSION} to {NEWEST_VERSION}: \
         it was written by a newer coordinator, so upgrade this one"
    )]
    Version { found: u16 },
    #[error("the state is inconsistent: {0}")]
    Damaged(&'static str),
    #[error(transparent)]
    NeedsUpgrade(#[from] NeedsUpgrade),
    #[error("the state cannot be read: it is damaged or incomplete")]
    Encoding(#[from] stored::ReadError),
    #[error("the state cannot be written: {0}")]
    Writing(#[from] stored::WriteError),
}
