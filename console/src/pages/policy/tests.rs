//! The whole way from a setting of the policy to the new version.

use crate::{
    change::policy::settings_changed,
    testing::{Browser, FakeCoordinator, HOSTILE, visitor_credential},
};
use netguard_proto::v1::{self, preview_request::Change as Request};
use std::sync::{Arc, Mutex};

const POLICY: &str =
    "mode: simulate\nkinds:\n  port_scan: {threshold: 30, weight: 9}\n  acme/bot: {mode: observe}\n";

/// Starts a cluster whose second version is [`POLICY`]. It accepts a policy that was made from its current one.
async fn cluster() -> (FakeCoordinator, Browser) {
    let fake = FakeCoordinator::start().await;
    let versions = Arc::new(Mutex::new(vec!["mode: observe\n".to_owned(), POLICY.to_owned()]));
    let (stored, previewed) = (versions.clone(), versions.clone());
    fake.answer("GetPolicy", move |request: v1::GetPolicyRequest| {
        let all = stored.lock().unwrap();
        let version = if request.version == 0 { all.len() as u64 } else { request.version };
        let (yaml, reporting_kinds) =
            (all[usize::try_from(version).unwrap() - 1].clone(), vec!["web_scan".into()]);
        Ok(v1::PolicyDocument { yaml, version, applied_by: HOSTILE.into(), applied_at: 1, reporting_kinds })
    });
    fake.answer("Preview", move |request: v1::PreviewRequest| {
        let Some(Request::ApplyPolicy(request)) = request.change else { panic!("{request:?}") };
        let is_current = request.base_version == previewed.lock().unwrap().len() as u64;
        let refused = if is_current { "" } else { "the policy has changed" }.to_owned();
        Ok(v1::PreviewResponse { refused, ..v1::PreviewResponse::default() })
    });
    fake.answer("ApplyPolicy", move |request: v1::ApplyPolicyRequest| {
        versions.lock().unwrap().push(request.yaml);
        Ok(v1::WriteResponse::default())
    });
    fake.answer("TestPolicy", |_: v1::TestPolicyRequest| {
        let [effect, verb, target, reason] = ["gained", "block", "203.0.113.7", HOSTILE].map(str::to_owned);
        let trial = v1::PolicyTrial { effect, verb, target, reason, ..v1::PolicyTrial::default() };
        Ok(v1::TestPolicyResponse { trials: vec![trial], ..v1::TestPolicyResponse::default() })
    });
    fake.answer("ListAgents", |(): ()| Ok(()));
    let browser = Browser::open(&fake).await;
    (fake, browser)
}

async fn apply_as_colleague(fake: &FakeCoordinator, yaml: String) {
    let request = v1::ApplyPolicyRequest { yaml, ..v1::ApplyPolicyRequest::default() };
    fake.cluster().as_person(&visitor_credential()).apply_policy(request).await.unwrap();
}

fn changes_in(yaml: &str) -> Vec<String> {
    settings_changed(POLICY, yaml)
        .into_iter()
        .map(|it| format!("{}={}", it.setting, it.to.unwrap_or_default()))
        .collect()
}

#[tokio::test]
async fn each_dialog_changes_only_its_settings_and_is_tried_on_past_traffic() {
    let (fake, browser) = cluster().await;
    for (query, expected) in [
        ("set-durations&ttl_ladder_seconds=1h+1d", "ttl_ladder_seconds=- 3600\n- 86400"),
        ("set-mode&as=enforce", "mode=enforce"),
        ("set-kind&what=port_scan&threshold=45", "kinds.port_scan.threshold=45"),
        ("set-kind&what=acme/bot&as=", "kinds.acme/bot.mode="),
        ("set-strictness&as=strict", "strictness=strict"),
    ] {
        let page = browser.get(&format!("/ui/preview?act={query}")).await;
        assert_eq!(changes_in(&fake.previewed_policy().yaml), [expected], "{}", page.text());
        assert_eq!(
            page.text().contains("203.0.113.7new: block"),
            !query.starts_with("set-durations"),
            "{query}"
        );
        assert!(!page.body.contains("<script>alert"), "{}", page.body);
    }
    assert_eq!(fake.calls("ApplyPolicy"), 0);
}

#[tokio::test]
async fn wrong_values_are_marked_at_their_fields() {
    let (fake, browser) = cluster().await;
    for (query, field, why) in [
        ("set-durations&max_ttl_seconds=soon", "max_ttl_seconds", "no duration"),
        ("set-kind&what=port_scan&threshold=many", "threshold", "whole number"),
        ("set-kind&what=port_scan&threshold=0", "threshold", "this takes"),
    ] {
        let page = browser.get(&format!("/ui/preview?act={query}")).await;
        assert!(page.status == 422 && page.problem_at(field).contains(why), "{query}: {}", page.text());
    }
    assert_eq!(fake.calls("Preview"), 0);
}

#[tokio::test]
async fn the_editor_keeps_what_a_colleague_has_changed_meanwhile() {
    let (fake, browser) = cluster().await;
    let opened = browser.get("/ui/preview?act=edit-policy").await;
    let edited = browser.press(&opened, &[("yaml", &format!("{POLICY}strictness: strict\r\n"))]).await;
    apply_as_colleague(&fake, POLICY.replace("simulate", "enforce")).await;
    let warned = browser.press(&edited, &[]).await;
    assert!(
        warned.text().contains("nothing was done") && warned.text().contains("That change stays"),
        "{}",
        warned.text()
    );
    assert!(browser.press(&warned, &[]).await.text().contains("Done: Apply this policy"));
    let applied = fake.requests::<v1::ApplyPolicyRequest>("ApplyPolicy").pop().unwrap();
    assert_eq!(changes_in(&applied.yaml), ["mode=enforce", "strictness=strict"]);
}

#[tokio::test]
async fn versions_have_their_authors_and_an_earlier_one_can_be_restored() {
    let (fake, browser) = cluster().await;
    let page = browser.get("/ui/policy").await;
    assert!(
        page.text().contains("Version 2Jan 1 00:00, by <script>") && !page.body.contains("<script>alert"),
        "{}",
        page.text()
    );
    assert!(browser.get("/ui/policy?version=1").await.text().contains("Go back to version 1 …"));
    browser.get("/ui/preview?act=restore-policy&what=1").await;
    assert_eq!(fake.previewed_policy().yaml, "mode: observe\n");
}

#[tokio::test]
async fn detections_have_the_thresholds_that_hold_and_only_owners_get_buttons() {
    let (fake, browser) = cluster().await;
    let threshold = async || {
        let text = browser.get("/ui/policy").await.text();
        text.split_once("brute_force").unwrap().1.split(' ').next().unwrap().parse::<u64>().unwrap()
    };
    let normal = threshold().await;
    apply_as_colleague(&fake, format!("{POLICY}strictness: gentle")).await;
    assert_eq!(threshold().await, 2 * normal);
    fake.answer("GetReport", |_: v1::GetReportRequest| {
        let tally = Some(v1::Tally { decisions: 12, ..v1::Tally::default() });
        let rows =
            ["port_scan", HOSTILE].map(|key| v1::Ranked { key: key.into(), tally, ..Default::default() });
        Ok(v1::Report { kinds: Some(v1::Ranking { rows: rows.into(), total: 2 }), ..v1::Report::default() })
    });
    fake.sign_in_viewer();
    let page = browser.get("/ui/policy").await;
    assert!(["30 in 5 min", "only reports by default", "acme/bot"].iter().all(|it| page.text().contains(it)));
    assert!(page.body.contains("range=7d&amp;kind=port_scan\">12<"), "{}", page.body);
    assert!(!page.body.contains("/ui/preview") && !page.body.contains("<script>alert"), "{}", page.body);
}
