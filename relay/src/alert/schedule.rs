//! The periods of the reports that a channel gets.

use netguard_core::time::Timestamp;
use netguard_proto::v1::Period;
use schemars::JsonSchema;
use serde::Deserialize;

const HOUR: u64 = 3_600;
const DAY: u64 = 24 * HOUR;
/// The time of day at which periods end unless `report_at` is set.
const DEFAULT_END: u64 = 8 * HOUR;
/// The beginning of the first Monday of 1970.
const FIRST_MONDAY: u64 = 4 * DAY;

/// How often a channel gets the report.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ReportInterval {
    Daily,
    Weekly,
}

impl ReportInterval {
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Daily => "daily",
            Self::Weekly => "weekly",
        }
    }

    /// Returns the length of a period, and that of the steps in its report.
    pub(super) const fn seconds(self) -> (u64, u64) {
        match self {
            Self::Daily => (DAY, 6 * HOUR),
            Self::Weekly => (7 * DAY, DAY),
        }
    }
}

/// Numbers the periods since 1970, so that every relay gives a period the same number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Schedule {
    pub(super) interval: ReportInterval,
    /// The end of period 0, in seconds.
    first_end: u64,
}

impl Schedule {
    /// Errors: `at` is no time of day.
    pub(super) fn new(interval: ReportInterval, at: Option<&str>) -> anyhow::Result<Self> {
        let Some(of_day) = at.map_or(Some(DEFAULT_END), seconds_of_day) else {
            anyhow::bail!("`report_at` takes a time of day in UTC, such as \"08:00\"");
        };
        let first_day = if interval == ReportInterval::Weekly { FIRST_MONDAY } else { 0 };
        Ok(Self { interval, first_end: first_day + of_day })
    }

    /// Returns the number of the last period that has ended.
    pub(super) fn last_ended(self, now: Timestamp) -> u64 {
        now.as_secs().saturating_sub(self.first_end) / self.interval.seconds().0
    }

    pub(super) fn period(self, number: u64) -> Period {
        let (length, _) = self.interval.seconds();
        let end = number.saturating_mul(length).saturating_add(self.first_end);
        let [since, until] = [end.saturating_sub(length), end].map(|at| Timestamp::from_secs(at).as_micros());
        Period { since, until, seconds: 0 }
    }
}

fn seconds_of_day(text: &str) -> Option<u64> {
    let (hour, minute) = text.split_once(':')?;
    let (hour, minute) = (hour.parse::<u64>().ok()?, minute.parse::<u64>().ok()?);
    (hour < 24 && minute < 60).then(|| hour * HOUR + minute * 60)
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_proto::json::format_iso;

    #[test]
    fn a_day_ends_at_the_chosen_time_and_a_week_on_monday() {
        // A Tuesday, at 22:13.
        let now = Timestamp::from_secs(1_700_000_000);
        for (interval, at, end) in [
            (ReportInterval::Daily, None, "2023-11-14T08:00"),
            (ReportInterval::Daily, Some("22:30"), "2023-11-13T22:30"),
            (ReportInterval::Weekly, Some("0:00"), "2023-11-13T00:00"),
        ] {
            let schedule = Schedule::new(interval, at).unwrap();
            let until = format_iso(schedule.period(schedule.last_ended(now)).until).unwrap();
            assert!(until.starts_with(end), "{until}");
        }
        for at in ["", "8", "24:00", "08:60", "8am"] {
            assert!(Schedule::new(ReportInterval::Daily, Some(at)).is_err(), "{at}");
        }
    }
}
