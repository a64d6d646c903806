//! Distinguishes a scan from a program whose peers are mostly dead.

use super::called_service::CalledService;
use netguard_core::net::is_public;

/// Failed endpoints that are a scan unless the host tries them again: most of a /24.
const MIN_SCANNED: u32 = 200;
/// The same for scattered addresses. A peer-to-peer node without a network tries at most 2,000 in ten minutes.
const MIN_SCATTERED: u32 = 3_000;

/// The port of an endpoint, and hashes of its address and of its /24 or /64.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Place {
    pub(super) port: u16,
    pub(super) address: u16,
    pub(super) network: u16,
}

/// How a failed endpoint without a name continues the last ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Step {
    /// Another port of one address, or a port at which no program looks for peers.
    Probe,
    /// The same port in the same network.
    Neighbour,
    /// The same port elsewhere.
    Scattered,
}

/// Whether a port is that of a shell, a desktop, a file server or a database.
const fn is_for_logins(port: u16) -> bool {
    matches!(
        port,
        21..=23
            | 135
            | 139
            | 445
            | 1433
            | 2222
            | 2323
            | 2375
            | 3306
            | 3389
            | 5432
            | 5555
            | 5900
            | 6379
            | 27_017
    )
}

/// The new endpoints without a name in one window.
#[derive(Debug, Default)]
pub(super) struct Scan {
    recent: [Place; 8],
    probes: u32,
    neighbours: u32,
    scattered: u32,
    pub(super) worked: u32,
    /// Whether the host may have looked them up unseen.
    may_have_names: bool,
}

impl Scan {
    /// Counts a failed endpoint. `shows_lookups` says whether the sensor sees the host's look-ups.
    pub(super) fn add(&mut self, pair: &CalledService, place: Place, shows_lookups: bool) -> Option<Step> {
        let recent = self.recent;
        self.recent.rotate_right(1);
        self.recent[0] = place;
        let same_port = || recent.iter().filter(|it| it.port == place.port);
        self.may_have_names |= !shows_lookups && is_public(pair.peer);
        let step = if is_for_logins(place.port)
            || recent.iter().filter(|it| it.address == place.address).count() >= 3
        {
            Step::Probe
        } else if same_port().any(|it| it.network == place.network) {
            Step::Neighbour
        } else {
            same_port().next().map(|_| Step::Scattered)?
        };
        *self.count_of(step) += 1;
        Some(step)
    }

    /// Takes back an endpoint that the host has tried again, as monitors do.
    pub(super) fn remove(&mut self, step: Step) {
        let count = self.count_of(step);
        *count = count.saturating_sub(1);
    }

    const fn count_of(&mut self, step: Step) -> &mut u32 {
        match step {
            Step::Probe => &mut self.probes,
            Step::Neighbour => &mut self.neighbours,
            Step::Scattered => &mut self.scattered,
        }
    }

    pub(super) const fn failed(&self) -> u32 {
        self.probes + self.neighbours + self.scattered
    }

    /// Whether no list of peers is that dead: a tenth to a third of those of a blockchain node answer.
    pub(super) fn is_certain(&self) -> bool {
        let failures_per_success = if self.may_have_names { 100 } else { 10 };
        self.probes >= MIN_SCANNED.max(self.worked)
            || self.probes + self.neighbours
                >= MIN_SCANNED.max(self.worked.saturating_mul(failures_per_success))
            || self.failed() >= MIN_SCATTERED.max(self.worked.saturating_mul(2 * failures_per_success))
    }
}
