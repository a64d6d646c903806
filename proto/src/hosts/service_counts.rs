//! Counts the services of hosts by their protection.

use super::Row;
use crate::v1::ServiceCounts;
use netguard_core::{
    alert::{ENFORCEMENT_STOPPED, Problem},
    logs::Protection,
};

/// Returns what to do about a responder with these conditions if it enforces nothing.
pub fn remedy_to_enforce<'a>(
    is_connected: bool,
    mut conditions: impl Iterator<Item = &'a str>,
) -> Option<String> {
    if !is_connected {
        return Some("start its responder".to_owned());
    }
    conditions.find(|name| *name == ENFORCEMENT_STOPPED).map(Problem::describe)
}

impl ServiceCounts {
    /// Adds the services of the host with these agents.
    pub fn add_host(&mut self, host: &[Row<'_>]) {
        let enforces = host.iter().filter(|row| row.role == "responder").any(|row| {
            remedy_to_enforce(row.live.connected, row.live.conditions.iter().map(String::as_str)).is_none()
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

    /// Adds a Service of Kubernetes.
    pub fn add_exposed(&mut self, state: Protection) {
        match state {
            Protection::ScansAndFloodsOnly => {}
            Protection::Protected => self.protected += 1,
            Protection::NotYetSeen => self.not_yet_seen += 1,
            Protection::Unprotected => self.unprotected += 1,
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
    use crate::{
        convert::AgentStatus,
        v1::{ServiceState, ServiceStatus},
    };

    #[test]
    fn no_service_is_protected_on_a_host_that_enforces_nothing() {
        let agent = |role: &str| AgentStatus { role: role.into(), connected: true, ..AgentStatus::default() };
        let services = vec![
            ServiceStatus { state: ServiceState::Protected.into(), ..ServiceStatus::default() },
            ServiceStatus::default(),
        ];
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
