use super::*;
use crate::packet::{Decoded, LinkType, Transport, decode, decode_reassembled};
use netguard_core::{net::Protocol, time::Timestamp};
use proptest::prelude::*;

/// Offset, data, and whether further fragments follow.
type FragmentData = (u16, Vec<u8>, bool);

fn ipv4(identification: u16, protocol: u8, fragment: &FragmentData) -> Vec<u8> {
    let total = u16::try_from(20 + fragment.1.len()).unwrap();
    let field = (fragment.0 >> 3) | if fragment.2 { 0x2000 } else { 0 };
    let mut packet = vec![0x45, 0];
    packet.extend(total.to_be_bytes());
    packet.extend(identification.to_be_bytes());
    packet.extend(field.to_be_bytes());
    packet.extend([64, protocol, 0, 0, 192, 0, 2, 1, 192, 0, 2, 2]);
    packet.extend(&fragment.1);
    packet
}

fn ipv6(identification: u32, next: u8, fragment: &FragmentData) -> Vec<u8> {
    let length = u16::try_from(8 + fragment.1.len()).unwrap();
    let mut packet = vec![0x60, 0, 0, 0];
    packet.extend(length.to_be_bytes());
    packet.extend([44, 64]);
    for last in [1, 2] {
        packet.extend([0x20, 1, 0x0d, 0xb8, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, last]);
    }
    packet.extend([next, 0]);
    packet.extend((fragment.0 | u16::from(fragment.2)).to_be_bytes());
    packet.extend(identification.to_be_bytes());
    packet.extend(&fragment.1);
    packet
}

fn push_at(fragments: &mut Reassembler, packet: &[u8], at: u64) -> Option<ReassembledDatagram> {
    let Ok(Decoded::Packet(packet)) = decode(packet, LinkType::RawIp) else { panic!("no packet") };
    fragments.push(&packet, true, Timestamp::from_secs(1_000 + at))
}

fn push(fragments: &mut Reassembler, packet: &[u8]) -> Option<ReassembledDatagram> {
    push_at(fragments, packet, 0)
}

fn fragments() -> Reassembler {
    Reassembler::new(FragmentLimits::default(), 7)
}

/// Builds a UDP datagram to port 53 in which neighbouring bytes differ.
fn datagram(length: u16) -> Vec<u8> {
    let mut datagram = [40_000_u16, 53, length, 0].map(u16::to_be_bytes).concat();
    datagram.extend((8..length).map(|n| u8::try_from(n % 251).unwrap()));
    datagram
}

/// Splits a datagram at these offsets (multiples of 8).
fn split(whole: &[u8], cuts: &[usize]) -> Vec<FragmentData> {
    let ends: Vec<usize> = cuts.iter().copied().chain([whole.len()]).collect();
    let starts = [0].into_iter().chain(cuts.iter().copied());
    starts
        .zip(ends)
        .map(|(start, end)| (u16::try_from(start).unwrap(), whole[start..end].to_vec(), end < whole.len()))
        .collect()
}

#[test]
fn fragments_of_a_datagram_are_decoded_as_one_packet() {
    let whole = datagram(100);
    let mut fragments = fragments();
    let [first, second, third] = &split(&whole, &[32, 64])[..] else { panic!("three") };
    assert_eq!(push(&mut fragments, &ipv4(5, 17, third)), None);
    assert_eq!(push(&mut fragments, &ipv4(5, 17, first)), None);
    let done = push(&mut fragments, &ipv4(5, 17, second)).unwrap();
    assert_eq!((&done.payload, done.length, done.header.ip_length), (&whole, 100, 160));
    let Ok(Decoded::Packet(packet)) = decode_reassembled(&done.header, &done.payload, done.length) else {
        panic!("{done:?}")
    };
    let Transport::Udp(udp) = packet.header.transport else { panic!("{packet:?}") };
    assert_eq!((udp.destination_port, udp.payload_length, packet.payload), (53, 92, &whole[8..]));
    assert_eq!((fragments.len(), fragments.bytes(), fragments.counts().reassembled), (0, 0, 1));
}

/// Data that the capture truncated leaves a gap; everything before the gap is decoded.
#[test]
fn a_truncated_fragment_ends_the_known_payload() {
    let whole = datagram(100);
    let mut fragments = fragments();
    let [first, second, third] = &split(&whole, &[32, 64])[..] else { panic!("three") };
    push(&mut fragments, &ipv4(5, 17, first));
    let cut = ipv4(5, 17, second);
    push(&mut fragments, &cut[..cut.len() - 20]);
    let done = push(&mut fragments, &ipv4(5, 17, third)).unwrap();
    assert_eq!((&done.payload[..], done.length), (&whole[..44], 100));
    let Ok(Decoded::Packet(packet)) = decode_reassembled(&done.header, &done.payload, done.length) else {
        panic!("{done:?}")
    };
    assert!(matches!(packet.header.transport, Transport::Udp(udp) if udp.payload_length == 92));
}

#[test]
fn overlaps_discard_the_datagram_and_duplicates_are_ignored() {
    let whole = datagram(64);
    let other: Vec<u8> = whole.iter().map(|byte| !byte).collect();
    for version in [4, 6] {
        let packet = |fragment: &FragmentData| {
            if version == 4 { ipv4(9, 17, fragment) } else { ipv6(9, 17, fragment) }
        };
        let mut fragments = fragments();
        let mut send = |start: usize, end: usize, bytes: &[u8]| {
            let fragment = (u16::try_from(start).unwrap(), bytes[start..end].to_vec(), end < 64);
            push(&mut fragments, &packet(&fragment)).map(|whole| whole.payload)
        };
        // Repeated within one contiguous run, also with other bytes: the data that came first stays.
        assert_eq!(send(0, 16, &whole), None);
        assert_eq!(send(16, 32, &whole), None);
        assert_eq!(send(0, 16, &other), None);
        assert_eq!(send(8, 24, &other), None);
        assert_eq!(send(32, 64, &whole), Some(whole.clone()));
        // Overlaps the end of the received run: the datagram is discarded, and the next fragment begins a new
        // one.
        send(0, 32, &whole);
        send(24, 48, &other);
        assert_eq!(send(32, 64, &whole), None);
        assert_eq!(send(0, 32, &whole), Some(whole.clone()));
        // Repeats received data, but across two runs.
        send(16, 32, &whole);
        send(0, 16, &whole);
        send(0, 32, &whole);
        assert_eq!(send(32, 64, &whole), None);
        let counts = fragments.counts();
        assert_eq!((counts.reassembled, counts.duplicates, counts.overlaps), (2, 2, 2), "{version}");
    }
}

/// The teardrop attack (1997): the second fragment lies within the first and ends before it.
#[test]
fn fragments_that_contradict_each_other_discard_the_datagram() {
    let mut fragments = fragments();
    let bytes = datagram(36);
    push(&mut fragments, &ipv4(242, 17, &(0, bytes.clone(), true)));
    assert_eq!(push(&mut fragments, &ipv4(242, 17, &(24, bytes[24..28].to_vec(), false))), None);
    assert_eq!((fragments.counts().contradictions, fragments.len()), (1, 0));
    // Two different ends.
    push(&mut fragments, &ipv4(243, 17, &(32, vec![0; 8], false)));
    push(&mut fragments, &ipv4(243, 17, &(32, vec![0; 16], false)));
    // Data after the end.
    push(&mut fragments, &ipv4(244, 17, &(32, vec![0; 8], false)));
    push(&mut fragments, &ipv4(244, 17, &(64, vec![0; 8], true)));
    // No data at all.
    push(&mut fragments, &ipv4(245, 17, &(8, vec![], true)));
    assert_eq!((fragments.counts().contradictions, fragments.len()), (4, 0));
    // "Ping of death": the last fragment ends beyond the longest packet.
    push(&mut fragments, &ipv4(246, 17, &(65_528, vec![0; 100], false)));
    for at in (0..65_528_usize).step_by(1_024) {
        let length = 1_024.min(65_528 - at);
        let fragment = (u16::try_from(at).unwrap(), vec![0; length], true);
        assert_eq!(push(&mut fragments, &ipv4(246, 17, &fragment)), None);
    }
    assert_eq!((fragments.counts().oversized, fragments.len(), fragments.bytes()), (1, 0, 0));
}

#[test]
fn a_malformed_ipv6_fragment_drops_what_the_configured_host_drops() {
    let whole = datagram(32);
    let [first, last] = &split(&whole, &[16])[..] else { panic!("two") };
    for malformed in [(65_528, vec![0; 100], false), (16, vec![0; 12], true)] {
        for (malformed_ipv6, completes) in
            [(MalformedFragment::DropsDatagram, false), (MalformedFragment::DropsFragment, true)]
        {
            let limits = FragmentLimits { malformed_ipv6, ..FragmentLimits::default() };
            let mut fragments = Reassembler::new(limits, 7);
            push(&mut fragments, &ipv6(1, 17, first));
            assert_eq!(push(&mut fragments, &ipv6(1, 17, &malformed)), None);
            assert_eq!(fragments.counts().refused, 1);
            let completed = push(&mut fragments, &ipv6(1, 17, last)).map(|datagram| datagram.payload);
            assert_eq!(completed, completes.then(|| whole.clone()), "{malformed_ipv6:?}");
        }
    }
}

/// In CVE-2024-37151 a fragment with a reused identification was added to the previous datagram.
#[test]
fn datagrams_with_a_reused_identification_are_never_mixed() {
    let (one, two) = (datagram(64), datagram(64).iter().map(|byte| !byte).collect::<Vec<u8>>());
    let mut fragments = fragments();
    let pushed = |fragments: &mut Reassembler, whole: &[u8], index: usize, at| {
        push_at(fragments, &ipv4(7, 17, &split(whole, &[32])[index]), at).map(|whole| whole.payload)
    };
    // After a completed datagram.
    pushed(&mut fragments, &one, 0, 0);
    assert_eq!(pushed(&mut fragments, &one, 1, 0), Some(one.clone()));
    assert_eq!(pushed(&mut fragments, &two, 1, 0), None);
    assert_eq!(pushed(&mut fragments, &two, 0, 0), Some(two.clone()));
    // After a datagram that timed out.
    pushed(&mut fragments, &one, 0, 0);
    assert_eq!(pushed(&mut fragments, &two, 1, 30), None);
    assert_eq!(pushed(&mut fragments, &two, 0, 31), Some(two));
    assert_eq!(fragments.counts().timed_out, 1);

    // Every field that distinguishes datagrams keeps their fragments apart.
    let [first, last] = &split(&one, &[32])[..] else { panic!("two") };
    let first = ipv4(8, 17, first);
    let Ok(Decoded::Packet(packet)) = decode(&first, LinkType::RawIp) else { panic!("no packet") };
    let tunnel = crate::packet::Tunnel {
        kind: crate::packet::TunnelKind::Vxlan,
        id: 1,
        source: "10.0.0.1".parse().unwrap(),
        destination: "10.0.0.2".parse().unwrap(),
        depth: 1,
    };
    let now = Timestamp::from_secs(2_000);
    let mut variant = packet;
    for change in 0..8 {
        let header = &mut variant.header;
        *header = packet.header;
        match change {
            0 => header.source = "192.0.2.9".parse().unwrap(),
            1 => header.destination = "192.0.2.9".parse().unwrap(),
            2 => header.protocol = Protocol::TCP,
            3 => header.vlan = Some(5),
            4 => header.tunnel = Some(tunnel),
            5 => header.tunnel = Some(crate::packet::Tunnel { id: 2, ..tunnel }),
            6 => header.tunnel = Some(crate::packet::Tunnel { depth: 2, ..tunnel }),
            _ => {
                if let Transport::Fragment(fragment) = &mut header.transport {
                    fragment.identification = 9;
                }
            }
        }
        assert_eq!(fragments.push(&variant, true, now), None);
    }
    assert_eq!(fragments.push(&packet, true, now), None);
    let last = ipv4(8, 17, last);
    let Ok(Decoded::Packet(last)) = decode(&last, LinkType::RawIp) else { panic!("no packet") };
    assert_eq!(fragments.push(&last, true, now).unwrap().payload, one);
    assert_eq!(fragments.len(), 8);
}

#[test]
fn incomplete_datagrams_are_bounded_and_time_out() {
    let mut fragments = fragments();
    let limits = FragmentLimits::default();
    for n in 0..=u16::MAX {
        push(&mut fragments, &ipv4(n, 17, &(0, vec![0; 1_024], true)));
        assert!(fragments.len() <= limits.max_datagrams && fragments.bytes() <= limits.max_bytes);
    }
    let (remaining, counts) = (fragments.len(), fragments.counts());
    assert!(remaining > 2_000, "{remaining}");
    assert_eq!(counts.evicted, 65_536 - remaining as u64);
    // A datagram whose fragments arrive together is reassembled during the flood.
    let whole = datagram(64);
    let [first, last] = &split(&whole, &[32])[..] else { panic!("two") };
    push_at(&mut fragments, &ipv6(1, 17, first), 29);
    assert!(push_at(&mut fragments, &ipv6(1, 17, last), 29).is_some());
    // IPv4 datagrams time out after 30 seconds, IPv6 datagrams after 60.
    push_at(&mut fragments, &ipv6(2, 17, first), 29);
    fragments.advance(Timestamp::from_secs(1_030));
    assert_eq!(fragments.len(), 1);
    fragments.advance(Timestamp::from_secs(1_089));
    assert_eq!((fragments.len(), fragments.bytes()), (0, 0));
    let counts = fragments.counts();
    assert_eq!(counts.evicted + counts.timed_out, 65_536 + 1);
}

/// A rejected IPv6 fragment may create a datagram if only the fragment is dropped.
#[test]
fn datagrams_created_by_rejected_fragments_are_bounded_too() {
    let limits = FragmentLimits {
        max_datagrams: 64,
        max_bytes: 2_000,
        malformed_ipv6: MalformedFragment::DropsFragment,
        ..FragmentLimits::default()
    };
    let mut fragments = Reassembler::new(limits, 7);
    for id in 0..64 {
        assert_eq!(push(&mut fragments, &ipv6(id, 17, &(8, vec![0; 9], true))), None);
        assert!(fragments.bytes() <= 2_000, "{} bytes after {id}", fragments.bytes());
    }
    assert_eq!(fragments.counts().refused, 64);
}

#[test]
fn a_tiny_first_fragment_is_accepted_in_ipv4_and_rejected_in_ipv6() {
    // A SYN to port 22 whose flags are in the second fragment, as `nmap -f` sends it.
    let mut segment = vec![0x9c, 0x40, 0, 22, 0, 0, 0, 7, 0, 0, 0, 0, 0x50, 0x02, 4, 0, 0, 0, 0, 0];
    segment.resize(24, 0);
    let [first, last] = &split(&segment, &[8])[..] else { panic!("two") };
    let mut fragments = fragments();
    push(&mut fragments, &ipv4(1, 6, first));
    let whole = push(&mut fragments, &ipv4(1, 6, last)).unwrap();
    let Ok(Decoded::Packet(packet)) = decode_reassembled(&whole.header, &whole.payload, whole.length) else {
        panic!("{whole:?}")
    };
    let Transport::Tcp(tcp) = packet.header.transport else { panic!("{packet:?}") };
    assert!(tcp.flags.is_bare_syn() && tcp.destination_port == 22);
    push(&mut fragments, &ipv6(1, 6, first));
    assert_eq!(push(&mut fragments, &ipv6(1, 6, last)), None);
    assert_eq!((fragments.counts().tiny, fragments.counts().refused), (2, 1));
}

#[test]
fn a_fragment_inside_a_reassembled_packet_is_rejected() {
    let inner = [17, 0, 0, 1, 0, 0, 0, 5, 1, 2, 3, 4, 5, 6, 7, 8];
    let mut fragments = fragments();
    let [first, last] = &split(&inner, &[8])[..] else { panic!("two") };
    push(&mut fragments, &ipv6(1, 44, first));
    let whole = push(&mut fragments, &ipv6(1, 44, last)).unwrap();
    assert_eq!(
        decode_reassembled(&whole.header, &whole.payload, whole.length),
        Err(crate::packet::DecodeError::BadIp)
    );
}

proptest! {
    /// Any order of the fragments, with any complete duplicates, gives the datagram exactly once.
    #[test]
    fn any_order_and_duplication_gives_the_datagram_once(
        units in 2_u16..200,
        tail in 1_u16..=8,
        cuts in proptest::collection::btree_set(1_usize..200, 0..12),
        order in proptest::collection::vec(any::<prop::sample::Index>(), 0..60),
        version_6: bool,
    ) {
        let whole = datagram(units * 8 + tail);
        let cuts: Vec<usize> = cuts.iter().map(|cut| cut * 8).filter(|cut| *cut < whole.len()).collect();
        let cuts = if cuts.is_empty() { vec![8] } else { cuts };
        let pieces = split(&whole, &cuts);
        // Send each fragment at least once, in a random order with random repetitions.
        let mut remaining: Vec<usize> = (0..pieces.len()).collect();
        let mut sent = Vec::new();
        for index in &order {
            if remaining.is_empty() { break }
            let chosen = remaining.remove(index.index(remaining.len()));
            sent.push(chosen);
            if index.index(3) == 0 && !remaining.is_empty() { sent.push(sent[index.index(sent.len())]) }
        }
        sent.extend(remaining);
        let mut fragments = fragments();
        let mut completed = Vec::new();
        for index in sent {
            let packet = if version_6 { ipv6(3, 132, &pieces[index]) } else { ipv4(3, 17, &pieces[index]) };
            completed.extend(push(&mut fragments, &packet).map(|whole| whole.payload));
        }
        prop_assert_eq!(completed, vec![whole]);
        prop_assert_eq!((fragments.len(), fragments.bytes()), (0, 0));
    }

    /// For any input: the limits hold, no result is longer than stated, and nothing remains after the
    /// timeouts.
    #[test]
    fn any_fragments_stay_within_the_limits(
        sent in proptest::collection::vec((0_u16..4, 0_u16..40, 0_usize..40, any::<bool>(), any::<bool>()), 0..300),
    ) {
        let limits = FragmentLimits { max_datagrams: 3, max_bytes: 2_000, ..FragmentLimits::default() };
        let mut fragments = Reassembler::new(limits, 7);
        for (id, offset, length, more, version_6) in sent {
            let fragment = (offset * 8, vec![0; length], more || offset == 0);
            let packet = if version_6 { ipv6(id.into(), 17, &fragment) } else { ipv4(id, 17, &fragment) };
            if let Some(whole) = push(&mut fragments, &packet) {
                prop_assert!(whole.payload.len() == usize::try_from(whole.length).unwrap());
            }
            prop_assert!(fragments.len() <= 3 && fragments.bytes() <= 2_000);
        }
        fragments.advance(Timestamp::from_secs(2_000));
        prop_assert_eq!((fragments.len(), fragments.bytes()), (0, 0));
    }
}
