//! The daily limit of a model's alerts. It is in the ledger, since each judge sees only its share of the addresses.

use super::{ModelState, ShadowPhase};
use crate::{Detection, Ledger, MAX_AGENTS, Outcome, Quality};
use netguard_core::{identity::Role, subject::Subject, time::Timestamp};
use rpds::RedBlackTreeMapSync;

/// Number of days whose counts are kept, as long as samples are.
const KEPT_DAYS: usize = 28;
/// The highest limit, which bounds the stored addresses: the default budget of 50,000 hosts.
const MAX_DAILY_LIMIT: u32 = 500;
/// With this multiple of the limit, it is more likely that the fleet has changed than that all are attacks.
const CHANGED_FACTOR: usize = 3;
/// With more sensors, each gets a tenth of the limit, so that two of them cannot withdraw the model.
const SMALL_FLEET: usize = 100;
const SENSORS_PER_LIMIT: u32 = 10;

/// The alerts of one day, and the findings beyond its limit.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ModelDay {
    pub alerts: u32,
    pub suppressed: u32,
}

impl Ledger {
    /// Returns the number of hosts that the budget is for: those with a sensor.
    #[must_use]
    pub fn model_hosts(&self) -> u32 {
        u32::try_from(self.count_agents(Role::Sensor, self.now, MAX_AGENTS)).unwrap_or(u32::MAX)
    }

    /// Returns the most alerts that models raise in a day.
    #[must_use]
    pub fn model_alert_limit(&self) -> u32 {
        let allowed = self.policy().models.false_alarms.of_hosts(self.model_hosts());
        u32::try_from(allowed).unwrap_or(u32::MAX).clamp(1, MAX_DAILY_LIMIT)
    }

    /// Counts a finding. Returns `None` if it is to be reported, otherwise the outcome of its command.
    pub(crate) fn withhold_finding(&mut self, finding: &Detection, now: Timestamp) -> Option<Outcome> {
        let (Some(active), Subject::Source(address)) = (self.models.alerting(), &finding.subject) else {
            return Some(Outcome::Unchanged);
        };
        let (today, limit) = (Quality::day_of(now), self.model_alert_limit());
        let sensor = finding.sensors.first().filter(|_| self.sensor_count() > SMALL_FLEET);
        let models = &mut self.models;
        if models.found.first().is_none_or(|(_, day)| *day != today) {
            models.found_by = RedBlackTreeMapSync::default();
            models.found = RedBlackTreeMapSync::default();
        }
        if models.found.contains_key(address) {
            return Some(Outcome::Unchanged);
        }
        if let Some(sensor) = sensor {
            let count = models.found_by.get(sensor).copied().unwrap_or_default();
            if count >= limit.div_ceil(SENSORS_PER_LIMIT) {
                if let Some(day) = models.days.get_mut(&today) {
                    day.suppressed = day.suppressed.saturating_add(1);
                }
                return Some(Outcome::Models(Vec::new()));
            }
            models.found_by.insert_mut(sensor.clone(), count + 1);
        }
        models.found.insert_mut(*address, today);

        let mut day = models.days.get(&today).copied().unwrap_or_default();
        let is_reported = day.alerts < limit;
        day.alerts += u32::from(is_reported);
        day.suppressed += u32::from(!is_reported);
        let earlier = models.days.range(..today).rev().take(KEPT_DAYS - 1);
        models.days = earlier.map(|(number, day)| (*number, *day)).chain([(today, day)]).collect();
        if is_reported {
            return None;
        }
        if models.found.size() < CHANGED_FACTOR * limit as usize {
            return Some(Outcome::Models(Vec::new()));
        }

        let found = std::mem::take(&mut models.found).size();
        if let Some(version) = models.versions.get_mut(&active) {
            let since = u32::try_from(now.as_secs() / 3_600).unwrap_or(u32::MAX);
            version.shadow = ShadowPhase { since, ..ShadowPhase::default() };
        }
        let why =
            format!("the fleet changed: {found} addresses were unusual today, and the limit is {limit}");
        Some(self.move_model(active, ModelState::Shadow, &why))
    }
}
