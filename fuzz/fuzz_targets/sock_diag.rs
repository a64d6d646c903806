//! Parses the kernel's responses about sockets, interfaces and filters.
#![cfg_attr(fuzzing, no_main)]

use netguard_fuzz::fuzz_target;
use netguard_responder::hostile;

fuzz_target!(|bytes: &[u8]| hostile::sock_diag(bytes));
