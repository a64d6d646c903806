//! The operator's allowlist, and the addresses that hosts need.

use super::{AllowEntry, Change, EndReason, Ledger, Outcome, Refusal, context::Context, expiry::Expiry};
use netguard_core::{
    decision::DecisionId,
    net::{NeverBlockEntry, Prefix},
    time::Timestamp,
};

/// Maximum number of entries on the operator's allowlist, which take some MiB of memory at each coordinator
/// and responder.
pub const MAX_ALLOWLIST: usize = 10_000;
/// Maximum number of never-block entries that one owner can compute. A host has tens of addresses, gateways
/// and resolvers.
pub const MAX_NEVER_BLOCK_PER_OWNER: usize = 256;
/// Maximum number of owners of never-block entries: the initial configuration, and all past and present
/// coordinators.
const MAX_NEVER_BLOCK_OWNERS: usize = 64;

/// A prefix that must never be blocked, by the decision of an operator.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AllowlistEntry {
    pub prefix: Prefix,
    pub reason: String,
    pub added_by: String,
    pub added_at: Timestamp,
    pub expires_at: Option<Timestamp>,
}

impl AllowlistEntry {
    pub(super) fn as_never_block(&self) -> NeverBlockEntry {
        NeverBlockEntry { prefix: self.prefix, why: format!("allowlist: {}", self.reason) }
    }
}

impl Ledger {
    pub(super) fn allowlist_add(
        &mut self,
        context: &mut Context<'_>,
        entry: &AllowEntry,
    ) -> Result<Outcome, Refusal> {
        let Some(lifted) = self.insert_allowlist_entry(context, entry, false)? else {
            return Ok(Outcome::Unchanged);
        };
        let why = EndReason::Allowlisted { prefix: entry.prefix };
        Ok(self.lift(context, &lifted, &why))
    }

    /// Adds or renews an entry. Returns the decisions that it forbids, which the caller has to lift, or
    /// `None` if the entry was there already. Only a `wide` entry may cover a large share of all addresses.
    pub(super) fn insert_allowlist_entry(
        &mut self,
        context: &mut Context<'_>,
        entry: &AllowEntry,
        wide: bool,
    ) -> Result<Option<Vec<DecisionId>>, Refusal> {
        let AllowEntry { prefix, ref reason, expires_at } = *entry;
        if prefix.prefix_len() == 0 {
            return Err(Refusal::BadValue {
                what: "an allowlist prefix".to_owned(),
                takes: "/1 or longer: to act on nobody, set the policy's mode to simulate".to_owned(),
            });
        }
        context.check_text("reason", reason)?;
        if expires_at.is_some_and(|at| at <= context.now) {
            return Err(Refusal::BadValue {
                what: "an allowlist entry's expiry".to_owned(),
                takes: "a time to come".to_owned(),
            });
        }
        let before = self.allowlist.get(&prefix).cloned();
        if before.is_none() && self.allowlist.len() >= MAX_ALLOWLIST {
            return Err(Refusal::Full { what: "the allowlist".to_owned(), limit: MAX_ALLOWLIST as u64 });
        }
        if before.as_ref().is_some_and(|entry| entry.reason == *reason && entry.expires_at == expires_at) {
            return Ok(None);
        }
        if before.is_none() && !wide && self.version() >= 4 {
            self.check_allowed_share(&prefix)?;
        }
        if let Some(at) = before.and_then(|entry| entry.expires_at) {
            self.derived.expiries.remove_mut(&(at, Expiry::Allowlist(prefix)));
        }
        if let Some(at) = expires_at {
            self.derived.expiries.insert_mut((at, Expiry::Allowlist(prefix)));
        }
        let entry = AllowlistEntry {
            prefix,
            reason: reason.clone(),
            added_by: context.actor.to_string(),
            added_at: context.now,
            expires_at,
        };
        self.allowlist.insert(prefix, entry);
        self.update_never_block(context, [prefix]);
        let mut lifted = self.protected_ids([&prefix]);
        let source = |id: &DecisionId| self.decision(*id)?.target.source();
        lifted.retain(|id| source(id).is_some_and(|source| self.forbidding_entry(&source).is_some()));
        Ok(Some(lifted))
    }

    pub(super) fn allowlist_remove(
        &mut self,
        context: &mut Context<'_>,
        prefix: Prefix,
    ) -> Result<Outcome, Refusal> {
        if !self.remove_allowlist_entry(prefix) {
            return Err(Refusal::NotAllowlisted { prefix });
        }
        self.update_never_block(context, [prefix]);
        Ok(Outcome::Done)
    }

    /// Removes an entry and its expiry. The caller publishes the change.
    pub(super) fn remove_allowlist_entry(&mut self, prefix: Prefix) -> bool {
        let Some(entry) = self.allowlist.get(&prefix) else { return false };
        if let Some(at) = entry.expires_at {
            self.derived.expiries.remove_mut(&(at, Expiry::Allowlist(prefix)));
        }
        self.allowlist.remove(&prefix)
    }

    /// Replaces the entries that one owner computed. The same command lifts the decisions about sources that
    /// they overlap.
    pub(super) fn never_block_set(
        &mut self,
        context: &mut Context<'_>,
        owner: &str,
        entries: &[NeverBlockEntry],
    ) -> Result<Outcome, Refusal> {
        check_never_block(context, entries)?;
        context.check_text("owner", owner)?;
        let before = self.computed_never_block.get(owner).cloned().unwrap_or_default();
        if before == entries {
            return Ok(Outcome::Unchanged);
        }
        if entries.is_empty() {
            self.computed_never_block.remove_mut(owner);
        } else {
            if !self.computed_never_block.contains_key(owner)
                && self.computed_never_block.size() >= MAX_NEVER_BLOCK_OWNERS
            {
                return Err(Refusal::Full {
                    what: "the list of never-block owners".to_owned(),
                    limit: MAX_NEVER_BLOCK_OWNERS as u64,
                });
            }
            self.computed_never_block.insert_mut(owner.to_owned(), entries.to_vec());
        }
        self.derive_computed();
        self.update_never_block(context, before.iter().chain(entries).map(|entry| entry.prefix));
        let lifted = self.protected_ids(entries.iter().map(|entry| &entry.prefix));
        let reason = EndReason::NeverBlock { owner: owner.to_owned() };
        Ok(self.lift(context, &lifted, &reason))
    }

    /// Updates the responders' never-block list for some prefixes. Every change of the lists is a revision,
    /// even if it makes no difference to responders, so that all versions number revisions alike.
    pub(super) fn update_never_block(
        &mut self,
        context: &mut Context<'_>,
        prefixes: impl IntoIterator<Item = Prefix>,
    ) {
        let count_before = context.changes.len();
        let mut unchanged = None;
        for prefix in prefixes {
            let entry = self.never_block_entry_for(&prefix);
            let known = self.derived.never_block.get(&prefix);
            let is_different = entry.as_ref() != known;
            let change = match entry {
                Some(entry) => {
                    self.derived.never_block.insert(entry.clone());
                    Change::NeverBlockPut(entry)
                }
                None => {
                    self.derived.never_block.remove(&prefix);
                    Change::NeverBlockRemove(prefix)
                }
            };
            if is_different {
                context.changes.push(change);
            } else {
                unchanged = Some(change);
            }
        }
        if context.changes.len() == count_before {
            context.changes.extend(unchanged);
        }
    }

    /// Returns the never-block entry for exactly this prefix. Built-in and computed entries take precedence
    /// over the allowlist.
    fn never_block_entry_for(&self, prefix: &Prefix) -> Option<NeverBlockEntry> {
        let computed = self.derived.computed.get(prefix).cloned();
        computed.or_else(|| self.allowlist.get(prefix).map(AllowlistEntry::as_never_block))
    }

    /// Checks that the ledger may contain a decision about `prefix`.
    ///
    /// Errors: [`Refusal::NeverBlock`] or [`Refusal::Allowlisted`].
    pub fn check_never_block(&self, prefix: &Prefix) -> Result<(), Refusal> {
        self.refuse_protected(prefix, self.forbidding_entry(prefix))
    }

    /// Returns the entry of the allowlist that forbids a decision about `prefix`, instead of making a hole in it.
    fn forbidding_entry(&self, prefix: &Prefix) -> Option<&AllowlistEntry> {
        if self.version() >= 6 {
            self.allowlist.find_around(prefix)
        } else {
            self.allowlist.find_overlap(prefix)
        }
    }

    pub(super) fn refuse_protected(
        &self,
        prefix: &Prefix,
        allowed: Option<&AllowlistEntry>,
    ) -> Result<(), Refusal> {
        if let Some(entry) = self.derived.computed.find_overlap(prefix) {
            return Err(Refusal::NeverBlock {
                prefix: *prefix,
                never_block: entry.prefix,
                why: entry.why.clone(),
            });
        }
        if let Some(entry) = allowed {
            let why = entry.reason.clone();
            return Err(Refusal::Allowlisted { prefix: *prefix, entry: entry.prefix, why });
        }
        Ok(())
    }
}

pub(super) fn check_never_block(context: &Context<'_>, entries: &[NeverBlockEntry]) -> Result<(), Refusal> {
    if entries.len() > MAX_NEVER_BLOCK_PER_OWNER {
        return Err(Refusal::Full {
            what: "a coordinator's never-block list".to_owned(),
            limit: MAX_NEVER_BLOCK_PER_OWNER as u64,
        });
    }
    for entry in entries {
        context.check_text("a never-block entry's reason", &entry.why)?;
        if entry.prefix.prefix_len() == 0 {
            return Err(Refusal::BadValue {
                what: "a never-block prefix".to_owned(),
                takes: "/1 or longer: a default route says nothing about who may be blocked".to_owned(),
            });
        }
    }
    Ok(())
}
