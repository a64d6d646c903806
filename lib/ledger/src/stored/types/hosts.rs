//! Hosts with their labels and former names.

use crate::{
    CountedToken, TokenId,
    hosts::{FormerHolder, HostCommand, Hosts},
    stored::standard::Map,
};
use netguard_core::time::Timestamp;
use std::collections::{BTreeMap, BTreeSet};

stored! {
    struct Hosts {
        labels: Map<String, BTreeMap<String, String>>,
        former: Map<String, FormerHolder>,
        replacements: Map<String, TokenId>,
        coordinators: Map<u64, String>,
        lost_coordinators: BTreeSet<String>,
    }
}

stored! {
    struct FormerHolder {
        generation: u64,
        next_generation: u64,
        renamed: Option<(String, u64)>,
        kept_until: Timestamp,
    }
}

stored! {
    enum HostCommand {
        Remove,
        Rename { to: String },
        Replace(token: Box<CountedToken>),
        Label(labels: BTreeMap<String, String>),
        Coordinator { node: u64 },
    }
}
