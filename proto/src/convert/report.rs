//! Reports from responders.

use super::{ConvertError, decision_id, name, optional_time, required, text, wire_time};
use crate::v1;
use netguard_core::{
    decision::{DecisionId, Target, Verb},
    time::Timestamp,
};
use std::fmt;

/// A decision that is not in force on a host, and the reason.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NotEffective {
    pub verb: Verb,
    pub target: Target,
    pub why: String,
    pub decision: Option<DecisionId>,
}

impl fmt::Display for NotEffective {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}: {}", self.verb, self.target, self.why)
    }
}

/// A change that somebody else made to a host's firewall, or something that its responder gave up.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Drift {
    pub what: String,
    pub noticed_at: Option<Timestamp>,
    /// When it was repaired, and the repair was read back from the firewall.
    pub repaired_at: Option<Timestamp>,
}

/// What a decision has stopped on one host since it came into force there.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Stopped {
    pub decision: DecisionId,
    pub packets: u64,
    /// Counted from the network header on.
    pub bytes: u64,
}

/// Whether a test packet that was sent through a host's firewall reached the rules of NetGuard.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Probe {
    /// When the last test packet was sent. `None` if there was none.
    pub probed_at: Option<Timestamp>,
    pub met: bool,
    /// Why it did not reach the rules, or was not sent. Empty if it did.
    pub why: String,
}

/// A condition on a host that an operator has to resolve, although everything continues to work.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Condition {
    /// "component.condition", such as `clock.off`.
    pub name: String,
    /// What the condition is and how to resolve it, in words.
    pub what: String,
}

impl TryFrom<v1::Condition> for Condition {
    type Error = ConvertError;

    fn try_from(wire: v1::Condition) -> Result<Self, ConvertError> {
        Ok(Self { name: name("condition.name", wire.name)?, what: text("condition.what", wire.what)? })
    }
}

impl From<Condition> for v1::Condition {
    fn from(condition: Condition) -> Self {
        Self { name: condition.name, what: condition.what }
    }
}

impl TryFrom<v1::NotEffective> for NotEffective {
    type Error = ConvertError;

    fn try_from(wire: v1::NotEffective) -> Result<Self, ConvertError> {
        let (verb, target) = required("not_effective.key", wire.key)?.try_into()?;
        let decision = (!wire.decision_id.is_empty())
            .then(|| decision_id("not_effective.decision_id", &wire.decision_id))
            .transpose()?;
        Ok(Self { verb, target, why: text("not_effective.why", wire.why)?, decision })
    }
}

impl From<NotEffective> for v1::NotEffective {
    fn from(not: NotEffective) -> Self {
        Self {
            key: Some((not.verb, not.target).into()),
            why: not.why,
            decision_id: not.decision.map(|id| id.0.to_be_bytes().to_vec()).unwrap_or_default(),
        }
    }
}

impl TryFrom<v1::Drift> for Drift {
    type Error = ConvertError;

    fn try_from(wire: v1::Drift) -> Result<Self, ConvertError> {
        Ok(Self {
            what: text("drift.what", wire.what)?,
            noticed_at: optional_time("drift.noticed_at", wire.noticed_at)?,
            repaired_at: optional_time("drift.repaired_at", wire.repaired_at)?,
        })
    }
}

impl From<Drift> for v1::Drift {
    fn from(drift: Drift) -> Self {
        Self {
            what: drift.what,
            noticed_at: wire_time(drift.noticed_at),
            repaired_at: wire_time(drift.repaired_at),
        }
    }
}

impl TryFrom<v1::Stopped> for Stopped {
    type Error = ConvertError;

    fn try_from(wire: v1::Stopped) -> Result<Self, ConvertError> {
        let decision = decision_id("stopped.decision_id", &wire.decision_id)?;
        Ok(Self { decision, packets: wire.packets, bytes: wire.bytes })
    }
}

impl From<Stopped> for v1::Stopped {
    fn from(stopped: Stopped) -> Self {
        let decision_id = stopped.decision.0.to_be_bytes().to_vec();
        Self { decision_id, packets: stopped.packets, bytes: stopped.bytes }
    }
}

impl TryFrom<v1::Probe> for Probe {
    type Error = ConvertError;

    fn try_from(wire: v1::Probe) -> Result<Self, ConvertError> {
        Ok(Self {
            probed_at: optional_time("probe.probed_at", wire.probed_at)?,
            met: wire.met,
            why: text("probe.why", wire.why)?,
        })
    }
}

impl From<Probe> for v1::Probe {
    fn from(probe: Probe) -> Self {
        Self { probed_at: wire_time(probe.probed_at), met: probe.met, why: probe.why }
    }
}

impl Eq for v1::AccessReport {}

impl v1::AccessReport {
    /// Returns all but the counts.
    #[must_use]
    pub fn outline(&self) -> impl std::hash::Hash + PartialEq {
        let rules: Vec<_> =
            self.rules.iter().map(|it| (&it.name, &it.digest, it.applied_at, &it.problem)).collect();
        let sites: Vec<_> = self.sites.iter().map(|it| (&it.name, it.busy, it.many_passes)).collect();
        (rules, sites, self.answers_sites, std::collections::BTreeMap::from_iter(&self.connections))
    }

    /// Limits its lists, and checks its texts.
    pub fn checked(mut self) -> Result<Self, ConvertError> {
        self.rules.truncate(netguard_core::policy::MAX_ACCESS_RULES);
        self.sites.truncate(netguard_core::policy::MAX_SITES);
        let connections =
            std::mem::take(&mut self.connections).into_iter().take(2 * netguard_core::policy::MAX_SITES);
        for (name, state) in connections {
            self.connections.insert(text("report.access", name)?, text("report.access", state)?);
        }
        self.rules.iter_mut().for_each(|it| it.digest.truncate(32));
        let of_rules = self.rules.iter_mut().flat_map(|it| [&mut it.name, &mut it.problem]);
        for field in of_rules.chain(self.sites.iter_mut().map(|it| &mut it.name)) {
            *field = text("report.access", std::mem::take(field))?;
        }
        Ok(self)
    }
}
