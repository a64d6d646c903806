//! Adds many entries to the allowlist with one command.

use super::{EndReason, Ledger, Outcome, Refusal, context::Context};
use netguard_core::{net::Prefix, time::Timestamp};
use serde::Serialize;

/// Maximum number of entries of one command. All are changes of the same revision, and each takes a search
/// for decisions to lift.
pub const MAX_ALLOW: usize = 1_000;

/// Entries to add to the operator's allowlist.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Allow {
    pub entries: Vec<AllowEntry>,
    /// Whether an entry may cover a large share of all addresses.
    pub wide: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct AllowEntry {
    pub prefix: Prefix,
    pub reason: String,
    pub expires_at: Option<Timestamp>,
}

/// The result for the entries of an [`Allow`] command. Those that are not listed were added.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Allowed {
    /// Entries that were on the list before with the same reason and expiry, by their indexes in the command,
    /// ascending.
    pub unchanged: Vec<u32>,
    /// Entries that were refused, in the same order, with the reasons.
    pub refused: Vec<(u32, Refusal)>,
    /// Number of decisions that the entries ended.
    pub lifted: u64,
}

impl Ledger {
    /// Adds each entry as if it were the only one: a refused entry has no effect on the others.
    pub(super) fn allow(&mut self, context: &mut Context<'_>, allow: &Allow) -> Result<Outcome, Refusal> {
        if allow.entries.len() > MAX_ALLOW {
            return Err(Refusal::BadValue {
                what: "a part of an allowlist".to_owned(),
                takes: format!("at most {MAX_ALLOW} entries at once"),
            });
        }
        let mut allowed = Allowed::default();
        for (index, entry) in (0_u32..).zip(&allow.entries) {
            match self.insert_allowlist_entry(context, entry, allow.wide) {
                Ok(Some(lifted)) => {
                    self.end_decisions(context, &lifted, &EndReason::Allowlisted { prefix: entry.prefix });
                    allowed.lifted += lifted.len() as u64;
                }
                Ok(None) => allowed.unchanged.push(index),
                Err(refusal) => allowed.refused.push((index, refusal)),
            }
        }
        context.audit_note = Some(format!(
            "{} added, {} unchanged, {} refused, {} lifted",
            allow.entries.len() - allowed.unchanged.len() - allowed.refused.len(),
            allowed.unchanged.len(),
            allowed.refused.len(),
            allowed.lifted
        ));
        Ok(Outcome::Allowed(allowed))
    }
}
