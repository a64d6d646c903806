//! Remembers with one byte each the sensors that reported a subject a while ago, if they are many.

use super::{compact_time::CompactTime, sensor_history::SensorHistory, sessions::Sessions};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// Resolution of the times in seconds, which equals the sub-windows of the last hour.
pub(super) const WIDTH: u32 = 120;
/// Bits of a sensor's byte for the age of its last report: one plus the time before the latest report of all sensors,
/// in units of [`WIDTH`].
const AGE: u8 = 0b0001_1111;
/// Whether the sensor reported failed connections.
const FAILED: u8 = 0b0010_0000;
/// Whether it reported short login sessions.
const LOGIN: u8 = 0b0100_0000;
/// Whether the subject is a familiar client there, see [`SensorHistory::is_familiar`].
const FAMILIAR: u8 = 0b1000_0000;

/// Number of working connections assumed for a familiar sensor. Only the fact that more connections worked than ports
/// failed is stored, not their number. Benign first contacts succeed four times in five (Jung et al., 2004).
const ASSUMED_SUCCESSES: u64 = 4;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SilentSensors {
    /// Indexed by the sensors' numbers; 0 for sensors that are not included.
    members: Vec<u8>,
    /// The latest report of all these sensors.
    latest: CompactTime,
}

impl SilentSensors {
    /// Maximum age of a report relative to the latest one. Older reports count as if they had this age.
    pub(super) const MAX_AGE: Duration = Duration::from_secs(3600);

    /// Returns the memory needed to include a sensor with this number.
    pub(super) const fn weight_with(sensor: usize) -> usize {
        size_of::<Self>() + sensor + 1
    }

    pub(super) fn add(&mut self, sensor: usize, history: &SensorHistory) {
        self.advance(history.last);
        if self.members.len() <= sensor {
            self.members.reserve_exact(sensor + 1 - self.members.len());
            self.members.resize(sensor + 1, 0);
        }
        let Some(member) = self.members.get_mut(sensor) else { return };
        let age = u8::try_from(history.last.sub_windows_until(WIDTH, self.latest)).unwrap_or(u8::MAX);
        let flag = |is_set: bool, flag: u8| if is_set { flag } else { 0 };
        *member = age.saturating_add(1).min(AGE)
            | flag(history.last_failed > CompactTime::NEVER, FAILED)
            | flag(history.last_login > CompactTime::NEVER, LOGIN)
            | flag(history.is_familiar(), FAMILIAR);
    }

    /// Increases the ages of all members if this time is later than their latest report.
    fn advance(&mut self, last: CompactTime) {
        let passed = u8::try_from(self.latest.sub_windows_until(WIDTH, last)).unwrap_or(u8::MAX);
        self.latest = self.latest.max(last);
        if passed == 0 {
            return;
        }
        for member in self.members.iter_mut().filter(|member| **member > 0) {
            *member = *member & !AGE | (*member & AGE).saturating_add(passed).min(AGE);
        }
    }

    fn history(&self, byte: u8) -> Option<SensorHistory> {
        let age = (byte & AGE).checked_sub(1)?;
        let last = self.latest.before(u32::from(age) * WIDTH).floor(WIDTH);
        let time_if = |flag| if byte & flag > 0 { last } else { CompactTime::NEVER };
        let is_familiar = byte & FAMILIAR > 0;
        Some(SensorHistory {
            last,
            last_failed: time_if(FAILED),
            last_login: time_if(LOGIN),
            sessions: Sessions {
                with_payload: if is_familiar { ASSUMED_SUCCESSES } else { 0 },
                // Health checks add up although their sensor falls silent between them.
                checks: u64::from(byte & !AGE == 0),
            },
            failed_ports: u32::from(byte & FAILED > 0 && !is_familiar),
        })
    }

    /// Returns the members' numbers and histories.
    pub(super) fn members(&self) -> impl Iterator<Item = (usize, SensorHistory)> {
        self.members.iter().enumerate().filter_map(|(sensor, byte)| Some((sensor, self.history(*byte)?)))
    }

    pub(super) fn get(&self, sensor: usize) -> Option<SensorHistory> {
        self.history(*self.members.get(sensor)?)
    }

    /// Whether evidence of this time was already reported by this sensor before it was added.
    pub(super) fn has_reported(&self, sensor: usize, at: CompactTime) -> bool {
        at <= self.latest && self.get(sensor).is_some_and(|history| at.floor(WIDTH) <= history.last)
    }

    fn remove(&mut self, sensor: usize) -> Option<SensorHistory> {
        let byte = std::mem::take(self.members.get_mut(sensor)?);
        self.history(byte)
    }

    /// Removes sensors that reported nothing since then. Returns false if none is left.
    pub(super) fn remove_before(&mut self, since: CompactTime) -> bool {
        let since = since.floor(WIDTH);
        let gone: Vec<_> =
            self.members().filter(|(_, history)| history.last < since).map(|(sensor, _)| sensor).collect();
        gone.into_iter().for_each(|sensor| {
            self.remove(sensor);
        });
        self.members.iter().any(|byte| *byte > 0)
    }

    pub(super) fn renumber(&mut self, new: impl Fn(usize) -> Option<usize>) {
        let members: Vec<_> =
            self.members().filter_map(|(old, history)| Some((new(old)?, history))).collect();
        self.members = vec![0; members.iter().map(|(sensor, _)| sensor + 1).max().unwrap_or(0)];
        members.iter().for_each(|(sensor, history)| self.add(*sensor, history));
    }

    pub(super) fn weight(&self) -> usize {
        size_of::<Self>() + self.members.capacity()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::time::Timestamp;

    fn history(seconds: u64) -> SensorHistory {
        let last = CompactTime::of(Timestamp::from_secs(1_800_000_000 + seconds));
        SensorHistory { last, last_failed: last, ..SensorHistory::default() }
    }

    #[test]
    fn members_are_removed_one_by_one_in_any_order_of_addition() {
        let mut silent = SilentSensors::default();
        for (sensor, seconds) in [(3, 1_200), (0, 0), (9, 2_400), (5, 120)] {
            silent.add(sensor, &history(seconds));
        }
        let members = |silent: &SilentSensors| {
            silent.members().collect::<Vec<_>>().iter().map(|(s, _)| *s).collect::<Vec<_>>()
        };
        assert!(silent.members().all(|(sensor, found)| {
            found.last == history([0, 0, 0, 1_200, 0, 120, 0, 0, 0, 2_400][sensor]).last
        }));
        assert!(silent.remove_before(history(120).last));
        assert_eq!(members(&silent), [3, 5, 9]);
        assert!(silent.has_reported(3, history(1_319).last) && !silent.has_reported(3, history(1_320).last));
        assert_eq!(silent.remove(3).map(|found| found.last), Some(history(1_200).last));
        assert!(!silent.has_reported(3, history(0).last) && silent.remove(77).is_none());
        assert!(!silent.remove_before(history(9_999).last));
    }

    #[test]
    fn a_member_more_than_an_hour_older_than_the_latest_is_kept_as_long_as_the_others() {
        let mut silent = SilentSensors::default();
        silent.add(1, &history(0));
        silent.add(2, &history(36_000));
        assert_eq!(silent.members().next().map(|(_, found)| found.last), Some(history(32_400).last));
        silent.add(1, &history(0));
        assert_eq!(silent.members().count(), 2);
    }
}
