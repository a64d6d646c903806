//! Publishes the ledger and its latest changes to readers on this node.

use super::{
    recorded_events::RecordedEvents,
    types::{AppliedEvent, AppliedPoint, RevisionChanges},
};
use arc_swap::ArcSwap;
use netguard_core::time::Timestamp;
use netguard_ledger::{Change, Ledger};
use postcard::serialized_size;
use std::{
    collections::VecDeque,
    sync::{Arc, Mutex, OnceLock, PoisonError},
};
use tokio::sync::watch;

/// Number of revisions kept for responders that reconnect: those of more than two minutes at 100 decisions a second.
const MAX_REVISIONS: usize = 16_384;
/// Number of applied commands kept for readers of events.
const MAX_EVENTS: usize = 4_096;
/// Memory limit of these commands, since one can import a thousand entries. Ordinary ones take less than 1 KiB each.
const MAX_BYTES: usize = 32 << 20;
/// The same for commands whose events are in the coordinator's history. Other readers can do without them.
const MAX_RECORDED_BYTES: usize = 1 << 20;
/// Estimated size of a change's texts on the heap: a trace, or the reason of a typical never-block entry.
const CHANGE_TEXT_BYTES: usize = 64;
/// Estimated ratio of a command's size in memory to its encoded size, in which small numbers and short texts take
/// single bytes.
const DECODED_SIZE_FACTOR: usize = 4;
/// A command with this number of changes counts as a step of a large change.
const MIN_STEP_CHANGES: usize = 100;

/// The ledger and its recent history as applied on this node, for readers. Only the state machine writes it.
#[derive(Debug)]
pub(super) struct AppliedLedger {
    ledger: ArcSwap<Ledger>,
    applied: watch::Sender<AppliedPoint>,
    recent: Mutex<RecentHistory>,
    pub(super) recorded_events: RecordedEvents,
}

#[derive(Debug, Default)]
struct RecentHistory {
    revision: u64,
    revisions: BoundedHistory<RevisionChanges>,
    /// Every command after this index is in `events`.
    complete_after: u64,
    events: BoundedHistory<AppliedEvent>,
}

/// The newest items of a history, each with its size. It always contains the last one.
#[derive(Debug)]
struct BoundedHistory<T> {
    items: VecDeque<(Arc<T>, usize)>,
    size: usize,
}

impl<T> Default for BoundedHistory<T> {
    fn default() -> Self {
        Self { items: VecDeque::new(), size: 0 }
    }
}

impl<T> BoundedHistory<T> {
    fn push(&mut self, one: T, size: usize) {
        self.items.push_back((Arc::new(one), size));
        self.size = self.size.saturating_add(size);
    }

    /// Removes the oldest item while there are more than `most`, or their size is above its limit. Returns the last removed one.
    fn trim(&mut self, most: usize, limit: impl Fn(&T) -> usize) -> Option<Arc<T>> {
        let mut removed = None;
        while let count @ 2.. = self.items.len()
            && let Some((oldest, size)) =
                self.items.pop_front_if(|(oldest, _)| count > most || self.size > limit(oldest))
        {
            self.size = self.size.saturating_sub(size);
            removed = Some(oldest);
        }
        removed
    }

    /// Returns the items after those for which `is_before` is true.
    fn items_after(&self, is_before: impl Fn(&T) -> bool) -> Vec<Arc<T>> {
        let from = self.items.partition_point(|(one, _)| is_before(one));
        self.items.range(from..).map(|(one, _)| Arc::clone(one)).collect()
    }
}

/// Estimates the memory that the changes of a revision take, in bytes.
fn size_of_changes(changes: &[Change]) -> usize {
    let reasons = changes.iter().map(|change| match change {
        Change::NeverBlockPut(entry) => entry.why.len(),
        _ => 0,
    });
    size_of_val(changes) + changes.len() * CHANGE_TEXT_BYTES + reasons.sum::<usize>()
}

/// Estimates the memory that a command with its outcome takes, in bytes.
fn size_of_event(event: &AppliedEvent) -> usize {
    let encoded = [serialized_size(&event.request), serialized_size(&event.applied)];
    let own = event.own_blocks.iter().map(|block| serialized_size(&block.decision));
    let encoded = encoded.into_iter().chain(own).flatten().sum::<usize>();
    size_of::<AppliedEvent>() + encoded * DECODED_SIZE_FACTOR + size_of_changes(&event.changes)
}

impl AppliedLedger {
    pub(super) fn new(ledger: &Ledger, log_index: u64) -> Self {
        let published = Self {
            ledger: ArcSwap::default(),
            applied: watch::Sender::default(),
            recent: Mutex::default(),
            recorded_events: RecordedEvents::default(),
        };
        published.reset(ledger, log_index);
        published
    }

    /// Replaces the ledger after a snapshot was installed. The changes before it are not known individually.
    pub(super) fn reset(&self, ledger: &Ledger, log_index: u64) {
        let recent = RecentHistory {
            revision: ledger.revision(),
            complete_after: log_index,
            ..RecentHistory::default()
        };
        *self.recent.lock().unwrap_or_else(PoisonError::into_inner) = recent;
        self.publish_ledger(ledger, log_index);
    }

    /// Publishes the result of a batch of entries. The history is written first, so that readers of the new ledger find
    /// its changes there.
    pub(super) fn publish(&self, ledger: &Ledger, log_index: u64, events: Vec<AppliedEvent>) {
        {
            let mut recent = self.recent.lock().unwrap_or_else(PoisonError::into_inner);
            for event in events {
                recent.push(event);
            }
            recent.trim(ledger.decision_count(), self.recorded_events.accepted_index());
        }
        self.publish_ledger(ledger, log_index);
    }

    fn publish_ledger(&self, ledger: &Ledger, log_index: u64) {
        self.ledger.store(Arc::new(ledger.clone()));
        self.applied.send_replace(AppliedPoint { log_index, revision: ledger.revision() });
    }

    pub(super) fn ledger(&self) -> Arc<Ledger> {
        self.ledger.load_full()
    }

    /// Returns the cluster's version, as far as this node has applied the log.
    pub(super) fn version(&self) -> u16 {
        self.ledger.load().version()
    }

    pub(super) fn applied(&self) -> watch::Receiver<AppliedPoint> {
        self.applied.subscribe()
    }

    pub(super) fn changes_after(&self, revision: u64) -> Option<Vec<Arc<RevisionChanges>>> {
        let recent = self.recent.lock().unwrap_or_else(PoisonError::into_inner);
        if revision == recent.revision {
            return Some(Vec::new());
        }
        let known = recent.revisions.items.front().is_some_and(|(oldest, _)| oldest.previous <= revision);
        (known && revision < recent.revision)
            .then(|| recent.revisions.items_after(|kept| kept.revision <= revision))
    }

    pub(super) fn committed_at(&self, revision: u64) -> Option<Timestamp> {
        let recent = self.recent.lock().unwrap_or_else(PoisonError::into_inner);
        let known = &recent.revisions.items;
        let place = known.partition_point(|(kept, _)| kept.revision < revision);
        known.get(place).filter(|(kept, _)| kept.revision == revision).map(|(kept, _)| kept.committed_at)
    }

    /// Waits for the history if a log entry was a step of a large change.
    pub(super) async fn pace_after(&self, log_index: u64) {
        let is_step = {
            let recent = self.recent.lock().unwrap_or_else(PoisonError::into_inner);
            let known = &recent.events.items;
            let place = known.partition_point(|(kept, _)| kept.log_index < log_index);
            known.get(place).is_some_and(|(kept, _)| kept.changes.len() >= MIN_STEP_CHANGES)
        };
        if is_step {
            self.recorded_events.wait_until_accepted(log_index).await;
        }
    }

    /// Returns the log index after which all commands are known here.
    pub(super) fn events_begin_after(&self) -> u64 {
        self.recent.lock().unwrap_or_else(PoisonError::into_inner).complete_after
    }

    pub(super) fn log_events_after(&self, log_index: u64) -> Option<Vec<Arc<AppliedEvent>>> {
        let recent = self.recent.lock().unwrap_or_else(PoisonError::into_inner);
        (log_index >= recent.complete_after)
            .then(|| recent.events.items_after(|kept| kept.log_index <= log_index))
    }
}

impl RecentHistory {
    fn push(&mut self, event: AppliedEvent) {
        if !event.changes.is_empty() {
            let changes = RevisionChanges {
                previous: self.revision,
                revision: event.applied.revision,
                changes: Arc::clone(&event.changes),
                trace: event.request.trace.clone(),
                committed_at: event.at,
                log_index: event.log_index,
                pushed: OnceLock::new(),
            };
            self.revision = event.applied.revision;
            self.revisions.push(changes, event.changes.len());
        }
        let bytes = size_of_event(&event);
        self.events.push(event, bytes);
    }

    /// Keeps what suits this number of decisions in force, and a history that has the events up to a log index.
    fn trim(&mut self, decisions: usize, recorded: u64) {
        // For a responder that has missed more changes, all decisions are the shorter message.
        self.revisions.trim(MAX_REVISIONS, |_| decisions.max(MAX_REVISIONS));
        let limit =
            |event: &AppliedEvent| if event.log_index <= recorded { MAX_RECORDED_BYTES } else { MAX_BYTES };
        if let Some(removed) = self.events.trim(MAX_EVENTS, limit) {
            self.complete_after = removed.log_index;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use netguard_core::{
        decision::{DecisionId, Verb},
        net::{NeverBlockEntry, Prefix},
        trace::TraceParent,
    };
    use netguard_ledger::{Actor, Command, Import, ImportEntry, Request, RequestId};

    /// Applies command `n`, which makes a new revision.
    fn apply(ledger: &mut Ledger, n: u64) -> AppliedEvent {
        let address = std::net::Ipv4Addr::from_bits(u32::try_from(n).unwrap());
        let entry = NeverBlockEntry { prefix: Prefix::host(address.into()), why: n.to_string() };
        apply_one(ledger, n, Command::NeverBlockSet { owner: "1".into(), entries: vec![entry] })
    }

    fn apply_one(ledger: &mut Ledger, n: u64, command: Command) -> AppliedEvent {
        let request = Request {
            id: RequestId(n.into()),
            at: Timestamp::from_secs(n),
            actor: Actor::Leader(1),
            trace: TraceParent::default(),
            command,
        };
        let (applied, changes) = ledger.apply(n, &request);
        AppliedEvent {
            version: netguard_ledger::NEWEST_VERSION,
            mode_before: Default::default(),
            is_by_lasting_responder: false,
            log_index: n,
            at: ledger.now(),
            request,
            applied,
            changes: changes.into(),
            own_blocks: Vec::new(),
        }
    }

    #[test]
    fn readers_that_are_slightly_behind_get_every_revision() {
        let mut ledger = Ledger::new();
        let published = AppliedLedger::new(&ledger, 0);
        assert_eq!(published.changes_after(0), Some(vec![]));
        let last = MAX_REVISIONS as u64 + 10;
        for n in 1..=last {
            let event = apply(&mut ledger, n);
            published.publish(&ledger, n, vec![event]);
        }
        let changes = published.changes_after(last - 3).unwrap();
        assert_eq!(
            changes.iter().map(|c| (c.previous, c.revision)).collect::<Vec<_>>(),
            [(last - 3, last - 2), (last - 2, last - 1), (last - 1, last)]
        );
        assert_eq!(published.changes_after(last), Some(vec![]));
        assert_eq!(published.changes_after(last + 1), None, "a revision of another ledger");
        // Each revision has two changes.
        let oldest = last - MAX_REVISIONS as u64 / 2;
        assert_eq!(published.changes_after(oldest - 1), None);
        assert_eq!(published.changes_after(oldest).map(|all| all.len()), Some(MAX_REVISIONS / 2));
        assert_eq!(published.committed_at(last), Some(Timestamp::from_secs(last)));
        assert_eq!((published.committed_at(9), published.committed_at(last + 1)), (None, None));
        assert_eq!(published.log_events_after(last - MAX_EVENTS as u64 - 1), None);
        assert_eq!(
            published.log_events_after(last - MAX_EVENTS as u64).map(|all| all.len()),
            Some(MAX_EVENTS)
        );

        published.reset(&ledger, last);
        assert_eq!(published.changes_after(last - 1), None, "the changes before a snapshot are unknown");
        assert_eq!(published.changes_after(last), Some(vec![]));
        assert_eq!(published.log_events_after(last), Some(vec![]));
    }

    #[test]
    fn large_commands_stay_within_the_memory_limit_and_the_newest_is_kept() {
        let mut ledger = Ledger::new();
        let published = AppliedLedger::new(&ledger, 0);
        // Each command imports a thousand blocks, each with its own reason.
        for n in 1..=100 {
            let entry = |place: u32| ImportEntry {
                prefix: Prefix::host(std::net::Ipv4Addr::from(0x0b00_0000 + n * 1_000 + place).into()),
                ttl_seconds: 3_600,
                reason: Some("x".repeat(500)),
            };
            let import = Import {
                first_id: DecisionId(u128::from(n) << 32),
                verb: Verb::Block,
                kind: None,
                reason: String::new(),
                entries: (0..1_000).map(entry).collect(),
            };
            let event = apply_one(&mut ledger, u64::from(n), Command::Import(Box::new(import)));
            published.publish(&ledger, u64::from(n), vec![event]);
        }
        let recent = published.recent.lock().unwrap();
        assert!(recent.events.size <= MAX_BYTES);
        assert!((2..100).contains(&recent.events.items.len()), "{}", recent.events.items.len());
        let (oldest, newest) = (recent.complete_after, recent.revision);
        drop(recent);
        assert_eq!(published.log_events_after(oldest - 1), None, "readers learn that they missed some");
        assert!(published.log_events_after(oldest).is_some());

        let event = apply_one(
            &mut ledger,
            101,
            Command::UnblockPrefix { prefix: "11.0.0.0/8".parse().unwrap(), reason: String::new() },
        );
        published.publish(&ledger, 101, vec![event]);
        let lifted = published.changes_after(newest).unwrap();
        assert_eq!(lifted.iter().map(|revision| revision.changes.len()).collect::<Vec<_>>(), [100_000]);
        assert_eq!(published.changes_after(newest - 1), None, "more changes than decisions in force");

        published.recorded_events.accepted.set(watch::channel(101).1).unwrap();
        let event = apply(&mut ledger, 102);
        published.publish(&ledger, 102, vec![event]);
        assert_eq!(published.events_begin_after(), 101, "large commands go when their events are recorded");
    }
}
