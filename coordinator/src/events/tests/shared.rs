//! What is shared of the events of a real ledger.

use super::samples::{NOON, block, decision, enrol};
use crate::events::ledger_events::events_of;
use netguard_cluster::raft::{AppliedEvent, apply_with_own_blocks};
use netguard_core::{
    decision::{Decision, DecisionId, Proof, SimulationCause, Verb},
    identity::Role,
    policy::{Mode, Policy},
    rollout::RolloutId,
    time::Timestamp,
    trace::TraceParent,
};
use netguard_intel::stix::SharedBlock;
use netguard_ledger::{
    Actor, Allow, AllowEntry, Command, Import, ImportEntry, Ledger, NEWEST_VERSION, Request, RequestId,
};

const SOURCE: &str = "203.0.113.7";
const REVOKED: Option<u64> = None;

/// Applies a command some seconds after noon. Returns the second at which each shared block ends, or [`REVOKED`].
fn apply(ledger: &mut Ledger, second: u64, command: Command) -> Vec<Option<u64>> {
    let entry = entry_of(ledger, second, command);
    assert!(entry.applied.outcome.is_ok(), "{entry:?}");
    let shared = events_of(&entry).into_iter().filter_map(|record| SharedBlock::of(&record.event, record.at));
    shared.map(|block| (!block.is_revoked).then(|| block.until.as_secs() - NOON)).collect()
}

pub(super) fn entry_of(ledger: &mut Ledger, second: u64, command: Command) -> AppliedEvent {
    let (log_index, at) = (ledger.log_index() + 1, Timestamp::from_secs(NOON + second));
    let request = Request {
        id: RequestId(log_index.into()),
        at,
        actor: Actor::Leader(1),
        trace: TraceParent::default(),
        command,
    };
    let (applied, changes, own_blocks) = apply_with_own_blocks(ledger, log_index, &request);
    AppliedEvent {
        version: netguard_ledger::NEWEST_VERSION,
        mode_before: Default::default(),
        is_by_lasting_responder: false,
        log_index,
        at,
        request,
        applied,
        changes: changes.into(),
        own_blocks,
    }
}

pub(super) fn enforcing() -> Ledger {
    let mut ledger = Ledger::new();
    apply(&mut ledger, 0, Command::Initialise { cluster: "test".into(), never_block: Vec::new() });
    apply(&mut ledger, 0, Command::RaiseVersion { to: NEWEST_VERSION });
    let policy = Policy { mode: Mode::Enforce, ..Policy::default() };
    apply(&mut ledger, 0, Command::PolicyApply { policy: policy.into(), base_version: 0 });
    ledger
}

fn propose(id: u128, verb: Verb, simulated_because: Option<SimulationCause>) -> Command {
    Command::Propose {
        decision: Decision { verb, simulated_because, ..decision(id, SOURCE, Proof::Handshake) }.into(),
    }
}

fn import() -> Command {
    let entries = vec![ImportEntry { prefix: SOURCE.parse().unwrap(), ttl_seconds: 86_400, reason: None }];
    Command::Import(
        Import { first_id: DecisionId(99), verb: Verb::Block, kind: None, reason: "list".into(), entries }
            .into(),
    )
}

fn unblock() -> Command {
    Command::UnblockPrefix { prefix: "203.0.0.0/16".parse().unwrap(), reason: "a mistake".into() }
}

#[test]
fn a_source_is_shared_from_its_first_enforced_block_on() {
    let ledger = &mut enforcing();
    assert_eq!(apply(ledger, 0, propose(1, Verb::Throttle, None)), []);
    assert_eq!(apply(ledger, 0, propose(2, Verb::Block, Some(SimulationCause::ReportOnlyRule))), []);
    assert_eq!(apply(ledger, 0, propose(3, Verb::Block, None)), [Some(600)]);
    assert_eq!(apply(ledger, 300, propose(4, Verb::Block, None)), [Some(900)]);
    assert_eq!(apply(ledger, 301, unblock()), [REVOKED]);
}

#[test]
fn the_claim_of_a_list_is_not_shared_and_hides_no_own_one() {
    let ledger = &mut enforcing();
    assert_eq!(apply(ledger, 0, import()), []);
    assert_eq!(apply(ledger, 0, unblock()), []);
    assert_eq!(apply(ledger, 0, import()), []);
    assert_eq!(apply(ledger, 0, propose(1, Verb::Block, None)), [Some(600)]);
    assert_eq!(apply(&mut ledger.clone(), 1, unblock()), [REVOKED]);
    assert_eq!(apply(&mut ledger.clone(), 700, unblock()), [], "the indicator has expired");
    assert_eq!(apply(ledger, 1, block(2, SOURCE, false)), [Some(3_601)]);
}

#[test]
fn a_block_is_revoked_however_it_is_lifted() {
    let ledger = &mut enforcing();
    // A rollout needs a host that can be its canary.
    for command in enrol(1, Role::Responder, "web-1") {
        apply(ledger, 0, command);
    }
    apply(ledger, 0, block(5_000, SOURCE, true));
    let entries =
        vec![AllowEntry { prefix: SOURCE.parse().unwrap(), reason: "ours".into(), expires_at: None }];
    for command in [
        Command::Allow(Allow { entries, wide: false }.into()),
        Command::RolloutRevert { id: RolloutId(1), why: "it harms".into() },
    ] {
        assert_eq!(apply(&mut ledger.clone(), 1, command), [REVOKED]);
    }
    for id in 1..1_100 {
        apply(ledger, 1, block(id, &format!("203.0.{}.{}", id / 256, id % 256), false));
    }
    assert_eq!(apply(ledger, 2, unblock()), [REVOKED; 1_100]);
}
