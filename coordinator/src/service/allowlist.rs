//! The allowlist: adds, removes and checks entries.

mod page;

use super::{
    Service,
    error::ServiceError,
    not_found, text,
    writer::{ChangeContext, Written},
};
use crate::caller::Caller;
use netguard_core::{
    decision::{Decision, Verb},
    net::{Prefix, PublishedList, dns_name},
    plural::counted,
    policy::Policy,
    rules::RuleSet,
};
use netguard_ledger::{Allow, AllowEntry, Command, Outcome};
use netguard_proto::{convert, v1};

/// Checks an entry as an operator or a saved list gives it.
pub(super) fn parse_entry(entry: v1::AllowlistEntry) -> Result<AllowEntry, ServiceError> {
    if entry.never_block {
        return Err(ServiceError::invalid(
            "never-block entries cannot be added here: they are computed, or set by `never_block` in a coordinator's configuration",
        ));
    }
    Ok(AllowEntry {
        prefix: text::parse_prefix(&entry.prefix)?,
        reason: convert::text("reason", entry.reason)?,
        expires_at: convert::optional_time("expires_at", entry.expires_at)?,
    })
}

/// Says how far detection spares a prefix that an admin could still block.
fn sparing(policy: &Policy, rules: &RuleSet, prefix: Prefix) -> Option<String> {
    let lists = policy.trusted.lists();
    let trusted = lists.iter().find(|(_, members, _)| policy.ranges.overlaps(members, prefix));
    trusted
        .map(|(list, ..)| {
            format!("it is not on the allowlist, but detection spares it as one of `trusted.{list}`")
        })
        .or_else(|| {
            let pack = &rules.sparing(prefix, policy)?.pack;
            Some(format!(
                "it is not on the allowlist, but detection spares it for a whitelist of the pack {pack}"
            ))
        })
        .or_else(|| {
            let list = PublishedList::with(prefix.address())?.name;
            Some(format!("it belongs to {list}, so its web requests block nothing, but other attacks do"))
        })
}

/// Returns how to block the rest of a network again, if its block was lifted for an entry within it.
fn name_lifted_network(lifted: &Decision, allowed: Prefix) -> Option<String> {
    let network = lifted.target.source()?;
    (network.prefix_len() < allowed.prefix_len() && lifted.verb == Verb::Block && !lifted.is_simulated()).then(|| {
        format!(
            "that ends the block of all of {network}: `netguard block {network} --except-allowed` blocks the rest again"
        )
    })
}

impl Service {
    /// Adds an entry; only a `wide` one may cover a large share of all addresses.
    pub(crate) async fn add_allowlist(
        &self,
        by: ChangeContext,
        entry: v1::AllowlistEntry,
    ) -> Result<Written, ServiceError> {
        if let Some(name) = dns_name(&entry.prefix) {
            return self.allow_name(by, name, entry).await;
        }
        let wide = entry.wide;
        let AllowEntry { prefix, mut reason, expires_at } = parse_entry(entry)?;
        if reason.is_empty()
            && let Some(known) = self.ledger().allowlist_entry(&prefix)
        {
            reason.clone_from(&known.reason);
        }
        if wide {
            return self.allow_wide(by, AllowEntry { prefix, reason, expires_at }).await;
        }
        let mut written = self
            .writer("allowlist.add", by)
            .commit_and_describe(Command::AllowlistAdd { prefix, reason, expires_at }, |outcome| {
                match (outcome, text::describe_lifted(outcome)) {
                    (_, Some(lifted)) => format!("{prefix} is allowed; {lifted}"),
                    (Outcome::Unchanged, None) => format!("{prefix} was already allowed"),
                    (_, None) => format!("{prefix} is allowed"),
                }
            })
            .await?;
        written
            .notes
            .extend(written.decisions.iter().filter_map(|lifted| name_lifted_network(lifted, prefix)));
        let ledger = self.ledger();
        let around =
            ledger.decisions_overlapping(prefix).filter(|it| it.verb == Verb::Block && !it.is_simulated());
        let around =
            around.filter(|it| it.target.source().is_some_and(|it| it.prefix_len() < prefix.prefix_len()));
        written.notes.extend(around.map(|it| format!("the rest of {} stays blocked", it.target)));
        Ok(written)
    }

    /// Adds one entry that may cover a large share of all addresses.
    async fn allow_wide(&self, by: ChangeContext, entry: AllowEntry) -> Result<Written, ServiceError> {
        let prefix = entry.prefix;
        let allow = Allow { entries: vec![entry], wide: true };
        let writer = self.writer("allowlist.add", by);
        let (applied, outcome) = writer.commit(Command::Allow(Box::new(allow))).await?;
        let Outcome::Allowed(allowed) = outcome else {
            return Err(ServiceError::internal("the ledger returned an unexpected outcome"));
        };
        if let Some((_, refusal)) = allowed.refused.into_iter().next() {
            return Err(refusal.into());
        }
        let outcome = match allowed.lifted {
            _ if !allowed.unchanged.is_empty() => format!("{prefix} was already allowed"),
            0 => format!("{prefix} is allowed"),
            lifted => format!("{prefix} is allowed; {} removed", counted(lifted, "decision")),
        };
        Ok(Written::without_decisions(applied.revision, applied.log_index, outcome))
    }

    pub(crate) async fn remove_allowlist(
        &self,
        by: ChangeContext,
        request: v1::RemoveAllowlistRequest,
    ) -> Result<Written, ServiceError> {
        if let Some(name) = dns_name(&request.prefix) {
            return self.disallow_name(by, name).await;
        }
        let prefix = text::parse_prefix(&request.prefix)?;
        let removed = self
            .writer("allowlist.remove", by)
            .commit_and_describe(Command::AllowlistRemove { prefix }, |_| {
                format!("{prefix} is no longer allowed")
            });
        let ledger = || self.ledger();
        removed.await.map_err(|error| not_found::name_covering_entry(error, &ledger(), prefix))
    }

    /// Returns what protects a prefix or a DNS name from being blocked.
    pub(crate) async fn check_allowlist(
        &self,
        _: &Caller,
        request: v1::CheckAllowlistRequest,
    ) -> Result<v1::CheckAllowlistResponse, ServiceError> {
        if let Some(name) = dns_name(&request.prefix) {
            return Ok(self.protection_of_name(&name));
        }
        let prefix = text::parse_prefix(&request.prefix)?;
        let ledger = self.ledger();
        let entry = ledger.never_block().find_overlap(&prefix);
        let because = entry.map_or_else(
            || {
                sparing(ledger.policy(), &self.shared.pipeline.rules(), prefix)
                    .unwrap_or_else(|| format!("nothing protects {prefix}"))
            },
            |entry| format!("it overlaps {}: {}", entry.prefix, entry.why),
        );
        Ok(v1::CheckAllowlistResponse { allowed: entry.is_some(), because })
    }
}
