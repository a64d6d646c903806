use super::*;
use crate::{
    change::Entry,
    plan::{Desired, Scope},
    trace::TraceParent,
};
use proptest::prelude::*;
use std::collections::{BTreeMap, BTreeSet};

const NOW: Timestamp = Timestamp::from_secs(1_000);

fn at(seconds: u64) -> Timestamp {
    Timestamp::from_secs(seconds)
}

fn source_decision(decision: u128, until: u64) -> SourceDecision {
    SourceDecision::new(DecisionId(decision), at(until))
}

/// The same lookup by a linear search.
fn scan(
    all: &BTreeMap<Element, SourceDecision>,
    address: IpAddr,
    now: Timestamp,
) -> Option<(Verb, Timestamp)> {
    let around = all.iter().filter(|(element, decision)| {
        decision.expires_at > now && element.target.source().is_some_and(|prefix| prefix.contains(address))
    });
    around.map(|(element, decision)| (element.verb, decision.expires_at)).max()
}

/// Generates prefixes that differ in a few bits, so that they are often nested and branch at every level.
fn prefix() -> impl Strategy<Value = Prefix> {
    let v4 = (any::<[bool; 4]>(), 0_u8..=32).prop_map(|(bits, len)| {
        let [a, b, c, d] = bits.map(u32::from);
        let address = (a << 31) | (b << 20) | (c << 7) | d | 0x0b00_0000;
        Prefix::containing(IpAddr::V4(address.into()), len)
    });
    let v6 = (any::<[bool; 4]>(), 0_u8..=128).prop_map(|(bits, len)| {
        let [a, b, c, d] = bits.map(u128::from);
        let address = (a << 127) | (b << 90) | (c << 63) | d | (0x2001_u128 << 112);
        Prefix::containing(IpAddr::V6(address.into()), len)
    });
    prop_oneof![v4, v6]
}

fn element() -> impl Strategy<Value = Element> {
    (prefix(), any::<bool>()).prop_map(
        |(prefix, block)| {
            if block { Element::block(prefix) } else { Element::throttle(prefix) }
        },
    )
}

proptest! {
    #[test]
    fn the_trie_finds_the_same_as_a_linear_search(
        steps in proptest::collection::vec((element(), proptest::option::weighted(0.7, 900_u64..1_100)), 1..80),
        queried in proptest::collection::vec(prefix(), 1..40),
    ) {
        let (mut sources, mut all) = (DecidedSources::default(), BTreeMap::new());
        for (number, (element, until)) in steps.into_iter().enumerate() {
            match until {
                Some(until) => {
                    let decision = source_decision(number as u128, until);
                    sources.insert(&element, decision);
                    all.insert(element, decision);
                }
                None => {
                    sources.remove(&element);
                    all.remove(&element);
                }
            }
            prop_assert_eq!(sources.len(), all.len());
        }
        for (element, decision) in &all {
            prop_assert_eq!(sources.get(element), Some(*decision));
        }
        for queried in queried.iter().chain(all.keys().filter_map(|element| match &element.target {
            Target::Source(prefix) | Target::SourceAt(_, prefix) => Some(prefix),
            Target::Service(_) | Target::Flood(_) => None,
        })) {
            for address in [queried.address(), queried.last_address()] {
                let answer = sources.find(address, NOW).map(|(verb, decision)| (verb, decision.expires_at));
                prop_assert_eq!(answer, scan(&all, address, NOW), "{}", address);
            }
        }
        for families in &sources.0 {
            prop_assert!(families.v4.nodes() <= (2 * families.v4.len()).saturating_sub(1));
            prop_assert!(families.v6.nodes() <= (2 * families.v6.len()).saturating_sub(1));
        }
        for element in all.keys() {
            sources.remove(element);
        }
        prop_assert_eq!((sources.len(), sources.0[0].v4.nodes(), sources.0[2].v6.nodes()), (0, 0, 0));
    }

    /// Updating only the touched elements gives the same result as updating all, after any sequence of
    /// changes.
    #[test]
    fn updating_touched_elements_equals_updating_all(
        batches in proptest::collection::vec(
            proptest::collection::vec((element(), proptest::option::weighted(0.6, 1_001_u64..1_100)), 1..8),
            1..12,
        ),
    ) {
        let (mut desired, mut sources) = (Desired::default(), DecidedSources::default());
        for batch in batches {
            let mut touched = BTreeSet::new();
            for (element, until) in batch {
                touched.insert(element);
                match until {
                    Some(until) => drop(desired.insert(Entry {
                        decision: DecisionId(u128::from(until)),
                        verb: element.verb,
                        target: element.target,
                        expires_at: at(until),
                        trace: TraceParent::default(),
                        revision: 1,
                        rollout: None,
                    })),
                    None => drop(desired.remove(element.verb, element.target)),
                }
            }
            let layout = Layout::new(&desired, NOW, Scope::Touched(&touched));
            for (element, expires_at) in layout.elements().iter() {
                sources.insert(element, SourceDecision::new(desired.entry(element).unwrap().decision, *expires_at));
            }
            for element in sources.stale_elements(&layout) {
                sources.remove(&element);
            }
            let all = Layout::new(&desired, NOW, Scope::All);
            prop_assert_eq!(sources.stale_elements(&all), vec![]);
            prop_assert_eq!(sources.len(), all.elements().len());
            for (element, expires_at) in all.elements().iter() {
                prop_assert_eq!(sources.get(element).map(|decision| decision.expires_at), Some(*expires_at));
            }
        }
    }
}

#[test]
fn a_block_outweighs_a_throttle_and_expired_decisions_have_no_effect() {
    let mut sources = DecidedSources::default();
    let put = |sources: &mut DecidedSources, element: Element, decision, until| {
        sources.insert(&element, source_decision(decision, until));
    };
    put(&mut sources, Element::throttle("203.0.113.0/24".parse().unwrap()), 1, 3_000);
    put(&mut sources, Element::block("203.0.113.7".parse().unwrap()), 2, 2_000);
    put(&mut sources, Element::block("203.0.0.0/16".parse().unwrap()), 3, 1_500);
    let lookup = |sources: &DecidedSources, address: &str, now| {
        sources.find(address.parse().unwrap(), at(now)).map(|(verb, decision)| (verb, decision.decision().0))
    };
    assert_eq!(lookup(&sources, "203.0.113.7", 1_000), Some((Verb::Block, 2)));
    assert_eq!(lookup(&sources, "::ffff:203.0.113.7", 1_000), Some((Verb::Block, 2)));
    assert_eq!(lookup(&sources, "203.0.113.8", 1_000), Some((Verb::Block, 3)));
    assert_eq!(lookup(&sources, "203.0.113.8", 1_500), Some((Verb::Throttle, 1)));
    assert_eq!(lookup(&sources, "203.0.113.7", 2_500), Some((Verb::Throttle, 1)));
    assert_eq!(lookup(&sources, "203.0.113.7", 3_000), None);
    assert_eq!(lookup(&sources, "203.1.0.1", 1_000), None);
    assert_eq!(lookup(&sources, "2001:db8::1", 1_000), None);
    sources.insert(&Element::block("::/0".parse().unwrap()), source_decision(4, 2_000));
    assert_eq!(lookup(&sources, "2001:db8::1", 1_000), Some((Verb::Block, 4)));
    assert_eq!(lookup(&sources, "203.1.0.1", 1_000), None);
}
