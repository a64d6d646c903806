//! Resolves the DNS names on the allowlist.

use super::commit;
use futures_util::future::join_all;
use netguard_cluster::{raft::Consensus, wall_clock::now};
use netguard_core::net::{Prefix, Publisher};
use netguard_daemon::ticks;
use netguard_ledger::{AccessCommand, MAX_NAME_ADDRESSES};
use std::{collections::BTreeSet, time::Duration};
use tokio::{net::lookup_host, time::timeout};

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
