//! Finds the contacts of monitored hosts with what feeds list.
//!
//! Invariants: only what a host begins counts, so that nobody outside can cause a match by sending packets to it; feeds
//! are searched for each connection, never for each packet; a contact is reported once an hour.

mod swarms;

use crate::{
    application::{ApplicationProtocol, Fields, Http, Transaction},
    baseline::AddressLocation,
    evidence::Accumulator,
    lanes::LaneTable,
    outbound::may_be_answer,
    packet::FiveTuple,
};
use netguard_core::{
    escape::{beginning, one_line},
    evidence::EvidenceRecord,
    feed::{Listing, Listings, MIN_CONFIDENCE},
    net::FIRST_USER_PORT,
    net::Protocol,
    time::Timestamp,
};
use std::{
    collections::BTreeSet,
    fmt::Display,
    net::{IpAddr, SocketAddr},
    sync::Arc,
    time::Duration,
};
use swarms::Swarms;

/// The same for the peers of a host in a peer-to-peer network. Lists of control servers have it, lists of scanners do not.
const MIN_SWARM_CONFIDENCE: u8 = 90;
const REPEAT_AFTER: Duration = Duration::from_secs(3600);
/// Number of contacts that are remembered, at about 60 bytes each.
const MAX_REMEMBERED: usize = 4_096;
/// Number of bytes that are shown of a name.
const MAX_SHOWN: usize = 100;
/// Linux gives clients the ports from this one on.
const FIRST_CLIENT_PORT: u16 = 32_768;
/// Servers connect back to this port of their clients (RFC 1413).
const IDENT_PORT: u16 = 113;

/// Searches the feeds for what monitored hosts contact, and adds the matches to their evidence.
#[derive(Debug)]
pub struct ListedContacts {
    listings: Option<Arc<dyn Listings>>,
    /// When a contact may be reported again, by host and a hash of action, feed and entry.
    reported: LaneTable<(IpAddr, u64), Timestamp, 1>,
    /// The UDP ports on which monitored hosts have answered requests.
    served: BTreeSet<u16>,
    swarms: Swarms,
    dropped: u64,
}

impl ListedContacts {
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self {
            listings: None,
            reported: LaneTable::new(seed),
            served: BTreeSet::new(),
            swarms: Swarms::new(seed),
            dropped: 0,
        }
    }

    pub fn set_listings(&mut self, listings: Option<Arc<dyn Listings>>) {
        self.listings = listings;
    }

    /// Returns the number of contacts for which a record had no room. They are reported if they happen again.
    #[must_use]
    pub const fn dropped(&self) -> u64 {
        self.dropped
    }

    /// Evaluates a completed TCP handshake.
    pub fn on_handshake(&mut self, flow: &FiveTuple, at: Timestamp, evidence: &mut Accumulator) {
        if self.listings.is_none() || may_be_answer(flow) || flow.destination_port == IDENT_PORT {
            return;
        }
        self.on_peer("connected to", flow, at, evidence);
        if flow.destination_port >= FIRST_USER_PORT
            && evidence.is_monitored(flow.source)
            && evidence.location_of(flow.destination) == AddressLocation::External
        {
            self.swarms.add(flow, at);
        }
    }

    /// Evaluates an attempt that failed. All do while a feed blocks the peer, whose answers are then dropped.
    pub fn on_failure(&mut self, flow: &FiveTuple, at: Timestamp, evidence: &mut Accumulator) {
        let is_own_attempt = match flow.protocol {
            Protocol::TCP => !may_be_answer(flow) && flow.destination_port != IDENT_PORT,
            protocol => protocol == Protocol::UDP && self.is_udp_client(flow),
        };
        if is_own_attempt {
            self.on_peer("tried to reach", flow, at, evidence);
        }
    }

    fn is_udp_client(&self, flow: &FiveTuple) -> bool {
        let (own, peer) = (flow.source_port, flow.destination_port);
        let is_client =
            [FIRST_USER_PORT, FIRST_CLIENT_PORT].iter().any(|first| peer < *first && own >= *first);
        is_client && !may_be_answer(flow) && !self.served.contains(&own)
    }

    /// Evaluates the first answer to a datagram. In the middle of a conversation, the first datagram that is seen may be
    /// the server's, so the ports have to look like those of a client too.
    pub fn on_udp_answer(&mut self, flow: &FiveTuple, at: Timestamp, evidence: &mut Accumulator) {
        if self.listings.is_none() {
            return;
        }
        let peer = flow.destination_port;
        if peer >= FIRST_USER_PORT && evidence.is_monitored(flow.destination) {
            self.served.insert(peer);
        }
        if self.is_udp_client(flow) {
            self.on_peer("got a UDP answer from", flow, at, evidence);
        }
    }

    fn on_peer(&mut self, action: &str, flow: &FiveTuple, at: Timestamp, evidence: &mut Accumulator) {
        if let Some(listings) = &self.listings
            && evidence.is_monitored(flow.source)
            && let Some(listing) = listings.address(flow.destination, at)
        {
            let is_in_swarm =
                flow.destination_port >= FIRST_USER_PORT && self.swarms.contains(flow.source, at);
            if is_in_swarm && listing.confidence < MIN_SWARM_CONFIDENCE {
                return;
            }
            let peer = SocketAddr::new(flow.destination, flow.destination_port);
            self.report((flow.source, at), (action, &peer), &listing, evidence);
        }
    }

    /// Evaluates a transaction of a connection whose handshake was seen, or a datagram that the source of its flow sent.
    pub fn on_transaction(&mut self, transaction: &Transaction, evidence: &mut Accumulator) {
        let (Some(listings), Some(flow), at) = (&self.listings, &transaction.endpoints, transaction.at)
        else {
            return;
        };
        if !evidence.is_monitored(flow.source) {
            return;
        }
        let name = |action, name| Some((action, name, listings.name(name, at)?));
        let found = match &transaction.fields {
            Fields::Dns(dns) if dns.service == ApplicationProtocol::Dns && !dns.is_response => {
                [dns.question.as_ref().and_then(|it| name("looked up", text(it.name.text.bytes()))), None]
            }
            Fields::Tls(tls) => {
                let listed = tls.ja4.as_ref().and_then(|ja4| listings.ja4(ja4.as_str(), at));
                let client = listed.map(|listing| ("showed", "a TLS fingerprint", listing));
                [name("began TLS with", text(tls.server_name.bytes())), client]
            }
            Fields::Http(http) => {
                // The request itself is not shown, since its query may contain secrets.
                let (host, target) = host_and_target(http);
                let url = listings.url(host, target, at).map(|listing| ("requested a URL of", host, listing));
                [url, name("sent a request to", host.split(':').next().unwrap_or_default())]
            }
            _ => return,
        };
        for (action, object, listing) in found.into_iter().flatten() {
            self.report((flow.source, at), (action, &object), &listing, evidence);
        }
    }

    fn report(
        &mut self,
        (host, at): (IpAddr, Timestamp),
        (action, object): (&str, &dyn Display),
        listing: &Listing,
        evidence: &mut Accumulator,
    ) {
        if listing.confidence < MIN_CONFIDENCE {
            return;
        }
        let key = (host, self.reported.hash(&(action, &listing.feed, &listing.entry)));
        let due = self.reported.renew(key, MAX_REMEMBERED, || at);
        let Some(due) = due.filter(|due| **due <= at) else { return };
        let object = object.to_string();
        let contact =
            format!("{action} {}: {}", beginning(&one_line(&object), MAX_SHOWN), listing.describe(at));
        if evidence.add_contact(host, beginning(&contact, EvidenceRecord::MAX_CONTACT), at) {
            *due = at.saturating_add(REPEAT_AFTER);
        } else {
            self.dropped += 1;
        }
    }
}

/// Returns the end of a name, as far as it is text: other bytes in its first label do not hide its parents.
fn text(name: &[u8]) -> &str {
    name.utf8_chunks().last().filter(|end| end.invalid().is_empty()).map_or("", |end| end.valid())
}

/// Returns the host of a request, and its path with the query. A request to a proxy has both in its target.
fn host_and_target(http: &Http) -> (&str, &str) {
    let target = str::from_utf8(http.target.bytes()).unwrap_or_default();
    match target.strip_prefix("http://") {
        Some(url) => url.find('/').map_or((url, "/"), |path| url.split_at(path)),
        None => (text(http.host.bytes()), target),
    }
}
