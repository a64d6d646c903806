//! Takes copies of subjects from the judge's thread, and passes those of other coordinators to it.

use super::{
    JudgeCommand, JudgeHandle, JudgeQuery,
    worker::{JudgeContext, JudgeThread},
};
use netguard_core::shard::NodeId;
use netguard_judge::{CopyPage, CopyRequest};

/// A page of another coordinator's subjects.
#[derive(Debug)]
pub(super) struct Adoption {
    subjects: Vec<u8>,
    is_catching_up: bool,
    /// The coordinators that were live when it was requested.
    live: Vec<NodeId>,
}

impl JudgeHandle {
    pub(crate) async fn copy(&self, request: CopyRequest) -> Option<CopyPage> {
        self.request(|page| JudgeQuery::Copy { request, page }).await
    }

    /// Returns `false` if the page has to be read again.
    pub(crate) async fn adopt(&self, subjects: Vec<u8>, is_catching_up: bool, live: &[NodeId]) -> bool {
        let adoption = Adoption { subjects, is_catching_up, live: live.to_vec() };
        self.request(|done| JudgeQuery::Adopt { adoption, done }).await.unwrap_or(false)
    }

    /// Lets evidence wait for some seconds, or ends that. Without its history, a familiar client may look like a sweep.
    pub(crate) async fn hold(&self, is_held: bool) {
        // If the judge has ended, it needs no message.
        let _ = self.commands.send(JudgeCommand::Hold(is_held)).await;
    }
}

impl JudgeThread {
    pub(super) fn adopt(&mut self, page: &Adoption, context: &JudgeContext) -> bool {
        // This judge may have become the owner meanwhile, and have newer evidence than the page.
        if !page.is_catching_up && self.consensus.cluster().borrow().live != page.live {
            return false;
        }
        if !self.judge.adopt(&page.subjects, page.is_catching_up, context.ledger.policy(), context.now) {
            self.metrics.count_dropped("judging", "copies_malformed", 1);
        }
        true
    }
}
