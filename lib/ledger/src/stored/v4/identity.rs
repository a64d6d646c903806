//! Roles, and who acts in them.

use super::SignedIn;
use crate as ledger;
use netguard_core::identity;

stored! {
    pub enum Role for identity::Role {
        Sensor, Responder, Coordinator, AdminViewer, AdminOperator, AdminOwner, Bouncer, Relay, Console,
    }
    without { Decoy }
}

stored! {
    pub struct SpiffeId for identity::SpiffeId { cluster: String, role: Role, id: String }
}

stored! {
    pub enum Actor for ledger::Actor {
        Identity(identity: SpiffeId), Judge(node: u64), Leader(node: u64), Person(person: SignedIn),
    }
}
