//! Follows which side of a connection sends payload, and since when. Counts answered requests and detects stalled
//! ones. Works on payload lengths alone, so it applies inside TLS too.

use netguard_core::time::Timestamp;
use std::time::Duration;

/// Times are kept in units of 2^20 µs, a little more than a second, in a number that wraps every 19 hours.
const UNIT_SHIFT: u32 = 20;
/// Units after which a turn counts as stalled. Apache allows 20 s for a whole request (`RequestReadTimeout
/// header=20-40`), so a stalled request is detected before the server cuts it off.
const STALLED_AFTER: u16 = 14;
/// Units without an answer after which a short piece was not the end of its request.
const SLOW_REQUEST_AFTER: u16 = 4;
/// Units from which a request without an answer is followed segment by segment. It is reported from then on if its
/// turn ends, so that neither a short timeout of the server nor a client that reconnects hides it.
const WAITING_AFTER: u16 = 2;
/// Late pieces that show a slow request by their number. One may be a request in a connection that was opened in
/// advance, after the end of its TLS handshake.
const MANY_PIECES: u8 = 3;
/// Bytes below which a piece is too short for a request, also with compressed headers.
const SHORT_PIECE: u32 = 100;
/// Bytes a second below which a slow request or a slow reader counts as deliberate (Apache's `MinRate=500`).
const MIN_RATE: u64 = 500;
/// Number of closed windows that distinguishes a slow reader from one that paused once.
const CLOSED_WINDOWS: u16 = 2;
/// Exchanges a second from which a connection is reported before it ends.
const BUSY_RATE: u64 = 10;

/// Units of silence after which a connection counts as resumed: 7.3 s, since real implants call every 8 s.
const SILENT_AFTER: u16 = 7;

/// Flag in [`Turns::number`]: the stalled turn was reported.
const REPORTED: u16 = 1 << 15;
const MAX_TURNS: u16 = REPORTED - 2;

/// A conspicuous traffic pattern in an established connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TrafficPattern {
    /// The initiator has sent little in a long turn, and has no answer: a long poll, or slowloris. `turns` is the number
    /// of turns including this one; 1 is the very first request. Reported when it is first noticed, and when the request
    /// turns out to arrive in pieces.
    SlowRequest { turns: u16, is_first_report: bool, is_in_pieces: bool },
    /// The answer cannot be sent, because its reader opens its window only for a few bytes at a time (slow read).
    SlowRead,
    /// Many answered requests: this number in ten seconds, on average.
    Busy { exchanges: u32 },
}

/// The turns of a connection: a side's turn lasts until the other side sends payload. Turns of the initiator have odd
/// numbers.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Turns {
    number: u16,
    began: u16,
    last: u16,
    pieces: Pieces,
    request: RequestState,
}

/// What is known about the initiator's turn.
#[derive(Debug, Clone, Copy, Default)]
struct RequestState(u8);

impl RequestState {
    /// It was reported as a slow request.
    const WAITING_REPORTED: u8 = 1;
    /// It is the beginning of an HTTP head, without its end.
    const OPEN_HEAD: u8 = 2;

    #[inline]
    fn has(self, flag: u8) -> bool {
        self.0 & flag != 0
    }

    fn set(&mut self, flag: u8, is_set: bool) {
        self.0 = if is_set { self.0 | flag } else { self.0 & !flag };
    }
}

/// The pieces of a request that came late, each in another unit of time.
#[derive(Debug, Clone, Copy, Default)]
struct Pieces(u8);

impl Pieces {
    const LAST_IS_SHORT: u8 = 1 << 7;

    fn count(self) -> u8 {
        self.0 & !Self::LAST_IS_SHORT
    }

    fn is_last_short(self) -> bool {
        self.0 & Self::LAST_IS_SHORT != 0
    }

    fn add(&mut self, size: u32, is_separate: bool) {
        let count = (self.count() + u8::from(is_separate)).min(MANY_PIECES);
        self.0 = count | if is_separate && size < SHORT_PIECE { Self::LAST_IS_SHORT } else { 0 };
    }
}

#[inline]
#[expect(clippy::cast_possible_truncation, reason = "the number wraps, and only differences count")]
fn units(at: Timestamp) -> u16 {
    (at.as_micros() >> UNIT_SHIFT) as u16
}

impl Turns {
    /// Records payload. Returns the index of the exchange that it belongs to.
    #[inline(always)]
    pub(super) fn on_payload(&mut self, from_client: bool, at: Timestamp) -> usize {
        let now = units(at);
        self.last = now;
        if (self.number & 1 == 1) != from_client || self.number & !REPORTED == 0 {
            self.start_turn(from_client, now);
        }
        usize::from((self.number & !REPORTED).saturating_sub(1) / 2)
    }

    /// Whether the initiator has the turn, has had it for a while, and has sent little: `sent` bytes in all.
    #[inline(always)]
    pub(super) fn is_waiting(self, now: Timestamp, sent: u64) -> bool {
        let age = units(now).wrapping_sub(self.began);
        self.number & (REPORTED | 1) == 1 && age >= WAITING_AFTER && sent < u64::from(age) * MIN_RATE
    }

    /// Whether the first request may still turn out to be slow without another segment.
    pub(super) fn may_stall(self) -> bool {
        self.number == 0 || self.number == 1 && !self.request.has(RequestState::WAITING_REPORTED)
    }

    /// Whether the initiator's turn is the beginning of an HTTP head, without its end.
    #[inline]
    pub(super) fn has_open_head(self) -> bool {
        self.request.has(RequestState::OPEN_HEAD)
    }

    pub(super) fn set_open_head(&mut self, is_open: bool) {
        self.request.set(RequestState::OPEN_HEAD, is_open);
    }

    /// Counts a piece of a request that [is waiting](Self::is_waiting), before [`Self::on_payload`] records it.
    pub(super) fn on_late_piece(&mut self, size: u32, at: Timestamp) {
        self.pieces.add(size, units(at) != self.last);
    }

    /// Returns what is new about a request that [is waiting](Self::is_waiting). `is_ending`: an answer or the end of the
    /// connection follows.
    pub(super) fn slow_request(&mut self, now: Timestamp, is_ending: bool) -> Option<TrafficPattern> {
        let [age, since_last] = [self.began, self.last].map(|then| units(now).wrapping_sub(then));
        let is_stalled = age >= STALLED_AFTER;
        let has_unanswered_piece = self.pieces.is_last_short() && since_last >= SLOW_REQUEST_AFTER;
        let is_in_pieces = is_stalled && (self.pieces.count() >= MANY_PIECES || has_unanswered_piece);
        let was_reported = self.request.has(RequestState::WAITING_REPORTED);
        let is_first_report = !was_reported && (is_stalled || is_ending);
        let pattern = TrafficPattern::SlowRequest { turns: self.number, is_first_report, is_in_pieces };
        self.request.set(RequestState::WAITING_REPORTED, was_reported || is_first_report);
        self.number |= if is_in_pieces { REPORTED } else { 0 };
        (is_first_report || is_in_pieces).then_some(pattern)
    }

    /// Starts the clock when the handshake is complete.
    pub(super) fn on_handshake(&mut self, at: Timestamp) {
        self.last = units(at).max(1);
    }

    /// Returns for how long neither side has sent payload, if that is long. Unknown before the first payload if the
    /// handshake was not seen.
    #[inline(always)]
    pub(super) fn silence(self, now: Timestamp) -> Option<Duration> {
        let silent = units(now).wrapping_sub(self.last);
        (silent >= SILENT_AFTER && self.last != 0)
            .then(|| Duration::from_micros(u64::from(silent) << UNIT_SHIFT))
    }

    #[inline(never)]
    fn start_turn(&mut self, from_client: bool, now: u16) {
        (self.began, self.pieces, self.request) = (now, Pieces::default(), RequestState::default());
        let number = self.number & !REPORTED;
        // A side that sends first without a request answers nothing.
        let next = match number {
            0 => 1 + u16::from(!from_client),
            MAX_TURNS => MAX_TURNS - 1,
            _ => number + 1,
        };
        self.number = next | self.number & REPORTED;
    }

    /// Returns the number of answered requests.
    pub(super) fn exchanges(self) -> u32 {
        u32::from((self.number & !REPORTED) / 2)
    }

    /// Returns whether a connection whose handshake is `age` ago is busy or read slowly. `received` is the payload of
    /// the service. Reports each stalled turn once.
    pub(super) fn traffic_pattern(
        &mut self,
        now: Timestamp,
        age: Duration,
        received: u64,
        closed_windows: u16,
    ) -> Option<TrafficPattern> {
        let number = self.number & !REPORTED;
        let seconds = age.as_secs().max(1);
        let exchanges = u64::from(self.exchanges());
        if exchanges >= seconds.saturating_mul(BUSY_RATE) {
            let per_ten_seconds = exchanges.saturating_mul(10) / seconds.max(10);
            return Some(TrafficPattern::Busy {
                exchanges: u32::try_from(per_ten_seconds).unwrap_or(u32::MAX),
            });
        }
        let is_stalled = units(now).wrapping_sub(self.began) >= STALLED_AFTER;
        if number == 0 || self.number & REPORTED != 0 || !is_stalled {
            return None;
        }
        let is_slow = number & 1 == 0
            && closed_windows >= CLOSED_WINDOWS
            && received < seconds.saturating_mul(MIN_RATE);
        self.number |= if is_slow { REPORTED } else { 0 };
        is_slow.then_some(TrafficPattern::SlowRead)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: u64 = 1_700_000_000;

    #[test]
    fn silence_counts_from_the_handshake_or_the_last_payload() {
        let at = |second| Timestamp::from_secs(START + second);
        let mut turns = Turns::default();
        assert_eq!(turns.silence(at(100)), None, "begun before the capture");
        turns.on_handshake(at(0));
        assert_eq!(turns.silence(at(5)), None);
        assert!(turns.silence(at(60)).is_some_and(|silence| silence.as_secs().abs_diff(60) <= 1));
        turns.on_payload(false, at(60));
        assert_eq!((turns.silence(at(65)), turns.silence(at(75)).is_some()), (None, true));
    }

    /// Runs turns given as the second and whether the client sends, and returns the pattern at second `at`.
    fn run(sent: &[(u64, bool)], at: u64, payload: u64, closed_windows: u16) -> Option<TrafficPattern> {
        let mut turns = Turns::default();
        for (second, from_client) in sent {
            turns.on_payload(*from_client, Timestamp::from_secs(START + second));
        }
        let now = Timestamp::from_secs(START + at);
        let pattern = turns.traffic_pattern(now, Duration::from_secs(at), payload, closed_windows);
        if !matches!(pattern, Some(TrafficPattern::Busy { .. })) {
            assert_eq!(
                turns.traffic_pattern(now, Duration::from_secs(at), payload, closed_windows),
                None,
                "once"
            );
        }
        pattern
    }

    /// Returns whether a request counts as one in pieces when it ends at second `end`. Pieces are given as second and size.
    fn is_in_pieces(pieces: &[(u64, u32)], end: u64) -> bool {
        let (mut turns, mut sent, mut patterns) = (Turns::default(), 0, Vec::new());
        for (second, size) in pieces.iter().chain(&[(end, 0)]) {
            let at = Timestamp::from_secs(START + second);
            if turns.is_waiting(at, sent) {
                patterns.extend(turns.slow_request(at, *size == 0));
                turns.on_late_piece(*size, at);
            }
            turns.on_payload(true, at);
            sent += u64::from(*size);
        }
        patterns
            .iter()
            .any(|pattern| matches!(pattern, TrafficPattern::SlowRequest { is_in_pieces: true, .. }))
    }

    #[test]
    fn a_slow_request_is_distinguished_from_one_that_waits_for_its_answer() {
        for pace in [1, 5, 10, 15, 100] {
            let pieces: Vec<_> = (0..=20.max(pace) / pace).map(|number| (number * pace, 40)).collect();
            assert!(is_in_pieces(&pieces, 21.max(pace + 6)), "a piece every {pace} s");
        }
        assert!(is_in_pieces(&[(0, 300), (9, 400), (18, 400), (27, 400)], 28), "large pieces");
        assert!(!is_in_pieces(&[(0, 300)], 40), "long poll");
        assert!(
            !is_in_pieces(&[(0, 80), (16, 450), (16, 30)], 40),
            "long poll in a connection opened in advance"
        );
        assert!(!is_in_pieces(&[(0, 80), (60, 24)], 60), "the end of a connection that was never used");
        let upload: Vec<_> = (0..60).map(|second| (second, 50_000)).collect();
        assert!(!is_in_pieces(&upload, 60), "slow upload");
    }

    #[test]
    fn a_slow_reader_is_distinguished_from_an_event_stream_and_a_paused_download() {
        let answer = [(0, true), (0, false), (5, false), (10, false), (15, false)];
        assert_eq!(run(&answer, 20, 3_000, 4), Some(TrafficPattern::SlowRead));
        assert_eq!(run(&answer, 20, 3_000, 0), None, "event stream");
        assert_eq!(run(&answer, 20, 900_000, 4), None, "paused download");
    }

    #[test]
    fn busy_connections_are_detected_by_their_exchanges() {
        let exchanges: Vec<_> = (0..6_000_u64).map(|turn| (turn / 400, turn % 2 == 0)).collect();
        assert_eq!(run(&exchanges, 15, 900_000, 0), Some(TrafficPattern::Busy { exchanges: 2_000 }));
        assert_eq!(run(&exchanges[..200], 15, 90_000, 0), None);
        // The number of turns saturates instead of wrapping.
        let mut turns = Turns::default();
        for turn in 0..200_000 {
            turns.on_payload(turn % 2 == 0, Timestamp::from_secs(START));
        }
        assert!(turns.exchanges() >= 16_000, "{}", turns.exchanges());
    }
}
