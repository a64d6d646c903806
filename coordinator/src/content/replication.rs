//! Fetches the bytes that the ledger requires, and deletes all others.

use super::{ContentHub, ContentRevision, blob_id, unused::UnusedFiles};
use netguard_cluster::peer_client::peer_client;
use netguard_core::content::ContentDigest;
use netguard_daemon::blobs::BlobId;
use netguard_proto::peer::StoreContentRequest;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{MutexGuard, PoisonError},
    time::Duration,
};
use tokio::{
    task::JoinSet,
    time::{Instant, timeout},
};

/// Interval between requests for missing bytes.
const RETRY_INTERVAL: Duration = Duration::from_secs(2);
/// Interval at which unused files are deleted.
const CLEAN_UP_INTERVAL: Duration = Duration::from_secs(60);
/// After this number of attempts, about a minute, missing bytes are reported in the log.
const LOGGED_ATTEMPT: u32 = 30;
/// Time in which the other coordinators have to store new bytes: 64 MiB at 2 MiB a second, after other transfers.
const STORE_TIMEOUT: Duration = Duration::from_secs(60);

/// Why new bytes are not safe.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "only {stored} of the {needed} coordinators that are needed have stored it: check the others with \
     `netguard coordinators status`, and their disks"
)]
pub(crate) struct NotReplicated {
    stored: usize,
    needed: usize,
}

/// Publishes each change of the content in the ledger.
pub(super) async fn follow_ledger(hub: ContentHub) {
    let mut applied = hub.shared.consensus.applied();
    loop {
        applied.borrow_and_update();
        let ledger = hub.shared.consensus.ledger();
        hub.shared.revision.send_if_modified(|known| {
            let has_changed = known.changes != ledger.content_changes() || known.ledger_id != ledger.id();
            if has_changed {
                *known =
                    ContentRevision { ledger_id: ledger.id().to_owned(), changes: ledger.content_changes() };
            }
            has_changed
        });
        drop(ledger);
        if applied.changed().await.is_err() {
            return;
        }
    }
}

/// Fetches missing bytes from other coordinators, and deletes those that are no longer needed.
pub(super) async fn keep_complete(hub: ContentHub) {
    let (mut revision, mut failed_attempts) = (hub.revision(), 0_u32);
    loop {
        revision.borrow_and_update();
        let needed = hub.shared.consensus.ledger().content_digests();
        let is_complete = hub.fetch_missing(&needed).await;
        failed_attempts = if is_complete { 0 } else { failed_attempts.saturating_add(1) };
        if failed_attempts == LOGGED_ATTEMPT {
            tracing::warn!(
                versions = hub.missing().len(),
                "no live coordinator can send content for sensors that is missing here: check the others with \
                 `netguard coordinators status`; if none has it any more, add it again with `netguard packs add`"
            );
        }
        hub.remove_unused();
        let pause = if is_complete { CLEAN_UP_INTERVAL } else { RETRY_INTERVAL };
        let changed = async {
            tokio::select! {
                _ = revision.changed() => {}
                () = hub.shared.incomplete.notified() => {}
            }
        };
        // After the pause, everything is checked again.
        let _ = timeout(pause, changed).await;
    }
}

impl ContentHub {
    /// Fetches missing bytes. Returns whether none is missing now.
    async fn fetch_missing(&self, needed: &BTreeMap<ContentDigest, u64>) -> bool {
        let mut is_complete = true;
        for (digest, size) in needed {
            if self.shared.store.contains(blob_id(*digest)) {
                continue;
            }
            if let Err(error) = self.fetch(*digest, *size, None).await {
                is_complete = false;
                tracing::debug!(%digest, error = format!("{error:#}"), "cannot fetch content for sensors from another coordinator yet");
            }
        }
        is_complete
    }

    fn remove_unused(&self) {
        // Locked until the files are removed, so that no upload relies on one of them in the meantime.
        let mut unused = self.unused();
        let needed = self.shared.consensus.ledger().content_digests();
        let needed: BTreeSet<BlobId> = needed.into_keys().map(blob_id).collect();
        for id in unused.expired(&self.shared.store.ids(), &needed, Instant::now()) {
            self.shared.store.remove(id);
        }
    }

    /// Keeps bytes for some time, since a command that names them may follow.
    pub(super) fn keep_unused(&self, digest: ContentDigest) {
        self.unused().renew(blob_id(digest), Instant::now());
    }

    fn unused(&self) -> MutexGuard<'_, UnusedFiles> {
        self.shared.unused.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the digests of all versions whose bytes are missing on this coordinator.
    #[must_use]
    pub fn missing(&self) -> Vec<ContentDigest> {
        let needed = self.shared.consensus.ledger().content_digests();
        needed.into_keys().filter(|digest| !self.shared.store.contains(blob_id(*digest))).collect()
    }

    /// Makes other coordinators store the bytes that this one has, until a majority has them.
    ///
    /// Errors: [`NotReplicated`].
    pub(crate) async fn replicate(&self, digest: ContentDigest, size: u64) -> Result<(), NotReplicated> {
        self.keep_unused(digest);
        let (consensus, is_stored) = (&self.shared.consensus, self.shared.store.contains(blob_id(digest)));
        let (voters, live) = {
            let cluster = consensus.cluster();
            let view = cluster.borrow();
            (view.voters.clone(), view.live.clone())
        };
        let needed = voters.len() / 2 + 1;
        let request = StoreContentRequest { sha256: digest.0.to_vec(), size };
        let mut stored = usize::from(is_stored && voters.contains(&consensus.node_id()));
        let mut answers = JoinSet::new();
        for node in live.into_iter().filter(|node| *node != consensus.node_id() && voters.contains(node)) {
            let Some(mut client) = peer_client(consensus, node) else { continue };
            let request = request.clone();
            answers.spawn(async move {
                matches!(timeout(STORE_TIMEOUT, client.store_content(request)).await, Ok(Ok(_)))
            });
        }
        while stored < needed
            && let Some(has_stored) = answers.join_next().await
        {
            stored += usize::from(matches!(has_stored, Ok(true)));
        }
        // The remaining coordinators store the bytes too, even when this request has ended.
        answers.detach_all();
        if stored < needed { Err(NotReplicated { stored, needed }) } else { Ok(()) }
    }
}
