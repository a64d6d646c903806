//! Reads the answers of a mail server: TLS begins only if they offer it.
#![cfg_attr(fuzzing, no_main)]

use netguard_fuzz::fuzz_target;

fuzz_target!(|input: &[u8]| {
    let runtime = tokio::runtime::Builder::new_current_thread().build().expect("a runtime");
    if runtime.block_on(netguard_relay::hostile::starttls(input)) {
        assert!(input.windows(8).any(|word| word.eq_ignore_ascii_case(b"STARTTLS")));
    }
});
