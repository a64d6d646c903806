//! What access rules and trusted lists need besides the policy. Since version 6.
//!
//! Invariant: the addresses of a source change in one step, although they arrive in several commands.

use crate::{
    Ledger, Outcome, Refusal,
    context::{Context, bad},
    names::AllowedName,
};
use netguard_core::{
    content::ContentDigest,
    decision::{Decision, Origin, Ports},
    net::{AddressSet, Prefix},
    policy::{AccessRule, Mode, Source, SourceRanges},
    time::Timestamp,
};
use rpds::RedBlackTreeMapSync;
use serde::Serialize;
use std::{collections::BTreeSet, sync::Arc, time::Duration};

/// The most encoded ranges of all sources, about 500,000. They reach a responder in one message of at most 4 MiB.
pub const MAX_RANGES_BYTES: usize = 5 << 19;
const KEY_LIFETIME: Duration = Duration::from_secs(7 * 86_400);

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Access {
    pub ranges: RedBlackTreeMapSync<Source, Ranges>,
    /// The bytes for the next [`AccessCommand::SetRanges`], by their offset.
    pub(crate) chunks: RedBlackTreeMapSync<u64, Vec<u8>>,
    /// By the names of the rules in the mode `enforce`.
    pub trials: RedBlackTreeMapSync<String, RuleTrial>,
    pub names: RedBlackTreeMapSync<String, AllowedName>,
    /// The key that signs challenges, then its predecessor.
    pub keys: Vec<[u8; 32]>,
    pub(crate) key_made_at: Timestamp,
}

/// The addresses of a source.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ranges {
    pub addresses: AddressSet,
    /// The date of the database of locations.
    pub created_at: Option<Timestamp>,
    /// When an owner accepted that the next version differs much, unless that version has come.
    pub accepted_at: Option<Timestamp>,
}

/// How far a rule has spread.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct RuleTrial {
    /// The hosts that enforce the rule as the policy has it.
    pub canaries: Vec<String>,
    /// The last form that canaries have tried, which all other hosts enforce.
    pub promoted: Option<AccessRule>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub enum AccessCommand {
    /// Adds bytes of an [`AddressSet`], which is larger than a command may be.
    Chunk {
        offset: u64,
        bytes: Vec<u8>,
    },
    SetRanges {
        source: Source,
        digest: ContentDigest,
        created_at: Option<Timestamp>,
    },
    RemoveRanges {
        source: Source,
    },
    AcceptRanges {
        source: Source,
    },
    Trial {
        rule: String,
        trial: RuleTrial,
    },
    Key {
        key: [u8; 32],
    },
    AllowName {
        name: String,
        reason: String,
        expires_at: Option<Timestamp>,
        addresses: Vec<Prefix>,
    },
    RemoveName {
        name: String,
    },
    /// Records what a name resolves to, or why it does not.
    Resolved {
        name: String,
        answer: Result<Vec<Prefix>, String>,
    },
}

impl AccessCommand {
    /// Returns its action in the audit trail.
    pub(crate) const fn action(&self) -> &'static str {
        match self {
            Self::Chunk { .. } | Self::SetRanges { .. } | Self::RemoveRanges { .. } => "access.ranges",
            Self::AcceptRanges { .. } => "access.accept",
            Self::Trial { .. } => "access.trial",
            Self::Key { .. } => "access.key",
            Self::AllowName { .. } => "allowlist.add",
            Self::RemoveName { .. } => "allowlist.remove",
            Self::Resolved { .. } => "allowlist.resolve",
        }
    }

    pub(crate) fn subject(&self) -> String {
        match self {
            Self::Chunk { .. } | Self::Key { .. } => String::new(),
            Self::SetRanges { source, .. }
            | Self::RemoveRanges { source }
            | Self::AcceptRanges { source } => source.to_string(),
            Self::Trial { rule: name, .. }
            | Self::AllowName { name, .. }
            | Self::RemoveName { name }
            | Self::Resolved { name, .. } => name.clone(),
        }
    }

    /// Whether the audit trail records it. The leader's routine would fill it.
    pub(crate) const fn is_audited(&self) -> bool {
        matches!(self, Self::AcceptRanges { .. } | Self::AllowName { .. } | Self::RemoveName { .. })
    }
}

impl Access {
    #[must_use]
    pub fn needs_new_key(&self, now: Timestamp) -> bool {
        self.keys.is_empty() || now.since(self.key_made_at) >= KEY_LIFETIME
    }

    pub(crate) fn source_ranges(&self) -> SourceRanges {
        SourceRanges(Arc::new(
            self.ranges.iter().map(|(source, it)| (source.clone(), it.addresses.clone())).collect(),
        ))
    }
}

impl Ledger {
    #[must_use]
    pub const fn access(&self) -> &Access {
        &self.access
    }

    /// Returns the sources of the policy, and those of the earlier rules that hosts still enforce.
    #[must_use]
    pub fn needed_sources(&self) -> BTreeSet<&Source> {
        let promoted = self.access.trials.values().flat_map(|it| &it.promoted).flat_map(AccessRule::needs);
        promoted.chain(self.policy().named_sources()).collect()
    }

    /// Whether hosts may let a blocked visitor in who solves the challenge: only a detector has closed only websites.
    #[must_use]
    pub fn is_challengeable(&self, decision: &Decision) -> bool {
        !self.access.keys.is_empty()
            && decision.target.ports() == Some(Ports::Web)
            && decision.origin == Origin::Detector
            && !decision.is_simulated()
            && !self.claims.by_decision.contains_key(&decision.id)
    }

    /// Forgets the trials of rules that are no longer enforced.
    pub(crate) fn end_trials(&mut self) {
        for name in self.access.trials.clone().keys() {
            if self.policy().access.get(name).is_none_or(|rule| rule.mode != Mode::Enforce) {
                self.access.trials.remove_mut(name);
            }
        }
    }

    pub(crate) fn change_access(
        &mut self,
        context: &mut Context<'_>,
        command: &AccessCommand,
    ) -> Result<Outcome, Refusal> {
        let access = &mut self.access;
        match command.clone() {
            AccessCommand::Chunk { offset, bytes } => {
                if offset == 0 {
                    access.chunks = RedBlackTreeMapSync::new_sync();
                }
                access.chunks.insert_mut(offset, bytes);
            }
            AccessCommand::SetRanges { source, digest, created_at } => {
                let bytes: Vec<u8> = access.chunks.values().flatten().copied().collect();
                let addresses =
                    AddressSet::from_bytes(&bytes).filter(|_| ContentDigest::of(&bytes) == digest);
                let addresses = addresses.ok_or_else(|| bad("a set of addresses", "all of its chunks"))?;
                access.chunks = RedBlackTreeMapSync::new_sync();
                access.ranges.insert_mut(source, Ranges { addresses, created_at, accepted_at: None });
            }
            AccessCommand::RemoveRanges { source } => drop(access.ranges.remove_mut(&source)),
            AccessCommand::AcceptRanges { source } => {
                let ranges = access.ranges.get_mut(&source).filter(|_| source.is_location());
                ranges
                    .ok_or_else(|| {
                        bad(
                            "`access accept`",
                            "a country or an autonomous system that `netguard-admin access` lists",
                        )
                    })?
                    .accepted_at = Some(context.now);
            }
            AccessCommand::Trial { rule, trial } => {
                access.trials.insert_mut(rule, trial);
                self.end_trials();
            }
            AccessCommand::Key { .. } if !access.needs_new_key(context.now) => return Ok(Outcome::Unchanged),
            AccessCommand::Key { key } => {
                access.keys.insert(0, key);
                access.keys.truncate(2);
                access.key_made_at = context.now;
            }
            AccessCommand::AllowName { name, reason, expires_at, addresses } => {
                return self.allow_name(context, name, reason, expires_at, addresses);
            }
            AccessCommand::RemoveName { name } => return self.put_name(context, name, None),
            AccessCommand::Resolved { name, answer } => {
                let Some(known) = access.names.get(&name) else { return Ok(Outcome::Unchanged) };
                let followed = known.after(answer, context.now);
                return self.put_name(context, name, Some(followed));
            }
        }
        self.derive_policy();
        Ok(Outcome::Done)
    }
}
