//! Reassembles fragments in any order and with any delays, also within tunnels: memory is bounded, no result
//! exceeds the maximum packet length, and nothing remains after the timeouts.
#![cfg_attr(fuzzing, no_main)]

use netguard_core::time::Timestamp;
use netguard_detect::{
    fragments::{FragmentLimits, Reassembler},
    packet::{Decoded, LinkType, Transport, decode, decode_reassembled, verify_checksums},
};
use netguard_fuzz::fuzz_target;
use std::time::Duration;

/// Small limits, so that they are reached.
const DATAGRAMS: usize = 4;
const BYTES: usize = 4_096;

fuzz_target!(|frames: Vec<(u16, &[u8])>| {
    let limits = FragmentLimits { max_datagrams: DATAGRAMS, max_bytes: BYTES, ..FragmentLimits::default() };
    let mut fragments = Reassembler::new(limits, 7);
    let mut at = Timestamp::from_secs(1_700_000_000);
    for (milliseconds, bytes) in frames {
        at = at.saturating_add(Duration::from_millis(milliseconds.into()));
        let Ok(Decoded::Packet(packet)) = decode(bytes, LinkType::RawIp) else { continue };
        let Some(whole) = fragments.push(&packet, true, at) else {
            assert!(fragments.len() <= DATAGRAMS && fragments.bytes() <= BYTES);
            continue;
        };
        assert!(whole.length <= 65_535);
        assert!(u32::try_from(whole.payload.len()).is_ok_and(|length| length <= whole.length));
        if let Ok(Decoded::Packet(packet)) = decode_reassembled(&whole.header, &whole.payload, whole.length) {
            let _ = verify_checksums(&packet);
            // Only a packet inside a tunnel can be a fragment again.
            let is_fragment = matches!(packet.header.transport, Transport::Fragment(_));
            assert!(!is_fragment || packet.header.tunnel.is_some());
        }
    }
    fragments.advance(at.saturating_add(Duration::from_secs(60)));
    assert_eq!((fragments.len(), fragments.bytes()), (0, 0));
});
