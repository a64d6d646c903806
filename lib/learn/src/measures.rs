//! What models know of one initiator in one minute: 32 numbers and the kinds of its flows, but no address, name or hour.

use crate::fixed::{DOUBLING, log2, to_u16};
use serde::{Deserialize, Serialize};

/// Names the meaning of all measures and tokens. Models and samples of another list are refused.
pub const LIST: u8 = 1;
pub const MEASURES: usize = 32;
/// A share of 100 %.
pub const WHOLE: u64 = 1024;
/// The number of different tokens, and the most that a window keeps.
pub const ALPHABET: u8 = 96;
pub const MAX_TOKENS: usize = 64;

/// For each [`Measure`], an amount as a [`level`] or a share of [`WHOLE`].
pub type Vector = [u16; MEASURES];

#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Window {
    pub vector: Vector,
    /// Of the first flows, in the order of their starts.
    pub tokens: Vec<u8>,
    /// The last day of a monitored host, in one window of five minutes. It is stored in the appendix of a frame.
    #[serde(skip)]
    pub day: Option<Day>,
}

/// For each of [`DAY_MEASURES`], an amount as a [`level`].
pub type Day = [u16; DAY_MEASURES.len()];
pub const DAY_MEASURES: [&str; 4] = [
    "outside peers in a day",
    "calls to one peer in a day",
    "failed calls to one peer",
    "hours of one connection",
];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scale {
    Amount,
    Share,
    /// An amount plus 1, or 0 if the sensor has read no message of that protocol.
    Inspected,
}

macro_rules! measures {
    ($($measure:ident $scale:ident $name:literal,)*) => {
        /// A position in a [`Vector`].
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Measure { $($measure,)* }

        impl Measure {
            pub const ALL: [Self; MEASURES] = [$(Self::$measure,)*];

            pub fn name(self) -> &'static str {
                match self { $(Self::$measure => $name,)* }
            }

            pub fn scale(self) -> Scale {
                match self { $(Self::$measure => Scale::$scale,)* }
            }
        }
    };
}

measures! {
    Flows Amount "flows",
    Failed Amount "failed flows",
    Unanswered Share "unanswered",
    Refused Share "refused",
    Reset Share "reset",
    BytesSent Amount "bytes sent",
    BytesReceived Amount "bytes received",
    PacketsSent Amount "packets sent",
    PacketsReceived Amount "packets received",
    Peers Amount "peers",
    Networks Amount "networks",
    Ports Amount "ports",
    Services Amount "services",
    FailedPeers Amount "failed peers",
    BusiestPeer Share "flows to the busiest peer",
    ActiveSeconds Amount "seconds with new flows",
    LongestPause Amount "longest pause in seconds",
    MeanDuration Amount "milliseconds a flow",
    LongestDuration Amount "longest flow in milliseconds",
    Udp Share "UDP",
    Icmp Share "ICMP",
    SentShare Share "sent share of bytes",
    LargestUpload Amount "largest upload in bytes",
    SentPacketSize Amount "bytes a sent packet",
    ReceivedPacketSize Amount "bytes a received packet",
    MailFlows Amount "mail flows",
    RemoteAccessFlows Amount "remote access flows",
    DnsFlows Amount "DNS flows",
    UnknownNames Inspected "unknown names",
    NamelessTls Inspected "TLS without a name",
    Outbound Share "outbound",
    Internal Share "internal",
}

/// Returns the doublings of `amount + 1`, in 1/256.
pub fn level(amount: u64) -> u16 {
    to_u16(log2(amount.saturating_add(1)))
}

/// Returns the amount that has this [`level`].
#[expect(clippy::cast_possible_truncation, reason = "the conversion saturates")]
pub(crate) fn amount(level: u16) -> u64 {
    (libm::exp2((f64::from(level) + 0.5) / f64::from(DOUBLING)) - 0.5) as u64
}

impl Measure {
    /// Returns the amount or share that `vector` holds. Amounts above 350 are exact to 0.3 %.
    pub fn value(self, vector: &Vector) -> u64 {
        let stored = vector[self as usize];
        match self.scale() {
            Scale::Share => stored.into(),
            _ => amount(stored),
        }
    }

    /// Returns the value in `vector` for people.
    pub fn show(self, vector: &Vector) -> String {
        match (self.scale(), self.value(vector)) {
            (Scale::Share, share) => format!("{} %", (share * 100 + WHOLE / 2) / WHOLE),
            (Scale::Inspected, 0) => "not seen".to_owned(),
            (Scale::Inspected, amount) => (amount - 1).to_string(),
            (Scale::Amount, amount @ ..1_000_000) => amount.to_string(),
            (Scale::Amount, amount) => format!("{:.1} million", amount as f64 / 1e6),
        }
    }
}

impl Window {
    /// Stores the `value` of each measure, except for the ratios of bytes and packets, which it derives.
    pub(crate) fn new(value: impl Fn(Measure) -> u64, tokens: Vec<u8>) -> Self {
        let (sent, received) = (value(Measure::BytesSent), value(Measure::BytesReceived));
        let vector = Measure::ALL.map(|measure| match measure {
            Measure::SentShare => to_u16(share(sent, sent.saturating_add(received))),
            Measure::SentPacketSize => level(sent / value(Measure::PacketsSent).max(1)),
            Measure::ReceivedPacketSize => level(received / value(Measure::PacketsReceived).max(1)),
            _ if measure.scale() == Scale::Share => to_u16(value(measure)),
            _ => level(value(measure)),
        });
        Self { vector, tokens, day: None }
    }

    /// Whether the minute was busy enough to be measured. Other windows have only a day.
    pub fn is_busy(&self) -> bool {
        self.vector != [0; MEASURES]
    }

    /// Whether the initiator is in a monitored network.
    pub(crate) fn is_monitored(&self) -> bool {
        self.vector[Measure::Outbound as usize] > 0 || self.vector[Measure::Internal as usize] > 0
    }
}

pub(crate) fn share(amount: u64, total: u64) -> u64 {
    (amount.saturating_mul(WHOLE) / total.max(1)).min(WHOLE)
}
