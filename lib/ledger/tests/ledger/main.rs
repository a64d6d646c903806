//! Tests of the ledger together with the judge and the plans of hosts.

mod never_blocked;
mod rule_packs;
