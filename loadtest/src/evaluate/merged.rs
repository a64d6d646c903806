//! Judges all captures together as those of one fleet. Each capture has its own sensor, all of them start at
//! the same time, and one judge receives all evidence.
//!
//! A private address stands for a different host in each capture (see [`AddressMapper`]). A public address is
//! the same host everywhere, and an attacker if any capture says so.

use super::{
    private_addresses::AddressMapper,
    recall::Recall,
    replay::CaptureEvidence,
    timeline::{JudgeDecision, TimedJudge},
    truth::{Truth, TruthLabel},
};
use netguard_core::{
    decision::Target, evidence::EvidenceRecord, net::Prefix, policy::Policy, signature::Flood,
    subject::Subject, time::Timestamp,
};
use netguard_judge::Fleet;
use netguard_suspects::RankedHost;
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};

/// The time at which all captures start. It is late enough for events before the start of a capture.
const COMMON_START: Timestamp = Timestamp::from_secs(1_800_000_000);

/// The decisions of the judge that received the evidence of all captures.
#[derive(Debug, Clone, Serialize)]
pub struct MergedResult {
    pub sensors: usize,
    pub attack: Recall,
    pub weak: Recall,
    /// Attacks that were not found, without the weak ones.
    pub missed: Vec<String>,
    pub innocent: Vec<UnjustifiedDecision>,
}

/// A decision that no capture justifies.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct UnjustifiedDecision {
    /// The captures with evidence about its target.
    pub seen_in: Vec<String>,
    #[serde(flatten)]
    pub decision: JudgeDecision,
}

/// A decision, and the indexes of the captures with evidence about its target.
#[derive(Debug)]
struct DecisionWithCaptures {
    seen_in: BTreeSet<usize>,
    found: JudgeDecision,
}

impl MergedResult {
    pub(super) fn new(captures: &[(&Truth, CaptureEvidence)], policy: &Policy) -> Self {
        let (decisions, compromised) = decide(captures, policy);
        let is_found = |(number, truth): &(usize, &Truth)| {
            decisions.iter().any(|decided| {
                decided.seen_in.contains(number)
                    && !decided.found.is_unseen()
                    && truth.is_found_by(&decided.found)
            }) || compromised.iter().any(|(capture, host)| capture == number && truth.is_shown_by(host))
        };
        let with_verdict = |verdict| {
            let truths = captures.iter().map(|(truth, _)| *truth).enumerate();
            truths.filter(move |(_, truth)| truth.verdict == verdict)
        };
        let recall = |verdict| Recall {
            files: with_verdict(verdict).count(),
            found: with_verdict(verdict).filter(is_found).count(),
        };
        let missed = with_verdict(TruthLabel::Attack).filter(|attack| !is_found(attack));
        let truths = |decided: &DecisionWithCaptures| {
            let numbers = decided.seen_in.iter();
            numbers.filter_map(|number| captures.get(*number)).map(|(truth, _)| *truth).collect::<Vec<_>>()
        };
        let is_justified = |decided: &&DecisionWithCaptures| {
            decided.found.is_unseen()
                || truths(decided).iter().any(|truth| truth.is_attack() && !truth.exonerates(&decided.found))
        };
        let innocent =
            decisions.iter().filter(|decided| !is_justified(decided)).map(|decided| UnjustifiedDecision {
                seen_in: truths(decided).iter().map(|truth| truth.path.clone()).collect(),
                decision: decided.found.clone(),
            });
        Self {
            sensors: captures.len(),
            attack: recall(TruthLabel::Attack),
            weak: recall(TruthLabel::Weak),
            missed: missed.map(|(_, truth)| truth.path.clone()).collect(),
            innocent: innocent.collect(),
        }
    }
}

/// Judges the evidence of all captures in the order in which it was sent. Also returns the listed hosts with their captures.
fn decide(
    captures: &[(&Truth, CaptureEvidence)],
    policy: &Policy,
) -> (Vec<DecisionWithCaptures>, Vec<(usize, RankedHost)>) {
    let mut sent = Vec::new();
    for (capture, (_, recording)) in captures.iter().enumerate() {
        let numbered = (1_u64..).zip(&recording.sent);
        sent.extend(numbered.map(|(sequence, (at, record))| {
            (shift_time(*at, recording.begins_at), capture, sequence, record, recording.begins_at)
        }));
    }
    sent.sort_by_key(|(at, capture, sequence, ..)| (*at, *capture, *sequence));
    let mut timeline = TimedJudge::new(policy, Fleet::with_one_judge(captures.len()));
    let (mut addresses, mut seen_in) =
        (AddressMapper::default(), BTreeMap::<Subject, BTreeSet<usize>>::new());
    // A decision may come later than the evidence for it, so the original subjects are stored.
    let mut original_subjects = BTreeMap::<Subject, Subject>::new();
    let mut decisions = Vec::new();
    for (at, capture, sequence, record, begins_at) in sent {
        let subject = addresses.map_subject(capture, record.subject.clone());
        seen_in.entry(subject.clone()).or_default().insert(capture);
        original_subjects.insert(subject.clone(), record.subject.clone());
        let mut shifted_record = shift_record(record, subject.clone(), begins_at);
        if let (Subject::Source(host), false) = (subject, record.signs.is_empty() && record.peer.is_empty()) {
            shifted_record.destinations = vec![host];
        }
        let found = timeline.arrive(&format!("capture-{capture}"), sequence, at, &shifted_record);
        let original_subject = |target: &Target| match target {
            Target::Source(prefix) | Target::SourceAt(_, prefix) => {
                original_subjects.get(&Subject::Source(prefix.address()))
            }
            target => target.service().and_then(|service| original_subjects.get(&Subject::Service(service))),
        };
        let found = found
            .into_iter()
            .map(|found| (original_subject(&found.target).unwrap_or(&record.subject).clone(), found));
        decisions.extend(found);
    }
    let decided = decisions.into_iter().map(|(subject, found)| {
        let related = seen_in.iter().filter(|(subject, _)| is_about(&found.target, subject));
        let seen_in = related.flat_map(|(_, captures)| captures).copied().collect();
        DecisionWithCaptures {
            seen_in,
            found: JudgeDecision { target: restore_address(found.target, subject), ..found },
        }
    });
    let compromised = timeline.signs.ranking().into_iter().filter_map(|it| {
        let subject = Subject::Source(it.host.parse().ok()?);
        Some((
            *seen_in.get(&subject)?.first()?,
            RankedHost { host: original_subjects.get(&subject)?.to_string(), ..it },
        ))
    });
    (decided.collect(), compromised.collect())
}

/// Converts a time from a capture that starts at `begins_at` to one that starts at [`COMMON_START`].
fn shift_time(at: Timestamp, begins_at: Timestamp) -> Timestamp {
    let sum = COMMON_START.as_micros().saturating_add(at.as_micros());
    Timestamp::from_micros(sum.saturating_sub(begins_at.as_micros()))
}

fn shift_record(record: &EvidenceRecord, subject: Subject, begins_at: Timestamp) -> EvidenceRecord {
    EvidenceRecord {
        subject,
        start: shift_time(record.start, begins_at),
        end: shift_time(record.end, begins_at),
        first_packet: shift_time(record.first_packet, begins_at),
        last_packet: shift_time(record.last_packet, begins_at),
        ..record.clone()
    }
}

fn is_about(target: &Target, subject: &Subject) -> bool {
    match (target, subject) {
        (Target::Source(prefix) | Target::SourceAt(_, prefix), Subject::Source(address)) => {
            prefix.contains(*address)
        }
        (target, Subject::Service(service)) => target.service() == Some(*service),
        _ => false,
    }
}

/// Restores the address from the capture in the target of a decision. `subject` is the original subject of
/// the evidence.
fn restore_address(target: Target, subject: Subject) -> Target {
    match (target, subject) {
        (Target::Source(prefix) | Target::SourceAt(_, prefix), Subject::Source(address)) => {
            Target::of_source(Prefix::containing(address, prefix.prefix_len()), target.ports())
        }
        (Target::Flood(flood), Subject::Service(service)) => Target::Flood(Flood { service, ..flood }),
        (_, Subject::Service(service)) => Target::Service(service),
        (target, _) => target,
    }
}

#[cfg(test)]
mod tests;
