//! The commands about feeds.

use netguard_core::{
    decision::DecisionId,
    feed::{Feed, FeedBlocks, FeedSet, FeedSettings},
    net::Prefix,
    time::Timestamp,
};
use serde::Serialize;

/// A command about a feed. A majority of the coordinators has stored the bytes of each set that it names.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub enum FeedCommand {
    /// Adds a feed or replaces its settings, with what an upload or a new confidence gave.
    Set {
        name: String,
        settings: FeedSettings,
        declared: bool,
        result: Option<FetchResult>,
    },
    Enable {
        name: String,
        enabled: bool,
    },
    /// Makes the next try due.
    Refresh {
        name: String,
    },
    /// Uses the set that is held, and resumes blocks that are paused.
    Accept {
        name: String,
    },
    /// Removes a feed. The leader then releases its blocks.
    Remove {
        name: String,
    },
    /// Records a fetch, unless the feed has changed since it began at `revision`.
    Record {
        name: String,
        revision: u64,
        result: FetchResult,
        next_try: Timestamp,
    },
    /// Blocks or renews up to [`crate::MAX_IMPORT`] networks, each with the checks of an import. Prefix `i` becomes
    /// decision `first_id + i`.
    Block {
        name: String,
        first_id: DecisionId,
        prefixes: Vec<Prefix>,
    },
    /// Ends the feed's claims on up to [`crate::MAX_IMPORT`] decisions. Other claims on them stay.
    Release {
        name: String,
        ids: Vec<DecisionId>,
    },
    /// Records that the blocks are equal to the set.
    Blocked {
        name: String,
        blocks: FeedBlocks,
    },
}

/// What a try gave. Each reason has at most 512 bytes, and no control characters.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[expect(clippy::large_enum_variant, reason = "its command is in a box")]
pub enum FetchResult {
    /// A good fetch or upload, also one that found the same set.
    Set(FeedSet),
    Held {
        set: FeedSet,
        why: String,
    },
    Failed {
        why: String,
    },
    /// The same entries with another confidence or reliability. It does not count as a try.
    Relabelled {
        set: FeedSet,
        held: Option<FeedSet>,
    },
}

/// A feed after a command that changed one of these.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct FeedOutcome {
    /// The name of its state.
    pub state: String,
    pub entries: u64,
    pub problem: String,
}

impl FeedOutcome {
    pub(super) fn of(feed: &Feed, now: Timestamp) -> Self {
        let entries = feed.set.as_ref().map_or(0, |set| set.summary.entries());
        Self { state: feed.state(now).name().to_owned(), entries, problem: feed.problem.clone() }
    }
}

impl FeedCommand {
    /// Returns the name of the feed.
    #[must_use]
    pub fn name(&self) -> &str {
        match self {
            Self::Set { name, .. }
            | Self::Enable { name, .. }
            | Self::Refresh { name }
            | Self::Accept { name }
            | Self::Remove { name }
            | Self::Record { name, .. }
            | Self::Block { name, .. }
            | Self::Release { name, .. }
            | Self::Blocked { name, .. } => name,
        }
    }

    /// Returns the name of the action in the audit trail.
    #[must_use]
    pub const fn action(&self) -> &'static str {
        match self {
            Self::Set { .. } => "feed.set",
            Self::Enable { enabled: true, .. } => "feed.enable",
            Self::Enable { enabled: false, .. } => "feed.disable",
            Self::Refresh { .. } => "feed.refresh",
            Self::Accept { .. } => "feed.accept",
            Self::Remove { .. } => "feed.remove",
            Self::Record { .. } => "feed.fetch",
            Self::Block { .. } | Self::Blocked { .. } => "feed.block",
            Self::Release { .. } => "feed.release",
        }
    }

    /// Returns whether the audit trail records the command. Those of the leader would fill it within weeks.
    #[must_use]
    pub const fn is_audited(&self) -> bool {
        !matches!(
            self,
            Self::Record { .. } | Self::Block { .. } | Self::Release { .. } | Self::Blocked { .. }
        )
    }

    /// Describes the command for the audit trail. The path and query of a URL are left out, since they may contain a key.
    pub(crate) fn subject(&self) -> String {
        let Self::Set { name, settings, .. } = self else { return self.name().to_owned() };
        let host = settings.urls.first().and_then(|url| url.split(['/', '?']).nth(2)?.rsplit('@').next());
        let private = if settings.allow_private { ", private addresses allowed" } else { "" };
        format!("{name}: {}, action {}{private}", host.unwrap_or("a file"), settings.action)
    }
}
