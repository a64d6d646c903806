//! The data that an expression can read.

use crate::logs::{Event, stash::Stashes};

/// The event that an expression reads, and its surroundings.
#[derive(Debug, Clone, Copy)]
pub struct Scope<'a> {
    pub(super) event: &'a Event,
    pub(super) queue: &'a [Event],
    pub(super) stashes: Option<&'a Stashes>,
}

impl<'a> Scope<'a> {
    #[must_use]
    pub const fn new(event: &'a Event) -> Self {
        Self { event, queue: &[], stashes: None }
    }

    /// Adds the events of a bucket. Conditions read them as `queue.Queue`.
    #[must_use]
    pub const fn with_queue(self, queue: &'a [Event]) -> Self {
        Self { queue, ..self }
    }

    pub(in crate::logs) const fn with_stashes(self, stashes: &'a Stashes) -> Self {
        Self { stashes: Some(stashes), ..self }
    }
}
