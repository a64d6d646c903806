//! Tests of single commands, and properties of random sequences of commands.

mod admins;
mod agents;
mod alerts;
mod allowlist;
mod authorities;
mod bouncers;
mod claims;
mod clock;
mod content;
mod decisions;
mod decoys;
mod departures;
mod feeds;
mod joining;
mod models;
mod networks;
mod people;
mod properties;
mod quality;
mod quotas;
mod relay;
mod rollouts;
mod room;
mod sessions;
mod undo;

use super::*;
use netguard_core::{
    decision::{Decision, DecisionId, Origin, Proof, Score, SimulationCause, Target, Verb},
    kind::Kind,
    net::NeverBlockEntry,
    policy::{Mode, Policy},
    time::Timestamp,
    trace::TraceParent,
};
use std::time::Duration;

/// A ledger to which commands are applied one after another.
struct TestLedger {
    ledger: Ledger,
    now: u64,
    next: u64,
}

impl TestLedger {
    /// Creates an initialised ledger whose policy enforces decisions.
    fn new() -> Self {
        Self::in_version(NEWEST_VERSION)
    }

    fn in_version(version: u16) -> Self {
        let mut test = Self { ledger: Ledger::new(), now: 1_000_000, next: 1 };
        test.accepted(Command::Initialise { cluster: "prod".into(), never_block: vec![] });
        test.accepted(Command::RaiseVersion { to: version });
        let policy = Box::new(Policy { mode: Mode::Enforce, ..Policy::default() });
        test.accepted(Command::PolicyApply { policy, base_version: 0 });
        test
    }

    fn request(&mut self, command: Command) -> (u64, Request) {
        let index = self.next;
        self.next += 1;
        let request = Request {
            id: RequestId(index.into()),
            at: Timestamp::from_secs(self.now),
            actor: Actor::Leader(1),
            trace: TraceParent::default(),
            command,
        };
        (index, request)
    }

    fn apply(&mut self, command: Command) -> (Result<Outcome, Refusal>, Vec<Change>) {
        let entries = u64::from(command.is_audited());
        let (index, request) = self.request(command);
        let audited = self.ledger.audit_last();
        let (applied, changes) = self.ledger.apply(index, &request);
        assert_eq!(self.ledger.audit_last(), audited + entries, "every audited command leaves one entry");
        (applied.outcome, changes)
    }

    fn accepted(&mut self, command: Command) -> Outcome {
        self.apply(command).0.unwrap()
    }

    fn refused(&mut self, command: Command) -> Refusal {
        let before = self.ledger.revision();
        let (outcome, changes) = self.apply(command);
        assert_eq!((self.ledger.revision(), changes), (before, vec![]), "a refusal changes nothing");
        outcome.unwrap_err()
    }

    /// Applies a command that makes one decision, and returns that.
    fn decided(&mut self, command: Command) -> Decision {
        match self.accepted(command) {
            Outcome::Decisions(decisions) if decisions.len() == 1 => decisions[0].clone(),
            other => panic!("{other:?}"),
        }
    }
}

/// A proposal to block a proven scanner for an hour.
fn proposal(id: u128, source: &str) -> Decision {
    Decision {
        id: DecisionId(id),
        verb: Verb::Block,
        target: Target::Source(source.parse().unwrap()),
        origin: Origin::Detector,
        kinds: vec![Kind::PortScan],
        score: Score::default(),
        proof: Proof::Handshake,
        sensors: vec!["web-1".into()],
        sample_flows: vec![],
        reason: "scanned".into(),
        created_at: Timestamp::from_secs(5),
        expires_at: Timestamp::from_secs(5 + 3600),
        revision: 0,
        trace: TraceParent::default(),
        simulated_because: None,
        first_packet_at: None,
        threshold_at: None,
        service: None,
        behaviour: None,
    }
}

fn propose(decision: Decision) -> Command {
    Command::Propose { decision: Box::new(decision) }
}

fn block(id: u128, prefix: &str, ttl_seconds: u64) -> Command {
    Command::AdminBlock {
        id: DecisionId(id),
        verb: Verb::Block,
        prefix: prefix.parse().unwrap(),
        ttl_seconds,
        reason: "seen in the log".into(),
        canary: false,
    }
}

/// The same block, enforced on canaries first.
fn staged(id: u128, prefix: &str, ttl_seconds: u64) -> Command {
    match block(id, prefix, ttl_seconds) {
        Command::AdminBlock { id, verb, prefix, ttl_seconds, reason, .. } => {
            Command::AdminBlock { id, verb, prefix, ttl_seconds, reason, canary: true }
        }
        other => other,
    }
}

fn allow(prefix: &str, expires_at: Option<u64>) -> Command {
    Command::AllowlistAdd {
        prefix: prefix.parse().unwrap(),
        reason: "office".into(),
        expires_at: expires_at.map(Timestamp::from_secs),
    }
}

fn never_block(owner: &str, prefixes: &[&str]) -> Command {
    let entry = |prefix: &&str| NeverBlockEntry { prefix: prefix.parse().unwrap(), why: "gateway".into() };
    Command::NeverBlockSet { owner: owner.into(), entries: prefixes.iter().map(entry).collect() }
}

#[test]
fn a_request_is_applied_once_however_often_it_is_sent() {
    let mut test = TestLedger::new();
    let (index, request) = test.request(block(1, "192.0.2.1", 60));
    let first = test.ledger.apply(index, &request);
    let (applied, changes) = test.ledger.apply(index + 1, &request);
    assert_eq!((applied, changes), (first.0.clone(), vec![]));
    assert_eq!(test.ledger.decision_count(), 1);
    assert_eq!(test.ledger.log_index(), index + 1);

    // Outcomes are kept for the latest requests. Clients repeat no older ones.
    for _ in 0..MAX_CACHED_REQUESTS {
        test.next += 1;
        test.accepted(Command::Expire);
    }
    let (applied, _) = test.ledger.apply(1_000_000, &request);
    assert_ne!(applied, first.0);
}

#[test]
fn time_never_goes_back() {
    let mut test = TestLedger::new();
    test.now = 2_000_000;
    test.accepted(Command::Expire);
    test.now = 1_000;
    let decision = test.decided(block(1, "192.0.2.1", 60));
    assert_eq!(decision.created_at, Timestamp::from_secs(2_000_000));
    test.now = u64::MAX;
    test.accepted(Command::Expire);
    assert_eq!(test.ledger.now(), Timestamp::MAX_SANE, "a broken clock stops at the end of sane time");
}

#[test]
fn the_audit_trail_has_actor_action_subject_and_outcome() {
    let mut test = TestLedger::new();
    let last = test.ledger.audit_last();
    test.accepted(block(1, "192.0.2.1", 60));
    test.refused(block(2, "127.0.0.1", 60));
    test.accepted(allow("192.0.2.0/24", None));
    let lines: Vec<_> = test
        .ledger
        .audit(last, 10)
        .map(|entry| (entry.number - last, &*entry.actor, &*entry.action, &*entry.subject, &*entry.outcome))
        .collect();
    assert_eq!(
        lines,
        [
            (
                1,
                "leader@1",
                "block",
                "block 192.0.2.1 for 60 s: seen in the log",
                "decision 00000000000000000000000000000001: block 192.0.2.1"
            ),
            (
                2,
                "leader@1",
                "block",
                "block 127.0.0.1 for 60 s: seen in the log",
                "refused: 127.0.0.1 overlaps 127.0.0.0/8, which is never blocked: loopback"
            ),
            (
                3,
                "leader@1",
                "allowlist.add",
                "192.0.2.0/24: office",
                "decision 00000000000000000000000000000001: block 192.0.2.1 (1 lifted)"
            ),
        ]
    );
    assert_eq!(test.ledger.audit(last + 1, 1).map(|entry| entry.number).collect::<Vec<_>>(), [last + 2]);
}

#[test]
fn the_audit_trail_is_bounded_and_its_numbers_continue() {
    let mut test = TestLedger::new();
    for _ in 0..MAX_AUDIT + 5 {
        test.accepted(Command::Expire);
    }
    let kept: Vec<_> = test.ledger.audit(0, usize::MAX).map(|entry| entry.number).collect();
    assert_eq!(kept.len(), MAX_AUDIT);
    assert_eq!(kept.last(), Some(&test.ledger.audit_last()));
    assert_eq!(kept.first(), Some(&(test.ledger.audit_last() - MAX_AUDIT as u64 + 1)));
}

#[test]
fn the_policy_is_versioned() {
    let mut test = TestLedger::new();
    let strict = Policy { mode: Mode::Enforce, throttle_per_minute: 5, ..Policy::default() };
    let policy_apply = |policy: &Policy, base_version| Command::PolicyApply {
        policy: Box::new(policy.clone()),
        base_version,
    };
    assert_eq!(test.refused(policy_apply(&strict, 1)), Refusal::PolicyVersion { current: 2, base: 1 });
    let before = test.ledger.revision();
    assert_eq!(
        test.apply(policy_apply(&strict, 2)),
        (Ok(Outcome::PolicyVersion(3)), vec![Change::ThrottlePerMinute(5)])
    );
    assert_eq!(test.ledger.revision(), before + 1);
    assert_eq!(test.apply(policy_apply(&strict, 0)), (Ok(Outcome::Unchanged), vec![]));
    let bad = Policy { throttle_per_minute: 0, ..strict.clone() };
    assert!(
        matches!(test.refused(policy_apply(&bad, 0)), Refusal::Policy(text) if text.contains("throttle_per_minute"))
    );
    for act_score in 1..=20 {
        test.accepted(policy_apply(&Policy { act_score, ..strict.clone() }, 0));
    }
    let versions: Vec<_> = test.ledger.policy_versions().map(|version| version.version).collect();
    assert_eq!(versions, (8..=23).collect::<Vec<_>>());
    assert_eq!(test.ledger.policy().act_score, 20);
    assert_eq!(test.ledger.policy_version(), 23);
}

#[test]
fn a_cluster_is_initialised_once() {
    let mut test = TestLedger::new();
    let initialise = |cluster: &str| Command::Initialise { cluster: cluster.into(), never_block: vec![] };
    let id = test.ledger.id().to_owned();
    assert_eq!(id, format!("{:032x}", 1));
    assert_eq!(test.accepted(initialise("prod")), Outcome::Unchanged);
    assert!(matches!(test.refused(initialise("other")), Refusal::BadValue { .. }));
    assert_eq!((test.ledger.id(), test.ledger.cluster()), (&*id, "prod"));
    assert_eq!(test.ledger.agents().next().unwrap().node_id, Some(1));
}

#[test]
fn the_version_only_rises_and_not_beyond_what_the_program_knows() {
    let mut test = TestLedger { ledger: Ledger::new(), now: 1_000_000, next: 1 };
    assert_eq!(test.ledger.version(), OLDEST_VERSION);
    assert_eq!(test.accepted(Command::RaiseVersion { to: OLDEST_VERSION }), Outcome::Unchanged);
    let refusal = test.refused(Command::RaiseVersion { to: NEWEST_VERSION + 1 });
    assert_eq!(
        refusal.to_string(),
        "a cluster's version takes a version that the programs of all coordinators know",
        "programs of different versions write the same audit entry"
    );
    let old = test.ledger.to_bytes().unwrap();
    assert_eq!(test.accepted(Command::RaiseVersion { to: NEWEST_VERSION }), Outcome::Done);
    assert_eq!(test.accepted(Command::RaiseVersion { to: OLDEST_VERSION }), Outcome::Unchanged);
    assert_eq!(test.ledger.version(), NEWEST_VERSION);
    let new = test.ledger.to_bytes().unwrap();
    let version = |bytes: &[u8]| Ledger::from_bytes(bytes).unwrap().version();
    assert_eq!((version(&old), version(&new)), (OLDEST_VERSION, NEWEST_VERSION));
}

#[test]
fn only_an_installation_that_began_with_version_5_stops_web_scanners_by_default() {
    let initialise = || Command::Initialise { cluster: "prod".into(), never_block: vec![] };
    let raise = |to| Command::RaiseVersion { to };
    for (begin, is_new) in [
        (vec![initialise(), raise(5)], true),
        (vec![initialise(), raise(4), raise(5)], false),
        (vec![initialise(), never_block("1", &["10.0.0.1"]), raise(5)], false),
    ] {
        let mut test = TestLedger { ledger: Ledger::new(), now: 1_000_000, next: 1 };
        for command in begin {
            test.accepted(command);
        }
        let policy = Policy { mode: Mode::Enforce, reports_web_scanners: is_new, ..Policy::default() };
        test.accepted(Command::PolicyApply { policy: Box::new(policy), base_version: 0 });
        test.ledger = Ledger::from_bytes(&test.ledger.to_bytes().unwrap()).unwrap();
        let scanner = Decision { kinds: vec![Kind::WebScan], ..proposal(1, "192.0.2.1") };
        assert_eq!(test.decided(propose(scanner)).is_simulated(), !is_new);
    }
}

#[test]
fn inside_networks_are_stored_since_version_8_and_their_number_is_limited() {
    use stored::{InVersion, NeedsUpgrade, Stored};
    let networks = vec!["192.168.0.0/16".parse().unwrap()];
    let policy = Policy { block_inside: networks.clone(), ..Policy::default() };
    assert_eq!(InVersion::<Policy, 7>::store(&policy).unwrap_err(), NeedsUpgrade("Policy.block_inside"));

    let mut test = TestLedger::new();
    test.accepted(Command::PolicyApply { policy: Box::new(policy), base_version: 0 });
    let restored = Ledger::from_bytes(&test.ledger.to_bytes().unwrap()).unwrap();
    assert_eq!(restored.policy().block_inside, networks);

    let policy = Box::new(Policy { block_inside: networks.repeat(1_001), ..Policy::default() });
    let refusal = test.refused(Command::PolicyApply { policy, base_version: 0 });
    assert_eq!(refusal, Refusal::Policy("policy: block_inside takes at most 1000 prefixes".into()));
}

#[test]
fn a_clone_is_a_snapshot() {
    let mut test = TestLedger::new();
    test.accepted(block(1, "192.0.2.1", 60));
    let snapshot = test.ledger.clone();
    let bytes = snapshot.to_bytes().unwrap();
    test.accepted(block(2, "192.0.2.2", 60));
    test.accepted(allow("192.0.2.1", None));
    assert_eq!(snapshot.to_bytes().unwrap(), bytes);
    assert_eq!(snapshot.decision_count(), 1);
}

#[test]
fn damaged_ledgers_are_refused() {
    let mut test = TestLedger::new();
    test.accepted(block(1, "192.0.2.1", 60));
    let bytes = test.ledger.to_bytes().unwrap();
    assert!(Ledger::from_bytes(&bytes).is_ok());
    for len in 0..bytes.len() {
        assert!(Ledger::from_bytes(&bytes[..len]).is_err(), "cut at {len}");
    }
    let longer = [bytes.as_slice(), &[0]].concat();
    assert!(matches!(Ledger::from_bytes(&longer), Err(LedgerError::Damaged(_))));
    let mut newer = bytes.clone();
    newer[0] = 99;
    assert!(matches!(Ledger::from_bytes(&newer), Err(LedgerError::Version { found: 99 })));
}

#[test]
fn texts_are_bounded_and_have_no_control_characters() {
    let mut test = TestLedger::new();
    for reason in ["x".repeat(513), "red \u{1b}[31m".into(), "two\nlines".into()] {
        let command =
            Command::AllowlistAdd { prefix: "192.0.2.1".parse().unwrap(), reason, expires_at: None };
        assert!(matches!(test.refused(command), Refusal::BadValue { .. }));
    }
    let mut long = proposal(1, "192.0.2.1");
    long.reason = "é".repeat(1000);
    long.sensors = (0..100).map(|n| format!("web-{n:03}")).collect();
    long.sample_flows = (0..100).map(|n| n.to_string()).collect();
    let decision = test.decided(propose(long));
    assert_eq!(decision.reason.len(), 1024);
    assert_eq!((decision.sensors.len(), decision.sample_flows.len()), (16, 4));
}

fn hours(hours: u64) -> Duration {
    Duration::from_secs(hours * 3600)
}
