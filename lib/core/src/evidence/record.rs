//! The record in which a sensor reports its evidence, and how records are merged.

mod lists;

use super::{
    Distinct, Fact, FactCounters, LoadShare, LogSummary, PacketPattern, RuleMatches,
    shares::{MAX_STREAMS, add_pattern},
};
use crate::{
    balance::Entry,
    decision::{MAX_SAMPLE_FLOWS, Proof},
    net::{Protocol, ServicePort},
    sign::Sign,
    subject::Subject,
    time::Timestamp,
};
use serde::{Deserialize, Serialize};
use std::net::IpAddr;

/// The sessions of a source with one login service, classified by their shape.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoginShape {
    /// The service's port: 21, 22, 23, 3306 …
    pub port: u16,
    /// Completed connections that ended.
    pub sessions: u64,
    /// Sessions that look like a refused login: payload in both directions, few bytes, short. In an SSH session, each
    /// refused password beyond what a person mistypes counts as one more session, here and above.
    pub short_sessions: u64,
    /// Sessions that look like a successful login: long, or many bytes.
    pub long_sessions: u64,
}

/// The evidence of one sensor about one subject in one window.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct EvidenceRecord {
    pub subject: Subject,
    /// The window, without its end, in the sensor's time; in a replay, in the time of the capture.
    pub start: Timestamp,
    pub end: Timestamp,
    pub counters: FactCounters,
    /// Distinct destination ports of failed attempts (refused, unanswered, half-open, stealth).
    pub failed_ports: Distinct,
    /// Distinct monitored addresses of failed attempts.
    pub failed_hosts: Distinct,
    /// Distinct endpoints (monitored address and port) with an [`Fact::EmptySession`], which were scanned by proven
    /// connections. For a host that stands for its whole link: the link, since every sensor on it sees the same
    /// packets.
    pub touched: Distinct,
    /// Distinct monitored addresses that were searched without a port: by unanswered pings or ARP requests. For the
    /// DHCP service of a link: MAC addresses that request an address.
    pub looked_for: Distinct,
    /// Distinct objects of the facts in [`Fact::COUNTED_BY_OBJECT`], in the order of the facts.
    pub objects: Vec<(Fact, Distinct)>,
    /// For a monitored host with outbound evidence: the peer, as text for people. For a claimed address: the MAC
    /// address that claims it. At most [`Self::MAX_PEER`] bytes.
    pub peer: String,
    /// At most [`Self::MAX_SHAPES`] login services.
    pub shapes: Vec<LoginShape>,
    /// For a service: distinct sources of SYNs.
    pub sources: Distinct,
    pub first_packet: Timestamp,
    pub last_packet: Timestamp,
    /// Community ids of up to [`MAX_SAMPLE_FLOWS`] flows.
    pub flows: Vec<String>,
    /// The strongest proof among the counted facts.
    pub proof: Proof,
    /// For a flooded service: patterns of its last packets, ordered by source port, at most [`Self::MAX_STREAMS`].
    pub streams: Vec<PacketPattern>,
    /// For a host's load: the services with the largest shares, ordered by protocol and port, at most
    /// [`Self::MAX_SHARES`].
    pub shares: Vec<LoadShare>,
    /// For a source: monitored addresses that it sent packets to, with which coordinators check whether the sensor
    /// may report them. Sorted; only the smallest [`Self::MAX_DESTINATIONS`] are kept, so that the order of arrival
    /// does not matter.
    pub destinations: Vec<IpAddr>,
    /// Matches of packs' rules, sorted by name, at most [`Self::MAX_RULES`].
    pub rules: Vec<RuleMatches>,
    /// For an account or a named host: addresses that took part. Sorted and limited like `destinations`.
    pub seen_from: Vec<IpAddr>,
    /// What logs say about the subject, sorted by log and rule, at most [`Self::MAX_LOGS`].
    pub logs: Vec<LogSummary>,
    /// For a source: the service at which its requests were attacks or matched rules. Of several, the highest.
    pub attacked: Option<ServicePort>,
    /// For a monitored host: its contacts with what feeds list, in words. For the client of a decoy: what it did there.
    /// Sorted, at most [`Self::MAX_CONTACTS`].
    #[serde(default)]
    pub contacts: Vec<String>,
    /// For a source: the SSH banner or the JA4 fingerprint of one of its proven connections. Of several, the highest.
    #[serde(default)]
    pub client: String,
    /// For a monitored host: its new signs of a compromise. Sorted, at most [`Self::MAX_SIGNS`].
    #[serde(default)]
    pub signs: Vec<Sign>,
    /// For a source: what changes its balances. Sorted, at most [`Self::MAX_ENTRIES`].
    #[serde(default)]
    pub entries: Vec<Entry>,
}

impl EvidenceRecord {
    /// Number of login services that a record distinguishes. The shapes of further ones are not counted.
    pub const MAX_SHAPES: usize = 8;
    /// Maximum length of a peer's name in bytes. A domain name has at most 253 (RFC 1035 section 2.3.4).
    pub const MAX_PEER: usize = 256;
    /// Number of monitored addresses in a record about a source.
    pub const MAX_DESTINATIONS: usize = 8;
    /// Number of source ports that a record about a flood distinguishes: twice the number that one sensor finds.
    pub const MAX_STREAMS: usize = MAX_STREAMS;
    /// Number of services in a record about a host: enough for several capture workers that each see a part of its
    /// traffic.
    pub const MAX_SHARES: usize = 16;
    /// Number of contacts in a record, and the length of each in bytes.
    pub const MAX_CONTACTS: usize = 8;
    pub const MAX_CONTACT: usize = 512;
    /// Maximum length of `client` in bytes. A fingerprint has 36.
    pub const MAX_CLIENT: usize = 64;
    pub const MAX_SIGNS: usize = 16;

    #[must_use]
    pub fn new(subject: Subject, start: Timestamp, end: Timestamp) -> Self {
        Self {
            subject,
            start,
            end,
            counters: FactCounters::default(),
            failed_ports: Distinct::default(),
            failed_hosts: Distinct::default(),
            touched: Distinct::default(),
            looked_for: Distinct::default(),
            objects: Vec::new(),
            peer: String::new(),
            shapes: Vec::new(),
            sources: Distinct::default(),
            first_packet: start,
            last_packet: start,
            flows: Vec::new(),
            proof: Proof::None,
            streams: Vec::new(),
            shares: Vec::new(),
            destinations: Vec::new(),
            rules: Vec::new(),
            seen_from: Vec::new(),
            logs: Vec::new(),
            attacked: None,
            contacts: Vec::new(),
            client: String::new(),
            signs: Vec::new(),
            entries: Vec::new(),
        }
    }

    /// Resets the record for another subject, and keeps its allocations.
    pub fn reset(&mut self, subject: Subject, start: Timestamp) {
        (self.subject, self.start, self.end) = (subject, start, start);
        (self.first_packet, self.last_packet) = (start, start);
        self.counters = FactCounters::default();
        for distinct in [
            &mut self.failed_ports,
            &mut self.failed_hosts,
            &mut self.touched,
            &mut self.looked_for,
            &mut self.sources,
        ] {
            distinct.clear();
        }
        self.objects.clear();
        self.peer.clear();
        self.shapes.clear();
        self.flows.clear();
        self.proof = Proof::None;
        self.streams.clear();
        self.shares.clear();
        self.destinations.clear();
        self.rules.clear();
        self.seen_from.clear();
        self.logs.clear();
        self.attacked = None;
        self.contacts.clear();
        self.client.clear();
        self.signs.clear();
        self.entries.clear();
    }

    /// Adds the evidence of `other`, which must have the same subject.
    pub fn merge(&mut self, other: &Self) {
        self.start = self.start.min(other.start);
        self.end = self.end.max(other.end);
        self.counters.merge(&other.counters);
        self.failed_ports.merge(&other.failed_ports);
        self.failed_hosts.merge(&other.failed_hosts);
        self.touched.merge(&other.touched);
        self.looked_for.merge(&other.looked_for);
        self.sources.merge(&other.sources);
        for (fact, objects) in &other.objects {
            self.objects_mut(*fact).merge(objects);
        }
        // Any one of them, as long as the choice does not depend on the order.
        if other.peer > self.peer {
            self.peer.clone_from(&other.peer);
        }
        for shape in &other.shapes {
            self.add_shape(*shape);
        }
        self.first_packet = self.first_packet.min(other.first_packet);
        self.last_packet = self.last_packet.max(other.last_packet);
        self.flows.extend(other.flows.iter().cloned());
        // Sorted before it is truncated, so that the result does not depend on the order of merging.
        self.flows.sort();
        self.flows.dedup();
        self.flows.truncate(MAX_SAMPLE_FLOWS);
        self.proof = self.proof.max(other.proof);
        for stream in &other.streams {
            self.add_stream(*stream);
        }
        for share in &other.shares {
            self.add_share(share.clone());
        }
        for destination in &other.destinations {
            self.add_destination(*destination);
        }
        for matches in &other.rules {
            self.add_rule_matches(matches.clone());
        }
        for address in &other.seen_from {
            self.add_seen_from(*address);
        }
        for summary in &other.logs {
            self.add_log(summary.clone());
        }
        self.attacked = self.attacked.max(other.attacked);
        other.contacts.iter().for_each(|contact| self.add_contact(contact.clone()));
        other.signs.iter().for_each(|sign| self.add_sign(sign.clone()));
        other.entries.iter().for_each(|entry| self.add_entry(*entry));
        if other.client > self.client {
            self.client.clone_from(&other.client);
        }
    }

    /// Records a sign. Of too many, the weakest is dropped.
    pub fn add_sign(&mut self, sign: Sign) {
        if let Err(at) = self
            .signs
            .binary_search_by(|known| sign.points().cmp(&known.points()).then_with(|| known.cmp(&sign)))
        {
            self.signs.insert(at, sign);
            self.signs.truncate(Self::MAX_SIGNS);
        }
    }

    /// Records a contact with what a feed lists.
    pub fn add_contact(&mut self, contact: String) {
        if let Err(at) = self.contacts.binary_search(&contact) {
            self.contacts.insert(at, contact);
            self.contacts.truncate(Self::MAX_CONTACTS);
        }
    }

    /// Records a service that the source attacked.
    pub fn add_attacked(&mut self, protocol: Protocol, port: u16) {
        self.attacked = self.attacked.max(ServicePort::new(protocol, port));
    }

    /// Counts a fact once, with its object.
    pub fn count_object(&mut self, fact: Fact, object: u64) {
        self.counters.add(fact, 1);
        self.objects_mut(fact).insert(object);
    }

    /// Stands for the port of an answer that a reverse proxy passed on.
    pub const THROUGH_PROXY: u16 = 0;

    /// Records that a port answered a blocked source, this long before the record's end.
    pub fn add_answer(&mut self, port: u16, age: std::time::Duration) {
        self.objects_mut(Fact::Answered).insert(age.as_secs() << 16 | u64::from(port));
    }

    /// Removes the answers, and returns their ports and times.
    pub fn take_answers(&mut self) -> Vec<(u16, Timestamp)> {
        let end = self.end;
        let answers = self
            .objects
            .extract_if(.., |(fact, _)| *fact == Fact::Answered)
            .flat_map(|(_, it)| it.exact_values());
        let read = |it: u64| {
            Some((
                u16::try_from(it & 0xffff).ok()?,
                end.saturating_sub(std::time::Duration::from_secs(it >> 16)),
            ))
        };
        answers.filter_map(read).collect()
    }

    /// Returns the distinct objects of a fact.
    pub fn objects_mut(&mut self, fact: Fact) -> &mut Distinct {
        objects_of(&mut self.objects, fact)
    }

    /// Records a monitored address that the source sent packets to.
    pub fn add_destination(&mut self, destination: IpAddr) {
        add_address(&mut self.destinations, destination);
    }

    /// Records an address that took part in what an account or a named host did.
    pub fn add_seen_from(&mut self, address: IpAddr) {
        add_address(&mut self.seen_from, address);
    }

    pub fn add_stream(&mut self, stream: PacketPattern) {
        add_pattern(&mut self.streams, stream);
    }

    pub fn add_share(&mut self, share: LoadShare) {
        let end = |share: &LoadShare| (share.protocol, share.port);
        match self.shares.binary_search_by_key(&end(&share), end) {
            Ok(at) => {
                if let Some(own) = self.shares.get_mut(at) {
                    own.merge(&share);
                }
            }
            Err(at) => {
                self.shares.insert(at, share);
                self.shares.truncate(Self::MAX_SHARES);
            }
        }
    }

    pub fn add_shape(&mut self, shape: LoginShape) {
        match self.shapes.binary_search_by_key(&shape.port, |s| s.port) {
            Ok(at) => {
                if let Some(own) = self.shapes.get_mut(at) {
                    own.sessions = own.sessions.saturating_add(shape.sessions);
                    own.short_sessions = own.short_sessions.saturating_add(shape.short_sessions);
                    own.long_sessions = own.long_sessions.saturating_add(shape.long_sessions);
                }
            }
            Err(at) => {
                self.shapes.insert(at, shape);
                self.shapes.truncate(Self::MAX_SHAPES);
            }
        }
    }
}

/// Adds an address to a sorted list that keeps only the smallest [`EvidenceRecord::MAX_DESTINATIONS`].
fn add_address(addresses: &mut Vec<IpAddr>, address: IpAddr) {
    if let Err(at) = addresses.binary_search(&address)
        && at < EvidenceRecord::MAX_DESTINATIONS
    {
        addresses.insert(at, address);
        addresses.truncate(EvidenceRecord::MAX_DESTINATIONS);
    }
}

/// Returns the objects of a fact, and creates them if needed. The list has at most one entry for each fact with
/// objects.
fn objects_of(objects: &mut Vec<(Fact, Distinct)>, fact: Fact) -> &mut Distinct {
    let at = match objects.binary_search_by_key(&fact, |(known, _)| *known) {
        Ok(at) => at,
        Err(at) => {
            objects.insert(at, (fact, Distinct::default()));
            at
        }
    };
    &mut objects[at].1
}
