//! Counts facts that other modules detect and that are evidence by themselves.

use super::*;
use crate::{
    baseline::AddressLocation,
    outbound::{Finding, FindingKind},
};
use netguard_core::kind::RuleId;

/// A match of a pack's rule.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RuleMatch {
    pub rule: RuleId,
    /// Whether the traffic that matched belongs to a connection that proves the address of its source.
    pub is_proven: bool,
    /// A digest of the value that a rule about distinct values counts. All sensors must compute it alike.
    pub value: Option<u64>,
}

impl Accumulator {
    /// Counts a fact of [`Fact::STANDALONE`] about the source of a flow. The flow must be proven, unless the fact is
    /// [unproven](Fact::is_unproven).
    pub fn add_fact(&mut self, flow: &FiveTuple, fact: Fact, at: Timestamp) {
        self.add_facts(flow, fact, 1, None, at);
    }

    /// As [`Self::add_fact`], for a fact that counts each distinct object once, see [`Fact::COUNTED_BY_OBJECT`].
    pub fn add_fact_about(&mut self, flow: &FiveTuple, fact: Fact, object: u64, at: Timestamp) {
        self.add_facts(flow, fact, 1, Some(object), at);
    }

    /// Counts a fact about a `client` that a reverse proxy names. `flow` is the proxy's own connection to a service
    /// of this host. `object` is as for [`Self::add_fact_about`].
    pub fn add_client_fact(
        &mut self,
        client: IpAddr,
        flow: &FiveTuple,
        (fact, object): (Fact, Option<u64>),
        at: Timestamp,
    ) {
        self.add_facts(&self.flow_of_client(client, flow), fact, 1, object, at);
    }

    /// Records that a blocked source has completed a handshake.
    pub fn add_answer(&mut self, flow: &FiveTuple, at: Timestamp) {
        self.add_to_record(flow, at, |record| record.add_answer(flow.destination_port, Duration::ZERO));
    }

    /// Returns the flow as if a client had connected itself, not a proxy on this host.
    fn flow_of_client(&self, client: IpAddr, flow: &FiveTuple) -> FiveTuple {
        // The connection may use the loopback address; evidence names an address by which others know the host.
        let destination = self.monitored.external_address().unwrap_or(flow.destination);
        FiveTuple { source: client, destination, ..*flow }
    }

    /// As [`Self::add_rule_match`], for a client that a proxy on this host names.
    pub fn add_client_rule_match(
        &mut self,
        client: IpAddr,
        flow: &FiveTuple,
        found: RuleMatch,
        at: Timestamp,
    ) {
        self.add_rule_match(&self.flow_of_client(client, flow), found, at);
    }

    /// Counts a match of a pack's rule in the traffic of a flow. Without proof, as where only a proxy names the
    /// client, the rule can throttle the source at most.
    pub fn add_rule_match(&mut self, flow: &FiveTuple, found: RuleMatch, at: Timestamp) {
        let is_added = self.add_to_record(flow, at, |record| {
            record.add_rule_match(found.rule.name(), found.is_proven, found.value);
            record.add_attacked(flow.protocol, flow.destination_port);
        });
        if is_added {
            self.make_hot(flow.source);
        }
    }

    pub(super) fn add_facts(
        &mut self,
        flow: &FiveTuple,
        fact: Fact,
        count: u64,
        object: Option<u64>,
        at: Timestamp,
    ) {
        let is_added = self.add_to_record(flow, at, |record| {
            record.counters.add(fact, count);
            if let Some(object) = object {
                record.objects_mut(fact).insert(object);
            }
            // Probes go to every open port.
            if fact != Fact::ServiceProbe {
                record.add_attacked(flow.protocol, flow.destination_port);
            }
            if !fact.is_unproven() {
                record.proof = record.proof.max(Proof::Handshake);
            }
        });
        // These facts come by the thousand and wait for the next flush.
        if is_added && !matches!(fact, Fact::ExchangeFlood | Fact::SlowConnection) {
            self.make_hot(flow.source);
        }
    }

    /// Adds evidence to the record of a flow's source, which is worth sending from then on. Returns false if the
    /// flow can be no evidence.
    pub(super) fn add_to_record(
        &mut self,
        flow: &FiveTuple,
        at: Timestamp,
        add: impl FnOnce(&mut EvidenceRecord),
    ) -> bool {
        if !self.is_evidence(flow) {
            return false;
        }
        let (start, retention) = (self.window_start, self.limits.retention);
        let slot = self.source_slot(flow.source, true, at);
        let Some(source) = self.sources.get_mut(slot) else { return false };
        source.forget_if_old(at, retention);
        let seen =
            Observation { at, since: at, flow: *flow, event: FlowEvent::Handshake, packets: 1, bytes: 0 };
        add(source.record(&seen, start, &mut self.pool));
        source.add_sample(flow);
        source.is_reportable = true;
        true
    }

    /// Whether an address is monitored.
    #[must_use]
    pub fn is_monitored(&self, address: IpAddr) -> bool {
        self.monitored.is_monitored(address)
    }

    /// Whether an address is in the networks about which this sensor may report.
    #[must_use]
    pub fn is_target(&self, address: IpAddr) -> bool {
        self.monitored.is_target(address)
    }

    /// Returns whether an address belongs to this host, its networks or the outside.
    #[must_use]
    pub fn location_of(&self, address: IpAddr) -> AddressLocation {
        self.monitored.location_of(address)
    }

    /// Counts outbound evidence of a monitored host. Returns false, and counts nothing, while other outbound evidence
    /// of the host waits to be sent, because a record names only one peer.
    pub fn add_outbound(&mut self, finding: &Finding) -> bool {
        let fact = match finding.kind {
            FindingKind::Beacon => Fact::BeaconCall,
            FindingKind::DnsTunnel => Fact::TunnelName,
            FindingKind::IcmpTunnel => Fact::TunnelEcho,
            FindingKind::Upload => Fact::Upload,
            FindingKind::HiddenUpload => Fact::HiddenUpload,
            FindingKind::Anomaly => Fact::UnusualWindow,
        };
        let Some(record) = self.record_of_host(finding.host, finding.since, finding.at) else { return true };
        if !record.peer.is_empty() {
            return false;
        }
        record.counters.add(fact, finding.count);
        record.counters.add(Fact::Sign, (fact == Fact::BeaconCall).into());
        netguard_core::escape::beginning(&finding.peer, EvidenceRecord::MAX_PEER)
            .clone_into(&mut record.peer);
        true
    }

    /// Adds a sign to the record of a monitored host.
    pub fn add_sign(&mut self, host: IpAddr, sign: netguard_core::sign::Sign, now: Timestamp) {
        if let Some(record) = self.record_of_host(host, now, now) {
            record.counters.add(Fact::Sign, 1);
            record.add_sign(sign);
        }
    }

    /// Adds a failed attempt of a node itself to its record, if another sensor may have seen it.
    pub fn add_node_failure(&mut self, flow: &FiveTuple, at: Timestamp) {
        if self.monitored.may_be_on_link(flow.destination)
            && let Some(record) = self.record_of_host(flow.source, at, at)
        {
            record.counters.add(Fact::NodeFailure, 1);
            record.objects_mut(Fact::NodeFailure).insert_endpoint(flow.destination, flow.destination_port);
        }
    }

    /// Whether a monitored host sent a first packet.
    #[inline]
    #[must_use]
    pub fn is_from_monitored(&self, first: &crate::flow::FlowStart) -> bool {
        self.monitored.roles(first.source).1
    }

    /// Adds a monitored host's contact with what a feed lists. Returns false if its record has no room.
    pub(crate) fn add_contact(&mut self, host: IpAddr, contact: &str, at: Timestamp) -> bool {
        let record = self.record_of_host(host, at, at);
        let Some(record) = record.filter(|it| it.contacts.len() < EvidenceRecord::MAX_CONTACTS) else {
            return false;
        };
        record.counters.add(Fact::ListedContact, 1);
        record.add_contact(contact.to_owned());
        true
    }

    /// Notes the SSH banner or the JA4 fingerprint of a proven source, if it has other evidence. A banner ends before its
    /// comment.
    pub fn add_client(&mut self, source: IpAddr, client: &[u8]) {
        let source =
            self.sources.find(&address_to_number(source)).and_then(|slot| self.sources.get_mut(slot));
        if let Some(pending) = source.and_then(|source| source.pending.as_mut()) {
            let visible = client.iter().copied().take_while(u8::is_ascii_graphic);
            pending.record.client = visible.take(EvidenceRecord::MAX_CLIENT).map(char::from).collect();
        }
    }

    /// Returns the record about what a monitored host does, which is worth sending from then on.
    fn record_of_host(
        &mut self,
        host: IpAddr,
        since: Timestamp,
        at: Timestamp,
    ) -> Option<&mut EvidenceRecord> {
        let (start, slot) = (self.window_start, self.source_slot(host, true, at));
        let source = self.sources.get_mut(slot)?;
        let flow = FiveTuple {
            source: host,
            destination: host,
            protocol: Protocol(0),
            source_port: 0,
            destination_port: 0,
        };
        let seen = Observation { at, since, flow, event: FlowEvent::Handshake, packets: 1, bytes: 0 };
        source.is_reportable = true;
        Some(source.record(&seen, start, &mut self.pool))
    }
}
