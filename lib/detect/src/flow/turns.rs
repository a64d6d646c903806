//! Follows which side of a connection sends payload, and since when. Counts answered requests and detects stalled
//! ones. Works on payload lengths alone, so it applies inside TLS too.

use netguard_core::time::Timestamp;
use std::time::Duration;

/// Times are kept in units of 2^20 µs, a little more than a second, in a number that wraps every 19 hours.
const UNIT_SHIFT: u32 = 20;
/// Units after which a turn counts as stalled. Apache allows 20 s for a whole request (`RequestReadTimeout
/// header=20-40`), so a stalled request is detected before the server cuts it off.
const STALLED_AFTER: u16 = 14;
/// Units between the first and the last piece of a request that indicate slowloris: a client that has a request sends
/// it at once.
const SLOW_REQUEST_AFTER: u16 = 4;
/// Bytes a second below which a slow request or a slow reader counts as deliberate (Apache's `MinRate=500`).
const MIN_RATE: u64 = 500;
/// Number of closed windows that distinguishes a slow reader from one that paused once.
const CLOSED_WINDOWS: u16 = 2;
/// Exchanges a second from which a connection is reported before it ends.
const BUSY_RATE: u64 = 10;

/// Units of silence after which a connection counts as resumed: 10.5 s, as for datagrams.
const SILENT_AFTER: u16 = 10;

/// Flag in [`Turns::number`]: the stalled turn was reported.
const REPORTED: u16 = 1 << 15;
const MAX_TURNS: u16 = REPORTED - 2;

/// A conspicuous traffic pattern in an established connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TrafficPattern {
    /// The initiator's request arrives in small pieces and does not end (slowloris). `turns` is the number of turns
    /// including this one; 1 is the very first request.
    SlowRequest { turns: u16 },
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
}

#[inline]
#[expect(clippy::cast_possible_truncation, reason = "the number wraps, and only differences count")]
fn units(at: Timestamp) -> u16 {
    (at.as_micros() >> UNIT_SHIFT) as u16
}

impl Turns {
    #[inline(always)]
    pub(super) fn on_payload(&mut self, from_client: bool, at: Timestamp) {
        let now = units(at);
        self.last = now;
        if (self.number & 1 == 1) != from_client || self.number & !REPORTED == 0 {
            self.start_turn(from_client, now);
        }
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
        self.began = now;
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

    /// Returns a conspicuous pattern of a connection whose handshake is `age` ago. The payload is that of the
    /// initiator and of the service. Reports each stalled turn once.
    pub(super) fn traffic_pattern(
        &mut self,
        now: Timestamp,
        age: Duration,
        (sent, received): (u64, u64),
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
        let minimum = seconds.saturating_mul(MIN_RATE);
        let pattern = if number & 1 == 1 {
            let is_slow = self.last.wrapping_sub(self.began) >= SLOW_REQUEST_AFTER && sent < minimum;
            is_slow.then_some(TrafficPattern::SlowRequest { turns: number })
        } else {
            let is_slow = closed_windows >= CLOSED_WINDOWS && received < minimum;
            is_slow.then_some(TrafficPattern::SlowRead)
        };
        self.number |= if pattern.is_some() { REPORTED } else { 0 };
        pattern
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
        assert_eq!(turns.silence(at(9)), None);
        assert!(turns.silence(at(60)).is_some_and(|silence| silence.as_secs().abs_diff(60) <= 1));
        turns.on_payload(false, at(60));
        assert_eq!((turns.silence(at(69)), turns.silence(at(75)).is_some()), (None, true));
    }

    /// Runs turns given as the second and whether the client sends, and returns the pattern at second `at`.
    fn run(
        sent: &[(u64, bool)],
        at: u64,
        payload: (u64, u64),
        closed_windows: u16,
    ) -> Option<TrafficPattern> {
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

    #[test]
    fn a_slow_request_is_distinguished_from_one_that_waits_for_its_answer() {
        // slowloris: one header every 10 s.
        let pieces = [(0, true), (10, true), (20, true)];
        assert_eq!(run(&pieces, 21, (240, 0), 0), Some(TrafficPattern::SlowRequest { turns: 1 }));
        // Inside TLS 1.3: hello, server flight, request, session tickets, and then the pieces.
        let inside = [(0, true), (0, false), (0, true), (0, false), (1, true), (11, true), (21, true)];
        assert_eq!(run(&inside, 22, (900, 4_000), 0), Some(TrafficPattern::SlowRequest { turns: 5 }));
        assert_eq!(run(&[(0, true)], 40, (300, 0), 0), None, "long poll");
        assert_eq!(run(&[(0, true), (0, true), (30, false)], 60, (300, 100), 0), None, "late answer");
        let upload: Vec<_> = (0..60).map(|second| (second, true)).collect();
        assert_eq!(run(&upload, 60, (3_000_000, 0), 0), None, "slow upload");
    }

    #[test]
    fn a_slow_reader_is_distinguished_from_an_event_stream_and_a_paused_download() {
        let answer = [(0, true), (0, false), (5, false), (10, false), (15, false)];
        assert_eq!(run(&answer, 20, (200, 3_000), 4), Some(TrafficPattern::SlowRead));
        assert_eq!(run(&answer, 20, (200, 3_000), 0), None, "event stream");
        assert_eq!(run(&answer, 20, (200, 900_000), 4), None, "paused download");
    }

    #[test]
    fn busy_connections_are_detected_by_their_exchanges() {
        let exchanges: Vec<_> = (0..6_000_u64).map(|turn| (turn / 400, turn % 2 == 0)).collect();
        assert_eq!(
            run(&exchanges, 15, (300_000, 900_000), 0),
            Some(TrafficPattern::Busy { exchanges: 2_000 })
        );
        assert_eq!(run(&exchanges[..200], 15, (30_000, 90_000), 0), None);
        // The number of turns saturates instead of wrapping.
        let mut turns = Turns::default();
        (0..200_000).for_each(|turn| turns.on_payload(turn % 2 == 0, Timestamp::from_secs(START)));
        assert!(turns.exchanges() >= 16_000, "{}", turns.exchanges());
    }
}
