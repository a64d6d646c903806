//! Parses HTTP/1 with any heads, bodies and chunks behind the beginning of a valid request.
#![cfg_attr(fuzzing, no_main)]

#[path = "conversation/mod.rs"]
mod conversation;

use conversation::converse;
use netguard_core::net::Protocol;
use netguard_detect::application::Fields;
use netguard_fuzz::fuzz_target;

fuzz_target!(|input: (u16, Vec<(bool, &[u8])>)| {
    let (segment, speech) = input;
    let mut script: Vec<(bool, &[u8])> = vec![(true, b"GET ")];
    script.extend(speech);
    for transaction in converse(Protocol::TCP, 80, segment.into(), &script) {
        if let Fields::Http(http) = transaction.fields {
            assert!(http.target.bytes().len() <= 1_024 && http.host.bytes().len() <= 256);
        }
    }
});
