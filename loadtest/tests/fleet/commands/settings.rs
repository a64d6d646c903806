//! The programs accept the settings that the documentation shows.

use super::pages;
use netguard::config::StandaloneConfig;
use netguard_console::config::ConsoleConfig;
use netguard_coordinator::config::Config;
use netguard_core::policy::Policy;
use netguard_daemon::config::parse;
use netguard_decoy::config::DecoyConfig;
use netguard_relay::config::RelayConfig;
use netguard_responder::config::ResponderConfig;
use netguard_sensor::config::SensorConfig;
use std::{fs, path::Path};

/// Returns the blocks of YAML on a page.
fn yaml_blocks(page: &str) -> Vec<&str> {
    let after = page.split("```yaml\n").skip(1);
    after.filter_map(|rest| rest.split_once("```\n")).map(|(block, _)| block).collect()
}

/// Returns the files that the commands on a page read: blocks that begin with a comment with their name.
pub(super) fn files(page: &str) -> impl Iterator<Item = (&str, &str)> {
    yaml_blocks(page).into_iter().filter_map(|block| {
        let name = block.strip_prefix("# ")?.lines().next()?;
        (name.ends_with(".yaml") && !name.contains(['/', ' '])).then_some((name, block))
    })
}

/// Returns the error with which the program that reads `file` refuses `block`.
fn error_of(file: &str, block: &str) -> Option<String> {
    let path = Path::new(file);
    match file {
        "coordinator.yaml" => parse::<Config>(path, block).err(),
        "sensor.yaml" => parse::<SensorConfig>(path, block).err(),
        "responder.yaml" => parse::<ResponderConfig>(path, block).err(),
        "decoy.yaml" => parse::<DecoyConfig>(path, block).err(),
        "relay.yaml" => parse::<RelayConfig>(path, block).err(),
        "console.yaml" => parse::<ConsoleConfig>(path, block).err(),
        "netguard.yaml" => parse::<StandaloneConfig>(path, block).err(),
        other => panic!("no program reads {other}"),
    }
    .map(|error| error.to_string())
}

#[test]
fn configuration_files_on_all_pages_are_accepted() {
    let mut found = 0;
    for page in pages() {
        let text = fs::read_to_string(&page).unwrap();
        for block in yaml_blocks(&text) {
            let Some(name) = block.strip_prefix("# /etc/netguard/") else { continue };
            let file = name.split_whitespace().next().unwrap();
            let error = error_of(file, block);
            assert!(error.is_none(), "{}: {}\n{block}", page.display(), error.unwrap());
            found += 1;
        }
    }
    assert!(found >= 4, "only {found} configuration files were found");
}

#[test]
fn policies_in_the_guide_to_tuning_are_accepted() {
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/tuning.md");
    let text = fs::read_to_string(&page).unwrap();
    // Blocks that begin with a comment are other files.
    let blocks: Vec<_> = yaml_blocks(&text).into_iter().filter(|block| !block.starts_with('#')).collect();
    assert!(blocks.len() >= 4, "only {} policies were found", blocks.len());
    for block in blocks {
        let policy = parse::<Policy>(&page, block).unwrap_or_else(|error| panic!("{error}\n{block}"));
        policy.validate().unwrap_or_else(|error| panic!("{error}\n{block}"));
    }
}
