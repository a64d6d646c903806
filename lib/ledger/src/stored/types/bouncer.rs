//! Bouncers, and the removed decisions that they fetch.

use crate::{Bouncer, BouncerScope, Removal, removals::Removals, stored::standard::Map};
use netguard_core::{
    decision::{DecisionId, Origin, Ports, Verb},
    net::Prefix,
    time::Timestamp,
};

stored! {
    struct Bouncer {
        name: String,
        key_sha256: [u8; 32],
        created_by: String,
        created_at: Timestamp,
        #[since(6, absent = BouncerScope::EveryBlock)]
        scope: BouncerScope,
    }
}

stored! { enum BouncerScope { EveryBlock, AllPorts, Closing(ports: Ports) } }

stored! {
    struct Removals { entries: Map<u64, Removal>, removed_so_far: u64, complete_after: u64 }
    derived { newest }
}

stored! { struct Removal { revision: u64, decision: DecisionId, origin: Origin, verb: Verb, source: Prefix } }
