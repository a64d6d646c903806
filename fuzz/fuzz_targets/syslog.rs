//! Reads the header of any syslog message. The text is the end of the message.
#![cfg_attr(fuzzing, no_main)]

use netguard_core::time::Timestamp;
use netguard_detect::logs::{LocalClock, SyslogMessage};
use netguard_fuzz::fuzz_target;

fuzz_target!(|input: (u64, i32, &[u8])| {
    let (now, offset, message) = input;
    let clock = LocalClock { now: Timestamp::from_micros(now), offset };
    assert!(message.ends_with(SyslogMessage::read(message, clock).text));
});
