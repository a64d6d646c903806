//! DNS names on the allowlist. Their addresses are the never-block entries of one owner. Since version 6.

use crate::{
    Ledger, MAX_NEVER_BLOCK_PER_OWNER, Outcome, Refusal,
    context::{Context, bad},
};
use netguard_core::{
    net::{NeverBlockEntry, Prefix},
    time::Timestamp,
};
use std::time::Duration;

/// The owner of a name can exempt at most this number of addresses.
pub const MAX_NAME_ADDRESSES: usize = 8;
/// All their addresses fit into the entries of one owner.
pub const MAX_NAMES: usize = MAX_NEVER_BLOCK_PER_OWNER / MAX_NAME_ADDRESSES;
const OWNER: &str = "names";
/// How long an address stays after the name has moved, and after the last answer.
const FORMER_FOR: Duration = Duration::from_secs(600);
const UNANSWERED_FOR: Duration = Duration::from_secs(86_400);

/// A name whose addresses are never blocked.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AllowedName {
    pub reason: String,
    pub added_by: String,
    pub added_at: Timestamp,
    pub expires_at: Option<Timestamp>,
    /// Each with the time since which answers lack it.
    pub addresses: Vec<(Prefix, Option<Timestamp>)>,
    /// Since when, and why, it has no usable answer.
    pub failure: Option<(Timestamp, String)>,
}

impl AllowedName {
    /// Returns the entry after a query.
    #[must_use]
    pub fn after(&self, answer: Result<Vec<Prefix>, String>, now: Timestamp) -> Self {
        let (mut addresses, mut failure) = (self.addresses.clone(), None);
        match answer {
            Ok(current) => {
                let former = addresses
                    .into_iter()
                    .filter(|(it, _)| !current.contains(it))
                    .map(|(it, since)| (it, since.or(Some(now))));
                addresses =
                    current.iter().map(|it| (*it, None)).chain(former).take(MAX_NAME_ADDRESSES).collect();
            }
            Err(why) => {
                let (since, _) = failure.insert(self.failure.clone().unwrap_or((now, why)));
                addresses.retain(|_| now.since(*since) < UNANSWERED_FOR);
            }
        }
        addresses.retain(|(_, since)| since.is_none_or(|since| now.since(since) < FORMER_FOR));
        Self { addresses, failure, ..self.clone() }
    }
}

impl Ledger {
    pub(crate) fn allow_name(
        &mut self,
        context: &mut Context<'_>,
        name: String,
        reason: String,
        expires_at: Option<Timestamp>,
        addresses: Vec<Prefix>,
    ) -> Result<Outcome, Refusal> {
        context.check_text("reason", &reason)?;
        let known = self.access.names.get(&name).cloned();
        if known.is_none() && self.access.names.size() >= MAX_NAMES {
            return Err(Refusal::Full {
                what: "the list of allowed DNS names".to_owned(),
                limit: MAX_NAMES as u64,
            });
        }
        let known = known.unwrap_or_else(|| AllowedName {
            added_by: context.actor.to_string(),
            added_at: context.now,
            ..AllowedName::default()
        });
        let entry = known.after(Ok(addresses), context.now);
        let reason = if reason.is_empty() { known.reason } else { reason };
        self.put_name(context, name, Some(AllowedName { reason, expires_at, ..entry }))
    }

    /// Replaces or removes a name, and lifts the decisions about its addresses.
    pub(crate) fn put_name(
        &mut self,
        context: &mut Context<'_>,
        name: String,
        entry: Option<AllowedName>,
    ) -> Result<Outcome, Refusal> {
        let names = match (self.access.names.get(&name), entry) {
            (None, None) => {
                return Err(bad("the removal", "a name that `netguard-admin allowlist list` shows"));
            }
            (known, entry) if known == entry.as_ref() => return Ok(Outcome::Unchanged),
            (_, Some(entry)) => self.access.names.insert(name, entry),
            (_, None) => self.access.names.remove(&name),
        };
        let entries = names.iter().flat_map(|(name, it)| {
            it.addresses.iter().map(move |(prefix, _)| NeverBlockEntry {
                prefix: *prefix,
                why: format!("an address of {name}"),
            })
        });
        let outcome = self.never_block_set(context, OWNER, &entries.collect::<Vec<_>>())?;
        self.access.names = names;
        Ok(if outcome == Outcome::Unchanged { Outcome::Done } else { outcome })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_former_address_stays_for_ten_minutes_and_the_last_one_for_a_day() {
        let [old, new]: [Prefix; 2] = ["192.0.2.1", "192.0.2.2"].map(|it| it.parse().unwrap());
        let mut name = AllowedName::default();
        for (second, answer, expected) in [
            (0, Some(old), &[old][..]),
            (60, Some(new), &[new, old]),
            (659, Some(new), &[new, old]),
            (660, Some(new), &[new]),
            (1_000, None, &[new]),
            (87_399, None, &[new]),
            (87_400, None, &[]),
            (90_000, Some(old), &[old]),
        ] {
            name =
                name.after(answer.map(|it| vec![it]).ok_or_else(String::new), Timestamp::from_secs(second));
            assert_eq!(name.addresses.iter().map(|it| it.0).collect::<Vec<_>>(), expected, "{second}");
            assert_eq!(name.failure.is_some(), answer.is_none());
        }
    }
}
