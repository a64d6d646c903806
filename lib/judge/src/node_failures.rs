//! Remembers at which endpoints a Kubernetes node itself has failed, and not one of its pods.

use netguard_core::{evidence::Distinct, time::Timestamp};
use std::{collections::BTreeMap, net::IpAddr, sync::Arc, time::Duration};

/// A node's own failures are forgotten after this time without a new endpoint, or after the longer one in any case.
const QUIET_FOR: Duration = Duration::from_secs(600);
const COUNTED_FOR: Duration = Duration::from_secs(3_600);
/// The own failures of a node that confirm any scan: the default threshold of `port_scan`.
const CONFIRMING: u64 = 15;

#[derive(Debug, Clone, Default)]
struct Failures {
    endpoints: Distinct,
    first_at: Timestamp,
    last_at: Timestamp,
}

/// The endpoints at which each node itself has failed. It has at most one entry for each address of a node.
#[derive(Debug, Clone, Default)]
pub(super) struct NodeFailures(Arc<BTreeMap<IpAddr, Failures>>);

impl NodeFailures {
    pub(super) fn add(&mut self, node: IpAddr, endpoints: &Distinct, now: Timestamp) {
        let new = || Failures { first_at: now, ..Failures::default() };
        let failures = Arc::make_mut(&mut self.0).entry(node).or_insert_with(new);
        let before = failures.endpoints.count();
        failures.endpoints.merge(endpoints);
        if failures.endpoints.count() > before {
            failures.last_at = now;
        }
    }

    /// Whether the node itself can have made a scan with this threshold.
    pub(super) fn confirm(&self, node: IpAddr, threshold: u64) -> bool {
        self.0.get(&node).is_some_and(|failures| failures.endpoints.count() >= threshold.min(CONFIRMING))
    }

    pub(super) fn age(&mut self, now: Timestamp) {
        let is_current =
            |it: &Failures| now.since(it.last_at) < QUIET_FOR && now.since(it.first_at) < COUNTED_FOR;
        if !self.0.values().all(is_current) {
            Arc::make_mut(&mut self.0).retain(|_, failures| is_current(failures));
        }
    }
}
