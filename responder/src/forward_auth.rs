//! Forward authentication: reverse proxies ask about each request, and the answer comes from the decisions in
//! memory.
//!
//! Invariants:
//! * Its entries are exactly the planned ones: never-block lists, canaries, known peers and rollbacks apply
//!   as they do for the firewall. It does not wait for the firewall, and works even if the firewall fails.
//! * It refuses a client only because of a current decision, an access rule or a busy site, and a request only if
//!   the sensor takes it for a probe. Before the first snapshot, it
//!   refuses those in the firewall. Every client passes while enforcement is switched off.
//! * Updates block answers only for the time of a few entries, and never copy all entries.
//! * It runs on its own threads, so neither a large plan nor a slow firewall delays an answer.

mod answer;
mod blocked_networks;
mod buckets;
mod challenged_blocks;
mod config;
mod envoy;
mod forward;
mod metrics;
mod screening;
mod serve;
mod silent_proxies;
mod web;
mod websites;

pub use answer::{Answer, OpenReason};
pub(crate) use blocked_networks::BlockChange;
pub use config::{ChallengeBlocked, ForwardAuthConfig, OnError, Tls};
pub use metrics::ForwardAuthMetrics;
pub use serve::listen;
pub(crate) use silent_proxies::visit_silent_sites;
pub use web::{Web, WebAccess, WebRule};

use blocked_networks::Follower;
use buckets::Buckets;
use netguard_core::{
    decision::{DecisionId, Verb},
    forward_auth::{DecidedSources, SourceDecision},
    plan::{Element, Layout},
    time::Timestamp,
};
use std::{
    net::IpAddr,
    sync::{
        Arc, Mutex, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard,
        atomic::{AtomicBool, AtomicU8, AtomicU32, AtomicUsize, Ordering},
    },
};

/// Number of entries compared at a time under the read lock.
const COMPARE_CHUNK: usize = 4_096;
/// Number of entries written at a time under the write lock, which takes some tens of microseconds.
const WRITE_CHUNK: usize = 32;

/// The decisions for reverse proxies. Clones share their data.
#[derive(Debug, Clone, Default)]
pub struct ForwardAuth(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    sources: RwLock<DecidedSources>,
    /// Number of answers in progress. A writer yields to them between two chunks.
    answering: AtomicUsize,
    per_minute: AtomicU32,
    buckets: Buckets,
    web: Web,
    /// The reason why every client passes, as the number of an [`OpenReason`] value. Set by the updates.
    open_reason: AtomicU8,
    /// Whether enforcement is switched off. Set by the task that watches the emergency stop.
    is_switched_off: AtomicBool,
    was_asked: AtomicBool,
    was_queried_by_nginx: AtomicBool,
    follower: Mutex<Option<Follower>>,
}

impl ForwardAuth {
    /// Creates an instance that lets every client pass until the first [`Self::update`].
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    #[must_use]
    pub fn web(&self) -> &Web {
        &self.0.web
    }

    pub(crate) fn record_nginx(&self) {
        self.0.was_queried_by_nginx.store(true, Ordering::Relaxed);
    }

    pub(crate) fn was_queried_by_nginx(&self) -> bool {
        self.0.was_queried_by_nginx.load(Ordering::Relaxed)
    }

    fn read(&self) -> RwLockReadGuard<'_, DecidedSources> {
        // A panic in another thread cannot leave an entry incomplete, since entries are written as a whole.
        self.0.sources.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn write(&self) -> RwLockWriteGuard<'_, DecidedSources> {
        self.0.sources.write().unwrap_or_else(PoisonError::into_inner)
    }

    /// Replaces the entries that `layout` covers. `decision` returns the decision behind an element. New
    /// entries are added before old ones are removed, so that no client slips through in between.
    pub fn update(
        &self,
        layout: &Layout,
        per_minute: u32,
        decision: impl Fn(&Element) -> Option<DecisionId>,
    ) {
        self.0.per_minute.store(per_minute, Ordering::Relaxed);
        let mut wanted =
            layout.elements().iter().filter(|(element, _)| element.verb != Verb::Shield).filter_map(
                |(element, expires_at)| {
                    Some((*element, SourceDecision::new(decision(element)?, *expires_at)))
                },
            );
        loop {
            let chunk: Vec<(Element, SourceDecision)> = wanted.by_ref().take(COMPARE_CHUNK).collect();
            if chunk.is_empty() {
                break;
            }
            let held = self.read();
            let changes: Vec<_> =
                chunk.into_iter().filter(|(element, wanted)| held.get(element) != Some(*wanted)).collect();
            drop(held);
            self.write_in_chunks(&changes, |sources, (element, held)| sources.insert(element, *held));
            self.announce_elements(changes.iter().map(|(element, _)| element));
        }
        let stale = self.read().stale_elements(layout);
        self.write_in_chunks(&stale, |sources, element| sources.remove(element));
        self.announce_elements(stale.iter());
        self.set_open_reason(OpenReason::Closed);
    }

    /// Replaces all entries, without a plan.
    pub(crate) fn replace(&self, entries: impl Iterator<Item = (Element, SourceDecision)>, per_minute: u32) {
        let mut sources = DecidedSources::default();
        for (element, decision) in entries.filter(|(element, _)| element.verb != Verb::Shield) {
            sources.insert(&element, decision);
        }
        self.0.per_minute.store(per_minute, Ordering::Relaxed);
        std::mem::swap(&mut *self.write(), &mut sources);
        self.set_open_reason(OpenReason::Closed);
        self.announce([BlockChange::All]);
    }

    fn write_in_chunks<T>(&self, all: &[T], change: impl Fn(&mut DecidedSources, &T)) {
        for chunk in all.chunks(WRITE_CHUNK) {
            let mut sources = self.write();
            chunk.iter().for_each(|one| change(&mut sources, one));
            drop(sources);
            // Let waiting readers go first. Yielding without any would cost milliseconds on a busy machine.
            if self.0.answering.load(Ordering::Relaxed) > 0 {
                std::thread::yield_now();
            }
        }
    }

    /// Returns whether a proxy has asked about a request since the start.
    pub(crate) fn was_asked(&self) -> bool {
        self.0.was_asked.load(Ordering::Relaxed)
    }

    /// Sets whether enforcement is switched off on this host.
    pub fn set_switched_off(&self, off: bool) {
        if self.0.is_switched_off.swap(off, Ordering::Relaxed) != off {
            self.announce([BlockChange::All]);
        }
    }

    fn set_open_reason(&self, open: OpenReason) {
        if self.0.open_reason.swap(open.number(), Ordering::AcqRel) != open.number() {
            self.announce([BlockChange::All]);
        }
    }

    /// Returns why every client passes now, or [`OpenReason::Closed`].
    #[must_use]
    pub fn open_reason(&self) -> OpenReason {
        if self.0.is_switched_off.load(Ordering::Relaxed) {
            return OpenReason::SwitchedOff;
        }
        OpenReason::of(self.0.open_reason.load(Ordering::Acquire))
    }

    /// Returns the number of blocked and throttled sources.
    #[must_use]
    pub fn entries(&self) -> usize {
        self.read().len()
    }

    /// Decides whether a request of this client passes.
    #[must_use]
    pub fn decide(&self, client: IpAddr, now: Timestamp) -> Answer {
        let open = self.open_reason();
        if open != OpenReason::Closed {
            return Answer::Open(open);
        }
        self.0.was_asked.store(true, Ordering::Relaxed);
        self.0.answering.fetch_add(1, Ordering::Relaxed);
        let decided = self.read().find(client, now);
        self.0.answering.fetch_sub(1, Ordering::Relaxed);
        match decided {
            None => Answer::Pass,
            Some((Verb::Throttle, held)) => {
                let per_minute = self.0.per_minute.load(Ordering::Relaxed);
                match self.0.buckets.count_request(client, now, per_minute) {
                    Ok(()) => Answer::Slowed { decision: held.decision() },
                    Err(wait) => Answer::Throttled { decision: held.decision(), wait },
                }
            }
            Some((_, held)) => {
                Answer::Blocked { decision: held.decision(), left: held.expires_at.since(now) }
            }
        }
    }
}

#[cfg(test)]
mod tests;
