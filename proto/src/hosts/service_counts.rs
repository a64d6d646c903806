//! Counts the services of hosts by their protection.

use super::Row;
use crate::v1::ServiceCounts;
use netguard_core::{alert::ENFORCEMENT_STOPPED, logs::Protection};

impl ServiceCounts {
    /// Adds the services of the host with these agents.
    pub fn add_host(&mut self, host: &[Row<'_>]) {
        let enforces = host.iter().any(|row| {
            row.role == "responder"
                && row.live.connected
                && !row.live.conditions.iter().any(|name| name == ENFORCEMENT_STOPPED)
        });
        for row in host.iter().filter(|row| !row.is_revoked && !row.is_gone) {
            for service in &row.live.services {
                match service.protection() {
                    Protection::ScansAndFloodsOnly => {}
                    Protection::Protected if enforces && row.live.connected => self.protected += 1,
                    Protection::NotYetSeen if enforces && row.live.connected => self.not_yet_seen += 1,
                    _ => self.unprotected += 1,
                }
            }
        }
    }

    #[must_use]
    pub const fn total(&self) -> u32 {
        self.protected.saturating_add(self.not_yet_seen).saturating_add(self.unprotected)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{convert::AgentStatus, v1::ServiceStatus};

    #[test]
    fn no_service_is_protected_on_a_host_that_enforces_nothing() {
        let agent = |role: &str| AgentStatus { role: role.into(), connected: true, ..AgentStatus::default() };
        let services =
            vec![ServiceStatus { by_log: true, ..ServiceStatus::default() }, ServiceStatus::default()];
        let sensor = AgentStatus { services, ..agent("sensor") };
        let stopped = AgentStatus { conditions: vec![ENFORCEMENT_STOPPED.into()], ..agent("responder") };
        let counts = [agent("responder"), stopped, agent("decoy")].map(|other| {
            let mut counts = ServiceCounts::default();
            counts.add_host(&[Row::of(&sensor, 0), Row::of(&other, 0)]);
            (counts.protected, counts.total())
        });
        assert_eq!(counts, [(1, 2), (0, 2), (0, 2)]);
    }
}
