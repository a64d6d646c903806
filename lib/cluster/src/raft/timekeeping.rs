//! Reports wrong clocks, and replaces a leader that has one.

use super::{clock::ClockDifferences, consensus::Consensus};
use netguard_core::shard::NodeId;
use netguard_daemon::ticks::Ticks;
use std::{collections::BTreeSet, time::Duration};
use tokio::time::Instant;

const CHECK_INTERVAL: Duration = Duration::from_millis(200);
/// Interval at which the only member checks its clock.
const CHECK_ALONE_INTERVAL: Duration = Duration::from_secs(1);
/// Time that a leader with a wrong clock waits for another member to take over.
const HAND_OVER_TIMEOUT: Duration = Duration::from_secs(3);
/// Pause before such a leader tries again.
const HAND_OVER_PAUSE: Duration = Duration::from_secs(10);

impl Consensus {
    /// Logs which clocks are wrong, and hands the leadership over while this node's clock is. Calls `follow` regularly
    /// with the cluster's time, as microseconds ahead of the machine's steady clock. Returns when the node stops.
    pub async fn monitor_clocks(&self, follow: impl Fn(i64)) {
        let keeping = async {
            let mut ticks = Ticks::every(CHECK_INTERVAL);
            let (mut wrong, mut stepped_aside) = (BTreeSet::new(), None::<Instant>);
            loop {
                ticks.tick().await;
                if self.cluster().borrow().leads_alone() {
                    ticks.reset_after(CHECK_ALONE_INTERVAL);
                }
                follow(self.time_ahead());
                let clocks = self.clock_differences();
                log_wrong_clocks(&clocks, &mut wrong);
                if wrong.contains(&self.node_id())
                    && self.cluster().borrow().leader == Some(self.node_id())
                    && stepped_aside.is_none_or(|at| at.elapsed() > HAND_OVER_PAUSE)
                {
                    self.hand_over_leadership(HAND_OVER_TIMEOUT).await;
                    stepped_aside = Some(Instant::now());
                }
            }
        };
        self.inner.stop.run_until_cancelled(keeping).await;
    }
}

fn log_wrong_clocks(clocks: &ClockDifferences, named: &mut BTreeSet<NodeId>) {
    let wrong: BTreeSet<NodeId> = clocks.ahead.keys().copied().filter(|node| clocks.is_off(*node)).collect();
    for node in wrong.difference(named) {
        let seconds = clocks.ahead.get(node).map_or(0, |ahead| ahead / 1_000_000);
        tracing::warn!(
            coordinator = node,
            ahead_seconds = seconds,
            "the clock of a coordinator is wrong: repair the time service on its host. The cluster follows the majority's clocks"
        );
    }
    for node in named.difference(&wrong) {
        tracing::info!(coordinator = node, "the clock of a coordinator agrees with the majority's");
    }
    *named = wrong;
}
