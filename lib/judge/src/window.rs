//! Adds up what a subject did within a window of time.

use super::{
    compact_time::CompactTime,
    counts::{Counts, StandaloneCounts},
    reporters::{EvidenceFilter, ReporterSummary, ReporterView},
    sub_window::{FIRST_EPHEMERAL_PORT, SubWindow, ValueSet},
    values::CompactDistinct,
};
use netguard_core::{evidence::Fact, rules::RuleKey, time::Timestamp};
use std::cell::Cell;

/// All evidence within one window.
#[derive(Debug)]
pub(super) struct SubjectWindow<'a> {
    /// Beginning of the oldest sub-window that belongs to the window.
    since: CompactTime,
    /// Whether failed hosts are stored by port.
    by_port: bool,
    pub(super) counts: Counts,
    pub(super) first_packet: Timestamp,
    pub(super) last_packet: Timestamp,
    standalone: StandaloneCounts,
    /// All sub-windows, including older ones.
    slots: &'a [SubWindow],
    pub(super) sub_windows: usize,
    has_values: bool,
    /// Results that were already computed.
    ports: Cell<Option<u64>>,
    hosts: Cell<Option<u64>>,
    touched: Cell<Option<u64>>,
    looked_for: Cell<Option<u64>>,
    busiest: Cell<Option<FailureCounts>>,
    /// As above, for each [`EvidenceFilter`].
    reporters: [Cell<Option<ReporterSummary>>; 3],
}

/// Failed ports and hosts, and the number of failures.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct FailureCounts {
    pub(super) ports: u64,
    pub(super) hosts: u64,
    pub(super) failed: u64,
}

impl<'a> SubjectWindow<'a> {
    /// Adds up the sub-windows that began at `since` or later.
    pub(super) fn new(slots: &'a [SubWindow], since: CompactTime, by_port: bool) -> Self {
        let mut found = Self {
            since,
            by_port,
            counts: Counts::default(),
            first_packet: Timestamp::MAX_SANE,
            last_packet: Timestamp::default(),
            standalone: StandaloneCounts::default(),
            slots,
            sub_windows: 0,
            has_values: false,
            ports: Cell::default(),
            hosts: Cell::default(),
            touched: Cell::default(),
            looked_for: Cell::default(),
            busiest: Cell::default(),
            reporters: Default::default(),
        };
        for slot in slots.iter().filter(|slot| slot.begin >= since) {
            slot.add_counts_to(&mut found.counts, &mut found.standalone);
            found.first_packet = found.first_packet.min(slot.first_packet);
            found.last_packet = found.last_packet.max(slot.last_packet);
            found.has_values |= slot.has_values();
            found.sub_windows += 1;
        }
        found
    }

    pub(super) fn slots(&self) -> impl Iterator<Item = &'a SubWindow> {
        let since = self.since;
        self.slots.iter().filter(move |slot| slot.begin >= since)
    }

    pub(super) fn copy_results_of(&mut self, other: &Self) {
        self.ports = other.ports.clone();
        self.hosts = other.hosts.clone();
        self.touched = other.touched.clone();
        self.looked_for = other.looked_for.clone();
        self.busiest = other.busiest.clone();
    }

    /// Returns the number of distinct values in all sub-windows together.
    pub(super) fn distinct(&self, field: ValueSet) -> u64 {
        let count = || CompactDistinct::count_union(self.slots().filter_map(|slot| slot.get(field)));
        let known = match field {
            ValueSet::Ports => &self.ports,
            ValueSet::Hosts => &self.hosts,
            ValueSet::TouchedEndpoints => &self.touched,
            ValueSet::SearchedHosts => &self.looked_for,
            ValueSet::HostsByPort(_) | ValueSet::Objects(_) => return count(),
        };
        known.get().unwrap_or_else(|| {
            let count = count();
            known.set(Some(count));
            count
        })
    }

    /// Returns the values of the sub-windows that have few enough to store them, each once or several times.
    pub(super) fn exact(&self, field: ValueSet) -> impl Iterator<Item = u64> {
        self.slots().filter_map(move |slot| slot.get(field)?.exact()).flatten()
    }

    /// Returns the port of the failures, if all have the same one.
    pub(super) fn only_failed_port(&self) -> Option<u16> {
        let port = self.slots().find_map(|slot| slot.get(ValueSet::Ports)?.exact()?.next())?;
        u16::try_from(port).ok().filter(|_| self.distinct(ValueSet::Ports) == 1)
    }

    /// Whether a set has any value.
    pub(super) fn has(&self, field: ValueSet) -> bool {
        self.slots().any(|slot| slot.get(field).is_some())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.counts.is_empty() && !self.has_values && self.standalone == StandaloneCounts::default()
    }

    /// Returns the count of a fact of [`Fact::STANDALONE`], or the number of its distinct objects.
    pub(super) fn standalone(&self, fact: Fact) -> u64 {
        if Fact::COUNTED_BY_OBJECT.contains(&fact) {
            return self.distinct(ValueSet::Objects(fact));
        }
        self.count_of(fact)
    }

    /// Returns the count of a fact, regardless of its objects.
    pub(super) fn count_of(&self, fact: Fact) -> u64 {
        self.standalone.get(fact)
    }

    /// Returns the rules of packs that matched in any sub-window, each once or several times.
    pub(super) fn matched_rules(&self) -> impl Iterator<Item = RuleKey> {
        self.slots().filter_map(SubWindow::rules).flat_map(|rules| rules.rules())
    }

    /// Returns the number of matches of a pack's rule, all or only those with proof.
    pub(super) fn rule_matches(&self, rule: RuleKey, only_proven: bool) -> u64 {
        self.slots().filter_map(SubWindow::rules).map(|rules| rules.matches(rule, only_proven)).sum()
    }

    /// Returns the number of distinct values with which a pack's rule matched, all or only those with proof.
    pub(super) fn rule_values(&self, rule: RuleKey, only_proven: bool) -> u64 {
        let rules = self.slots().filter_map(SubWindow::rules);
        CompactDistinct::count_union(rules.flat_map(|rules| rules.values(rule, only_proven)))
    }

    /// Returns the sensors that reported evidence within the window.
    pub(super) fn reporters(&self, view: &ReporterView<'_>, filter: EvidenceFilter) -> ReporterSummary {
        let Some(known) = self.reporters.get(filter as usize) else { return ReporterSummary::NONE };
        known.get().unwrap_or_else(|| {
            let reporters = view.since(filter, self.since);
            known.set(Some(reporters));
            reporters
        })
    }

    /// Returns the sensors that may have reported the failures within the window. The times of silent ones are rounded.
    pub(super) fn failure_reporters(&self, view: &ReporterView<'_>) -> ReporterSummary {
        view.since(EvidenceFilter::Failures, self.since.floor(super::silent_sensors::WIDTH))
    }

    pub(super) fn failures(&self) -> FailureCounts {
        FailureCounts {
            ports: self.distinct(ValueSet::Ports),
            hosts: self.distinct(ValueSet::Hosts),
            failed: self.counts.failed,
        }
    }

    /// As [`Self::failures`], without ephemeral ports.
    pub(super) fn service_failures(&self) -> FailureCounts {
        let mut failures = FailureCounts { failed: self.counts.failed, ..FailureCounts::default() };
        let mut ports = Vec::new();
        let hosts = self.slots().filter_map(|slot| {
            let mut ports_of_slot = slot.get(ValueSet::Ports)?.clone();
            ports_of_slot.retain_below(FIRST_EPHEMERAL_PORT);
            let has_service_ports = !ports_of_slot.is_empty();
            ports.push(ports_of_slot);
            slot.get(ValueSet::Hosts).filter(|_| has_service_ports)
        });
        failures.hosts = CompactDistinct::count_union(hosts);
        failures.ports = CompactDistinct::count_union(ports.iter());
        failures
    }

    /// Returns the number of hosts that failed on one port, if that port stands out.
    pub(super) fn hosts_of_busiest_port(&self) -> u64 {
        let slots = self.slots().filter(|_| self.by_port);
        super::busy_ports::hosts_beyond_average(slots.flat_map(SubWindow::hosts_by_port))
    }

    /// Returns the number of failures up to the last proven handshakes. Handshakes prove nothing that came after them.
    pub(super) fn proven_failures(&self) -> u64 {
        let last = self.slots().filter(|slot| slot.is_proven).map(|slot| slot.begin).max();
        self.slots().filter(|slot| Some(slot.begin) <= last).map(|slot| slot.counts().failed).sum()
    }

    /// Returns the failures of the sub-window with the most; of several the youngest.
    pub(super) fn busiest(&self) -> Option<FailureCounts> {
        if self.busiest.get().is_some() {
            return self.busiest.get();
        }
        let slot = self
            .slots()
            .filter(|slot| slot.has_values())
            .max_by_key(|slot| (slot.failed(), slot.begin, slot.level))?;
        let count = |field| slot.get(field).map_or(0, CompactDistinct::count);
        let failures = FailureCounts {
            ports: count(ValueSet::Ports),
            hosts: count(ValueSet::Hosts),
            failed: slot.failed(),
        };
        self.busiest.set(Some(failures));
        self.busiest.get()
    }
}
