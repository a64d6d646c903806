//! Detects guessing that stays below the thresholds of minutes and hours all day.

use super::{EvidenceFilter, Measurement, ReporterView, Rule, SubjectWindows, hosts_beyond};
use netguard_core::evidence::Fact;
use std::time::Duration;

/// A source that has stopped for this time is not judged, since its address may belong to somebody else.
const RECENT: Duration = Duration::from_secs(3600);
/// Time in which a program visits all hosts.
const ROUND: Duration = Duration::from_secs(300);

pub(super) fn measure(
    rule: &Rule,
    fact: Fact,
    view: &ReporterView<'_>,
    windows: &mut SubjectWindows<'_>,
) -> Option<Measurement> {
    let recent = windows.of(RECENT).count_of(fact);
    let latest = windows.of(ROUND).count_of(fact);
    let found = windows.long_term(rule.window);
    let mut value = found.standalone(fact);
    if matches!(fact, Fact::FirstRefusal | Fact::FirstFailedLogin) {
        // A patient source has found endpoints before the last hour, within it, and just now. `ssh-keyscan` and new
        // monitoring visit all hosts in one round.
        let earlier = found.count_of(fact).saturating_sub(recent);
        if latest == 0 || (recent <= latest && fact == Fact::FirstFailedLogin) || earlier < rule.threshold / 2
        {
            return None;
        }
        // The number of endpoints is an estimate, and that of their reports is exact.
        value = hosts_beyond(value.min(found.count_of(fact)), found.count_of(Fact::ExcusedEndpoint));
    }
    (recent > 0 && value > 0).then(|| Measurement {
        value,
        sensors: found.reporters(view, EvidenceFilter::Anything),
        is_proven: !rule.row.spoofable,
        ..Measurement::new(rule, rule.threshold, rule.window, found)
    })
}
