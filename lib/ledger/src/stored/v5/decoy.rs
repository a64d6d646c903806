//! Honeytokens, and the requested ports of decoys.

use crate as ledger;
use crate::{
    parts,
    stored::{Map, v3::Timestamp},
};
use netguard_core::honeytoken;

stored! { pub enum HoneytokenKind for honeytoken::HoneytokenKind { Login, Key, Link, Record, Document } }
stored! { pub(crate) struct RequestedPort for ledger::RequestedPort { protocol: String, port: u16, open: bool } }

stored! {
    pub(crate) struct Honeytoken for ledger::Honeytoken {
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
    pub(crate) struct Decoys for parts::Decoys {
        honeytokens: Map<String, Honeytoken>,
        ports: Map<String, Vec<RequestedPort>>,
        changes: u64,
    }
}

stored! {
    pub enum DecoyCommand for ledger::DecoyCommand {
        AddHoneytoken { id: String, kind: HoneytokenKind, place: String, credential: Option<[u8; 32]>, link: Option<[u8; 32]> },
        RevokeHoneytoken { id: String },
        HoneytokenUsed { id: String },
        RequestPort { decoy: String, protocol: String, port: u16, open: bool },
        Remove { decoy: String },
    }
}
