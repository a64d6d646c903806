//! Stores one subject's evidence over time in bounded memory: rings of sub-windows, whose widths grow from seconds to
//! hours.
//!
//! Invariant: evidence is stored once, in the finest ring that still covers its time. A sub-window that leaves its
//! ring is merged into the next one. Each width divides the next, so a window is the sum of the sub-windows that
//! begin within it.

use super::{
    compact_time::CompactTime,
    counts::Counts,
    sub_window::{Precision, SubWindow},
    values::{EXACT_MAX, EXACT_MAX_COARSE},
    window::SubjectWindow,
};
use netguard_core::{evidence::EvidenceRecord, subject::Subject, time::Timestamp};
use serde::{Deserialize, Serialize};
use std::{ops::Range, time::Duration};

/// One ring: the latest `slots` sub-windows of `width` seconds. Only sub-windows with evidence exist.
struct RingSpec {
    width: u32,
    slots: u32,
    precision: Precision,
}

const UNLIMITED: Precision = Precision { by_port: true, max_exact: usize::MAX };
/// For sources: no threshold of the policy exceeds a few dozen ports or hosts within minutes.
const BY_PORT: Precision = Precision { by_port: true, max_exact: EXACT_MAX };
const BY_PORT_COARSE: Precision = Precision { by_port: true, max_exact: EXACT_MAX_COARSE };
const COARSE: Precision = Precision { by_port: false, max_exact: EXACT_MAX_COARSE };

/// The rings of services, then those of sources, both from the finest one on. A ring covers windows of up to `width *
/// (slots - 1)`. Rings beyond an hour are used only if the policy needs them.
///
/// Services are few, because they are monitored ones. Sources are many, so their rings are coarser: a source that
/// continues for an hour has two dozen sub-windows, and a window contains at most a fifth more time than requested.
const RINGS: [RingSpec; 10] = [
    RingSpec { width: 1, slots: 16, precision: UNLIMITED },
    RingSpec { width: 10, slots: 31, precision: UNLIMITED },
    RingSpec { width: 120, slots: 31, precision: COARSE },
    RingSpec { width: 3600, slots: 25, precision: COARSE },
    RingSpec { width: 10, slots: 7, precision: BY_PORT },
    RingSpec { width: 60, slots: 6, precision: BY_PORT_COARSE },
    RingSpec { width: 120, slots: 6, precision: COARSE },
    RingSpec { width: 360, slots: 11, precision: COARSE },
    RingSpec { width: 3600, slots: 25, precision: COARSE },
    RingSpec { width: 14_400, slots: 7, precision: COARSE },
];
const OF_SERVICES: Range<u8> = 0..4;
const OF_SOURCES: Range<u8> = 4..10;
/// The ring into which all evidence of a silent source's last hour is merged.
const LAST_HOUR: u8 = 7;
/// The ring for all evidence older than an hour, and the one for failures only. A window uses one or the other.
const ALL_DAY: u8 = 8;
const FAILURES: u8 = 9;

/// For how long evidence is kept, which is the length of the longest window.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Retention {
    pub(super) everything: Duration,
    /// Failures, which are kept for longer to detect slow scans.
    pub(super) failures: Duration,
    /// Matches of packs' rules with a bucket.
    pub(super) matches: Duration,
}

impl Retention {
    /// Returns the retention without the longer one for failures.
    pub(super) fn without_long_term(self) -> Self {
        Self { failures: Duration::ZERO, ..self }
    }
}

/// Returns the rings from this one on, with their numbers.
fn rings_from(first: u8) -> impl Iterator<Item = (u8, &'static RingSpec)> {
    let kind = if OF_SERVICES.contains(&first) { OF_SERVICES } else { OF_SOURCES };
    (first..kind.end).zip(RINGS.iter().skip(first.into()))
}

const fn finest(of_source: bool) -> u8 {
    if of_source { OF_SOURCES.start } else { OF_SERVICES.start }
}

impl RingSpec {
    fn longest_window(&self) -> Duration {
        Duration::from_secs(u64::from(self.width * (self.slots - 1)))
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct Rings {
    /// There are few of them, usually with the latest one last.
    slots: Vec<SubWindow>,
}

/// Returns the finest ring from `first` on that still covers `second`. Skips rings that no window needs.
fn ring_of(
    second: CompactTime,
    now: CompactTime,
    first: u8,
    reach: Retention,
) -> Option<(u8, &'static RingSpec)> {
    let mut covered = Duration::ZERO;
    for (number, level) in rings_from(first) {
        let needed = if number == FAILURES { reach.failures } else { reach.everything };
        if covered >= needed {
            continue;
        }
        covered = level.longest_window();
        if second.sub_windows_until(level.width, now) < level.slots {
            return Some((number, level));
        }
    }
    None
}

impl Rings {
    /// Adds the evidence of a record at the time `at`.
    ///
    /// Merging within a sub-window is associative and commutative, and the choice of the sub-window depends on `at`
    /// alone. So the order of arrival does not matter.
    pub(super) fn add(
        &mut self,
        record: &EvidenceRecord,
        counts: &Counts,
        at: Timestamp,
        now: Timestamp,
        reach: Retention,
    ) {
        let of_source = !matches!(record.subject, Subject::Service(_));
        if let Some((slot, precision)) = self.sub_window_at(record, of_source, at, now, reach) {
            slot.add(record, counts, precision);
        }
    }

    /// Adds the failed ports of a source to those of all sources. Returns whether any port is new in its sub-window.
    pub(super) fn add_failures_of_source(
        &mut self,
        record: &EvidenceRecord,
        source: u64,
        at: Timestamp,
        now: Timestamp,
        reach: Retention,
    ) -> bool {
        self.sub_window_at(record, true, at, now, reach)
            .is_some_and(|(slot, precision)| slot.add_failures_of_source(record, source, precision))
    }

    /// Returns the sub-window for `at`, which is created if needed.
    fn sub_window_at(
        &mut self,
        record: &EvidenceRecord,
        of_source: bool,
        at: Timestamp,
        now: Timestamp,
        reach: Retention,
    ) -> Option<(&mut SubWindow, Precision)> {
        let at = CompactTime::of(at);
        // Evidence older than that can no longer be distinguished from a retransmission.
        let (number, level) =
            ring_of(at, CompactTime::of(now), finest(of_source), reach.without_long_term())?;
        let begin = at.floor(level.width);
        let known = self.slots.iter().rposition(|slot| slot.begin == begin && slot.level == number);
        let place = known.unwrap_or_else(|| {
            self.age(now, reach);
            // Most subjects never have more than one sub-window, and no subject gets a new one more often than every
            // few seconds.
            self.slots.reserve_exact(1);
            self.slots.push(SubWindow::new(begin, number, record));
            self.slots.len() - 1
        });
        self.slots.get_mut(place).map(|slot| (slot, level.precision))
    }

    /// Moves sub-windows that have left their ring to a slower one, and removes those that no window can reach.
    pub(super) fn age(&mut self, now: Timestamp, reach: Retention) {
        let (now, mut at) = (CompactTime::of(now), 0);
        while let Some(slot) = self.slots.get_mut(at) {
            let Some((number, level)) = ring_of(slot.begin, now, slot.level, reach) else {
                self.slots.remove(at);
                continue;
            };
            if number == slot.level {
                at += 1;
            } else if number == FAILURES && !slot.keep_only_failures() {
                self.slots.remove(at);
            } else {
                self.move_to_ring(at, number, level);
            }
        }
        // Most sources fail once and never come again. A slow scan that can be detected within a day fails more than
        // once an hour.
        if let [slot] = self.slots.as_slice()
            && slot.level == FAILURES
            && slot.is_single_failure()
        {
            self.slots.clear();
        }
    }

    /// Moves a sub-window to a slower ring. If that ring has one for the same time, they are merged, and the position
    /// is taken by the next one.
    fn move_to_ring(&mut self, at: usize, number: u8, level: &RingSpec) {
        let Some(begin) = self.slots.get(at).map(|slot| slot.begin.floor(level.width)) else { return };
        match self.slots.iter().position(|slot| slot.begin == begin && slot.level == number) {
            Some(slower) => {
                let part = self.slots.remove(at);
                if let Some(slot) = self.slots.get_mut(slower - usize::from(slower > at)) {
                    slot.merge(&part, level.precision);
                }
            }
            None => {
                if let Some(slot) = self.slots.get_mut(at) {
                    slot.move_to_slower_ring(begin, number, level.precision);
                }
            }
        }
    }

    /// Merges the sub-windows of a silent source into those of an hour's window. Evidence that is minutes old then
    /// counts as if it came at the beginning of its sub-window.
    pub(super) fn merge_last_hour(&mut self) {
        let wide = rings_from(LAST_HOUR).next();
        while let Some((number, level)) = wide
            && let Some(at) =
                self.slots.iter().position(|slot| (OF_SOURCES.start..LAST_HOUR).contains(&slot.level))
        {
            self.move_to_ring(at, number, level);
        }
    }

    /// Returns the sum of the last `window` before `now`, including the sub-window in which it begins. If `long_term`
    /// is true, the window contains only failures, which are kept for longer.
    pub(super) fn window(
        &self,
        now: Timestamp,
        window: Duration,
        of_source: bool,
        long_term: bool,
    ) -> SubjectWindow<'_> {
        let [.., slowest] = &RINGS;
        let other = if long_term { ALL_DAY } else { FAILURES };
        let mut levels = rings_from(finest(of_source)).filter(|(number, _)| *number != other);
        let level =
            levels.find(|(_, level)| level.longest_window() >= window).map_or(slowest, |(_, level)| level);
        let since = CompactTime::of(now.saturating_sub(window)).floor(level.width);
        SubjectWindow::new(&self.slots, since, level.precision.by_port)
    }

    /// Returns the sum of all sub-windows.
    pub(super) fn everything(&self) -> SubjectWindow<'_> {
        SubjectWindow::new(&self.slots, CompactTime::default(), false)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.slots.is_empty()
    }

    pub(super) fn shrink(&mut self) {
        self.slots.shrink_to_fit();
    }

    /// Returns the approximate memory beyond the rings themselves.
    pub(super) fn weight(&self) -> usize {
        self.slots.capacity() * size_of::<SubWindow>()
            + self.slots.iter().map(SubWindow::weight).sum::<usize>()
    }
}

#[cfg(test)]
mod tests {
    use super::{super::sub_window::ValueSet, *};
    use netguard_core::evidence::Fact;

    fn service_failure(second: u64, port: u16) -> EvidenceRecord {
        let mut record = failed(second, port);
        record.subject = Subject::Service(netguard_core::subject::Service {
            address: "192.0.2.1".parse().unwrap(),
            protocol: netguard_core::net::Protocol::TCP,
            port: 80,
        });
        record
    }

    fn failed(second: u64, port: u16) -> EvidenceRecord {
        let at = Timestamp::from_secs(second);
        let subject = Subject::Source("192.0.2.1".parse().unwrap());
        let mut record = EvidenceRecord::new(subject, at, at);
        record.counters.add(Fact::Refused, 1);
        record.failed_ports.insert_port(port);
        record
    }

    fn add(rings: &mut Rings, record: &EvidenceRecord, now: Timestamp) {
        rings.add(record, &Counts::of(record), record.end, now, REACH);
    }

    const HOUR: Duration = Duration::from_secs(3600);
    const DAY: Duration = Duration::from_secs(86_400);
    const REACH: Retention = Retention { everything: HOUR, failures: DAY, matches: HOUR };

    #[test]
    fn windows_of_seconds_to_an_hour_are_answered_at_any_time_of_arrival() {
        let now = Timestamp::from_secs(100_000);
        let (mut at_once, mut in_time) = (Rings::default(), Rings::default());
        for age in 0..3600u64 {
            let second = now.as_secs() - age;
            add(&mut at_once, &service_failure(second, u16::try_from(age).unwrap()), now);
        }
        for age in (0..3600u64).rev() {
            let second = now.as_secs() - age;
            add(
                &mut in_time,
                &service_failure(second, u16::try_from(age).unwrap()),
                Timestamp::from_secs(second),
            );
        }
        for rings in [at_once, in_time] {
            for (seconds, width) in [(10, 1), (15, 1), (60, 10), (300, 10), (1800, 120), (3600, 120)] {
                let window = rings.window(now, Duration::from_secs(seconds), false, false);
                let failed = window.counts.failed;
                assert!((seconds..=seconds + width).contains(&failed), "{seconds}: {failed}");
            }
            let ports = rings.window(now, Duration::from_secs(60), false, false).distinct(ValueSet::Ports);
            assert!((60..=72).contains(&ports), "{ports}");
        }
    }

    #[test]
    fn a_window_of_a_source_contains_at_most_a_fifth_more() {
        let now = Timestamp::from_secs(100_000);
        let mut rings = Rings::default();
        for age in (0..3600u64).rev() {
            let second = now.as_secs() - age;
            add(&mut rings, &failed(second, 22), Timestamp::from_secs(second));
        }
        assert!(rings.slots.len() <= 7 + 6 + 6 + 11);
        let count = |rings: &Rings, seconds| {
            rings.window(now, Duration::from_secs(seconds), true, false).counts.failed
        };
        for seconds in [60, 300, 600, 1800, 3600] {
            let failed = count(&rings, seconds);
            assert!((seconds..=seconds * 6 / 5).contains(&failed), "{seconds}: {failed}");
        }
        let all = count(&rings, 3600);
        rings.merge_last_hour();
        assert!(rings.slots.iter().all(|slot| slot.level == LAST_HOUR));
        assert_eq!(count(&rings, 3600), all);
    }

    #[test]
    fn failures_of_a_day_take_few_sub_windows() {
        let mut rings = Rings::default();
        let at = |number: u64| Timestamp::from_secs(1_800_000_000 + number * 300);
        for number in 0..400 {
            let port = u16::try_from(number).unwrap() + if number % 4 == 0 { 40_000 } else { 1 };
            let mut record = failed(at(number).as_secs(), port);
            record.counters.add(Fact::EmptySession, 1);
            record.touched.insert_port(port);
            record.proof = netguard_core::decision::Proof::Handshake;
            add(&mut rings, &record, at(number));
        }
        let day = rings.window(at(399), DAY, true, true);
        let ports = day.service_failures().ports;
        // Three in four failures of a day, or of up to a sixth more.
        assert!((216 * 9 / 10..=216 * 7 / 6 * 11 / 10).contains(&ports), "{ports}");
        assert!(rings.slots.len() <= 6 + 6 + 11 + 7, "{}", rings.slots.len());
        let old = rings.slots.iter().filter(|slot| slot.level == FAILURES);
        assert!(
            old.clone().count() >= 6
                && old.clone().all(|slot| slot.get(ValueSet::TouchedEndpoints).is_none())
        );
        assert!(old.map(|slot| size_of::<SubWindow>() + slot.weight()).sum::<usize>() <= 7 * 256);
    }

    #[test]
    fn memory_is_bounded_and_released() {
        let mut rings = Rings::default();
        let start = Timestamp::from_secs(100_000);
        for second in 0..20_000u64 {
            let at = start.saturating_add(Duration::from_secs(second));
            add(&mut rings, &service_failure(at.as_secs(), u16::try_from(second).unwrap()), at);
            assert!(rings.slots.len() <= 16 + 31 + 31, "{}", rings.slots.len());
        }
        assert!(rings.weight() < 100_000, "{}", rings.weight());
        rings.age(start.saturating_add(Duration::from_secs(20_400)), REACH);
        assert!(rings.slots.iter().all(|slot| slot.level == 2), "an idle subject keeps only its last hour");
        assert!(rings.slots.len() <= 31);
        rings.age(start.saturating_add(Duration::from_secs(24_000)), REACH);
        assert!(rings.is_empty());
    }

    #[test]
    fn evidence_older_than_a_ring_does_not_enter_it() {
        let mut rings = Rings::default();
        let now = Timestamp::from_secs(100_000);
        add(&mut rings, &failed(99_000, 1), now);
        assert_eq!(rings.window(now, Duration::from_secs(300), false, false).counts.failed, 0);
        assert_eq!(rings.window(now, HOUR, false, false).counts.failed, 1);
        add(&mut rings, &failed(10, 1), now);
        assert_eq!(rings.window(now, HOUR, false, false).counts.failed, 1);
    }
}
