//! The pause between two attempts to reach the leader.

use super::configuration::Metrics;
use netguard_core::shard::NodeId;
use std::time::Duration;
use tokio::{sync::watch, time::timeout};

/// Waits until there is another leader than in the last attempt, for at most `pause`. No other change of the metrics ends the pause:
/// each attempt changes them itself, so a leader that fails at once would be tried again without end.
pub(super) async fn wait_for_other_leader(
    metrics: &mut watch::Receiver<Metrics>,
    leader: Option<NodeId>,
    pause: Duration,
) {
    let _ = timeout(pause, metrics.wait_for(|now| now.current_leader != leader)).await;
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::time::Instant;

    #[tokio::test(start_paused = true)]
    async fn only_another_leader_ends_the_pause() {
        let pause = Duration::from_millis(20);
        let mut now = Metrics::new_initial(1);
        now.current_leader = Some(1);
        let (sender, mut metrics) = watch::channel(now);
        sender.send_modify(|metrics| metrics.current_term += 1);
        let began = Instant::now();
        wait_for_other_leader(&mut metrics, Some(1), pause).await;
        assert_eq!(began.elapsed(), pause);
        sender.send_modify(|metrics| metrics.current_leader = Some(2));
        wait_for_other_leader(&mut metrics, Some(1), pause).await;
        assert_eq!(began.elapsed(), pause);
    }
}
