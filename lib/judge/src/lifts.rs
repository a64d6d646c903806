//! Starts anew with subjects whose decision was lifted.
//!
//! Invariant: evidence from before a lift never counts again, whenever it arrives. Later evidence counts as that of
//! an unknown subject does.

use super::{Judge, policy_scope::ScopedKey, subject::SubjectKey, subject_table::SHARDS};
use netguard_core::{
    decision::Target,
    evidence::EvidenceRecord,
    net::{Prefix, PrefixLengths},
    time::Timestamp,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
    time::Duration,
};

/// Maximum number of lifts that are remembered. The oldest is forgotten first.
const MAX_LIFTS: usize = 65_536;
/// A lift is remembered for as long as evidence counts, and at least for this time: a new judge knows no policy yet.
pub(super) const MIN_KEPT_FOR: Duration = Duration::from_secs(3600);
/// A sensor reports an attempt as failed when it has waited some seconds for the answer, and a blocked source gets
/// none. For this long after a lift, a record that begins before it may consist of such attempts.
const REPORTED_WITHIN: Duration = Duration::from_secs(10);

/// When decisions were last lifted. A flood stands for its whole service.
#[derive(Debug, Default)]
pub(super) struct Lifts {
    by_target: BTreeMap<Target, Timestamp>,
    by_time: BTreeSet<(Timestamp, Target)>,
    /// The lengths of the sources in `by_target`.
    lengths: PrefixLengths,
}

impl Lifts {
    fn insert(&mut self, target: Target, at: Timestamp) {
        let target =
            target.service().map(Target::Service).or(target.source().map(Target::Source)).unwrap_or(target);
        let before = self.by_target.get(&target).copied();
        if let Some(before) = before {
            self.by_time.remove(&(before, target));
        } else if let Target::Source(source) = target {
            self.lengths.add(&source);
        }
        let at = at.max(before.unwrap_or_default());
        self.by_target.insert(target, at);
        self.by_time.insert((at, target));
    }

    /// Forgets the lifts before `since`, and the oldest ones beyond [`MAX_LIFTS`].
    pub(super) fn age(&mut self, since: Timestamp) {
        while let Some((at, target)) = self.by_time.first().copied() {
            if at >= since && self.by_time.len() <= MAX_LIFTS {
                return;
            }
            self.by_time.pop_first();
            self.by_target.remove(&target);
            if let Target::Source(source) = target {
                self.lengths.remove(&source);
            }
        }
    }

    /// Returns the time of the latest lift that includes the subject.
    pub(super) fn latest(&self, key: &SubjectKey) -> Option<Timestamp> {
        if self.by_target.is_empty() {
            return None;
        }
        let at = |target: Target| self.by_target.get(&target).copied();
        match key.target()? {
            Target::Source(source) => {
                let including = self.lengths.wider_prefixes(source).chain([source]);
                including.filter_map(|prefix: Prefix| at(Target::Source(prefix))).max()
            }
            service => at(service),
        }
    }

    /// Returns whether a record has evidence from before a lift.
    pub(super) fn outdates(&self, key: &SubjectKey, record: &EvidenceRecord) -> bool {
        self.latest(key).is_some_and(|at| {
            let is_late_report = record.first_packet < at && record.end.since(at) < REPORTED_WITHIN;
            record.last_packet < at || (is_late_report && key.address().is_some())
        })
    }
}

impl Judge {
    /// Forgets the evidence about an address that has had another owner since `at`, unless that was done.
    pub(super) fn start_anew(&mut self, address: IpAddr, at: Timestamp) {
        let key = SubjectKey::Source(address);
        if self.lifts.latest(&key) >= Some(at) {
            return;
        }
        self.lifts.insert(Target::Source(Prefix::host(address)), at);
        self.lifts.age(Timestamp::default());
        for scope in self.rulebook.scopes() {
            if let Some(state) = self.subjects.get_mut(&(scope, key)) {
                state.clear();
                state.update_weight(&mut self.weight);
            }
        }
    }

    /// Forgets the evidence and the proposals about targets whose decisions were lifted at these times, and about
    /// all sources within them. Looks at every subject, so lifts should be passed together.
    pub fn lift(&mut self, lifted: &[(Target, Timestamp)]) {
        if lifted.is_empty() {
            return;
        }
        let mut new = Lifts::default();
        for (target, at) in lifted.iter().copied() {
            new.insert(target, at);
            self.lifts.insert(target, at);
        }
        self.lifts.age(Timestamp::default());
        let keys = (0..SHARDS).flat_map(|place| self.subjects.shard(place)).map(|entry| entry.key);
        let cleared: Vec<ScopedKey> = keys.filter(|(_, key)| new.latest(key).is_some()).collect();
        for key in cleared {
            if let Some(state) = self.subjects.get_mut(&key) {
                state.clear();
                state.update_weight(&mut self.weight);
            }
        }
    }
}
