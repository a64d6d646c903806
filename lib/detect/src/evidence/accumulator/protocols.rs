//! Detects sources that try one IP protocol after another (`nmap -sO`).

use super::*;

impl Accumulator {
    /// Counts an IP protocol that was not answered, or that the host does not support. It counts once however many
    /// hosts are tried, since tunnels use few protocols.
    pub(super) fn record_failed_protocol(&mut self, observation: &Observation) {
        let flow = observation.flow;
        if !self.is_evidence(&flow) {
            return;
        }
        let repeated = self.sources.find(&address_to_number(flow.source)).is_some();
        let (start, retention) = (self.window_start, self.limits.retention);
        let slot = self.source_slot(flow.source, repeated, observation.at);
        let Some(source) = self.sources.get_mut(slot) else { return };
        source.forget_if_old(observation.at, retention);
        if source.is_new_failed_protocol(flow.protocol) {
            source.record(observation, start, &mut self.pool).counters.add(Fact::ProtocolProbe, 1);
            source.add_sample(&flow);
            source.is_reportable = true;
        }
    }
}
