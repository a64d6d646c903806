//! One dialog for several subjects.

use crate::testing::{Browser, FakeCoordinator};
use netguard_proto::v1::{self, preview_request::Change as Request};
use std::sync::{
    Arc,
    atomic::{AtomicU8, Ordering},
};

const THREE: &str =
    "/ui/preview?act=allow&ttl=1d&what=192.0.2.1&what=%3Cscript%3Ealert&what=192.0.2.2&what=192.0.2.1";

/// Starts a cluster that refuses what is no address. `state` is the fingerprint of all outcomes.
async fn cluster(state: Arc<AtomicU8>) -> (FakeCoordinator, Browser) {
    let fake = FakeCoordinator::start().await;
    fake.answer_agents(|_| Ok(v1::ListAgentsResponse::default()));
    fake.answer("Preview", move |request: v1::PreviewRequest| {
        let Some(Request::AddAllowlist(v1::AllowlistEntry { prefix, .. })) = request.change else {
            return Ok(v1::PreviewResponse::default());
        };
        let undo = Some(Request::Undo(v1::UndoRequest::default()));
        Ok(v1::PreviewResponse {
            refused: if prefix.starts_with("192.") {
                String::new()
            } else {
                format!("{prefix} is no address")
            },
            fingerprint: vec![state.load(Ordering::Relaxed)],
            undo: Some(v1::PreviewRequest { change: undo, after: Vec::new() }),
            ..v1::PreviewResponse::default()
        })
    });
    fake.answer("AddAllowlist", |entry: v1::AllowlistEntry| {
        Ok(v1::WriteResponse {
            outcome: format!("{} is allowed: {}", entry.prefix, entry.reason),
            log_index: entry.prefix.rsplit('.').next().unwrap().parse().unwrap(),
            ..v1::WriteResponse::default()
        })
    });
    let browser = Browser::open(&fake).await;
    (fake, browser)
}

#[tokio::test]
async fn several_changes_have_one_preview_one_confirmation_and_one_undo() {
    let (fake, browser) = cluster(Arc::default()).await;
    let preview = browser.get(THREE).await;
    for expected in [
        "Never block 3 addresses for 1 day",
        "2 of 3 would be done, 1 refused",
        "<script>alert is no address",
    ] {
        assert!(preview.text().contains(expected), "{expected}: {}", preview.text());
    }
    assert!(!preview.body.contains("<script>alert") && fake.calls("AddAllowlist") == 0, "{}", preview.body);
    let done = browser.press(&preview, &[("reason", "office")]).await;
    for expected in ["Done: 2 of 3 changes", "192.0.2.2 is allowed: office", "is no address"] {
        assert!(done.text().contains(expected), "{expected}: {}", done.text());
    }
    assert!(done.body.contains("/ui/preview?act=undo&amp;what=2&amp;what=1"), "{}", done.body);
}

#[tokio::test]
async fn nothing_is_done_if_an_outcome_has_changed() {
    let state = Arc::new(AtomicU8::new(0));
    let (fake, browser) = cluster(state.clone()).await;
    let preview = browser.get(THREE).await;
    state.store(1, Ordering::Relaxed);
    let again = browser.press(&preview, &[]).await;
    assert!(again.text().contains("Something has changed since you looked"), "{}", again.text());
    assert_eq!(fake.calls("AddAllowlist"), 0);
}

#[tokio::test]
async fn a_late_refusal_is_reported_and_the_others_are_done() {
    let (fake, browser) = cluster(Arc::default()).await;
    fake.answer("AddAllowlist", |entry: v1::AllowlistEntry| match entry.prefix.as_str() {
        "192.0.2.1" => Err(tonic::Status::failed_precondition("the list is full")),
        _ => Ok(v1::WriteResponse::default()),
    });
    let done = browser.press(&browser.get(THREE).await, &[]).await.text();
    assert!(done.contains("Done: 1 of 3 changes") && done.contains("the list is full"), "{done}");
}

#[tokio::test]
async fn a_hundred_are_the_limit_and_a_verdict_is_chosen_first() {
    let (fake, browser) = cluster(Arc::default()).await;
    let many = |number: u8| {
        (0..number).fold("/ui/preview?act=allow".to_owned(), |address, last| {
            format!("{address}&what=192.0.2.{last}")
        })
    };
    assert_eq!(browser.get(&many(101)).await.status, 422);
    assert_eq!(browser.get("/ui/preview?act=remove-person&what=alice&what=bob").await.status, 422);
    let resolve = browser.get("/ui/preview?act=resolve&what=1&what=2").await;
    assert!(
        resolve.text().contains("a false alarm") && resolve.body.contains("name=\"what\" value=\"2\""),
        "{}",
        resolve.body
    );
    assert_eq!(fake.calls("Preview"), 0);
    let done = browser.press(&browser.get(&many(100)).await, &[]).await.text();
    assert!(done.contains("Done: 100 of 100 changes") && done.contains("Undo …"), "{done}");
}
