//! The replacement of the certificate authorities.

use crate::{AuthorityCommand, AuthorityState, Rotation, RotationStep, stored::standard::Map};
use netguard_core::{identity::Role, time::Timestamp};
use std::collections::BTreeSet;

stored! { struct AuthorityState { rotation: Option<Rotation>, begun: u64, keys: [u8; 32] } }

stored! {
    struct Rotation {
        number: u64,
        keys: [u8; 32],
        step: RotationStep,
        begun_by: String,
        begun_at: Timestamp,
        ready: BTreeSet<u64>,
        renewed: Map<(Role, String), Timestamp>,
    }
}

stored! { enum RotationStep { Distribute, Renew, Present } }

stored! {
    enum AuthorityCommand {
        Begin { keys: [u8; 32], replaces: bool },
        Ready { number: u64, step: RotationStep, node: u64 },
        Advance { number: u64, step: RotationStep },
    }
}
