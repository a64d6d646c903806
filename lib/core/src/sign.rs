//! Signs: what one of our own hosts does that a compromised host would do.

mod owner;
mod watch;

pub use owner::Owner;
pub use watch::Watch;

use crate::{kind::Kind, time::Timestamp};
use serde::{Deserialize, Serialize};

/// The points of a certain sign, and the least of a host that may be compromised. Lower ones only order the list.
pub const ALERT_POINTS: u32 = 100;
/// The most points of a sign that ordinary programs give too.
pub const MAX_REVIEW_POINTS: u32 = 90;
/// The first word in the peer of an anomaly, if the host began the unusual flows.
pub const AS_CLIENT: &str = "client";

/// The kinds of detection that become signs, and have no alert of their own.
pub const JOINING_KINDS: [Kind; 7] = [
    Kind::Beacon,
    Kind::DnsTunnel,
    Kind::IcmpTunnel,
    Kind::Exfiltration,
    Kind::Anomaly,
    Kind::Intel,
    Kind::GuessedLogin,
];

macro_rules! sign_kinds {
    ($($variant:ident = $name:literal, $kind:ident, $points:literal;)*) => {
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        pub enum SignKind { $($variant),* }

        impl SignKind {
            pub const ALL: &[Self] = &[$(Self::$variant),*];

            #[must_use]
            pub const fn name(self) -> &'static str {
                match self { $(Self::$variant => $name),* }
            }

            /// Returns the kind of detection whose suppressions apply to such signs.
            #[must_use]
            pub const fn detection(self) -> Kind {
                match self { $(Self::$variant => Kind::$kind),* }
            }

            const fn base_points(self) -> u32 {
                match self { $(Self::$variant => $points),* }
            }
        }
    };
}

sign_kinds! {
    Beacon = "beacon", Beacon, 15;
    FailedCalls = "failed_calls", Beacon, 20;
    LongConnection = "long_connection", Beacon, 10;
    Scan = "scan", PortSweep, 100;
    Guessing = "guessing", BruteForce, 100;
    Flood = "flood", UdpFlood, 100;
    Mail = "mail", Compromised, 50;
    Mining = "mining", Compromised, 100;
    DnsTunnel = "dns_tunnel", DnsTunnel, 60;
    IcmpTunnel = "icmp_tunnel", IcmpTunnel, 70;
    Exfiltration = "exfiltration", Exfiltration, 50;
    Anomaly = "anomaly", Anomaly, 30;
    Intel = "intel", Intel, 100;
    GuessedLogin = "guessed_login", GuessedLogin, 100;
    Model = "model", Model, 30;
    ManyPeers = "many_peers", PortSweep, 8;
    Honeytoken = "honeytoken", Honeytoken, 100;
}

impl SignKind {
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|kind| kind.name() == name)
    }

    /// Whether the sign is a way of calling one peer, which ordinary programs have too.
    #[must_use]
    pub const fn is_calling(self) -> bool {
        matches!(self, Self::Beacon | Self::FailedCalls | Self::LongConnection)
    }
}

/// A circumstance of a sign. Its value is its bit on the wire and in the ledger.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u32)]
pub enum Mark {
    /// The sensor saw no name for the peer. The host may have looked it up earlier, so this only orders the list.
    Unnamed = 1,
    OddPort = 1 << 1,
    EqualSizes = 1 << 2,
    Jittered = 1 << 3,
    Frequent = 1 << 4,
    Persistent = 1 << 5,
    /// The host was watched for a day before it first contacted the peer.
    New = 1 << 6,
    /// The sensor recognises a control channel, such as one in which the peer speaks first and gets long answers.
    Controlled = 1 << 7,
    /// The work of a monitor, a mail server or the client of a known service explains the sign.
    Explained = 1 << 8,
    /// A program with wrong settings could have given this sign of an attack.
    Doubtful = 1 << 9,
    /// The calls have one of the patterns of implants.
    Patterned = 1 << 10,
    MostlyFailed = 1 << 11,
}

/// The points that marks add, and their descriptions.
const MARKS: [(Mark, u32, &str); 12] = [
    (Mark::Unnamed, 25, "no name seen"),
    (Mark::OddPort, 15, "unusual port"),
    (Mark::EqualSizes, 10, "equal sizes"),
    (Mark::Jittered, 10, "randomised pauses"),
    (Mark::Frequent, 10, "frequent"),
    (Mark::Persistent, 15, "for over an hour"),
    (Mark::New, 10, "new peer"),
    (Mark::Controlled, 35, "like a control channel"),
    (Mark::Explained, 0, "ordinary programs do that"),
    (Mark::Doubtful, 0, "may be an ordinary program"),
    (Mark::Patterned, 5, "steady pattern"),
    (Mark::MostlyFailed, 42, "most calls failed"),
];
const DOUBTFUL_POINTS: u32 = 70;
const EXPLAINED_DIVISOR: u32 = 10;

/// One behaviour of a host. A later sign of the same kind and peer replaces it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Sign {
    pub first_at: Timestamp,
    pub last_at: Timestamp,
    pub kind: SignKind,
    /// An address with its port, or a domain. Empty if there are many peers.
    pub peer: String,
    /// The port that many peers have in common, or 0.
    pub port: u16,
    /// The name that the host used for the address, or empty.
    pub name: String,
    /// What the host did, for people.
    pub text: String,
    /// The bits of its [`Mark`]s.
    pub marks: u32,
    /// The local user and unit or container of the connection, or empty.
    pub owner: String,
    /// The attempts in each of the hours up to `last_at`, the oldest first.
    pub hours: Vec<u32>,
    /// The latest times between two calls in milliseconds, the oldest first.
    pub pauses_ms: Vec<u32>,
}

impl Sign {
    /// The longest `text`, and the longest of its other texts, in bytes.
    pub const MAX_TEXT: usize = 320;
    pub const MAX_NAME: usize = 96;
    /// The most values in `hours` and in `pauses_ms`.
    pub const HOURS: usize = 24;

    /// Creates a sign. Its texts are escaped and cut.
    #[must_use]
    pub fn new(kind: SignKind, peer: &str, text: &str, first_at: Timestamp, last_at: Timestamp) -> Self {
        let (peer, text) = (Self::fit(peer, Self::MAX_NAME), Self::fit(text, Self::MAX_TEXT));
        let (name, owner, hours, pauses_ms) = Default::default();
        Self {
            first_at: first_at.min(last_at),
            last_at,
            kind,
            peer,
            port: 0,
            name,
            text,
            marks: 0,
            owner,
            hours,
            pauses_ms,
        }
    }

    /// Returns the escaped beginning of a text.
    #[must_use]
    pub fn fit(text: &str, max_bytes: usize) -> String {
        crate::escape::beginning(&crate::escape::one_line(text), max_bytes).to_owned()
    }

    #[must_use]
    pub const fn has(&self, mark: Mark) -> bool {
        self.marks & mark as u32 != 0
    }

    pub const fn set(&mut self, mark: Mark, is_set: bool) {
        self.marks = if is_set { self.marks | mark as u32 } else { self.marks & !(mark as u32) };
    }

    /// Returns the descriptions of its marks.
    pub fn circumstances(&self) -> impl Iterator<Item = &'static str> {
        MARKS.iter().filter(|(mark, ..)| self.has(*mark)).map(|(.., words)| *words)
    }

    /// Returns the peer by its name if it has one, since the addresses behind a name change.
    #[must_use]
    pub fn named_peer(&self) -> String {
        match self.peer.rsplit_once(':') {
            Some((_, port)) if !self.name.is_empty() => format!("{}:{port}", self.name),
            _ => self.peer.clone(),
        }
    }

    /// Whether ordinary programs do not give this sign, so that it opens the alert by itself.
    #[must_use]
    pub const fn is_certain(&self) -> bool {
        self.kind.base_points() == ALERT_POINTS && !self.has(Mark::Doubtful) && !self.has(Mark::Explained)
    }

    /// Returns its weight without what the fleet knows about the peer.
    #[must_use]
    pub fn points(&self) -> u32 {
        if self.is_certain() {
            return ALERT_POINTS;
        }
        let added: u32 = MARKS.iter().filter(|(mark, ..)| self.has(*mark)).map(|(_, points, _)| points).sum();
        // Nothing useful explains calls that have never worked, so their circumstances count twice.
        let factor = if self.kind == SignKind::FailedCalls { 2 } else { 1 };
        let points = (self.kind.base_points().min(DOUBTFUL_POINTS) + factor * added).min(MAX_REVIEW_POINTS);
        if self.has(Mark::Explained) { points.div_ceil(EXPLAINED_DIVISOR) } else { points }
    }
}
