//! The `history` section of the configuration.

use netguard_daemon::{
    budget::Budget,
    config::{HumanDuration, HumanSize},
};
use schemars::JsonSchema;
use serde::Deserialize;
use std::{fs, path::Path, time::Duration};

/// The name of the history's directory in the data directory.
pub(super) const DIRECTORY: &str = "history";
const USUAL_BYTES: u64 = 4 << 30;
/// This file in the data directory exists once the history has been smaller than its share of the budget.
const WITHIN_BUDGET: &str = "history-within-budget";

/// Limits of the events that a coordinator stores on its disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct HistoryConfig {
    /// Maximum age of the stored events.
    pub keep: HumanDuration,
    /// Maximum size on disk, compressed, and never more than half of the volume; `0KiB` keeps events in memory only.
    /// The default is 4GiB, or half of `budget.disk` if that is less.
    pub max_size: Option<HumanSize>,
}

impl Default for HistoryConfig {
    fn default() -> Self {
        Self { keep: HumanDuration(Duration::from_secs(30 * 86_400)), max_size: None }
    }
}

impl HistoryConfig {
    pub(super) fn max_bytes(self) -> u64 {
        self.max_size.map_or(USUAL_BYTES, |size| size.0)
    }

    /// Lowers the default size to the share of a budget. A larger history of an earlier release keeps its limit, so that an
    /// upgrade deletes nothing.
    pub(crate) fn within(self, budget: Budget, data_dir: &Path) -> Self {
        let share = budget.history_bytes();
        if self.max_size.is_some() || share >= USUAL_BYTES {
            return self;
        }
        let mark = data_dir.join(WITHIN_BUDGET);
        if !mark.exists() {
            let files = fs::read_dir(data_dir.join(DIRECTORY)).into_iter().flatten().flatten();
            let bytes: u64 = files.filter_map(|file| Some(file.metadata().ok()?.len())).sum();
            if bytes > share {
                tracing::info!(
                    mib = bytes >> 20,
                    "the history is larger than its share of the disk, and stays: `history.max_size` limits it"
                );
                return self;
            }
            // Without the mark, the next start compares the sizes again.
            let _ = fs::write(mark, "");
        }
        Self { max_size: Some(HumanSize(share)), ..self }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_budget_applies_from_the_first_start_at_which_it_deletes_nothing() {
        let data = tempfile::tempdir().unwrap();
        fs::create_dir(data.path().join(DIRECTORY)).unwrap();
        let segment = fs::File::create(data.path().join(DIRECTORY).join("segment")).unwrap();
        let budget = Budget { disk: Some(HumanSize(200 << 20)), ..Budget::default() };
        let limits = [500_u64, 90, 101].map(|mib| {
            segment.set_len(mib << 20).unwrap();
            HistoryConfig::default().within(budget, data.path()).max_bytes() >> 20
        });
        assert_eq!(limits, [4_096, 100, 100]);
        let chosen = HistoryConfig { max_size: Some(HumanSize(USUAL_BYTES)), ..HistoryConfig::default() };
        assert_eq!(chosen.within(budget, data.path()), chosen);
    }
}
