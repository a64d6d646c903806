//! Reads the request of a client of SOCKS: it is admitted only with the password.
#![cfg_attr(fuzzing, no_main)]

use netguard_fuzz::fuzz_target;

fuzz_target!(|input: &[u8]| {
    let runtime = tokio::runtime::Builder::new_current_thread().build().expect("a runtime");
    if runtime.block_on(netguard_relay::hostile::socks(input, "honey")) {
        assert!(input.windows(5).any(|word| word == b"honey"));
    }
});
