//! Parses a file of Docker's log driver `local`, which arrives in pieces.
#![cfg_attr(fuzzing, no_main)]

use netguard_detect::logs::MAX_RECORD_BYTES;
use netguard_fuzz::fuzz_target;
use netguard_sensor::logs::take_local_records;

fuzz_target!(|file: &[u8]| {
    let mut unread = Vec::new();
    for piece in file.chunks(7) {
        unread.extend(piece);
        take_local_records(&mut unread);
        assert!(unread.len() < MAX_RECORD_BYTES + 8);
    }
});
