//! Explanations as a browser receives them.

use crate::testing::{AT, Answer, Browser, FakeCoordinator, HOSTILE, conversation, session};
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
        changed_at: Some(AT),
        ..v1::ExplainedDecision::default()
    };
    change(&mut explained);
    v1::Explanation { decisions: vec![explained], notes: vec![HOSTILE.into()], ..Default::default() }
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
    assert!(
        text.contains("203.0.113.7 is blocked") && text.contains("Blocked on 1 of 2 hosts until"),
        "{text}"
    );
    assert!(text.contains("Its past cannot be shown") && text.contains("flow_summaries: off"), "{text}");
    assert!(text.contains("22:13:20.000 decided → 22:13:20.027 in the last kernel"), "{text}");
    let unblock = format!("/ui/preview?act=unblock&amp;what={}", "07".repeat(16));
    assert!(page.body.contains(&unblock) && text.contains("Block longer …"), "{}", page.body);
    assert!(!page.body.contains("<script>alert"), "{}", page.body);
    assert!(!page.body.contains(['\u{202e}', '\u{1b}']), "{}", page.body);
}

#[tokio::test]
async fn a_decision_links_to_its_trace_if_that_is_a_web_page() {
    for (url, is_linked) in [("https://jaeger.example/trace/4bf9", true), ("javascript:4bf9", false)] {
        let fake = FakeCoordinator::start().await;
        fake.answer("Explain", move |_: v1::ExplainRequest| Ok(decision(|it| it.trace_url = url.into())));
        let page = explain(&fake, "203.0.113.7").await;
        assert_eq!(page.body.contains(&format!("href=\"{url}\"")), is_linked, "{}", page.body);
    }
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
    let expected = "It is not blocked as a whole. Within it: 1 decision.";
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
        page.text().contains("203.0.113.7 is not blocked")
            && page.text().contains("An earlier one has ended."),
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

#[tokio::test]
async fn a_simulated_decision_stops_nothing_and_says_why() {
    let fake = FakeCoordinator::start().await;
    fake.answer("Explain", |_: v1::ExplainRequest| {
        Ok(decision(|explained| {
            explained.because = "the mode is `simulate`".into();
            explained.hosts.clear();
            explained.decision.as_mut().unwrap().simulated = true;
        }))
    });
    let page = explain(&fake, "203.0.113.7").await;
    let text = page.text();
    assert!(
        text.contains("Nothing is stopped") && text.contains("Why simulatedthe mode is simulate"),
        "{text}"
    );
    assert!(["Why in force", "Unblock", "Block longer"].iter().all(|words| !text.contains(words)), "{text}");
}

#[tokio::test]
async fn an_id_that_only_the_history_knows_leads_to_its_address_and_timeline() {
    let fake = FakeCoordinator::start().await;
    fake.answer("Explain", |_: v1::ExplainRequest| Ok(v1::Explanation::default()));
    fake.answer("GetReport", |_: v1::GetReportRequest| Ok(v1::Report::default()));
    fake.answer("ListDecisions", |_: v1::ListDecisionsRequest| {
        let decisions = decision(|_| ()).decisions.into_iter().filter_map(|it| it.decision).collect();
        Ok(v1::ListDecisionsResponse { decisions, ..Default::default() })
    });
    let page = explain(&fake, &"07".repeat(16)).await;
    for part in ["203.0.113.7 is not blocked", "Evidence: ", "Timeline", "Decisions in the last 7 d"] {
        assert!(page.text().contains(part), "{part}: {}", page.text());
    }
    let requests = fake.requests::<v1::GetReportRequest>("GetReport");
    assert_eq!(requests[0].only.as_ref().unwrap().source, "203.0.113.7");
    assert_eq!(explain(&fake, &"08".repeat(16)).await.status, 422);
}

#[tokio::test]
async fn an_address_of_ours_names_its_host_and_has_traffic_in_both_directions() {
    let fake = FakeCoordinator::start().await;
    fake.answer("Explain", |_: v1::ExplainRequest| Ok(v1::Explanation::default()));
    fake.answer_agents(|_| {
        let agent = v1::Agent { id: "web-2".into(), address: "10.0.0.2:4711".into(), ..Default::default() };
        Ok(v1::ListAgentsResponse { agents: vec![agent], revision: 1, page: None })
    });
    fake.answer("ListFlows", |request: v1::ListFlowsRequest| {
        assert_eq!(request.either.unwrap().address, [10, 0, 0, 2]);
        let conversations = vec![conversation(2, 53), conversation(77, 2)];
        Ok(v1::ListFlowsResponse { conversations, since: AT, ..Default::default() })
    });
    let page = Browser::open(&fake).await.get("/ui/explain?what=10.0.0.2").await;
    let text = page.text();
    let (to, from) = text.split_once("Connections from 10.0.0.2").unwrap();
    assert!(to.contains("10.0.0.77") && from.contains("10.0.0.53") && from.contains("1.5 kB"), "{text}");
    assert!(text.contains("This is your host web-2"), "{text}");
    assert!(!page.body.contains("<script>alert") && !page.body.contains('\u{202e}'), "{}", page.body);
}

#[tokio::test]
async fn the_advice_fits_a_block_that_no_host_has_and_an_address_that_is_never_blocked() {
    let fake = FakeCoordinator::start().await;
    fake.answer("Explain", |_: v1::ExplainRequest| Ok(decision(|it| drop(it.hosts.remove(0)))));
    let text = explain(&fake, "203.0.113.7").await.text();
    assert!(text.contains("No host enforces it") && !text.contains("nothing is needed"), "{text}");

    fake.answer("Explain", |_: v1::ExplainRequest| {
        Ok(v1::Explanation { never_blocked: true, ..Default::default() })
    });
    let page = explain(&fake, "203.0.113.7").await;
    assert!(
        page.text().contains("It is on the allowlist") && !page.body.contains("act=block"),
        "{}",
        page.text()
    );
}

#[tokio::test]
async fn an_address_that_an_access_rule_refuses_is_not_called_free() {
    let fake = FakeCoordinator::start().await;
    fake.answer("Explain", |_: v1::ExplainRequest| {
        Ok(v1::Explanation { refused_by: vec!["ssh".into()], ..Default::default() })
    });
    let text = explain(&fake, "203.0.113.7").await.text();
    assert!(text.contains("203.0.113.7 is refused by an access rule"), "{text}");
    assert!(text.contains("The access rule ssh refuses it") && !text.contains("Nothing is needed"), "{text}");
}
