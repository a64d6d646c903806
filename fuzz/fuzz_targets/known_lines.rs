//! Reads lines of known programs: any bytes as a whole line, and as a text that a client wrote into one. The source is
//! never taken from that text.
#![cfg_attr(fuzzing, no_main)]

use netguard_core::logs::{KnownLine, Program};
use netguard_detect::logs::{AccessFormat, LogReader};
use netguard_fuzz::fuzz_target;

const SOURCE: &str = "203.0.113.9";

fuzz_target!(|text: &[u8]| {
    let texts_around: [(Program, &[u8], &[u8]); 5] = [
        (Program::Sshd, b"Failed password for invalid user ", b" from 203.0.113.9 port 5 ssh2"),
        (Program::Sshd, b"Invalid user ", b" from 203.0.113.9 port 5"),
        (Program::Sshd, b"Connection closed by invalid user ", b" 203.0.113.9 port 5 [preauth]"),
        (
            Program::Sshd,
            b"Failed publickey for x from 203.0.113.9 port 5 ssh2: RSA-CERT SHA256:a ID ",
            b" (serial 0) CA RSA SHA256:b",
        ),
        (
            Program::Nginx,
            b"2012/04/09 11:53:29 [error] 28#0: *7 user \"",
            b"\": password mismatch, client: 203.0.113.9, server: a",
        ),
    ];
    for program in [Program::Sshd, Program::Nginx, Program::Apache] {
        LogReader::new(program, AccessFormat::default()).read(text);
    }
    for (program, before, behind) in texts_around {
        let line = [before, text, behind].concat();
        match LogReader::new(program, AccessFormat::default()).read(&line) {
            KnownLine::RefusedLogin(login) => assert_eq!(login.source.to_string(), SOURCE),
            KnownLine::Other | KnownLine::NotUnderstood => {}
            other => panic!("{other:?}"),
        }
    }
});
