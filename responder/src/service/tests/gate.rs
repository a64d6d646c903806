//! Forward authentication follows the decisions sooner than the firewall, and independently of it.

use super::*;
use crate::forward_auth::{Answer, OpenReason};
use netguard_core::{net::Prefix, rollout::Hold, rollout::RolloutId};

impl TestService {
    fn answer(&self, client: &str) -> Answer {
        self.gate.decide(client.parse().unwrap(), now())
    }

    /// Waits until exactly the clients in `expected`, of those in `of`, are refused.
    async fn refuses(&self, clients: &[&str], expected: &[&str]) {
        let deadline = Instant::now() + Duration::from_secs(120);
        loop {
            let refused: Vec<_> =
                clients.iter().copied().filter(|client| !self.answer(client).passes()).collect();
            if refused == expected {
                return;
            }
            assert!(Instant::now() < deadline, "{refused:?} instead of {expected:?}");
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    }
}

const ALL: [&str; 3] = ["192.0.2.1", "192.0.2.2", "198.18.0.5"];

#[tokio::test(start_paused = true)]
async fn the_gate_follows_the_cluster_even_if_the_firewall_fails() {
    let service = TestService::start().await;
    assert_eq!(service.answer("192.0.2.1"), Answer::Open(OpenReason::NoSnapshot));
    service.firewall.0.lock().await.broken = true;
    service.snapshot(1, 5, &[block("192.0.2.1")]).await;
    service.refuses(&ALL, &["192.0.2.1"]).await;
    assert_eq!(service.firewall.held().await, Vec::<String>::new());
    service.delta(1, 5, 6, vec![Change::Put(block("192.0.2.2"))]).await;
    service.refuses(&ALL, &["192.0.2.1", "192.0.2.2"]).await;
    let lifted = block("192.0.2.1");
    service.delta(1, 6, 7, vec![Change::Remove { verb: lifted.verb, target: lifted.target }]).await;
    service.refuses(&ALL, &["192.0.2.2"]).await;
    // A snapshot replaces everything.
    service.snapshot(1, 8, &[block("198.18.0.0/15")]).await;
    service.refuses(&ALL, &["198.18.0.5"]).await;
}

#[tokio::test(start_paused = true)]
async fn never_blocked_clients_and_pending_rollouts_pass_the_gate() {
    let service = TestService::start().await;
    service.snapshot(1, 5, &[block("192.0.2.1"), block("192.0.2.2")]).await;
    service.refuses(&ALL, &["192.0.2.1", "192.0.2.2"]).await;
    let prefix: Prefix = "192.0.2.1".parse().unwrap();
    let never_block = vec![NeverBlockEntry { prefix, why: "the gateway".into() }];
    service.host.send(HostView { never_block, ..HostView::default() }).unwrap();
    service.refuses(&ALL, &["192.0.2.2"]).await;

    let rollout = RolloutId(7);
    let staged = Entry { rollout: Some(rollout), ..block("198.18.0.0/15") };
    let hold = Change::Hold(Hold { rollout, canaries: vec!["web-2".into()] });
    service.delta(1, 5, 6, vec![hold, Change::Put(staged), Change::Put(block("203.0.113.1"))]).await;
    service.refuses(&["203.0.113.1", "198.18.0.5"], &["203.0.113.1"]).await;
    service.delta(1, 6, 7, vec![Change::Release(rollout)]).await;
    service.refuses(&["203.0.113.1", "198.18.0.5"], &["203.0.113.1", "198.18.0.5"]).await;
}
