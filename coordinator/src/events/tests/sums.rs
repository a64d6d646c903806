//! An output that follows the events holds what the ledger enforces.

use super::{
    samples::{block, decision, enrol, feed_commands},
    shared::{enforcing, entry_of},
};
use crate::events::events_of;
use netguard_core::{
    decision::{Decision, DecisionId, Ports, Proof, SimulationCause, Verb},
    event::{DecisionEvent, Event, EventDecision, ExpireEvent, NewEnd, UnblockEvent},
    identity::Role,
    net::{NeverBlockEntry, Prefix},
    rollout::RolloutId,
};
use netguard_ledger::{Allow, AllowEntry, Command, FeedCommand, Import, ImportEntry};
use proptest::{prelude::*, sample::select};
use std::collections::BTreeMap;

const SOURCES: [&str; 5] = ["198.18.0.1", "198.18.0.2", "198.18.4.200", "198.18.0.0/24", "198.18.0.0/16"];

fn import(first_id: u128, numbers: std::ops::Range<u16>, ports: Option<Ports>) -> Command {
    let entry = |n| ImportEntry {
        prefix: format!("198.18.{}.{}", n / 250, n % 250).parse().unwrap(),
        ttl_seconds: 900,
        reason: None,
    };
    let entries = numbers.map(entry).collect();
    let import = Import {
        first_id: DecisionId(first_id),
        verb: Verb::Block,
        kind: None,
        reason: "list".into(),
        entries,
    }
    .into();
    match ports {
        Some(ports) => Command::ImportAt { ports, import },
        None => Command::Import(import),
    }
}

fn commands_about(number: u8, source: &str) -> Vec<Command> {
    let id = DecisionId(number.into());
    let prefix: Prefix = source.parse().unwrap();
    let reason = || "a reason".to_owned();
    let propose = |verb, simulated_because| Command::Propose {
        decision: Decision { verb, simulated_because, ..decision(id.0, source, Proof::Handshake) }.into(),
    };
    let rollout = RolloutId(1 + u64::from(number % 2));
    vec![
        propose(Verb::Block, None),
        propose(Verb::Throttle, None),
        propose(Verb::Block, Some(SimulationCause::ReportOnlyRule)),
        block(id.0, source, number.is_multiple_of(2)),
        import(id.0, 1..3, None),
        import(id.0, 1..3, Some(Ports::Web)),
        Command::Feed(
            FeedCommand::Block { name: "partners".into(), first_id: id, prefixes: vec![prefix] }.into(),
        ),
        Command::Feed(
            FeedCommand::Release { name: "partners".into(), ids: (0..8).map(DecisionId).collect() }.into(),
        ),
        Command::UnblockPrefix { prefix, reason: reason() },
        Command::UnblockDecision { id, reason: reason() },
        Command::UnblockDecisions { ids: vec![id, DecisionId(1)], reason: reason() },
        Command::Release { id, imported_for: "list".into(), reason: reason() },
        Command::AllowlistAdd { prefix, reason: reason(), expires_at: None },
        Command::Allow(
            Allow { entries: vec![AllowEntry { prefix, reason: reason(), expires_at: None }], wide: true }
                .into(),
        ),
        Command::AllowlistRemove { prefix },
        Command::NeverBlockSet {
            owner: "1".into(),
            entries: vec![NeverBlockEntry { prefix, why: reason() }],
        },
        Command::RolloutPromote { id: rollout, why: reason() },
        Command::RolloutRevert { id: rollout, why: reason() },
        Command::RolloutRevert { id: RolloutId(1), why: reason() },
        Command::Expire,
    ]
}

fn step() -> impl Strategy<Value = (u64, Command)> {
    (
        0..100_u64,
        (0..8_u8, select(&SOURCES[..]))
            .prop_flat_map(|(number, source)| select(commands_about(number, source))),
    )
}

fn key(decision: &EventDecision) -> String {
    format!("{} {} {:?}", decision.verb, decision.target, decision.ports)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(100))]

    #[test]
    fn the_events_add_up_to_the_ledger(has_long_list in prop::bool::weighted(0.3), steps in prop::collection::vec(step(), 1..30)) {
        let long_list = [import(1_000, 0..1_000, None), import(2_000, 1_000..1_220, None)];
        let first = enrol(1, Role::Responder, "web-1")
            .into_iter()
            .chain(feed_commands().into_iter().take(1))
            .chain(long_list.into_iter().filter(|_| has_long_list));
        let mut ledger = enforcing();
        let mut held = BTreeMap::new();
        let mut second = 0;
        for (pause, command) in first.map(|command| (0, command)).chain(steps) {
            second += pause;
            for record in events_of(&entry_of(&mut ledger, second, command)) {
                match record.event {
                    Event::Decision(DecisionEvent { decision, .. }) if !decision.is_simulated() => {
                        held.insert(key(&decision), decision.expires_at);
                    }
                    Event::Import(import) => {
                        for DecisionEvent { decision, .. } in import.new_ends.iter().flat_map(NewEnd::events) {
                            prop_assert!(held.insert(key(&decision), decision.expires_at).is_some(), "{decision} is new");
                        }
                    }
                    Event::Unblock(UnblockEvent { decision, .. }) | Event::Expire(ExpireEvent::Decision(decision)) => {
                        prop_assert!(decision.is_simulated() || held.remove(&key(&decision)).is_some(), "{decision} ends twice");
                    }
                    _ => {}
                }
            }
            let enforced = ledger.entries().map(|it| (key(&EventDecision::new(it.verb, &it.target)), Some(it.expires_at)));
            let enforced: BTreeMap<_, _> = enforced.collect();
            // A decision that a feed has released may end earlier than announced, and its `expire` event then says so.
            prop_assert_eq!(enforced.iter().find(|(key, end)| held.get(*key) < Some(end)), None);
            prop_assert_eq!(held.len(), enforced.len());
        }
    }
}

#[test]
fn the_extensions_of_a_list_are_one_event_since_version_8() {
    let mut ledger = enforcing();
    entry_of(&mut ledger, 0, import(1_000, 0..50, None));
    let mut entry = entry_of(&mut ledger, 60, import(2_000, 0..51, None));
    let events: Vec<_> = events_of(&entry).into_iter().map(|record| record.event).collect();
    let [Event::Import(import), Event::Decision(new)] = &events[..] else { panic!("{events:?}") };
    let [end] = &import.new_ends[..] else { panic!("{import:?}") };
    assert_eq!(end.ids, (1_000..1_050).map(DecisionId).collect::<Vec<_>>());
    assert_eq!(new.decision.id, Some(DecisionId(2_050)));
    entry.version = 7;
    assert_eq!(events_of(&entry).len(), 52);
}
