use super::*;
use crate::packet::decode;
use proptest::prelude::*;

proptest! {
    /// For any input, the frame that is found lies within the captured frame, and decoding it does not panic.
    #[test]
    fn the_inner_frame_lies_within_the_captured_frame(
        number in prop_oneof![
            prop::sample::select(vec![
                8_u32, 9, 50, 51, 104, 105, 109, 117, 119, 127, 163, 166, 178, 179, 181, 192, 204, 239, 258,
                281, 282, 284, 285,
            ]),
            any::<u32>(),
        ],
        start in prop::sample::select(vec![
            &b""[..], b"\x08\x01", b"\x88\x40", b"\0\0\x08\0\0\0\0\0\x08\0", b"MGC\x80", b"\xff\x03\0\x21", b"\x3d\x02",
        ]),
        rest in prop::collection::vec(any::<u8>(), 0..120),
    ) {
        let mut frame = [start, &rest].concat();
        let length = frame.len();
        if let Decapsulated::Frame(link, range) = decapsulate(number, &mut frame) {
            prop_assert!(range.end == length && range.start <= length);
            let _ = decode(&frame[range], link);
        }
    }
}

#[test]
fn frames_without_a_capture_header_are_returned_unchanged() {
    for (number, link) in [(1, LinkType::Ethernet), (101, LinkType::RawIp), (189, LinkType::Unknown(189))] {
        assert_eq!(decapsulate(number, &mut [1, 2, 3]), Decapsulated::Frame(link, 0..3));
    }
}

#[test]
fn endlessly_nested_headers_are_rejected() {
    // Per-Packet Information whose content is again Per-Packet Information.
    let nested = [0, 0, 8, 0, 192, 0, 0, 0].repeat(10);
    assert_eq!(decapsulate(192, &mut nested.clone()), Decapsulated::Nothing);
}
