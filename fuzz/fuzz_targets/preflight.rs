//! Parses the output of nft and iptables-save.
#![cfg_attr(fuzzing, no_main)]

use netguard_fuzz::fuzz_target;
use netguard_responder::hostile;

fuzz_target!(|text: &str| hostile::listings(text));
