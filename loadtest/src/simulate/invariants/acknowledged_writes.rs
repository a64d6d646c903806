//! Every block that was acknowledged is in the ledger.

use crate::simulate::workload::History;
use netguard_ledger::Ledger;

/// Minimum number of acknowledged blocks for a meaningful check.
const LEAST_BLOCKS: usize = 5;

/// Returns whether enough blocks were acknowledged for a meaningful [`check`].
pub(in crate::simulate) fn are_enough(history: &History) -> bool {
    history.blocks.len() >= LEAST_BLOCKS
}

pub(in crate::simulate) fn check(history: &History, ledger: &Ledger) -> Result<(), String> {
    let missing: Vec<String> = history
        .blocks
        .iter()
        .filter(|id| ledger.decision(**id).is_none())
        .map(|id| id.0.to_string())
        .collect();
    if !missing.is_empty() {
        return Err(format!(
            "{} of {} acknowledged blocks are missing: {}",
            missing.len(),
            history.blocks.len(),
            missing.join(", ")
        ));
    }
    Ok(())
}
