//! Tests events with samples of all types, which the coordinator's code made
//! (`coordinator/src/events/tests.rs`).

use super::*;
use serde_json::json;
use std::collections::BTreeSet;

const SAMPLES: &str = include_str!("samples.jsonl");

fn record(event_type: &str, netguard: Value) -> EventRecord {
    let event = json!({
        "timestamp": "2023-11-14T22:13:20.123456+0000", "event_type": event_type, "netguard": netguard,
    });
    EventRecord::from_json(&event.to_string()).unwrap()
}

#[test]
fn every_sample_is_written_as_it_was_read() {
    let mut seen = BTreeSet::new();
    for line in SAMPLES.lines() {
        let record = EventRecord::from_json(line).unwrap();
        assert!(!matches!(record.event, Event::Other(_)), "{line}");
        assert!(record.unknown.is_empty(), "{line}: {:?}", record.unknown);
        assert_eq!(record.to_json(), line);
        seen.insert(record.event.event_type().to_owned());
    }
    let types: BTreeSet<String> = Event::TYPES.iter().map(|(name, _)| (*name).to_owned()).collect();
    assert_eq!(seen, types, "there must be a sample of every type");
}

#[test]
fn types_and_fields_of_newer_coordinators_are_kept() {
    let newer = [
        // A type that this version does not know.
        json!({ "timestamp": "2026-01-01T12:00:00.000000+0000", "event_type": "quota", "src_ip": "192.0.2.7",
            "netguard": { "log_index": 7, "target": "192.0.2.7", "quota": { "used": 0.5 } } }),
        // A known type with an unknown action.
        json!({ "timestamp": "2026-01-01T12:00:00.000000+0000", "event_type": "bouncer",
            "netguard": { "action": "paused", "bouncer": "nginx" } }),
        // New fields in known events.
        json!({ "timestamp": "2026-01-01T12:00:00.000000+0000", "event_type": "bouncer", "tenant": "a",
            "netguard": { "action": "added", "bouncer": "nginx", "expires_at": null, "limits": [1, 2] } }),
    ];
    for event in newer {
        let record = EventRecord::from_json(&event.to_string()).unwrap();
        assert_eq!(record.to_json(), event.to_string());
        assert_eq!(record.event.event_type(), event["event_type"]);
    }
    let quota = record("quota", json!({ "b": 2, "a": ["x"], "c": null, "target": "192.0.2.7" }));
    assert_eq!(quota.describe(), "a=[\"x\"] b=2 target=192.0.2.7");
    assert_eq!(
        (quota.severity(), quota.subject().to_string()),
        (Severity::Informational, "192.0.2.7".into())
    );
    assert_eq!(quota.with_severity(Severity::Critical).severity(), Severity::Critical);
}

#[test]
fn other_json_is_no_event() {
    for bad in [
        "",
        "{",
        "[]",
        "7",
        "{}",
        r#"{"event_type":"lost","netguard":{"what":"x","count":null}}"#,
        r#"{"timestamp":"yesterday","event_type":"lost","netguard":{"what":"x","count":null}}"#,
        r#"{"timestamp":"2026-01-01T12:00:00.000000+0000","netguard":{"what":"x"}}"#,
    ] {
        assert!(EventRecord::from_json(bad).is_err(), "{bad}");
    }
}

#[test]
fn events_that_need_attention_have_a_higher_severity() {
    let drift = |after: Option<u64>| json!({ "responder": "web-1", "what": "x", "noticed_at": null, "repaired_at": null, "repaired_after_us": after });
    let seen = |leader: Option<u64>| json!({ "action": "seen", "leader": leader, "term": 1, "live": [1], "voters": [1], "learners": [] });
    let breaker = json!({ "action": "open", "alarm": true, "responder": "web-1", "why": "x" });
    let rollout = json!({ "action": "reverted", "alarm": true, "rollout": 7, "why": "x" });
    for (event_type, netguard, severity, subject) in [
        ("breaker", breaker, Severity::Error, "cluster"),
        ("breaker", json!({ "action": "reset", "reason": "x" }), Severity::Informational, "cluster"),
        ("rollout", rollout, Severity::Error, "cluster"),
        ("not_effective", json!({ "responder": "web-1", "why": "x" }), Severity::Warning, "web-1"),
        ("drift", drift(None), Severity::Warning, "web-1"),
        ("drift", drift(Some(90)), Severity::Informational, "web-1"),
        ("membership", seen(None), Severity::Warning, "cluster"),
        ("membership", seen(Some(2)), Severity::Informational, "cluster"),
        ("unblock", json!({ "verb": "block", "target": "::1" }), Severity::Informational, "::1"),
        ("new_thing", json!({ "alarm": true }), Severity::Error, "cluster"),
        ("new_thing", json!({ "sensor": "web-2" }), Severity::Informational, "web-2"),
    ] {
        let record = record(event_type, netguard);
        assert_eq!(
            (record.severity(), record.subject().to_string()),
            (severity, subject.into()),
            "{record:?}"
        );
    }
}

#[test]
fn events_are_described_in_words() {
    for (event_type, netguard, words) in [
        (
            "unblock",
            json!({ "verb": "block", "target": "192.0.2.7", "lifted_because": "our partner", "actor": "alice" }),
            "block 192.0.2.7 (our partner) by alice",
        ),
        (
            "enforced",
            json!({ "verb": "block", "target": "192.0.2.7", "responder": "web-1", "after_commit_us": 7_340,
                "effective_at": "2023-11-14T22:13:20.123456+0000" }),
            "block 192.0.2.7 in the kernel of web-1 after 7.3 ms",
        ),
        (
            "drift",
            json!({ "responder": "web-1", "what": "set block4 was missing", "noticed_at": null, "repaired_at": null,
                "repaired_after_us": 90_000 }),
            "web-1: set block4 was missing (repaired after 90ms)",
        ),
        (
            "rollout",
            json!({ "rollout": 7, "action": "reverted", "what": "block 10.0.0.0/12", "actor": "coordinator 2",
                "why": "web-1: it would block 1 of 1 known peers" }),
            "7 REVERTED block 10.0.0.0/12 (web-1: it would block 1 of 1 known peers) by coordinator 2",
        ),
        (
            "condition",
            json!({ "sensor": "web-1", "condition": "flow.emergency", "action": "begins", "coordinator": 1 }),
            "web-1: flow.emergency begins",
        ),
        (
            "log_source",
            json!({ "sensor": "web-1", "log": "/var/log/nginx/access.log", "state": "unreadable",
                "why": "permission denied", "remedy": "setfacl …" }),
            "web-1: /var/log/nginx/access.log cannot be read (permission denied; setfacl …)",
        ),
        ("lost", json!({ "what": "local events", "count": 17 }), "17 events missing: local events"),
    ] {
        assert_eq!(record(event_type, netguard).describe(), words);
    }
}

#[test]
fn texts_of_attackers_stay_on_one_line() {
    let hostile = "a\u{1b}[2J\r\nb\u{202e}\u{0}";
    for line in SAMPLES.lines() {
        let mut event: Value = serde_json::from_str(line).unwrap();
        for (name, value) in event["netguard"].as_object_mut().unwrap() {
            let is_name =
                matches!(name.as_str(), "action" | "verb" | "id" | "token") || name.ends_with("_at");
            if value.is_string() && !is_name {
                *value = hostile.into();
            }
        }
        let record = EventRecord::from_json(&event.to_string()).unwrap();
        assert!(!record.describe().contains(['\u{1b}', '\n', '\r', '\u{202e}', '\0']), "{record:?}");
        assert_eq!(record.to_json(), event.to_string(), "the value itself stays as it is");
    }
}

#[test]
fn a_target_is_read_from_its_text() {
    let service = "udp/192.0.2.1:53".parse().unwrap();
    for (text, target) in [
        ("192.0.2.0/24", EventTarget::Source("192.0.2.0/24".parse().unwrap())),
        ("udp/192.0.2.1:53", EventTarget::Service(service)),
        (
            "udp/192.0.2.1:53 (packets from port 53 (DNS))",
            EventTarget::Flood { service, packets: "packets from port 53 (DNS)".into() },
        ),
        ("account/alice", EventTarget::Other("account/alice".into())),
        ("a (b)", EventTarget::Other("a (b)".into())),
    ] {
        assert_eq!(EventTarget::from(text.to_owned()), target);
        assert_eq!(target.to_string(), text);
    }
}
