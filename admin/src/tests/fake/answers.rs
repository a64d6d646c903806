//! The fixed data with which the fake coordinator answers. Names and reasons contain control characters, as if an
//! attacker had chosen them.

use netguard_core::audit_chain::{self, AuditLeaf};
use netguard_proto::v1::*;

/// The time of everything in these answers, in microseconds since the Unix epoch. The decisions end then.
pub(super) const AT: u64 = 1_700_000_000_123_456;
pub(super) const HOSTILE: &str = "evil\u{1b}[2J\u{9b}1m\u{202e}\r\nx";

/// Returns those of three audit entries that follow a number.
pub(super) fn audit_chain(after: u64) -> AuditChain {
    let entry = |number| AuditEntry { number, at: AT, actor: HOSTILE.into(), ..AuditEntry::default() };
    let entries: Vec<_> = [1, 2, 3].map(entry).into();
    let mut trees = audit_chain::AuditChain::default();
    for AuditEntry { number, log_index, at, actor, .. } in &entries {
        let leaf = AuditLeaf::new(*number, *log_index, *at, [actor, "", "", "", ""]);
        trees.entries.all.append(leaf.hash);
    }
    let entries = entries.into_iter().filter(|entry| entry.number > after).collect();
    AuditChain { entries, cluster: "0f".repeat(16), ..AuditChain::from(&trees) }
}

pub(super) fn status() -> Status {
    Status {
        cluster: "prod".into(),
        version: "1.2.3".into(),
        mode: "simulate".into(),
        leader: 2,
        term: 7,
        decisions: 5,
        simulated: 2,
        sensors: 4,
        sensors_connected: 3,
        coordinators: vec![Coordinator {
            id: 1,
            membership: "voter".into(),
            live: true,
            ..Default::default()
        }],
        ..Default::default()
    }
}

pub(super) fn decision() -> Decision {
    decision_about(0)
}

/// Returns the same decision about one of many addresses.
pub(super) fn decision_about(number: usize) -> Decision {
    let [.., high, low] = number.to_be_bytes();
    let source = Prefix { address: vec![203, high, 113 ^ low, 7], length: 32 };
    Decision {
        id: (0..16).collect(),
        verb: Verb::Block.into(),
        target: Some(Target { of: Some(target::Of::Source(source)), signature: None }),
        origin: Origin::Admin.into(),
        reason: HOSTILE.to_owned(),
        sensors: vec![HOSTILE.to_owned()],
        traceparent: "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01".into(),
        created_at: AT - 14_400_000_000,
        expires_at: AT,
        ..Default::default()
    }
}

/// Returns the preview of a block that affects others.
pub(super) fn preview() -> PreviewResponse {
    let conversation = Conversation {
        source: vec![203, 0, 113, 9],
        destination: vec![10, 0, 0, 1],
        flows: 2_113,
        ..Conversation::default()
    };
    let affected = AffectedPeers {
        conversations: vec![SensorConversation { sensor: HOSTILE.into(), conversation: Some(conversation) }],
        addresses: 3,
        since: AT,
        ..AffectedPeers::default()
    };
    let list = |count| Some(PreviewedDecisions { decisions: vec![decision()], count });
    PreviewResponse {
        outcome: HOSTILE.into(),
        made: list(1),
        ended: list(0),
        staying: list(70),
        hosts: 12,
        canaries: vec!["web-1".into()],
        affected: Some(affected),
        undo: Some(PreviewRequest {
            change: Some(preview_request::Change::Undo(UndoRequest::default())),
            after: Vec::new(),
        }),
        ..PreviewResponse::default()
    }
}

pub(super) fn explanation() -> Explanation {
    let host = HostEffect {
        responder: "web-1".into(),
        why_not: HOSTILE.into(),
        packets: 17,
        bytes: 1_020,
        ..Default::default()
    };
    let explained = ExplainedDecision {
        decision: Some(decision()),
        active: true,
        hosts: vec![host],
        techniques: vec!["T1499.002".into(), HOSTILE.into()],
        because: HOSTILE.into(),
        changed_at: None,
        trace_url: String::new(),
        other_hosts: Vec::new(),
    };
    Explanation {
        decisions: vec![explained],
        notes: vec![HOSTILE.into()],
        revision: 5,
        ..Explanation::default()
    }
}

/// Returns an event as the coordinators write them.
pub(super) fn event(number: u64) -> Event {
    let json = serde_json::json!({
        "timestamp": "2023-11-14T22:13:20.000000+0000", "event_type": "agent",
        "netguard": { "action": "renewed", "role": "sensor", "agent": HOSTILE },
    });
    Event { cursor: format!("c{number}"), json: json.to_string(), ..Event::default() }
}

pub(super) fn policy(version: u64) -> PolicyDocument {
    PolicyDocument {
        yaml: format!("mode: simulate\nact_score: {}\n", 70 + 10 * version),
        version,
        applied_by: "alice".into(),
        applied_at: AT,
        reporting_kinds: Vec::new(),
    }
}

pub(super) fn agent(role: String) -> Agent {
    Agent {
        id: HOSTILE.into(),
        role,
        losses: [(HOSTILE.to_owned(), 3)].into(),
        not_effective: vec![HOSTILE.into()],
        probe: Some(Probe { why: HOSTILE.into(), ..Default::default() }),
        ..Default::default()
    }
}

/// Returns a canary rollout that runs, and one that was reverted.
pub(super) fn rollouts() -> Vec<Rollout> {
    let bad = CanaryReport { rollout: 7, bad: HOSTILE.to_owned(), ..Default::default() };
    let running = Rollout {
        id: 7,
        state: "canary".to_owned(),
        what: HOSTILE.to_owned(),
        canaries: vec!["web-1".to_owned(), "web-2".to_owned()],
        decisions: 3,
        reports: [("web-1".to_owned(), bad)].into(),
        ..Default::default()
    };
    let reverted =
        Rollout { id: 6, state: "reverted".into(), ended_at: AT, why: "by x".into(), ..Default::default() };
    vec![running, reverted]
}
