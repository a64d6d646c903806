//! Pages of the allowlist: the operators' entries, then those that coordinators computed, then the built-in ones.
//!
//! Invariant: a page continues after the last entry of the previous one, so that no entry is left out when others
//! are added or removed between two requests.

use super::super::{
    Service,
    decisions::MAX_PAGE_BYTES,
    error::ServiceError,
    text::{self, given},
};
use crate::caller::Caller;
use netguard_core::{
    net::{NeverBlockEntry, Prefix, builtin_never_block},
    time::Timestamp,
};
use netguard_ledger::{AllowedName, AllowlistEntry, Ledger};
use netguard_proto::{convert::wire_time, v1};
use std::{fmt, str::FromStr};

/// The most entries on a page.
const MAX_PAGE: usize = 10_000;
/// Most bytes that an entry takes in a message, without its reason and the name of its author.
const ENTRY_BYTES: usize = 96;

/// An entry of the list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ListedEntry {
    /// A prefix or a DNS name.
    pub(crate) prefix: String,
    pub(crate) reason: String,
    pub(crate) expires_at: Option<Timestamp>,
    pub(crate) added_by: String,
    /// `None` for entries that no operator added.
    pub(crate) added_at: Option<Timestamp>,
}

/// The place of an entry in the list.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum EntryKey {
    Name(String),
    Operator(Prefix),
    /// Computed by this owner.
    Computed(String, Prefix),
    BuiltIn(Prefix),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct AllowlistPage {
    pub(crate) entries: Vec<ListedEntry>,
    pub(crate) revision: u64,
    /// The entry after which the next page begins, if there is one.
    pub(crate) next: Option<EntryKey>,
}

impl fmt::Display for EntryKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Name(name) => write!(f, "name {name}"),
            Self::Operator(prefix) => write!(f, "operator {prefix}"),
            Self::Computed(owner, prefix) => write!(f, "computed {prefix} {owner}"),
            Self::BuiltIn(prefix) => write!(f, "built-in {prefix}"),
        }
    }
}

impl FromStr for EntryKey {
    type Err = ServiceError;

    fn from_str(page: &str) -> Result<Self, ServiceError> {
        let parse = || {
            let (list, rest) = page.split_once(' ')?;
            if list == "name" {
                return Some(Self::Name(rest.to_owned()));
            }
            let (prefix, owner) = rest.split_once(' ').unwrap_or((rest, ""));
            let prefix = prefix.parse().ok()?;
            Some(match list {
                "operator" => Self::Operator(prefix),
                "computed" => Self::Computed(owner.to_owned(), prefix),
                "built-in" => Self::BuiltIn(prefix),
                _ => return None,
            })
        };
        parse().ok_or_else(|| text::not_a_page(page))
    }
}

/// An entry of any of the lists, before it is copied.
enum Entry<'a> {
    Name(&'a str, &'a AllowedName),
    Operator(&'a AllowlistEntry),
    Computed(&'a str, &'a NeverBlockEntry),
    BuiltIn(NeverBlockEntry),
}

impl Entry<'_> {
    fn key(&self) -> EntryKey {
        match self {
            Self::Name(name, _) => EntryKey::Name((*name).to_owned()),
            Self::Operator(entry) => EntryKey::Operator(entry.prefix),
            Self::Computed(owner, entry) => EntryKey::Computed((*owner).to_owned(), entry.prefix),
            Self::BuiltIn(entry) => EntryKey::BuiltIn(entry.prefix),
        }
    }

    fn listed(&self) -> ListedEntry {
        fn never_block(entry: &NeverBlockEntry, added_by: &str) -> ListedEntry {
            ListedEntry {
                prefix: entry.prefix.to_string(),
                reason: entry.why.clone(),
                expires_at: None,
                added_by: added_by.to_owned(),
                added_at: None,
            }
        }
        match self {
            Self::Name(name, entry) => ListedEntry {
                prefix: (*name).to_owned(),
                reason: entry.reason.clone(),
                expires_at: entry.expires_at,
                added_by: entry.added_by.clone(),
                added_at: Some(entry.added_at),
            },
            Self::Operator(entry) => ListedEntry {
                prefix: entry.prefix.to_string(),
                reason: entry.reason.clone(),
                expires_at: entry.expires_at,
                added_by: entry.added_by.clone(),
                added_at: Some(entry.added_at),
            },
            Self::Computed(owner, entry) => never_block(entry, owner),
            Self::BuiltIn(entry) => never_block(entry, "built in"),
        }
    }
}

/// Returns all entries in the order of their keys.
fn all_entries(ledger: &Ledger) -> impl Iterator<Item = Entry<'_>> {
    let computed = ledger.computed_never_block().flat_map(|(owner, entries)| {
        let mut entries: Vec<_> = entries.iter().collect();
        entries.sort_by_key(|entry| entry.prefix);
        entries.into_iter().map(move |entry| Entry::Computed(owner, entry))
    });
    let mut built_in = builtin_never_block();
    built_in.sort_by_key(|entry| entry.prefix);
    let names = ledger.access().names.iter().map(|(name, entry)| Entry::Name(name, entry));
    names
        .chain(ledger.allowlist().map(Entry::Operator))
        .chain(computed)
        .chain(built_in.into_iter().map(Entry::BuiltIn))
}

/// Returns a page of at most `limit` entries; 0 stands for the whole rest of the list.
fn page(ledger: &Ledger, start: Option<&EntryKey>, limit: u32) -> AllowlistPage {
    let most = match usize::try_from(limit) {
        Ok(0) | Err(_) => usize::MAX,
        Ok(limit) => limit.min(MAX_PAGE),
    };
    let is_before = |entry: &Entry<'_>| start.is_some_and(|last| entry.key() <= *last);
    let mut rest = all_entries(ledger).skip_while(is_before).peekable();
    let (mut entries, mut bytes, mut last) = (Vec::new(), 0, None);
    while entries.len() < most
        && (limit == 0 || bytes < MAX_PAGE_BYTES)
        && let Some(entry) = rest.next()
    {
        let listed = entry.listed();
        bytes += ENTRY_BYTES + listed.reason.len() + listed.added_by.len();
        entries.push(listed);
        last = Some(entry.key());
    }
    let next = last.filter(|_| rest.peek().is_some());
    AllowlistPage { entries, revision: ledger.revision(), next }
}

impl Service {
    /// Returns a page of at most `limit` entries; 0 stands for the whole rest of the list.
    pub(crate) async fn list_allowlist(
        &self,
        _: &Caller,
        request: v1::ListAllowlistRequest,
    ) -> Result<AllowlistPage, ServiceError> {
        let start = given(request.page).map(|page| page.parse::<EntryKey>()).transpose()?;
        Ok(page(&self.ledger(), start.as_ref(), request.limit))
    }
}

impl From<ListedEntry> for v1::AllowlistEntry {
    fn from(entry: ListedEntry) -> Self {
        Self {
            prefix: entry.prefix,
            reason: entry.reason,
            expires_at: wire_time(entry.expires_at),
            added_by: entry.added_by,
            added_at: wire_time(entry.added_at),
            never_block: entry.added_at.is_none(),
            wide: false,
        }
    }
}

impl From<AllowlistPage> for v1::ListAllowlistResponse {
    fn from(page: AllowlistPage) -> Self {
        Self {
            entries: page.entries.into_iter().map(Into::into).collect(),
            revision: page.revision,
            next_page: page.next.map_or_else(String::new, |last| last.to_string()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::trace::TraceParent;
    use netguard_ledger::{Actor, Command, Request, RequestId};

    fn apply(ledger: &mut Ledger, command: Command) {
        let index = ledger.log_index() + 1;
        let request = Request {
            id: RequestId(index.into()),
            at: Timestamp::from_secs(1_000),
            actor: Actor::Leader(1),
            trace: TraceParent::default(),
            command,
        };
        ledger.apply(index, &request).0.outcome.unwrap();
    }

    /// Returns a ledger with entries of every kind.
    fn ledger() -> Ledger {
        let mut ledger = Ledger::default();
        for prefix in ["10.0.0.1", "10.0.0.2", "10.0.0.3", "2001:db8::/32"] {
            let prefix = prefix.parse().unwrap();
            apply(&mut ledger, Command::AllowlistAdd { prefix, reason: "partner".into(), expires_at: None });
        }
        let entry = |prefix: &str| NeverBlockEntry { prefix: prefix.parse().unwrap(), why: "host".into() };
        for owner in ["coordinator 1", "coordinator 2"] {
            let entries = vec![entry("10.1.0.1"), entry("10.1.0.2")];
            apply(&mut ledger, Command::NeverBlockSet { owner: owner.into(), entries });
        }
        ledger
    }

    /// Returns the token of the next page as a client sends it back.
    fn next(page: &AllowlistPage) -> Option<EntryKey> {
        page.next.as_ref().map(|key| key.to_string().parse().unwrap())
    }

    #[test]
    fn entries_that_are_removed_between_two_pages_make_no_other_entry_disappear() {
        let mut ledger = ledger();
        let first = page(&ledger, None, 2);
        for removed in ["10.0.0.1", "10.0.0.2"] {
            apply(&mut ledger, Command::AllowlistRemove { prefix: removed.parse().unwrap() });
        }
        let second = page(&ledger, next(&first).as_ref(), 1);
        assert_eq!(second.entries[0].prefix.to_string(), "10.0.0.3");
    }

    #[test]
    fn pages_of_any_size_together_are_the_whole_list() {
        let ledger = ledger();
        let whole = page(&ledger, None, 0);
        assert_eq!(whole.next, None);
        for limit in [1, 2, 3, 7] {
            let (mut entries, mut start) = (Vec::new(), None);
            loop {
                let part = page(&ledger, start.as_ref(), limit);
                entries.extend(part.entries.clone());
                start = next(&part);
                if start.is_none() {
                    break;
                }
            }
            assert_eq!(entries, whole.entries, "{limit} at a time");
        }
    }

    #[test]
    fn other_texts_are_refused_as_pages() {
        for bad in ["x", "-1", "operator", "operator x", "other 10.0.0.1", "99999999999999999999999"] {
            assert!(bad.parse::<EntryKey>().is_err(), "{bad}");
        }
    }
}
