//! Compares a subject's evidence with the thresholds of detection rules, over a fast and a slow window.

mod balances;
mod daily_logins;
mod long_term;
mod rule_matches;

pub(super) use balances::measure_balances;
pub(super) use rule_matches::measure_rule_matches;

use super::{
    Fleet,
    balance::Statement,
    counts::Counts,
    reporters::{EvidenceFilter, ReporterSummary, ReporterView},
    sub_window::ValueSet,
    subject_windows::SubjectWindows,
    window::{FailureCounts, SubjectWindow},
};
use netguard_core::{
    balance::EXPLAINED_TRIES,
    decision::Ports,
    evidence::Fact,
    policy::{Measure, Rule},
    time::Timestamp,
};
use std::{sync::Arc, time::Duration};

/// Number of distinct endpoints that must have completed handshakes with the scan before its source counts as proven.
/// A single one could be the health check of an innocent host in whose name somebody sends the rest.
pub(super) const PROVING_ENDPOINTS: u64 = 2;
/// Number of endpoints from which connections without payload are no health checks.
const MANY_ENDPOINTS: u64 = 64;
/// Minimum number of hosts for a sweep, however small the fleet is. First contacts fail four times in five for a
/// scanner and once in five for anybody else, so four failures in a row are 256 times likelier from a scanner
/// (Threshold Random Walk; Jung, Paxson, Berger and Balakrishnan, 2004); three are 64 times likelier.
const MIN_SWEPT_HOSTS: u64 = 3;
/// If a single sensor reports, this number of ports is subtracted for each further host in a scan (and hosts for each
/// further port in a sweep). This excludes peer-to-peer clients, which try about one port on each of many peers, most
/// of them offline.
const LOPSIDED: u64 = 3;
/// Failures per port or host from which the source scans both ports and hosts, whatever the shape.
const DENSE: u64 = 4;
/// If a single sensor (a gateway or a capture file) sees many hosts, a source with this number of successful attempts
/// for each failure is a busy client or resolver and no sweep. Benign first contacts succeed four times in five (Jung
/// et al., 2004).
const WORKING_PER_FAILED: u64 = 4;
/// A kind counts from this fraction of its threshold on.
const NEGLIGIBLE_FRACTION: u64 = 5;
/// Number of connections without payload for each endpoint from which they are health checks. A scan connects once,
/// and a second time to detect the version. Without this, somebody could send a scan in the name of a host that
/// checks two services.
const CHECKS_PER_ENDPOINT: u64 = 4;
/// One in this number of hosts may be an estimation error: three standard errors of [`super::bitmap::FineBitmap`].
const ERROR_FRACTION: u64 = 8;
/// Multiple of the threshold from which the exact number does not matter.
const PLENTY: u64 = 4;
/// Beyond this number of sensors, a dozen different services are down somewhere at any time.
const LARGE_FLEET: usize = 100;
/// Beyond this number of hosts, [`ERROR_FRACTION`] no longer covers the error of an estimate.
const MANY_SENSORS: u64 = 128;

/// A measured value with its threshold.
#[derive(Debug, Clone)]
pub(super) struct Measurement {
    pub(super) rule: Rule,
    /// What a pack's rule counts, in words for people.
    pub(super) unit: Option<Arc<str>>,
    pub(super) statement: Option<Box<Statement>>,
    pub(super) value: u64,
    pub(super) threshold: u64,
    pub(super) window: Duration,
    /// The sensors that reported the evidence.
    pub(super) sensors: ReporterSummary,
    /// Number of completed handshakes that are part of the evidence.
    pub(super) handshakes: u64,
    pub(super) is_proven: bool,
    /// What a block for it closes. `None`: all ports.
    pub(super) ports_to_close: Option<Ports>,
    /// Whether it leads to no decision, since its source may carry the traffic of others.
    pub(super) is_spared: bool,
    pub(super) ports: u64,
    pub(super) hosts: u64,
    /// For a pack's rule: all matches, including those that have leaked from its bucket.
    pub(super) matches: u64,
    pub(super) counts: Counts,
    pub(super) first_packet: Timestamp,
    pub(super) last_packet: Timestamp,
}

impl Measurement {
    /// Creates a measurement without a value.
    fn new(rule: &Rule, threshold: u64, window: Duration, found: &SubjectWindow<'_>) -> Self {
        Self {
            rule: *rule,
            unit: None,
            statement: None,
            value: 0,
            threshold,
            window,
            sensors: ReporterSummary::NONE,
            handshakes: 0,
            is_proven: false,
            ports_to_close: None,
            is_spared: false,
            ports: 0,
            hosts: 0,
            matches: 0,
            counts: found.counts,
            first_packet: found.first_packet,
            last_packet: found.last_packet,
        }
    }

    /// Sets whether handshakes of the failed attempts' source prove its address.
    fn set_proof(&mut self, found: &SubjectWindow<'_>) {
        self.handshakes = found.distinct(ValueSet::TouchedEndpoints);
        let are_checks = found.counts.empty_sessions >= CHECKS_PER_ENDPOINT.saturating_mul(self.handshakes);
        let is_monitoring = are_checks && self.handshakes < MANY_ENDPOINTS;
        // In a fleet, some hosts of a scan have no open port.
        let are_of_scan =
            found.proven_failures() >= self.threshold.min(found.counts.failed).div_ceil(2).max(1);
        self.is_proven = self.handshakes >= PROVING_ENDPOINTS && are_of_scan && !is_monitoring;
    }
}

/// Whether a value is less than a fifth of its threshold. Such values neither support other kinds nor appear in
/// reasons.
pub(super) fn is_negligible(measured: u64, threshold: u64) -> bool {
    measured.saturating_mul(NEGLIGIBLE_FRACTION) < threshold
}

/// Returns the measurement over the fast window, or over the slow one if that is closer to its threshold. `None` if
/// there is no evidence, or, unless `thorough` is set, if the value is negligible.
pub(super) fn measure(
    rule: &Rule,
    view: &ReporterView<'_>,
    windows: &mut SubjectWindows<'_>,
    fleet: Fleet,
    thorough: bool,
) -> Option<Measurement> {
    let span = Span { threshold: rule.threshold, window: rule.window, slow: false, thorough };
    if !thorough && are_failures_negligible(rule, view, windows.all.counts.failed) {
        return None;
    }
    if let Measure::DailyLogins(fact) = rule.row.measure {
        return daily_logins::measure(rule, fact, view, windows);
    }
    if rule.row.measure.is_long_term() {
        return long_term::measure(rule, view, windows, fleet);
    }
    let fast = measure_window(rule, view, windows, fleet, span);
    if fast.as_ref().is_some_and(|fast| fast.value >= fast.threshold) {
        return fast;
    }
    let slow = rule.slow.and_then(|(threshold, window)| {
        if window <= rule.window {
            return None;
        }
        measure_window(rule, view, windows, fleet, Span { threshold, window, slow: true, thorough })
    });
    let ratio =
        |measurement: &Measurement| u128::from(measurement.value) * 1000 / u128::from(measurement.threshold);
    match (fast, slow) {
        (Some(fast), Some(slow)) => Some(if ratio(&fast) >= ratio(&slow) { fast } else { slow }),
        (fast, slow) => fast.or(slow),
    }
}

/// Whether even all stored failures together are negligible. This is the case for most sources, which have a single
/// one.
fn are_failures_negligible(rule: &Rule, view: &ReporterView<'_>, failed: u64) -> bool {
    let slow = rule.slow.map_or(rule.threshold, |(threshold, _)| threshold);
    let threshold = rule.threshold.min(slow);
    match rule.row.measure {
        Measure::FailedPorts | Measure::DailyFailedPorts => is_negligible(failed, threshold),
        // With several sensors the threshold is lower.
        Measure::FailedHosts | Measure::DailyFailedHosts => {
            view.has_at_most_one_sensor() && is_negligible(failed, threshold)
        }
        _ => false,
    }
}

/// The window over which a rule is measured, and how.
#[derive(Debug, Clone, Copy)]
struct Span {
    threshold: u64,
    window: Duration,
    slow: bool,
    thorough: bool,
}

fn measure_window(
    rule: &Rule,
    view: &ReporterView<'_>,
    windows: &mut SubjectWindows<'_>,
    fleet: Fleet,
    span: Span,
) -> Option<Measurement> {
    let Span { threshold, window, slow, thorough } = span;
    let found = windows.of(window);
    if !has_evidence(rule.row.measure, found) {
        return None;
    }
    let reporters = || found.reporters(view, evidence_filter(rule.row.measure));
    let mut measurement = Measurement::new(rule, threshold, window, found);
    match rule.row.measure {
        Measure::FailedPorts | Measure::FailedHosts => {
            measurement.sensors = reporters();
            measure_failures(&mut measurement, found, view, fleet, span);
        }
        Measure::ShortLoginSessions => {
            // Over a long time, a program with an outdated password looks like somebody who guesses slowly.
            let by_programs = if slow { found.counts.by_programs } else { 0 };
            measurement.value = found.counts.short_sessions.saturating_sub(by_programs);
            measurement.handshakes = measurement.value;
            // Short sessions are counted only with a complete handshake.
            measurement.is_proven = measurement.value > 0;
        }
        Measure::EmptySessions => {
            measurement.handshakes = found.counts.empty_sessions;
            // A source that connects once to each of many endpoints is a scan or a health check, not a flood.
            measurement.hosts = found.distinct(ValueSet::TouchedEndpoints).max(1);
            measurement.value = found.counts.empty_sessions / measurement.hosts;
            measurement.is_proven = measurement.value > 0;
        }
        Measure::UnansweredSyns => {
            measurement.value = unanswered_syns(&found.counts, slow);
        }
        Measure::UnansweredUdpFlows => {
            let datagrams = found.counts.datagrams;
            let unanswered = datagrams.saturating_sub(found.counts.answers);
            measurement.value = if unanswered >= datagrams.div_ceil(2) { unanswered } else { 0 };
        }
        Measure::OngoingUnansweredDatagrams
        | Measure::UnsolicitedUdpResponses
        | Measure::IcmpMessages
        | Measure::LaterFragments
        | Measure::IncompleteFragments(_)
        | Measure::UdpFlowsFromOnePort
        | Measure::ForeignArpClaims
        | Measure::UnansweredProtocols => {
            measurement.value = match rule.row.measure {
                Measure::OngoingUnansweredDatagrams => found.counts.unanswered,
                Measure::UnsolicitedUdpResponses => found.counts.unsolicited,
                Measure::LaterFragments => found.counts.later_fragments,
                Measure::IncompleteFragments(_) => found.counts.other_fragments,
                Measure::UdpFlowsFromOnePort => found.counts.same_port,
                // Every sensor on the link receives the same announcement.
                Measure::ForeignArpClaims => found.counts.claims.div_ceil(reporters().count.max(1)),
                Measure::UnansweredProtocols => found.counts.protocols,
                _ => found.counts.icmp,
            };
        }
        Measure::UnsolicitedTcpResponses | Measure::StraySegments => {
            let reflected = rule.row.measure == Measure::UnsolicitedTcpResponses;
            let segments = if reflected { found.counts.unsolicited } else { found.counts.strays };
            measurement.value = segments.saturating_sub(found.counts.answers);
        }
        Measure::DhcpClients => {
            measurement.value = found.distinct(ValueSet::SearchedHosts);
        }
        Measure::DhcpMessages => {
            // Clients broadcast, so every sensor on the link receives the same messages.
            let sensors = reporters().count.max(1);
            let has_addresses = found.distinct(ValueSet::SearchedHosts) > 0;
            measurement.value = if has_addresses { found.counts.unanswered / sensors } else { 0 };
        }
        Measure::UnansweredPings | Measure::ArpRequestedHosts => {
            // An ARP scan sends one request for each address. A source that pings also sends ARP requests, but is a
            // sweep by its pings.
            measurement.hosts = corrected(found.distinct(ValueSet::SearchedHosts), reporters().count);
            let by_arp = hosts_beyond(measurement.hosts, found.counts.arp_requests) == 0;
            // Hosts with a sensor exist, so requests for them are normal: a router that takes over from another
            // requests all of them at once. The rest is the view of a single sensor.
            let with_sensors = if by_arp && measurement.hosts > 0 { reporters().count } else { 0 };
            if by_arp == (rule.row.measure == Measure::ArpRequestedHosts) {
                measurement.value = hosts_beyond(measurement.hosts, with_sensors.saturating_sub(1));
            }
            if by_arp {
                measurement.value = share_of_window(&measurement);
            }
        }
        Measure::DistributedScanPorts => {
            // Each judge receives only the evidence about its share of the sources.
            let judges = u64::try_from(fleet.judges).unwrap_or(u64::MAX).max(1);
            measurement.threshold = threshold.div_ceil(judges);
            if thorough || !is_negligible(found.counts.failed, measurement.threshold) {
                (measurement.ports, measurement.hosts) =
                    (found.distinct(ValueSet::Ports), found.distinct(ValueSet::Hosts));
                measurement.value = measurement.ports.min(measurement.hosts);
            }
        }
        // Measured by other functions.
        Measure::DailyFailedPorts
        | Measure::DailyFailedHosts
        | Measure::DailyLogins(_)
        | Measure::Balance(_)
        | Measure::Strict(_)
        | Measure::RuleMatches(_)
        | Measure::RuleValues(_) => {}
        Measure::FactCount(fact) => {
            measurement.value = found.standalone(fact);
            measurement.is_proven = !rule.row.spoofable;
        }
    }
    if is_rate_of_refusals(rule.row.measure) {
        let explained = found.count_of(Fact::AcceptedLogin).saturating_mul(EXPLAINED_TRIES.into());
        measurement.value = measurement.value.saturating_sub(explained);
    }
    if is_counted_by_all_sensors(rule.row.measure) && found.has(ValueSet::TouchedEndpoints) {
        measurement.value /= reporters().count.max(1);
    }
    if measurement.value == 0 {
        return None;
    }
    measurement.sensors = reporters();
    Some(measurement)
}

/// Whether a measure counts refused logins, of which many people behind one address cause more.
pub(super) const fn is_rate_of_refusals(measure: Measure) -> bool {
    matches!(
        measure,
        Measure::ShortLoginSessions
            | Measure::FactCount(
                Fact::Guess | Fact::WebLogin | Fact::RefusedRequest | Fact::RefusedUser | Fact::LoggedLogin
            )
    )
}

/// Whether anything that the measure uses was counted.
pub(super) fn has_evidence(measure: Measure, found: &SubjectWindow<'_>) -> bool {
    match measure {
        Measure::FailedPorts
        | Measure::FailedHosts
        | Measure::DailyFailedPorts
        | Measure::DailyFailedHosts
        | Measure::DistributedScanPorts => found.counts.failed > 0,
        Measure::ShortLoginSessions => found.counts.short_sessions > 0,
        Measure::EmptySessions => found.counts.empty_sessions > 0,
        Measure::UnansweredProtocols => found.counts.protocols > 0,
        Measure::UnansweredPings | Measure::ArpRequestedHosts | Measure::DhcpClients => {
            found.has(ValueSet::SearchedHosts)
        }
        Measure::FactCount(fact) | Measure::DailyLogins(fact) => found.count_of(fact) > 0,
        _ => !found.is_empty(),
    }
}

/// Whether the packets may have been sent to all hosts of a link, so that every sensor there counts them.
const fn is_counted_by_all_sensors(measure: Measure) -> bool {
    matches!(
        measure,
        Measure::UnansweredUdpFlows
            | Measure::UdpFlowsFromOnePort
            | Measure::OngoingUnansweredDatagrams
            | Measure::LaterFragments
            | Measure::IncompleteFragments(_)
            | Measure::IcmpMessages
    )
}

fn evidence_filter(measure: Measure) -> EvidenceFilter {
    match measure {
        Measure::FailedPorts
        | Measure::FailedHosts
        | Measure::DailyFailedPorts
        | Measure::DailyFailedHosts
        | Measure::DistributedScanPorts => EvidenceFilter::Failures,
        Measure::ShortLoginSessions => EvidenceFilter::Logins,
        _ => EvidenceFilter::Anything,
    }
}

fn measure_failures(
    measurement: &mut Measurement,
    found: &SubjectWindow<'_>,
    view: &ReporterView<'_>,
    fleet: Fleet,
    span: Span,
) {
    let Span { slow, thorough, .. } = span;
    let has_several_sensors = measurement.sensors.count > 1;
    let is_sweep = measurement.rule.row.measure == Measure::FailedHosts;
    let in_fleet = is_sweep && has_several_sensors && fleet.sensors > 1;
    if in_fleet {
        // In a small fleet, sweeping all of it is the most that anybody can do.
        let hosts = u64::try_from(fleet.sensors).unwrap_or(u64::MAX).max(measurement.sensors.count);
        measurement.threshold = measurement.threshold.min(hosts.max(MIN_SWEPT_HOSTS));
    }
    // There are at most as many ports or hosts as failures.
    if !thorough && is_negligible(found.counts.failed, measurement.threshold) {
        return;
    }
    measurement.set_proof(found);
    let measured = |failures: &FailureCounts| {
        let (many, others) =
            if is_sweep { (failures.hosts, failures.ports) } else { (failures.ports, failures.hosts) };
        // Over an hour, a client that retries a few dead hosts repeatedly has a high density as well.
        let is_dense = !slow && failures.failed >= DENSE.saturating_mul(failures.ports.max(failures.hosts));
        if has_several_sensors || is_dense {
            many
        } else {
            many.saturating_sub(LOPSIDED.saturating_mul(others.saturating_sub(1)))
        }
    };
    // Combining sketches is expensive. If one sub-window exceeds the threshold by far, its values are enough,
    // unless the familiar hosts of the whole window are subtracted from them.
    let enough =
        |failures: &FailureCounts| measured(failures) >= measurement.threshold.saturating_mul(PLENTY);
    let busiest = found.busiest().filter(|_| !has_several_sensors || measurement.sensors.familiar == 0);
    let failures = busiest.filter(enough).unwrap_or_else(|| found.failures());
    (measurement.ports, measurement.hosts, measurement.value) =
        (failures.ports, failures.hosts, measured(&failures));
    if is_sweep && measurement.value < measurement.threshold && measurement.hosts >= measurement.threshold {
        // Counts hosts that failed on the same port, as Zeek does, whatever else the source does. This finds a sweep
        // behind peer-to-peer traffic.
        measurement.value = measurement.value.max(found.hosts_of_busiest_port());
    }
    if !is_sweep {
        if has_several_sensors && fleet.sensors > LARGE_FLEET && measurement.sensors.has_good_history {
            // Each host that the source works with may have one port closed.
            let sensors = found.failure_reporters(view);
            measurement.value = hosts_beyond(corrected(measurement.value, sensors.count), sensors.familiar);
        }
        return;
    }
    // For a source that comes for hours, such as an office behind one address or monitoring, at least as many
    // connections work as fail.
    let is_client = slow && found.counts.payload_sessions >= found.counts.failed;
    if in_fleet && !is_client {
        // The source did not choose hosts blindly if more of its connections to them worked than failed.
        measurement.value = beyond_familiar(measurement.value, &found.failure_reporters(view));
    } else if slow || found.counts.succeeded >= WORKING_PER_FAILED.saturating_mul(found.counts.failed) {
        // Every ordinary client meets some dead hosts, and over an hour many.
        measurement.value = 0;
    }
}

/// Returns the share of a value that falls into its window, with a tenth to spare for the error of estimates. The
/// sub-windows of a source are 10 s wide, so the evidence for a window of 10 s covers up to twice that time.
fn share_of_window(measurement: &Measurement) -> u64 {
    let window = measurement.window.as_millis() * 11 / 10;
    let covered = measurement.last_packet.since(measurement.first_packet).as_millis();
    let share = u128::from(measurement.value).saturating_mul(window) / covered.max(window).max(1);
    u64::try_from(share).unwrap_or(measurement.value)
}

/// Replaces an estimate of hosts by the exact number of their sensors, if it is near enough for each to have one
/// host. Among thousands, the error of an estimate is far above every threshold.
fn corrected(hosts: u64, sensors: u64) -> u64 {
    if sensors > MANY_SENSORS && hosts / 2 <= sensors { hosts.min(sensors) } else { hosts }
}

/// Returns the number of failed hosts beyond one for each sensor that is familiar with the source. If nearly all are,
/// working sessions also excuse further addresses of theirs, such as those of containers.
fn beyond_familiar(failed: u64, sensors: &ReporterSummary) -> u64 {
    let is_known =
        sensors.has_good_history && sensors.familiar >= sensors.count - sensors.count / ERROR_FRACTION;
    let excused = if is_known { sensors.working_sessions / WORKING_PER_FAILED } else { 0 };
    hosts_beyond(corrected(failed, sensors.count), sensors.familiar.max(excused))
}

/// Returns the number of hosts beyond the known ones. Above the exact limit, the number of hosts has an error of 4 %,
/// so a few more than the known ones are ignored.
fn hosts_beyond(hosts: u64, known: u64) -> u64 {
    let doubt = if hosts > super::values::EXACT_MAX as u64 { known / ERROR_FRACTION } else { 0 };
    hosts.saturating_sub(known.saturating_add(doubt))
}

/// Returns the number of SYNs without a handshake if they are at least half of all, otherwise 0, because a busy
/// service loses some.
///
/// The slow variant counts only half-open connections, which our service answered and nobody acknowledged, so that
/// clients that retry a dead service are no flood.
fn unanswered_syns(counts: &Counts, slow: bool) -> u64 {
    let syns = counts.syns.saturating_sub(counts.refused);
    let relevant = if slow { syns.min(counts.syn_acks) } else { syns };
    let unanswered = relevant.saturating_sub(counts.handshakes);
    if unanswered < relevant.div_ceil(2) {
        return 0;
    }
    // A service that answers nobody is down as often as it is flooded: Linux continues to answer, with SYN cookies.
    if counts.syn_acks == 0 { unanswered / 2 } else { unanswered }
}
