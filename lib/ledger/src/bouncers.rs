//! Programs that read decisions with an API key.

use super::{
    Ledger, Outcome, Refusal,
    context::{Context, check_name},
};
use netguard_core::{decision::Ports, time::Timestamp};
use serde::Serialize;

/// Maximum number of bouncers with a key. Each polls every few seconds, and a host needs one.
pub const MAX_BOUNCERS: usize = 10_000;

/// A program that reads decisions and identifies itself by an API key instead of a certificate.
///
/// The key has 256 random bits, so its plain SHA-256 is as hard to reverse as the key is to guess. A slow
/// hash is only needed for passwords that people choose.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Bouncer {
    pub name: String,
    pub key_sha256: [u8; 32],
    pub created_by: String,
    pub created_at: Timestamp,
    pub scope: BouncerScope,
}

/// The blocks that a bouncer gets. It enforces each at everything that it guards.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub enum BouncerScope {
    #[default]
    EveryBlock,
    AllPorts,
    /// Blocks of all ports, and of these.
    Closing(Ports),
}

impl BouncerScope {
    /// Whether it includes a block of these ports, or without any, of all.
    #[must_use]
    pub fn includes(self, ports: Option<Ports>) -> bool {
        match (self, ports) {
            (_, Some(Ports::Outgoing)) => false,
            (Self::EveryBlock, _) | (_, None) => true,
            (Self::AllPorts, _) => false,
            (Self::Closing(Ports::One(port)), Some(other))
            | (Self::Closing(other), Some(Ports::One(port))) => other.contains(port),
            (Self::Closing(wanted), Some(closed)) => wanted == closed,
        }
    }
}

impl Ledger {
    /// Iterates over the bouncers by name.
    pub fn bouncers(&self) -> impl Iterator<Item = &Bouncer> {
        self.bouncers.values()
    }

    #[must_use]
    pub fn bouncer(&self, name: &str) -> Option<&Bouncer> {
        self.bouncers.get(name)
    }

    /// Returns the bouncer whose key has this hash. Every hash is compared in full, so that the time depends
    /// on none of them.
    #[must_use]
    pub fn bouncer_with_key(&self, key_sha256: &[u8; 32]) -> Option<&Bouncer> {
        self.bouncers().fold(None, |found, bouncer| {
            let differs =
                bouncer.key_sha256.iter().zip(key_sha256).fold(0, |differs, (a, b)| differs | (a ^ b));
            if differs == 0 { Some(bouncer) } else { found }
        })
    }

    pub(super) fn bouncer_add(
        &mut self,
        context: &mut Context<'_>,
        name: &str,
        key_sha256: [u8; 32],
        scope: BouncerScope,
    ) -> Result<Outcome, Refusal> {
        check_name("a bouncer's name", name)?;
        if self.bouncers.contains_key(name) {
            return Err(Refusal::BouncerExists { name: name.to_owned() });
        }
        if self.bouncers.size() >= MAX_BOUNCERS {
            return Err(Refusal::Full {
                what: "the list of bouncers".to_owned(),
                limit: MAX_BOUNCERS as u64,
            });
        }
        let bouncer = Bouncer {
            name: name.to_owned(),
            key_sha256,
            created_by: context.actor.to_string(),
            created_at: context.now,
            scope,
        };
        self.bouncers.insert_mut(name.to_owned(), bouncer);
        Ok(Outcome::Done)
    }

    pub(super) fn bouncer_remove(&mut self, name: &str) -> Result<Outcome, Refusal> {
        if self.bouncers.remove_mut(name) {
            Ok(Outcome::Done)
        } else {
            Err(Refusal::NoBouncer { name: name.chars().take(63).collect() })
        }
    }
}
