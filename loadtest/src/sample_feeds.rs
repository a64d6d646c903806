//! Reads the feeds among the sample data.

use anyhow::Context as _;
use netguard_core::feed::FeedSettings;
use netguard_intel::{Guard, NamedSet, read_feed};
use std::{fs, path::Path};

/// Reads all lists of a directory. The files of ATT&CK there are none.
pub(crate) fn sample_feeds(directory: &Path) -> anyhow::Result<Vec<NamedSet>> {
    let mut sets = Vec::new();
    for file in fs::read_dir(directory).with_context(|| format!("cannot read {}", directory.display()))? {
        let file = file?;
        let feed = file.file_name().to_string_lossy().to_lowercase();
        if !feed.starts_with("attack_") {
            let read = read_feed(
                &fs::read(file.path())?,
                &FeedSettings::default(),
                &Guard::default(),
                netguard_evidence::now(),
            );
            let set = read.with_context(|| format!("cannot read the feed {feed}"))?.set.into();
            sets.push(NamedSet { feed, version: 1, set });
        }
    }
    anyhow::ensure!(!sets.is_empty(), "{} has no feeds", directory.display());
    Ok(sets)
}
