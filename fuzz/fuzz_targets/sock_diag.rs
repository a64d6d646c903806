//! Parses the kernel's responses about sockets, interfaces and filters.
#![cfg_attr(fuzzing, no_main)]

use netguard_fuzz::fuzz_target;
use netguard_responder::hostile;
use netguard_sensor::logs::ListeningSocket;

fuzz_target!(|bytes: &[u8]| {
    hostile::sock_diag(bytes);
    let _ = ListeningSocket::parse(bytes);
});
