//! Tests that a subscriber has the decisions of the ledger after any sequence of changes, failures and moves to another
//! coordinator.

use super::super::{deltas::split_revision, snapshot_messages::snapshot_messages};
use super::*;
use netguard_core::{
    decision::{DecisionId, Target, Verb},
    identity::{Role, SpiffeId},
    net::{NeverBlockEntry, Prefix},
    rollout::{Hold, RolloutId},
    time::Timestamp,
    trace::TraceParent,
};
use netguard_ledger::{
    Actor, Change, Command, Entry, NeverBlockList, Request, RequestId, SetDigest, TokenId,
};
use netguard_proto::{convert, v1};
use proptest::prelude::*;
use std::{
    collections::{BTreeMap, VecDeque},
    sync::OnceLock,
};

/// The number of revisions that a test coordinator stores. It is small, so that subscribers often need older ones.
const RING: usize = 4;

/// A coordinator that has applied a part of the log.
#[derive(Clone, Default)]
struct Coordinator {
    ledger: Ledger,
    ring: VecDeque<Arc<RevisionChanges>>,
    applied: usize,
}

impl Coordinator {
    fn apply(&mut self, log: &[Request]) {
        let Some(request) = log.get(self.applied) else { return };
        self.applied += 1;
        let log_index = self.applied as u64;
        let previous = self.ledger.revision();
        let (applied, changes) = self.ledger.apply(log_index, request);
        if applied.revision > previous {
            let (revision, trace) = (applied.revision, request.trace.clone());
            let committed_at = request.at;
            self.ring.push_back(Arc::new(RevisionChanges {
                previous,
                revision,
                changes: changes.into(),
                trace,
                committed_at,
                log_index,
                pushed: OnceLock::new(),
            }));
            if self.ring.len() > RING {
                self.ring.pop_front();
            }
        }
    }
}

impl RevisionSource for Coordinator {
    fn ledger(&self) -> Arc<Ledger> {
        Arc::new(self.ledger.clone())
    }

    fn changes_after(&self, revision: u64) -> Option<Vec<Arc<RevisionChanges>>> {
        if revision == self.ledger.revision() {
            return Some(Vec::new());
        }
        let at = self.ring.iter().position(|changes| changes.previous == revision)?;
        Some(self.ring.iter().skip(at).cloned().collect())
    }
}

/// A responder's state, built from the messages only.
#[derive(Default)]
struct Responder {
    ledger_id: String,
    revision: u64,
    entries: BTreeMap<(Verb, Target), Entry>,
    holds: BTreeMap<RolloutId, Hold>,
    never_block: NeverBlockList,
    building: (Vec<Entry>, Vec<NeverBlockEntry>, Vec<Hold>),
    snapshots: usize,
    digests: usize,
}

impl Responder {
    fn digest(&self) -> SetDigest {
        let mut digest = SetDigest::default();
        self.entries.values().for_each(|entry| digest.insert(entry));
        self.holds.values().for_each(|hold| digest.insert_hold(hold));
        digest
    }

    /// Applies a message after converting it to its wire format and back.
    fn apply(&mut self, push: v1::push::Of) {
        match push {
            v1::push::Of::Snapshot(part) => {
                let part = convert::SnapshotPart::try_from(part).unwrap();
                assert!(part.revision >= self.revision, "a snapshot never goes back in time");
                self.building.0.extend(part.entries);
                self.building.1.extend(part.never_block);
                self.building.2.extend(part.holds);
                if part.last {
                    let (entries, never_block, holds) = std::mem::take(&mut self.building);
                    self.holds = holds.into_iter().map(|hold| (hold.rollout, hold)).collect();
                    self.entries = entries.into_iter().map(|e| ((e.verb, e.target), e)).collect();
                    self.never_block = never_block.into_iter().collect();
                    self.revision = part.revision;
                    self.ledger_id = part.ledger_id;
                    self.snapshots += 1;
                }
            }
            v1::push::Of::Delta(delta) => {
                let delta = convert::Delta::try_from(delta).unwrap();
                assert_eq!(delta.previous, self.revision, "no gap and no repetition");
                for change in delta.changes {
                    match change {
                        Change::Put(entry) => {
                            self.entries.insert((entry.verb, entry.target), entry);
                        }
                        Change::Remove { verb, target } => {
                            assert!(self.entries.remove(&(verb, target)).is_some());
                        }
                        Change::NeverBlock(_) => panic!("coordinators send differences"),
                        Change::NeverBlockPut(entry) => {
                            self.never_block.insert(entry);
                        }
                        Change::NeverBlockRemove(prefix) => {
                            self.never_block.remove(&prefix);
                        }
                        Change::Hold(hold) => {
                            self.holds.insert(hold.rollout, hold);
                        }
                        Change::Release(rollout) => {
                            self.holds.remove(&rollout);
                        }
                        Change::ThrottlePerMinute(_) => {}
                    }
                }
                self.revision = delta.revision;
            }
            v1::push::Of::Digest(digest) => {
                assert_eq!(digest.revision, self.revision);
                let digest = convert::Digest::try_from(digest).unwrap();
                assert_eq!(digest.entries, self.digest());
                assert_eq!(digest.never_block, self.never_block.digest());
                self.digests += 1;
            }
        }
    }
}

fn messages(next: NextPush) -> Vec<v1::push::Of> {
    match next {
        NextPush::Snapshot(ledger) => snapshot_messages(&ledger).collect(),
        NextPush::Deltas(changes) => changes
            .iter()
            .flat_map(|revision| split_revision(revision, TraceParent::default()))
            .map(v1::push::Of::Delta)
            .collect(),
        NextPush::Digest(digest) => vec![v1::push::Of::Digest(digest.into())],
        NextPush::Nothing | NextPush::Behind { .. } => Vec::new(),
    }
}

#[derive(Debug, Clone)]
enum Step {
    /// Appends a command to the log.
    Append(u8, u8),
    /// Lets a coordinator apply one more log entry.
    Apply(usize),
    /// Lets the responder's coordinator push. With a number, the stream breaks after that many messages.
    Push(Option<usize>),
    /// Moves the responder to another coordinator.
    Move(usize),
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let step = prop_oneof![
        3 => (any::<u8>(), any::<u8>()).prop_map(|(what, address)| Step::Append(what, address)),
        4 => (0..3usize).prop_map(Step::Apply),
        3 => proptest::option::weighted(0.3, 0..3usize).prop_map(Step::Push),
        1 => (0..3usize).prop_map(Step::Move),
    ];
    proptest::collection::vec(step, 1..160)
}

fn request(number: usize, command: Command) -> Request {
    let owner = SpiffeId { cluster: "test".into(), role: Role::AdminOwner, id: "owner".into() };
    Request {
        id: RequestId(number as u128 + 1),
        at: Timestamp::from_secs(1_700_000_000 + number as u64),
        actor: Actor::Identity(owner),
        trace: TraceParent::default(),
        command,
    }
}

/// Returns a command for one of a few addresses, so that decisions are often prolonged, lifted or expired.
fn command(number: usize, what: u8, address: u8) -> Command {
    let prefix: Prefix = format!("192.0.2.{}", address % 6).parse().unwrap();
    let reason = || "test".to_owned();
    match what % 10 {
        0..=4 => Command::AdminBlock {
            id: DecisionId(number as u128 + 1),
            verb: if what.is_multiple_of(2) { Verb::Block } else { Verb::Throttle },
            prefix,
            ttl_seconds: 2 + u64::from(address % 30),
            reason: reason(),
            canary: address.is_multiple_of(2),
        },
        5 => rollout(address),
        6 => Command::UnblockPrefix { prefix, reason: reason() },
        7 => Command::AllowlistAdd { prefix, reason: reason(), expires_at: None },
        8 => Command::AllowlistRemove { prefix },
        _ => Command::Expire,
    }
}

/// Returns a command for one of the first rollouts.
fn rollout(what: u8) -> Command {
    let id = RolloutId(u64::from(what % 8) + 1);
    match what / 8 % 3 {
        0 => Command::RolloutStage { id, canaries: vec![format!("r{}", what % 3)] },
        1 => Command::RolloutPromote { id, why: "test".into() },
        _ => Command::RolloutRevert { id, why: "test".into() },
    }
}

fn start() -> (Vec<Request>, [Coordinator; 3]) {
    let initialise = Command::Initialise { cluster: "test".into(), never_block: vec![] };
    let (id, secret_sha256, role) = (TokenId(1), [7; 32], Role::Responder);
    let token = Command::TokenCreate { id, secret_sha256, role, name: None, ttl_seconds: 60 };
    let (agent, certificate_expires_at) = ("r1".to_owned(), Timestamp::MAX_SANE);
    let enrol = Command::Enrol { token: id, secret_sha256, agent, certificate_expires_at };
    // These entries use request ids that no test uses, and the time of the first one.
    let first = request(0, initialise);
    let later = |number: u32, command| {
        let at = first.at;
        Request { at, id: RequestId(u128::MAX - u128::from(number)), ..request(0, command) }
    };
    let log = vec![first.clone(), later(1, token), later(2, enrol)];
    let mut coordinators = [Coordinator::default(), Coordinator::default(), Coordinator::default()];
    for coordinator in &mut coordinators {
        log.iter().for_each(|_| coordinator.apply(&log));
    }
    (log, coordinators)
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 300, ..ProptestConfig::default() })]

    #[test]
    fn a_subscriber_has_the_ledgers_decisions_after_any_failure(steps in steps()) {
        let (mut log, mut coordinators) = start();
        let mut at = 0;
        let mut responder = Responder::default();
        let mut feed = Feed::new(0, String::new());
        // The decisions at each revision, from a coordinator that applies every entry immediately.
        let mut reference = coordinators[0].clone();
        let mut sets = BTreeMap::from([(reference.ledger.revision(), reference.ledger.clone())]);
        for step in steps {
            match step {
                Step::Append(what, address) => {
                    log.push(request(log.len(), command(log.len(), what, address)));
                    reference.apply(&log);
                    sets.insert(reference.ledger.revision(), reference.ledger.clone());
                }
                Step::Apply(coordinator) => coordinators[coordinator].apply(&log),
                Step::Push(broken_after) => {
                    let before = responder.revision;
                    let sent = messages(feed.next(&coordinators[at]));
                    let arrived = broken_after.unwrap_or(usize::MAX);
                    sent.into_iter().take(arrived).for_each(|push| responder.apply(push));
                    prop_assert!(responder.revision >= before);
                    if broken_after.is_some() {
                        responder.building = Default::default();
                        feed = Feed::new(responder.revision, responder.ledger_id.clone());
                    }
                }
                Step::Move(to) => {
                    at = to;
                    feed = Feed::new(responder.revision, responder.ledger_id.clone());
                }
            }
            if responder.snapshots > 0 {
                let expected = &sets[&responder.revision];
                prop_assert_eq!(responder.digest(), expected.digest());
                prop_assert_eq!(responder.entries.len(), expected.entries().count());
                prop_assert!(responder.holds.values().cloned().eq(expected.holds()));
                prop_assert!(responder.never_block.entries().eq(expected.never_block().entries()));
            }
        }
        // At the end, all coordinators catch up and a digest proves that the subscriber is equal.
        for coordinator in &mut coordinators {
            while coordinator.applied < log.len() {
                coordinator.apply(&log);
            }
        }
        feed.request_digest();
        loop {
            let sent = messages(feed.next(&coordinators[at]));
            if sent.is_empty() {
                break;
            }
            sent.into_iter().for_each(|push| responder.apply(push));
        }
        prop_assert_eq!(responder.revision, reference.ledger.revision());
        prop_assert!(responder.digests > 0);
        prop_assert!(responder.never_block.entries().eq(reference.ledger.never_block().entries()));
    }
}

fn grown(commands: usize) -> (Vec<Request>, Coordinator) {
    let (mut log, [mut coordinator, ..]) = start();
    for number in 1..=commands {
        let command = Command::AdminBlock {
            id: DecisionId(number as u128),
            verb: Verb::Block,
            prefix: format!("198.51.{}.{}", number / 200, number % 200 + 1).parse().unwrap(),
            ttl_seconds: 3_600,
            reason: "test".into(),
            canary: false,
        };
        log.push(request(number, command));
        coordinator.apply(&log);
    }
    (log, coordinator)
}

#[test]
fn a_subscriber_resumes_without_a_snapshot_if_its_changes_are_stored() {
    let (_, coordinator) = grown(RING + 2);
    let (revision, id) = (coordinator.ledger.revision(), coordinator.ledger.id().to_owned());
    let resumed = Feed::new(revision - RING as u64, id.clone());
    assert!(resumed.can_resume(&coordinator));
    assert!(
        !Feed::new(revision - RING as u64 - 1, id).can_resume(&coordinator),
        "the ring does not go back that far"
    );
    assert!(!Feed::new(revision, "another ledger".into()).can_resume(&coordinator));
}

#[test]
fn a_coordinator_that_is_behind_sends_nothing() {
    let (_, coordinator) = grown(2);
    let (revision, id) = (coordinator.ledger.revision(), coordinator.ledger.id().to_owned());
    let mut ahead = Feed::new(revision + 1, id);
    assert!(
        matches!(ahead.next(&coordinator), NextPush::Behind { at, here } if (at, here) == (revision + 1, revision))
    );
}

#[test]
fn a_snapshot_is_never_older_than_the_enforced_revision() {
    let (_, coordinator) = grown(2);
    let (revision, id) = (coordinator.ledger.revision(), coordinator.ledger.id().to_owned());
    let mut feed = Feed::new(0, id.clone()).not_before(revision + 1);
    assert!(
        matches!(feed.next(&coordinator), NextPush::Behind { at, here } if (at, here) == (revision + 1, revision))
    );
    // Except if the cluster itself has lost the revision, or if it is another cluster.
    feed.request_any_snapshot();
    assert!(matches!(feed.next(&coordinator), NextPush::Snapshot(_)));
    assert!(matches!(Feed::new(0, id).not_before(revision).next(&coordinator), NextPush::Snapshot(_)));
    let mut other = Feed::new(0, "another ledger".into()).not_before(revision + 1);
    assert!(matches!(other.next(&coordinator), NextPush::Snapshot(_)));
}

#[test]
fn a_large_snapshot_is_complete_after_the_last_message() {
    let (_, coordinator) = grown(5_001);
    let mut responder = Responder::default();
    snapshot_messages(&coordinator.ledger).for_each(|part| responder.apply(part));
    assert_eq!(responder.snapshots, 1);
    assert_eq!(responder.digest(), coordinator.ledger.digest());
}

#[test]
fn a_digest_follows_a_snapshot_and_many_deltas() {
    let (mut log, mut coordinator) = grown(1);
    let mut feed = Feed::new(0, String::new());
    assert!(matches!(feed.next(&coordinator), NextPush::Snapshot(_)));
    assert!(matches!(feed.next(&coordinator), NextPush::Digest(..)));
    assert!(matches!(feed.next(&coordinator), NextPush::Nothing));
    let mut digests = 0;
    for number in 0..DIGEST_AFTER_DELTAS {
        let command = Command::AdminBlock {
            id: DecisionId(u128::from(number) + 1_000),
            verb: Verb::Block,
            prefix: format!("203.0.113.{}", number + 1).parse().unwrap(),
            ttl_seconds: 3_600,
            reason: "test".into(),
            canary: false,
        };
        log.push(request(log.len(), command));
        coordinator.apply(&log);
        assert!(matches!(feed.next(&coordinator), NextPush::Deltas(_)));
        digests += usize::from(matches!(feed.next(&coordinator), NextPush::Digest(..)));
    }
    assert_eq!(digests, 1);
}
