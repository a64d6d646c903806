//! One sub-window of one subject: its counters, and the distinct values that were seen.
//!
//! Most sub-windows contain a failed attempt or two of a source that never comes again, so everything rare is boxed.
//! A source that continues has two dozen of them, so the fields that most sources need are in the sub-window itself.

use super::{
    busy_ports,
    compact_time::CompactTime,
    counts::{Counts, StandaloneCounts, standalone_counts},
    rule_counts::RuleCounts,
    values::CompactDistinct,
};
use netguard_core::{
    decision::Proof,
    evidence::{Distinct, EvidenceRecord, Fact},
    time::Timestamp,
};
use serde::{Deserialize, Serialize};

/// A set of distinct values.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum ValueSet {
    Ports,
    Hosts,
    TouchedEndpoints,
    SearchedHosts,
    /// Failed hosts on the ports of one bucket, see [`busy_ports`].
    HostsByPort(u8),
    /// Objects of a standalone fact, as far as the evidence was proven.
    Objects(Fact),
}

/// First ephemeral port. Hosts assign the ports from here on to single connections: `ip_local_port_range` of Linux;
/// other systems begin later (RFC 6335 section 6).
pub(super) const FIRST_EPHEMERAL_PORT: u16 = 32_768;
/// Number of rare value sets that most sources do not exceed.
const FEW_SETS: usize = 4;

/// The precision with which a ring stores distinct values.
#[derive(Debug, Clone, Copy)]
pub(super) struct Precision {
    /// Whether failed hosts are also stored by port, which only fast windows need.
    pub(super) by_port: bool,
    /// Maximum number of exact values. A set with more is only estimated, which saves memory where thresholds are
    /// low.
    pub(super) max_exact: usize,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct SubWindow {
    pub(super) first_packet: Timestamp,
    pub(super) last_packet: Timestamp,
    ports: CompactDistinct,
    hosts: CompactDistinct,
    rare: Option<Box<RareData>>,
    counts: CompactCounts,
    pub(super) begin: CompactTime,
    /// A bit for each bucket of ports on which all of `hosts` failed. If the hosts differ between ports, they are
    /// stored by port instead.
    buckets_with_all_hosts: u32,
    /// The ring to which it belongs.
    pub(super) level: u8,
    /// Whether the evidence with touched endpoints was proven. Sensors prove only their own handshakes.
    pub(super) is_proven: bool,
    /// Belongs to [`CompactCounts`], but is stored here because this space is free.
    payload_sessions: u16,
}

/// Data that most sub-windows do not have.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
struct RareData {
    /// Only sets that are not empty.
    values: Vec<(ValueSet, CompactDistinct)>,
    others: Option<Box<Counts>>,
    /// Only facts that were counted, mostly one or two.
    standalone: Vec<(Fact, u32)>,
    rules: Option<Box<RuleCounts>>,
}

impl RareData {
    fn is_empty(&self) -> bool {
        self.values.is_empty() && self.others.is_none() && self.standalone.is_empty() && self.rules.is_none()
    }
}

/// The counters that many sources have, in small numbers that saturate.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
struct CompactCounts {
    failed: u32,
    succeeded: u32,
    short_sessions: u16,
    empty_sessions: u16,
}

impl CompactCounts {
    fn add(&mut self, counts: &Counts) {
        for (own, added) in [(&mut self.failed, counts.failed), (&mut self.succeeded, counts.succeeded)] {
            *own = own.saturating_add(u32::try_from(added).unwrap_or(u32::MAX));
        }
        for (own, added) in [
            (&mut self.short_sessions, counts.short_sessions),
            (&mut self.empty_sessions, counts.empty_sessions),
        ] {
            *own = own.saturating_add(u16::try_from(added).unwrap_or(u16::MAX));
        }
    }

    fn counts(self) -> Counts {
        Counts {
            failed: u64::from(self.failed),
            succeeded: u64::from(self.succeeded),
            short_sessions: u64::from(self.short_sessions),
            empty_sessions: u64::from(self.empty_sessions),
            ..Counts::default()
        }
    }

    /// Returns the counters that have no field here.
    fn others(counts: &Counts) -> Counts {
        Counts {
            failed: 0,
            succeeded: 0,
            short_sessions: 0,
            empty_sessions: 0,
            payload_sessions: 0,
            ..*counts
        }
    }
}

impl SubWindow {
    pub(super) fn new(begin: CompactTime, level: u8, record: &EvidenceRecord) -> Self {
        Self {
            first_packet: record.first_packet,
            last_packet: record.last_packet,
            ports: CompactDistinct::default(),
            hosts: CompactDistinct::default(),
            rare: None,
            counts: CompactCounts::default(),
            begin,
            buckets_with_all_hosts: 0,
            level,
            is_proven: false,
            payload_sessions: 0,
        }
    }

    pub(super) fn add(&mut self, record: &EvidenceRecord, counts: &Counts, precision: Precision) {
        self.first_packet = self.first_packet.min(record.first_packet);
        self.last_packet = self.last_packet.max(record.last_packet);
        self.add_counts(counts);
        let others = CompactCounts::others(counts);
        if !others.is_empty() {
            self.add_others(&others);
        }
        standalone_counts(record).for_each(|(fact, count)| self.add_standalone(fact, count));
        if !record.rules.is_empty() {
            let rules = self.rare.get_or_insert_default().rules.get_or_insert_default();
            record.rules.iter().for_each(|matches| rules.add(matches, precision.max_exact));
        }
        let is_proven = record.proof >= Proof::Handshake;
        // A record can have its proof from something else, such as a refused login.
        let has = |fact| record.counters.get(fact) > 0;
        let is_of_scan = has(Fact::ScanHandshake) || !has(Fact::UnrelatedHandshake);
        self.is_proven |= is_proven && is_of_scan && !record.touched.is_empty();
        let sets = [
            (ValueSet::Ports, &record.failed_ports),
            (ValueSet::Hosts, &record.failed_hosts),
            (ValueSet::TouchedEndpoints, &record.touched),
            (ValueSet::SearchedHosts, &record.looked_for),
        ];
        if precision.by_port && !record.failed_hosts.is_empty() {
            self.add_by_port(busy_ports::buckets(record), &record.failed_hosts, precision);
        }
        for (field, set) in sets {
            self.add_values(field, set, precision);
        }
        // Sensors add user names of logs only with proof, also to records that count nothing.
        let needs_no_proof =
            |fact: Fact| fact == Fact::LoggedUser || fact.is_daily() && fact.needs_no_proof();
        for (fact, objects) in record.objects.iter().filter(|(fact, _)| is_proven || needs_no_proof(*fact)) {
            self.add_values(ValueSet::Objects(*fact), objects, precision);
        }
    }

    /// Adds the failed ports of one of many sources. The source takes the place of the host here. Returns whether any
    /// of the ports is new.
    pub(super) fn add_failures_of_source(
        &mut self,
        record: &EvidenceRecord,
        source: u64,
        precision: Precision,
    ) -> bool {
        self.first_packet = self.first_packet.min(record.first_packet);
        self.last_packet = self.last_packet.max(record.last_packet);
        self.add_counts(&Counts { failed: 1, ..Counts::default() });
        self.hosts.insert(source);
        self.hosts.coarsen(precision.max_exact);
        let known = self.ports.count();
        self.add_values(ValueSet::Ports, &record.failed_ports, precision);
        self.ports.count() != known
    }

    fn add_counts(&mut self, counts: &Counts) {
        self.counts.add(counts);
        let added = u16::try_from(counts.payload_sessions).unwrap_or(u16::MAX);
        self.payload_sessions = self.payload_sessions.saturating_add(added);
    }

    pub(super) fn counts(&self) -> Counts {
        Counts { payload_sessions: u64::from(self.payload_sessions), ..self.counts.counts() }
    }

    fn add_values(&mut self, field: ValueSet, added: &Distinct, precision: Precision) {
        if !added.is_empty() {
            let own = self.values_of(field);
            own.add(added);
            own.coarsen(precision.max_exact);
        }
    }

    /// Adds hosts that failed on the ports of these buckets. Must be called before they are added to all hosts.
    fn add_by_port(&mut self, buckets: u32, added: &Distinct, precision: Precision) {
        if self.keeps_hosts_together(buckets, |hosts| hosts.equals(added)) {
            return;
        }
        for bucket in busy_ports::bucket_numbers(buckets) {
            self.add_values(ValueSet::HostsByPort(bucket), added, precision);
        }
    }

    /// Whether all hosts still failed on the same ports after others are added. `are_same` compares the new hosts
    /// with the known ones. If not, the hosts are stored by port from now on.
    fn keeps_hosts_together(&mut self, buckets: u32, are_same: impl Fn(&CompactDistinct) -> bool) -> bool {
        if self.is_split_by_port() {
            return false;
        }
        if self.hosts.is_empty() || self.buckets_with_all_hosts == buckets || are_same(&self.hosts) {
            self.buckets_with_all_hosts |= buckets;
            return true;
        }
        self.split_by_port();
        false
    }

    fn split_by_port(&mut self) {
        for bucket in busy_ports::bucket_numbers(std::mem::take(&mut self.buckets_with_all_hosts)) {
            *self.values_of(ValueSet::HostsByPort(bucket)) = self.hosts.clone();
        }
    }

    fn is_split_by_port(&self) -> bool {
        self.other_sets().any(|(field, _)| matches!(field, ValueSet::HostsByPort(_)))
    }

    /// Moves the sub-window to a slower ring, which is less precise.
    pub(super) fn move_to_slower_ring(&mut self, begin: CompactTime, level: u8, precision: Precision) {
        (self.begin, self.level) = (begin, level);
        if !precision.by_port {
            self.buckets_with_all_hosts = 0;
            if let Some(rare) = &mut self.rare {
                rare.values.retain(|(field, _)| !matches!(field, ValueSet::HostsByPort(_)));
                rare.values.shrink_to_fit();
            }
            self.rare.take_if(|rare| rare.is_empty());
        }
        if let Some(rules) = self.rare.as_mut().and_then(|rare| rare.rules.as_mut()) {
            rules.coarsen(precision.max_exact);
        }
        let others = self.rare.iter_mut().flat_map(|rare| rare.values.iter_mut().map(|(_, values)| values));
        let sets = [&mut self.ports, &mut self.hosts].into_iter().chain(others);
        sets.for_each(|values| {
            values.coarsen(precision.max_exact);
            values.shrink();
        });
    }

    /// Keeps only the failed ports, the number of failures and successes, and the daily facts about logins. Returns
    /// false if neither a port nor such a fact is left.
    pub(super) fn keep_only_failures(&mut self) -> bool {
        self.ports.retain_below(FIRST_EPHEMERAL_PORT);
        self.counts = CompactCounts { failed: self.counts.failed, ..CompactCounts::default() };
        self.is_proven = false;
        if let Some(rare) = &mut self.rare {
            rare.values.retain(|(set, _)| matches!(set, ValueSet::Objects(fact) if fact.is_daily()));
            rare.standalone.retain(|(fact, _)| fact.is_daily());
            (rare.others, rare.rules) = (None, None);
        }
        self.rare.take_if(|rare| rare.is_empty());
        !self.ports.is_empty() || self.rare.is_some()
    }

    /// Whether no more than one port of one host failed, and no login.
    pub(super) fn is_single_failure(&self) -> bool {
        self.ports.count() <= 1 && self.hosts.count() <= 1 && self.rare.is_none()
    }

    /// Adds another part of the same sub-window.
    pub(super) fn merge(&mut self, part: &Self, precision: Precision) {
        self.first_packet = self.first_packet.min(part.first_packet);
        self.last_packet = self.last_packet.max(part.last_packet);
        self.add_counts(&part.counts());
        if let Some(others) = part.others() {
            self.add_others(others);
        }
        part.standalone().for_each(|(fact, count)| self.add_standalone(fact, count));
        if let Some(rules) = part.rules() {
            self.rare.get_or_insert_default().rules.get_or_insert_default().merge(rules, precision.max_exact);
        }
        self.is_proven |= part.is_proven;
        if precision.by_port && !part.hosts.is_empty() {
            let are_same = |hosts: &CompactDistinct| hosts.equals_exactly(&part.hosts);
            if part.is_split_by_port() || !self.keeps_hosts_together(part.buckets_with_all_hosts, are_same) {
                self.split_by_port();
                for (bucket, hosts) in part.hosts_by_port() {
                    self.merge_values(ValueSet::HostsByPort(bucket), hosts, precision);
                }
            }
        }
        let others = part.other_sets().filter(|(field, _)| !matches!(field, ValueSet::HostsByPort(_)));
        let others = others.map(|(field, values)| (*field, values));
        for (field, added) in
            [(ValueSet::Ports, &part.ports), (ValueSet::Hosts, &part.hosts)].into_iter().chain(others)
        {
            self.merge_values(field, added, precision);
        }
    }

    fn merge_values(&mut self, field: ValueSet, added: &CompactDistinct, precision: Precision) {
        if !added.is_empty() {
            let own = self.values_of(field);
            own.merge(added);
            own.coarsen(precision.max_exact);
        }
    }

    fn values_of(&mut self, field: ValueSet) -> &mut CompactDistinct {
        match field {
            ValueSet::Ports => return &mut self.ports,
            ValueSet::Hosts => return &mut self.hosts,
            _ => {}
        }
        let values = &mut self.rare.get_or_insert_default().values;
        let at = values.iter().position(|(known, _)| *known == field).unwrap_or_else(|| {
            if values.len() < FEW_SETS {
                values.reserve_exact(1);
            }
            values.push((field, CompactDistinct::default()));
            values.len() - 1
        });
        &mut values[at].1
    }

    fn add_others(&mut self, others: &Counts) {
        self.rare.get_or_insert_default().others.get_or_insert_default().add(others);
    }

    fn add_standalone(&mut self, fact: Fact, count: u32) {
        let counts = &mut self.rare.get_or_insert_default().standalone;
        match counts.iter_mut().find(|(known, _)| *known == fact) {
            Some((_, own)) => *own = own.saturating_add(count),
            None => {
                counts.reserve_exact(1);
                counts.push((fact, count));
            }
        }
    }

    fn others(&self) -> Option<&Counts> {
        self.rare.as_ref()?.others.as_deref()
    }

    fn standalone(&self) -> impl Iterator<Item = (Fact, u32)> {
        self.rare.iter().flat_map(|rare| rare.standalone.iter().copied())
    }

    /// Returns the matches of packs' rules.
    pub(super) fn rules(&self) -> Option<&RuleCounts> {
        self.rare.as_ref()?.rules.as_deref()
    }

    /// Adds the counters of this sub-window to a window's.
    pub(super) fn add_counts_to(&self, counts: &mut Counts, standalone: &mut StandaloneCounts) {
        counts.add(&self.counts());
        if let Some(others) = self.others() {
            counts.add(others);
        }
        self.standalone().for_each(|(fact, count)| standalone.add(fact, count));
    }

    pub(super) fn failed(&self) -> u64 {
        u64::from(self.counts.failed)
    }

    /// Returns all sets except ports and hosts.
    fn other_sets(&self) -> impl Iterator<Item = &(ValueSet, CompactDistinct)> {
        self.rare.iter().flat_map(|rare| &rare.values)
    }

    pub(super) fn has_values(&self) -> bool {
        !self.ports.is_empty() || !self.hosts.is_empty() || self.other_sets().next().is_some()
    }

    /// Returns a set; `None` if it is empty.
    pub(super) fn get(&self, field: ValueSet) -> Option<&CompactDistinct> {
        match field {
            ValueSet::Ports => Some(&self.ports).filter(|ports| !ports.is_empty()),
            ValueSet::Hosts => Some(&self.hosts).filter(|hosts| !hosts.is_empty()),
            _ => self.other_sets().find(|(known, _)| *known == field).map(|(_, values)| values),
        }
    }

    /// Returns the failed hosts by bucket of their port.
    pub(super) fn hosts_by_port(&self) -> impl Iterator<Item = (u8, &CompactDistinct)> {
        let on_all_ports =
            busy_ports::bucket_numbers(self.buckets_with_all_hosts).map(|bucket| (bucket, &self.hosts));
        on_all_ports.chain(self.other_sets().filter_map(|(field, values)| match field {
            ValueSet::HostsByPort(bucket) => Some((*bucket, values)),
            _ => None,
        }))
    }

    /// Returns the approximate memory beyond the sub-window itself.
    pub(super) fn weight(&self) -> usize {
        let rare = |rare: &RareData| {
            size_of::<RareData>()
                + rare.values.capacity() * size_of::<(ValueSet, CompactDistinct)>()
                + rare.standalone.capacity() * size_of::<(Fact, u32)>()
        };
        self.ports.weight()
            + self.hosts.weight()
            + self.rare.as_deref().map_or(0, rare)
            + self.other_sets().map(|(_, values)| values.weight()).sum::<usize>()
            + self.others().map_or(0, |_| size_of::<Counts>())
            + self.rules().map_or(0, |rules| size_of::<RuleCounts>() + rules.weight())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::subject::Subject;
    use proptest::prelude::*;
    use std::{
        collections::{BTreeMap, BTreeSet},
        net::{IpAddr, Ipv4Addr},
    };

    const ALL: Precision = Precision { by_port: true, max_exact: usize::MAX };

    #[test]
    fn a_sub_window_takes_at_most_eighty_bytes() {
        assert!(size_of::<SubWindow>() <= 80, "{}", size_of::<SubWindow>());
    }

    fn failures((ports, hosts): &(BTreeSet<u16>, BTreeSet<u8>)) -> EvidenceRecord {
        let subject = Subject::Source(IpAddr::V4(Ipv4Addr::LOCALHOST));
        let mut record = EvidenceRecord::new(subject, Timestamp::default(), Timestamp::default());
        ports.iter().for_each(|port| record.failed_ports.insert_port(*port));
        hosts.iter().for_each(|host| record.failed_hosts.insert_address([10, 0, 0, *host].into()));
        record
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(256))]

        /// Hosts are stored by port only if they differ between ports, whether they are added at once or merged
        /// later.
        #[test]
        fn hosts_by_port_are_those_of_each_record(
            records in proptest::collection::vec(
                (proptest::collection::btree_set(20u16..24, 1..4), proptest::collection::btree_set(0u8..6, 0..6)),
                1..8,
            ),
            parts in 1usize..4,
        ) {
            let mut expected: BTreeMap<u8, BTreeSet<u8>> = BTreeMap::new();
            let mut slots = vec![];
            for chunk in records.chunks(records.len().div_ceil(parts)) {
                let mut slot = SubWindow::new(CompactTime::default(), 1, &failures(&chunk[0]));
                for record in chunk {
                    let evidence = failures(record);
                    for bucket in busy_ports::bucket_numbers(busy_ports::buckets(&evidence)) {
                        expected.entry(bucket).or_default().extend(&record.1);
                    }
                    slot.add(&evidence, &Counts::of(&evidence), ALL);
                }
                slots.push(slot);
            }
            let mut merged = slots.remove(0);
            slots.iter().for_each(|part| merged.merge(part, ALL));
            let found: BTreeMap<u8, u64> =
                merged.hosts_by_port().map(|(bucket, hosts)| (bucket, hosts.count())).collect();
            let expected: BTreeMap<u8, u64> =
                expected.iter().map(|(bucket, hosts)| (*bucket, hosts.len() as u64)).collect();
            prop_assert_eq!(found, expected);
        }
    }
}
