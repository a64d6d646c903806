//! Reads access logs in any format. A text that a client wrote, escaped as web servers do it, never becomes the source.
#![cfg_attr(fuzzing, no_main)]

use netguard_core::logs::{KnownLine, Program};
use netguard_detect::logs::{AccessFormat, LogReader};
use netguard_fuzz::fuzz_target;
use netguard_sensor::logs::{LogSettings, NamedFiles};
use std::fmt::Write as _;

fuzz_target!(|input: (&str, &[u8])| {
    let (format, text) = input;
    // Formats are part of the settings of a web server, which are searched for logs too.
    let _ = NamedFiles::of_nginx(format);
    let _ = NamedFiles::of_apache(format);
    assert!(netguard_access::nginx::statements(format).count() <= format.len());
    let _ = LogSettings::parse(format);
    if let Ok(format) = AccessFormat::parse(format) {
        LogReader::new(Program::Nginx, format).read(text);
    }
    let mut escaped = String::new();
    for byte in text {
        match byte {
            b'"' | b'\\' | ..=0x1f | 0x7f.. => {
                let _ = write!(escaped, "\\x{byte:02X}");
            }
            plain => escaped.push(char::from(*plain)),
        }
    }
    let line = format!(
        r#"203.0.113.9 - {escaped} [17/May/2015:10:05:03 +0000] "{escaped}" 200 5 "{escaped}" "{escaped}""#
    );
    match LogReader::new(Program::Nginx, AccessFormat::default()).read(line.as_bytes()) {
        KnownLine::Request(request) => {
            assert_eq!(request.source.to_string(), "203.0.113.9");
            assert!(*request.user == *text || text == b"-");
        }
        other => panic!("{other:?}: {line}"),
    }
});
