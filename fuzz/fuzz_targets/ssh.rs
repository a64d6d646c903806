//! Parses SSH banners with any lines before and any bytes behind them.
#![cfg_attr(fuzzing, no_main)]

#[path = "conversation/mod.rs"]
mod conversation;

use conversation::converse;
use netguard_core::net::Protocol;
use netguard_detect::application::{Fields, Ssh};
use netguard_fuzz::fuzz_target;

fuzz_target!(|input: (u8, &[u8], &[u8])| {
    let (segment, client, server) = input;
    let server = [b"SSH-", server].concat();
    let script = [(false, server.as_slice()), (true, client)];
    for transaction in converse(Protocol::TCP, 902, segment.into(), &script) {
        if let Fields::Ssh(ssh) = transaction.fields {
            assert!(ssh.client.bytes().len() <= 255 && Ssh::software(&ssh.server).len() <= 255);
        }
    }
});
