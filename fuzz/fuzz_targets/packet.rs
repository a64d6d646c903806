//! Decodes a frame of any link type: the result is the same each time, and never refers to bytes that are not
//! there.
#![cfg_attr(fuzzing, no_main)]

use netguard_core::net::canonical;
use netguard_detect::packet::{Decoded, LinkType, decode, martian_reason};
use netguard_fuzz::fuzz_target;

fuzz_target!(|input: (u16, &[u8])| {
    let (link, frame) = input;
    let link = LinkType::from_pcap(u32::from(link));
    let decoded = decode(frame, link);
    if let Ok(Decoded::Packet(packet)) = &decoded {
        let header = &packet.header;
        assert_eq!(canonical(header.source), header.source);
        assert_eq!(canonical(header.destination), header.destination);
        assert!(packet.network.len() <= frame.len());
        assert!(packet.payload.len() <= packet.segment().len());
        assert!(header.tunnel.is_none_or(|tunnel| (1..=8).contains(&tunnel.depth)));
        let _ = martian_reason(header.source, header.destination);
    }
    assert_eq!(format!("{decoded:?}"), format!("{:?}", decode(frame, link)));
});
