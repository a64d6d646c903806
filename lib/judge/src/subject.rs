//! The state that the judge stores for one subject.

mod key;

pub(super) use key::SubjectKey;

use super::{
    Proposal,
    balance::{Balances, Statement, entries_of},
    compact_time::CompactTime,
    counts::Counts,
    dedup::RETRANSMISSION_TIME,
    last_peers::LastPeers,
    log_notes::LogNotes,
    reporters::Reporters,
    rings::{Retention, Rings},
    sample_flows::SampleFlows,
    suspects::Suspect,
    timed_matches::TimedMatches,
    touches::Touches,
};
use netguard_core::{
    decision::{Ports, Verb},
    evidence::{EvidenceRecord, Fact},
    kind::Kind,
    net::ServicePort,
    policy::Rule,
    signature::Signature,
    standing::Standing,
    subject::Subject,
    time::Timestamp,
};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, net::IpAddr, time::Duration};

/// Number of addresses of a neighbourhood that are stored. The judge only needs to know whether there are several.
const MAX_MEMBERS: usize = 8;
/// Number of familiar hosts from which a source would be a sweep if they were forgotten.
const MONITORED_HOSTS: u64 = 25;

/// An earlier proposal, remembered so that it is not repeated for every further record.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(super) struct PastProposal {
    pub(super) verb: Verb,
    /// The signature of a shielded flood.
    pub(super) signature: Signature,
    /// What a scoped block closes.
    pub(super) ports: Option<Ports>,
    /// The strongest kind, and whether the policy only simulated it at that time.
    pub(super) kind: Kind,
    pub(super) simulated: bool,
    /// Whether the proposal only reports, see [`netguard_core::policy::KindRow::report_only_by_default`].
    pub(super) alert: bool,
    pub(super) at: Timestamp,
    ttl_seconds: u32,
}

impl PastProposal {
    pub(super) fn of(proposal: &Proposal, signature: Signature, alert: bool, at: Timestamp) -> Self {
        let Proposal { verb, ttl, .. } = *proposal;
        let simulated = proposal.is_simulated();
        let kind = proposal.kinds.first().copied().unwrap_or(Kind::Anomaly);
        let ttl_seconds = u32::try_from(ttl.as_secs()).unwrap_or(u32::MAX);
        Self { verb, signature, ports: proposal.target.ports(), kind, simulated, alert, at, ttl_seconds }
    }

    /// Remembers a detection about a subject that no firewall can act on.
    pub(super) fn of_detection(verb: Verb, leading: &Rule, at: Timestamp) -> Self {
        let ttl_seconds = u32::try_from(leading.ttl.as_secs()).unwrap_or(u32::MAX);
        let (kind, alert) = (leading.row.kind, leading.row.report_only_by_default);
        Self {
            verb,
            signature: Signature::default(),
            ports: None,
            kind,
            simulated: false,
            alert,
            at,
            ttl_seconds,
        }
    }

    /// Whether other evidence is judged as if it had not been made. A touch at a decoy must not buy a milder decision.
    fn is_beside_others(&self) -> bool {
        matches!(self.kind, Kind::DecoyContact | Kind::Model) || (self.kind.is_deception() && self.simulated)
    }

    fn ttl(&self) -> Duration {
        Duration::from_secs(self.ttl_seconds.into())
    }

    fn ends(&self) -> Timestamp {
        self.at.saturating_add(self.ttl())
    }

    /// Whether the decision may still be in force.
    fn may_be_in_force(&self, now: Timestamp) -> bool {
        now < self.ends()
    }

    /// Returns until when the proposal is not repeated.
    pub(super) fn repeat_after(&self) -> Timestamp {
        self.at.saturating_add(self.ttl() / 2)
    }
}

/// Earlier points of a family of kinds, which decay over time.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(super) struct CarriedPoints {
    pub(super) at: CompactTime,
    pub(super) points_milli: u32,
    pub(super) half_life_seconds: u32,
    pub(super) family: u8,
}

/// The state of one subject.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct SubjectState {
    pub(super) rings: Rings,
    pub(super) reporters: Reporters,
    /// One entry for each family that had points.
    pub(super) carried: Vec<CarriedPoints>,
    flows: SampleFlows,
    rare: Option<Box<RareState>>,
    pub(super) last: CompactTime,
    /// The number of records that were added.
    pub(super) records: u32,
    /// The weight in bytes that was added to the judge's total.
    #[serde(skip)]
    weight: u32,
}

/// Data that most subjects do not have.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct RareState {
    pub(super) proposed: Vec<PastProposal>,
    pub(super) balances: Balances,
    /// Whether a rule of a pack ever matched.
    pub(super) has_rule_matches: bool,
    /// When rules with a bucket matched.
    pub(super) matches: TimedMatches,
    /// For a neighbourhood: addresses that recently had evidence. For an account or a named host: addresses that
    /// took part.
    #[allow(clippy::box_collection, reason = "one word instead of three, because most subjects have none")]
    members: Option<Box<Vec<(IpAddr, Timestamp)>>>,
    /// The last peers of a monitored host.
    pub(super) last_peers: LastPeers,
    /// What logs say about the subject.
    pub(super) logs: LogNotes,
    /// Time of the last warning about the subject.
    pub(super) last_warning: CompactTime,
    /// Time of the last alert about an attack for which the source was spared.
    pub(super) last_spared: CompactTime,
    /// Time of the last evidence that a page of another site can have caused.
    pub(super) page_request_at: CompactTime,
    /// The port of the last login service, for the text of a reason.
    pub(super) login_port: u16,
    /// The best standing that a record has given the source.
    pub(super) standing: Standing,
    /// The last service at which requests were attacks or matched rules.
    pub(super) attacked: Option<ServicePort>,
    /// The SSH banner or JA4 fingerprint of a source. Of several, the highest.
    pub(super) client: Option<Box<str>>,
    pub(super) touches: Option<Box<Touches>>,
    /// An account or a named host, whose owner does not follow from its key.
    pub(super) name: Option<Box<Subject>>,
    /// For the copy of a neighbourhood, which recognises no repeated batches: the time of its latest evidence.
    pub(super) counted_until: CompactTime,
    /// For an IPv4 /24: its addresses that count for or against it.
    pub(super) suspects: BTreeMap<IpAddr, Suspect>,
}

/// The values on which eviction depends. They can be read without decompressing the state.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub(super) struct SubjectSummary {
    /// Until when a proposed decision is in force.
    pub(super) decided_until: Timestamp,
    /// The sensor that reported the subject, if there is only one.
    pub(super) sole_sensor: Option<usize>,
    /// Whether the source fails at many hosts that are familiar with it.
    pub(super) is_monitoring: bool,
    /// Points as a power of two.
    pub(super) points_log2: u32,
    pub(super) last: CompactTime,
}

static EMPTY_RARE_STATE: RareState = RareState {
    proposed: Vec::new(),
    balances: Balances::NONE,
    has_rule_matches: false,
    matches: TimedMatches::NONE,
    members: None,
    last_peers: LastPeers::NONE,
    logs: LogNotes::NONE,
    last_warning: CompactTime::NEVER,
    last_spared: CompactTime::NEVER,
    page_request_at: CompactTime::NEVER,
    login_port: 0,
    standing: Standing::Stranger,
    attacked: None,
    client: None,
    touches: None,
    name: None,
    counted_until: CompactTime::NEVER,
    suspects: BTreeMap::new(),
};

impl SubjectState {
    pub(super) fn add_record(
        &mut self,
        record: &EvidenceRecord,
        counts: &Counts,
        at: Timestamp,
        now: Timestamp,
        reach: Retention,
    ) {
        self.rings.add(record, counts, at, now, reach);
        self.records = self.records.saturating_add(1);
        if matches!(record.subject, Subject::Account(_) | Subject::Host(_)) {
            self.rare_mut().name.get_or_insert_with(|| Box::new(record.subject.clone()));
        }
        self.last = self.last.max(CompactTime::of(at));
        if let Some(shape) = record.shapes.iter().max_by_key(|shape| shape.short_sessions)
            && shape.short_sessions > 0
        {
            self.rare_mut().login_port = shape.port;
        }
        if Standing::of(record) > self.rare().standing {
            self.rare_mut().standing = Standing::of(record);
        }
        // Successes are first in a record, and have to find the refusals that they clear.
        entries_of(record).rev().for_each(|entry| self.rare_mut().balances.add(entry, at));
        if record.counters.get(Fact::PageRequest) > 0 {
            self.rare_mut().page_request_at = self.rare().page_request_at.max(CompactTime::of(at));
        }
        if record.attacked.is_some() {
            self.rare_mut().attacked = record.attacked;
        }
        if record.client.as_str() > self.rare().client.as_deref().unwrap_or_default() {
            self.rare_mut().client = Some(record.client.as_str().into());
        }
        if !record.peer.is_empty() {
            self.rare_mut().last_peers.record(record);
        }
        if !record.rules.is_empty() {
            self.rare_mut().has_rule_matches = true;
        }
        if !record.seen_from.is_empty() {
            record.seen_from.iter().for_each(|address| self.add_member(*address, at));
        }
        self.flows.add(&record.flows);
    }

    /// Adds the ports that failed for `source` at this host. Returns whether any of the ports is new.
    pub(super) fn add_failures_of_source(
        &mut self,
        record: &EvidenceRecord,
        source: u64,
        at: Timestamp,
        now: Timestamp,
        reach: Retention,
    ) -> bool {
        self.last = self.last.max(CompactTime::of(at));
        self.rings.add_failures_of_source(record, source, at, now, reach)
    }

    /// Iterates over the balances that a rule limits.
    pub(super) fn statements(&self, rule: &Rule, now: Timestamp) -> impl Iterator<Item = Statement> {
        let balances = self
            .rare()
            .balances
            .all()
            .iter()
            .filter(|balance| Some(balance.tries) == rule.row.measure.tries() && !balance.is_empty());
        balances.map(move |balance| Statement::new(balance, rule, self.rare().standing, now))
    }

    pub(super) fn rare(&self) -> &RareState {
        self.rare.as_deref().unwrap_or(&EMPTY_RARE_STATE)
    }

    pub(super) fn rare_mut(&mut self) -> &mut RareState {
        self.rare.get_or_insert_default()
    }

    pub(super) fn sample_flows(&self) -> Vec<String> {
        self.flows.ids()
    }

    fn all_members(&self) -> impl Iterator<Item = &(IpAddr, Timestamp)> {
        self.rare().members.iter().flat_map(|members| members.iter())
    }

    pub(super) fn member_count(&self) -> usize {
        self.all_members().count()
    }

    /// Returns the members with evidence since then, sorted.
    pub(super) fn members_since(&self, since: Timestamp) -> Vec<IpAddr> {
        let mut members: Vec<_> =
            self.all_members().filter(|(_, at)| *at >= since).map(|(address, _)| *address).collect();
        members.sort_unstable();
        members
    }

    /// Removes everything except the weight, which is still part of the judge's total.
    pub(super) fn clear(&mut self) {
        *self = Self { weight: self.weight, ..Self::default() };
    }

    /// Stores an address of a neighbourhood.
    pub(super) fn add_member(&mut self, address: IpAddr, at: Timestamp) {
        let members = self.rare_mut().members.get_or_insert_default();
        if let Some(member) = members.iter_mut().find(|(member, _)| *member == address) {
            member.1 = member.1.max(at);
        } else if members.len() < MAX_MEMBERS {
            members.reserve_exact(1);
            members.push((address, at));
        } else if let Some(oldest) = members.iter_mut().min_by_key(|(_, at)| *at) {
            *oldest = (address, at);
        }
    }

    /// Whether `verb`, or a severer one, was proposed less than half its duration ago. Ignores proposals that were
    /// only simulated and would be enforced now. Alerts and decisions never suppress each other.
    pub(super) fn is_already_proposed(
        &self,
        (verb, signature, ports): (Verb, Signature, Option<Ports>),
        alert: bool,
        is_enforced: impl Fn(Kind) -> bool,
        now: Timestamp,
    ) -> bool {
        self.rare().proposed.iter().any(|p| {
            p.verb >= verb
                && [None, ports].contains(&p.ports)
                && p.signature.covers(&signature)
                && p.alert == alert
                && !p.is_beside_others()
                && now < p.repeat_after()
                && !(p.simulated && is_enforced(p.kind))
        })
    }

    pub(super) fn remember_proposal(&mut self, proposed: PastProposal) {
        let is_apart = |kind: Kind| kind.is_deception() || kind == Kind::Model;
        let known = &mut self.rare_mut().proposed;
        known.retain(|known| {
            known.verb != proposed.verb
                || known.ports != proposed.ports
                || known.alert != proposed.alert
                || (known.kind != proposed.kind && (is_apart(known.kind) || is_apart(proposed.kind)))
                || !proposed.signature.covers(&known.signature)
        });
        known.reserve_exact(1);
        known.push(proposed);
    }

    pub(super) fn summary(&self) -> SubjectSummary {
        let mut sensors = self.reporters.sensors();
        let first = sensors.next();
        let points = self
            .carried
            .iter()
            .map(|carried| carried.points_milli)
            .fold(self.rare().balances.turnover_milli(), u32::max);
        SubjectSummary {
            decided_until: self.rare().proposed.iter().map(PastProposal::ends).max().unwrap_or_default(),
            sole_sensor: first.filter(|_| sensors.next().is_none()),
            is_monitoring: self.reporters.familiar() >= MONITORED_HOSTS,
            points_log2: u32::BITS - points.leading_zeros(),
            last: self.last,
        }
    }

    /// Whether a proposed decision may still be in force.
    pub(super) fn is_decided(&self, now: Timestamp) -> bool {
        self.rare().proposed.iter().any(|p| p.may_be_in_force(now) && !p.is_beside_others())
    }

    /// Returns the signature of the active shield that covers such a flood.
    pub(super) fn shield(&self, signature: &Signature, now: Timestamp) -> Option<Signature> {
        self.shields(now).find(|known| known.covers(signature))
    }

    /// Returns the signatures of all active shields.
    pub(super) fn shields(&self, now: Timestamp) -> impl Iterator<Item = Signature> + '_ {
        let is_active = move |p: &&PastProposal| p.verb == Verb::Shield && p.may_be_in_force(now);
        self.rare().proposed.iter().filter(is_active).map(|p| p.signature)
    }

    pub(super) fn forget_proposals(&mut self, verb: Verb) {
        if let Some(rare) = &mut self.rare {
            rare.proposed.retain(|proposed| proposed.verb != verb);
        }
    }

    /// Removes expired evidence. Returns true if nothing worth keeping is left.
    pub(super) fn age(&mut self, now: Timestamp, reach: Retention) -> bool {
        self.rings.age(now, reach);
        self.rings.shrink();
        let kept_since = now.saturating_sub(reach.everything);
        if let Some(rare) = &mut self.rare {
            let settled = rare.proposed.iter().map(PastProposal::ends).find(|end| *end <= now);
            rare.suspects.retain(|_, suspect| suspect.age(now, settled));
            rare.proposed.retain(|p| p.may_be_in_force(now));
            if let Some(members) = &mut rare.members {
                members.retain(|(_, at)| *at >= kept_since);
            }
            rare.balances.age(now);
            rare.logs.age(kept_since);
            rare.touches.take_if(|touches| touches.age(kept_since));
            rare.matches.age(CompactTime::of(now.saturating_sub(reach.matches)));
        }
        self.reporters.age(now, reach.everything);
        if self.last < CompactTime::of(now.saturating_sub(RETRANSMISSION_TIME)) {
            self.flows.keep_one();
        }
        let RareState { proposed, matches, logs, touches, suspects, balances, .. } = self.rare();
        self.rings.is_empty()
            && proposed.is_empty()
            && matches.is_empty()
            && logs.is_empty()
            && touches.is_none()
            && suspects.is_empty()
            && balances.all().is_empty()
    }

    /// Returns the approximate memory of the state in bytes, without its entry in the table.
    pub(super) fn memory(&self) -> usize {
        let rare = self.rare.as_ref().map_or(0, |rare| {
            size_of::<RareState>()
                + rare.proposed.capacity() * size_of::<PastProposal>()
                + rare.members.as_ref().map_or(0, |members| {
                    size_of::<Vec<(IpAddr, Timestamp)>>()
                        + members.capacity() * size_of::<(IpAddr, Timestamp)>()
                })
                + rare.last_peers.weight()
                + rare.client.as_deref().map_or(0, str::len)
                + rare.logs.weight()
                + rare.balances.weight()
                + match rare.name.as_deref() {
                    Some(Subject::Account(name) | Subject::Host(name)) => {
                        size_of::<Subject>() + name.as_str().len()
                    }
                    _ => 0,
                }
                + rare.touches.as_deref().map_or(0, Touches::weight)
                + rare.matches.weight()
                + rare.suspects.len() * Suspect::BYTES
        });
        size_of::<Self>()
            + self.rings.weight()
            + self.reporters.weight()
            + self.carried.capacity() * size_of::<CarriedPoints>()
            + self.flows.weight()
            + rare
    }

    /// Returns the state with this weight.
    pub(super) fn with_weight(mut self, weight: usize) -> Self {
        self.set_weight(weight);
        self
    }

    pub(super) fn set_weight(&mut self, weight: usize) {
        self.weight = u32::try_from(weight).unwrap_or(u32::MAX);
    }

    /// Returns the weight that was computed last.
    pub(super) fn weight(&self) -> usize {
        usize::try_from(self.weight).unwrap_or(usize::MAX)
    }
}
