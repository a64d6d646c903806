//! What the responder and the decoy of a sensor's host have reported, if they are connected to the same coordinator.

use super::Agents;
use netguard_core::{
    decision::{Decision, DecisionId},
    identity::Role,
    time::Timestamp,
};

impl Agents {
    pub(crate) fn stopped_packets(&self, host: &str, decision: DecisionId) -> u64 {
        self.table()
            .agents
            .get(&(Role::Responder, host.to_owned()))
            .map_or(0, |it| it.stopped.of_decision(decision).0)
    }

    /// Returns whether the responder had not confirmed a decision at this time. The status says so already.
    pub(crate) fn is_behind(&self, host: &str, decision: &Decision, at: Timestamp) -> bool {
        let table = self.table();
        table.agents.get(&(Role::Responder, host.to_owned())).is_some_and(|it| {
            it.effective.effective_since(decision.revision).is_none_or(|since| since > Some(at))
                || it.not_effective.iter().any(|not| not.decision == Some(decision.id))
                || it.unsupported_decisions.contains(&decision.id)
        })
    }

    pub(crate) fn may_be_decoy(&self, host: &str, port: u16) -> bool {
        let table = self.table();
        let report = table.agents.get(&(Role::Decoy, host.to_owned())).and_then(|it| it.decoy.as_ref());
        report.is_none_or(|report| report.listeners.iter().any(|it| it.port == u32::from(port)))
    }
}
