//! Remembers the peers that reasons name.

use netguard_core::evidence::{EvidenceRecord, Fact};
use serde::{Deserialize, Serialize};

/// The last peer for each kind of outbound evidence, and the MAC address that claims an address. Used in the text of
/// reasons.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[allow(clippy::box_collection, reason = "one word instead of three, because most subjects have none")]
pub(super) struct LastPeers(Option<Box<Vec<FactPeer>>>);

type FactPeer = (Fact, Box<str>);

impl LastPeers {
    pub(super) const NONE: Self = Self(None);

    pub(super) fn record(&mut self, record: &EvidenceRecord) {
        let done = |fact: &&Fact| {
            (fact.is_outbound() || **fact == Fact::HostClaim) && record.counters.get(**fact) > 0
        };
        for fact in Fact::STANDALONE.iter().chain(&[Fact::HostClaim]).filter(done) {
            let known = self.0.get_or_insert_default();
            match known.iter_mut().find(|(known, _)| known == fact) {
                Some((_, peer)) if **peer == *record.peer => {}
                Some((_, peer)) => *peer = record.peer.as_str().into(),
                None => known.push((*fact, record.peer.as_str().into())),
            }
        }
    }

    pub(super) fn peer_of(&self, fact: Fact) -> &str {
        self.0
            .iter()
            .flat_map(|known| known.iter())
            .find(|(known, _)| *known == fact)
            .map_or("", |(_, peer)| peer)
    }

    pub(super) fn weight(&self) -> usize {
        self.0.as_ref().map_or(0, |known| {
            size_of::<Vec<FactPeer>>()
                + known.capacity() * size_of::<FactPeer>()
                + known.iter().map(|(_, peer)| peer.len()).sum::<usize>()
        })
    }
}
