//! Reads any bytes as a `dns.log` and as a `conn.log`. Its flows are sorted, and have sane times.
#![cfg_attr(fuzzing, no_main)]

use netguard_core::time::Timestamp;
use netguard_detect::outbound::{OutboundDetector, OutboundLimits};
use netguard_fuzz::fuzz_target;
use netguard_zeek::{ConnFile, NameFile, events};

fuzz_target!(|log: &[u8]| {
    let mut detector = OutboundDetector::new(OutboundLimits::default(), 0);
    NameFile::new(log).pass_on(Timestamp::MAX_SANE, |_| true, &mut detector);
    let mut last = Timestamp::default();
    for row in ConnFile::new(log) {
        assert!(row.start.max(last) <= row.end && row.end < Timestamp::MAX_SANE);
        last = row.end;
        let _ = events(&row);
    }
});
