//! Tests of checksums and TCP options.

use super::*;

/// Computes the Internet checksum in the simplest way, following RFC 1071.
fn internet_checksum(parts: &[&[u8]]) -> u16 {
    let bytes = parts.concat();
    let mut sum = 0_u32;
    for pair in bytes.chunks(2) {
        sum += u32::from(u16::from_be_bytes([pair[0], pair.get(1).copied().unwrap_or(0)]));
        sum = (sum & 0xffff) + (sum >> 16);
    }
    !u16::try_from(sum).unwrap()
}

/// Builds an IPv4 or IPv6 packet with correct checksums.
fn packet_with(version_6: bool, protocol: u8, mut segment: Vec<u8>) -> Vec<u8> {
    let (source, destination): (Vec<u8>, Vec<u8>) = if version_6 {
        ((0..16).map(|n| 0x20 + n).collect(), (0..16).map(|n| 0x50 + n).collect())
    } else {
        (vec![192, 0, 2, 1], vec![198, 51, 100, 2])
    };
    let at = match protocol {
        6 => 16,
        17 => 6,
        _ => 2,
    };
    segment[at..at + 2].fill(0);
    let length = u32::try_from(segment.len()).unwrap().to_be_bytes();
    let sum = if protocol == 1 {
        internet_checksum(&[&segment])
    } else {
        internet_checksum(&[&source, &destination, &length, &[0, 0, 0, protocol], &segment])
    };
    let sum = if protocol == 17 && sum == 0 { 0xffff } else { sum };
    segment[at..at + 2].copy_from_slice(&sum.to_be_bytes());
    let short = u16::try_from(segment.len()).unwrap();
    if version_6 {
        let length = short.to_be_bytes();
        return [&[0x60, 0, 0, 0, length[0], length[1], protocol, 64][..], &source, &destination, &segment]
            .concat();
    }
    let total = (20 + short).to_be_bytes();
    let mut header =
        [&[0x45, 0, total[0], total[1], 0, 7, 0, 0, 64, protocol, 0, 0][..], &source, &destination].concat();
    let sum = internet_checksum(&[&header]).to_be_bytes();
    header[10..12].copy_from_slice(&sum);
    [header, segment].concat()
}

fn verdict(packet: &[u8]) -> ChecksumStatus {
    let Ok(Decoded::Packet(packet)) = decode(packet, LinkType::RawIp) else { panic!("no packet") };
    verify_checksums(&packet)
}

/// Builds a transport segment with this payload.
fn segment(protocol: u8, payload: &[u8]) -> Vec<u8> {
    let head = match protocol {
        6 => vec![0x9c, 0x40, 0, 22, 0, 0, 0, 7, 0, 0, 0, 0, 0x50, 0x18, 4, 0, 0, 0, 0, 0],
        17 => [40_000, 53, u16::try_from(8 + payload.len()).unwrap(), 0].map(u16::to_be_bytes).concat(),
        1 => vec![8, 0, 0, 0, 1, 2, 0, 1],
        _ => vec![128, 0, 0, 0, 1, 2, 0, 1],
    };
    [head, payload.to_vec()].concat()
}

const KINDS: [(bool, u8); 6] = [(false, 6), (false, 17), (false, 1), (true, 6), (true, 17), (true, 58)];

proptest! {
    #[test]
    fn a_correct_checksum_is_accepted_and_a_flipped_bit_is_detected(
        kind in prop::sample::select(&KINDS[..]),
        payload in proptest::collection::vec(any::<u8>(), 0..100),
        at: prop::sample::Index,
        bit in 0..8_u8,
    ) {
        let (version_6, protocol) = kind;
        let segment = segment(protocol, &payload);
        let packet = packet_with(version_6, protocol, segment.clone());
        prop_assert_eq!(verdict(&packet), ChecksumStatus::Valid);
        let mut damaged = packet.clone();
        let start = packet.len() - payload.len();
        if !payload.is_empty() {
            damaged[start + at.index(payload.len())] ^= 1 << bit;
            // One of 65,536 damaged packets looks like one whose checksum the network interface would
            // complete.
            let found = verdict(&damaged);
            prop_assert!(matches!(found, ChecksumStatus::Invalid | ChecksumStatus::Partial), "{found:?}");
        }
        // Truncated by the capture: the checksum cannot be verified.
        if packet.len() > start {
            let cut = verdict(&packet[..packet.len() - 1]);
            prop_assert_eq!(cut, ChecksumStatus::Unknown);
        }
        if !version_6 {
            let mut damaged = packet;
            damaged[8] ^= 1 << bit;
            prop_assert_eq!(verdict(&damaged), ChecksumStatus::InvalidIpHeader);
        }
    }

    /// The fast path only distinguishes packets with and without a checksum error.
    #[test]
    fn a_plain_packet_is_intact_unless_a_checksum_is_wrong(
        kind in prop::sample::select(&KINDS[..]),
        payload in proptest::collection::vec(any::<u8>(), 0..100),
        damage in proptest::option::of((any::<prop::sample::Index>(), 0..8_u8)),
        is_bare: bool,
        cut in 0..30_usize,
    ) {
        let (version_6, protocol) = kind;
        let mut packet = packet_with(version_6, protocol, segment(protocol, &payload));
        if is_bare && protocol == 17 {
            let at = packet.len() - payload.len() - 2;
            packet[at..at + 2].fill(0);
        }
        if let Some((at, bit)) = damage {
            let at = at.index(packet.len());
            packet[at] ^= 1 << bit;
        }
        let link = if version_6 { [0x86, 0xdd] } else { [0x08, 0x00] };
        let frame = [&[0; 12][..], &link, &packet[..packet.len() - cut.min(payload.len())]].concat();
        if let Some((plain, _)) = decode_plain(&frame, LinkType::Ethernet) {
            let verdict = verify_checksums(&plain.packet());
            let nothing_wrong = matches!(verdict, ChecksumStatus::Valid | ChecksumStatus::Unknown);
            prop_assert_eq!(plain.is_intact(), nothing_wrong, "{:?}", verdict);
        }
    }

    #[test]
    fn any_options_end(options in proptest::collection::vec(any::<u8>(), 0..40)) {
        let read = TcpOptions::read(&options);
        prop_assert!(read.window_scale.is_none_or(|shift| shift <= 14));
    }
}

#[test]
fn partial_and_missing_checksums_are_distinguished() {
    for version_6 in [false, true] {
        let mut offloaded = packet_with(version_6, 6, segment(6, b"abc"));
        let start = offloaded.len() - 23;
        let (from, to) = if version_6 { (8, 40) } else { (12, 20) };
        let pseudo = internet_checksum(&[&offloaded[from..to], &[0, 0, 0, 23, 0, 0, 0, 6]]);
        offloaded[start + 16..start + 18].copy_from_slice(&(!pseudo).to_be_bytes());
        assert_eq!(verdict(&offloaded), ChecksumStatus::Partial);
        let mut none = packet_with(version_6, 17, segment(17, b"abc"));
        let at = none.len() - 11 + 6;
        none[at..at + 2].fill(0);
        let expected = if version_6 { ChecksumStatus::Invalid } else { ChecksumStatus::Unknown };
        assert_eq!(verdict(&none), expected, "without a checksum");
    }
    assert_eq!(verdict(&packet_with(false, 132, vec![0; 16])), ChecksumStatus::Unknown);
}

/// While a routing header lists further hops, the pseudo-header has a different address than the packet (RFC
/// 8200 section 8.1).
#[test]
fn the_checksum_is_unknown_while_a_routing_header_lists_further_hops() {
    let whole = packet_with(true, 17, segment(17, b"abc"));
    for (hops_left, expected) in [(0, ChecksumStatus::Valid), (1, ChecksumStatus::Unknown)] {
        let mut routed = whole[..40].to_vec();
        routed[5] += 24;
        routed[6] = 43;
        routed.extend([17, 2, 2, hops_left]);
        routed.extend([9; 20]);
        routed.extend(&whole[40..]);
        if hops_left > 0 {
            routed[24..40].fill(7);
        }
        assert_eq!(verdict(&routed), expected);
    }
}

#[test]
fn options_are_parsed_and_invalid_lengths_end_them() {
    let full = [2, 4, 5, 0xb4, 1, 3, 3, 200, 4, 2, 8, 10, 0, 0, 0, 1, 0, 0, 0, 2, 0, 9, 9];
    let expected = TcpOptions {
        max_segment: Some(1_460),
        window_scale: Some(14),
        selective_acknowledgement: true,
        timestamps: Some((1, 2)),
        malformed: false,
    };
    assert_eq!(TcpOptions::read(&full), expected);
    for hostile in [&[5, 0, 0, 0][..], &[5, 1, 0, 0], &[2, 41, 5], &[2], &[1, 1, 3]] {
        assert_eq!(
            TcpOptions::read(hostile),
            TcpOptions { malformed: true, ..TcpOptions::default() },
            "{hostile:?}"
        );
    }
    // The options of a SYN, read from its packet; of a truncated one, those that were captured.
    let frame = syn();
    let Ok(Decoded::Packet(packet)) = decode(&frame, LinkType::Ethernet) else { panic!("no packet") };
    assert_eq!(packet.tcp_options().unwrap().max_segment, Some(1_460));
    let Ok(Decoded::Packet(packet)) = decode(&frame[..56], LinkType::Ethernet) else { panic!("no packet") };
    assert!(packet.tcp_options().unwrap().malformed);
}
