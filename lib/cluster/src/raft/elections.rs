//! Decides when this node stands for election.
//!
//! Raft's own timers only notice that messages of the leader are missing. They cannot distinguish a dead leader from a
//! slow disk or a slow network. Pings can: a leader that answers them is not replaced for a while, a dead one is
//! replaced as soon as its lease has ended, and a node that could not win does not raise the term.

use netguard_core::shard::NodeId;
use netguard_proto::peer::PingResponse;
use std::{cmp::Reverse, collections::BTreeMap, time::Duration};
use tokio::time::Instant;

/// A leader that answers pings but sends nothing of the log is replaced after this many leases.
const SLOW_LEADER_LEASES: u32 = 4;
/// An answer to a ping counts for this many leases. By then a newer ping was answered or has failed.
const ANSWER_VALID_LEASES: u32 = 4;

/// What the last pings showed about another member.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct PeerStatus {
    /// The time of its last answer.
    pub(super) answered_at: Instant,
    /// Whether, since that answer, a ping was refused or two in a row timed out.
    pub(super) is_unresponsive: bool,
    /// Whether the last ping timed out. A busy member may be late once.
    has_timed_out: bool,
    /// The leader that it follows, or itself if it is the leader.
    pub(super) leader: Option<NodeId>,
    /// Time for which it had received nothing from a leader.
    pub(super) silence: Duration,
    /// The index of the last entry of its log.
    pub(super) last_log: u64,
    /// Whether it is a leader that hands over the leadership.
    pub(super) is_handing_over: bool,
}

impl PeerStatus {
    pub(super) fn from_answer(answer: &PingResponse, at: Instant) -> Self {
        Self {
            answered_at: at,
            is_unresponsive: false,
            has_timed_out: false,
            leader: Some(answer.leader).filter(|leader| *leader != 0),
            silence: Duration::from_millis(answer.leader_silence_ms()),
            last_log: answer.last_log,
            is_handing_over: answer.steps_aside,
        }
    }

    /// Records a failed ping. `late` says that it timed out and was not refused.
    pub(super) fn record_failed_ping(&mut self, late: bool) {
        self.is_unresponsive = !late || self.has_timed_out;
        self.has_timed_out = late;
    }

    fn is_responsive(&self, now: Instant, lease: Duration) -> bool {
        !self.is_unresponsive
            && now.saturating_duration_since(self.answered_at) <= lease * ANSWER_VALID_LEASES
    }

    /// Returns the time for which the member has received nothing from a leader. The time since its answer is added
    /// only if a heartbeat was already overdue then: otherwise the next one may have arrived meanwhile.
    fn leader_silence(&self, now: Instant, lease: Duration) -> Duration {
        let since = now.saturating_duration_since(self.answered_at);
        if self.silence >= lease * 2 / 3 { self.silence + since } else { self.silence }
    }
}

/// What this node knows when it decides whether to stand for election.
#[derive(Debug)]
pub(super) struct ElectionState<'a> {
    pub(super) now: Instant,
    pub(super) node_id: NodeId,
    pub(super) voters: &'a [NodeId],
    /// The leader that Raft knows.
    pub(super) leader: Option<NodeId>,
    /// Time for which this node has received nothing from a leader.
    pub(super) silence: Duration,
    pub(super) last_log: u64,
    pub(super) peers: &'a BTreeMap<NodeId, PeerStatus>,
    /// Time since the last vote ended. `None` while a vote is in progress, since another one would only disrupt it.
    pub(super) no_vote_for: Option<Duration>,
    /// Delay between the candidacies of two members, so that votes are not split.
    pub(super) turn_delay: Duration,
    /// Whether this node's clock differs from those of the majority. Then the other members go first.
    pub(super) is_clock_off: bool,
}

/// What this node does about an election.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ElectionDecision {
    /// Do nothing: there is a leader, or this node could not win.
    Wait,
    /// Let Raft's own timers decide.
    RaftTimers,
    /// Stand for election now.
    Stand,
}

/// Returns the time that a vote gets before this node stands for election itself.
///
/// A vote takes two syncs, one at each end, and the new leader's first entry takes a third.
pub(super) fn vote_timeout(lease: Duration, slowest_sync: Duration) -> Duration {
    (lease * 2).max(slowest_sync * 4)
}

/// Decides whether to stand for election. `lease` is the time for which a member that has heard from a leader votes for
/// no other.
pub(super) fn decide(situation: &ElectionState<'_>, lease: Duration) -> ElectionDecision {
    let ElectionState {
        now,
        node_id: own,
        voters,
        leader,
        silence,
        last_log,
        peers,
        no_vote_for,
        turn_delay: turn,
        is_clock_off,
    } = *situation;
    if voters.len() < 2 || !voters.contains(&own) || leader == Some(own) {
        return ElectionDecision::RaftTimers;
    }
    let Some(no_vote_for) = no_vote_for else { return ElectionDecision::Wait };
    let majority = voters.len() / 2 + 1;
    let answering: Vec<(NodeId, &PeerStatus)> = voters
        .iter()
        .filter(|voter| **voter != own)
        .filter_map(|voter| Some((*voter, peers.get(voter)?)))
        .filter(|(_, peer)| peer.is_responsive(now, lease))
        .collect();
    let is_slow = |(id, peer): &(NodeId, &PeerStatus)| {
        Some(*id) == leader
            && peer.leader == leader
            && !peer.is_handing_over
            && silence < lease * SLOW_LEADER_LEASES
    };
    if answering.iter().any(is_slow) || answering.len() + 1 < majority {
        return ElectionDecision::Wait;
    }
    // A member that hears from the leader votes for no other.
    let other_votes = answering.iter().filter(|(_, peer)| peer.leader_silence(now, lease) >= lease).count();
    if silence < lease || other_votes + 1 < majority {
        return ElectionDecision::Wait;
    }
    // The members stand one after the other, and start again after a vote that nobody won. Two that always stood
    // together would split the votes for ever.
    let better = |(id, peer): &&(NodeId, &PeerStatus)| {
        Some(*id) != leader && (peer.last_log, Reverse(*id)) > (last_log, Reverse(own))
    };
    let before = answering.iter().filter(better).count() + if is_clock_off { voters.len() } else { 0 };
    let rank = u32::try_from(before).unwrap_or(u32::MAX);
    let is_turn = silence.saturating_sub(lease).min(no_vote_for) >= turn.saturating_mul(rank);
    if is_turn { ElectionDecision::Stand } else { ElectionDecision::Wait }
}

#[cfg(test)]
mod tests {
    use super::{
        ElectionDecision::{Stand, Wait},
        *,
    };

    const LEASE: Duration = Duration::from_millis(600);

    fn millis(millis: u64) -> Duration {
        Duration::from_millis(millis)
    }

    fn peer(now: Instant, leader: u64, silence: u64) -> PeerStatus {
        PeerStatus {
            answered_at: now,
            is_unresponsive: false,
            has_timed_out: false,
            leader: Some(leader),
            silence: millis(silence),
            last_log: 10,
            is_handing_over: false,
        }
    }

    fn dead(now: Instant) -> PeerStatus {
        PeerStatus { is_unresponsive: true, ..peer(now, 1, 0) }
    }

    /// Decides for node 2, which follows node 1 and has received nothing from it for `silence` milliseconds.
    fn decide_as_node_2<const OTHERS: usize>(
        now: Instant,
        silence: u64,
        others: [(u64, PeerStatus); OTHERS],
    ) -> ElectionDecision {
        let voters: Vec<u64> = (1..).take(OTHERS + 1).collect();
        let (silence, peers) = (millis(silence), BTreeMap::from(others));
        let situation = ElectionState {
            now,
            node_id: 2,
            voters: &voters,
            leader: Some(1),
            silence,
            last_log: 10,
            peers: &peers,
            no_vote_for: Some(Duration::MAX),
            turn_delay: LEASE / 2,
            is_clock_off: false,
        };
        decide(&situation, LEASE)
    }

    #[test]
    fn a_dead_leader_is_replaced_after_its_lease_and_a_slow_one_much_later() {
        let now = Instant::now();
        assert_eq!(
            decide_as_node_2(now, 100, [(1, dead(now)), (3, peer(now, 1, 100))]),
            Wait,
            "the leader's lease has not ended"
        );
        assert_eq!(decide_as_node_2(now, 600, [(1, dead(now)), (3, peer(now, 1, 600))]), Stand);
        assert_eq!(decide_as_node_2(now, 2_000, [(1, peer(now, 1, 0)), (3, peer(now, 1, 2_000))]), Wait);
        assert_eq!(
            decide_as_node_2(now, 6_000, [(1, peer(now, 1, 0)), (3, peer(now, 1, 6_000))]),
            Stand,
            "the leader hangs"
        );
        let aside = PeerStatus { is_handing_over: true, ..peer(now, 1, 0) };
        assert_eq!(decide_as_node_2(now, 700, [(1, aside), (3, peer(now, 1, 700))]), Stand);
    }

    #[test]
    fn the_member_with_the_longest_log_is_the_first_candidate() {
        let now = Instant::now();
        let ahead = || PeerStatus { last_log: 11, ..peer(now, 1, 800) };
        assert_eq!(decide_as_node_2(now, 800, [(1, dead(now)), (3, ahead())]), Wait);
        assert_eq!(
            decide_as_node_2(now, 900, [(1, dead(now)), (3, ahead())]),
            Stand,
            "the other member missed its turn"
        );
    }

    #[test]
    fn a_member_that_cannot_win_does_not_raise_the_term() {
        let now = Instant::now();
        assert_eq!(
            decide_as_node_2(now, 60_000, [(1, dead(now)), (3, dead(now))]),
            Wait,
            "cut off from everybody"
        );
        let follower =
            |age| PeerStatus { answered_at: now.checked_sub(millis(age)).unwrap(), ..peer(now, 1, 250) };
        let others = [(1, dead(now)), (3, follower(0)), (4, follower(500)), (5, follower(500))];
        assert_eq!(decide_as_node_2(now, 9_000, others), Wait, "only the link to the leader is cut");
    }
}
