//! Roles, and the actors that have them.

use crate::{Actor, people::SignedIn};
use netguard_core::identity::{Role, SpiffeId};

stored! {
    enum Role {
        Sensor,
        Responder,
        Coordinator,
        AdminViewer,
        AdminOperator,
        AdminOwner,
        Bouncer,
        #[since(4)]
        Relay,
        #[since(4)]
        Console,
        #[since(5)]
        Decoy,
    }
}

stored! { struct SpiffeId { cluster: String, role: Role, id: String } }

stored! {
    enum Actor {
        Identity(identity: SpiffeId),
        Judge(node: u64),
        Leader(node: u64),
        #[since(4)]
        Person(person: SignedIn),
    }
}
