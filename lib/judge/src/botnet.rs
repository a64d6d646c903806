//! Proposes one block for an IPv4 /24 in which an attacker changes its address. One judge owns all its addresses.
//!
//! Unlike an IPv6 /64, a /24 may belong to many people. So addresses are counted and not their attempts, only proven
//! evidence counts, and ordinary clients protect the network. Its addresses are still judged by themselves.

use super::{
    Explanation, Judge, Proposal, RecordContext,
    compact_time::CompactTime,
    lifts::Lifts,
    subject::{CarriedPoints, PastProposal, SubjectKey, SubjectState},
    suspects::{Charge, FULL_POINTS, Offence, WINDOW},
};
use netguard_core::{
    decision::{MAX_SENSORS, Ports, Proof, Score, ScorePart, SimulationCause, Target, Verb},
    evidence::Fact,
    net::{Prefix, Publisher, is_public},
    plural::counted,
    policy::{Mode, Policy},
    signature::Signature,
    time::Timestamp,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
};

/// One ordinary client outweighs this number of attacking addresses, since sensors report only the few clients that
/// also failed.
const ATTACKERS_PER_CLIENT: usize = 4;
/// Number of addresses that a reason names.
const EXAMPLES: usize = 3;

/// Returns the /24 of a public IPv4 address that is not shared.
fn network_of(address: IpAddr) -> Option<Prefix> {
    (address.is_ipv4() && is_public(address) && Publisher::of(address).is_none())
        .then(|| Prefix::containing(address, 24))
}

/// The addresses of a network at one moment.
struct Census<'a> {
    /// With their points.
    attackers: Vec<(IpAddr, &'a Charge, u64)>,
    clients: usize,
    threshold: u64,
}

impl<'a> Census<'a> {
    /// Returns `None` if no address counts against the network.
    fn of(state: &'a SubjectState, lifts: &Lifts, policy: &Policy, now: Timestamp) -> Option<Self> {
        let mut census =
            Self { attackers: Vec::new(), clients: 0, threshold: policy.botnet_addresses.into() };
        for (address, suspect) in &state.rare().suspects {
            census.clients += usize::from(suspect.is_client());
            if let (Some(charge), points @ 1..) = (&suspect.charge, suspect.points(now))
                && lifts.latest(&SubjectKey::Source(*address)) < Some(charge.at)
            {
                census.attackers.push((*address, charge, points));
            }
        }
        let known = state.rare().suspects.values().map(|suspect| usize::from(suspect.known_neighbours));
        census.clients = known.fold(census.clients, usize::max);
        (census.threshold > 0 && !census.attackers.is_empty()).then_some(census)
    }

    fn points(&self, counts: impl Fn(&Charge) -> bool) -> u64 {
        self.attackers.iter().filter(|(_, charge, _)| counts(charge)).map(|(.., points)| points).sum()
    }

    fn is_shared(&self) -> bool {
        self.clients * ATTACKERS_PER_CLIENT >= self.attackers.len()
    }

    /// Returns what a block of the network closes: all ports only for offences that are no accidents, and without any client.
    /// `None` if it needs a service, and none was attacked.
    #[allow(clippy::option_option, reason = "all ports are `None` everywhere")]
    fn ports(&self) -> Option<Option<Ports>> {
        if self.clients == 0 && self.points(|charge| !charge.is_scoped) / FULL_POINTS >= self.threshold {
            return Some(None);
        }
        let attacked: BTreeSet<_> = self.attackers.iter().filter_map(|(_, charge, _)| charge.ports).collect();
        attacked.into_iter().map(Some).max_by_key(|ports| self.points(|charge| charge.ports == *ports))
    }

    fn describe(&self) -> String {
        let examples = self.attackers.iter().take(EXAMPLES).map(|(address, ..)| address.to_string());
        format!(
            "{} attacked within an hour, such as {}; that counts as {} (threshold {}); the network has {}{}",
            counted(self.attackers.len(), "address"),
            examples.collect::<Vec<_>>().join(", "),
            counted(self.points(|_| true) / FULL_POINTS, "blocked address"),
            self.threshold,
            counted(self.clients, "ordinary client"),
            if self.is_shared() { ", so the network is not blocked" } else { "" },
        )
    }

    fn propose(&self, network: Prefix, case: &RecordContext<'_>) -> Option<Proposal> {
        let (measured, threshold) = (self.points(|_| true) / FULL_POINTS, self.threshold);
        if measured < threshold || self.is_shared() || has_exempt_address(network, case.policy) {
            return None;
        }
        let is_enforced = self.points(|charge| charge.is_enforced) / FULL_POINTS >= threshold;
        let ports = if case.policy.lacks_scopes { None } else { self.ports()? };
        let (mut by_sensor, mut by_kind) = (BTreeMap::new(), BTreeMap::new());
        for (_, charge, points) in self.attackers.iter().filter(|(_, it, _)| it.is_enforced || !is_enforced) {
            *by_sensor.entry(&charge.sensor).or_insert(0) += points;
            *by_kind.entry((charge.kind, charge.ttl)).or_insert(0) += points;
        }
        let ((kind, ttl), _) = by_kind.into_iter().max_by_key(|(_, points)| *points)?;
        let (weight, sensors) = (case.policy.act_score, u32::try_from(by_sensor.len()).ok()?);
        let points_milli = u64::from(weight) * 1000;
        let part = ScorePart { kind, measured, threshold, weight, sensors, points_milli };
        Some(Proposal {
            verb: Verb::Block,
            target: Target::of_source(network, ports),
            kinds: vec![kind],
            score: Score { total_milli: points_milli, parts: vec![part] },
            proof: Proof::Handshake,
            witness: by_sensor.iter().max_by_key(|(_, points)| **points).map(|(name, _)| (*name).clone()),
            sensors: by_sensor.into_keys().take(MAX_SENSORS).cloned().collect(),
            sample_flows: case.record.flows.clone(),
            reason: format!("a botnet in one network: {}", self.describe()),
            ttl,
            simulated_because: (!is_enforced).then_some(SimulationCause::Policy),
            trace: case.arrival.trace.clone(),
            batches: Vec::new(),
            first_packet_at: self
                .attackers
                .iter()
                .map(|(_, it, _)| it.at)
                .fold(case.record.first_packet, Ord::min),
            threshold_at: case.record.last_packet,
            service: case.record.attacked,
            behaviour: None,
            served_by: Vec::new(),
        })
    }
}

/// Whether the policy trusts an address of the network, or suppresses evidence of one.
fn has_exempt_address(network: Prefix, policy: &Policy) -> bool {
    let is_trusted =
        policy.trusted.lists().iter().any(|(_, members, _)| policy.ranges.overlaps(members, network));
    let mut suppressed = policy.suppressions.iter().flat_map(|suppression| &suppression.sources);
    is_trusted || suppressed.any(|prefix| prefix.overlaps(&network))
}

impl Judge {
    /// Counts a source for or against its /24. `own` is the proposal about the source that the record has led to.
    pub(super) fn observe_botnet(
        &mut self,
        source: SubjectKey,
        own: Option<&Proposal>,
        case: &RecordContext<'_>,
    ) -> Option<Proposal> {
        let (SubjectKey::Source(address), 1..) = (source, case.policy.botnet_addresses) else { return None };
        let (record, now, network) = (case.record, case.arrival.now, network_of(address)?);
        let key = (case.scope, SubjectKey::Neighbourhood(network));
        let charge =
            self.charge(&source, own, case).filter(|charge| !self.may_be_reader(&source, charge, case));
        let has_worked = record.counters.get(Fact::ExcusedEndpoint) > 0
            || record.shapes.iter().any(|shape| shape.long_sessions > 0)
            || (case.counts.payload_sessions > 0 && self.subjects.contains(&key));
        let is_charged = charge.is_some();
        if !is_charged && !has_worked {
            return None;
        }
        self.evict_if_full(now);
        let state = self.subjects.entry(key);
        state.age(now, self.rulebook.retention);
        state.last = state.last.max(CompactTime::of(case.at));
        state.rare_mut().suspects.entry(address).or_default().add(
            record,
            charge,
            has_worked.then_some(case.at),
        );

        let census = Census::of(state, &self.lifts, case.policy, now);
        let points =
            census.as_ref().map_or(0, |it| it.points(|_| true) * 80_000 / FULL_POINTS / it.threshold);
        let proposal = census.filter(|_| is_charged).and_then(|census| census.propose(network, case));
        let proposal = proposal.filter(|_| self.rulebook.exemption(network, None, case.policy).is_none());
        let block = (Verb::Block, Signature::default(), proposal.as_ref().and_then(|it| it.target.ports()));
        let proposal =
            proposal.filter(|it| !state.is_already_proposed(block, false, |_| !it.is_simulated(), now));
        if let Some(proposal) = &proposal {
            state.remember_proposal(PastProposal::of(proposal, Signature::default(), false, now));
        }
        // Eviction ranks subjects by their points, of which they have 80 at a threshold.
        let points_milli = u32::try_from(points).unwrap_or(u32::MAX);
        state.carried =
            vec![CarriedPoints { at: state.last, points_milli, half_life_seconds: 3600, family: 0 }];
        state.update_weight(&mut self.weight);
        proposal
    }

    /// Explains how near the /24 of a source is to a block, if several of its addresses have attacked.
    pub(super) fn explain_botnet(&self, source: IpAddr, policy: &Policy, now: Timestamp) -> Vec<Explanation> {
        let explain = |scope| {
            let network = network_of(source)?;
            let state = self.subjects.get(&(scope, SubjectKey::Neighbourhood(network)))?;
            let census = Census::of(&state, &self.lifts, policy, now)?;
            (census.attackers.len() > 1)
                .then(|| Explanation::Botnet { network, addresses: census.describe() })
        };
        self.rulebook.scopes().filter_map(explain).collect()
    }

    /// Whether a page of another site may have caused a charge. One page can make many readers in a network look like attackers.
    fn may_be_reader(&self, source: &SubjectKey, charge: &Charge, case: &RecordContext<'_>) -> bool {
        let state = || self.subjects.get(&(case.scope, *source));
        !matches!(charge.ports, Some(Ports::Ssh | Ports::Mail))
            && state().is_some_and(|state| case.at.since(state.rare().page_request_at.begin()) <= WINDOW)
    }

    /// Returns what a record proves against its source, if the policy lets that kind of evidence block.
    fn charge(
        &self,
        source: &SubjectKey,
        own: Option<&Proposal>,
        case: &RecordContext<'_>,
    ) -> Option<Charge> {
        let at = case.at;
        if let Some(own) = own.filter(|own| own.verb == Verb::Block) {
            let (kind, sensor) = (*own.kinds.first()?, own.witness.clone()?);
            let (offence, is_enforced) = (Offence::Blocked, !own.is_simulated());
            let ports = own.target.ports().or(own.service.map(|it| Ports::around(it.port)));
            return Some(Charge {
                offence,
                ports,
                is_scoped: own.target.ports().is_some(),
                at,
                kind,
                sensor,
                is_enforced,
                ttl: own.ttl,
            });
        }
        let (offence, kind) = Offence::of(case.record)?;
        let rule = self.rulebook.rules(case.scope, source).iter().find(|rule| rule.row.kind == kind)?;
        let blocks = rule.mode > Mode::Observe && rule.weight > 0 && rule.verb(true) == Some(Verb::Block);
        let (sensor, is_enforced) = (case.arrival.sensor.to_owned(), rule.mode == Mode::Enforce);
        let port = case.record.attacked.map(|it| it.port).or(case.record.shapes.first().map(|it| it.port));
        let is_scoped = offence == Offence::Attacked;
        let ports = port.map(Ports::around).or(is_scoped.then_some(Ports::Web));
        blocks.then_some(Charge { offence, ports, is_scoped, at, kind, sensor, is_enforced, ttl: rule.ttl })
    }
}
