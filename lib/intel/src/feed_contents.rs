//! The result of reading a feed.

use crate::IndicatorSet;
use netguard_core::feed::FeedSummary;

/// What a feed lists.
#[derive(Debug, Clone)]
pub struct ReadFeed {
    /// Whether its action is `list`.
    pub is_list: bool,
    pub set: IndicatorSet,
    pub summary: FeedSummary,
}
