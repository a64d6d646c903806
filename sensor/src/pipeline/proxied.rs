//! Measures which sources of unencrypted requests hide the clients of this host's websites.

use crate::logs::{KnownProxies, Witness};
use foldhash::fast::FixedState;
use netguard_core::time::Timestamp;
use netguard_detect::{
    application::Http,
    evidence::Accumulator,
    logins::SharedLogins,
    packet::FiveTuple,
    standing::{OrdinaryRequest, Visitor},
    web::named_client,
};
use std::{hash::BuildHasher as _, sync::Arc};

/// Number of digests of recent ordinary requests, by which most requests need no lock that other threads share.
const RECENT_REQUESTS: usize = 1_024;
/// Seconds after which the same client of the same source is counted again.
const COUNTED_EVERY: u64 = 60;
/// Stands for the packets among the numbers of access logs.
const SITE: usize = usize::MAX;

/// The view of one capture thread on the proxies.
#[derive(Debug)]
pub(super) struct ProxiedRequests {
    pub(super) proxies: Arc<KnownProxies>,
    witness: Option<Arc<Witness>>,
    history: SharedLogins,
    recent: Vec<u64>,
    digests: FixedState,
}

impl ProxiedRequests {
    pub(super) fn new(witness: Option<Arc<Witness>>, history: SharedLogins, seed: u64) -> Self {
        Self {
            proxies: witness.as_ref().map(|witness| witness.proxies().clone()).unwrap_or_default(),
            witness,
            history,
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
        let named = named_client(flow.source, http.forwarded_for.bytes(), |named| named == flow.destination);
        let visitor = named.map_or(Visitor::Agent(agent), Visitor::Named);
        let request = OrdinaryRequest { site: SITE, source: flow.source, visitor, is_of_browser: false, at };
        if self.history.lock().standings.crowds.add_ordinary(&request) {
            self.report(flow, evidence);
        }
    }

    /// Counts an attack, and reports its source if that may hide the attacker.
    pub(super) fn add_attack(&self, flow: &FiveTuple, at: Timestamp, evidence: &Accumulator) {
        let mut history = self.history.lock();
        history.standings.inside.add_failure(flow.source, at);
        if history.standings.crowds.add_attack(SITE, flow.source, at) {
            self.report(flow, evidence);
        }
    }

    fn report(&self, flow: &FiveTuple, evidence: &Accumulator) {
        // This host may be a proxy itself.
        let is_other = self.witness.as_ref().is_some_and(|witness| !witness.is_own(flow.source));
        if is_other && evidence.serves(flow) {
            self.proxies.report_in_packets(flow.source);
        }
    }
}
