//! The replacement of the certificate authorities.

use super::Role;
use crate as ledger;
use crate::stored::{Map, v3::Timestamp};
use std::collections::BTreeSet;

stored! {
    pub(crate) struct AuthorityState for ledger::AuthorityState {
        rotation: Option<Rotation>,
        begun: u64,
        keys: [u8; 32],
    }
}

stored! {
    pub(crate) struct Rotation for ledger::Rotation {
        number: u64,
        keys: [u8; 32],
        step: RotationStep,
        begun_by: String,
        begun_at: Timestamp,
        ready: BTreeSet<u64>,
        renewed: Map<(Role, String), Timestamp>,
    }
}

stored! {
    pub enum RotationStep for ledger::RotationStep { Distribute, Renew, Present }
}

stored! {
    pub enum AuthorityCommand for ledger::AuthorityCommand {
        Begin { keys: [u8; 32], replaces: bool },
        Ready { number: u64, step: RotationStep, node: u64 },
        Advance { number: u64, step: RotationStep },
    }
}
