//! The whole way from a button to the result, and what must not get through.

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

const FIELDS: [&str; 3] = ["made", "about", "seal"];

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
        let undo = v1::UnblockRequest { what: "09".repeat(16), ..v1::UnblockRequest::default() };
        Ok(v1::PreviewResponse {
            repeated: repeats.load(Ordering::Relaxed),
            made: list(9..=9),
            ended: list(1..=ended),
            ends_at: AT,
            hosts: 12,
            canaries: vec!["web-1".into()],
            affected: Some(affected()),
            fingerprint: vec![u8::try_from(ended).unwrap()],
            undo: Some(v1::PreviewRequest { change: Some(Request::Unblock(undo)), after: Vec::new() }),
            ..v1::PreviewResponse::default()
        })
    });
    fake.answer("Block", move |request: v1::BlockRequest| {
        assert_eq!((request.prefix.as_str(), request.ttl_seconds), ("198.51.100.0/24", 14_400));
        assert_eq!(request.reason, "port scans");
        is_blocked.store(true, Ordering::Relaxed);
        let outcome = "198.51.100.0/24 is blocked".to_owned();
        Ok(v1::WriteResponse { outcome, decisions: vec![decision(9)], ..v1::WriteResponse::default() })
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
    Change { ttl: "4h".into(), ..Change::new(Act::Block, "198.51.100.0/24") }.preview_link()
}

/// Sends the form of a preview.
async fn confirm(browser: &Browser, preview: &Answer) -> Answer {
    let fields = FIELDS.map(|name| (name, preview.hidden_field(name)));
    let mut form: Vec<(&str, &str)> = fields.iter().map(|(name, value)| (*name, value.as_str())).collect();
    form.push(("reason", "port scans"));
    browser.post("/ui/preview", &form).await
}

#[tokio::test]
async fn a_block_is_previewed_confirmed_and_offers_its_undo() {
    let fake = cluster(Arc::new(AtomicU32::new(1))).await;
    let browser = Browser::open(&fake).await;
    let preview = browser.get(&block()).await;
    let text = preview.text();
    for expected in [
        "Block 198.51.100.0/24 for 4 hours. Nothing has been changed yet.",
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
    let undo = format!("/ui/preview?act=unblock&amp;what={}", "09".repeat(16));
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
    for wrong in ["127.0.0.1", "010.0.0.1", "1.2.3.4/33", "<script>"] {
        let page = browser.get(&Change::new(Act::Block, wrong).preview_link()).await;
        let refusal = format!("NetGuard would refuse this: {wrong} is never blocked");
        assert!(page.status == 422 && page.text().contains(&refusal), "{wrong}: {}", page.text());
        assert!(!page.body.contains("name=\"seal\""), "{wrong}: there is nothing to confirm");
    }
}
