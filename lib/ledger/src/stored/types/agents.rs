//! Agents, the tokens with which they enrol, and the networks that sensors report.

use crate::{
    Agent, Applicant, CountedToken, EnrolmentRefusal, Join, RefusedEnrolments, ReportedNetworks, Revocation,
    SensorLocation, Token, TokenId, TokenState, agents::Registry, departures::Departed,
    stored::standard::Map,
};
use netguard_core::{
    identity::{Role, TokenUses},
    net::Prefix,
    time::Timestamp,
};
use std::{collections::BTreeSet, net::IpAddr};

stored! { struct TokenId(u64) }

stored! {
    struct Registry {
        agents: Map<(Role, String), Agent>,
        tokens: Map<TokenId, Token>,
        closed: Map<u64, TokenId>,
        closed_so_far: u64,
        next_node_id: u64,
        #[since(5, absent = Departed::default())]
        departed: Departed,
    }
    derived { by_end, places, sensors }
}

stored! {
    struct Departed { agents: Map<(Role, String), Agent> }
    derived { by_end }
}

stored! {
    struct Agent {
        role: Role,
        id: String,
        enrolled_at: Timestamp,
        certificate_expires_at: Timestamp,
        revoked: Option<Revocation>,
        token: Option<TokenId>,
        node_id: Option<u64>,
        #[since(4, absent = None)]
        place: Option<SensorLocation>,
        #[since(5, absent = None)]
        applicant: Option<Applicant>,
        #[since(5, absent = false)]
        ephemeral: bool,
        #[since(5, absent = None)]
        left_at: Option<Timestamp>,
    }
}

stored! { struct Revocation { by: String, at: Timestamp, reason: String } }
stored! { struct Applicant { key_sha256: [u8; 32], machine_sha256: [u8; 32] } }

stored! {
    struct SensorLocation {
        from: IpAddr,
        pinned: ReportedNetworks,
        learned: ReportedNetworks,
        unconfirmed: ReportedNetworks,
    }
}

stored! {
    struct ReportedNetworks {
        networks: BTreeSet<Prefix>,
        addresses: BTreeSet<IpAddr>,
        log_hosts: BTreeSet<IpAddr>,
    }
}

stored! {
    struct Token {
        id: TokenId,
        secret_sha256: [u8; 32],
        role: Role,
        name: Option<String>,
        created_by: String,
        created_at: Timestamp,
        expires_at: Timestamp,
        state: TokenState,
        #[since(5, absent = None)]
        uses: Option<TokenUses>,
    }
}

stored! {
    enum TokenState {
        Open,
        Used { by: String, at: Timestamp },
        Revoked { by: String, at: Timestamp },
        Expired,
    }
}

stored! { struct TokenUses { limit: u32, spent: u32, with_responder: bool, ephemeral: bool } }

stored! {
    struct CountedToken {
        id: TokenId,
        secret_sha256: [u8; 32],
        role: Role,
        name: Option<String>,
        ttl_seconds: u64,
        uses: TokenUses,
    }
}

stored! {
    struct Join {
        token: TokenId,
        secret_sha256: [u8; 32],
        role: Role,
        agent: String,
        applicant: Applicant,
        certificate_expires_at: Timestamp,
    }
}

stored! {
    struct RefusedEnrolments {
        why: EnrolmentRefusal,
        source: Option<Prefix>,
        sources: u64,
        attempts: u64,
        token: Option<TokenId>,
        since: Timestamp,
    }
}

stored! {
    enum EnrolmentRefusal {
        Malformed, OtherCluster, Unknown, WrongSecret, Used, Expired, Revoked, OtherRole, BadRequest, TooMany,
    }
}
