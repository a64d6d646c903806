//! Parses DNS messages over UDP and TCP: names and lists of answers are always bounded.
#![cfg_attr(fuzzing, no_main)]

#[path = "conversation/mod.rs"]
mod conversation;

use conversation::converse;
use netguard_core::net::Protocol;
use netguard_detect::application::{Dns, Fields};
use netguard_fuzz::fuzz_target;

fn check(dns: &Dns) {
    assert!(dns.answer_list.len() <= 16);
    if let Some(question) = &dns.question {
        assert!(question.name.text.bytes().len() <= 253);
        assert!(question.name.entropy_millibits() <= 8_000);
    }
}

fuzz_target!(|input: (u8, Vec<(bool, &[u8])>)| {
    let (segment, speech) = input;
    let mut transactions = converse(Protocol::UDP, 53, 1 << 20, &speech);
    transactions.extend(converse(Protocol::TCP, 53, segment.into(), &speech));
    for transaction in transactions {
        if let Fields::Dns(dns) = &transaction.fields {
            check(dns);
        }
    }
});
