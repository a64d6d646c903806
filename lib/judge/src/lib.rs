//! Turns evidence into proposed decisions. The same judge serves a fleet, a single host and a capture file.
//!
//! Invariants:
//! * Neither the order nor the repetition of arrival changes the result: a record counts once for each sensor, epoch,
//!   sequence number and subject, and is added to the sub-window of its own time.
//! * Evidence without proof never leads to [`Verb::Block`], and a flood whose sources may be forged names none of
//!   them.
//! * No proposal hits an address for traffic that it may carry for others, see [`Exemption`].
//! * Memory is bounded by [`MAX_SUBJECTS`] and [`MAX_BYTES`]; the least suspicious subjects are evicted first.
//! * `now` and the hash seed are arguments, so a replay always leads to the same decisions.

mod attacked_service;
mod balance;
mod bitmap;
mod botnet;
mod bucket_filling;
mod busy_ports;
mod compact_time;
mod contacts;
mod copies;
mod counts;
mod decay;
mod deception;
mod dedup;
mod distributed_scan;
mod evaluate;
mod evicted;
mod eviction;
mod exemption;
mod explanation;
mod findings;
mod floods;
mod intermediaries;
mod last_peers;
mod lifts;
mod load;
mod log_notes;
mod many_sensors;
mod measure;
mod node_failures;
mod pods;
mod policy_preview;
mod policy_scope;
mod proposal;
mod reach;
mod reason;
mod reporters;
mod rings;
mod rule_counts;
mod rulebook;
mod sample_flows;
mod score;
mod sensor_history;
mod sensors;
mod sessions;
mod shared_names;
mod signs;
mod silent_sensors;
mod spread_guessing;
mod standing;
mod sub_window;
mod subject;
mod subject_entry;
mod subject_table;
mod subject_windows;
mod support;
mod suspects;
mod timed_matches;
mod touches;
mod traits;
mod values;
mod warning;
mod window;
mod witness;
mod wording;

pub use copies::{CopyPage, CopyRequest};
pub use eviction::{MAX_BYTES, MAX_SUBJECTS};
pub use explanation::{ExplainedBucket, ExplainedEvidence, Explanation, LoggedLines};
pub use intermediaries::{Exemption, FleetHosts};
pub use policy_preview::{
    DecisionChange, Excerpt, PolicyPreview, PreviewedDecision, Replay, compare, replay,
};
pub use proposal::{BatchId, MAX_BATCHES, Proposal};
pub use warning::Warning;

use counts::Counts;
use evaluate::{evaluate, measure_all, pack_techniques, propose, reason_of, warn};
use explanation::{ExplainedSubject, with_all_kinds};
use measure::Measurement;
use netguard_core::{
    decision::{Proof, Score, Target, Verb},
    evidence::{EvidenceRecord, Fact},
    feed::Listings,
    kind::{Kind, KindSet},
    net::Protocol,
    policy::Policy,
    rules::RuleSet,
    sign::SignKind,
    standing::Standing,
    subject::{Service, Subject},
    time::Timestamp,
    trace::TraceParent,
};
use policy_scope::PolicyScope;
use rulebook::Rulebook;
use sensors::{SensorEpoch, SensorRegistry};
use std::{net::IpAddr, sync::Arc};
use subject::SubjectKey;
use subject_table::SubjectTable;

/// Minimum number of subjects to age in each tick: takes a few milliseconds, and covers the largest table within a
/// minute.
const AGED_PER_TICK: usize = 4_096;
/// Maximum number of warnings that wait to be taken. Excess ones are dropped and counted.
const MAX_WARNINGS: usize = 1_024;

/// The fleet as the coordinator knows it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Fleet {
    /// Number of sensors connected to the cluster.
    pub sensors: usize,
    /// Number of coordinators that judge, each for its share of the sources.
    pub judges: usize,
}

impl Fleet {
    /// Returns a fleet with this number of sensors and one judge.
    #[must_use]
    pub const fn with_one_judge(sensors: usize) -> Self {
        Self { sensors, judges: 1 }
    }
}

/// Where a record came from, and when.
#[derive(Debug, Clone, Copy)]
pub struct Arrival<'a> {
    pub sensor: &'a str,
    pub epoch: u64,
    pub sequence: u64,
    pub trace: &'a TraceParent,
    /// The judge's time, to which the caller has shifted the record's times. In a replay it is the time of the
    /// recording.
    pub now: Timestamp,
}

/// Adds up the evidence of all sensors and proposes decisions.
#[derive(Debug)]
pub struct Judge {
    subjects: SubjectTable,
    sensors: SensorRegistry,
    /// Sum of the subjects' weights in bytes.
    weight: usize,
    evicted: u64,
    evicted_subjects: evicted::EvictedSubjects,
    limits: eviction::JudgeLimits,
    rulebook: Rulebook,
    lifts: lifts::Lifts,
    contacts: contacts::Contacts,
    signs: signs::Signs,
    guessed_logins: spread_guessing::GuessedLogins,
    shared_names: shared_names::SharedNames,
    warnings: Vec<Warning>,
    detections: Vec<Warning>,
    /// Number of warnings and detections dropped because too many waited.
    dropped_warnings: u64,
}

/// A record with everything that is needed to judge it.
#[derive(Clone, Copy)]
struct RecordContext<'a> {
    arrival: &'a Arrival<'a>,
    record: &'a EvidenceRecord,
    counts: &'a Counts,
    /// When the evidence was seen, by the judge's time.
    at: Timestamp,
    policy: &'a Policy,
    fleet: Fleet,
    scope: PolicyScope,
    /// Detection kinds that must not be judged for this record.
    ignored_kinds: &'a KindSet,
}

/// The results of judging a record.
#[derive(Default)]
struct JudgeOutput {
    proposal: Option<Proposal>,
    /// Whether the proposal needed the supporting points of a model.
    rests_on_model: bool,
    warning: Option<Warning>,
    /// What would be a proposal if a firewall could act on the subject.
    detection: Option<Warning>,
}

impl Judge {
    /// `seed` makes the hash tables unpredictable, because attackers choose the keys.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self {
            subjects: SubjectTable::new(seed),
            sensors: SensorRegistry::new(seed),
            weight: 0,
            evicted: 0,
            evicted_subjects: evicted::EvictedSubjects::new(seed),
            limits: eviction::JudgeLimits::default(),
            rulebook: Rulebook::default(),
            lifts: lifts::Lifts::default(),
            contacts: contacts::Contacts::default(),
            signs: signs::Signs::default(),
            guessed_logins: Default::default(),
            shared_names: Default::default(),
            warnings: Vec::new(),
            detections: Vec::new(),
            dropped_warnings: 0,
        }
    }

    /// Processes a record and returns the decisions that it leads to; of several possible ones only the one with the
    /// severest verb.
    ///
    /// Idempotent for each sensor, epoch, sequence number and subject: a batch has at most one record of a subject.
    pub fn observe(
        &mut self,
        arrival: &Arrival<'_>,
        record: &EvidenceRecord,
        policy: &Policy,
        fleet: Fleet,
    ) -> Vec<Proposal> {
        self.rulebook.set_policy(policy, arrival.now);
        // A record from the future means that a clock is ahead.
        let at = record.end.min(arrival.now);
        if at < arrival.now.saturating_sub(self.rulebook.retention.everything) {
            return Vec::new();
        }
        let scope = self.rulebook.scope(record);
        let key = SubjectKey::of(&record.subject);
        if let SubjectKey::Source(source) = key {
            self.rulebook.intermediaries.add(source, record, arrival.now);
            self.follow_cluster(source, record, arrival.now);
        }
        self.rulebook.users.add(&key, record, arrival.now);
        let record = &*self.shared_names.observe(record, &self.rulebook.users, arrival.now);
        if standing::is_announcement(record) || self.lifts.outdates(&key, record) {
            return Vec::new();
        }
        let is_load = matches!(record.subject, Subject::Service(Service { protocol: Protocol::ANY, .. }));
        if is_load && self.rulebook.rules(scope, &key).is_empty() {
            // Sensors report every host with much load, but it matters only where a limit is set.
            return Vec::new();
        }
        let ignored_kinds = self.signs.ignored_kinds(arrival, record);
        let counts = &Counts::of(record);
        let case = RecordContext { arrival, record, counts, at, policy, fleet, scope, ignored_kinds };
        if let (SubjectKey::Source(address), 1..) = (key, record.counters.get(Fact::UnusualHour)) {
            self.report_finding(address, &case);
            if !findings::has_other_evidence(record) {
                return Vec::new();
            }
        }
        self.evict_if_full(arrival.now);
        if let Some(previous) =
            self.rulebook.previous_scope(record, arrival.now).filter(|previous| *previous != scope)
        {
            let keys = [Some(key), key.neighbourhood()].into_iter().flatten();
            keys.for_each(|key| self.subjects.copy_from_scope(previous, (scope, key)));
        }
        let mut proposals = self.observe_touches(key, &case);
        if record.proof == Proof::Decoy {
            return proposals;
        }
        let reporter = self.sensors.register(arrival.sensor, arrival.epoch, arrival.now);
        let state = self.subjects.entry((case.scope, key));
        if !state.reporters.accept(reporter, &case) {
            return proposals;
        }
        if let (SubjectKey::Service(host), true) = (key, is_load) {
            let output = self.judge_load(host, &case);
            return self.take_output(output);
        }
        if !record.logs.is_empty() {
            state.rare_mut().logs.add(arrival.sensor, record, arrival.now);
        }
        let output = evaluate(&key, state, &case, &self.rulebook, &self.sensors);
        let is_judged_alone =
            (output.proposal.is_some() && !output.rests_on_model) || state.is_decided(arrival.now);
        state.update_weight(&mut self.weight);
        self.report_intrusions(&key, &case);
        if let SubjectKey::Source(host) = key {
            self.report_signs(host, &case);
            self.report_spread_guessing(host, is_judged_alone, &case);
        }
        let botnet = self.observe_botnet(key, output.proposal.as_ref(), &case);
        proposals.extend(self.take_output(output));
        proposals.extend(botnet);
        if let (SubjectKey::Source(host), false) = (key, record.contacts.is_empty()) {
            self.report_contacts(host, &case);
        }
        if let Some(neighbourhood) = key.neighbourhood() {
            let output = self.observe_neighbourhood(neighbourhood, reporter, is_judged_alone, &case);
            proposals.extend(self.take_output(output));
        }
        if counts.failed > 0 {
            let output = self.observe_failures_at_host(reporter, &case);
            proposals.extend(self.take_output(output));
        }
        proposals
    }

    /// Reports a host's contacts with what feeds list, unless the policy turns that off for it.
    fn report_contacts(&mut self, host: IpAddr, case: &RecordContext<'_>) {
        let key = SubjectKey::Source(host);
        let rule = self.rulebook.rules(case.scope, &key).iter().find(|rule| rule.row.kind == Kind::Intel);
        // The destinations are known to belong to the sensor, so it cannot report the hosts of others.
        if let Some(rule) = rule
            && case.record.destinations.contains(&host)
            && !self.rulebook.ignored_kinds(&key).contains(Kind::Intel)
        {
            for detection in self.contacts.add(host, case, rule, &mut self.dropped_warnings) {
                self.add_sign(
                    host,
                    case.sign(SignKind::Intel, contacts::peer_in(&detection.reason), &detection.reason),
                    case,
                );
                self.take_output(JudgeOutput { detection: Some(detection), ..JudgeOutput::default() });
            }
        }
    }

    /// Remembers a finding of the model, and reports the first one of a day, unless the policy turns that off for the address.
    fn report_finding(&mut self, address: IpAddr, case: &RecordContext<'_>) {
        let (key, RecordContext { arrival, record, at, .. }) = (SubjectKey::Source(address), *case);
        let rule = self.rulebook.rules(case.scope, &key).iter().find(|rule| rule.row.kind == Kind::Model);
        if let Some(weight) = rule.map(|rule| u64::from(rule.weight))
            && !self.rulebook.ignored_kinds(&key).contains(Kind::Model)
            && self.rulebook.supporters.findings.add(address, at, &record.peer, &mut self.dropped_warnings)
        {
            self.add_sign(
                address,
                case.sign(SignKind::Model, "", &format!("was unusual for {}", record.peer)),
                case,
            );
            let detection = Warning {
                subject: Subject::Source(address),
                kinds: vec![Kind::Model],
                score: Score { total_milli: support::MAX_MILLI.min(weight * 1000), parts: Vec::new() },
                sensors: vec![arrival.sensor.to_owned()],
                sources: Vec::new(),
                reason: record.peer.clone(),
                trace: arrival.trace.clone(),
                first_packet_at: record.first_packet,
                pack_techniques: Vec::new(),
            };
            self.take_output(JudgeOutput { detection: Some(detection), ..JudgeOutput::default() });
        }
    }

    /// Adds an IPv6 source's evidence to its /64, because attackers change their address within it. If the source
    /// itself is dealt with, `is_judged_alone` is true and its evidence is removed, so that its neighbours are not
    /// affected.
    fn observe_neighbourhood(
        &mut self,
        neighbourhood: SubjectKey,
        reporter: SensorEpoch,
        is_judged_alone: bool,
        case: &RecordContext<'_>,
    ) -> JudgeOutput {
        let key = (case.scope, neighbourhood);
        if is_judged_alone {
            if let Some(state) = self.subjects.get_mut(&key)
                && !state.is_decided(case.arrival.now)
            {
                state.clear();
                state.update_weight(&mut self.weight);
            }
            return JudgeOutput::default();
        }
        let Subject::Source(address) = case.record.subject else { return JudgeOutput::default() };
        self.evict_if_full(case.arrival.now);
        let state = self.subjects.entry(key);
        if compact_time::CompactTime::of(case.at) <= state.rare().counted_until {
            return JudgeOutput::default();
        }
        state.add_member(address, case.at);
        // Repeated records were recognised at the source itself. Here it only matters which sensors reported, and
        // when.
        state.reporters.record(reporter, case);
        let output = evaluate(&neighbourhood, state, case, &self.rulebook, &self.sensors);
        state.update_weight(&mut self.weight);
        output
    }

    fn take_output(&mut self, output: JudgeOutput) -> Vec<Proposal> {
        for (new, waiting) in [(output.warning, &mut self.warnings), (output.detection, &mut self.detections)]
        {
            let Some(mut new) = new else { continue };
            new.pack_techniques = pack_techniques(&new.kinds, self.rulebook.packs());
            if waiting.len() < MAX_WARNINGS {
                waiting.push(new);
            } else {
                self.dropped_warnings += 1;
            }
        }
        let Some(mut proposal) = output.proposal else { return Vec::new() };
        let techniques = pack_techniques(&proposal.kinds, self.rulebook.packs());
        if !techniques.is_empty() {
            proposal.behaviour.get_or_insert_default().techniques = techniques;
        }
        vec![proposal]
    }

    /// Replaces the entries of feeds, which support evidence from the next record on.
    pub fn set_listings(&mut self, listings: Arc<dyn Listings>) {
        self.rulebook.supporters.listings = Some(listings);
    }

    /// Names the active version of the model, and forgets the findings of another. With `None`, findings are ignored. Before the
    /// first call they count.
    pub fn set_model(&mut self, version: Option<u64>) {
        self.rulebook.supporters.findings.set_version(version);
    }

    /// Replaces the rules of all packs. Evidence that was counted before is judged by them with the next record.
    pub fn set_rules(&mut self, rules: RuleSet) {
        self.rulebook.set_packs(rules);
    }

    /// Returns the detections since the previous call: what reached the score of a decision, but is about an
    /// account, a named host or a wide network, on which no firewall can act.
    pub fn take_detections(&mut self) -> Vec<Warning> {
        std::mem::take(&mut self.detections)
    }

    /// Returns the warnings since the previous call.
    pub fn take_warnings(&mut self) -> Vec<Warning> {
        std::mem::take(&mut self.warnings)
    }

    /// Returns the number of warnings dropped since the previous call.
    pub fn take_dropped_warnings(&mut self) -> u64 {
        std::mem::take(&mut self.dropped_warnings)
    }

    /// Removes expired evidence and compresses idle subjects, some of them at each call. Must be called every second.
    pub fn tick(&mut self, now: Timestamp) {
        let reach = self.rulebook.retention;
        let bytes = &mut self.weight;
        self.subjects.age(AGED_PER_TICK, |entry| entry.age(now, reach, bytes));
        self.sensors.forget_silent(now, reach.everything);
        self.contacts.age(now);
        self.age_guessed_logins(now);
        self.rulebook.users.age(now);
        self.shared_names.age(now);
        self.rulebook.intermediaries.age(now);
        self.repeat_erasures(now);
        self.rulebook.supporters.findings.age(now);
        self.lifts.age(now.saturating_sub(reach.everything.max(lifts::MIN_KEPT_FOR)));
        self.evict_if_full(now);
    }

    /// Allows the judge to propose this verb for this target again at once, because the ledger refused it for a
    /// temporary reason.
    pub fn allow_repeated_proposal(&mut self, target: &Target, verb: Verb) {
        let key = SubjectKey::of_target(target);
        let network =
            if let SubjectKey::Neighbourhood(prefix) = key { SubjectKey::Network(prefix) } else { key };
        let keys = [key, key.host(), network];
        for (scope, key) in self.rulebook.scopes().flat_map(|scope| keys.map(|key| (scope, key))) {
            if let Some(state) = self.subjects.get_mut(&(scope, key)) {
                state.forget_proposals(verb);
            }
        }
    }

    /// Explains what is known about a subject, and why nothing was decided. Empty if there is no evidence.
    #[must_use]
    pub fn explain(&self, subject: &Subject, policy: &Policy, now: Timestamp) -> Vec<Explanation> {
        let key = SubjectKey::of(subject);
        let (all, in_force) =
            (self.rulebook.with_policy(&with_all_kinds(policy)), self.rulebook.with_policy(policy));
        let mut explanations: Vec<Explanation> = self
            .rulebook
            .scopes()
            .flat_map(|scope| {
                // What has no address has no host either.
                let host = Some(key.host()).filter(|host| *host != key);
                let keys = [Some(key), key.neighbourhood(), host];
                keys.into_iter().flatten().map(move |key| (scope, key))
            })
            .filter_map(|(scope, key)| Some((scope, key, self.subjects.get(&(scope, key))?)))
            .flat_map(|(scope, key, state)| {
                let about =
                    ExplainedSubject { key: &key, subject: &key.subject(subject), state: &state, scope };
                let standing = self.rulebook.users.standing(&key, &state, policy);
                let balances =
                    explanation::explain_balances(&about, in_force.rules(scope, &key), standing, now);
                [balances, explanation::explain(&about, policy.act_score, &all, &in_force, now)].concat()
            })
            .collect();
        if let SubjectKey::Source(host) = key {
            let states =
                self.rulebook.scopes().map(|scope| self.subjects.get(&(scope, key)).unwrap_or_default());
            let standing = states
                .chain([Default::default()])
                .map(|state| self.rulebook.users.standing(&key, &state, policy))
                .max();
            // Without evidence, the judge does not know whether an address is a visitor.
            let standing = standing.filter(|it| *it >= Standing::Visitor || !explanations.is_empty());
            // The policy's lists are explained below.
            let exemption = self.exemption(host, policy);
            let spared = exemption.and_then(|exemption| match exemption {
                Exemption::TrustedProxy => None,
                Exemption::Whitelisted => {
                    let entry =
                        self.rulebook.packs().sparing(netguard_core::net::Prefix::host(host), policy)?;
                    Some(Explanation::Whitelisted { address: host, entry: entry.clone() })
                }
                exemption => Some(Explanation::Exempt { address: host, exemption }),
            });
            if let Some(spared) = spared {
                explanations.insert(0, spared);
            }
            // Its standing would say that it has had no success, or that it can be blocked.
            let standing = standing.filter(|it| match exemption {
                Some(Exemption::Host | Exemption::Pod | Exemption::Whitelisted) => false,
                Some(Exemption::Inside) => *it > Standing::Stranger,
                _ => true,
            });
            explanations.extend(standing.map(|standing| Explanation::Standing { address: host, standing }));
            explanations.extend(self.explain_botnet(host, policy, now));
            let supporters = &self.rulebook.supporters;
            if let Some((ago, why)) = supporters.findings.of(host, now) {
                let (rule, ignored) = (policy.rule(Kind::Model), in_force.ignored_kinds(&key));
                let support = supporters.of_model(&key, rule.as_slice(), &ignored, now);
                let points_milli =
                    support.map_or(0, |it| it.points_milli(u64::from(policy.act_score) * 1000));
                explanations.push(Explanation::Finding { source: host, ago, why: why.into(), points_milli });
            }
            let contacts = self.contacts.of(host, now);
            explanations.extend(contacts.map(|(ago, it)| Explanation::Contact {
                host,
                ago,
                contact: it.into(),
            }));
        }
        let address = key.address().into_iter();
        explanations.extend(address.flat_map(|address| explanation::explain_ignored_kinds(policy, address)));
        explanations
    }

    /// Returns the number of subjects with evidence.
    #[must_use]
    pub fn len(&self) -> usize {
        self.subjects.len()
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.subjects.len() == 0
    }

    /// Returns the approximate memory of all subjects in bytes.
    #[must_use]
    pub const fn bytes(&self) -> usize {
        self.weight
    }

    /// Returns the number of subjects evicted because a limit was reached. Their evidence is lost.
    #[must_use]
    pub const fn evicted(&self) -> u64 {
        self.evicted
    }
}

#[cfg(test)]
mod tests;
