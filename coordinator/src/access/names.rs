//! Resolves the DNS names on the allowlist and in access rules.

use super::commit;
use futures_util::future::join_all;
use netguard_cluster::{raft::Consensus, wall_clock::now};
use netguard_core::{
    net::{AddressSet, Prefix, Publisher, dns_name},
    policy::Source,
};
use netguard_daemon::ticks;
use netguard_ledger::{AccessCommand, Ledger, MAX_NAME_ADDRESSES};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};
use tokio::{
    net::lookup_host,
    time::{Instant, timeout},
};

const INTERVAL: Duration = Duration::from_secs(30);
const TIMEOUT: Duration = Duration::from_secs(8);

/// Never returns.
pub(super) async fn follow(consensus: &Consensus) {
    loop {
        let names = consensus.ledger().access().names.clone();
        for ((name, known), answer) in
            names.iter().zip(join_all(names.keys().map(|name| resolve(name))).await)
        {
            if known.expires_at.is_some_and(|at| at <= now()) {
                commit(consensus, AccessCommand::RemoveName { name: name.clone() }).await;
            } else if known.after(answer.clone(), now()) != *known {
                commit(consensus, AccessCommand::Resolved { name: name.clone(), answer }).await;
            }
        }
        ticks::pause(INTERVAL).await;
    }
}

/// Returns the IPv4 addresses of a name, and the /64 of each IPv6 address: the router has the name, and a laptop connects.
///
/// Errors: why the answer cannot be used, in words.
pub(crate) async fn resolve(name: &str) -> Result<Vec<Prefix>, String> {
    let answer =
        timeout(TIMEOUT, lookup_host((name, 0))).await.map_err(|_| "the DNS server does not answer")?;
    let addresses = answer.map_err(|error| format!("it cannot be resolved: {error}"))?.map(|it| it.ip());
    let found: BTreeSet<_> = addresses
        .filter(|it| !it.is_unspecified() && !it.is_loopback())
        .map(|it| Prefix::containing(it, 64))
        .collect();
    match found.len() {
        0 => Err("it points to no host".to_owned()),
        count if count > MAX_NAME_ADDRESSES => {
            Err(format!("it has more than {MAX_NAME_ADDRESSES} addresses, so it is probably behind a proxy"))
        }
        _ if found.iter().any(|it| Publisher::of(it.address()) == Some(Publisher::Cdn)) => {
            Err("it points to a CDN: use a name that is not proxied".to_owned())
        }
        _ => Ok(found.into_iter().collect()),
    }
}

/// Returns the DNS name that a source is. A feed with that name takes precedence.
pub(crate) fn of_source<'a>(ledger: &Ledger, source: &'a Source) -> Option<&'a str> {
    let Source::List(name) = source else { return None };
    (name.contains('.') && dns_name(name).is_some() && ledger.feed(name).is_none()).then_some(name)
}

/// The latest answers for the DNS names in the policy.
#[derive(Debug, Default)]
pub(super) struct PolicyNames {
    pub(super) answers: BTreeMap<String, Result<AddressSet, String>>,
    resolved_at: Option<Instant>,
}

impl PolicyNames {
    pub(super) async fn update(&mut self, ledger: &Ledger) {
        let names: Vec<&str> =
            ledger.needed_sources().into_iter().filter_map(|source| of_source(ledger, source)).collect();
        if self.answers.keys().eq(&names) && self.resolved_at.is_some_and(|at| at.elapsed() < INTERVAL) {
            return;
        }
        let answers = join_all(names.iter().map(|name| resolve(name))).await;
        self.answers = names
            .into_iter()
            .zip(answers)
            .map(|(name, answer)| (name.to_owned(), answer.map(AddressSet::from_iter)))
            .collect();
        self.resolved_at = Some(Instant::now());
    }
}
