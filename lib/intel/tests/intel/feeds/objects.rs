//! Patterns, versions and actors.

use super::{found, read};
use serde_json::{Value, json};

fn indicator(id: u8, modified: &str, name: &str) -> Value {
    json!({"type": "indicator", "id": format!("indicator--{id}"), "modified": format!("{modified}T00:00:00Z"),
        "pattern": format!("[domain-name:value = '{name}']")})
}

#[test]
fn a_pattern_lists_a_value_only_if_that_alone_fulfils_it() {
    for (pattern, expected) in [
        ("[ipv4-addr:value ISSUBSET '45.1.1.0/24']", "45.1.1.0/24"),
        (
            "[ipv4-addr:value IN ('45.1.1.1', '45.1.1.2') OR (domain-name:value='a.example')]",
            "45.1.1.1 45.1.1.2 a.example",
        ),
        ("[ipv4-addr:value = '45.1.1.1'] OR [file:hashes.'SHA-256' = 'ab']", "45.1.1.1 unmatched=1"),
        (r"[url:value = 'http://a.example/it\'s AND more']", "a.example/it's%20AND%20more"),
        (
            "[network-traffic:dst_ref.type = 'ipv4-addr' AND network-traffic:dst_ref.value = '45.1.1.1']",
            "45.1.1.1",
        ),
        ("[network-traffic:dst_ref.value = '45.1.1.1' AND network-traffic:dst_port = 443]", "45.1.1.1"),
        ("[ipv4-addr:value = '45.1.1.1'] AND [domain-name:value = 'a.example']", "unmatched=1"),
        ("[ipv4-addr:value = '45.1.1.1'] FOLLOWEDBY [ipv4-addr:value = '45.1.1.2']", "unmatched=1"),
        ("[ipv4-addr:value = '45.1.1.1'] REPEATS 5 TIMES", "unmatched=1"),
        ("[ipv4-addr:value != '45.1.1.1']", "unmatched=1"),
        ("[ipv4-addr:value NOT IN ('45.1.1.1')]", "unmatched=1"),
        ("[domain-name:value LIKE 'a.example']", "unmatched=1"),
        ("[ipv4-addr:value = '45.1.1.1'", "unmatched=1"),
    ] {
        assert_eq!(
            found(json!({"type": "indicator", "pattern": pattern}).to_string()),
            format!("stix {expected}"),
            "{pattern}"
        );
    }
}

#[test]
fn the_newest_version_counts_in_any_order_and_one_from_2099_is_refused() {
    let mut objects = [
        indicator(1, "2027-01-01", "revoked.example"),
        indicator(1, "2027-01-02", "revoked.example"),
        indicator(2, "2027-01-01", "old.example"),
        indicator(2, "2027-01-02", "new.example"),
        indicator(2, "2099-01-01", "future.example"),
        indicator(3, "2027-01-01", "expired.example"),
    ];
    objects[1]["revoked"] = json!(true);
    objects[5]["valid_until"] = json!("2027-01-15T07:00:00Z");
    for _ in 0..2 {
        assert_eq!(found(json!({"objects": objects}).to_string()), "stix new.example expired=1 future=1");
        objects.reverse();
    }
}

#[test]
fn an_entry_has_the_object_and_the_actor_that_its_feed_names() {
    let indicates = |target| json!({"type": "relationship", "relationship_type": "indicates", "source_ref": "indicator--1", "target_ref": target});
    let stix = json!({"type": "bundle", "objects": [indicates("malware--2"), indicates("threat-actor--3"),
        indicator(1, "2027-01-01", "a.example"), {"type": "malware", "id": "malware--2", "name": "Bot"},
        {"type": "threat-actor", "id": "threat-actor--3", "name": "Otter"}]});
    let misp = json!({"uuid": "e1", "Tag": [{"name": "tlp:clear"}, {"name": "misp-galaxy:threat-actor=\"Otter\""}],
        "Attribute": [{"type": "domain", "value": "a.example", "to_ids": true}]});
    let otx = json!({"id": "p1", "adversary": "Otter", "indicators": [{"type": "domain", "indicator": "a.example"}]});
    for (document, reference) in [(stix, "indicator--1"), (misp, "e1"), (otx, "p1")] {
        let (_, label) = read(document.to_string()).unwrap().set.entries().next().unwrap();
        assert_eq!((label.reference.as_deref(), label.actor.as_deref()), (Some(reference), Some("Otter")));
    }
}
