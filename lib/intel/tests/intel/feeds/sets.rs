//! Searches, decay, and the bytes of a set.

use super::{NOW, read};
use netguard_core::{
    feed::{Listing, Listings as _},
    net::Prefix,
    time::Timestamp,
};
use netguard_intel::{Day, Indicator, IndicatorSet, Label, NamedSet, Rating, Sets};
use proptest::{collection::vec, prelude::*};
use std::{collections::BTreeSet, net::IpAddr};

fn named(feed: &str, list: &str, rating: Rating) -> NamedSet {
    NamedSet { feed: feed.into(), version: 1, set: read(list).unwrap().set.rated(rating).into() }
}

fn after(days: u32) -> Timestamp {
    Day(Day::of(NOW).0 + days).begin()
}

#[test]
fn a_name_lists_those_below_it_and_a_url_only_itself() {
    let list = "bad.example\nhttp://shared.example/a\nhttp://shared.example/b?id=1\nt13d1516h2_8daaf6152771_02713d6af862";
    let sets = Sets::new(vec![named("one", list, Rating::default())]);
    let entry = |listing: Option<Listing>| listing.map(|listing| listing.entry).unwrap_or_default();
    let names = ["X.y.BAD.example.", "notbad.example", "bad.example.org", "shared.example"];
    assert_eq!(names.map(|name| entry(sets.name(name, NOW))), ["bad.example", "", "", ""]);
    let urls = ["/a?x", "/b?id=1", "/b?id=2", "/b", "/A", "/"]
        .map(|target| entry(sets.url("Shared.example:80", target, NOW)));
    assert_eq!(urls, ["shared.example/a", "shared.example/b?id=1", "", "", "", ""]);
    assert!(sets.ja4("t13d1516h2_8daaf6152771_02713d6af862", NOW).is_some());
    assert_eq!(entry(sets.search("hxxps://www.bad[.]example/x", NOW).pop()), "bad.example");
}

#[test]
fn confidence_decays_with_the_age_of_each_kind() {
    let list = "ioc,confidence,last_seen,modified\n45.1.1.1,100,,2027-01-15\na.example,100,15.01.2027,\n\
        b.example,,,2020-01-01\nhttp://c.example/,100,1800000000,";
    let confidences = |rating, days| {
        named("one", list, rating)
            .listings(0, after(days))
            .map(|listing| listing.confidence)
            .collect::<Vec<_>>()
    };
    let expected = [[100, 100, 50, 100], [52, 66, 50, 0], [0, 29, 50, 0], [0, 0, 50, 0]];
    assert_eq!([0, 7, 30, 60].map(|days| confidences(Rating::default(), days)), expected);
    let failing = Rating {
        confidence: Some(80),
        reliability: 50,
        undated_seen: Some(Day::of(NOW)),
        ..Rating::default()
    };
    assert_eq!(confidences(failing, 15), [15, 25, 20, 0]);
}

#[test]
fn the_highest_of_several_feeds_counts() {
    let sets = Sets::new(vec![
        named("a", "45.1.1.1", Rating::default()),
        named("b", "45.1.0.0/16,1,100", Rating::default()),
    ]);
    let all = sets.search("45.1.1.1", NOW);
    assert_eq!(
        all.iter().map(|listing| (&*listing.feed, listing.confidence)).collect::<Vec<_>>(),
        [("b", 79), ("a", 50)]
    );
    assert_eq!(sets.address("::ffff:45.1.1.1".parse().unwrap(), NOW).as_ref(), all.first());
}

#[test]
fn expired_and_worthless_networks_are_not_blocked() {
    let list = "ip,confidence,expires\n45.1.0.0/16\n45.2.0.0/15\n2a01:4f8::/31\n2a01:4f8::/32\n45.9.9.1,0\n45.9.9.2,,2027-01-16";
    let set = named("one", list, Rating::default());
    let blockable = |days| set.blockable(after(days)).map(|network| network.to_string()).collect::<Vec<_>>();
    assert_eq!(blockable(1), ["45.9.9.2", "45.1.0.0/16", "45.2.0.0/15", "2a01:4f8::/31", "2a01:4f8::/32"]);
    assert_eq!(blockable(2), ["45.1.0.0/16", "45.2.0.0/15", "2a01:4f8::/31", "2a01:4f8::/32"]);
    assert_eq!([0, 4, 7].map(|offset| set.listings(offset, after(2)).count()), [6, 2, 0]);
}

#[test]
fn damaged_bytes_are_refused_or_are_another_whole_set() {
    let set = read("ioc,actor\n45.1.1.1,Otter\n45.2.1.1\n45.3.0.0/16\na.example").unwrap().set;
    for place in 0..set.bytes().len() {
        assert!(IndicatorSet::from_bytes(set.bytes()[..place].to_vec()).is_err());
        for bit in 0..8 {
            let mut bytes = set.bytes().to_vec();
            bytes[place] ^= 1 << bit;
            assert!(IndicatorSet::from_bytes(bytes).ok().is_none_or(|set| set.entries().count() == 4));
        }
    }
}

fn address() -> impl Strategy<Value = IpAddr> {
    prop_oneof![
        (0..4_u8, 0..40_u8).prop_map(|(b, d)| [45, b, 0, d].into()),
        (0..40_u16).prop_map(|b| [0x2a01, b, 0, 0, 0, 0, 0, 0].into()),
    ]
}

proptest! {
    #[test]
    fn a_set_finds_what_a_scan_finds_and_has_the_same_bytes_in_any_order(
        listed in vec((address(), 28..40_u8, 0..4_u8), 0..60),
        seen in vec(address(), 20),
    ) {
        let listed = listed.iter().map(|(address, length, score)| (Prefix::containing(*address, *length), *score));
        let label = |score| Label { confidence: Some(score), ..Label::default() };
        let entries = listed.clone().map(|(network, score)| (Indicator::Network(network), label(score)));
        let set = IndicatorSet::new(Rating::default(), entries.clone());
        let other = IndicatorSet::new(Rating::default(), entries.clone().rev().chain(entries.clone()));
        prop_assert_eq!(set.bytes(), other.bytes());
        let set = IndicatorSet::from_bytes(set.bytes().to_vec()).unwrap();
        prop_assert_eq!(set.entries().collect::<BTreeSet<_>>(), entries.collect::<BTreeSet<_>>());
        let sets = Sets::new(vec![NamedSet { feed: "one".into(), version: 1, set: set.into() }]);
        for address in seen {
            let scanned = listed.clone().filter(|(network, _)| network.contains(address)).map(|(_, score)| score);
            prop_assert_eq!(sets.address(address, NOW).map(|listing| listing.confidence), scanned.max());
        }
    }
}
