//! Searches the audit trail. Its length is limited, and so is the work of a search.

use super::{AuditPage, DEFAULT_PAGE, MAX_PAGE};
use crate::service::{Service, decisions::page_size, error::ServiceError};
use netguard_ledger::{AuditEntry, Ledger};
use netguard_proto::{json::Sentence, search::Words, v1};

/// The longest text to search, in bytes.
const MAX_SEARCH_BYTES: usize = 200;

/// A filter whose texts are of limited length, and in lower case.
#[derive(Debug)]
pub(crate) struct AuditSearch(v1::AuditFilter, Words);

impl TryFrom<v1::AuditFilter> for AuditSearch {
    type Error = ServiceError;

    fn try_from(mut filter: v1::AuditFilter) -> Result<Self, ServiceError> {
        for text in [&mut filter.actor, &mut filter.action, &mut filter.search] {
            if text.len() > MAX_SEARCH_BYTES {
                return Err(ServiceError::invalid(format!("a search has at most {MAX_SEARCH_BYTES} bytes")));
            }
            *text = text.trim().to_lowercase();
        }
        let words = Words::new(&filter.search);
        Ok(Self(filter, words))
    }
}

impl AuditSearch {
    fn matches(&self, entry: &AuditEntry) -> bool {
        let v1::AuditFilter { by_people, actor, action, search, since, until } = &self.0;
        let has_words = || {
            let AuditEntry { actor, action, subject, outcome, .. } = entry;
            let sentence = Sentence::new(actor, action, subject, outcome);
            self.1.are_in(&format!("{actor} {action} {subject} {outcome} {sentence}"))
        };
        let at = entry.at.as_micros();
        at >= *since
            && (*until == 0 || at < *until)
            && entry.action.starts_with(action.as_str())
            && (!by_people || entry.is_by_person())
            && (actor.is_empty() || entry.actor.to_lowercase().contains(actor.as_str()))
            && (search.is_empty() || has_words())
    }

    fn page(&self, ledger: &Ledger, after: u64, before: Option<u64>, limit: u32) -> AuditPage {
        let mut found: Vec<&AuditEntry> = match before {
            Some(0) => ledger.latest_audit(u64::MAX, usize::MAX).collect(),
            Some(before) => ledger.latest_audit(before, usize::MAX).collect(),
            None => ledger.audit(after, usize::MAX).collect(),
        };
        found.retain(|entry| self.matches(entry));
        let matches = Some(found.len() as u64);
        let entries: Vec<AuditEntry> =
            found.into_iter().take(page_size(limit, DEFAULT_PAGE, MAX_PAGE)).cloned().collect();
        let next = entries.last().map_or(before.unwrap_or(after), |entry| entry.number);
        AuditPage { entries, next, matches }
    }
}

impl Service {
    /// Returns the entries that match: those before a number, newest first, or without `before` those after a number.
    pub(crate) fn search_audit(
        &self,
        search: &AuditSearch,
        after: u64,
        before: Option<u64>,
        limit: u32,
    ) -> AuditPage {
        search.page(&self.ledger(), after, before, limit)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::service::decisions::tests::ledger_with_blocks;

    #[test]
    fn a_search_counts_what_matches_from_its_page_on_in_both_directions() {
        let ledger = ledger_with_blocks(5);
        let find = |filter: &v1::AuditFilter, after, before| {
            let page = AuditSearch::try_from(filter.clone()).unwrap().page(&ledger, after, before, 2);
            (page.entries.iter().map(|entry| entry.number).collect::<Vec<_>>(), page.matches.unwrap())
        };
        let all = v1::AuditFilter {
            by_people: true,
            actor: "OWNER/a".into(),
            search: "Spiffe admin".into(),
            ..Default::default()
        };
        assert_eq!(find(&all, 0, Some(0)), (vec![5, 4], 5));
        assert_eq!(find(&all, 0, Some(2)), (vec![1], 1));
        assert_eq!(find(&all, 2, None), (vec![3, 4], 3));
        for none in [
            v1::AuditFilter { actor: "bob".into(), ..all.clone() },
            v1::AuditFilter { action: "policy".into(), ..all.clone() },
            v1::AuditFilter { search: "admin nowhere".into(), ..all.clone() },
            v1::AuditFilter { since: u64::MAX, ..all.clone() },
            v1::AuditFilter { until: 1, ..all.clone() },
        ] {
            assert_eq!(find(&none, 0, Some(0)), (vec![], 0), "{none:?}");
        }
        assert!(AuditSearch::try_from(v1::AuditFilter { search: "x".repeat(201), ..all }).is_err());
    }
}
