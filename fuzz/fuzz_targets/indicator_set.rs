//! Opens the bytes of a set, as sensors do: one that is accepted lists all its entries, and finds its networks.
#![cfg_attr(fuzzing, no_main)]

use netguard_core::time::Timestamp;
use netguard_fuzz::fuzz_target;
use netguard_intel::{IndicatorSet, NamedSet, Sets};

const NOW: Timestamp = Timestamp::from_secs(1_800_000_000);

fuzz_target!(|input: &[u8]| {
    let Ok(set) = IndicatorSet::from_bytes(input.to_vec()) else { return };
    assert_eq!(set.rated(set.rating().clone()).counts(), set.counts());
    let named = NamedSet { feed: String::new(), version: 1, set: set.into() };
    let listed = named.listings(0, NOW).filter(|listing| listing.confidence <= 100).count();
    assert_eq!(listed as u64, named.set.counts().iter().sum::<u64>());
    let sets = Sets::new(vec![named.clone()]);
    assert!(named.blockable(NOW).all(|network| sets.search(&network.to_string(), NOW).len() == 1));
});
