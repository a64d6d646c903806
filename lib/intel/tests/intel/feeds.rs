//! Feeds, from their documents to their listings.

mod choices;
mod formats;
mod guards;
mod networks;
mod objects;
mod sets;

use netguard_core::{feed::FeedSettings, time::Timestamp};
use netguard_intel::{Guard, ReadFeed, UnreadableList, read_feed};

/// 2027-01-15T08:00:00Z.
const NOW: Timestamp = Timestamp::from_secs(1_800_000_000);

fn read(bytes: impl AsRef<[u8]>) -> Result<ReadFeed, UnreadableList> {
    read_feed(bytes.as_ref(), &FeedSettings::default(), &Guard::default(), NOW)
}

/// Returns the format, the entries, and the numbers of what was not taken.
fn found(bytes: impl AsRef<[u8]>) -> String {
    let describe = |ReadFeed { set, mut summary, .. }| {
        let mut words = vec![summary.format.to_string()];
        words.extend(set.entries().map(|(indicator, _)| indicator.to_string()));
        words.dedup();
        summary.refused.extend((summary.unmatched > 0).then(|| ("unmatched".to_owned(), summary.unmatched)));
        words.extend(summary.refused.iter().map(|(reason, count)| format!("{reason}={count}")));
        words.join(" ")
    };
    read(bytes).map_or_else(|error| error.to_string(), describe)
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut packed = Vec::new();
    std::io::copy(&mut flate2::read::GzEncoder::new(bytes, flate2::Compression::fast()), &mut packed)
        .unwrap();
    packed
}
