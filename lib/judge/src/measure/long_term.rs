//! Detects scans that last for hours, with one port every few minutes.
//!
//! Over a day, many failures add up that are no scan: services that are down, failed transfers, a thousand clients
//! behind one address. So each successful connection cancels a failure. Of a benign source's first contacts four in
//! five succeed, and of a scanner's one in five, so one of each says nothing about the source (Threshold Random Walk;
//! Jung, Paxson, Berger and Balakrishnan, 2004).

use super::{
    ERROR_FRACTION, EvidenceFilter, Fleet, LOPSIDED, MIN_SWEPT_HOSTS, Measurement, ReporterView, Rule,
    SubjectWindows, beyond_familiar,
};
use netguard_core::policy::Measure;
use std::time::Duration;

/// Sources whose evidence is all younger than this are left to the other windows.
const RECENT: Duration = Duration::from_secs(3600);
/// A source that tries fewer ports than this on a few hosts all day may be a client of a service that is down.
const MIN_PORTS: u64 = 3;

pub(super) fn measure(
    rule: &Rule,
    view: &ReporterView<'_>,
    windows: &mut SubjectWindows<'_>,
    fleet: Fleet,
) -> Option<Measurement> {
    let is_sweep = rule.row.measure == Measure::DailyFailedHosts;
    // After a pause the address may belong to somebody else, so a source that stopped is not judged.
    if !windows.has_older_than(RECENT) || windows.of(RECENT).counts.failed == 0 {
        return None;
    }
    let found = windows.long_term(rule.window);
    if found.counts.failed <= found.counts.payload_sessions {
        return None;
    }
    let mut measurement = Measurement::new(rule, rule.threshold, rule.window, found);
    measurement.sensors = found.reporters(view, EvidenceFilter::Failures);
    let has_several_sensors = measurement.sensors.count > 1;
    if is_sweep && !(has_several_sensors && fleet.sensors > 1) {
        // Every ordinary client meets some dead hosts.
        return None;
    }
    let failures = found.service_failures();
    (measurement.ports, measurement.hosts) = (failures.ports, failures.hosts);
    let many = if is_sweep {
        if failures.ports >= MIN_PORTS {
            let hosts = u64::try_from(fleet.sensors).unwrap_or(u64::MAX).max(measurement.sensors.count);
            // The number of hosts is an estimate after some hours.
            let expected = hosts - hosts / ERROR_FRACTION;
            measurement.threshold = measurement.threshold.min(expected.max(MIN_SWEPT_HOSTS));
        }
        failures.hosts
    } else if has_several_sensors {
        failures.ports
    } else {
        failures.ports.saturating_sub(LOPSIDED.saturating_mul(failures.hosts.saturating_sub(1)))
    };
    measurement.value = many.saturating_sub(found.counts.payload_sessions);
    if is_sweep && measurement.sensors.familiar > 0 {
        measurement.value = measurement.value.min(beyond_familiar(many, &measurement.sensors));
    }
    if measurement.value == 0 {
        return None;
    }
    measurement.set_proof(found);
    Some(measurement)
}
