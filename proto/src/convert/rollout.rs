//! Rollouts, the reports of their canaries, and the known peers of hosts.

use super::{ConvertError, at_most, name, text, wire_time};
use crate::v1;
use netguard_core::rollout::{CanaryReport, Hold, MAX_CANARIES, MAX_PENDING_ROLLOUTS, Rollout, RolloutId};
use std::time::Duration;

/// Most rollouts in one report: a host may be a canary of all that are limited to canaries.
pub const MAX_CANARY_REPORTS: usize = MAX_PENDING_ROLLOUTS;

/// What a host reports about its known peers.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct KnownPeersReport {
    pub known: u64,
    /// The number of blocks that it withholds from them.
    pub withheld: u64,
    /// Why the host's connections cannot be examined. Empty if they can.
    pub unmeasured: String,
}

fn rollout_id(field: &'static str, id: u64) -> Result<RolloutId, ConvertError> {
    if id == 0 { Err(ConvertError::Missing { field }) } else { Ok(RolloutId(id)) }
}

impl TryFrom<v1::Hold> for Hold {
    type Error = ConvertError;

    fn try_from(wire: v1::Hold) -> Result<Self, ConvertError> {
        at_most("hold.canaries", wire.canaries.len(), MAX_CANARIES)?;
        Ok(Self {
            rollout: rollout_id("hold.rollout", wire.rollout)?,
            canaries: wire
                .canaries
                .into_iter()
                .map(|canary| name("hold.canaries", canary))
                .collect::<Result<_, _>>()?,
        })
    }
}

impl From<Hold> for v1::Hold {
    fn from(hold: Hold) -> Self {
        Self { rollout: hold.rollout.0, canaries: hold.canaries }
    }
}

impl TryFrom<v1::CanaryReport> for CanaryReport {
    type Error = ConvertError;

    fn try_from(wire: v1::CanaryReport) -> Result<Self, ConvertError> {
        Ok(Self {
            rollout: rollout_id("canary_report.rollout", wire.rollout)?,
            revision: wire.revision,
            elements: wire.elements,
            failing: wire.failing,
            known_peers: wire.good_known,
            affected_peers: wire.good_hit,
            active_before: wire.active_before,
            active_after: wire.active_after,
            healthy_for: Duration::from_micros(wire.healthy_for),
            problem: text("canary_report.bad", wire.bad)?,
            failure_reason: text("canary_report.why_failing", wire.why_failing)?,
        })
    }
}

impl From<CanaryReport> for v1::CanaryReport {
    fn from(report: CanaryReport) -> Self {
        Self {
            rollout: report.rollout.0,
            revision: report.revision,
            elements: report.elements,
            failing: report.failing,
            good_known: report.known_peers,
            good_hit: report.affected_peers,
            active_before: report.active_before,
            active_after: report.active_after,
            healthy_for: u64::try_from(report.healthy_for.as_micros()).unwrap_or(u64::MAX),
            bad: report.problem,
            why_failing: report.failure_reason,
        }
    }
}

impl TryFrom<v1::GoodPeers> for KnownPeersReport {
    type Error = ConvertError;

    fn try_from(wire: v1::GoodPeers) -> Result<Self, ConvertError> {
        Ok(Self {
            known: wire.known,
            withheld: wire.withheld,
            unmeasured: text("good_peers.unmeasured", wire.unmeasured)?,
        })
    }
}

impl From<KnownPeersReport> for v1::GoodPeers {
    fn from(peers: KnownPeersReport) -> Self {
        Self { known: peers.known, withheld: peers.withheld, unmeasured: peers.unmeasured }
    }
}

/// The caller adds the reports of the canaries.
impl From<&Rollout> for v1::Rollout {
    fn from(rollout: &Rollout) -> Self {
        Self {
            id: rollout.id.0,
            state: rollout.state.name().to_owned(),
            what: rollout.what.clone(),
            opened_by: rollout.opened_by.clone(),
            opened_at: rollout.opened_at.as_micros(),
            canaries: rollout.canaries.clone(),
            decisions: rollout.decisions,
            ended_at: wire_time(rollout.ended_at),
            why: rollout.why.clone(),
            ..Self::default()
        }
    }
}
