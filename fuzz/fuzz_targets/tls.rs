//! Parses TLS with any bytes behind the beginning of a hello: the result does not depend on the segmentation.
#![cfg_attr(fuzzing, no_main)]

#[path = "conversation/mod.rs"]
mod conversation;

use conversation::converse;
use netguard_core::net::Protocol;
use netguard_fuzz::fuzz_target;

fuzz_target!(|input: (u8, &[u8], &[u8])| {
    let (segment, client, server) = input;
    let client = [&[22, 3, 1, 2, 0, 1, 0, 1, 0xfc, 3, 3][..], client].concat();
    let server = [&[22, 3, 3, 0, 122, 2, 0, 0, 118, 3, 3][..], server].concat();
    for payload in [client.as_slice(), input.1] {
        let _ = netguard_detect::outbound::FirstPayload::read(payload);
    }
    let script = [(true, client.as_slice()), (false, server.as_slice())];
    let whole = converse(Protocol::TCP, 443, 1 << 20, &script);
    let segmented = converse(Protocol::TCP, 443, segment.into(), &script);
    assert_eq!(whole, segmented);
});
