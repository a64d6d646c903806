//! Access rules, sites, trusted lists and allowed names.

use crate::{
    self as ledger,
    stored::{
        Map, NeedsUpgrade, Stored,
        v3::{Mode, Prefix, Timestamp},
        v4::ContentDigest,
    },
};
use netguard_core::{net, policy};

stored! { pub enum Unlocated for policy::Unlocated { Pass, Deny } }
stored! { pub enum Risk for policy::Risk { Certificates, OldDatabase, KnownClients } }
stored! { pub struct PortRange for policy::PortRange { is_udp: bool, first: u16, last: u16 } }
stored! { pub struct RuleTrial for ledger::RuleTrial { canaries: Vec<String>, promoted: Option<AccessRule> } }

stored! {
    pub enum Source for policy::Source {
        Prefix(prefix: Prefix),
        List(name: String),
        Country(code: String),
        As(number: u32),
        Located,
    }
}

stored! {
    pub struct Trusted for policy::Trusted {
        crawlers: Vec<Source>,
        proxies: Vec<Source>,
        monitoring: Vec<Source>,
        scanners: Vec<Source>,
        fronts: Vec<Source>,
    }
}

stored! {
    pub struct AccessRule for policy::AccessRule {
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
    pub struct Site for policy::Site {
        requests_per_second: Option<u32>,
        mode: Option<Mode>,
        always: Vec<String>,
        never: Vec<String>,
        contact: String,
    }
}

stored! {
    pub struct Access for ledger::Access {
        ranges: Map<Source, Ranges>,
        chunks: Map<u64, Vec<u8>>,
        trials: Map<String, RuleTrial>,
        names: Map<String, AllowedName>,
        keys: Vec<[u8; 32]>,
        key_made_at: Timestamp,
    }
}

stored! {
    pub struct Ranges for ledger::Ranges {
        addresses: AddressSet,
        created_at: Option<Timestamp>,
        accepted_at: Option<Timestamp>,
    }
}

stored! {
    pub struct AllowedName for ledger::AllowedName {
        reason: String,
        added_by: String,
        added_at: Timestamp,
        expires_at: Option<Timestamp>,
        addresses: Vec<(Prefix, Option<Timestamp>)>,
        failure: Option<(Timestamp, String)>,
    }
}

stored! {
    pub enum AccessCommand for ledger::AccessCommand {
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

#[derive(Debug, Clone, serde::Serialize, serde::Deserialize)]
pub struct AddressSet(Vec<u8>);

impl Stored for AddressSet {
    type Domain = net::AddressSet;

    fn store(domain: &net::AddressSet) -> Result<Self, NeedsUpgrade> {
        Ok(Self(domain.to_bytes()))
    }

    fn restore(self) -> net::AddressSet {
        net::AddressSet::from_bytes(&self.0).unwrap_or_default()
    }
}
