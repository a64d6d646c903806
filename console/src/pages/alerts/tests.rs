use crate::testing::{AT, Browser, FakeCoordinator, HOSTILE};
use netguard_proto::v1;

fn alert(id: u64, kind: &str, state: &str) -> v1::Alert {
    let acknowledged = v1::Acknowledgement { by: HOSTILE.into(), at: AT, ..v1::Acknowledgement::default() };
    v1::Alert {
        id,
        kind: kind.into(),
        state: state.into(),
        severity: v1::Severity::Warning.into(),
        summary: format!("@{HOSTILE}"),
        host: format!("web-{id}"),
        sources: 4,
        named_sources: vec![format!("203.0.113.{id}")],
        last_at: AT + id,
        acknowledged: (state == "acknowledged").then_some(acknowledged),
        ..v1::Alert::default()
    }
}

async fn cluster() -> (FakeCoordinator, Browser) {
    let fake = FakeCoordinator::start().await;
    fake.answer("ListSilences", |_: v1::ListSilencesRequest| Ok(v1::ListSilencesResponse::default()));
    fake.answer("ListChannels", |_: v1::ListChannelsRequest| {
        let mail = v1::AlertRoute {
            channel: "mail".into(),
            kinds: vec![HOSTILE.into()],
            ..v1::AlertRoute::default()
        };
        let added = v1::AddedChannel { name: "slack".into(), ..v1::AddedChannel::default() };
        Ok(v1::ListChannelsResponse { channels: vec![mail], added: vec![added], ..Default::default() })
    });
    fake.answer("ListAlerts", |request: v1::ListAlertsRequest| {
        let mut alerts = vec![
            alert(1, "port_scan", "open"),
            alert(2, "log.unreadable", "acknowledged"),
            alert(3, "web_sqli", "over"),
        ];
        alerts.retain(|alert| {
            [0, alert.id].contains(&request.id) && (request.with_ended || alert.state != "over")
        });
        Ok(v1::ListAlertsResponse { count: if request.with_ended { 2_500 } else { 2 }, alerts })
    });
    let browser = Browser::open(&fake).await;
    (fake, browser)
}

#[tokio::test]
async fn alerts_have_short_titles_and_are_filtered_and_sorted() {
    let (_fake, browser) = cluster().await;
    let titles =
        ["Port scan on web-1, 4 sources", "A log cannot be read", "SQL injection on web-3, 4 sources"];
    for (query, expected) in [
        ("", &[0, 1][..]),
        ("sort=-time", &[1, 0][..]),
        ("all=true", &[0, 1, 2][..]),
        ("state=ended", &[2][..]),
        ("state=acknowledged", &[1][..]),
        ("kind=port_scan", &[0][..]),
        ("host=web-2", &[1][..]),
        ("q=SCAN+203.0.113.1", &[0][..]),
        ("severity=error", &[][..]),
    ] {
        let page = browser.get(&format!("/ui/alerts?{query}")).await;
        let text = page.text();
        let mut shown: Vec<usize> = (0..3).filter(|at| text.contains(titles[*at])).collect();
        shown.sort_by_key(|at| text.find(titles[*at]));
        assert_eq!(shown, expected, "{query}: {text}");
        assert_eq!(text.contains("No alert matches"), expected.is_empty(), "{query}");
        assert!(!page.body.contains("<script>alert"), "{}", page.body);
    }
}

#[tokio::test]
async fn a_list_and_a_file_that_are_cut_say_so() {
    let (_fake, browser) = cluster().await;
    assert!(
        browser.get("/ui/alerts?state=all").await.text().contains("This list is cut: there are 2500 alerts")
    );
    let file = browser.get("/ui/alerts?state=ended&format=csv").await.body;
    let [_, row, note] = file.lines().collect::<Vec<_>>()[..] else { panic!("{file}") };
    assert!(row.contains(",\"'@<script>") && note.starts_with("\"This file is cut after 1 row."), "{file}");
}

#[tokio::test]
async fn an_alert_has_its_attackers_and_its_buttons() {
    let (_fake, browser) = cluster().await;
    let page = browser.get("/ui/alerts?id=1").await;
    assert!(page.body.contains("/ui/explain?what=203.0.113.1"), "{}", page.body);
    assert!(page.body.contains("/ui/preview?act=resolve&amp;what=1"), "{}", page.body);
    assert_eq!(browser.get("/ui/alerts?id=7").await.status, 404);
    let several = browser.get("/ui/alerts?row=1&row=2&act=resolve").await;
    assert_eq!(several.header("location"), "/ui/preview?act=resolve&what=1&what=2");
}

#[tokio::test]
async fn a_new_silence_offers_only_real_durations() {
    let (_fake, browser) = cluster().await;
    let page = browser.get("/ui/preview?act=silence").await.body;
    assert!(page.contains("For how long") && !page.contains(">0 ms<"), "{page}");
}

#[tokio::test]
async fn operators_test_a_channel_and_viewers_get_no_button() {
    let (fake, mut browser) = cluster().await;
    fake.answer("TestChannel", |request: v1::TestChannelRequest| match request.name.as_str() {
        "mail" => Ok(v1::WriteResponse { outcome: "it was accepted".into(), ..v1::WriteResponse::default() }),
        _ => Err(tonic::Status::failed_precondition(HOSTILE)),
    });
    assert_eq!(browser.get("/ui/alerts").await.hidden_field("channel"), "mail");
    assert!(browser.post("/ui/alerts/test", &[("channel", "mail")]).await.text().contains("it was accepted"));
    let failed = browser.post("/ui/alerts/test", &[("channel", "chat")]).await;
    assert!(failed.status == 422 && failed.text().contains("The test failed: <script>"), "{}", failed.text());
    browser.set("sec-fetch-site", "cross-site");
    assert_eq!(browser.post("/ui/alerts/test", &[("channel", "mail")]).await.status, 403);
    fake.sign_in_viewer();
    let page = browser.get("/ui/alerts").await.body;
    for button in ["/ui/preview", "/ui/alerts/test", "value=\"resolve\""] {
        assert!(!page.contains(button), "{button}: {page}");
    }
}

#[tokio::test]
async fn a_channel_whose_test_fails_is_corrected_in_its_form_and_replaces_no_other() {
    let (fake, browser) = cluster().await;
    fake.answer("SetChannel", |_: v1::SetChannelRequest| Ok(v1::WriteResponse::default()));
    fake.answer("TestChannel", |_: v1::TestChannelRequest| {
        Err::<v1::WriteResponse, _>(tonic::Status::failed_precondition("the password is wrong"))
    });
    for call in ["Preview", "ListAgents"] {
        fake.answer(call, |(): ()| Ok(()));
    }
    let taken = browser.get("/ui/preview?act=add-channel&to=slack&address=https://a.example").await;
    assert!(taken.text().contains("there is a channel slack already"), "{}", taken.text());

    let form = [
        ("address", "smtps://a.example"),
        ("recipients", "a@b.example, c@d.example"),
        ("user", HOSTILE),
        ("secret", "s3cr3t"),
    ];
    let previewed = browser.press(&browser.get("/ui/preview?act=add-channel").await, &form).await;
    let failed = browser.press(&previewed, &form).await;
    assert!(
        failed.text().contains("stored, but its test failed: the password is wrong"),
        "{}",
        failed.text()
    );
    assert_eq!(failed.hidden_field("replaces"), "email");
    assert!(
        failed.body.contains("c@d.example")
            && !failed.body.contains("s3cr3t")
            && !failed.body.contains("<script>alert")
    );
    let stored = fake.requests::<v1::SetChannelRequest>("SetChannel");
    assert_eq!(
        Vec::from_iter(stored.iter().map(|it| (it.name.as_str(), it.recipients.len()))),
        [("email", 2)]
    );
}
