//! Honeytokens, and the requested ports of decoys.

use crate::{DecoyCommand, Honeytoken, RequestedPort, decoys::Decoys, stored::standard::Map};
use netguard_core::{honeytoken::HoneytokenKind, time::Timestamp};

stored! { enum HoneytokenKind { Login, Key, Link, Record, Document } }
stored! { struct RequestedPort { protocol: String, port: u16, open: bool } }

stored! {
    struct Honeytoken {
        id: String,
        kind: HoneytokenKind,
        place: String,
        credential: Option<[u8; 32]>,
        link: Option<[u8; 32]>,
        created_by: String,
        created_at: Timestamp,
        last_used: Option<Timestamp>,
    }
}

stored! {
    struct Decoys {
        honeytokens: Map<String, Honeytoken>,
        ports: Map<String, Vec<RequestedPort>>,
        changes: u64,
    }
}

stored! {
    enum DecoyCommand {
        AddHoneytoken {
            id: String,
            kind: HoneytokenKind,
            place: String,
            credential: Option<[u8; 32]>,
            link: Option<[u8; 32]>,
        },
        RevokeHoneytoken { id: String },
        HoneytokenUsed { id: String },
        RequestPort { decoy: String, protocol: String, port: u16, open: bool },
        Remove { decoy: String },
    }
}
