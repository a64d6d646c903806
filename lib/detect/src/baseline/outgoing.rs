//! Measures how much data leaves a monitored host through each channel: openly, in DNS queries, in pings.

use super::{
    AddressLocation, DAY, WEEK, decay,
    level::Level,
    receivers::Receivers,
    season::{HourOfWeek, Season},
    series::format_bytes,
};
use crate::{
    outbound::{Finding, FindingKind},
    packet::FiveTuple,
};
use netguard_core::{net::Protocol, time::Timestamp};
use serde::{Deserialize, Serialize};
use std::net::IpAddr;

const DNS: u16 = 53;
/// Minimum average packet size in bytes of hidden data. Ordinary DNS queries have about 70 bytes with
/// headers, 100 with all that resolvers add, and pings 84. Names that hide data have up to 255 (RFC 1035).
const MIN_LOADED_BYTES: u64 = 128;
/// Number of doublings above the usual level that is reported: four times as much.
const MIN_EXCESS: u8 = 2;
/// Maximum daily growth of the remembered maximum, which thus doubles in four days at the earliest. A host
/// that sends a little more each day outgrows it. At eight times the maximum it is reported, and the new
/// volume becomes usual.
const DAILY_GROWTH: i32 = Level::DOUBLING / 4;
const MAX_DRIFT: i32 = 3 * Level::DOUBLING;

/// A channel through which data can leave a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(super) enum Channel {
    Open,
    Dns,
    Icmp,
}

impl Channel {
    /// Returns the channel of data that a host sends as a client.
    pub(super) fn of(flow: &FiveTuple) -> Self {
        match flow.protocol {
            Protocol::ICMP | Protocol::ICMPV6 => Self::Icmp,
            _ if flow.destination_port == DNS => Self::Dns,
            _ => Self::Open,
        }
    }

    /// Returns whether data sent to this location leaves the monitored networks. Internal resolvers forward DNS
    /// queries, so these do.
    pub(super) fn leaves_own_networks(self, to: AddressLocation) -> bool {
        to == AddressLocation::External || self == Self::Dns && to == AddressLocation::Internal
    }

    /// Returns the minimum volume per hour to report, in bytes: an eighth of the default policy's threshold,
    /// so that operators can lower that.
    fn min_reported(self) -> u64 {
        match self {
            Self::Open => 64 << 20,
            Self::Dns | Self::Icmp => 512 << 10,
        }
    }

    /// Returns the volume of the first doubling, in bytes; see [`Level::of`].
    fn unit(self) -> u64 {
        self.min_reported() / 64
    }
}

/// The volume that leaves a host through one channel.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct OutgoingVolume {
    /// Number of windows observed before the first one with traffic, and before the last one.
    first_window: u32,
    last_window: u32,
    /// Counts for about the last hour.
    bytes: u64,
    packets: u64,
    /// The part of `bytes` that was already reported.
    reported: u64,
    season: Season,
    hour: HourOfWeek,
    peak: Level,
    /// The maximum of any hour. It grows slowly.
    maximum: Level,
    day: u32,
    #[serde(skip)]
    window: Option<WindowVolume>,
}

/// The volume of the current window.
#[derive(Debug, Clone, Copy)]
struct WindowVolume {
    bytes: u64,
    packets: u64,
    /// The largest receiver: its bytes within about an hour on the open channel, of a single flow on the
    /// others.
    largest: (u64, IpAddr),
}

impl OutgoingVolume {
    pub(super) fn new(current_window: u32) -> Self {
        Self {
            first_window: current_window,
            last_window: current_window,
            bytes: 0,
            packets: 0,
            reported: 0,
            season: Season::default(),
            hour: HourOfWeek::default(),
            peak: Level::default(),
            maximum: Level::default(),
            day: current_window / DAY,
            window: None,
        }
    }

    pub(super) fn age(&self, current_window: u32) -> u32 {
        current_window.saturating_sub(self.first_window)
    }

    /// Counts data sent to a receiver that got `received` bytes within about an hour.
    pub(super) fn add(&mut self, to: IpAddr, bytes: u64, packets: u64, received: u64) {
        let window = self.window.get_or_insert(WindowVolume { bytes: 0, packets: 0, largest: (0, to) });
        window.bytes = window.bytes.saturating_add(bytes);
        window.packets = window.packets.saturating_add(packets);
        window.largest = window.largest.max((received, to));
    }

    /// Compares the volume of the last hour with the usual one, and learns it. `span` contains the beginning
    /// and the end of the window.
    pub(super) fn close(
        &mut self,
        (host, channel): (IpAddr, Channel),
        span: (Timestamp, Timestamp),
        current_window: u32,
        receivers: &Receivers,
    ) -> Option<Finding> {
        let window = self.window.take()?;
        let passed = current_window.saturating_sub(self.last_window);
        self.bytes = decay(self.bytes, passed).saturating_add(window.bytes);
        self.packets = decay(self.packets, passed).saturating_add(window.packets);
        self.reported = decay(self.reported, passed);
        self.last_window = current_window;
        // A busy server sends much openly, but to many receivers. The volume of a single one distinguishes
        // exfiltration.
        let measured = if channel == Channel::Open { window.largest.0 } else { self.bytes };
        let level = Level::of(measured, channel.unit());
        let is_trained = self.age(current_window) >= WEEK;
        let hour = HourOfWeek::of(span.0);
        if hour != self.hour {
            self.season.learn(self.hour, self.peak, is_trained);
            (self.hour, self.peak) = (hour, Level::default());
        }
        self.peak = self.peak.max(level);
        let unusual = is_trained.then(|| self.evaluate((host, channel), &window, level, receivers)).flatten();
        self.update_maximum(level, current_window / DAY, is_trained);
        let (to, sent) = unusual?;
        self.maximum = self.maximum.max(level);
        // Report only the increase since the last finding.
        let new = sent.saturating_sub(self.reported);
        let (kind, count) = match channel {
            Channel::Open => (FindingKind::Upload, new >> 20),
            Channel::Dns | Channel::Icmp => (FindingKind::HiddenUpload, new >> 10),
        };
        if count == 0 {
            return None;
        }
        self.reported = sent;
        let usual = Level(i32::from(self.season.usual_at(hour)) * Level::DOUBLING).value(channel.unit());
        let peer = format!("{to} (usually at most {} per hour)", format_bytes(usual));
        Some(Finding { host, kind, peer, count, since: span.0, at: span.1 })
    }

    /// Returns the receivers and the volume within about an hour if that is far more than usual.
    fn evaluate(
        &self,
        (host, channel): (IpAddr, Channel),
        window: &WindowVolume,
        level: Level,
        receivers: &Receivers,
    ) -> Option<(String, u64)> {
        let has_drifted = level.0.saturating_sub(self.maximum.0) > MAX_DRIFT;
        if !has_drifted && level.doublings() <= self.season.usual_at(self.hour) + MIN_EXCESS {
            return None;
        }
        let (received, largest) = window.largest;
        let (to, sent) = match (channel, receivers.top_receivers(host, self.last_window)) {
            (Channel::Open, Some(few)) if few.others > 0 => {
                (format!("{} and {} more", few.largest, few.others), few.bytes)
            }
            (Channel::Open, Some(few)) => (few.largest.to_string(), few.bytes),
            // A receiver that always got much is usual, except after a drift, or if a reported upload
            // continues.
            (Channel::Open, None) => (has_drifted || self.reported >= channel.min_reported())
                .then(|| (largest.to_string(), received))?,
            (Channel::Dns | Channel::Icmp, _) => {
                let is_loaded = self.bytes / self.packets.max(1) >= MIN_LOADED_BYTES;
                let name = if channel == Channel::Dns { "DNS" } else { "pings" };
                is_loaded.then(|| (format!("{largest} in {name}"), self.bytes))?
            }
        };
        (sent >= channel.min_reported()).then_some((to, sent))
    }

    fn update_maximum(&mut self, level: Level, day: u32, is_trained: bool) {
        if !is_trained {
            self.maximum = self.maximum.max(level);
        } else if day != self.day && level > self.maximum {
            self.maximum = Level(self.maximum.0.saturating_add(DAILY_GROWTH)).min(level);
            self.day = day;
        }
    }
}
