//! An agent as lists select and sort it.

use crate::{convert::AgentStatus, v1::Obstacle};

/// Why an agent's host is not seen, or not protected. The order is that of lists.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Gap {
    /// The agent is not connected.
    Silent,
    /// What the sensor reports is ignored.
    Quarantined,
    /// The sensor loses packets, or reports another condition.
    Impaired,
    /// The responder does not enforce all decisions.
    NotEffective,
    /// The last certificate has expired: the host is off, or does not exist any more.
    Gone,
}

impl Gap {
    /// Returns the state by which lists select it.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Silent => "silent",
            Self::Quarantined => "ignored",
            Self::Impaired => "impaired",
            Self::NotEffective => "not_effective",
            Self::Gone => "gone",
        }
    }
}

/// What the registry stores about an agent, and what the agent reports.
#[derive(Debug, Clone, Copy)]
pub struct Row<'a> {
    pub id: &'a str,
    pub role: &'a str,
    pub is_revoked: bool,
    pub is_gone: bool,
    /// Whether it still needs a certificate of the new authorities.
    pub is_unrenewed: bool,
    pub has_unconfirmed_networks: bool,
    /// Whether an alert says that its host may be compromised.
    pub is_suspected: bool,
    /// The revision that a responder enforces, and whether it is connected and should have a newer one by now.
    pub revision: u64,
    pub is_behind: bool,
    pub live: &'a AgentStatus,
    /// The obstacles of a sensor's host, unless its services have their final states already.
    pub obstacles: &'a [Obstacle],
}

impl<'a> Row<'a> {
    /// Reads an agent of a list. Responders should enforce `revision`.
    #[must_use]
    pub fn of(agent: &'a AgentStatus, revision: u64) -> Self {
        Self {
            id: &agent.id,
            role: &agent.role,
            is_revoked: agent.revoked,
            is_gone: agent.gone,
            is_unrenewed: false,
            is_suspected: false,
            has_unconfirmed_networks: !agent.unconfirmed_networks.is_empty(),
            revision: agent.effective_revision,
            is_behind: agent.connected && agent.role == "responder" && agent.effective_revision < revision,
            live: agent,
            obstacles: &[],
        }
    }

    /// Returns what is wrong with the agent, or `None`.
    #[must_use]
    pub fn gap(&self) -> Option<Gap> {
        let live = self.live;
        let probe_failed = live.probe.as_ref().is_some_and(|probe| probe.probed_at.is_some() && !probe.met);
        if self.is_revoked {
            None
        } else if self.is_gone {
            Some(Gap::Gone)
        } else if !live.connected {
            Some(Gap::Silent)
        } else if !live.quarantined_for.is_empty() {
            Some(Gap::Quarantined)
        } else if !live.not_effective.is_empty() || probe_failed {
            Some(Gap::NotEffective)
        } else if !live.conditions.is_empty() || self.has_unconfirmed_networks {
            Some(Gap::Impaired)
        } else {
            None
        }
    }

    /// Returns whether its host has a service at which attacks are not stopped.
    #[must_use]
    pub fn has_unprotected_service(&self) -> bool {
        let mut services = self.live.services.iter().filter(|service| service.can_be_judged());
        !self.is_revoked
            && !self.is_gone
            && services.any(|it| it.protection_behind(self.obstacles).is_fault())
    }

    /// Returns whether a person should look at its host.
    pub(super) fn needs_attention(&self) -> bool {
        self.is_suspected || self.gap().is_some() || self.has_unprotected_service()
    }

    /// Returns a digit that puts exceptions first. Hosts that are gone need the least attention of these.
    pub(super) fn rank(&self) -> u8 {
        match self.gap() {
            _ if self.is_suspected => 0,
            None if self.is_revoked => 9,
            None if self.is_behind || self.has_unprotected_service() => 6,
            None => 8,
            Some(Gap::Gone) => 7,
            Some(gap) => gap as u8 + 1,
        }
    }
}
