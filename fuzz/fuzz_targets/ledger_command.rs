//! Applies commands from the log: each is applied completely or rejected, with its audit entry, and a ledger
//! restored from its serialised form is equal.
#![cfg_attr(fuzzing, no_main)]

use netguard_fuzz::fuzz_target;
use netguard_ledger::{
    Command, Ledger, OLDEST_VERSION,
    stored::{Stored as _, v3, v4, v5, v6, v7, v8},
};

fuzz_target!(|bytes: &[u8]| {
    let mut ledger = Ledger::new();
    let mut rest = bytes;
    let mut log_index = 0;
    while let Ok((request, remaining)) = postcard::take_from_bytes::<v8::Request>(rest) {
        if remaining.len() == rest.len() {
            break;
        }
        rest = remaining;
        let request = request.restore();
        // The log of an older version cannot hold newer commands, except the one that ends that version.
        let is_newer = match ledger.version() {
            OLDEST_VERSION => v3::Request::store(&request).is_err(),
            4 => v4::Request::store(&request).is_err(),
            5 => v5::Request::store(&request).is_err(),
            6 => v6::Request::store(&request).is_err(),
            7 => v7::Request::store(&request).is_err(),
            _ => false,
        };
        if is_newer && !matches!(request.command, Command::RaiseVersion { .. }) {
            continue;
        }
        log_index += 1;
        let revision = ledger.revision();
        ledger.apply(log_index, &request);
        assert!(ledger.revision() >= revision);
    }
    let written = ledger.to_bytes().expect("a ledger can be written");
    let restored = Ledger::from_bytes(&written).expect("a ledger can be read back");
    assert_eq!(restored.to_bytes().ok(), Some(written));
    assert_eq!(restored.digest(), ledger.digest());
});
