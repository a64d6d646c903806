//! Parses `capture.filter`: any text is rejected or gives a program that terminates for every frame.
#![cfg_attr(fuzzing, no_main)]

use netguard_core::time::Timestamp;
use netguard_detect::packet::LinkType;
use netguard_fuzz::fuzz_target;
use netguard_sensor::capture::{Filter, Frame, Matcher};

fuzz_target!(|data: &[u8]| {
    let (text, bytes) = data.split_at(data.len() / 2);
    let Ok(text) = std::str::from_utf8(text) else { return };
    let Ok(filter) = text.parse::<Filter>() else { return };
    for link in [LinkType::Ethernet, LinkType::RawIp, LinkType::LinuxSll2, LinkType::Loopback] {
        if let Ok(matcher) = Matcher::new(&filter, link, &[]) {
            let _ = matcher.matches(&Frame::new(Timestamp::default(), link, bytes, 1_500));
        }
    }
});
