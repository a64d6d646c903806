//! Shields services when a host receives more than its group's limit.
//!
//! Load and limit apply to a host, but a shield applies to a service: the one that receives most. Proposals are
//! remembered for the service, where a flood of another kind may already have led to the same shield.

use super::{
    Judge, JudgeOutput, Measurement, RecordContext, floods, measure_all, propose, score,
    subject::{PastProposal, SubjectKey},
    warn,
};
use netguard_core::{
    decision::Verb,
    evidence::{EvidenceRecord, Fact, LoadShare},
    kind::{Kind, KindSet},
    net::Protocol,
    policy::{Measure, Mode},
    signature::{Packets, Signature},
    subject::Service,
};

/// A service is shielded if it has this fraction of its host's load. Clients are considered real if this fraction of
/// their SYNs is completed.
const HALF: u64 = 2;
/// A shield stays up above four fifths of the limit, a margin of five times the sampling error. Half of the limit, as
/// with floods, would be too low, because a host's ordinary traffic would keep the shield up.
const SHIELD_HYSTERESIS: (u64, u64) = (4, 5);

impl Judge {
    /// Judges the load of a host whose record was already checked for repetition.
    pub(super) fn judge_load(&mut self, host: Service, case: &RecordContext<'_>) -> JudgeOutput {
        let (key, now) = (SubjectKey::Service(host), case.arrival.now);
        let rules = self.rulebook.rules(case.scope, &key);
        let Some(state) = self.subjects.get_mut(&(case.scope, key)) else { return JudgeOutput::default() };
        state.add_record(case.record, case.counts, case.at, now, self.rulebook.retention);
        state.update_weight(&mut self.weight);
        let measurements = measure_all(&key, state, rules, &KindSet::EMPTY, now, case.fleet, false);
        let is_much = |measurement: &&Measurement| {
            let (numerator, denominator) = SHIELD_HYSTERESIS;
            let minimum = measurement.threshold.saturating_mul(numerator) / denominator;
            measurement.rule.mode > Mode::Observe && measurement.value >= minimum
        };
        let assessment =
            score::add_up(Verb::Shield, measurements.iter().filter(is_much).collect(), &Default::default());
        let Some(strongest) = assessment.measurements.first() else {
            let warning = warn(&key, state, case, &self.sensors, &measurements, &Default::default());
            return JudgeOutput { warning, ..JudgeOutput::default() };
        };
        let leading = leading(case.record, strongest.rule.row.measure);
        let of_service =
            |share: &LoadShare| Service { protocol: share.protocol, port: share.port, address: host.address };
        // If no service stands out, the load is reported for the host and nothing is shielded.
        let alert = leading.is_none();
        // A shield that is only shown must not prevent one that is enforced, whatever its kind.
        let is_enforced = |_: Kind| !alert && strongest.rule.mode == Mode::Enforce;
        let target = leading.map_or(key, |share| SubjectKey::Service(of_service(share)));
        let observed = leading.map(signatures).unwrap_or_default();
        let Some(state) = self.subjects.get(&(case.scope, key)) else { return JudgeOutput::default() };
        let shielded = self.subjects.get(&(case.scope, target)).unwrap_or_default();
        let signature = floods::signature_to_shield(&observed, &shielded, is_enforced, now);
        let is_over = strongest.value >= strongest.threshold || shielded.shield(&signature, now).is_some();
        if !is_over || shielded.is_already_proposed((Verb::Shield, signature, None), alert, is_enforced, now)
        {
            return JudgeOutput::default();
        }
        let Some(mut proposal) = propose(&target, &state, case, &self.sensors, &assessment, signature) else {
            return JudgeOutput::default();
        };
        proposal.reason.push_str(&match leading {
            Some(share) => format!("; most of it goes to {}", of_service(share)),
            None => "; no service gets half of it, so nothing is shielded".to_owned(),
        });
        let state = self.subjects.entry((case.scope, target));
        state.remember_proposal(PastProposal::of(&proposal, signature, alert, now));
        state.update_weight(&mut self.weight);
        JudgeOutput { proposal: Some(proposal), ..JudgeOutput::default() }
    }
}

/// Returns the service with at least half of the quantity that exceeds its limit, if it can be shielded.
fn leading(record: &EvidenceRecord, measure: Measure) -> Option<&LoadShare> {
    let Measure::FactCount(fact) = measure else { return None };
    let of = |share: &LoadShare| match fact {
        Fact::LoadPacket => share.packets,
        Fact::LoadKilobyte => share.kilobytes,
        Fact::LoadSyn => share.syns,
        _ => share.flows,
    };
    let can_be_shielded = |share: &&LoadShare| {
        [Protocol::TCP, Protocol::UDP, Protocol::ICMP, Protocol::ICMPV6].contains(&share.protocol)
    };
    let leading = record.shares.iter().filter(can_be_shielded).max_by_key(|share| of(share))?;
    let half = record.counters.get(fact).div_ceil(HALF).max(1);
    (of(leading) >= half).then_some(leading)
}

/// Returns the signatures that distinguish the excess from a service's other traffic. If real clients cause it, only
/// the rate of their new connections can be limited, and established connections are kept.
fn signatures(share: &LoadShare) -> Vec<Signature> {
    match share.protocol {
        Protocol::TCP if share.handshakes.saturating_mul(HALF) >= share.syns => {
            vec![Signature::for_packets(Packets::NewConnection)]
        }
        Protocol::UDP => floods::datagram_signatures(&share.streams, Packets::Any),
        _ => vec![Signature::default()],
    }
}
