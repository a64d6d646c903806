//! Sums the reports of a large fleet to one `enforced` event for each decision and coordinator.
//!
//! A report only counts for its range of revisions, whatever is in that range. Most responders report the same
//! ranges, which are resolved to decisions a few times a second.

use crate::{
    events::{EnforcedOn, EnforcedRevisions, EventHub},
    pipeline_metrics::PipelineMetrics,
};
use netguard_cluster::raft::{Consensus, RevisionChanges};
use netguard_core::{decision::DecisionId, time::Timestamp};
use netguard_daemon::ticks;
use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};
use tokio::{sync::Notify, time::Instant};
use tokio_util::sync::CancellationToken;

const INTERVAL: Duration = Duration::from_millis(250);
/// How long an event waits for the last responder after the first one. Later ones are in a further event.
const PATIENCE: Duration = Duration::from_secs(8);

/// The responders that enforce the revisions after the first number, up to the second.
type Ranges = BTreeMap<(u64, u64), Tally>;
/// The revisions that some responders have not reported yet, each with the time at which it is emitted anyway.
type Incomplete = BTreeMap<u64, (Arc<RevisionChanges>, Tally, Instant)>;

/// Clones add to the same events.
#[derive(Debug, Clone, Default)]
pub(super) struct EnforcedEvents {
    ranges: Arc<Mutex<Ranges>>,
    added: Arc<Notify>,
}

#[derive(Debug, Default)]
struct Tally {
    responders: u64,
    /// Whether the slowest responder has no failures, its time and its name. One with failures is named only if
    /// there is no other.
    slowest: (bool, Timestamp, String),
    /// The number of these responders on which a decision has no effect.
    failed: BTreeMap<DecisionId, u64>,
}

impl EnforcedEvents {
    /// Emits events until `stop`, and then the rest.
    pub(super) fn start(
        consensus: Consensus,
        events: EventHub,
        metrics: PipelineMetrics,
        stop: CancellationToken,
    ) -> Self {
        let this = Self::default();
        let emitter = this.clone();
        tokio::spawn(async move {
            let mut incomplete = Incomplete::new();
            while stop.run_until_cancelled(ticks::pause(INTERVAL)).await.is_some() {
                let connected = metrics.responders_connected.get().unsigned_abs();
                emitter.emit(&consensus, &events, &mut incomplete, connected);
                if incomplete.is_empty() {
                    stop.run_until_cancelled(emitter.added.notified()).await;
                }
            }
            emitter.emit(&consensus, &events, &mut incomplete, 0);
        });
        this
    }

    /// Counts a responder. `failed` are its decisions without effect.
    pub(super) fn add(&self, enforced: &EnforcedRevisions<'_>, failed: &[DecisionId]) {
        let EnforcedRevisions { responder, after, revision, at, ledger, .. } = *enforced;
        let failed = failed.iter().filter_map(|id| ledger.decision(*id));
        let failed: Vec<_> = failed.filter(|it| after < it.revision && it.revision <= revision).collect();
        let mut ranges = self.ranges();
        self.added.notify_one();
        ranges.entry((after, revision)).or_default().add(1, failed.is_empty(), at, responder);
        for decision in failed {
            let tally = ranges.entry((decision.revision - 1, decision.revision)).or_default();
            *tally.failed.entry(decision.id).or_default() += 1;
        }
    }

    /// Emits the revisions that `expected` responders have reported, and those that have waited long enough.
    fn emit(&self, consensus: &Consensus, events: &EventHub, incomplete: &mut Incomplete, expected: u64) {
        let (ranges, now, ledger) =
            (std::mem::take(&mut *self.ranges()), Instant::now(), &consensus.ledger());
        let emit = |after, revision, changes: &[_], tally: &Tally| {
            let (_, at, ref responder) = tally.slowest;
            let on = EnforcedOn::Many { responders: tally.responders, failed: &tally.failed };
            events.emit_enforced(&EnforcedRevisions { responder, on, after, revision, at, changes, ledger });
        };
        for ((after, revision), range) in ranges {
            let revisions = consensus.changes_after(after).unwrap_or_default();
            if revisions.is_empty() && range.responders > 0 {
                emit(after, revision, &[], &range);
            }
            for changes in revisions.into_iter().take_while(|changes| changes.revision <= revision) {
                let place = incomplete.entry(changes.revision);
                let (_, tally, _) = place.or_insert_with(|| (changes, Tally::default(), now + PATIENCE));
                tally.merge(&range);
            }
        }
        incomplete.retain(|_, (changes, tally, deadline)| {
            let waits = tally.responders < expected && now < *deadline;
            if !waits {
                emit(changes.previous, changes.revision, std::slice::from_ref(changes), tally);
            }
            waits
        });
    }

    fn ranges(&self) -> MutexGuard<'_, Ranges> {
        self.ranges.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Tally {
    fn add(&mut self, responders: u64, is_whole: bool, at: Timestamp, slowest: &str) {
        self.responders += responders;
        if (is_whole, at) > (self.slowest.0, self.slowest.1) {
            self.slowest = (is_whole, at, slowest.to_owned());
        }
    }

    fn merge(&mut self, other: &Self) {
        let (is_whole, at, slowest) = &other.slowest;
        self.add(other.responders, *is_whole, *at, slowest);
        for (decision, responders) in &other.failed {
            *self.failed.entry(*decision).or_default() += responders;
        }
    }
}
