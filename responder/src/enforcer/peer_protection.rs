//! Checks before new blocks are enforced whether they would cut off known peers of this host.

use super::Enforcer;
use crate::{backend::Backend, connections::Sample};
use netguard_core::{
    decision::{DecisionId, Target, Verb},
    known_peers::{KnownPeers, NewElement, PeerGuard, Withheld},
    net::Prefix,
    plan::Element,
    rollout::RolloutId,
    time::Timestamp,
};
use std::collections::{BTreeMap, BTreeSet};

/// The known peers of this host, and the blocks that are withheld because of them.
#[derive(Debug, Default)]
pub(crate) struct PeerProtection {
    pub(crate) peers: KnownPeers,
    pub(crate) guard: PeerGuard,
    /// The blocks that this host withholds as a canary, with their decisions and the reason.
    withheld_by_canary: BTreeMap<Element, (DecisionId, String)>,
    /// When the host's connections were last read.
    pub(crate) sampled_at: Option<Timestamp>,
    /// Why the host's connections cannot be read, if so.
    pub(crate) sampling_error: Option<String>,
    /// For each rollout that this host is a canary of: how many known peers it would block, and the number of
    /// known peers.
    pub(crate) blocked_by_rollout: BTreeMap<RolloutId, (usize, usize)>,
}

impl PeerProtection {
    /// Iterates over the elements that are withheld, wholly or from the known peers in them.
    pub(crate) fn withheld(&self) -> impl Iterator<Item = Element> {
        self.guard
            .withheld()
            .map(|withheld| withheld.block.element)
            .chain(self.withheld_by_canary.keys().copied())
    }

    /// Returns why nothing of an element may be enforced, if so.
    pub(super) fn withheld_reason(&self, element: &Element) -> Option<String> {
        let by_canary = || self.withheld_by_canary.get(element).map(|(_, why)| why.clone());
        self.guard
            .get(element)
            .filter(|withheld| withheld.is_whole())
            .map(Withheld::reason)
            .or_else(by_canary)
    }

    /// Iterates over the blocks of networks that leave out the known peers in them.
    pub(super) fn partly_withheld(&self) -> impl Iterator<Item = &Withheld> {
        self.guard.withheld().filter(|withheld| !withheld.is_whole())
    }

    /// Returns why a rollout is unhealthy on this host, if it would block known peers. A canary reports this
    /// above 1 % of them, whatever the host's own limit is, since it is there to find out.
    pub(crate) fn problem(&self, rollout: RolloutId) -> Option<String> {
        let (hit, known) = self.blocked_by_rollout.get(&rollout)?;
        Some(format!("it would block {hit} of {known} known peers"))
    }
}

impl<B: Backend> Enforcer<B> {
    /// Learns known peers from a sample of this host's connections. Addresses with a decision against them
    /// are not learned.
    pub(crate) fn learn_peers(&mut self, sample: Sample) {
        match sample {
            Ok((at, sample)) => {
                let desired = self.mirror.desired();
                let is_suspect = |peer| {
                    let source = Target::Source(Prefix::host(peer));
                    [Verb::Block, Verb::Throttle].into_iter().any(|verb| {
                        desired.entries_enforced_by(&Element { verb, target: source }).next().is_some()
                    })
                };
                self.peer_protection.peers.observe(at, sample, is_suspect);
                self.peer_protection.sampled_at = Some(at);
                self.peer_protection.sampling_error = None;
            }
            Err(why) => {
                if self.peer_protection.sampling_error.as_ref() != Some(&why) {
                    tracing::warn!(why, "this host's connections cannot be read: no peers can be learned");
                }
                self.peer_protection.sampling_error = Some(why);
            }
        }
        self.show_known_peers();
    }

    fn show_known_peers(&self) {
        self.metrics.known_peers(self.peer_protection.peers.count(), self.peer_protection.withheld().count());
    }

    /// Checks the elements that are about to be enforced for the first time. Those that would block too many
    /// known peers are withheld from the plan.
    pub(super) fn check_blast_radius(&mut self, now: Timestamp) {
        let PeerProtection { peers, guard, withheld_by_canary, blocked_by_rollout, .. } =
            &mut self.peer_protection;
        let desired = self.mirror.desired();
        let wanted = |element: &Element| desired.entry(element).map(|entry| entry.decision);
        let mut replanned = guard.release(now, peers, wanted);
        let own_rollouts: Vec<RolloutId> = desired.holds().own_rollouts().collect();
        let is_in_own_rollout = |element: &Element| {
            let rollout = desired.entry(element).and_then(|entry| entry.rollout);
            rollout.is_some_and(|rollout| own_rollouts.contains(&rollout))
        };
        // Once this host is no canary of them any more, they are checked like all others.
        withheld_by_canary.retain(|element, (decision, _)| {
            wanted(element) == Some(*decision) && is_in_own_rollout(element)
        });
        blocked_by_rollout.retain(|rollout, _| own_rollouts.contains(rollout));

        let is_enforced = |element: Element| {
            [element]
                .into_iter()
                .chain(desired.parts_of(element))
                .any(|part| self.actual.elements.contains_key(&part))
        };
        let new_block = |element: &Element| {
            let entry = desired.entry(element)?;
            let source = source_of(element).filter(|_| element.verb == Verb::Block)?;
            let is_held = desired.holds().is_held_back(&entry)
                || is_enforced(*element)
                || desired.containing(element).any(|wider| is_enforced(Element::from_entry(&wider)));
            (!is_held && entry.expires_at > now).then_some(NewElement {
                element: *element,
                source,
                decision: entry.decision,
            })
        };
        // A canary judges a rollout as a whole, and by a stricter limit than the host's own.
        for rollout in &own_rollouts {
            let harmful: Vec<NewElement> = desired
                .holds()
                .elements(*rollout)
                .filter_map(new_block)
                .filter(|new| peers.within(&new.source).next().is_some())
                .collect();
            let blocked: BTreeSet<_> = harmful.iter().flat_map(|new| peers.within(&new.source)).collect();
            let known = peers.count();
            let blocked_before = blocked_by_rollout.get(rollout).map_or(0, |(blocked, _)| *blocked);
            if !blocked.is_empty() && blocked.len() >= blocked_before && blocked.len() * 100 > known {
                let why = format!(
                    "withheld by canary: rollout {rollout} would block {} of {known} known peers",
                    blocked.len()
                );
                withheld_by_canary
                    .extend(harmful.iter().map(|new| (new.element, (new.decision, why.clone()))));
                blocked_by_rollout.insert(*rollout, (blocked.len(), known));
            }
        }
        let new_blocks: Vec<NewElement> = if self.plans_all {
            let elements = desired.entries().map(|entry| Element { verb: entry.verb, target: entry.target });
            elements
                .filter(|element| !is_in_own_rollout(element))
                .filter_map(|element| new_block(&element))
                .collect()
        } else {
            self.changed.iter().filter(|element| !is_in_own_rollout(element)).filter_map(new_block).collect()
        };
        replanned.extend(guard.check(now, &new_blocks, peers));
        self.changed.extend(replanned.iter().map(|block| block.element));
        if replanned.iter().any(|block| !block.source.is_host()) {
            // The holes of a network have changed, and with them its elements.
            self.settle_lifts();
            self.mark_all_changed();
        }
        self.show_known_peers();
    }
}

fn source_of(element: &Element) -> Option<Prefix> {
    element.target.source()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        backend::Memory,
        conditions::decisions_withheld,
        conformance::{block, desired, now},
        forward_auth::ForwardAuth,
        metrics::ResponderMetrics,
    };
    use netguard_core::known_peers::GRACE;
    use netguard_proto::convert::SnapshotPart;
    use std::net::IpAddr;

    /// A host whose firewall and reverse proxy have received blocks for an hour.
    struct Host {
        enforcer: Enforcer<Memory>,
        proxy: ForwardAuth,
    }

    impl Host {
        fn new(known_peers: &[&str], blocks: &[&str]) -> Self {
            let proxy = ForwardAuth::new();
            let mut enforcer = Enforcer::new(Memory::default(), ResponderMetrics::default())
                .with_forward_auth(proxy.clone());
            let known = known_peers.iter().map(|peer| (peer.parse().unwrap(), now()));
            enforcer.peer_protection.peers.restore(now(), known);
            let until = now().saturating_add(6 * GRACE);
            let wanted: Vec<_> = blocks.iter().map(|source| (block(source), until)).collect();
            let entries = desired(&wanted).entries().collect();
            let part =
                SnapshotPart { ledger_id: "one".into(), entries, last: true, ..SnapshotPart::default() };
            enforcer.mirror.add_snapshot_part(part).unwrap();
            Self { enforcer, proxy }
        }

        /// Enforces what is due, and returns which of the clients are stopped then.
        async fn stopped<'a>(&mut self, at: Timestamp, clients: &[&'a str]) -> Vec<&'a str> {
            assert!(self.enforcer.enforce(|| at).await);
            let is_stopped = |client: &&str| {
                let address: IpAddr = client.parse().unwrap();
                let is_in_firewall = !self.enforcer.rules_for(address, at).is_empty();
                assert_eq!(self.proxy.decide(address, at).passes(), !is_in_firewall, "{client}");
                is_in_firewall
            };
            clients.iter().copied().filter(is_stopped).collect()
        }

        fn problem(&self) -> Option<String> {
            decisions_withheld(&self.enforcer.peer_protection.guard).map(|condition| condition.what)
        }
    }

    #[tokio::test]
    async fn three_known_attackers_have_nobody_else_spared_and_are_blocked_after_their_grace() {
        let clients = ["198.51.1.9", "198.51.2.9", "198.51.3.9", "198.51.1.10", "192.0.2.1"];
        let (mut host, began) = (Host::new(&clients[..3], &clients), now());
        assert_eq!(host.stopped(began, &clients).await, ["198.51.1.10", "192.0.2.1"]);
        assert_eq!(
            host.problem().unwrap(),
            "blocks would cut off 3 of 3 known peers within 60 s, so these peers are spared for up to 10 min: if the \
             blocks are wrong, run `netguard unblock 198.51.1.9`, and the same for 2 more that \
             `netguard blocklist` shows"
        );

        assert_eq!(host.stopped(began.saturating_add(GRACE), &clients).await, clients);
        assert_eq!((host.problem(), host.enforcer.not_effective().count()), (None, 0));
    }

    #[tokio::test]
    async fn known_peers_in_a_blocked_network_do_not_have_their_neighbours_spared() {
        let clients = ["203.0.113.1", "203.0.113.2", "203.0.113.99", "203.0.113.3", "203.0.113.200"];
        let (mut host, began) = (Host::new(&clients[..3], &["203.0.113.0/24"]), now());
        assert_eq!(host.stopped(began, &clients).await, ["203.0.113.3", "203.0.113.200"]);
        let reasons: Vec<_> = host.enforcer.not_effective().map(|not| not.why.as_str()).collect();
        assert!(
            matches!(reasons[..], [why] if why.starts_with("withheld from the known peers")),
            "{reasons:?}"
        );

        assert_eq!(host.stopped(began.saturating_add(GRACE), &clients).await, clients);
        assert_eq!((host.enforcer.rules().count(), host.enforcer.not_effective().count()), (1, 0));
    }
}
