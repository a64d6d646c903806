//! A command takes effect once, also if it arrives several times: the audit trail has it once.

use crate::simulate::workload::History;
use netguard_ledger::Ledger;
use std::collections::BTreeSet;

pub(in crate::simulate) fn check(history: &History, ledger: &Ledger) -> Result<(), String> {
    let mut known = BTreeSet::new();
    let mut subjects = ledger.audit(0, usize::MAX).map(|entry| entry.subject.as_str());
    match subjects.find(|subject| history.unique_subjects.contains(*subject) && !known.insert(*subject)) {
        Some(subject) => Err(format!("a command has taken effect twice: {subject}")),
        None => Ok(()),
    }
}
