//! Compares the balances of a source with their limit.

use super::{EvidenceFilter, Measurement, ReporterView, Rule, SubjectWindows};
use crate::{balance::Statement, subject::SubjectState};
use netguard_core::time::Timestamp;

/// Returns a measurement for each balance of a rule that has reached its limit.
pub(crate) fn measure_balances(
    rule: &Rule,
    state: &SubjectState,
    view: &ReporterView<'_>,
    windows: &mut SubjectWindows<'_>,
    now: Timestamp,
) -> Vec<Measurement> {
    let measure = |statement: Statement| {
        let found = windows.long_term(rule.window);
        Measurement {
            value: statement.points(),
            sensors: found.reporters(view, EvidenceFilter::Anything),
            is_proven: true,
            first_packet: statement.first_at().unwrap_or(now),
            ports_to_close: Some(statement.balance.ports),
            statement: Some(Box::new(statement)),
            ..Measurement::new(rule, rule.threshold, rule.window, found)
        }
    };
    state
        .statements(rule, now)
        .filter(|statement| statement.points() >= rule.threshold)
        .map(measure)
        .collect()
}
