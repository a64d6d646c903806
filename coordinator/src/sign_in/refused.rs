//! Writes refused attempts to sign in to the audit trail.
//!
//! Invariant: there is at most one entry a minute, regardless of the number of attempts, and it counts all of them.

use netguard_cluster::raft::Consensus;
use netguard_core::trace::TraceParent;
use netguard_daemon::ticks::Ticks;
use netguard_ledger::{Actor, Command, PeopleCommand, RefusedSignIn, RequestId};
use std::{
    collections::BTreeMap,
    net::IpAddr,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

const WRITE_INTERVAL: Duration = Duration::from_secs(60);
/// Maximum number of names and addresses in an entry. All others are counted together.
const MAX_LISTED: usize = 20;

/// The attempts that are not in the audit trail yet, by name and address.
#[derive(Debug, Default)]
pub(super) struct RefusedAttempts {
    counts: Mutex<BTreeMap<(String, Option<IpAddr>), u64>>,
}

impl RefusedAttempts {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<(String, Option<IpAddr>), u64>> {
        self.counts.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn add(&self, name: String, address: Option<IpAddr>, attempts: u64) {
        let mut counts = self.lock();
        let mut key = (name, address);
        if counts.len() >= MAX_LISTED && !counts.contains_key(&key) {
            key = (String::new(), None);
        }
        let count = counts.entry(key).or_default();
        *count = count.saturating_add(attempts);
    }

    fn take(&self) -> Vec<RefusedSignIn> {
        let counts = std::mem::take(&mut *self.lock());
        counts
            .into_iter()
            .map(|((name, address), attempts)| RefusedSignIn { name, address, attempts })
            .collect()
    }

    /// Writes the attempts to the audit trail until the coordinator stops.
    pub(super) async fn record(&self, consensus: Consensus) {
        let mut tick = Ticks::every(WRITE_INTERVAL);
        loop {
            tick.tick().await;
            let refused = self.take();
            if refused.is_empty() {
                continue;
            }
            let command = Command::People(PeopleCommand::NotSignedIn { refused: refused.clone() });
            let (id, actor) = (RequestId(rand::random()), Actor::Leader(consensus.node_id()));
            if let Err(error) = consensus.propose(id, actor, TraceParent::default(), command).await {
                tracing::warn!(%error, "could not write refused sign-ins to the audit trail, trying again");
                refused.into_iter().for_each(|again| self.add(again.name, again.address, again.attempts));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_of_attempts_becomes_a_short_entry_that_counts_all_of_them() {
        let attempts = RefusedAttempts::default();
        for number in 0..10_000_u32 {
            attempts.add(format!("user-{}", number % 700), Some(IpAddr::V4(number.into())), 1);
        }
        let refused = attempts.take();
        assert!(refused.len() <= MAX_LISTED + 1, "{}", refused.len());
        assert_eq!(refused.iter().map(|refused| refused.attempts).sum::<u64>(), 10_000);
        assert_eq!(attempts.take(), []);
    }
}
