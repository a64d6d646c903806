//! Remembers what a source did at decoys and with honeytokens.
//!
//! A touch is recognised by its batch and not by its reporter, since a decoy may have the name of its host's sensor.

use super::{Arrival, compact_time::CompactTime};
use netguard_core::{
    decision::Proof,
    evidence::{EvidenceRecord, Fact},
    time::Timestamp,
};
use serde::{Deserialize, Serialize};

/// Number of touches that are kept for each fact, the newest ones.
pub(super) const MAX_TOUCHES: usize = 16;

/// The acts or the uses of honeytokens in one record, or the last contact with one decoy.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Touch {
    pub(super) fact: Fact,
    pub(super) at: Timestamp,
    pub(super) count: u64,
    pub(super) proof: Proof,
    pub(super) agent: Box<str>,
    /// What the source did, in the words of the decoy.
    pub(super) words: Box<str>,
    /// The epoch and the sequence number.
    batch: (u64, u64),
    /// For a contact: the decoy.
    decoy: Option<u64>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct Touches {
    /// The oldest first.
    pub(super) all: Vec<Touch>,
    /// Whether the source is in the fleet's own networks, and when people were last alerted to it.
    pub(super) is_inside: bool,
    pub(super) alerted: CompactTime,
}

impl Touches {
    /// Adds the touches in a record, and returns the facts of the new ones.
    pub(super) fn add(&mut self, arrival: &Arrival<'_>, record: &EvidenceRecord, at: Timestamp) -> Vec<Fact> {
        let mut found = vec![(Fact::Honeytoken, None)];
        let mut words = "used a honeytoken".to_owned();
        if record.proof == Proof::Decoy {
            self.is_inside = record.counters.get(Fact::OwnNetwork) > 0;
            let decoys = record.objects.iter().filter(|(fact, _)| *fact == Fact::DecoyContact);
            let decoys = decoys.flat_map(|(_, decoys)| decoys.exact_values()).take(MAX_TOUCHES);
            found.extend(decoys.map(|decoy| (Fact::DecoyContact, Some(decoy))));
            found.push((Fact::DecoyAct, None));
            words = record.contacts.join("; ");
        }
        let words = netguard_core::escape::beginning(&words, EvidenceRecord::MAX_CONTACT);
        let (batch, proof) = ((arrival.epoch, arrival.sequence), record.proof);
        found.retain(|&(fact, decoy)| {
            let count = record.counters.get(fact).min(if decoy.is_some() { 1 } else { u64::MAX });
            count > 0
                && self.insert(Touch {
                    fact,
                    at,
                    count,
                    proof,
                    agent: arrival.sensor.into(),
                    words: words.into(),
                    batch,
                    decoy,
                })
        });
        found.into_iter().map(|(fact, _)| fact).collect()
    }

    /// Returns whether the touch is new.
    fn insert(&mut self, new: Touch) -> bool {
        let is_same = |known: &Touch| {
            (known.fact, known.decoy) == (new.fact, new.decoy)
                && (new.decoy.is_some() || known.batch == new.batch)
        };
        if self.all.iter().any(|known| is_same(known) && (known.batch == new.batch || known.at > new.at)) {
            return false;
        }
        self.all.retain(|known| !is_same(known));
        let fact = new.fact;
        self.all.reserve_exact(1);
        self.all.insert(self.all.partition_point(|known| known.at <= new.at), new);
        let mut newest = self.all.iter().enumerate().rev().filter(|(_, known)| known.fact == fact);
        if let Some((excess, _)) = newest.nth(MAX_TOUCHES) {
            self.all.remove(excess);
        }
        true
    }

    /// Forgets the touches before a time. Returns true if none is left.
    pub(super) fn age(&mut self, since: Timestamp) -> bool {
        self.all.retain(|touch| touch.at >= since);
        self.all.is_empty()
    }

    /// Returns the approximate memory in bytes.
    pub(super) fn weight(&self) -> usize {
        let texts: usize = self.all.iter().map(|touch| touch.agent.len() + touch.words.len()).sum();
        size_of::<Self>() + self.all.capacity() * size_of::<Touch>() + texts
    }
}
