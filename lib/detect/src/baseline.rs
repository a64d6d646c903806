//! Learns the usual behaviour of monitored hosts from their flows, and reports large deviations.
//!
//! Traffic volumes vary by factors rather than by amounts (they are log-normal: Alasmar, Parisis, Clegg and
//! Zakhleniuk, INFOCOM 2019), so all values are stored on a logarithmic scale, in doublings. Means and
//! deviations are exponentially weighted and compared with a season, as in Brutlag's "Aberrant behavior
//! detection in time series for network monitoring" (LISA 2000). An outlier changes them by a limited step
//! (Gelper, Fried and Croux, "Robust forecasting with exponential and Holt-Winters smoothing", 2010).
//!
//! * Nothing is reported about a host that was observed for less than a week.
//! * What happens every week at the same hour is usual.
//! * A single event never becomes usual. A gradual increase becomes usual without a report only if it takes
//!   at least four days to double.
//! * Periods without observation teach nothing, and a step of the clock costs at most one window.
//! * Every table is bounded.
//!
//! A host is identified by its address. One that changes its address, as temporary IPv6 addresses do every
//! day (RFC 8981), starts again. Data that is sent out through a proxy on a private address does not count as
//! leaving the network.

mod level;
mod outgoing;
mod persistence;
mod receivers;
mod season;
mod series;
mod usual;

pub use persistence::BaselineError;

use crate::{conversations::LongFlows, flow::FlowSummary, lanes::LaneTable, outbound::Finding};
use netguard_core::{net::Protocol, time::Timestamp};
use outgoing::{Channel, OutgoingVolume};
use receivers::Receivers;
use series::{FlowContribution, HostRole, Series, SeriesKey};
use std::{net::IpAddr, time::Duration};

/// Length of an observation window: the step of MRTG and RRDtool, for which Brutlag chose his parameters.
pub const WINDOW: Duration = Duration::from_secs(300);
const HOUR: u32 = 12;
const DAY: u32 = 24 * HOUR;
/// Number of windows to observe before anything is reported. A week is the shortest time that includes daily
/// events, workdays and weekends.
const WEEK: u32 = 7 * DAY;

/// Lanes of entries known for less than a day, and for longer. A flood of new entries displaces none that has
/// learned something.
const NEW_LANE: usize = 0;
const KNOWN_LANE: usize = 1;

/// Maximum number of findings that wait to be taken: one window in which every host deviates.
const MAX_PENDING_FINDINGS: usize = 1_024;
/// Maximum number of long flows that are remembered, so that only their increase is counted. About 80 bytes
/// each.
const MAX_LONG_FLOWS: usize = 1_024;

/// Sizes of the tables. Memory is allocated as entries are added.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BaselineLimits {
    /// Number of series, at [`Self::SERIES_BYTES`] each. A host has one for each service that it offers, and
    /// one as a client.
    pub max_series: usize,
    /// Number of pairs of a monitored host and a channel through which data leaves, at [`Self::OUTGOING_BYTES`]
    /// each.
    pub max_outgoing: usize,
    /// Number of pairs of a monitored host and an external receiver of its data, at [`Self::RECEIVER_BYTES`] each.
    pub max_receivers: usize,
}

impl BaselineLimits {
    pub const SERIES_BYTES: usize = LaneTable::<SeriesKey, Series, 2>::ENTRY_BYTES;
    pub const OUTGOING_BYTES: usize = LaneTable::<(IpAddr, Channel), OutgoingVolume, 2>::ENTRY_BYTES;
    pub const RECEIVER_BYTES: usize = receivers::ENTRY_BYTES;
}

impl Default for BaselineLimits {
    /// Returns limits for about 3 MB: a few hundred addresses with some services each.
    fn default() -> Self {
        Self { max_series: 2_048, max_outgoing: 1_024, max_receivers: 4_096 }
    }
}

/// The position of an address relative to the monitored networks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AddressLocation {
    /// A monitored host whose behaviour is learned.
    OwnHost,
    /// On a monitored or a private network: data sent there does not leave.
    Internal,
    External,
}

/// Counters of lost data since the start.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct BaselineCounts {
    /// Evicted series, hosts and receivers that had learned something.
    pub evicted: u64,
    /// Findings dropped because too many waited to be taken.
    pub dropped_findings: u64,
}

impl BaselineCounts {
    #[must_use]
    pub fn named(&self) -> [(&'static str, u64, bool); 2] {
        [("baseline.evicted", self.evicted, true), ("baseline.untold", self.dropped_findings, true)]
    }
}

/// The usual behaviour of all monitored hosts; see the module documentation.
#[derive(Debug)]
pub struct Baselines {
    limits: BaselineLimits,
    series: LaneTable<SeriesKey, Series, 2>,
    outgoing: LaneTable<(IpAddr, Channel), OutgoingVolume, 2>,
    receivers: Receivers,
    long_flows: LongFlows,
    /// Number of windows observed so far. Ages are measured in these, independently of the clock.
    current_window: u32,
    window_start: Option<Timestamp>,
    /// Whether anything was counted in the current window.
    has_traffic: bool,
    findings: Vec<Finding>,
    counts: BaselineCounts,
}

impl Baselines {
    /// Creates an empty baseline. The seed keys the hashes, because attackers choose the addresses.
    #[must_use]
    pub fn new(limits: BaselineLimits, seed: u64) -> Self {
        Self {
            limits,
            series: LaneTable::new(seed),
            outgoing: LaneTable::new(seed),
            receivers: Receivers::new(limits.max_receivers, seed),
            long_flows: LongFlows::new(MAX_LONG_FLOWS),
            current_window: 0,
            window_start: None,
            has_traffic: false,
            findings: Vec::new(),
            counts: BaselineCounts::default(),
        }
    }

    /// Counts a flow that ended, or what a long one has added since its last report.
    pub fn add(&mut self, flow: &FlowSummary, location_of: impl Fn(IpAddr) -> AddressLocation) {
        let (source, destination) = (flow.flow.source, flow.flow.destination);
        if source == destination || destination.is_multicast() {
            return;
        }
        let (client, server) = (location_of(source), location_of(destination));
        if client != AddressLocation::OwnHost && server != AddressLocation::OwnHost {
            return;
        }
        self.has_traffic = true;
        let Some(totals) = self.long_flows.new_totals(flow) else { return };
        let is_answered = match flow.flow.protocol {
            Protocol::TCP => flow.picked_up || flow.is_proven(),
            _ => flow.to_client.packets > 0,
        };
        let port = flow.flow.destination_port;
        let contribution = FlowContribution {
            bytes_out: totals.bytes_to_server,
            bytes_in: totals.bytes_to_client,
            packets: totals.packets_to_server.saturating_add(totals.packets_to_client),
            flows: totals.flows,
            failed: if is_answered { 0 } else { totals.flows },
            peer: self.series.hash(&destination),
            port: self.series.hash(&port),
        };
        if client == AddressLocation::OwnHost {
            self.add_to_series(SeriesKey { host: source, side: HostRole::Client }, &contribution, true);
            let way = Channel::of(&flow.flow);
            if way.leaves_own_networks(server) {
                self.add_outgoing(
                    (source, way),
                    destination,
                    totals.bytes_to_server,
                    totals.packets_to_server,
                );
            }
        }
        if server == AddressLocation::OwnHost {
            let contribution = FlowContribution {
                bytes_out: contribution.bytes_in,
                bytes_in: contribution.bytes_out,
                peer: self.series.hash(&source),
                ..contribution
            };
            let side = HostRole::server(flow.flow.protocol, port);
            // An unanswered attempt creates no series, or a port scan would create one for every port.
            self.add_to_series(SeriesKey { host: destination, side }, &contribution, is_answered);
            if client == AddressLocation::External {
                let way = (destination, Channel::Open);
                self.add_outgoing(way, source, totals.bytes_to_client, totals.packets_to_client);
            }
        }
    }

    fn add_to_series(&mut self, key: SeriesKey, contribution: &FlowContribution, may_create: bool) {
        let slot = match self.series.find(&key) {
            Some(slot) => slot,
            None if !may_create => return,
            None => {
                let evicted = evict_if_full(&mut self.series, self.limits.max_series);
                self.counts.evicted += u64::from(evicted);
                self.series.insert(key, Series::new(self.current_window), NEW_LANE)
            }
        };
        let Some(series) = self.series.get_mut(slot) else { return };
        series.add(contribution);
        let lane = lane_of(series.age(self.current_window));
        self.series.move_to(slot, lane);
    }

    /// Counts data that a host sent to an external receiver.
    fn add_outgoing(&mut self, channel: (IpAddr, Channel), to: IpAddr, bytes: u64, packets: u64) {
        if bytes == 0 {
            return;
        }
        let mut received = bytes;
        if channel.1 == Channel::Open {
            let evicted;
            (received, evicted) = self.receivers.add(channel.0, to, bytes, self.current_window);
            self.counts.evicted += u64::from(evicted);
        }
        let slot = match self.outgoing.find(&channel) {
            Some(slot) => slot,
            None => {
                let evicted = evict_if_full(&mut self.outgoing, self.limits.max_outgoing);
                self.counts.evicted += u64::from(evicted);
                self.outgoing.insert(channel, OutgoingVolume::new(self.current_window), NEW_LANE)
            }
        };
        let Some(outgoing) = self.outgoing.get_mut(slot) else { return };
        outgoing.add(to, bytes, packets, received);
        let lane = lane_of(outgoing.age(self.current_window));
        self.outgoing.move_to(slot, lane);
    }

    /// Advances the clock. A window that has ended is compared with the usual values, and then learned.
    pub fn advance(&mut self, now: Timestamp) {
        let since = *self.window_start.get_or_insert(now);
        if since > now.saturating_add(WINDOW) {
            // The clock was set back: restart the window, and keep what was counted in it.
            self.window_start = Some(now);
            return;
        }
        let passed = now.since(since).as_secs() / WINDOW.as_secs();
        if passed == 0 {
            return;
        }
        self.close_window(since, now);
        self.has_traffic = false;
        // After a long silence the host was asleep or the clock was set forward. Nothing was observed in that
        // time.
        let window_count = u32::try_from(passed).unwrap_or(u32::MAX).min(HOUR);
        self.current_window = self.current_window.saturating_add(window_count);
        self.window_start = Some(now);
    }

    /// Returns the end of the current window if anything was counted in it. The caller has to advance the
    /// clock then, because a host may fall silent after an exfiltration.
    #[must_use]
    pub fn window_end(&self) -> Option<Timestamp> {
        self.has_traffic.then(|| self.window_start.unwrap_or_default().saturating_add(WINDOW))
    }

    fn close_window(&mut self, since: Timestamp, now: Timestamp) {
        let mut found = Vec::new();
        self.close_series(since, now, &mut found);
        self.close_outgoing(since, now, &mut found);
        let capacity = MAX_PENDING_FINDINGS.saturating_sub(self.findings.len());
        self.counts.dropped_findings += found.len().saturating_sub(capacity) as u64;
        self.findings.extend(found.into_iter().take(capacity));
    }

    fn close_series(&mut self, since: Timestamp, now: Timestamp, found: &mut Vec<Finding>) {
        let mut unusual = Vec::new();
        for lane in [NEW_LANE, KNOWN_LANE] {
            let mut next = self.series.oldest(lane);
            while let Some(slot) = next {
                next = self.series.next_in_lane(slot);
                let Some(key) = self.series.key(slot).copied() else { continue };
                let Some(series) = self.series.get_mut(slot) else { continue };
                if let Some(anomaly) = series.close(since, self.current_window) {
                    unusual.push((key, anomaly));
                }
            }
        }
        // Report each host once per window, with its largest deviation.
        unusual.sort_by_key(|(key, anomaly)| (key.host, std::cmp::Reverse(anomaly.measures), *key));
        unusual.dedup_by_key(|(key, _)| key.host);
        found.extend(unusual.into_iter().map(|(key, anomaly)| anomaly.finding(&key, now)));
    }

    fn close_outgoing(&mut self, since: Timestamp, now: Timestamp, found: &mut Vec<Finding>) {
        for lane in [NEW_LANE, KNOWN_LANE] {
            let mut next = self.outgoing.oldest(lane);
            while let Some(slot) = next {
                next = self.outgoing.next_in_lane(slot);
                let Some((host, way)) = self.outgoing.key(slot).copied() else { continue };
                let Some(outgoing) = self.outgoing.get_mut(slot) else { continue };
                let receivers = &self.receivers;
                found.extend(outgoing.close((host, way), (since, now), self.current_window, receivers));
            }
        }
    }

    /// Returns the findings since the last call.
    pub fn take_findings(&mut self) -> Vec<Finding> {
        std::mem::take(&mut self.findings)
    }

    #[must_use]
    pub fn counts(&self) -> BaselineCounts {
        self.counts
    }
}

/// Returns what remains of a byte count after this number of windows. Each window removes a twelfth, so the
/// count covers about an hour.
fn decay(bytes: u64, windows: u32) -> u64 {
    // After five hours, less than a hundredth remains.
    (0..windows.min(5 * HOUR)).fold(bytes, |bytes, _| bytes - bytes / u64::from(HOUR))
        * u64::from(windows < 5 * HOUR)
}

fn lane_of(age: u32) -> usize {
    if age < DAY { NEW_LANE } else { KNOWN_LANE }
}

/// Evicts an entry if the table is full, and returns whether it had learned something. The entry is the one
/// longest without traffic, from the new ones while these have more than a quarter of the places.
fn evict_if_full<K: std::hash::Hash + Eq, V>(table: &mut LaneTable<K, V, 2>, limit: usize) -> bool {
    if table.len() < limit.max(1) {
        return false;
    }
    let lane = if table.lane_len(NEW_LANE) * 4 > limit { NEW_LANE } else { KNOWN_LANE };
    let is_known = lane == KNOWN_LANE && table.pop_oldest(KNOWN_LANE).is_some();
    if !is_known {
        table.pop_oldest(NEW_LANE);
    }
    is_known
}

#[cfg(test)]
mod tests;
