//! Detects changes by other programs at low cost.

use super::{Iptables, netlink_error, rules::Table, tables::Variant};
use crate::{backend::BackendError, clock::now};
use std::time::{Duration, Instant};

/// Counting reads all elements, so it may take at most one part in this many of the time.
const COUNT_SHARE: u32 = 20;
/// Maximum time for counting a few elements.
const MIN_COUNT_TIME: Duration = Duration::from_millis(1);

impl Iptables {
    /// Whether another program changed rules or elements.
    pub(super) async fn was_changed(&mut self) -> Result<bool, BackendError> {
        let tables = self.tables().await?;
        let rules_differ = match tables.variant {
            Variant::Nft => {
                let now = self.generation(tables)?;
                self.generation != now
            }
            // x_tables sends no notifications, so the rules themselves are compared. Reading one table is
            // faster than reading all.
            Variant::Legacy => {
                let only =
                    self.config.chains().all(|chain| chain.table == Table::Filter).then_some(Table::Filter);
                !self.faults(&tables.read_all(only).await?).is_empty()
            }
        };
        Ok(rules_differ || self.has_unexpected_counts()?)
    }

    /// Whether a set has another number of elements than expected. Counts only after a pause that depends on
    /// the duration of the last count.
    fn has_unexpected_counts(&mut self) -> Result<bool, BackendError> {
        let due = self.last_count.is_none_or(|(at, took)| at.elapsed() >= took * COUNT_SHARE);
        if !due {
            return Ok(false);
        }
        let begin = Instant::now();
        let differs = self.contents()?.has_unexpected_counts(now()).map_err(netlink_error)?;
        // One slow count on a busy machine does not show how long counting usually takes.
        let usual = self.last_count.map_or(Duration::MAX, |(_, took)| took.max(MIN_COUNT_TIME) * 2);
        self.last_count = Some((Instant::now(), begin.elapsed().min(usual)));
        Ok(differs)
    }
}
