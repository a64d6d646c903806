//! Tests of selections, orders and lists.

use super::{tests::ledger_with_blocks, *};
use netguard_core::{
    identity::{Role, SpiffeId},
    trace::TraceParent,
};
use netguard_ledger::{Actor, Command, Import, ImportEntry, NEWEST_VERSION, Request, RequestId};
use netguard_proto::v1::Selection;

/// Returns the ids of the decisions on all pages.
fn ids(ledger: &Ledger, mut query: DecisionQuery) -> Vec<u128> {
    let mut ids = Vec::new();
    loop {
        let shown = page(ledger, &query);
        ids.extend(shown.decisions.iter().map(|listed| listed.decision.id.0));
        let Some(next) = shown.next else { return ids };
        query.after = Some(next.to_string().parse().unwrap());
    }
}

#[test]
fn pages_in_any_order_have_each_decision_once() {
    let ledger = ledger_with_blocks(12);
    let packets = HashMap::from([(DecisionId(3), 900), (DecisionId(7), 5)]);
    let sorted = |order, ascending| {
        let packets = packets.clone();
        ids(
            &ledger,
            DecisionQuery { limit: 2, newest: true, order, ascending, packets, ..DecisionQuery::default() },
        )
    };
    for order in [Order::Time, Order::Target, Order::Kind, Order::End] {
        assert_eq!(sorted(order, true), (1..=12).collect::<Vec<u128>>(), "{order:?}");
        assert_eq!(sorted(order, false), (1..=12).rev().collect::<Vec<u128>>(), "{order:?}");
    }
    assert_eq!(sorted(Order::Packets, false), [3, 7, 12, 11, 10, 9, 8, 6, 5, 4, 2, 1]);
}

#[test]
fn each_value_of_a_selection_has_to_match() {
    let ledger = ledger_with_blocks(4);
    let all = Selection::default;
    for (only, count) in [
        (Selection { source: "192.0.2.0/31".into(), category: "manual".into(), ..all() }, 2),
        (Selection { simulated: Some(false), ..all() }, 4),
        (Selection { simulated: Some(true), ..all() }, 0),
        (Selection { category: "scans".into(), ..all() }, 0),
        (Selection { country: "nl".into(), ..all() }, 0),
        (Selection { service: "ssh".into(), ..all() }, 0),
    ] {
        let query = DecisionQuery {
            only: only.clone().try_into().unwrap(),
            newest: true,
            ..DecisionQuery::default()
        };
        assert_eq!(ids(&ledger, query).len(), count, "{only:?}");
    }
    assert!(Only::try_from(Selection { category: "x".into(), ..all() }).is_err());
}

#[test]
fn an_import_is_one_row_and_hides_no_decision_of_a_person() {
    let mut ledger = ledger_with_blocks(1);
    let import = |first_id: u128, reason: &str, addresses: &[&str]| {
        let entry =
            |address: &&str| ImportEntry { prefix: address.parse().unwrap(), ttl_seconds: 600, reason: None };
        let (first_id, entries) = (DecisionId(first_id), addresses.iter().map(entry).collect());
        Command::Import(Box::new(Import {
            first_id,
            verb: Verb::Block,
            kind: None,
            reason: reason.into(),
            entries,
        }))
    };
    let commands = [
        Command::RaiseVersion { to: NEWEST_VERSION },
        import(100, "drop", &["192.0.2.0", "198.51.100.1", "198.51.100.2"]),
        import(200, "spam", &["198.51.100.2", "198.51.100.3", "198.51.100.4"]),
    ];
    for (index, command) in (2_u64..).zip(commands) {
        let id = SpiffeId { cluster: "c".into(), role: Role::AdminOwner, id: "a".into() };
        let (id, actor, at) =
            (RequestId(index.into()), Actor::Identity(id), Timestamp::from_secs(1_000 + index));
        ledger
            .apply(index, &Request { id, at, actor, trace: TraceParent::default(), command })
            .0
            .outcome
            .unwrap();
    }
    let query =
        DecisionQuery { newest: true, group_lists: true, with_total: true, ..DecisionQuery::default() };
    let shown = page_with_lists(&ledger, &query);
    let lists: Vec<_> = shown.lists.iter().map(|list| (list.name.as_str(), list.decisions)).collect();
    assert_eq!((lists, shown.total, ids(&ledger, query)), (vec![("spam", 3), ("drop", 2)], Some(1), vec![1]));
}

#[test]
fn a_list_by_source_has_the_strongest_matching_decision_of_each() {
    // Decision 1 blocks the first address, and decision 2 throttles the second one.
    let mut ledger = ledger_with_blocks(2);
    let command = Command::AdminBlock {
        id: DecisionId(3),
        verb: Verb::Block,
        prefix: "192.0.2.1".parse().unwrap(),
        ttl_seconds: 60,
        reason: "again".into(),
        canary: false,
    };
    let actor = Actor::Identity(SpiffeId { cluster: "c".into(), role: Role::AdminOwner, id: "a".into() });
    let (id, at) = (RequestId(3), Timestamp::from_secs(1_001));
    ledger.apply(3, &Request { id, at, actor, trace: TraceParent::default(), command }).0.outcome.unwrap();
    let all = DecisionQuery { limit: 1, newest: true, with_total: true, ..DecisionQuery::default() };
    let by_source = DecisionQuery { by_source: true, ..all.clone() };
    assert_eq!(ids(&ledger, all), [3, 2, 1]);
    assert_eq!((page(&ledger, &by_source).total, ids(&ledger, by_source.clone())), (Some(2), vec![3, 1]));
    assert_eq!(ids(&ledger, DecisionQuery { verb: Some(Verb::Throttle), ..by_source }), [2]);
}
