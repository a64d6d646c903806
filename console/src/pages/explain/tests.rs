//! Explanations as a browser receives them.

use crate::testing::{AT, Answer, Browser, FakeCoordinator, HOSTILE, session};
use netguard_proto::v1::{self, target};
use tonic::Status;

const HOUR: u64 = 3_600_000_000;

fn decision(change: impl FnOnce(&mut v1::ExplainedDecision)) -> v1::Explanation {
    let source = v1::Prefix { address: vec![203, 0, 113, 7], length: 32 };
    let decision = v1::Decision {
        id: vec![7; 16],
        verb: v1::Verb::Block.into(),
        target: Some(v1::Target { of: Some(target::Of::Source(source)), signature: None }),
        reason: HOSTILE.into(),
        created_at: AT,
        expires_at: AT + 4 * HOUR,
        ..v1::Decision::default()
    };
    let host = |name: &str, effective| v1::HostEffect {
        responder: name.into(),
        effective,
        effective_at: if effective { AT + 27_000 } else { 0 },
        why_not: HOSTILE.into(),
        ..v1::HostEffect::default()
    };
    let mut explained = v1::ExplainedDecision {
        decision: Some(decision),
        active: true,
        hosts: vec![host("web-1", true), host("web-2", false)],
        ..v1::ExplainedDecision::default()
    };
    change(&mut explained);
    v1::Explanation {
        decisions: vec![explained],
        notes: vec![HOSTILE.into()],
        revision: 5,
        ..v1::Explanation::default()
    }
}

async fn explain(fake: &FakeCoordinator, what: &str) -> Answer {
    fake.answer("ListFlows", |_: v1::ListFlowsRequest| Ok(v1::ListFlowsResponse::default()));
    Browser::open(fake).await.get(&crate::parts::explain_link(what)).await
}

#[tokio::test]
async fn a_block_is_explained_in_one_sentence_with_its_undo() {
    let fake = FakeCoordinator::start().await;
    fake.answer("Explain", |_: v1::ExplainRequest| Ok(decision(|_| ())));
    let page = explain(&fake, "203.0.113.7").await;
    let text = page.text();
    assert!(text.contains("203.0.113.7 is blocked on 1 of 2 hosts until"), "{text}");
    assert!(text.contains("22:13:20.000 decided → 22:13:20.027 in the last kernel"), "{text}");
    let unblock = format!("/ui/preview?act=unblock&amp;what={}", "07".repeat(16));
    assert!(page.body.contains(&unblock) && text.contains("Block longer …"), "{}", page.body);
    assert!(!page.body.contains("<script>alert"), "{}", page.body);
    assert!(!page.body.contains(['\u{202e}', '\u{1b}']), "{}", page.body);
}

#[tokio::test]
async fn a_shielded_host_is_not_offered_to_be_blocked() {
    let fake = FakeCoordinator::start().await;
    fake.answer("Explain", |_: v1::ExplainRequest| {
        Ok(decision(|explained| explained.decision.as_mut().unwrap().verb = v1::Verb::Shield.into()))
    });
    let page = explain(&fake, "203.0.113.7").await;
    assert!(page.body.contains("act=unblock") && !page.body.contains("act=block"), "{}", page.body);
}

#[tokio::test]
async fn a_prefix_is_not_blocked_because_one_of_its_addresses_is() {
    let fake = FakeCoordinator::start().await;
    fake.answer("Explain", |_: v1::ExplainRequest| Ok(decision(|_| ())));
    let page = explain(&fake, "203.0.113.0/24").await;
    let expected = "203.0.113.0/24 is not blocked as a whole. In force within it: 1 decision.";
    assert!(page.text().contains(expected), "{}", page.text());
    assert!(page.body.contains("/ui/preview?act=unblock&amp;what=203.0.113.0%2F24"), "{}", page.body);
}

#[tokio::test]
async fn a_viewer_gets_no_buttons_and_an_ended_decision_blocks_nobody() {
    let fake = FakeCoordinator::start().await;
    fake.answer("GetSession", |_: v1::GetSessionRequest| Ok(session("admin:viewer")));
    fake.answer("Explain", |_: v1::ExplainRequest| Ok(decision(|explained| explained.active = false)));
    let page = explain(&fake, &"07".repeat(16)).await;
    assert!(
        page.text().contains("203.0.113.7 is not blocked. An earlier decision has ended."),
        "{}",
        page.text()
    );
    assert!(!page.body.contains("/ui/preview"), "{}", page.body);
}

#[tokio::test]
async fn a_text_that_names_nothing_gets_examples() {
    let fake = FakeCoordinator::start().await;
    fake.answer("Explain", |_: v1::ExplainRequest| -> Result<v1::Explanation, _> {
        Err(Status::invalid_argument("`010.0.0.1`: octal numbers are ambiguous"))
    });
    let page = explain(&fake, "010.0.0.1").await;
    assert_eq!(page.status, 422);
    assert!(page.text().contains("octal numbers are ambiguous") && page.text().contains("tcp/10.0.0.24:80"));
}
