use super::*;
use crate::{
    change::{Change, Entry},
    decision::DecisionId,
    net::{NeverBlockEntry, Protocol},
    time::Timestamp,
    trace::TraceParent,
};
use proptest::prelude::*;
use std::{
    collections::BTreeSet,
    net::{IpAddr, Ipv4Addr},
};

const NOW: Timestamp = Timestamp::from_secs(1_000_000);

fn at(secs: u64) -> Timestamp {
    Timestamp::from_secs(1_000_000 + secs)
}

fn prefix(text: &str) -> Prefix {
    text.parse().unwrap()
}

fn entry(element: Element, expires_at: Timestamp) -> Entry {
    Entry {
        decision: DecisionId(7),
        verb: element.verb,
        target: element.target,
        expires_at,
        trace: TraceParent::default(),
        revision: 1,
        rollout: None,
    }
}

fn desired(elements: &[(Element, Timestamp)]) -> Desired {
    let mut desired = Desired::default();
    for &(element, expires_at) in elements {
        desired.insert(entry(element, expires_at));
    }
    desired
}

/// Carries the actions out one by one. Returns what the firewall contains after each of them.
fn steps(actual: &Actual, actions: &[Action]) -> Result<Vec<Actual>, String> {
    let mut next = actual.clone();
    let mut steps = Vec::new();
    for action in actions {
        match *action {
            Action::SetThrottle { per_minute } => next.throttle_per_minute = Some(per_minute),
            Action::Add { element, expires_at } => {
                if next.elements.insert(element, expires_at).is_some() {
                    return Err(format!("{element} is in the firewall already"));
                }
            }
            Action::Extend { element, expires_at } => {
                if next.elements.insert(element, expires_at).is_none() {
                    return Err(format!("{element} is not in the firewall"));
                }
            }
            Action::Remove { element } => {
                if next.elements.remove(&element).is_none() {
                    return Err(format!("{element} is not in the firewall"));
                }
            }
        }
        steps.push(next.clone());
    }
    Ok(steps)
}

fn transact(actual: &Actual, actions: &[Action]) -> Result<Actual, String> {
    Ok(steps(actual, actions)?.pop().unwrap_or_else(|| actual.clone()))
}

fn laid_out(layout: &Layout) -> Vec<String> {
    layout.elements().keys().map(ToString::to_string).collect()
}

#[test]
fn elements_that_a_wider_one_covers_are_left_out() {
    let mut wanted = desired(&[
        (Element::block(prefix("10.0.0.0/24")), at(60)),
        (Element::block(prefix("10.0.0.128/26")), at(600)),
        (Element::block(prefix("10.0.0.130/31")), at(500)),
        (Element::block(prefix("10.0.0.192/26")), at(30)),
        (Element::block(prefix("10.0.0.1")), at(600)),
        (Element::block(prefix("10.0.0.2")), at(60)),
        (Element::throttle(prefix("10.0.0.0/25")), at(600)),
    ]);
    let everywhere = Layout::new(&wanted, NOW, Scope::All);
    assert_eq!(
        laid_out(&everywhere),
        ["throttle 10.0.0.0/25", "block 10.0.0.0/24", "block 10.0.0.1", "block 10.0.0.128/26"]
    );
    assert!(everywhere.not_effective().is_empty());
    let served: Vec<_> = wanted
        .entries_enforced_by(&Element::block(prefix("10.0.0.0/24")))
        .map(|entry| entry.target.to_string())
        .collect();
    assert_eq!(served, ["10.0.0.0/24", "10.0.0.2", "10.0.0.192/26"]);

    // When the wide element is shortened and then removed, the same plan adds what it covered and nothing
    // else.
    let wide = Element::block(prefix("10.0.0.0/24"));
    let firewall = transact(&Actual::default(), &everywhere.diff(&Actual::default())).unwrap();
    wanted.insert(entry(wide, at(40)));
    let shorter = Layout::new(&wanted, NOW, Scope::Touched(&[wide].into()));
    let back = Element::block(prefix("10.0.0.2"));
    let add = Action::Add { element: back, expires_at: at(60) };
    assert_eq!(shorter.diff(&firewall), [add, Action::Extend { element: wide, expires_at: at(40) }]);
    wanted.remove(wide.verb, wide.target);
    let gone = Layout::new(&wanted, NOW, Scope::Touched(&[wide].into()));
    assert_eq!(
        gone.diff(&firewall),
        [
            add,
            Action::Add { element: Element::block(prefix("10.0.0.192/26")), expires_at: at(30) },
            Action::Remove { element: wide }
        ]
    );
}

#[test]
fn a_wide_prefix_that_may_not_be_blocked_covers_nothing() {
    let mut wanted = desired(&[
        (Element::block(prefix("10.0.0.0/8")), at(60)),
        (Element::block(prefix("10.0.0.1")), at(60)),
        (Element::block(prefix("10.9.0.0/16")), at(60)),
        (Element::block(prefix("10.9.1.0/24")), at(60)),
    ]);
    wanted.set_host_never_block(vec![NeverBlockEntry { prefix: prefix("10.1.1.1"), why: "gateway".into() }]);
    let cannot = |element: &Element| {
        (element.wide_prefix() == Some(prefix("10.9.0.0/16"))).then(|| "the firewall is full".to_owned())
    };
    let layout = Layout::for_firewall(&wanted, NOW, Scope::All, cannot);
    assert_eq!(laid_out(&layout), ["block 10.0.0.1", "block 10.9.1.0/24"]);
    assert_eq!(layout.not_effective().len(), 2);
    for touched in ["10.0.0.1", "10.9.1.0/24"] {
        let touched = [Element::block(prefix(touched))].into();
        let layout = Layout::for_firewall(&wanted, NOW, Scope::Touched(&touched), cannot);
        assert_eq!(layout.elements().len(), 1);
    }
}

#[test]
fn never_blocked_and_incoherent_entries_are_reported_and_not_planned() {
    let service = Service { address: "127.0.0.1".parse().unwrap(), protocol: Protocol::TCP, port: 80 };
    let mut wanted = desired(&[
        (Element::block(prefix("192.0.2.0/24")), at(60)),
        (Element::throttle(prefix("64:ff9b::c000:201")), at(60)),
        (Element::block(prefix("198.51.100.1")), at(60)),
        (Element { verb: Verb::Shield, target: Target::Source(prefix("203.0.113.1")) }, at(60)),
        (Element::block(prefix("203.0.113.9")), NOW),
        (Element::shield(service), at(60)),
    ]);
    let gateway = NeverBlockEntry { prefix: prefix("192.0.2.1"), why: "default gateway".into() };
    assert!(wanted.set_host_never_block(vec![gateway.clone()]));
    assert!(!wanted.set_host_never_block(vec![gateway]));

    let layout = Layout::new(&wanted, NOW, Scope::All);
    assert_eq!(laid_out(&layout), ["shield tcp/127.0.0.1:80", "block 198.51.100.1"]);
    let why: Vec<_> = layout.not_effective().iter().map(|one| one.why.as_str()).collect();
    assert_eq!(
        why,
        [
            "a shield cannot be put on 203.0.113.1",
            "64:ff9b::c000:201 overlaps 192.0.2.1, which this host never blocks: default gateway",
            "192.0.2.0/24 overlaps 192.0.2.1, which this host never blocks: default gateway",
        ]
    );
}

#[test]
fn small_differences_of_expiry_are_ignored() {
    let source = Element::block(prefix("192.0.2.1"));
    let layout = Layout::new(&desired(&[(source, at(60))]), NOW, Scope::All);
    for (expiry, changes) in [(58, 0), (60, 0), (62, 0), (57, 1), (63, 1)] {
        let actual = Actual { elements: [(source, at(expiry))].into(), throttle_per_minute: Some(20) };
        assert_eq!(layout.diff(&actual).len(), changes, "{expiry}");
        assert_eq!(layout.missing(&actual).count(), changes, "{expiry}");
    }
    assert_eq!(
        layout.diff(&Actual::default()),
        [Action::SetThrottle { per_minute: 20 }, Action::Add { element: source, expires_at: at(60) }]
    );
}

// Few addresses and lengths, so that most elements are nested or equal.
fn any_prefix() -> impl Strategy<Value = Prefix> {
    (0u8..32, prop::sample::select(vec![27u8, 28, 29, 30, 31, 32]))
        .prop_map(|(host, len)| Prefix::containing(IpAddr::V4(Ipv4Addr::new(192, 0, 2, host)), len))
}

fn any_element() -> impl Strategy<Value = Element> {
    prop_oneof![
        4 => any_prefix().prop_map(Element::block),
        2 => any_prefix().prop_map(Element::throttle),
        1 => (1u16..4).prop_map(|port| Element::shield(Service {
            address: IpAddr::V4(Ipv4Addr::new(10, 0, 0, 1)), protocol: Protocol::TCP, port
        })),
    ]
}

fn any_entries() -> impl Strategy<Value = Vec<(Element, Timestamp)>> {
    prop::collection::vec((any_element(), (0u64..8).prop_map(|n| at(n * 10))), 0..12)
}

/// Generates a firewall with any elements from earlier plans.
fn any_actual() -> impl Strategy<Value = Actual> {
    (any_entries(), prop::option::of(1u32..100)).prop_map(|(entries, throttle_per_minute)| Actual {
        elements: entries.into_iter().filter(|(_, expires_at)| *expires_at > NOW).collect(),
        throttle_per_minute,
    })
}

fn every_source() -> impl Iterator<Item = (Verb, Prefix)> {
    (0..32u8).flat_map(|host| {
        let address = Prefix::host(IpAddr::V4(Ipv4Addr::new(192, 0, 2, host)));
        [Verb::Block, Verb::Throttle].map(|verb| (verb, address))
    })
}

fn wanted_until(desired: &Desired, verb: Verb, address: Prefix) -> Option<Timestamp> {
    desired
        .entries()
        .filter(|entry| entry.verb == verb && entry.expires_at > NOW)
        .filter(|entry| {
            matches!(entry.target, Target::Source(p)
            if p.overlaps(&address) && desired.never_block_entry(&p).is_none())
        })
        .map(|entry| entry.expires_at)
        .max()
}

fn enforced_until(actual: &Actual, verb: Verb, address: Prefix) -> Option<Timestamp> {
    actual
        .elements
        .iter()
        .filter(|(element, _)| element.overlaps(&Element { verb, target: Target::Source(address) }))
        .map(|(_, &expires_at)| expires_at)
        .max()
}

#[test]
fn elements_that_expired_since_they_were_listed_are_gone() {
    let (gone, back) = (Element::block(prefix("192.0.2.1")), Element::block(prefix("192.0.2.2")));
    let actual = Actual { elements: [(gone, NOW), (back, NOW)].into(), throttle_per_minute: Some(20) };
    for touched in [None, Some([gone, back].into())] {
        let scope = touched.as_ref().map_or(Scope::All, Scope::Touched);
        let layout = Layout::new(&desired(&[(back, at(60))]), NOW, scope);
        assert_eq!(layout.diff(&actual), [Action::Add { element: back, expires_at: at(60) }]);
        assert_eq!(layout.missing(&actual).collect::<Vec<_>>(), [back]);
    }
}

proptest! {
    #[test]
    fn a_plan_turns_any_actual_state_into_the_desired_one(
        entries in any_entries(), actual in any_actual(), never in prop::option::of(any_prefix()),
    ) {
        let mut desired = desired(&entries);
        desired.set_host_never_block(
            never.map(|prefix| NeverBlockEntry { prefix, why: "gateway".into() }).into_iter().collect(),
        );
        let layout = Layout::new(&desired, NOW, Scope::All);
        let actions = layout.diff(&actual);
        let steps = steps(&actual, &actions).map_err(TestCaseError::fail)?;
        let after = steps.last().unwrap_or(&actual);

        prop_assert_eq!(layout.diff(after), Vec::new());
        prop_assert_eq!(layout.missing(after).count(), 0);
        prop_assert_eq!(after.throttle_per_minute, Some(desired.throttle_per_minute()));
        for (verb, address) in every_source() {
            // Every address is enforced exactly as long as the longest entry around it lasts, and no element
            // is superfluous.
            let until = enforced_until(after, verb, address);
            prop_assert_eq!(until, wanted_until(&desired, verb, address));
            // Nor is it enforced for less time in between, even if the actions are carried out one by one.
            let before_and_after = enforced_until(&actual, verb, address).min(until);
            for step in &steps {
                prop_assert!(enforced_until(step, verb, address) >= before_and_after);
            }
        }
        for (element, expires_at) in &after.elements {
            let others = after.elements.iter().filter(|(other, _)| *other != element && other.contains(element));
            prop_assert!(others.clone().all(|(_, longest)| longest < expires_at), "{} is superfluous", element);
        }
        // No element is changed twice, and none that is neither desired nor in the firewall.
        let mut seen = BTreeSet::new();
        for action in &actions {
            if let Action::Add { element, .. } | Action::Extend { element, .. } | Action::Remove { element } = action {
                prop_assert!(seen.insert(*element));
                prop_assert!(layout.elements().contains_key(element) || actual.elements.contains_key(element));
            }
        }
    }

    #[test]
    fn planning_touched_elements_equals_planning_all(
        entries in any_entries(), changes in prop::collection::vec((any_element(), prop::option::of(0u64..8)), 0..6),
        never in prop::option::of(any_prefix()),
        listed in prop::collection::vec((any_prefix(), any::<(bool, bool)>()), 0..4),
    ) {
        let mut desired = desired(&entries);
        desired.set_host_never_block(
            never.map(|prefix| NeverBlockEntry { prefix, why: "gateway".into() }).into_iter().collect(),
        );
        let on_list = |prefix: Prefix| NeverBlockEntry { prefix, why: "allowlist: partner".into() };
        let at_first = listed.iter().filter(|(_, (first, _))| *first).map(|(prefix, _)| on_list(*prefix));
        desired.apply(Change::NeverBlock(at_first.collect()));
        let before = Layout::new(&desired, NOW, Scope::All);
        let firewall = transact(&Actual::default(), &before.diff(&Actual::default())).map_err(TestCaseError::fail)?;

        let mut touched = BTreeSet::new();
        for (element, expires) in changes {
            match expires {
                Some(n) => desired.insert(entry(element, at(n * 10))),
                None => desired.remove(element.verb, element.target),
            };
            touched.insert(element);
        }
        for (prefix, (_, in_the_end)) in listed {
            desired.apply(match in_the_end {
                true => Change::NeverBlockPut(on_list(prefix)),
                false => Change::NeverBlockRemove(prefix),
            });
            touched.extend(desired.protected_by(&prefix));
        }
        let part = Layout::new(&desired, NOW, Scope::Touched(&touched));
        let actions = part.diff(&firewall);
        let after = transact(&firewall, &actions).map_err(TestCaseError::fail)?;
        for action in &actions {
            if let Action::Add { element, .. } | Action::Extend { element, .. } | Action::Remove { element } = action {
                prop_assert!(part.covers(element) && touched.iter().any(|touched| touched.contains(element)));
            }
        }
        prop_assert_eq!(Layout::new(&desired, NOW, Scope::All).diff(&after), Vec::new());
        prop_assert_eq!(part.missing(&after).count(), 0);
    }
}

#[test]
fn late_expiries_of_a_slow_firewall_are_accepted_and_early_ones_are_not() {
    let [late, early] = ["192.0.2.1", "192.0.2.2"].map(|source| Element::block(prefix(source)));
    let desired = desired(&[(late, at(100)), (early, at(100))]);
    let rate = desired.throttle_per_minute();
    let firewall_with = |seconds: [u64; 2]| Actual {
        elements: [(late, at(seconds[0])), (early, at(seconds[1]))].into(),
        throttle_per_minute: Some(rate),
    };
    let layout = Layout::new(&desired, NOW, Scope::All).tolerating_delay(std::time::Duration::from_secs(10));
    assert_eq!(layout.diff(&firewall_with([112, 98])), []);
    assert_eq!(
        layout.diff(&firewall_with([112, 97])),
        [Action::Extend { element: early, expires_at: at(100) }]
    );
    assert_eq!(layout.missing(&firewall_with([112, 97])).collect::<Vec<_>>(), [early]);
    assert_eq!(
        layout.diff(&firewall_with([113, 100])),
        [Action::Extend { element: late, expires_at: at(100) }]
    );
    let punctual = Layout::new(&desired, NOW, Scope::All);
    assert_eq!(
        punctual.diff(&firewall_with([103, 100])),
        [Action::Extend { element: late, expires_at: at(100) }]
    );
}

proptest! {
    #[test]
    fn holes_pass_and_all_other_addresses_are_stopped_until_their_last_decision_ends(
        entries in any_entries(),
        holes in prop::collection::vec(any_prefix(), 1..4),
        touched in any_element(),
    ) {
        let mut desired = desired(&entries);
        for prefix in &holes {
            desired.apply(Change::NeverBlockPut(NeverBlockEntry { prefix: *prefix, why: "allowed".into() }));
        }
        let all = Layout::new(&desired, NOW, Scope::All);
        let actual = Actual { elements: all.elements().iter().map(|(it, until)| (*it, *until)).collect(), ..Actual::default() };
        for (verb, address) in every_source() {
            let wanted = wanted_until(&desired, verb, address).filter(|_| !holes.iter().any(|hole| hole.overlaps(&address)));
            prop_assert_eq!(enforced_until(&actual, verb, address), wanted);
        }
        let part = Layout::new(&desired, NOW, Scope::Touched(&[touched].into()));
        prop_assert!(part.elements().iter().eq(all.elements().iter().filter(|(it, _)| part.covers(it))));
        prop_assert!(all.elements().keys().all(|it| desired.entry_behind(it).is_some()));
    }
}
