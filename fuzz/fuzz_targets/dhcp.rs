//! Parses DHCP messages with any options.
#![cfg_attr(fuzzing, no_main)]

#[path = "conversation/mod.rs"]
mod conversation;

use conversation::converse;
use netguard_core::net::Protocol;
use netguard_detect::application::Fields;
use netguard_fuzz::fuzz_target;

fuzz_target!(|options: &[u8]| {
    let mut bytes = vec![1, 1, 6, 0];
    bytes.resize(236, 0);
    bytes.extend([99, 130, 83, 99]);
    bytes.extend(options);
    for transaction in converse(Protocol::UDP, 67, 1 << 20, &[(true, bytes.as_slice())]) {
        if let Fields::Dhcp(dhcp) = transaction.fields {
            assert!(dhcp.host_name.bytes().len() <= 255);
        }
    }
});
