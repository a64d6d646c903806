//! Decisions end when their time is over, even if the clock of a machine was wrong. Decisions that end too early are
//! found by the check of acknowledged writes.

use crate::simulate::workload::History;
use netguard_core::decision::DecisionId;
use netguard_ledger::Ledger;

/// Returns the decisions whose time is over but which are still in the ledger.
pub(in crate::simulate) fn overdue(history: &History, ledger: &Ledger) -> Vec<DecisionId> {
    history.short_blocks.iter().copied().filter(|id| ledger.decision(*id).is_some()).collect()
}
