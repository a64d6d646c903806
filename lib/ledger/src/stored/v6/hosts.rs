//! Hosts with their labels and former names.

use crate::{
    hosts,
    stored::{
        Map,
        v3::{Timestamp, TokenId},
        v5::CountedToken,
    },
};
use std::collections::{BTreeMap, BTreeSet};

stored! {
    pub(crate) struct Hosts for hosts::Hosts {
        labels: Map<String, BTreeMap<String, String>>,
        former: Map<String, FormerHolder>,
        replacements: Map<String, TokenId>,
        coordinators: Map<u64, String>,
        lost_coordinators: BTreeSet<String>,
    }
}

stored! {
    pub(crate) struct FormerHolder for hosts::FormerHolder {
        generation: u64,
        next_generation: u64,
        renamed: Option<(String, u64)>,
        kept_until: Timestamp,
    }
}

stored! {
    pub enum HostCommand for hosts::HostCommand {
        Remove,
        Rename { to: String },
        Replace(token: Box<CountedToken>),
        Label(labels: BTreeMap<String, String>),
        Coordinator { node: u64 },
    }
}
