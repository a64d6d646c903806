//! Reads real hubs of `CrowdSec`, which are not part of this repository.
//!
//! `NETGUARD_HUB=DIRECTORY[:DIRECTORY] cargo test -p netguard-rules --test rules hub -- --ignored --nocapture`, with the
//! directories that contain `parsers` and `scenarios` (or `hub`), `patterns` and `data`. On Debian these are
//! `/usr/share/crowdsec:/etc/crowdsec`.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

use netguard_core::content::Bundle;
use netguard_rules::logs::LogPack;
use std::{
    fs,
    path::{Path, PathBuf},
};

/// The directories that belong to a pack.
const DIRECTORIES: [&str; 6] = ["parsers", "scenarios", "postoverflows", "collections", "patterns", "data"];
/// Share of the parsers and scenarios that have to work, in percent.
const WORKING: usize = 95;

fn add_files(bundle: &mut Bundle, root: &Path, directory: &Path) {
    for entry in fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            add_files(bundle, root, &path);
        } else if path.extension().is_none_or(|ending| ending != "md") {
            let name = path.strip_prefix(root).unwrap().to_string_lossy().into_owned();
            bundle.insert(&name, fs::read(&path).unwrap()).unwrap();
        }
    }
}

#[test]
#[ignore = "needs a hub: NETGUARD_HUB=DIRECTORY"]
fn nearly_everything_in_a_hub_can_be_used() {
    let roots = std::env::var("NETGUARD_HUB").expect("NETGUARD_HUB names the directories of a hub");
    let mut bundle = Bundle::default();
    for root in roots.split(':').map(PathBuf::from).flat_map(|root| [root.join("hub"), root]) {
        for directory in DIRECTORIES.map(|directory| root.join(directory)) {
            if directory.is_dir() {
                add_files(&mut bundle, &root, &directory);
            }
        }
    }
    let pack = LogPack::parse("hub", &bundle).unwrap();
    pack.problems().iter().for_each(|problem| println!("{problem} (off: {})", problem.is_off));
    let off = pack.problems().iter().filter(|problem| problem.is_off).count();
    let all = pack.len() + off;
    println!("{} of {all} parsers and scenarios work", pack.len());
    assert!(!pack.is_empty() && pack.len() * 100 >= all * WORKING, "{off} of {all} are off");
}
