//! The shares of a coordinator's memory. What they leave, an eighth, is for the ledger and the program.

use crate::enforcement::agents::Components;
use netguard_core::shard::NodeId;
use netguard_daemon::{budget, config::HumanSize, ticks};
use netguard_proto::convert::Condition;
use serde::Deserialize;
use std::{fs, str::FromStr, time::Duration};

/// Below this, the program itself leaves no room for the shares.
const MIN_BYTES: usize = 64 << 20;
/// From here on, only the share of the connections grows.
const FULL_BYTES: usize = 2 << 30;
const MAX_BYTES: usize = 1 << 40;
/// As measured by `netguard-lab fleet`.
const BYTES_PER_AGENT: usize = 56 << 10;
const NEARLY_FULL: &str = "memory.nearly-full";
/// A condition that is not reported again ends after 15 s.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// The bytes that a coordinator may use.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(try_from = "HumanSize")]
pub struct MemoryLimit(usize);

impl Default for MemoryLimit {
    fn default() -> Self {
        Self(FULL_BYTES)
    }
}

impl TryFrom<HumanSize> for MemoryLimit {
    type Error = String;

    fn try_from(size: HumanSize) -> Result<Self, String> {
        let bytes = usize::try_from(size.0).ok().filter(|bytes| (MIN_BYTES..=MAX_BYTES).contains(bytes));
        bytes.map(Self).ok_or_else(|| "takes 64MiB to 1TiB".to_owned())
    }
}

impl FromStr for MemoryLimit {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        text.parse::<HumanSize>()?.try_into()
    }
}

impl MemoryLimit {
    /// Returns the limit of this process's container or systemd unit, if it has one.
    pub(crate) fn of_control_group() -> Option<Self> {
        budget::limit_of_control_group().map(Self::nearest_to)
    }

    pub(crate) fn nearest_to(bytes: u64) -> Self {
        Self(usize::try_from(bytes).unwrap_or(MAX_BYTES).clamp(MIN_BYTES, MAX_BYTES))
    }

    /// Returns the most connections of agents and admins.
    pub(crate) const fn connections(self) -> usize {
        self.0 / 32 * 21 / BYTES_PER_AGENT
    }

    pub(crate) fn judge_bytes(self) -> usize {
        (self.0 / 8).min(netguard_judge::MAX_BYTES)
    }

    pub(crate) fn waiting_evidence_bytes(self) -> usize {
        self.0.min(FULL_BYTES) / 16
    }

    pub(crate) fn flow_bytes(self) -> usize {
        self.0.min(FULL_BYTES) / 32
    }

    /// Reports a condition while the process uses nine tenths of the limit. Never returns.
    pub(crate) async fn watch(self, components: Components, node: NodeId) {
        loop {
            let condition =
                fs::read_to_string("/proc/self/status").ok().and_then(|status| self.condition(&status));
            let named = condition.map(|condition| (format!("coordinator {node}"), condition));
            components.report(NEARLY_FULL, named.into_iter().collect());
            ticks::pause(CHECK_INTERVAL).await;
        }
    }

    /// Pages of files do not count, since the kernel can take them back.
    fn condition(self, process_status: &str) -> Option<Condition> {
        let used =
            process_status.lines().find_map(|line| line.strip_prefix("RssAnon:")?.strip_suffix("kB"))?;
        let used_kib: usize = used.trim().parse().ok()?;
        (used_kib > (self.0 >> 10) / 10 * 9).then(|| Condition {
            name: NEARLY_FULL.to_owned(),
            what: format!("uses more than 90 % of its {} MiB of memory", self.0 >> 20),
        })
    }
}

/// Explains why a list does not fit into a budget.
pub(crate) fn lack_of_room(budget: budget::Budget) -> String {
    format!(
        "the {} MiB of memory that NetGuard takes on this host hold {} decisions: use a shorter list, or raise `budget.memory` in \
         netguard.yaml and restart netguard",
        budget.memory.map_or(0, |size| size.0 >> 20),
        budget.listed_decisions()
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    const CHART: MemoryLimit = MemoryLimit(1 << 30);

    #[test]
    fn two_coordinators_of_the_chart_have_room_for_ten_thousand_hosts() {
        assert!(2 * CHART.connections() >= 22_000);
        let tables = CHART.judge_bytes() + CHART.waiting_evidence_bytes() + CHART.flow_bytes();
        assert!(CHART.connections() * BYTES_PER_AGENT + tables <= CHART.0 / 8 * 7);
    }

    #[test]
    fn only_memory_that_the_kernel_cannot_take_back_is_a_condition() {
        assert!(CHART.condition("RssAnon:\t 950000 kB\n").unwrap().what.contains("1024 MiB"));
        assert!(CHART.condition("VmRSS:\t 990000 kB\nRssAnon:\t 900000 kB\n").is_none());
        assert!("63MiB".parse::<MemoryLimit>().unwrap_err().contains("64MiB to 1TiB"));
    }
}
