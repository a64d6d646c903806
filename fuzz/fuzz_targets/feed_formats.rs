//! Reads a feed in every format, and as a pattern of STIX: no input causes a panic, passes the guard with a reserved
//! address, or gives a set that sensors refuse.
#![cfg_attr(fuzzing, no_main)]

use netguard_core::{
    feed::{FeedFormat, FeedSettings, MAX_REFUSED_SAMPLES},
    net::NeverBlock,
    time::Timestamp,
};
use netguard_fuzz::fuzz_target;
use netguard_intel::{Guard, Indicator, IndicatorSet, ReadFeed, read_feed};

const NOW: Timestamp = Timestamp::from_secs(1_800_000_000);

fn check(input: &[u8], format: FeedFormat) {
    let settings = FeedSettings { format, ..FeedSettings::default() };
    let Ok(ReadFeed { set, summary, .. }) = read_feed(input, &settings, &Guard::default(), NOW) else {
        return;
    };
    assert_eq!(IndicatorSet::from_bytes(set.bytes().to_vec()).map(|set| set.len()), Ok(summary.entries()));
    assert!(summary.samples.len() <= MAX_REFUSED_SAMPLES);
    assert!(!summary.samples.iter().any(|sample| sample.text.contains(char::is_control)));
    let never = NeverBlock::with_builtin([]);
    for (indicator, _) in set.entries() {
        assert!(!matches!(indicator, Indicator::Network(network) if never.find_overlap(&network).is_some()));
    }
}

fuzz_target!(|input: &[u8]| {
    FeedFormat::NAMES.iter().flat_map(|name| name.parse()).for_each(|format| check(input, format));
    let indicator = serde_json::json!({ "type": "indicator", "pattern": String::from_utf8_lossy(input) });
    check(indicator.to_string().as_bytes(), FeedFormat::Stix);
});
