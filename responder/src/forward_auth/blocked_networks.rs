//! The blocks that apply to websites, for a thread that keeps a copy of them.

use super::{ForwardAuth, OpenReason};
use netguard_core::{
    decision::{Ports, Target, Verb},
    net::Prefix,
    plan::{Element, Layout},
    time::Timestamp,
};
use std::sync::{
    MutexGuard, PoisonError,
    mpsc::{Receiver, SyncSender, sync_channel},
};

/// Most changes that wait. Beyond them, comparing all blocks is no slower.
const QUEUE: usize = 4_096;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum BlockChange {
    /// The block of this network has begun, has ended or has another end.
    Of(Prefix),
    /// Any block may have changed.
    All,
}

/// The end of the queue at which changes are sent.
#[derive(Debug)]
pub(super) struct Follower {
    changes: SyncSender<BlockChange>,
    has_missed: bool,
}

impl ForwardAuth {
    fn follower(&self) -> MutexGuard<'_, Option<Follower>> {
        self.0.follower.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns a queue with the changes from now on, which ends with [`Self::stop_following`].
    pub(crate) fn follow_blocks(&self) -> Receiver<BlockChange> {
        let (changes, receiver) = sync_channel(QUEUE);
        *self.follower() = Some(Follower { changes, has_missed: false });
        receiver
    }

    pub(crate) fn stop_following(&self) {
        *self.follower() = None;
    }

    /// Returns whether the queue has been full since the last call.
    pub(crate) fn take_missed_changes(&self) -> bool {
        self.follower().as_mut().is_some_and(|follower| std::mem::take(&mut follower.has_missed))
    }

    pub(super) fn announce(&self, changes: impl IntoIterator<Item = BlockChange>) {
        if let Some(follower) = &mut *self.follower() {
            follower.has_missed |=
                changes.into_iter().any(|change| follower.changes.try_send(change).is_err());
        }
    }

    pub(super) fn announce_elements<'a>(&self, elements: impl Iterator<Item = &'a Element>) {
        self.announce(elements.filter_map(blocked_network).map(BlockChange::Of));
    }

    /// Returns the end of the block of exactly this network. It may have passed.
    pub(crate) fn end_of_block(&self, network: Prefix) -> Option<Timestamp> {
        let sources = (self.open_reason() == OpenReason::Closed).then(|| self.read())?;
        let end_at =
            |ports| sources.get(&Element { verb: Verb::Block, target: Target::of_source(network, ports) });
        [None, Some(Ports::Web)].into_iter().filter_map(end_at).map(|block| block.expires_at).max()
    }

    /// Returns the networks that have a block, with its end.
    pub(crate) fn blocked_networks(&self) -> Vec<(Timestamp, Prefix)> {
        // An empty layout covers everything, and contains nothing.
        let all = self.read().stale_elements(&Layout::default());
        all.iter().filter_map(blocked_network).filter_map(|it| Some((self.end_of_block(it)?, it))).collect()
    }
}

fn blocked_network(element: &Element) -> Option<Prefix> {
    element.target.source().filter(|_| element.verb == Verb::Block)
}
