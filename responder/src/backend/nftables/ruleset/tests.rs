use super::*;
use crate::backend::{Log, Refusal};

/// Returns the rules of all chains as `nft` input.
fn all_rules(config: &RulesetConfig) -> String {
    let mut text = String::new();
    config.chains().for_each(|chain| config.replace_rules(&chain, &mut text));
    text
}

#[test]
fn the_rules_are_those_of_this_schema() {
    let sets =
        |names: &[&str]| names.iter().map(|name| Set::from_name(name).unwrap()).collect::<BTreeSet<_>>();
    let default = RulesetConfig { throttle_per_minute: 20, ..RulesetConfig::default() };
    let flood_sets = sets(&["shield6_0", "shield4_0_0000f001", "shield4_0_0000f003"]);
    let all_features = RulesetConfig {
        throttle_per_minute: 60,
        synproxy: true,
        forwards: true,
        on_demand_sets: &sets(&["block4_24", "throttle6_48", "block4_at_8081"]) | &flood_sets,
        flood_sets,
        idle_sets: BTreeSet::new(),
        treatment: Treatment { action: Refusal::Reject, log: Some(Log::default()), ..Treatment::default() },
        ..RulesetConfig::default()
    };
    for (config, name) in [(default, "default"), (all_features, "all_features")] {
        let found = all_rules(&config);
        let file = format!("{}/src/backend/nftables/ruleset/expected/{name}.nft", env!("CARGO_MANIFEST_DIR"));
        if std::env::var_os("NETGUARD_BLESS").is_some() {
            std::fs::write(&file, &found).unwrap();
        }
        let expected = std::fs::read_to_string(file).unwrap();
        let difference = found.lines().zip(expected.lines()).find(|(found, expected)| found != expected);
        assert_eq!(
            difference, None,
            "other rules need another schema number, and NETGUARD_BLESS=1 writes the files in expected/"
        );
        assert_eq!(found.len(), expected.len());
    }
}
