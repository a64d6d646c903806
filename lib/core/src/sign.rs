//! Signs: what one of our own hosts does that a compromised host would do.

use crate::{kind::Kind, time::Timestamp};
use serde::{Deserialize, Serialize};

/// The points from which a host is reported as possibly compromised. A strong sign has them alone.
pub const ALERT_POINTS: u32 = 100;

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
    Beacon = "beacon", Beacon, 30;
    FailedCalls = "failed_calls", Beacon, 40;
    LongConnection = "long_connection", Beacon, 20;
    Scan = "scan", PortSweep, 100;
    Guessing = "guessing", BruteForce, 100;
    Flood = "flood", UdpFlood, 100;
    Mail = "mail", Compromised, 100;
    Mining = "mining", Compromised, 100;
    DnsTunnel = "dns_tunnel", DnsTunnel, 100;
    IcmpTunnel = "icmp_tunnel", IcmpTunnel, 100;
    Exfiltration = "exfiltration", Exfiltration, 100;
    Anomaly = "anomaly", Anomaly, 100;
    Intel = "intel", Intel, 100;
    GuessedLogin = "guessed_login", GuessedLogin, 100;
    Model = "model", Model, 60;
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
    /// The host's names can be seen, and it used none for the peer.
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
}

/// The points that marks add to regular calls and long connections, and their descriptions.
const MARKS: [(Mark, u32, &str); 9] = [
    (Mark::Unnamed, 50, "never looked up by name"),
    (Mark::OddPort, 30, "unusual port"),
    (Mark::EqualSizes, 20, "equal sizes"),
    (Mark::Jittered, 20, "randomised pauses"),
    (Mark::Frequent, 20, "frequent"),
    (Mark::Persistent, 30, "for over an hour"),
    (Mark::New, 20, "new peer"),
    (Mark::Controlled, 70, "like a control channel"),
    (Mark::Explained, 0, "ordinary programs do that"),
];
const EXPLAINED_POINTS: u32 = 10;

/// One behaviour of a host. A later sign of the same kind and peer replaces it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Sign {
    pub first_at: Timestamp,
    pub last_at: Timestamp,
    pub kind: SignKind,
    /// An address with its port, or a domain. Empty if there are many peers.
    pub peer: String,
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

    /// Returns its weight without what the fleet knows about the peer, at most [`ALERT_POINTS`].
    #[must_use]
    pub fn points(&self) -> u32 {
        let added: u32 = MARKS.iter().filter(|(mark, ..)| self.has(*mark)).map(|(_, points, _)| points).sum();
        match self.kind {
            _ if self.has(Mark::Explained) => EXPLAINED_POINTS,
            // Nothing useful explains calls that have never worked, so their circumstances count twice.
            SignKind::FailedCalls => self.kind.base_points() + 2 * added,
            kind => kind.base_points() + added,
        }
        .min(ALERT_POINTS)
    }
}
