//! Sends bytes to the FTP decoy: none cause a panic, and the session ends with them.
#![cfg_attr(fuzzing, no_main)]

#[path = "decoy/mod.rs"]
mod decoy;

use netguard_fuzz::fuzz_target;
use netguard_imitation::Protocol;

fuzz_target!(|input: &[u8]| decoy::send(Protocol::Ftp, input));
