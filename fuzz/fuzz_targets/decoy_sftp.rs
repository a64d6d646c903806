//! Sends bytes to the SFTP server of the SSH decoy: they cause no panic.
#![cfg_attr(fuzzing, no_main)]

#[path = "decoy/mod.rs"]
mod decoy;

use netguard_fuzz::fuzz_target;

fuzz_target!(|input: &[u8]| netguard_imitation::answer_sftp(&decoy::visit(input), input));
