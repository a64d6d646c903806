//! Corrects the times of sensors whose clocks are wrong.
//!
//! Invariant: no corrected time lies in the future.

use netguard_core::{evidence::EvidenceRecord, time::Timestamp};
use std::time::Duration;

/// A sensor's clock may differ by this much before its times are corrected. That is far more than NTP's usual error and
/// the network delay, and far less than the shortest detection window.
pub(crate) const CLOCK_TOLERANCE: Duration = Duration::from_secs(2);

/// For this time after a punctual batch, a late one has waited on its way: a sensor's clock is never set back.
const PUNCTUAL_FOR: Duration = Duration::from_secs(60);

/// Distinguishes the delays of an overload from a clock that is behind.
#[derive(Debug, Default)]
pub(super) struct Punctuality {
    last: Option<Timestamp>,
}

impl Punctuality {
    /// Records a batch, and returns whether it was only delayed.
    pub(super) fn is_delayed(&mut self, sent_at: Option<Timestamp>, now: Timestamp) -> bool {
        let offset = ClockOffset::between(sent_at, now);
        if offset == ClockOffset::Within {
            self.last = Some(now);
        }
        matches!(offset, ClockOffset::Behind(_))
            && self.last.is_some_and(|last| now.since(last) < PUNCTUAL_FOR)
    }
}

/// The difference between a sensor's clock and this coordinator's.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ClockOffset {
    /// Within [`CLOCK_TOLERANCE`].
    Within,
    /// The sensor's clock is behind ours by this much.
    Behind(Duration),
    /// The sensor's clock is ahead of ours by this much.
    Ahead(Duration),
}

impl ClockOffset {
    /// Computes the offset from the time at which a batch was sent, according to the sensor. Without that time there is
    /// no offset.
    pub(crate) fn between(sent_at: Option<Timestamp>, now: Timestamp) -> Self {
        let sent_at = sent_at.unwrap_or(now);
        let (behind, ahead) = (now.since(sent_at), sent_at.since(now));
        if behind > CLOCK_TOLERANCE {
            Self::Behind(behind)
        } else if ahead > CLOCK_TOLERANCE {
            Self::Ahead(ahead)
        } else {
            Self::Within
        }
    }

    /// Converts `at` to this coordinator's time, limited to `now`.
    pub(crate) fn correct(self, at: Timestamp, now: Timestamp) -> Timestamp {
        match self {
            Self::Within => at,
            Self::Behind(by) => at.saturating_add(by),
            Self::Ahead(by) => at.saturating_sub(by),
        }
        .min(now)
    }

    /// Converts all times of a record to this coordinator's time, limited to `now`.
    pub(crate) fn correct_record(self, record: &mut EvidenceRecord, now: Timestamp) {
        for at in [&mut record.start, &mut record.end, &mut record.first_packet, &mut record.last_packet] {
            *at = self.correct(*at, now);
        }
        for log in &mut record.logs {
            log.last = self.correct(log.last, now);
        }
        record.rules.iter_mut().for_each(|matches| matches.change_times(|at| self.correct(at, now)));
    }

    /// Whether the offset differs so much from the last reported one that it should be reported again.
    pub(crate) fn differs_from(self, reported: Self) -> bool {
        let signed = |offset: Self| match offset {
            Self::Within => (Duration::ZERO, Duration::ZERO),
            Self::Behind(by) => (by, Duration::ZERO),
            Self::Ahead(by) => (Duration::ZERO, by),
        };
        let ((behind, ahead), (reported_behind, reported_ahead)) = (signed(self), signed(reported));
        let is_close = |a: Duration, b: Duration| a.abs_diff(b) <= CLOCK_TOLERANCE;
        self != reported && !(is_close(behind, reported_behind) && is_close(ahead, reported_ahead))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const NOW: Timestamp = Timestamp::from_secs(1_800_000_000);

    #[test]
    fn a_late_batch_shortly_after_a_punctual_one_shows_no_wrong_clock() {
        let mut punctuality = Punctuality::default();
        let delayed = [(90, 100), (101, 101), (102, 110), (160, 170)].map(|(sent, now)| {
            punctuality.is_delayed(Some(Timestamp::from_secs(sent)), Timestamp::from_secs(now))
        });
        assert_eq!(delayed, [false, false, true, false]);
    }

    #[test]
    fn a_wrong_clock_is_corrected_and_reported_once() {
        let year = Duration::from_secs(365 * 86_400);
        let behind = ClockOffset::between(Some(NOW.saturating_sub(year)), NOW);
        assert_eq!(behind, ClockOffset::Behind(year));
        assert_eq!(
            behind.correct(NOW.saturating_sub(year).saturating_sub(Duration::from_secs(5)), NOW),
            NOW.saturating_sub(Duration::from_secs(5))
        );
        let ahead = ClockOffset::between(Some(NOW.saturating_add(year)), NOW);
        assert_eq!(ahead, ClockOffset::Ahead(year));
        assert_eq!(ahead.correct(NOW.saturating_add(year), NOW), NOW);
        assert_eq!(
            ClockOffset::between(Some(NOW.saturating_add(Duration::from_secs(2))), NOW),
            ClockOffset::Within
        );
        assert_eq!(ClockOffset::between(None, NOW), ClockOffset::Within);
        assert!(behind.differs_from(ClockOffset::Within) && ahead.differs_from(behind));
        assert!(!behind.differs_from(ClockOffset::Behind(year + Duration::from_millis(300))));
        assert!(ClockOffset::Within.differs_from(ahead));
        assert!(!ClockOffset::Within.differs_from(ClockOffset::Within));
    }

    #[test]
    fn matches_of_rules_are_corrected_by_second() {
        let subject = "198.51.100.7".parse().unwrap();
        let mut record = EvidenceRecord::new(subject, NOW, NOW);
        for age in [60, 50, 0] {
            let at = NOW.saturating_sub(Duration::from_secs(age));
            record.add_rule_match_at("acme/a", true, None, at);
        }
        ClockOffset::Behind(Duration::from_secs(55)).correct_record(&mut record, NOW);
        let cells: Vec<_> = record.rules[0].cells.iter().map(|cell| (cell.second, cell.count)).collect();
        assert_eq!(cells, [(NOW.as_secs() - 5, 1), (NOW.as_secs(), 2)], "none is in the future");
    }

    #[test]
    fn no_time_of_a_record_stays_in_the_future_although_the_clocks_agree() {
        let ahead = NOW.saturating_add(Duration::from_secs(60));
        let mut record = EvidenceRecord::new("198.51.100.7".parse().unwrap(), ahead, ahead);
        record.add_rule_match_at("acme/a", true, None, ahead);
        ClockOffset::Within.correct_record(&mut record, NOW);
        assert_eq!((record.start, record.end), (NOW, NOW));
        assert_eq!(record.rules[0].cells[0].second, NOW.as_secs());
    }

    proptest! {
        #[test]
        fn no_corrected_time_is_in_the_future(sent in 0..u64::MAX, at in 0..u64::MAX) {
            let offset = ClockOffset::between(Some(Timestamp::from_micros(sent)), NOW);
            prop_assert!(offset.correct(Timestamp::from_micros(at), NOW) <= NOW);
        }
    }
}
