//! Roles with that of decoys, and the types that name agents.

use crate as ledger;
use crate::{
    parts,
    stored::{
        Map,
        v3::{Revocation, Timestamp, TokenId, TokenState},
        v4::{RotationStep, SensorLocation, SignedIn},
    },
};
use netguard_core::identity;
use std::collections::BTreeSet;

stored! {
    pub enum Role for identity::Role {
        Sensor, Responder, Coordinator, AdminViewer, AdminOperator, AdminOwner, Bouncer, Relay, Console, Decoy,
    }
}

stored! {
    pub struct SpiffeId for identity::SpiffeId { cluster: String, role: Role, id: String }
}

stored! {
    pub enum Actor for ledger::Actor {
        Identity(identity: SpiffeId), Judge(node: u64), Leader(node: u64), Person(person: SignedIn),
    }
}

stored! {
    pub(crate) struct Registry for parts::Registry {
        agents: Map<(Role, String), Agent>,
        tokens: Map<TokenId, Token>,
        closed: Map<u64, TokenId>,
        closed_so_far: u64,
        next_node_id: u64,
        departed: Departed,
    }
    derived { by_end, places, sensors }
}

stored! {
    pub(crate) struct Departed for parts::Departed { agents: Map<(Role, String), Agent> }
    derived { by_end }
}

stored! {
    pub(crate) struct Agent for ledger::Agent {
        role: Role,
        id: String,
        enrolled_at: Timestamp,
        certificate_expires_at: Timestamp,
        revoked: Option<Revocation>,
        token: Option<TokenId>,
        node_id: Option<u64>,
        place: Option<SensorLocation>,
        applicant: Option<Applicant>,
        ephemeral: bool,
        left_at: Option<Timestamp>,
    }
}

stored! {
    pub(crate) struct Token for ledger::Token {
        id: TokenId,
        secret_sha256: [u8; 32],
        role: Role,
        name: Option<String>,
        created_by: String,
        created_at: Timestamp,
        expires_at: Timestamp,
        state: TokenState,
        uses: Option<TokenUses>,
    }
}

stored! {
    pub struct TokenUses for identity::TokenUses { limit: u32, spent: u32, with_responder: bool, ephemeral: bool }
}

stored! {
    pub struct CountedToken for ledger::CountedToken {
        id: TokenId,
        secret_sha256: [u8; 32],
        role: Role,
        name: Option<String>,
        ttl_seconds: u64,
        uses: TokenUses,
    }
}

stored! {
    pub struct Applicant for ledger::Applicant { key_sha256: [u8; 32], machine_sha256: [u8; 32] }
}

stored! {
    pub struct Join for ledger::Join {
        token: TokenId,
        secret_sha256: [u8; 32],
        role: Role,
        agent: String,
        applicant: Applicant,
        certificate_expires_at: Timestamp,
    }
}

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
