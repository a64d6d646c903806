use super::*;
use crate::backend::{Log, Refusal, iptables::saved_table::SavedTable};
use netguard_core::{
    net::Protocol,
    plan::Element,
    signature::{Flood, Packets, Signature},
    subject::Service,
};

#[test]
fn rule_names_are_unique_in_each_chain_and_comments_are_short_enough() {
    let treatment = Treatment { action: Refusal::Reject, log: Some(Log::default()), ..Treatment::default() };
    let signatures =
        Packets::ALL.map(|packets| Signature { source_port: 53, ..Signature::for_packets(packets) });
    let floods = signatures.iter().flat_map(|signature| {
        [0, 80].map(|port| {
            let service = Service { address: "192.0.2.1".parse().unwrap(), protocol: Protocol::UDP, port };
            Set::of(&Element::shield_from(Flood { service, signature: *signature }))
        })
    });
    let config = RulesetConfig {
        scoped: BTreeSet::new(),
        services: ExposedServices::default(),
        throttle_per_minute: 60_000,
        synproxy: true,
        filters_early: true,
        floods: floods.collect(),
        treatment,
    };
    for family in Family::ALL {
        for chain in config.chains() {
            assert!(chain.name.starts_with(CHAIN_PREFIX) && chain.name.len() <= 28);
            let rules = config.rules(chain, family);
            assert!(!rules.is_empty(), "{}", chain.name);
            let names: BTreeSet<_> = rules.iter().map(|rule| &rule.name).collect();
            assert_eq!(names.len(), rules.len(), "{}", chain.name);
            assert!(rules.iter().all(|rule| rule.comment().len() < 256));
        }
    }
}

#[test]
fn a_rule_has_a_target_and_a_text() {
    let rule = Rule::new("rate 20/minute", "-p tcp", "-g NETGUARD-OVER-RATE");
    assert_eq!(rule.target(), "NETGUARD-OVER-RATE");
    assert_eq!(Rule::new("x", "", "").target(), "");
    assert_eq!(
        rule.text(),
        format!("-p tcp -m comment --comment \"netguard {SCHEMA}: rate 20/minute\" -g NETGUARD-OVER-RATE")
    );
    assert_eq!(name_of_comment(&rule.comment()).and_then(rate_of_name), Some(20));
}

/// The rules that a table without NetGuard gets.
fn new_table(config: &RulesetConfig, table: Table, family: Family) -> String {
    SavedTable::default().build_script(config, table, family)
}

#[test]
fn the_rules_are_those_of_this_schema() {
    let default = RulesetConfig {
        throttle_per_minute: 20,
        synproxy: false,
        filters_early: false,
        floods: BTreeSet::new(),
        scoped: BTreeSet::new(),
        services: ExposedServices::default(),
        treatment: Treatment::default(),
    };
    let treatment = Treatment { action: Refusal::Reject, log: Some(Log::default()), ..Treatment::default() };
    let all_features = RulesetConfig { synproxy: true, filters_early: true, treatment, ..default.clone() };
    for (found, expected) in [
        (new_table(&default, Table::Filter, Family::V4), include_str!("expected/default4.rules")),
        (new_table(&default, Table::Filter, Family::V6), include_str!("expected/default6.rules")),
        (
            Table::ALL.map(|table| new_table(&all_features, table, Family::V4)).concat(),
            include_str!("expected/all_features4.rules"),
        ),
    ] {
        let difference = found.lines().zip(expected.lines()).find(|(found, expected)| found != expected);
        assert_eq!(difference, None, "other rules need another schema number, and other files in expected/");
        assert_eq!(found.len(), expected.len());
    }
}
