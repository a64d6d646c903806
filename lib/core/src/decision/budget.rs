//! The classes of automatic decisions that are limited separately.

use super::{Proof, Verb};

/// The limit of new decisions that an automatic decision counts towards. Anybody can cause decisions with forged
/// packets, so these must not use up the limit of proven attackers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Budget {
    /// Decisions about sources that have proven their address.
    Proven,
    /// Decisions about sources whose address may be forged.
    Forgeable,
    Shields,
}

impl Budget {
    pub const ALL: [Self; 3] = [Self::Proven, Self::Forgeable, Self::Shields];

    #[must_use]
    pub fn of(verb: Verb, proof: Proof) -> Self {
        match verb {
            Verb::Shield => Self::Shields,
            _ if proof >= Proof::Handshake => Self::Proven,
            _ => Self::Forgeable,
        }
    }
}
