//! Limits the handshakes at work, so that those that begin also end before their clients give up.
//!
//! Invariants: a client gets a turn only after its whole ClientHello has arrived. A turn ends after [`LONGEST_TURN`]
//! even if its handshake goes on, so clients that stall or are far away leave 1,600 turns a second.

use crate::client::Lane;
use std::{pin::pin, time::Duration};
use tokio::{sync::Semaphore, time::timeout};

const AT_ONCE: usize = 16;
const LONGEST_TURN: Duration = Duration::from_millis(10);
/// Half of the time after which clients give up.
const LONGEST_WAIT: Duration = Duration::from_millis(1_500);

/// The turns of one listener. Urgent clients have their own.
#[derive(Debug)]
pub(super) struct HandshakeTurns {
    urgent: Semaphore,
    others: Semaphore,
}

impl HandshakeTurns {
    pub(super) fn new() -> Self {
        Self { urgent: Semaphore::new(AT_ONCE), others: Semaphore::new(AT_ONCE) }
    }

    /// Runs a handshake when its turn comes. Returns `None`, without having begun it, if that takes too long.
    pub(super) async fn run<F: Future>(&self, lane: Lane, handshake: F) -> Option<F::Output> {
        let turns = if lane == Lane::Urgent { &self.urgent } else { &self.others };
        let turn = timeout(LONGEST_WAIT, turns.acquire()).await.ok()?;
        let mut handshake = pin!(handshake);
        if let Ok(result) = timeout(LONGEST_TURN, &mut handshake).await {
            return Some(result);
        }
        drop(turn);
        Some(handshake.await)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::server::Limits;
    use std::{future::pending, sync::Arc};
    use tokio::{
        task::JoinSet,
        time::{Instant, sleep},
    };

    async fn with_stalling_clients(count: usize) -> (Arc<HandshakeTurns>, JoinSet<Option<()>>) {
        let (turns, mut clients) = (Arc::new(HandshakeTurns::new()), JoinSet::new());
        for turns in std::iter::repeat_n(turns.clone(), count) {
            clients.spawn(async move { turns.run(Lane::Ordinary, pending()).await });
        }
        sleep(Duration::from_millis(1)).await;
        (turns, clients)
    }

    #[tokio::test(start_paused = true)]
    async fn as_many_stalling_clients_as_a_listener_accepts_lock_no_agent_out() {
        let (turns, _clients) = with_stalling_clients(Limits::default().max_unknown).await;
        assert_eq!(turns.run(Lane::Ordinary, async {}).await, Some(()));
    }

    #[tokio::test(start_paused = true)]
    async fn a_storm_is_refused_before_any_work_and_delays_no_admin() {
        let (turns, mut clients) = with_stalling_clients(5_000).await;
        let began = Instant::now();
        assert_eq!(turns.run(Lane::Urgent, async { began.elapsed() }).await, Some(Duration::ZERO));
        assert_eq!(clients.join_next().await.unwrap().unwrap(), None);
    }
}
