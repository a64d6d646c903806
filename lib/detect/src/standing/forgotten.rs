//! Erases the standing of addresses on an admin's request.

use super::{Realm, Standings, successes::REALMS};
use crate::{account_name::stored_digest, lanes::LaneTable};
use netguard_core::{net::Prefix, standing::holder, time::Timestamp};
use std::{hash::Hash, net::IpAddr};

/// Digests of the erased addresses, each with the time up to which old lines must not bring it back.
pub(super) type List = Vec<(u32, Timestamp)>;

fn digest(source: IpAddr) -> u32 {
    stored_digest(holder(source).to_string().as_bytes())
}

pub(super) fn erase<K: Copy + Eq + Hash, V>(table: &mut LaneTable<K, V, 1>, key: K) {
    if let Some(slot) = table.find(&key) {
        table.discard(slot);
    }
}

impl Standings {
    /// Carries out those of the cluster's requests that are new.
    pub fn forget(&mut self, requests: &[(IpAddr, Timestamp)]) {
        let list = requests.iter().map(|(source, at)| (digest(*source), *at)).collect();
        let done = std::mem::replace(&mut self.forgotten, list);
        self.is_changed |= done != self.forgotten;
        for (source, _) in requests.iter().filter(|(source, at)| !done.contains(&(digest(*source), *at))) {
            let source = holder(*source);
            REALMS.into_iter().chain([Realm::Web]).for_each(|realm| erase(&mut self.logins, (source, realm)));
            erase(&mut self.visitors, source);
            erase(&mut self.strangers, source);
            erase(&mut self.refused, source);
            self.inside.erase(Prefix::containing(source, 64));
        }
    }

    pub(super) fn is_forgotten(&self, source: IpAddr, success_at: Timestamp) -> bool {
        self.forgotten.iter().any(|(known, at)| success_at <= *at && *known == digest(source))
    }
}
