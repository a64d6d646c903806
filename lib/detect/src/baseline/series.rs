//! Compares a host's activity with the usual one, window by window, in seven measures: as a client, or as the
//! server of one service.

use super::{
    DAY, WEEK, WINDOW,
    level::Level,
    season::{HourOfWeek, Season},
    usual::UsualLevel,
};
use crate::outbound::{Finding, FindingKind};
use netguard_core::{net::Protocol, time::Timestamp};
use serde::{Deserialize, Serialize};
use std::{fmt::Write, net::IpAddr};

/// Minimum number of windows with traffic before anything is compared: a day of them.
const MIN_WINDOWS: u32 = DAY;
/// Minimum number of measures that are outliers in an unusual window. Packets follow bytes, and peers follow
/// flows, so two outliers mean little.
const MIN_MEASURES: usize = 3;
/// Number of unusual windows among the last nine that make an anomaly: RRDtool's defaults for a failure.
const MIN_UNUSUAL_WINDOWS: u32 = 7;
const RECENT_WINDOWS: u32 = 9;
/// Ports from here on are assigned to clients (`ip_local_port_range` in Linux). All servers on them count as
/// one service.
const FIRST_EPHEMERAL: u16 = 32_768;
/// Scale of the share of failed flows. Some successful flows are added, so that two failures in three flows
/// are not a high share.
const FLOW_SCALE: u64 = 1_024;
const ASSUMED_SUCCESSES: u64 = 16;

/// Name of each measure for people, and its unit for [`Level::of`]. What a host causes by itself within a
/// window, such as updates and pings of monitors, stays around the unit.
const MEASURES: [(&str, u64); 7] = [
    ("bytes out", 1 << 20),
    ("bytes in", 1 << 20),
    ("packets", 2_048),
    ("flows", 32),
    ("failed per 1024 flows", 64),
    ("peers", 16),
    ("ports", 8),
];

/// The role of the host in its flows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(super) enum HostRole {
    /// For all connections that the host opens.
    Client,
    Server(Protocol, u16),
}

impl HostRole {
    pub(super) fn server(protocol: Protocol, port: u16) -> Self {
        let has_ports = matches!(protocol, Protocol::TCP | Protocol::UDP | Protocol::SCTP);
        Self::Server(protocol, if has_ports && port < FIRST_EPHEMERAL { port } else { 0 })
    }
}

/// Identifies a series: a monitored host in one role.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(super) struct SeriesKey {
    pub(super) host: IpAddr,
    pub(super) side: HostRole,
}

/// The contribution of a flow, as seen from the host.
#[derive(Debug, Clone, Copy)]
pub(super) struct FlowContribution {
    pub(super) bytes_out: u64,
    pub(super) bytes_in: u64,
    pub(super) packets: u64,
    pub(super) flows: u64,
    pub(super) failed: u64,
    /// Hashes of the peer's address and of the service's port.
    pub(super) peer: u64,
    pub(super) port: u64,
}

/// The totals of the current window.
#[derive(Debug, Clone, Copy, Default)]
struct WindowTotals {
    bytes_out: u64,
    bytes_in: u64,
    packets: u64,
    flows: u64,
    failed: u64,
    peers: DistinctCounter,
    ports: DistinctCounter,
}

/// Estimates the number of distinct values, up to about 1,400, from the bits of 256 that remain unset (linear
/// counting: Whang, Vander-Zanden and Taylor, 1990).
#[derive(Debug, Clone, Copy, Default)]
struct DistinctCounter([u64; 4]);

impl DistinctCounter {
    const PLACES: u32 = 256;

    fn insert(&mut self, hash: u64) {
        let word = usize::try_from(hash >> 62).unwrap_or(0);
        if let Some(word) = self.0.get_mut(word) {
            *word |= 1 << (hash >> 56 & 63);
        }
    }

    fn count(&self) -> u64 {
        /// ln 2 with 16 fractional bits.
        const LN_2: u64 = 45_426;
        let taken: u32 = self.0.iter().map(|word| word.count_ones()).sum();
        let empty = u64::from((Self::PLACES - taken).max(1));
        // log2(places / empty) equals log2(1 + (places - empty) / empty).
        let doublings = Level::of(u64::from(Self::PLACES) - empty, empty).0;
        (u64::from(Self::PLACES) * u64::try_from(doublings).unwrap_or(0) * LN_2) >> 32
    }
}

/// The usual activity of a host in one role, and the current window.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Series {
    /// Number of windows observed before the first one with traffic.
    first_window: u32,
    /// Number of windows observed before the last one with traffic, and number of windows with traffic.
    last_window: u32,
    windows: u32,
    usual: [UsualLevel; MEASURES.len()],
    seasons: [Season; MEASURES.len()],
    /// The current hour, and its peaks so far.
    hour: HourOfWeek,
    peaks: [Level; MEASURES.len()],
    /// One bit for each recent window, the last one in the lowest bit, set if the window was unusual.
    recent_unusual: u16,
    is_reported: bool,
    #[serde(skip)]
    current: Option<WindowTotals>,
}

/// A deviation of a host from its usual activity.
#[derive(Debug)]
pub(super) struct Deviation {
    pub(super) measures: usize,
    windows: u64,
    since: Timestamp,
    /// The measures with their usual and current values.
    description: String,
}

impl Series {
    pub(super) fn new(current_window: u32) -> Self {
        Self {
            first_window: current_window,
            last_window: current_window,
            windows: 0,
            usual: Default::default(),
            seasons: Default::default(),
            hour: HourOfWeek::default(),
            peaks: Default::default(),
            recent_unusual: 0,
            is_reported: false,
            current: None,
        }
    }

    pub(super) fn age(&self, current_window: u32) -> u32 {
        current_window.saturating_sub(self.first_window)
    }

    pub(super) fn add(&mut self, contribution: &FlowContribution) {
        let tally = self.current.get_or_insert_default();
        for (sum, added) in [
            (&mut tally.bytes_out, contribution.bytes_out),
            (&mut tally.bytes_in, contribution.bytes_in),
            (&mut tally.packets, contribution.packets),
            (&mut tally.flows, contribution.flows),
            (&mut tally.failed, contribution.failed),
        ] {
            *sum = sum.saturating_add(added);
        }
        tally.peers.insert(contribution.peer);
        tally.ports.insert(contribution.port);
    }

    /// Compares the window with the usual values, and learns it. A window without traffic teaches nothing.
    pub(super) fn close(&mut self, at: Timestamp, current_window: u32) -> Option<Deviation> {
        let values = self.current.take()?.values();
        let levels = levels(&values);
        let hour = HourOfWeek::of(at);
        let is_trained = self.age(current_window) >= WEEK;
        if hour != self.hour || self.windows == 0 {
            if self.windows > 0 {
                for (season, peak) in self.seasons.iter_mut().zip(self.peaks) {
                    season.learn(self.hour, peak, is_trained);
                }
            }
            (self.hour, self.peaks) = (hour, Default::default());
        }
        let anomaly = if is_trained && self.windows >= MIN_WINDOWS {
            self.evaluate(&values, &levels, at, current_window)
        } else {
            None
        };
        for ((usual, level), peak) in self.usual.iter_mut().zip(levels).zip(&mut self.peaks) {
            usual.learn(level, self.windows);
            *peak = level.max(*peak);
        }
        self.windows = self.windows.saturating_add(1);
        self.last_window = current_window;
        anomaly
    }

    fn evaluate(
        &mut self,
        values: &Values,
        levels: &Levels,
        at: Timestamp,
        current_window: u32,
    ) -> Option<Deviation> {
        let passed = current_window.saturating_sub(self.last_window).max(1);
        self.recent_unusual =
            self.recent_unusual.checked_shl(passed).unwrap_or(0) & ((1 << RECENT_WINDOWS) - 1);
        let drifted: Vec<_> = self.usual.iter().map(UsualLevel::has_drifted).collect();
        if drifted.iter().filter(|drifted| **drifted).count() >= MIN_MEASURES {
            let words = self.describe(&drifted, values, UsualLevel::slow_mean);
            self.usual.iter_mut().for_each(UsualLevel::accept_drift);
            let windows = u64::from(MIN_UNUSUAL_WINDOWS);
            return Some(Deviation { measures: MIN_MEASURES, windows, since: at, description: words });
        }
        let is_outlier = |((usual, season), level): ((&UsualLevel, &Season), &Level)| {
            usual.is_outlier(*level) && level.doublings() > season.usual_at(self.hour) + 1
        };
        let outliers: Vec<_> = self.usual.iter().zip(&self.seasons).zip(levels).map(is_outlier).collect();
        let measures = outliers.iter().filter(|is_outlier| **is_outlier).count();
        let is_unusual = measures >= MIN_MEASURES;
        self.recent_unusual |= u16::from(is_unusual);
        let is_long = self.recent_unusual.count_ones() >= MIN_UNUSUAL_WINDOWS;
        let was_reported = std::mem::replace(&mut self.is_reported, is_long);
        (is_unusual && is_long).then(|| Deviation {
            measures,
            windows: if was_reported { 1 } else { u64::from(MIN_UNUSUAL_WINDOWS) },
            since: at.saturating_sub(WINDOW * if was_reported { 0 } else { MIN_UNUSUAL_WINDOWS - 1 }),
            description: self.describe(&outliers, values, UsualLevel::mean),
        })
    }

    fn describe(&self, selected: &[bool], values: &Values, usual: fn(&UsualLevel) -> Level) -> String {
        let mut words = String::new();
        let measures = MEASURES.iter().zip(values).zip(&self.usual).zip(selected);
        for (((&(name, unit), seen), known), _) in measures.filter(|(_, selected)| **selected) {
            let usual = usual(known).value(unit);
            let _ = if name.starts_with("bytes") {
                write!(words, ", {name} {} (usually {})", format_bytes(*seen), format_bytes(usual))
            } else {
                write!(words, ", {name} {seen} (usually {usual})")
            };
        }
        words
    }
}

type Values = [u64; MEASURES.len()];
type Levels = [Level; MEASURES.len()];

fn levels(values: &Values) -> Levels {
    let mut levels = Levels::default();
    for ((level, value), (_, unit)) in levels.iter_mut().zip(values).zip(MEASURES) {
        *level = Level::of(*value, unit);
    }
    levels
}

impl WindowTotals {
    fn values(&self) -> Values {
        let failed = self.failed.saturating_mul(FLOW_SCALE) / self.flows.saturating_add(ASSUMED_SUCCESSES);
        let (peers, ports) = (self.peers.count(), self.ports.count());
        [self.bytes_out, self.bytes_in, self.packets, self.flows, failed, peers, ports]
    }
}

impl Deviation {
    pub(super) fn finding(self, key: &SeriesKey, at: Timestamp) -> Finding {
        let side = match key.side {
            HostRole::Client => netguard_core::sign::AS_CLIENT.to_owned(),
            HostRole::Server(protocol, 0) => format!("{protocol} server"),
            HostRole::Server(protocol, port) => format!("{protocol} server on port {port}"),
        };
        Finding {
            host: key.host,
            kind: FindingKind::Anomaly,
            peer: format!("{side}{}", self.description),
            count: self.windows,
            since: self.since,
            at,
        }
    }
}

/// Formats a number of bytes for people.
pub(super) fn format_bytes(bytes: u64) -> String {
    match bytes {
        0..1_024 => format!("{bytes} B"),
        1_024..1_048_576 => format!("{} KiB", bytes >> 10),
        1_048_576..10_737_418_240 => format!("{} MiB", bytes >> 20),
        _ => format!("{} GiB", bytes >> 30),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn distinct_values_are_estimated_within_a_quarter() {
        let mut sketch = DistinctCounter::default();
        let mut hash = 1_u64;
        for count in 1..=600 {
            hash =
                hash.wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(31).wrapping_add(0x1234_5678_9abc_def1);
            sketch.insert(hash);
            sketch.insert(hash);
            let counted = sketch.count();
            assert!(counted.abs_diff(count) <= 4 + count / 4, "{count}: {counted}");
        }
        assert_eq!(DistinctCounter::default().count(), 0);
    }
}
