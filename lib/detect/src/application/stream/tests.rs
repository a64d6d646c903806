#![allow(clippy::cast_possible_truncation, reason = "lengths that a test chose")]

use super::*;
use proptest::prelude::*;

const WINDOW: usize = 16 << 10;

/// The delivered bytes, with `None` for each missing one.
#[derive(Debug, Default)]
struct Taken {
    bytes: Vec<Option<u8>>,
    conflicts: u32,
}

struct Driver {
    stream: Stream,
    buffers: BufferPool,
    taken: Taken,
}

impl Driver {
    fn new(first: u32) -> Self {
        Self {
            stream: Stream::starting_at(first),
            buffers: BufferPool::new(1 << 20),
            taken: Taken::default(),
        }
    }

    fn push(&mut self, sequence: u32, bytes: &[u8], length: usize) -> SegmentFindings {
        let digests = FixedState::with_seed(7);
        let segment = Segment { sequence, length: length as u32, bytes, at: Timestamp::default() };
        let taken = &mut self.taken;
        let findings = self
            .stream
            .push(&segment, (WINDOW, &digests, &mut self.buffers), &mut |event, _| taken.take(event));
        self.taken.conflicts += u32::from(findings.has_conflict);
        findings
    }

    fn finish(&mut self) {
        let taken = &mut self.taken;
        let digests = FixedState::with_seed(7);
        self.stream.finish((&digests, &mut self.buffers), &mut |event, _| taken.take(event));
    }
}

impl Taken {
    fn take(&mut self, event: StreamEvent<'_>) -> u64 {
        match event {
            StreamEvent::Bytes(bytes) => self.bytes.extend(bytes.iter().copied().map(Some)),
            StreamEvent::Gap(length) => self.bytes.extend(std::iter::repeat_n(None, length as usize)),
        }
        0
    }
}

fn whole(bytes: &[u8]) -> Vec<Option<u8>> {
    bytes.iter().copied().map(Some).collect()
}

#[test]
fn the_first_version_of_data_counts_and_conflicts_are_reported() {
    // Send data out of order, then again with other bytes, then fill the gap with an overlapping segment.
    let mut driver = Driver::new(u32::MAX - 1);
    assert!(!driver.push(2, b"EFGH", 4).has_conflict);
    assert!(driver.push(3, b"xGH", 3).has_conflict);
    assert!(!driver.push(3, b"FGH", 3).has_conflict);
    assert!(driver.push(u32::MAX - 1, b"ABCDX", 5).has_conflict);
    assert_eq!(driver.taken.bytes, whole(b"ABCDXFGH"), "the data that the receiver got first");
    // Retransmit delivered data: equal bytes are no conflict, other bytes are. This also applies to merged
    // segments.
    assert!(!driver.push(u32::MAX - 1, b"ABCDX", 5).has_conflict);
    assert!(driver.push(u32::MAX - 1, b"ABCxX", 5).has_conflict);
    assert!(!driver.push(u32::MAX - 1, b"ABCDXFGHij", 10).has_conflict);
    assert_eq!(driver.taken.bytes, whole(b"ABCDXFGHij"));
}

#[test]
fn a_keep_alive_with_a_garbage_byte_is_no_conflict() {
    let mut driver = Driver::new(100);
    assert!(!driver.push(100, b"x", 1).has_conflict);
    assert!(!driver.push(100, b"\0", 1).has_conflict);
    assert!(driver.push(100, b"y", 1).has_conflict, "a retransmission with another content");
    assert_eq!(driver.taken.bytes, whole(b"x"));
}

#[test]
fn missing_data_is_reported_as_a_gap() {
    let mut driver = Driver::new(100);
    // Truncated by the snap length.
    driver.push(100, b"abc", 10);
    driver.push(110, b"def", 3);
    let mut expected = whole(b"abc");
    expected.extend([None; 7]);
    expected.extend(whole(b"def"));
    assert_eq!(driver.taken.bytes, expected);
    // A lost segment, followed by more data than is buffered.
    driver.push(115, &[b'x'; 10_000], 10_000);
    assert_eq!(driver.taken.bytes.len(), 13);
    driver.push(10_115, &[b'y'; 10_000], 10_000);
    expected.extend([None; 2]);
    expected.extend(whole(&[b'x'; 10_000]));
    expected.extend(whole(&[b'y'; 10_000]));
    assert!(driver.taken.bytes == expected);
    // Far beyond any receive window.
    assert!(driver.push(20_115 + (5 << 20), b"z", 1).is_out_of_window);
    // A lost segment before the end of the connection.
    driver.push(20_120, b"end", 3);
    driver.finish();
    assert_eq!(driver.taken.bytes.len(), expected.len() + 5 + 3);
    assert!(driver.stream.out_of_order.is_empty());
}

#[test]
fn acknowledged_data_that_was_not_captured_is_lost_after_a_delay() {
    let digests = FixedState::with_seed(7);
    let mut driver = Driver::new(0);
    driver.push(5, b"late", 4);
    for (milliseconds, expected) in [(0, 0), (100, 0), (300, 9)] {
        let taken = &mut driver.taken;
        let at = Timestamp::from_micros(milliseconds * 1_000);
        let own = (&digests, &mut driver.buffers);
        driver.stream.on_acknowledgement(9, at, own, &mut |event, _| taken.take(event));
        assert_eq!(driver.taken.bytes.len(), expected, "after {milliseconds} ms");
    }
}

#[test]
fn gaps_in_data_that_no_parser_needs_have_no_effect() {
    let digests = FixedState::with_seed(7);
    let mut buffers = BufferPool::new(0);
    let mut stream = Stream::starting_at(0);
    let mut delivered = Vec::new();
    let mut push = |sequence, bytes: &[u8]| {
        let segment = Segment { sequence, length: bytes.len() as u32, bytes, at: Timestamp::default() };
        let mut deliver = |next: StreamEvent<'_>, _: &mut BufferPool| {
            delivered.push(format!("{next:?}"));
            if delivered.len() == 1 { 100 } else { 0 }
        };
        stream.push(&segment, (WINDOW, &digests, &mut buffers), &mut deliver)
    };
    // A header, then a body of 100 bytes with a gap. No buffer is needed, and none is available.
    push(0, b"h");
    push(50, &[b'b'; 40]);
    push(90, &[b'b'; 11]);
    let findings = push(101, b"n");
    assert_eq!(findings, SegmentFindings::default());
    assert_eq!(delivered, ["Bytes([104])", "Bytes([110])"]);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(512))]

    /// Segments split anywhere, in any order and partly repeated, give the original stream.
    #[test]
    fn any_segments_in_any_order_give_the_stream(
        bytes in proptest::collection::vec(any::<u8>(), 1..600),
        first in prop_oneof![any::<u32>(), Just(u32::MAX - 100)],
        cuts in proptest::collection::vec((any::<prop::sample::Index>(), 1usize..80, any::<u32>()), 0..60),
        order in any::<u64>(),
    ) {
        let mut segments: Vec<(usize, usize, u64)> = cuts
            .iter()
            .map(|(at, length, rank)| {
                let start = at.index(bytes.len());
                (start, (start + length).min(bytes.len()), u64::from(*rank) ^ order)
            })
            .collect();
        // Send every byte at least once, in segments of 20.
        for start in (0..bytes.len()).step_by(20) {
            segments.push((start, (start + 20).min(bytes.len()), (start as u64).wrapping_mul(order | 1)));
        }
        segments.sort_by_key(|(.., rank)| *rank);
        let mut driver = Driver::new(first);
        for (start, end, _) in segments {
            driver.push(first.wrapping_add(start as u32), &bytes[start..end], end - start);
        }
        prop_assert_eq!(driver.taken.conflicts, 0);
        prop_assert!(driver.taken.bytes == whole(&bytes));
        prop_assert!(driver.stream.out_of_order.is_empty());
    }

    /// Sends messages, each followed by a body to skip, mostly in order. Skipping segments early gives the
    /// same result as processing them.
    #[test]
    fn skipping_segments_early_gives_the_same_result(
        steps in proptest::collection::vec((prop_oneof![6 => Just(0_i32), 1 => -50..50_i32], 0u32..80), 0..60),
        body in prop_oneof![0u64..200, Just(u64::MAX)],
    ) {
        let digests = FixedState::with_seed(7);
        let (mut next, mut delivered) = (1_000_u32, [Vec::new(), Vec::new()]);
        let mut streams = [Stream::starting_at(next), Stream::starting_at(next)];
        let mut buffers = BufferPool::new(1 << 20);
        for (astray, length) in steps {
            let sequence = next.wrapping_add_signed(astray);
            next = next.max(sequence + length);
            let bytes = vec![length as u8; length as usize];
            let segment = Segment { sequence, length, bytes: &bytes, at: Timestamp::default() };
            for (number, (stream, delivered)) in streams.iter_mut().zip(&mut delivered).enumerate() {
                if number == 1 && !stream.has_out_of_order() && stream.skip_unwanted(sequence, length) {
                    continue;
                }
                let mut deliver = |event: StreamEvent<'_>, _: &mut BufferPool| {
                    delivered.push(format!("{event:?}"));
                    body
                };
                stream.push(&segment, (WINDOW, &digests, &mut buffers), &mut deliver);
            }
            let [pushed, passed] = &streams;
            prop_assert_eq!((pushed.next, pushed.skip), (passed.next, passed.skip));
        }
        let [pushed, passed] = delivered;
        prop_assert_eq!(pushed, passed);
    }

    /// Any segments: no panic, and the buffers stay within their limit.
    #[test]
    fn any_segments_stay_within_the_limits(
        segments in proptest::collection::vec((any::<u32>(), 0usize..3_000, 0usize..3_000, any::<bool>()), 0..80),
    ) {
        let mut driver = Driver::new(0);
        driver.buffers = BufferPool::new(40_000);
        for (sequence, captured, missing, is_near) in segments {
            let sequence = if is_near { sequence % 30_000 } else { sequence };
            driver.push(sequence, &vec![sequence as u8; captured], captured + missing);
            prop_assert!(driver.buffers.allocated() <= 40_000);
        }
        driver.finish();
        prop_assert!(driver.stream.out_of_order.is_empty());
    }
}
