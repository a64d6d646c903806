//! The trial of a new version by a few sensors.

use crate::{rollout::RolloutAction, time::Timestamp};
use std::{collections::BTreeMap, time::Duration};

/// Longest disconnection of a canary that received the version. A restart takes less time.
const MAX_SILENCE: Duration = Duration::from_secs(60);

/// The report of a sensor about one item of content.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct UsedContent {
    pub name: String,
    /// The version in use, or 0 if there is none.
    pub version: u64,
    /// For how long it has been in use.
    pub used_for: Duration,
    /// The version that the cluster assigned to the sensor.
    pub wanted: u64,
    /// Why the sensor cannot use the assigned version. Empty if it uses it.
    pub problem: String,
}

/// A version that only the canaries use so far.
#[derive(Debug, Clone, Copy)]
pub struct Trial<'a> {
    pub version: u64,
    pub canaries: &'a [String],
    /// The canaries that received the version and are disconnected now, with the duration.
    pub silent: &'a BTreeMap<String, Duration>,
    /// When the canaries were chosen.
    pub staged_at: Option<Timestamp>,
}

impl Trial<'_> {
    /// Returns the next action of the trial. The version fails if a canary reports a problem, if a canary is silent
    /// for too long, since the version may have made it crash, or at the `deadline`. It succeeds when all canaries
    /// have used it for `hold`.
    #[must_use]
    pub fn next_action(
        &self,
        reports: &BTreeMap<&str, UsedContent>,
        now: Timestamp,
        hold: Duration,
        deadline: Duration,
    ) -> RolloutAction {
        if self.canaries.is_empty() {
            return RolloutAction::Wait;
        }
        let mut waiting = Vec::new();
        for canary in self.canaries {
            if let Some(silent) = self.silent.get(canary) {
                let seconds = silent.as_secs();
                if *silent >= MAX_SILENCE {
                    let why = format!(
                        "{canary} has been disconnected for {seconds} s since it received it: check whether its sensor crashed"
                    );
                    return RolloutAction::Revert { why };
                }
                waiting.push(format!("{canary} is disconnected"));
                continue;
            }
            let report = reports.get(canary.as_str()).filter(|report| report.wanted == self.version);
            match report {
                Some(report) if !report.problem.is_empty() => {
                    return RolloutAction::Revert { why: format!("{canary}: {}", report.problem) };
                }
                Some(report) if report.version == self.version && report.used_for >= hold => {}
                Some(report) if report.version == self.version => waiting.push(format!(
                    "{canary} has used it for {} of {} s",
                    report.used_for.as_secs(),
                    hold.as_secs()
                )),
                _ => waiting.push(format!("{canary} has not loaded it yet")),
            }
        }
        if waiting.is_empty() {
            let why = format!("used by {} for {} s", self.canaries.join(", "), hold.as_secs());
            return RolloutAction::Promote { why };
        }
        match self.staged_at {
            Some(at) if now.since(at) >= deadline => RolloutAction::Revert {
                why: format!("not in use within {} s: {}", deadline.as_secs(), waiting.join("; ")),
            },
            _ => RolloutAction::Wait,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOLD: Duration = Duration::from_secs(10);
    const DEADLINE: Duration = Duration::from_secs(120);

    fn used(version: u64, seconds: u64, wanted: u64, problem: &str) -> UsedContent {
        let (name, used_for) = ("shop".to_owned(), Duration::from_secs(seconds));
        UsedContent { name, version, used_for, wanted, problem: problem.to_owned() }
    }

    fn action(reports: &[(&str, UsedContent)], now: u64) -> RolloutAction {
        action_with(BTreeMap::new(), reports, now)
    }

    fn action_with(
        silent: BTreeMap<String, Duration>,
        reports: &[(&str, UsedContent)],
        now: u64,
    ) -> RolloutAction {
        let canaries = ["web-1".to_owned(), "web-2".to_owned()];
        let staged_at = Some(Timestamp::from_secs(1_000));
        let trial = Trial { version: 3, canaries: &canaries, silent: &silent, staged_at };
        trial.next_action(&reports.iter().cloned().collect(), Timestamp::from_secs(now), HOLD, DEADLINE)
    }

    #[test]
    fn a_version_succeeds_once_all_canaries_have_used_it_for_a_while() {
        let (ready, early) = (used(3, 10, 3, ""), used(3, 9, 3, ""));
        assert_eq!(action(&[("web-1", ready.clone()), ("web-2", early)], 1_030), RolloutAction::Wait);
        let why = "used by web-1, web-2 for 10 s".to_owned();
        assert_eq!(
            action(&[("web-1", ready.clone()), ("web-2", ready)], 1_030),
            RolloutAction::Promote { why }
        );
    }

    #[test]
    fn a_problem_ends_the_trial_and_a_report_about_an_earlier_version_does_not() {
        let broken = used(2, 500, 3, "line 4: unknown kind");
        let why = "web-2: line 4: unknown kind".to_owned();
        assert_eq!(action(&[("web-2", broken)], 1_001), RolloutAction::Revert { why });
        let earlier = used(1, 500, 2, "no memory");
        assert_eq!(action(&[("web-2", earlier)], 1_001), RolloutAction::Wait);
    }

    #[test]
    fn a_canary_that_disappears_with_the_version_ends_the_trial() {
        let ready = used(3, 100, 3, "");
        let action = |seconds| {
            let silent = [("web-2".to_owned(), Duration::from_secs(seconds))].into();
            action_with(silent, &[("web-1", ready.clone()), ("web-2", ready.clone())], 1_100)
        };
        assert_eq!(action(59), RolloutAction::Wait, "it may be restarting");
        let RolloutAction::Revert { why } = action(60) else { panic!("the trial continues") };
        assert!(why.starts_with("web-2 has been disconnected for 60 s"), "{why}");
    }

    #[test]
    fn a_canary_that_stays_silent_ends_the_trial_at_its_deadline() {
        let ready = used(3, 100, 3, "");
        assert_eq!(action(&[("web-1", ready.clone())], 1_119), RolloutAction::Wait);
        let why = "not in use within 120 s: web-2 has not loaded it yet".to_owned();
        assert_eq!(action(&[("web-1", ready)], 1_120), RolloutAction::Revert { why });
    }
}
