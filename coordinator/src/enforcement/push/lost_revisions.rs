//! Reports that all coordinators have gone back in time, which only the responders that kept running can show.

use crate::enforcement::agents::Components;
use netguard_core::alert::Problem;
use netguard_proto::convert::Condition;
use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

const KIND: &str = "cluster.went_back";
/// Nothing ends this problem, so it is shown for as long as an admin needs to see it. Its alert stays in the history.
const SHOWN_FOR: Duration = Duration::from_secs(3600);

/// The revisions that responders have, and the cluster has not. Clones share them.
#[derive(Debug, Clone)]
pub(super) struct LostRevisions {
    components: Components,
    /// A responder that was behind the others knows of fewer.
    most: Arc<AtomicU64>,
}

impl LostRevisions {
    pub(super) fn new(components: Components) -> Self {
        Self { components, most: Arc::default() }
    }

    /// Reports that a responder is at revision `at`, while the latest one of the cluster is `latest`.
    pub(super) fn report(&self, responder: &str, at: u64, latest: u64) {
        let lost = at.saturating_sub(latest);
        if self.most.fetch_max(lost, Ordering::Relaxed) >= lost {
            return;
        }
        let are = if lost == 1 { "revision is" } else { "revisions are" };
        let what = format!(
            "{lost} {are} gone, since {responder} was at revision {at} and the coordinators are at {latest}: {}",
            Problem::describe(KIND)
        );
        tracing::warn!("{what}");
        self.components.hold("the cluster".to_owned(), Condition { name: KIND.to_owned(), what }, SHOWN_FOR);
    }
}
