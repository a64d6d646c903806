//! Finds out whether an unencrypted request came through a proxy, whose address must not be blocked for it.

use crate::logs::{KnownProxies, Witness};
use foldhash::fast::FixedState;
use netguard_core::time::Timestamp;
use netguard_detect::{application::Http, evidence::Accumulator, packet::FiveTuple, web::NamedClient};
use std::{hash::BuildHasher as _, sync::Arc};

/// Number of digests of recent ordinary requests, by which most requests need no lock that other threads share.
const RECENT_REQUESTS: usize = 1_024;
/// Seconds after which the same client of the same source is counted again.
const COUNTED_EVERY: u64 = 60;

/// The view of one capture thread on the proxies.
#[derive(Debug)]
pub(super) struct ProxiedRequests {
    pub(super) proxies: Arc<KnownProxies>,
    witness: Option<Arc<Witness>>,
    recent: Vec<u64>,
    digests: FixedState,
}

impl ProxiedRequests {
    pub(super) fn new(witness: Option<Arc<Witness>>, seed: u64) -> Self {
        let shared = witness.as_ref().map(|witness| witness.proxies().clone());
        Self {
            proxies: shared.unwrap_or_else(|| Arc::new(KnownProxies::new(seed))),
            witness,
            recent: vec![0; RECENT_REQUESTS],
            digests: FixedState::with_seed(seed),
        }
    }

    /// Counts a request without an attack for its source, if it was successful.
    pub(super) fn add_ordinary(
        &mut self,
        flow: &FiveTuple,
        http: &Http,
        at: Timestamp,
        evidence: &Accumulator,
    ) {
        if !matches!(http.status, Some(200..=299 | 304)) {
            return;
        }
        let (agent, period) = (http.user_agent.bytes(), at.as_secs() / COUNTED_EVERY);
        let digest = self.digests.hash_one((flow.source, http.forwarded_for.bytes(), agent, period));
        let place = usize::try_from(digest % RECENT_REQUESTS as u64).unwrap_or_default();
        if self.recent.get_mut(place).is_some_and(|known| std::mem::replace(known, digest) == digest) {
            return;
        }
        if self.proxies.add_ordinary(flow.source, self.client(flow, http), agent, at) {
            self.report(flow, evidence);
        }
    }

    /// Whether an attack is that of one client among the many of a proxy that is not listed.
    pub(super) fn spares(
        &self,
        flow: &FiveTuple,
        http: &Http,
        at: Timestamp,
        evidence: &Accumulator,
    ) -> bool {
        let is_spared = self.proxies.spares(flow.source, self.client(flow, http), true, at);
        if is_spared {
            self.report(flow, evidence);
        }
        is_spared
    }

    fn client(&self, flow: &FiveTuple, http: &Http) -> NamedClient {
        NamedClient::of(flow.source, http.forwarded_for.bytes(), |named| named == flow.destination)
    }

    fn report(&self, flow: &FiveTuple, evidence: &Accumulator) {
        // This host may be a proxy itself.
        let is_other = self.witness.as_ref().is_some_and(|witness| !witness.is_own(flow.source));
        if is_other && evidence.is_monitored(flow.destination) {
            self.proxies.report_in_packets(flow.source);
        }
    }
}
