//! Finds the service that a source attacked.

use super::{measure::Measurement, subject::SubjectState, subject_windows::SubjectWindows};
use netguard_core::{
    evidence::{EvidenceRecord, Fact},
    net::{Protocol, ServicePort},
    policy::Measure,
    time::Timestamp,
};

/// Returns the service that the evidence of a measurement is about, if it is a single one. `record` is the last evidence.
pub(super) fn attacked_service(
    leading: &Measurement,
    state: &SubjectState,
    record: &EvidenceRecord,
    now: Timestamp,
) -> Option<ServicePort> {
    let login = ServicePort::new(Protocol::TCP, state.rare().login_port);
    match leading.rule.row.measure {
        Measure::ShortLoginSessions => login,
        Measure::FactCount(Fact::RefusedLogin) => login.or(state.rare().attacked),
        Measure::FactCount(Fact::RefusedUser) | Measure::DailyLogins(_) => state.rare().attacked.or(login),
        Measure::FactCount(fact) if fact == Fact::ServiceProbe || fact.is_outbound() => None,
        Measure::FactCount(_)
        | Measure::Balance(_)
        | Measure::Strict(_)
        | Measure::RuleMatches(_)
        | Measure::RuleValues(_) => state.rare().attacked,
        measure @ (Measure::FailedHosts | Measure::DailyFailedHosts) => {
            let mut windows = SubjectWindows::new(&state.rings, true, now);
            let found = if measure.is_long_term() {
                windows.long_term(leading.window)
            } else {
                windows.of(leading.window)
            };
            // Failed ports are counted without their protocol.
            let is_udp = record.counters.get(Fact::UdpAttempt) > 0;
            ServicePort::new(if is_udp { Protocol::UDP } else { Protocol::TCP }, found.only_failed_port()?)
        }
        _ => None,
    }
}
