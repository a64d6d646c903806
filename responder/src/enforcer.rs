//! Brings the firewall to the state that the cluster decided: plans the difference, applies it in one
//! transaction, and reads the result back.
//!
//! Invariants:
//! * Nothing is enforced before the first complete snapshot, so a restart without the cluster only
//!   releases addresses that this host's settings now protect.
//! * A delta is only applied to the revision that it follows. After a gap, a new snapshot is requested.
//! * Without the cluster, each decision lasts to its end.

mod challenged;
mod drift;
mod forward_auth_updates;
mod ignored_items;
pub(crate) mod lifts;
mod mirror;
mod peer_protection;
mod probe;
mod rollback;
mod verify;

pub use drift::Verified;
pub use mirror::{Mirror, MirrorChange, Position, Resubscribe};
pub use probe::ProbeResult;
#[cfg(feature = "conformance")]
pub(crate) use probe::send_probes;

use crate::{
    backend::{Backend, BackendError, Stopped},
    metrics::ResponderMetrics,
};
use netguard_core::{
    decision::DecisionId,
    net::{NeverBlockEntry, Prefix},
    plan::{Action, Actual, Element, Layout, NotEffective, Scope},
    time::Timestamp,
};
pub(crate) use peer_protection::PeerProtection;
use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
    time::{Duration, Instant},
};

/// Number of attempts if the firewall refuses a transaction, for example because it changed at the same time.
/// Each attempt plans again from what the firewall holds.
const ATTEMPTS: usize = 3;

/// With at least this many changes, the whole firewall is read back instead of single elements.
const READ_ALL_FROM: usize = 10_000;

/// Upper limit for the tolerance that slow transactions add to expiry times. An element that is held for
/// longer than this after its expiry is corrected.
const MAX_TIMEOUT_TOLERANCE: Duration = Duration::from_secs(30);

/// Maximum number of decisions named in one log line.
const MAX_LOGGED_DECISIONS: usize = 3;

/// Number of elements passed to the firewall at a time when all elements are checked.
const CHECK_CHUNK: usize = 10_000;

/// Keeps the firewall in the state that the cluster decided.
#[derive(Debug)]
pub struct Enforcer<B> {
    backend: B,
    pub mirror: Mirror,
    /// What the firewall held when it was last read, plus later changes.
    actual: Actual,
    /// Elements that changed since the last successful transaction.
    changed: BTreeSet<Element>,
    /// Duration of the longest transaction so far. A timeout may have started this much later than planned.
    max_apply_time: Duration,
    /// Whether the next plan covers all elements.
    plans_all: bool,
    /// Whether the last verification met `panic`, which removes all rules itself.
    was_switched_off: bool,
    /// See [`crate::backend::Survey::is_watched`].
    is_watched: bool,
    /// Number of dropped packets that were sent by `netguard services --test`.
    test_packets: u64,
    not_effective: BTreeMap<Element, NotEffective>,
    /// The last revision that was applied and read back completely, and when.
    effective: Option<(u64, Timestamp)>,
    rolled_back: rollback::RolledBack,
    /// The blocks that the reverse proxy enforces instead of the firewall.
    challenged: BTreeSet<DecisionId>,
    pub(crate) lifts: lifts::Lifts,
    pub(crate) peer_protection: PeerProtection,
    forward_auth: Option<forward_auth_updates::ForwardAuthUpdates>,
    /// Remote endpoints of connections that the firewall keeps open; `None` until they are known.
    management_peers: Option<BTreeSet<SocketAddr>>,
    metrics: ResponderMetrics,
}

impl<B: Backend> Enforcer<B> {
    pub fn new(backend: B, metrics: ResponderMetrics) -> Self {
        Self {
            backend,
            was_switched_off: false,
            mirror: Mirror::default(),
            actual: Actual::default(),
            changed: BTreeSet::new(),
            max_apply_time: Duration::ZERO,
            plans_all: true,
            is_watched: false,
            test_packets: 0,
            not_effective: BTreeMap::new(),
            effective: None,
            rolled_back: rollback::RolledBack::default(),
            lifts: lifts::Lifts::new(),
            peer_protection: PeerProtection::default(),
            forward_auth: None,
            challenged: BTreeSet::new(),
            management_peers: None,
            metrics,
        }
    }

    pub fn backend(&self) -> &B {
        &self.backend
    }

    pub fn backend_mut(&mut self) -> &mut B {
        &mut self.backend
    }

    /// Repairs our part of the firewall and reads what it holds. Returns what was repaired.
    pub async fn survey(&mut self, now: Timestamp) -> Result<Vec<String>, BackendError> {
        let survey = self.backend.survey(now).await?;
        self.actual = survey.actual;
        self.is_watched = survey.is_watched;
        self.publish_counters();
        Ok(survey.repaired)
    }

    /// Removes what the firewall holds against these addresses. It needs no snapshot.
    pub(crate) async fn release(&mut self, spared: &[Prefix], now: Timestamp) -> Result<(), BackendError> {
        let is_spared = |source: Prefix| spared.iter().any(|prefix| prefix.overlaps(&source));
        let held =
            self.actual.elements.keys().filter(|element| element.target.source().is_some_and(is_spared));
        let removals: Vec<Action> = held.map(|&element| Action::Remove { element }).collect();
        if !removals.is_empty() {
            self.apply(&removals, now).await?;
            self.read_back(removals, now).await?;
        }
        Ok(())
    }

    /// Whether a regular verification would have nothing to try again, and can be left out.
    pub(crate) fn needs_no_survey(&self) -> bool {
        self.is_watched
            && self.not_effective.is_empty()
            && !self.is_pending()
            && self.backend.coverage().failure.is_none()
    }

    /// Shows the counters that the backend has just read in the metrics.
    pub(crate) fn publish_counters(&mut self) {
        let mut counters = self.backend.counters();
        // The kernel's counter begins again with a new table.
        self.test_packets = self.test_packets.min(counters.blocked);
        counters.blocked -= self.test_packets;
        self.metrics.packets(counters);
    }

    /// Marks elements as changed, for the next [`Self::enforce`].
    pub fn mark_changed(&mut self, elements: impl IntoIterator<Item = Element>) {
        self.changed.extend(elements);
    }

    /// Lets the next [`Self::enforce`] plan all elements.
    pub fn mark_all_changed(&mut self) {
        self.plans_all = true;
        self.update_forward_auth_fully();
    }

    /// Whether changes are waiting for [`Self::enforce`].
    pub fn is_pending(&self) -> bool {
        self.mirror.position().is_some() && (self.plans_all || !self.changed.is_empty())
    }

    /// Lets the firewall keep open connections with these remote endpoints. If that fails, the error is only
    /// logged: the never-block list protects these addresses too.
    pub async fn keep_open(&mut self, endpoints: BTreeSet<SocketAddr>) {
        if self.management_peers.as_ref() == Some(&endpoints) {
            return;
        }
        match self.backend.keep_open(&endpoints).await {
            Ok(()) => self.management_peers = Some(endpoints),
            Err(error) => {
                tracing::warn!(
                    %error,
                    "the management connections to keep open could not be written to the firewall"
                );
                self.metrics.failed();
            }
        }
    }

    /// Replaces the list of what must not be blocked on this host.
    pub fn set_host_never_block(&mut self, entries: Vec<NeverBlockEntry>) {
        if self.mirror.desired_mut().set_host_never_block(entries) {
            self.mark_all_changed();
        }
    }

    /// Returns the last revision that was applied and read back, and when.
    pub fn effective(&self) -> Option<(u64, Timestamp)> {
        self.effective
    }

    /// Returns how much traffic each element stopped, as counted by the firewall: at most `limit` elements.
    ///
    /// Errors: the firewall could not be read.
    pub async fn top_stopped(&mut self, limit: usize) -> Result<Vec<(Element, Stopped)>, BackendError> {
        self.backend.top_stopped(limit).await
    }

    /// Returns the decision that an element enforces.
    pub fn decision_of(&self, element: &Element) -> Option<DecisionId> {
        let desired = self.mirror.desired();
        desired.entries_enforced_by(element).next().map(|entry| entry.decision)
    }

    /// Returns the first few decisions behind these elements, for the log.
    fn describe_decisions<'a>(&self, elements: impl IntoIterator<Item = &'a Element>) -> String {
        let decisions =
            elements.into_iter().filter_map(|element| self.decision_of(element)).take(MAX_LOGGED_DECISIONS);
        decisions.map(|decision| decision.to_string()).collect::<Vec<_>>().join(" ")
    }

    /// Returns why a wanted element has no effect.
    pub(crate) fn ineffective_reason(&self, element: &Element) -> Option<&str> {
        self.not_effective.get(element).map(|not| not.why.as_str())
    }

    /// Returns the decisions without effect, with the reasons.
    pub fn not_effective(&self) -> impl Iterator<Item = &NotEffective> {
        self.not_effective.values()
    }

    /// Applies the waiting changes and reads the result back. `clock` returns the current time.
    ///
    /// Returns whether the firewall accepted them. Otherwise all of them wait for the next call.
    pub async fn enforce(&mut self, clock: impl Fn() -> Timestamp) -> bool {
        let Some(position) = self.mirror.position().cloned() else { return false };
        self.settle_lifts();
        self.check_blast_radius(clock());
        self.update_forward_auth(clock());
        let started = Instant::now();
        for attempt in 1..=ATTEMPTS {
            match self.try_enforce(&clock, attempt).await {
                Ok(true) => {
                    self.changed.clear();
                    self.plans_all = false;
                    self.effective = Some((position.revision, clock()));
                    self.metrics.applied(started.elapsed());
                    return true;
                }
                Ok(false) => {}
                Err(error) => {
                    let last = attempt == ATTEMPTS;
                    tracing::warn!(
                        %error,
                        attempt,
                        changes = self.changed.len(),
                        decisions = self.describe_decisions(&self.changed),
                        "the firewall refused a transaction"
                    );
                    self.metrics.failed();
                    // Another program may have changed the firewall, so read it again.
                    if last || self.survey(clock()).await.is_err() {
                        self.record_refusal(&error.to_string(), clock());
                        return false;
                    }
                    self.plans_all = true;
                }
            }
        }
        false
    }

    /// Applies one transaction and reads the result back. Returns `Ok(false)` if elements are missing and
    /// another attempt may help.
    async fn try_enforce(
        &mut self,
        clock: &impl Fn() -> Timestamp,
        attempt: usize,
    ) -> Result<bool, BackendError> {
        let now = clock();
        let scope = if self.plans_all { Scope::All } else { Scope::Touched(&self.changed) };
        let mut layout = self.plan(now, scope);
        let actions = layout.diff(&self.actual);
        if !actions.is_empty() {
            // The layout is dropped and computed again afterwards, so that a million elements are not in
            // memory twice during the transaction.
            let is_large = actions.len() >= READ_ALL_FROM;
            if is_large {
                layout = Layout::default();
            }
            // A million elements take seconds, so the clock is read again before each step.
            self.apply(&actions, clock()).await?;
            self.read_back(actions, clock()).await?;
            layout = if is_large {
                let scope = if self.plans_all { Scope::All } else { Scope::Touched(&self.changed) };
                self.plan(now, scope)
            } else {
                layout.tolerating_delay(self.max_apply_time)
            };
            self.read_missing(&layout, clock()).await?;
        }
        let missing: Vec<Element> = layout.missing(&self.actual).collect();
        if !missing.is_empty() && attempt < ATTEMPTS {
            tracing::warn!(
                missing = missing.len(),
                decisions = self.describe_decisions(&missing),
                attempt,
                "elements are missing in the firewall after a transaction"
            );
            self.survey(clock()).await?;
            self.plans_all = true;
            return Ok(false);
        }
        self.record_applied(&layout, &missing).await;
        Ok(true)
    }

    /// Records which elements of `layout` have an effect. All except `missing` are in the firewall.
    async fn record_applied(&mut self, layout: &Layout, missing: &[Element]) {
        let absent: BTreeSet<&Element> = missing.iter().collect();
        let mut ineffective = Vec::new();
        let mut chunk = Vec::with_capacity(CHECK_CHUNK);
        let mut present = layout.elements().keys().filter(|element| !absent.contains(element)).copied();
        loop {
            chunk.extend(present.by_ref().take(CHECK_CHUNK));
            if chunk.is_empty() {
                break;
            }
            ineffective.append(&mut self.backend.find_ineffective(&chunk).await);
            chunk.clear();
        }
        self.record_failures(layout, missing, ineffective);
    }

    /// Plans the elements that may be enforced on this host.
    fn plan(&self, now: Timestamp, scope: Scope<'_>) -> Layout {
        let refuses = |element: &Element| self.refusal_reason(element);
        Layout::for_firewall(self.mirror.desired(), now, scope, refuses).tolerating_delay(self.max_apply_time)
    }

    /// Applies one transaction and measures its duration.
    async fn apply(&mut self, actions: &[Action], now: Timestamp) -> Result<(), BackendError> {
        let began = Instant::now();
        self.backend.apply(actions, now).await?;
        self.max_apply_time = self.max_apply_time.max(began.elapsed()).min(MAX_TIMEOUT_TOLERANCE);
        Ok(())
    }

    /// Reads from the firewall what it holds of the elements that were just changed.
    async fn read_back(&mut self, actions: Vec<Action>, now: Timestamp) -> Result<(), BackendError> {
        if actions.len() >= READ_ALL_FROM {
            // Reading everything is faster than reading this many single elements. The old data is dropped
            // first to save memory.
            drop(actions);
            self.actual = Actual::default();
            self.survey(now).await?;
            return Ok(());
        }
        let mut changed = BTreeSet::new();
        for action in actions {
            match action {
                // The rate is part of a rule, which a survey checks.
                Action::SetThrottle { per_minute } => self.actual.throttle_per_minute = Some(per_minute),
                Action::Add { element, .. } | Action::Extend { element, .. } | Action::Remove { element } => {
                    changed.insert(element);
                }
            }
        }
        let held = self.backend.read(&changed, now).await?;
        for element in changed {
            match held.get(&element) {
                Some(&expires_at) => self.actual.elements.insert(element, expires_at),
                None => self.actual.elements.remove(&element),
            };
        }
        Ok(())
    }

    /// Replaces the recorded failures of all elements that `layout` covers.
    fn record_failures(&mut self, layout: &Layout, missing: &[Element], ineffective: Vec<(Element, String)>) {
        self.not_effective.retain(|element, _| !layout.covers(element));
        let mut failing: Vec<NotEffective> = layout.not_effective().to_vec();
        failing.retain(|it| {
            !self.challenged.contains(&it.decision) || self.exclusion_reason(&it.element).is_some()
        });
        // Any other failure of the same element replaces that of its hole.
        failing.splice(..0, self.with_holes().filter(|found| layout.covers(&found.element)));
        let absent = missing
            .iter()
            .map(|element| (*element, "it is not in the firewall after the transaction".to_owned()));
        for (element, why) in absent.chain(ineffective) {
            failing.extend(self.mirror.desired().entries_enforced_by(&element).map(|entry| NotEffective {
                element: Element { verb: entry.verb, target: entry.target },
                decision: entry.decision,
                why: why.clone(),
            }));
        }
        self.not_effective.extend(failing.into_iter().map(|failure| (failure.element, failure)));
        self.metrics.held(self.actual.elements.len(), self.not_effective.len());
    }

    /// Records the waiting elements as not effective, because of `why`.
    fn record_refusal(&mut self, why: &str, now: Timestamp) {
        let desired = self.mirror.desired();
        let waiting: Vec<(Element, DecisionId)> = desired
            .entries()
            .filter(|entry| entry.expires_at > now)
            .map(|entry| (Element { verb: entry.verb, target: entry.target }, entry.decision))
            .filter(|(element, _)| self.plans_all || self.changed.contains(element))
            .collect();
        for (element, decision) in waiting {
            self.not_effective.insert(element, NotEffective { element, decision, why: why.to_owned() });
        }
        self.metrics.held(self.actual.elements.len(), self.not_effective.len());
    }
}
