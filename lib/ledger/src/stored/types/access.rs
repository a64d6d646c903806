//! Access rules, sites, trusted lists and allowed names.

use crate::{Access, AccessCommand, AllowedName, Ranges, RuleTrial, stored::standard::Map};
use netguard_core::{
    content::ContentDigest,
    net::{AddressSet, Prefix},
    policy::{AccessRule, Mode, PortRange, Risk, Site, Source, Unlocated},
    time::Timestamp,
};

stored! { enum Unlocated { Pass, Deny } }
stored! { enum Risk { Certificates, OldDatabase, KnownClients } }
stored! { struct PortRange { is_udp: bool, first: u16, last: u16 } }
stored! { struct RuleTrial { canaries: Vec<String>, promoted: Option<AccessRule> } }

stored! {
    enum Source {
        Prefix(prefix: Prefix),
        List(name: String),
        Country(code: String),
        As(number: u32),
        Located,
    }
}

stored! {
    struct AccessRule {
        mode: Mode,
        ports: Vec<PortRange>,
        sites: Vec<String>,
        group: Option<String>,
        only: Vec<Source>,
        deny: Vec<Source>,
        challenge: Vec<Source>,
        unknown: Option<Unlocated>,
        accept: Vec<Risk>,
    }
}

stored! {
    struct Site {
        requests_per_second: Option<u32>,
        mode: Option<Mode>,
        always: Vec<String>,
        never: Vec<String>,
        contact: String,
    }
}

stored! {
    struct Access {
        ranges: Map<Source, Ranges>,
        chunks: Map<u64, Vec<u8>>,
        trials: Map<String, RuleTrial>,
        names: Map<String, AllowedName>,
        keys: Vec<[u8; 32]>,
        key_made_at: Timestamp,
    }
}

stored! {
    struct Ranges { addresses: AddressSet, created_at: Option<Timestamp>, accepted_at: Option<Timestamp> }
}

stored! {
    struct AllowedName {
        reason: String,
        added_by: String,
        added_at: Timestamp,
        expires_at: Option<Timestamp>,
        addresses: Vec<(Prefix, Option<Timestamp>)>,
        failure: Option<(Timestamp, String)>,
    }
}

stored! {
    enum AccessCommand {
        Chunk { offset: u64, bytes: Vec<u8> },
        SetRanges { source: Source, digest: ContentDigest, created_at: Option<Timestamp> },
        RemoveRanges { source: Source },
        AcceptRanges { source: Source },
        Trial { rule: String, trial: RuleTrial },
        Key { key: [u8; 32] },
        AllowName { name: String, reason: String, expires_at: Option<Timestamp>, addresses: Vec<Prefix> },
        RemoveName { name: String },
        Resolved { name: String, answer: Result<Vec<Prefix>, String> },
    }
}
