//! Measures how long the cluster is without a leader.

use super::types::ClusterView;
use netguard_core::shard::NodeId;
use std::{collections::BTreeMap, time::Duration};
use tokio::time::Instant;

/// Upper bounds of the histogram's buckets in seconds, around the promised 1.5 s from a leader's death to the next
/// acknowledgement.
pub(super) const BUCKETS: [f64; 11] = [0.1, 0.25, 0.5, 0.75, 1.0, 1.5, 2.5, 5.0, 15.0, 60.0, 300.0];

/// Measures the time without a leader. Only the next leader reports it, so that it is counted once.
#[derive(Debug, Default)]
pub(super) struct FailoverTimer {
    /// When there was last a leader, as far as this node knows. `None` before the first one.
    last_leader_at: Option<Instant>,
    is_leader: bool,
}

impl FailoverTimer {
    /// Returns the time without a leader if this node has just become the leader in `view`. `last_answers` contains the
    /// time of each member's last answer, since a dead leader stops answering long before another member stands for
    /// election.
    pub(super) fn update(
        &mut self,
        view: &ClusterView,
        last_answers: &BTreeMap<NodeId, Instant>,
        now: Instant,
    ) -> Option<Duration> {
        let led_before = std::mem::replace(&mut self.is_leader, view.leader == Some(view.node_id));
        let lasted = self.last_leader_at.filter(|_| self.is_leader && !led_before).map(|led_at| now - led_at);
        let led_at = if self.is_leader {
            Some(now)
        } else {
            view.leader.and_then(|leader| last_answers.get(&leader).copied())
        };
        self.last_leader_at = self.last_leader_at.max(led_at);
        lasted
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_without_a_leader_begins_with_its_last_answer() {
        let began = Instant::now();
        let at = |millis| began + Duration::from_millis(millis);
        let led_by = |leader| ClusterView { node_id: 1, leader, ..ClusterView::default() };
        let last_answers = BTreeMap::from([(2, at(100)), (3, at(900))]);
        let mut failover = FailoverTimer::default();
        let reported = [
            // The time before the first leader does not count.
            (led_by(None), 0),
            (led_by(Some(1)), 50),
            (led_by(Some(2)), 100),
            (led_by(None), 600),
            (led_by(Some(1)), 850),
            (led_by(Some(1)), 900),
            // This node has lost its majority, so it does not count as the leader.
            (led_by(None), 1_000),
            (led_by(Some(1)), 3_000),
            // Another node becomes the leader and reports the time.
            (led_by(None), 3_100),
            (led_by(Some(3)), 3_200),
        ]
        .map(|(view, millis)| failover.update(&view, &last_answers, at(millis)));
        let lasted = |millis| Some(Duration::from_millis(millis));
        assert_eq!(reported, [None, None, None, None, lasted(750), None, None, lasted(2_100), None, None]);
    }
}
