//! The whole way from the text of a policy to the new version.

use crate::{
    session::seal::Sealed,
    testing::{Answer, Browser, FakeCoordinator, HOSTILE, session, visitor_credential},
};
use netguard_proto::v1;
use std::{
    sync::{Arc, Mutex},
    time::{Duration, SystemTime},
};
use tonic::Status;

/// Starts a cluster with policy 3. It accepts a policy that was made from its current one.
async fn cluster() -> FakeCoordinator {
    let fake = FakeCoordinator::start().await;
    let current = Arc::new(Mutex::new((3, "mode: simulate\n".to_owned())));
    let stored = current.clone();
    fake.answer("GetPolicy", move |request: v1::GetPolicyRequest| {
        let (version, yaml) = stored.lock().unwrap().clone();
        let (version, yaml) = match request.version {
            0 => (version, yaml),
            earlier => (earlier, "mode: simulate\nact_score: 50\n".to_owned()),
        };
        Ok(v1::PolicyDocument { yaml, version, applied_by: HOSTILE.into(), ..v1::PolicyDocument::default() })
    });
    fake.answer("ApplyPolicy", move |request: v1::ApplyPolicyRequest| {
        let mut current = current.lock().unwrap();
        if request.yaml.contains("bad") {
            return Err(Status::invalid_argument("line 1: unknown setting `bad`"));
        }
        if request.base_version != current.0 {
            return Err(Status::aborted("the policy has changed"));
        }
        if !request.dry_run {
            *current = (current.0 + 1, request.yaml);
        }
        Ok(v1::WriteResponse::default())
    });
    fake.answer("TestPolicy", |_: v1::TestPolicyRequest| {
        let trial = v1::PolicyTrial {
            effect: "gained".into(),
            verb: "block".into(),
            target: "203.0.113.7".into(),
            reason: HOSTILE.into(),
            ..v1::PolicyTrial::default()
        };
        Ok(v1::TestPolicyResponse { trials: vec![trial], ..v1::TestPolicyResponse::default() })
    });
    fake
}

#[tokio::test]
async fn a_policy_is_compared_confirmed_and_applied_once() {
    let fake = cluster().await;
    let browser = Browser::open(&fake).await;
    let preview = browser.post("/ui/policy", &[("yaml", "mode: enforce\r\n"), ("base", "3")]).await;
    let text = preview.text();
    assert!(
        text.contains("Nothing has been changed yet") && text.contains("new: block 203.0.113.7"),
        "{text}"
    );
    assert!(text.contains("modesimulateenforce"), "{text}");
    assert!(!preview.body.contains("<script>alert"), "{}", preview.body);
    let fields = ["made", "about", "seal"].map(|name| (name, preview.hidden_field(name)));
    let fields = fields.each_ref().map(|(name, value)| (*name, value.as_str()));
    for _ in 0..2 {
        let applied = browser.post("/ui/policy/apply", &fields).await;
        assert_eq!((applied.status.as_u16(), applied.header("location")), (303, "/ui/policy?applied=4"));
    }
    assert!(browser.get("/ui/policy?applied=4").await.text().contains("Policy 4 holds now."));
    let changed = fields.map(|(name, value)| (name, format!("{value}A")));
    let changed = changed.each_ref().map(|(name, value)| (*name, value.as_str()));
    assert_eq!(browser.post("/ui/policy/apply", &changed).await.status, 403);
}

#[tokio::test]
async fn a_wrong_policy_and_one_that_is_out_of_date_are_not_applied() {
    let fake = cluster().await;
    let browser = Browser::open(&fake).await;
    let wrong = browser.post("/ui/policy", &[("yaml", "bad: 1\n"), ("base", "3")]).await;
    assert!(wrong.status == 422 && wrong.text().contains("unknown setting bad"), "{}", wrong.text());
    assert!(wrong.body.contains("bad: 1\n</textarea>"), "{}", wrong.body);
    let field = browser.post("/ui/policy/settings", &[("base", "3"), ("trusted.proxies", "bad")]).await;
    assert!(field.status == 422 && field.text().contains("unknown setting"), "{}", field.text());
    assert!(!field.body.contains("<textarea"), "{}", field.body);
    let preview = browser.post("/ui/policy", &[("yaml", "act_score: 9\n"), ("base", "3")]).await;
    let fields = ["made", "about", "seal"].map(|name| (name, preview.hidden_field(name)));
    let fields = fields.each_ref().map(|(name, value)| (*name, value.as_str()));
    let other = v1::ApplyPolicyRequest { yaml: "mode: enforce\n".into(), base_version: 3, dry_run: false };
    fake.cluster().as_person(&visitor_credential()).apply_policy(other).await.unwrap();
    let again = browser.post("/ui/policy/apply", &fields).await;
    assert!(again.text().contains("Somebody else has changed the policy meanwhile"), "{}", again.text());
}

#[tokio::test]
async fn a_policy_that_was_confirmed_too_late_is_shown_again_with_its_text() {
    let fake = cluster().await;
    let browser = Browser::open(&fake).await;
    let (about, shown_at) = ("3\nact_score: 77\n", SystemTime::now() - Duration::from_secs(2 * 3_600));
    let sealed = Sealed::new(&visitor_credential(), "policy", about, shown_at).fields().into_string();
    let preview = Answer { body: sealed, ..browser.get("/ui/policy").await };
    let fields = ["made", "about", "seal"].map(|name| (name, preview.hidden_field(name)));
    let fields = fields.each_ref().map(|(name, value)| (*name, value.as_str()));
    let again = browser.post("/ui/policy/apply", &fields).await;
    assert!(again.text().contains("That page was an hour old"), "{}", again.text());
    assert!(again.body.contains("act_score: 77"), "{}", again.body);
}

#[tokio::test]
async fn an_earlier_version_can_be_applied_again() {
    let fake = cluster().await;
    let page = Browser::open(&fake).await.get("/ui/policy?version=2").await;
    assert!(
        page.text().contains("Apply version 2 again …") && page.text().contains("act_score50"),
        "{}",
        page.text()
    );
}

/// Lets the cluster have a policy with settings that the table does not show. Version 2 had another threshold.
fn answer_settings(fake: &FakeCoordinator) {
    fake.answer("GetPolicy", |request: v1::GetPolicyRequest| {
        let (version, threshold) = if request.version == 2 { (2, 20) } else { (3, 30) };
        let yaml = format!(
            "mode: simulate\nact_score: 70\nkinds:\n  port_scan: {{threshold: {threshold}, weight: 9}}\n  acme/bot: {{mode: observe}}\n"
        );
        Ok(v1::PolicyDocument { yaml, version, reporting_kinds: vec!["web_scan".into()], ..Default::default() })
    });
}

#[tokio::test]
async fn the_switch_and_the_table_change_only_what_a_person_has_changed() {
    let fake = cluster().await;
    answer_settings(&fake);
    let browser = Browser::open(&fake).await;
    let changed = async |fields: &[(&str, &str)]| {
        let preview = browser.post("/ui/policy/settings", fields).await;
        assert!(preview.text().contains("Nothing has been changed yet"), "{}", preview.text());
        let request = fake.requests::<v1::ApplyPolicyRequest>("ApplyPolicy").pop().unwrap();
        assert!(request.dry_run && request.base_version == 3);
        let before = "mode: simulate\nact_score: 70\nkinds: {port_scan: {threshold: 30, weight: 9}, acme/bot: {mode: observe}}";
        let changes = super::settings_changed(before, &request.yaml).into_iter();
        changes.map(|it| format!("{}={}", it.setting, it.to.unwrap_or_default())).collect::<Vec<_>>()
    };
    assert_eq!(changed(&[("base", "3"), ("mode", "enforce")]).await, ["mode=enforce"]);
    let table = [("base", "3"), ("threshold.port_scan", "45"), ("mode.port_scan", ""), ("mode.acme/bot", "")];
    assert_eq!(changed(&table).await, ["kinds.acme/bot.mode=", "kinds.port_scan.threshold=45"]);
    // A form of version 2 does not take back the threshold that somebody else has set since.
    let outdated = [("base", "2"), ("threshold.port_scan", "20"), ("mode.web_sqli", "enforce")];
    assert_eq!(changed(&outdated).await, ["kinds.web_sqli.mode=enforce"]);
    let wrong = browser.post("/ui/policy/settings", &[("base", "3"), ("threshold.port_scan", HOSTILE)]).await;
    assert!(wrong.status == 422 && !wrong.body.contains("<script>alert"), "{}", wrong.body);
}

#[tokio::test]
async fn kinds_have_their_thresholds_and_hits_and_only_owners_get_fields() {
    let fake = cluster().await;
    answer_settings(&fake);
    let browser = Browser::open(&fake).await;
    let page = browser.get("/ui/policy").await;
    assert_eq!(page.hidden_field("threshold.port_scan"), "30");
    assert!(page.text().contains("acme/bot") && page.text().contains("cannot be counted"), "{}", page.text());
    fake.answer("GetReport", |_: v1::GetReportRequest| {
        let tally = Some(v1::Tally { decisions: 12, ..v1::Tally::default() });
        let rows =
            ["port_scan", HOSTILE].map(|key| v1::Ranked { key: key.into(), tally, ..Default::default() });
        Ok(v1::Report { kinds: Some(v1::Ranking { rows: rows.into(), total: 2 }), ..v1::Report::default() })
    });
    fake.answer("GetSession", |_: v1::GetSessionRequest| Ok(session("admin:viewer")));
    let page = browser.get("/ui/policy").await;
    assert!(page.text().contains("30 in 5 min") && page.text().contains("only reports by default"));
    assert!(page.body.contains("range=7d&amp;kind=port_scan\">12<"), "{}", page.body);
    assert!(!page.body.contains("<select") && !page.body.contains("<script>alert"), "{}", page.body);
}
