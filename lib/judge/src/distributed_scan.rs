//! Detects scans that use another source address for each port. Since no single source is conspicuous, failures are
//! also counted for the host where they happened.
//!
//! Such scans are only reported, and no source is blocked: the addresses are used once, and anybody can forge them. A
//! flood with forged addresses looks the same, so no subject is evicted to make space for these hosts.

use super::{
    Judge, JudgeOutput, RecordContext, measure_all, propose, score,
    sensors::SensorEpoch,
    sub_window::FIRST_EPHEMERAL_PORT,
    subject::{PastProposal, SubjectKey},
};
use netguard_core::{
    decision::Verb,
    evidence::DistinctValues,
    kind::{Kind, KindSet},
    policy::Mode,
    signature::Signature,
    subject::Subject,
};
use std::net::IpAddr;

/// Sources with more failed ports in one record are detected by themselves.
const MAX_PORTS: usize = 4;
/// Hosts are added only while at most this number of eighths of the table is in use.
const MAX_EIGHTHS_IN_USE: usize = 7;

impl Judge {
    /// Adds the failures of a source to the host where they happened, if the record names a single host.
    pub(super) fn observe_failures_at_host(
        &mut self,
        reporter: SensorEpoch,
        case: &RecordContext<'_>,
    ) -> JudgeOutput {
        let (record, now) = (case.record, case.arrival.now);
        let ([host], Subject::Source(source), DistinctValues::Exact(ports)) =
            (record.destinations.as_slice(), &record.subject, record.failed_ports.values())
        else {
            return JudgeOutput::default();
        };
        let key = SubjectKey::Host(netguard_core::net::canonical(*host));
        let (name, rules) = ((case.scope, key), self.rulebook.rules(case.scope, &key));
        let has_space = self.subjects.len() < self.limits.subjects / 8 * MAX_EIGHTHS_IN_USE;
        if ports.len() > MAX_PORTS
            || !ports.iter().any(|port| *port < u64::from(FIRST_EPHEMERAL_PORT))
            || rules.is_empty()
            || self.rulebook.ignored_kinds(&SubjectKey::of(&record.subject)).contains(Kind::PortScan)
            || !(has_space || self.subjects.contains(&name))
        {
            return JudgeOutput::default();
        }
        let state = self.subjects.entry(name);
        state.reporters.record(reporter, case);
        let reach = self.rulebook.retention.without_long_term();
        let is_new = state.add_failures_of_source(record, source_number(*source), case.at, now, reach);
        state.update_weight(&mut self.weight);
        let signature = Signature::default();
        // Further attempts on known ports add nothing.
        if !is_new || state.is_already_proposed((Verb::Shield, signature, None), true, |_| false, now) {
            return JudgeOutput::default();
        }
        let measurements = measure_all(&key, state, rules, &KindSet::EMPTY, now, case.fleet, false);
        let relevant = measurements
            .iter()
            .filter(|measurement| measurement.rule.mode > Mode::Observe)
            .collect::<Vec<_>>();
        let act_milli = u64::from(case.policy.act_score) * 1000;
        let assessment = score::assess(&relevant, &Default::default(), &[], act_milli);
        let proposal = assessment
            .and_then(|assessment| propose(&key, state, case, &self.sensors, &assessment, signature));
        if let Some(proposal) = &proposal {
            state.remember_proposal(PastProposal::of(proposal, signature, true, now));
            state.update_weight(&mut self.weight);
        }
        JudgeOutput { proposal, ..JudgeOutput::default() }
    }
}

/// Returns the number by which sources are distinguished. For IPv6 it is the /64, because one host may have all
/// addresses in it.
fn source_number(source: IpAddr) -> u64 {
    match source {
        IpAddr::V4(address) => u64::from(u32::from(address)),
        IpAddr::V6(address) => u64::try_from(address.to_bits() >> 64).unwrap_or(u64::MAX),
    }
}
