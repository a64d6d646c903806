//! Types lines into the shell of a decoy: none causes a panic, or more output than the limit.
#![cfg_attr(fuzzing, no_main)]

#[path = "decoy/mod.rs"]
mod decoy;

use netguard_fuzz::fuzz_target;
use netguard_persona::{Shell, tests_for_decoy};

fuzz_target!(|input: &[u8]| {
    let mut shell = decoy::visit(input).shell("root", input.len().is_multiple_of(2));
    for line in input.split(|byte| *byte == b'\n').take(32) {
        let output = shell.run(line, if Shell::reads_stdin(line) { input } else { &[] });
        assert!(output.stdout.len().max(output.stderr.len()) <= 64 << 10);
        let _ = (shell.prompt(), tests_for_decoy(&String::from_utf8_lossy(line)));
    }
});
