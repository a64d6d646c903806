//! Pages of the audit trail.

pub(crate) mod search;

use super::{Service, decisions::page_size, error::ServiceError};
use crate::caller::Caller;
use netguard_ledger::{AuditEntry, Ledger};
use netguard_proto::v1;

/// Number of entries on a page: by default, and at most.
const DEFAULT_PAGE: usize = 100;
const MAX_PAGE: usize = 1_000;

/// A page of the audit trail.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct AuditPage {
    pub(crate) entries: Vec<AuditEntry>,
    /// The number after or before which the next page begins.
    pub(crate) next: u64,
    /// For a search: the number of entries that match, on this page and the following ones.
    pub(crate) matches: Option<u64>,
}

impl Service {
    /// Returns the entries after a number, or newest first those before one.
    pub(crate) async fn list_audit(
        &self,
        _: &Caller,
        request: v1::ListAuditRequest,
    ) -> Result<AuditPage, ServiceError> {
        let v1::ListAuditRequest { after, limit, before, only } = request;
        Ok(match (only, before) {
            (Some(only), _) => self.search_audit(&only.try_into()?, after, before, limit),
            (None, Some(before)) => latest(&self.ledger(), before, limit),
            (None, None) => page(&self.ledger(), after, limit),
        })
    }

    /// Returns the entries after a number, and the trees of the whole trail at that moment.
    pub(crate) async fn get_audit_chain(
        &self,
        _: &Caller,
        request: v1::GetAuditChainRequest,
    ) -> Result<v1::AuditChain, ServiceError> {
        let ledger = self.ledger();
        Ok(v1::AuditChain {
            entries: ledger.audit(request.after, MAX_PAGE).map(Into::into).collect(),
            cluster: ledger.id().to_owned(),
            ..ledger.audit_chain().into()
        })
    }
}

fn page(ledger: &Ledger, after: u64, limit: u32) -> AuditPage {
    let limit = page_size(limit, DEFAULT_PAGE, MAX_PAGE);
    let entries: Vec<AuditEntry> = ledger.audit(after, limit).cloned().collect();
    let next = entries.last().map_or(after, |entry| entry.number);
    AuditPage { entries, next, matches: None }
}

fn latest(ledger: &Ledger, before: u64, limit: u32) -> AuditPage {
    let limit = page_size(limit, DEFAULT_PAGE, MAX_PAGE);
    let before = if before == 0 { u64::MAX } else { before };
    let entries: Vec<AuditEntry> = ledger.latest_audit(before, limit).cloned().collect();
    let next = entries.last().map_or(before, |entry| entry.number);
    AuditPage { entries, next, matches: None }
}

impl From<AuditPage> for v1::ListAuditResponse {
    fn from(page: AuditPage) -> Self {
        Self {
            entries: page.entries.iter().map(Into::into).collect(),
            next: page.next,
            matches: page.matches,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{super::decisions::tests::ledger_with_blocks, *};

    #[test]
    fn audit_pages_continue_after_a_number() {
        let ledger = ledger_with_blocks(5);
        let first = page(&ledger, 0, 3);
        assert_eq!((first.entries.len(), first.next), (3, 3));
        let rest = page(&ledger, first.next, 0);
        assert_eq!((rest.entries.len(), rest.next), (2, 5));
        assert_eq!(page(&ledger, rest.next, 0).next, 5);
        assert_eq!(rest.entries[0].actor, "spiffe://c/admin:owner/a");
    }

    #[test]
    fn the_latest_entries_come_first_and_every_entry_once() {
        let ledger = ledger_with_blocks(5);
        let numbers = |page: &AuditPage| page.entries.iter().map(|entry| entry.number).collect::<Vec<_>>();
        let first = latest(&ledger, 0, 3);
        assert_eq!((numbers(&first), first.next), (vec![5, 4, 3], 3));
        let rest = latest(&ledger, first.next, 3);
        assert_eq!((numbers(&rest), rest.next), (vec![2, 1], 1));
        assert!(latest(&ledger, rest.next, 3).entries.is_empty());
    }
}
