//! Answers repeated requests without applying them again.

use super::{Applied, Outcome, RequestId};
use rpds::RedBlackTreeMapSync;

/// Maximum number of requests whose outcomes are kept, so that a repeated request is answered and not applied
/// again. Clients repeat a request for 10 s, in which up to 400 commands a second are applied.
pub const MAX_CACHED_REQUESTS: usize = 4096;
/// Maximum number of decisions that are kept of an outcome. A repeated request that lifted many gets only the
/// first of them, and the number of all.
pub(super) const MAX_CACHED_DECISIONS: usize = 16;

/// The outcomes of the latest requests, oldest first.
#[derive(Debug, Clone, Default)]
pub(crate) struct RequestCache {
    pub(crate) answers: RedBlackTreeMapSync<RequestId, Applied>,
    pub(crate) order: RedBlackTreeMapSync<u64, RequestId>,
    pub(crate) next: u64,
}

impl RequestCache {
    pub(super) fn get(&self, id: RequestId) -> Option<&Applied> {
        self.answers.get(&id)
    }

    pub(super) fn insert(&mut self, id: RequestId, mut applied: Applied) {
        if let Ok(Outcome::Decisions(decisions) | Outcome::Lifted { first: decisions, .. }) =
            &mut applied.outcome
        {
            decisions.truncate(MAX_CACHED_DECISIONS);
        }
        if let Ok(Outcome::Undone(undone)) = &mut applied.outcome {
            undone.restored.truncate(MAX_CACHED_DECISIONS);
            undone.lifted.truncate(MAX_CACHED_DECISIONS);
        }
        self.answers.insert_mut(id, applied);
        self.order.insert_mut(self.next, id);
        self.next += 1;
        while self.order.size() > MAX_CACHED_REQUESTS {
            let Some((oldest, id)) = self.order.first().map(|(oldest, id)| (*oldest, *id)) else { break };
            self.order.remove_mut(&oldest);
            self.answers.remove_mut(&id);
        }
    }
}
