//! Finds the account names that bots share: those with which several unknown clients have failed anywhere in the fleet.
//!
//! Invariants: a name that somebody has logged in to is never shared; a client that has logged in since its failure does not
//! count; refusals never displace the names in use.

use crate::{compact_time::CompactTime, standing::Users};
use netguard_core::{
    balance::{Class, CommonName},
    evidence::EvidenceRecord,
    standing::holder,
    subject::Subject,
    time::Timestamp,
};
use std::{borrow::Cow, collections::BTreeMap, net::IpAddr};

/// Number of other clients whose failures make a name shared.
const SHARED_FROM: usize = 3;
/// A failure counts for as long as it is in a failure score.
const FAILED_SECONDS: u32 = 9 * 86_400;
/// A login makes a user for this time.
const KNOWN_SECONDS: u32 = 30 * 86_400;
/// Most refused names, at up to 150 bytes each. At that number, the half with the fewest and oldest failures is forgotten.
const MAX_FAILED: usize = 32_768;
/// Most names in use, at some 20 bytes each. That is a quarter of all digests.
const MAX_KNOWN: usize = 1 << 18;
const SWEEP_SECONDS: u32 = 3_600;

#[derive(Debug, Default)]
pub(crate) struct SharedNames {
    /// The latest clients that failed with each name. The oldest is first.
    failed: BTreeMap<CommonName, Vec<(IpAddr, CompactTime)>>,
    /// When a sensor last reported each name as one in use.
    known: BTreeMap<CommonName, CompactTime>,
    swept_at: CompactTime,
}

impl SharedNames {
    /// Learns the names in a record. Returns the record, with its class changed for each name that is shared.
    pub(crate) fn observe<'a>(
        &mut self,
        record: &'a EvidenceRecord,
        users: &Users,
        now: Timestamp,
    ) -> Cow<'a, EvidenceRecord> {
        let mut priced = Cow::Borrowed(record);
        let Subject::Source(source) = record.subject else { return priced };
        let (source, now) = (holder(source), CompactTime::of(now));
        for (place, entry) in record.entries.iter().enumerate() {
            let Some(name) = CommonName::of_object(entry.object) else { continue };
            match entry.class {
                Class::KnownName => self.add_known(name, now),
                Class::Name | Class::FailedName if self.known.contains_key(&name) || users.has(source) => {}
                Class::Name if self.is_shared(name, source, users) => {
                    priced.to_mut().entries[place].class = Class::SharedName;
                    self.add_failure(name, source, now);
                }
                Class::Name | Class::FailedName => self.add_failure(name, source, now),
                _ => {}
            }
        }
        priced
    }

    fn is_shared(&self, name: CommonName, source: IpAddr, users: &Users) -> bool {
        let clients = self.failed.get(&name).into_iter().flatten();
        clients.filter(|(client, _)| *client != source && !users.has(*client)).count() >= SHARED_FROM
    }

    fn add_known(&mut self, name: CommonName, now: CompactTime) {
        if self.known.len() < MAX_KNOWN || self.known.contains_key(&name) {
            self.known.insert(name, now);
        }
        self.failed.remove(&name);
    }

    fn add_failure(&mut self, name: CommonName, source: IpAddr, now: CompactTime) {
        if self.failed.len() >= MAX_FAILED {
            self.make_room();
        }
        let clients = self.failed.entry(name).or_default();
        clients.retain(|(client, _)| *client != source);
        // One more is kept than it takes, since the source itself may be among them.
        if clients.len() > SHARED_FROM {
            clients.remove(0);
        }
        clients.push((source, now));
    }

    fn make_room(&mut self) {
        let rank = |clients: &[(IpAddr, CompactTime)]| (clients.len(), clients.last().map(|(_, at)| *at));
        let mut ranked: Vec<_> = self.failed.iter().map(|(name, clients)| (rank(clients), *name)).collect();
        let (lower, ..) = ranked.select_nth_unstable(MAX_FAILED / 2);
        for (_, name) in lower {
            self.failed.remove(name);
        }
    }

    /// Forgets the failures of an address.
    pub(crate) fn erase(&mut self, address: IpAddr) {
        self.retain_failures(|client, _| client != holder(address));
    }

    pub(crate) fn age(&mut self, now: Timestamp) {
        let now = CompactTime::of(now);
        if self.swept_at <= now.before(SWEEP_SECONDS) {
            self.swept_at = now;
            self.known.retain(|_, at| *at > now.before(KNOWN_SECONDS));
            self.retain_failures(|_, at| at > now.before(FAILED_SECONDS));
        }
    }

    fn retain_failures(&mut self, keeps: impl Fn(IpAddr, CompactTime) -> bool) {
        self.failed.retain(|_, clients| {
            clients.retain(|(client, at)| keeps(*client, *at));
            !clients.is_empty()
        });
    }
}
