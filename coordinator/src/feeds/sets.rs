//! The sets of feeds: in the store of content, and in memory for the judge and for `explain`.

use crate::{content::ContentHub, enforcement::rollouts::truncate_reason};
use netguard_cluster::raft::Consensus;
use netguard_core::{
    content::ContentDigest,
    feed::{FeedSet, FeedSettings, MAX_SETS_BYTES},
    net::Prefix,
};
use netguard_daemon::{blobs::BlobId, budget::Budget};
use netguard_intel::{Guard, IndicatorSet, NamedSet, ReadFeed, Sets, why_held};
use netguard_ledger::{FetchResult, Ledger};
use std::{
    net::{Ipv4Addr, Ipv6Addr},
    sync::Arc,
    time::Duration,
};
use tokio::{sync::watch, task::spawn_blocking};
use tokio_util::sync::CancellationToken;

/// Interval of searches for sets whose bytes are not here yet.
const RETRY_INTERVAL: Duration = Duration::from_secs(2);

/// The sets of all feeds. Clones share them.
#[derive(Debug, Clone)]
pub struct FeedSets {
    content: ContentHub,
    pub(crate) budget: Budget,
    enabled: watch::Sender<Arc<Sets>>,
}

impl FeedSets {
    /// Follows the ledger until `stop`.
    pub(crate) fn start(
        consensus: Consensus,
        content: ContentHub,
        budget: Budget,
        stop: &CancellationToken,
    ) -> Self {
        let sets = Self { content, budget, enabled: watch::Sender::default() };
        tokio::spawn(stop.clone().run_until_cancelled_owned(sets.clone().follow(consensus)));
        sets
    }

    /// Returns the sets of the enabled feeds.
    #[must_use]
    pub fn current(&self) -> Arc<Sets> {
        self.enabled.borrow().clone()
    }

    #[must_use]
    pub fn watch(&self) -> watch::Receiver<Arc<Sets>> {
        self.enabled.subscribe()
    }

    /// Returns the set of an enabled feed, once this version of it is in memory.
    pub(crate) fn loaded(&self, feed: &str, version: u64) -> Option<NamedSet> {
        self.current().iter().find(|known| known.feed == feed && known.version == version).cloned()
    }

    pub(super) fn is_stored(&self, stored: &FeedSet) -> bool {
        self.content.store().contains(BlobId(stored.digest.0))
    }

    /// Reads a set, from another coordinator if necessary. `None`: no live one has it.
    pub(crate) async fn read(&self, stored: &FeedSet) -> Option<Arc<IndicatorSet>> {
        // Reading removes a damaged file, which the second attempt replaces.
        for _ in 0..2 {
            self.content.fetch(stored.digest, stored.size, None).await.ok()?;
            let (store, id) = (self.content.store().clone(), BlobId(stored.digest.0));
            if let Ok(Some(set)) =
                spawn_blocking(move || IndicatorSet::from_bytes(store.read(id).ok()?).ok()).await
            {
                return Some(Arc::new(set));
            }
        }
        None
    }

    /// Has a majority of the coordinators store a set.
    ///
    /// Errors: what to check, in words.
    pub(crate) async fn publish(&self, set: Arc<IndicatorSet>) -> anyhow::Result<ContentDigest> {
        let (store, size) = (self.content.store().clone(), set.bytes().len() as u64);
        anyhow::ensure!(size <= MAX_SETS_BYTES, "its entries take more than {} MiB", MAX_SETS_BYTES >> 20);
        let stored = spawn_blocking(move || store.insert(set.bytes())).await?;
        let id = stored.map_err(|error| {
            anyhow::anyhow!("its entries cannot be stored: {error}; check the coordinator's disk")
        })?;
        self.content.replicate(ContentDigest(id.0), size).await?;
        Ok(ContentDigest(id.0))
    }

    async fn follow(self, consensus: Consensus) {
        let mut revision = self.content.revision();
        loop {
            revision.borrow_and_update();
            let (ledger, mut sets, mut is_complete) = (consensus.ledger(), Vec::new(), true);
            for feed in ledger.feeds().filter(|feed| feed.enabled) {
                let Some(stored) = &feed.set else { continue };
                if let Some(known) = self.loaded(&feed.name, feed.version) {
                    sets.push(known);
                } else if let Some(set) = self.read(stored).await {
                    sets.push(NamedSet { feed: feed.name.clone(), version: feed.version, set });
                } else {
                    sets.extend(self.current().iter().find(|earlier| earlier.feed == feed.name).cloned());
                    is_complete = false;
                }
            }
            drop(ledger);
            self.enabled.send_replace(Arc::new(Sets::new(sets)));
            tokio::select! {
                changed = revision.changed() => if changed.is_err() { return },
                () = tokio::time::sleep(RETRY_INTERVAL), if !is_complete => {}
            }
        }
    }
}

/// Returns the guard that refuses what is never blocked, and the addresses of our hosts.
pub(crate) fn guard_of(ledger: &Ledger, settings: &FeedSettings, budget: Budget) -> Guard {
    let families = [Ipv4Addr::UNSPECIFIED.into(), Ipv6Addr::UNSPECIFIED.into()];
    let hosts = families.into_iter().flat_map(|any| ledger.hosts_within(Prefix::containing(any, 0)));
    let protected = ledger
        .never_block()
        .entries()
        .map(|entry| entry.prefix)
        .filter(|it| ledger.allowlist_entry(it).is_none());
    let ours = protected.chain(hosts.map(|(address, _)| Prefix::host(address))).collect();
    Guard {
        allow_reserved: settings.allow_reserved,
        ours,
        max_bytes: Some(budget.feed_bytes()),
        allowed: ledger.allowlist().map(|entry| entry.prefix).collect(),
    }
}

/// Compares new entries with those in use. Returns what the ledger records, and the set to publish before that.
pub(crate) fn result_of(
    read: ReadFeed,
    cursor: String,
    in_use: Option<&IndicatorSet>,
) -> (FetchResult, Arc<IndicatorSet>) {
    let (why, bytes) = (why_held(in_use, &read), read.set.bytes());
    let set =
        FeedSet { digest: ContentDigest::of(bytes), size: bytes.len() as u64, summary: read.summary, cursor };
    let result = match why {
        Some(why) => FetchResult::Held { set, why: truncate_reason(why) },
        None => FetchResult::Set(set),
    };
    (result, Arc::new(read.set))
}
