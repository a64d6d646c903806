//! The whole way from a button to the result, and what must not get through.

mod several;

use crate::{
    change::{Act, Change},
    testing::{AT, Answer, Browser, FakeCoordinator, HOSTILE},
};
use netguard_proto::{
    REQUEST_ID_METADATA,
    v1::{self, preview_request::Change as Request, target},
};
use std::sync::{
    Arc,
    atomic::{AtomicBool, AtomicU32, Ordering},
};

fn decision(address: u8) -> v1::Decision {
    let source = v1::Prefix { address: vec![198, 51, 100, address], length: 32 };
    v1::Decision {
        id: vec![address; 16],
        verb: v1::Verb::Block.into(),
        target: Some(v1::Target { of: Some(target::Of::Source(source)), signature: None }),
        reason: HOSTILE.into(),
        expires_at: AT,
        ..v1::Decision::default()
    }
}

/// Starts a cluster with one responder. A block would replace `existing` decisions.
async fn cluster(existing: Arc<AtomicU32>) -> FakeCoordinator {
    let fake = FakeCoordinator::start().await;
    let is_blocked = Arc::new(AtomicBool::new(false));
    fake.answer_agents(|_| {
        let responder = v1::Agent { role: "responder".into(), connected: true, ..v1::Agent::default() };
        Ok(v1::ListAgentsResponse { agents: vec![responder], revision: 1, page: None })
    });
    let repeats = is_blocked.clone();
    fake.answer("Preview", move |request: v1::PreviewRequest| {
        let Some(Request::Block(block)) = request.change else { panic!("{request:?}") };
        if block.prefix != "198.51.100.0/24" {
            let refused = format!("`{}` is never blocked", block.prefix);
            return Ok(v1::PreviewResponse { refused, ..v1::PreviewResponse::default() });
        }
        let ended = existing.load(Ordering::Relaxed);
        let list = |addresses: std::ops::RangeInclusive<u32>| {
            let decisions = addresses.map(|address| decision(u8::try_from(address).unwrap()));
            let decisions: Vec<_> = decisions.collect();
            Some(v1::PreviewedDecisions { count: decisions.len() as u64, decisions })
        };
        Ok(v1::PreviewResponse {
            repeated: repeats.load(Ordering::Relaxed),
            made: list(9..=9),
            ended: list(1..=ended),
            ends_at: AT,
            hosts: 12,
            canaries: vec!["web-1".into()],
            affected: Some(affected()),
            fingerprint: vec![u8::try_from(ended).unwrap()],
            undo: Some(v1::PreviewRequest {
                change: Some(Request::Undo(v1::UndoRequest::default())),
                after: Vec::new(),
            }),
            ..v1::PreviewResponse::default()
        })
    });
    fake.answer("Block", move |request: v1::BlockRequest| {
        assert_eq!((request.prefix.as_str(), request.ttl_seconds), ("198.51.100.0/24", 14_400));
        assert_eq!(request.reason, "port scans");
        is_blocked.store(true, Ordering::Relaxed);
        let outcome = "198.51.100.0/24 is blocked".to_owned();
        Ok(v1::WriteResponse { outcome, log_index: 77, ..v1::WriteResponse::default() })
    });
    fake
}

fn affected() -> v1::AffectedPeers {
    let conversation = v1::Conversation {
        source: vec![198, 51, 100, 14],
        destination: vec![10, 0, 0, 1],
        ..v1::Conversation::default()
    };
    let row = v1::SensorConversation { sensor: HOSTILE.into(), conversation: Some(conversation) };
    v1::AffectedPeers {
        conversations: vec![row],
        addresses: 3,
        has_more: true,
        since: AT,
        ..v1::AffectedPeers::default()
    }
}

fn block() -> String {
    Change::new(Act::Block, "198.51.100.0/24").with("ttl", "4h").preview_link()
}

/// Sends the form of a preview.
async fn confirm(browser: &Browser, preview: &Answer) -> Answer {
    browser.press(preview, &[("reason", "port scans")]).await
}

#[tokio::test]
async fn a_block_is_previewed_confirmed_and_offers_its_undo() {
    let fake = cluster(Arc::new(AtomicU32::new(1))).await;
    let browser = Browser::open(&fake).await;
    let preview = browser.get(&block()).await;
    let text = preview.text();
    for expected in [
        "Block 198.51.100.0/24 for 4 hours Nothing has been changed yet.",
        "first on web-1, and on 12 hosts if that does no harm",
        "At least 3 addresses of it that nothing blocks yet talked with your hosts",
        "It ends: 1 decision",
        "198.51.100.14",
    ] {
        assert!(text.contains(expected), "{expected}: {text}");
    }
    assert!(!preview.body.contains("<script>alert"), "{}", preview.body);
    assert_eq!(fake.calls("Block"), 0);
    let done = confirm(&browser, &preview).await;
    assert!(done.text().contains("198.51.100.0/24 is blocked"), "{}", done.text());
    let undo = "/ui/preview?act=undo&amp;what=77".to_owned();
    assert!(done.body.contains(&undo), "{}", done.body);

    // The cluster recognises the request by its id, which the preview had, too.
    let id = fake.metadata("Block", REQUEST_ID_METADATA);
    let again = confirm(&browser, &preview).await;
    assert!(
        again.text().contains("198.51.100.0/24 is blocked") && again.body.contains(&undo),
        "{}",
        again.body
    );
    for call in ["Preview", "Block"] {
        assert_eq!((fake.metadata(call, REQUEST_ID_METADATA), id.is_empty()), (id.clone(), false), "{call}");
    }
}

#[tokio::test]
async fn another_outcome_is_shown_before_anything_is_done() {
    let existing = Arc::new(AtomicU32::new(0));
    let fake = cluster(existing.clone()).await;
    let browser = Browser::open(&fake).await;
    let preview = browser.get(&block()).await;
    existing.store(2, Ordering::Relaxed);
    let again = confirm(&browser, &preview).await;
    assert!(again.text().contains("Something has changed since you looked"), "{}", again.text());
    assert_eq!(fake.calls("Block"), 0);
    assert!(confirm(&browser, &again).await.text().contains("is blocked"));
}

#[tokio::test]
async fn forged_and_foreign_confirmations_change_nothing() {
    let fake = cluster(Arc::default()).await;
    let mut browser = Browser::open(&fake).await;
    let preview = browser.get(&block()).await;
    let forged = Answer {
        body: preview.body.replace("name=\"about\" value=\"", "name=\"about\" value=\"A"),
        ..preview
    };
    assert_eq!(confirm(&browser, &forged).await.status, 403);
    let preview = browser.get(&block()).await;
    for (name, value) in [("sec-fetch-site", "cross-site"), ("sec-fetch-site", "")] {
        browser.set(name, value);
        assert_eq!(confirm(&browser, &preview).await.status, 403);
    }
    browser.set("sec-fetch-site", "same-origin");
    browser.set("cookie", "__Host-netguard=somebody-else");
    assert_eq!(confirm(&browser, &preview).await.status, 403, "the form belongs to another session");
    assert_eq!(fake.calls("Block"), 0);
}

#[tokio::test]
async fn a_refusal_of_the_ledger_is_in_the_preview() {
    let fake = cluster(Arc::default()).await;
    let browser = Browser::open(&fake).await;
    for (wrong, why) in
        [("127.0.0.1", "is never blocked"), ("1.2.3.4/33", "0 to 32"), ("<script>", "no IP address")]
    {
        let page = browser.get(&Change::new(Act::Block, wrong).preview_link()).await;
        let again = confirm(&browser, &page).await;
        assert!(again.status == 422 && again.problem_at("what").contains(why), "{wrong}: {}", again.text());
        assert_eq!([again.hidden_field("what"), again.hidden_field("reason")], [wrong, "port scans"]);
    }
    assert_eq!(fake.calls("Block"), 0);
}

#[tokio::test]
async fn values_that_were_not_previewed_are_previewed_first() {
    let fake = cluster(Arc::default()).await;
    let browser = Browser::open(&fake).await;
    let first = browser.get("/ui/preview?act=block&what=198.51.100.0/24&ttl=1h").await;
    assert_eq!(first.body.matches("<form class=\"change\"").count(), 1);
    let second = browser.press(&first, &[("ttl", "4h"), ("as", "web")]).await;
    assert!(second.text().contains("Block 198.51.100.0/24 at websites for 4 hours"), "{}", second.text());
    assert_eq!(fake.calls("Block"), 0);
    confirm(&browser, &second).await;
    assert_eq!(fake.requests::<v1::BlockRequest>("Block").pop().unwrap().ports, "web");
}

#[tokio::test]
async fn a_change_without_an_answer_is_not_called_refused() {
    let fake = cluster(Arc::default()).await;
    fake.answer("Block", |_: v1::BlockRequest| Err::<v1::WriteResponse, _>(tonic::Status::internal("gone")));
    let browser = Browser::open(&fake).await;
    let page = confirm(&browser, &browser.get(&block()).await).await;
    assert!(page.text().contains("It is not known whether the change was made"), "{}", page.text());
}

#[tokio::test]
async fn a_period_that_ends_before_it_begins_keeps_the_menu() {
    let fake = cluster(Arc::default()).await;
    let page = Browser::open(&fake).await.get("/ui/audit?from=2026-02-01T00:00Z&to=2026-01-01T00:00Z").await;
    assert!(
        page.status == 422 && page.text().contains("begin before it ends") && page.body.contains("<nav"),
        "{}",
        page.body
    );
}
