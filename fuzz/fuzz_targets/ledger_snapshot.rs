//! Loads ledger snapshots from a peer or a file.
#![cfg_attr(fuzzing, no_main)]

use netguard_fuzz::fuzz_target;
use netguard_ledger::Ledger;

fuzz_target!(|bytes: &[u8]| {
    if let Ok(ledger) = Ledger::from_bytes(bytes) {
        let _ = ledger.entries().count();
        let _ = ledger.to_bytes();
    }
});
