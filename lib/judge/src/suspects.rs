//! What each address of one IPv4 /24 did within the last hour.

use netguard_core::{
    decision::{Ports, Proof},
    evidence::{EvidenceRecord, Fact},
    kind::Kind,
    time::Timestamp,
};
use serde::{Deserialize, Serialize};
use std::time::Duration;

pub(super) const WINDOW: Duration = Duration::from_secs(3600);
/// Points of an address that was blocked.
pub(super) const FULL_POINTS: u64 = 8;
/// Time in which a person types a password again.
const RETYPED_WITHIN: Duration = Duration::from_secs(60);
/// Number of refusing endpoints from which an address guesses. A phone with an outdated password has two, for
/// receiving and sending mail.
const MANY_ENDPOINTS: usize = 3;
/// SSH, Telnet, RDP and VNC, where no phone repeats an outdated password from changing addresses.
const SHELL_PORTS: [u16; 5] = [22, 23, 2222, 3389, 5900];
const WEB_ATTACKS: [(Fact, Kind); 4] = [
    (Fact::WebSqli, Kind::WebSqli),
    (Fact::WebXss, Kind::WebXss),
    (Fact::WebPathTraversal, Kind::WebPathTraversal),
    (Fact::WebRce, Kind::WebRce),
];

/// What is proven against an address, the mildest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum Offence {
    /// Refused by a service that never accepted it.
    Refused,
    RefusedAtShell,
    Guessed,
    Attacked,
    Blocked,
}

impl Offence {
    pub(super) fn of(record: &EvidenceRecord) -> Option<(Self, Kind)> {
        let has = |fact| record.proof >= Proof::Handshake && record.counters.get(fact) > 0;
        if let Some((_, kind)) = WEB_ATTACKS.into_iter().find(|(fact, _)| has(*fact)) {
            return Some((Self::Attacked, kind));
        }
        // Websites do not show that a person has remembered the password at last.
        if has(Fact::Guess) && !has(Fact::WebLogin) && !has(Fact::RefusedRequest) {
            return Some((Self::Guessed, Kind::BruteForce));
        }
        let is_shell = record.shapes.iter().any(|shape| SHELL_PORTS.contains(&shape.port));
        let offence = if is_shell { Self::RefusedAtShell } else { Self::Refused };
        has(Fact::FirstRefusal).then_some((offence, Kind::BruteForce))
    }
}

/// The gravest offence of an address, and of several the latest.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Charge {
    pub(super) offence: Offence,
    pub(super) at: Timestamp,
    pub(super) kind: Kind,
    pub(super) sensor: String,
    pub(super) is_enforced: bool,
    /// Duration of a first decision of this kind.
    pub(super) ttl: Duration,
    /// The attacked service, and whether the offence may close only that.
    pub(super) ports: Option<Ports>,
    pub(super) is_scoped: bool,
}

/// One address. Adding a record again changes nothing.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct Suspect {
    pub(super) charge: Option<Charge>,
    /// Up to [`MANY_ENDPOINTS`] endpoints that refused it.
    endpoints: Vec<u64>,
    /// The time of its last login or working session.
    worked_at: Option<Timestamp>,
    /// The most visitors and users that a sensor knows in its network.
    pub(super) known_neighbours: u8,
}

impl Suspect {
    /// Approximate memory with its place in a tree and the name of a sensor.
    pub(super) const BYTES: usize = 2 * size_of::<Self>() + 64;

    pub(super) fn add(
        &mut self,
        record: &EvidenceRecord,
        charge: Option<Charge>,
        worked_at: Option<Timestamp>,
    ) {
        let refusals = record.objects.iter().filter(|(fact, _)| *fact == Fact::FirstRefusal);
        for endpoint in refusals.flat_map(|(_, endpoints)| endpoints.exact_values()) {
            if charge.is_some()
                && self.endpoints.len() < MANY_ENDPOINTS
                && !self.endpoints.contains(&endpoint)
            {
                self.endpoints.push(endpoint);
            }
        }
        let known = u8::try_from(record.counters.get(Fact::KnownNeighbours)).unwrap_or(u8::MAX);
        self.known_neighbours = self.known_neighbours.max(known);
        self.charge = self.charge.take().max(charge);
        self.worked_at = self.worked_at.max(worked_at);
    }

    /// Whether it is an ordinary client. Attacks on websites are working sessions too, and excuse nothing.
    pub(super) fn is_client(&self) -> bool {
        self.worked_at.is_some() && self.charge.as_ref().is_none_or(|it| it.offence < Offence::Attacked)
    }

    pub(super) fn points(&self, now: Timestamp) -> u64 {
        let Some(charge) = self.charge.as_ref().filter(|_| !self.is_client()) else { return 0 };
        match charge.offence {
            Offence::Blocked => FULL_POINTS,
            Offence::Attacked | Offence::Guessed => FULL_POINTS / 2,
            _ if self.endpoints.len() >= MANY_ENDPOINTS => FULL_POINTS / 2,
            Offence::RefusedAtShell if now.since(charge.at) >= RETYPED_WITHIN => FULL_POINTS / 4,
            Offence::RefusedAtShell => FULL_POINTS / 8,
            Offence::Refused => 0,
        }
    }

    /// Forgets what has left the window, or was answered by a block that ended at `settled`. Returns whether anything
    /// is left.
    pub(super) fn age(&mut self, now: Timestamp, settled: Option<Timestamp>) -> bool {
        self.charge.take_if(|charge| now.since(charge.at) > WINDOW || Some(charge.at) <= settled);
        self.worked_at.take_if(|at| now.since(*at) > WINDOW && self.charge.is_none());
        self.charge.is_some() || self.worked_at.is_some()
    }
}
