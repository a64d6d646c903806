use crate::testing::{AT, Browser, FakeCoordinator, HOSTILE};
use netguard_proto::v1::{self, preview_request::Change};

fn listing() -> v1::Listing {
    v1::Listing {
        feed: "bad".into(),
        entry: HOSTILE.into(),
        actor: HOSTILE.into(),
        confidence: 70,
        ..v1::Listing::default()
    }
}

fn campaigns() -> Vec<v1::Campaign> {
    let traits = vec![v1::SharedTrait { kind: "users".into(), text: HOSTILE.into(), sources: 7 }];
    vec![v1::Campaign {
        id: "c1".into(),
        source_count: 7,
        traits,
        reported_as: vec![listing()],
        ..v1::Campaign::default()
    }]
}

async fn cluster() -> FakeCoordinator {
    let fake = FakeCoordinator::start().await;
    for call in ["Preview", "ListAgents", "ChangeFeed"] {
        fake.answer(call, |(): ()| Ok(()));
    }
    fake.answer("ListFeeds", |_: v1::ListFeedsRequest| {
        let samples = vec![v1::RefusedIndicator {
            line: 4,
            text: HOSTILE.into(),
            reason: "unreadable".into(),
            why: HOSTILE.into(),
        }];
        let entries = v1::FeedSummary {
            addresses: 1_200,
            refused: [("unreadable".into(), 1)].into(),
            samples,
            ..v1::FeedSummary::default()
        };
        let feed = v1::Feed {
            name: "bad".into(),
            state: "held".into(),
            problem: HOSTILE.into(),
            entries: Some(entries),
            needs_acceptance: true,
            ..v1::Feed::default()
        };
        Ok(v1::ListFeedsResponse { feeds: vec![feed], ..v1::ListFeedsResponse::default() })
    });
    fake.answer("ListIndicators", |_: v1::ListIndicatorsRequest| {
        Ok(v1::ListIndicatorsResponse { indicators: vec![listing()], total: 1_200 })
    });
    fake.answer("ListCampaigns", |_: v1::ListCampaignsRequest| {
        Ok(v1::ListCampaignsResponse { campaigns: campaigns(), total: 1, notes: Vec::new() })
    });
    fake.answer("GetReport", |_: v1::GetReportRequest| {
        let matches = vec![v1::IntelMatch {
            host: "10.0.0.1".into(),
            at: AT,
            reason: HOSTILE.into(),
            sensors: Vec::new(),
        }];
        Ok(v1::Report {
            matches,
            matches_total: 31,
            campaigns: campaigns(),
            techniques: vec!["T1110".into()],
            ..v1::Report::default()
        })
    });
    fake
}

#[tokio::test]
async fn the_texts_of_feeds_and_attackers_stay_text_on_every_page() {
    let fake = cluster().await;
    let browser = Browser::open(&fake).await;
    for (path, expected) in [
        ("/ui/intel", ["Matches 31", "Brute Force", "spamhaus-drop"]),
        ("/ui/intel?feed=bad", ["1200 addresses", "unreadable 1", "Next page"]),
        ("/ui/intel?campaign=c1", ["reported by bad as", "(confidence 70)", "users"]),
        ("/ui/search?what=bad.example", ["Known elsewhere", "reported by bad as", "70"]),
    ] {
        let page = browser.get(path).await;
        assert!(expected.iter().all(|it| page.text().contains(it)), "{path}: {}", page.text());
        assert!(page.body.contains("&lt;script&gt;") && !page.body.contains("<script>alert"), "{path}");
    }
}

#[tokio::test]
async fn a_feed_is_added_with_the_settings_that_its_preview_names() {
    let fake = cluster().await;
    let browser = Browser::open(&fake).await;
    let page = browser
        .get("/ui/preview?act=add-feed&what=own&url=https://lists.example/a&secret=key&every=2h&effect=block")
        .await;
    assert!(page.text().contains("secret key") && page.body.contains("<details open"), "{}", page.text());
    let settings = v1::FeedSettings {
        urls: vec!["https://lists.example/a".into()],
        secret: Some("key".into()),
        every_seconds: Some(7_200),
        action: Some("block".into()),
        ..v1::FeedSettings::default()
    };
    let request = v1::SetFeedRequest {
        name: "own".into(),
        add: true,
        settings: Some(settings),
        file: None,
        complete: false,
    };
    assert_eq!(
        fake.requests::<v1::PreviewRequest>("Preview").pop().unwrap().change,
        Some(Change::SetFeed(request))
    );
}

#[tokio::test]
async fn older_routes_do_what_their_names_say() {
    let fake = cluster().await;
    let program = Browser::open(&fake).await.into_program();
    for (path, expected) in
        [("status", "\"held\""), ("feeds", "\"held\""), ("indicators?type=ip", "\"total\":1200")]
    {
        assert!(program.get(&format!("/threat-intel/{path}")).await.body.contains(expected), "{path}");
    }
    for (path, body) in
        [("feeds/bad/enable", "{}"), ("feeds/bad/enable", "{\"enabled\":false}"), ("update", "{}")]
    {
        assert_eq!(
            program.send("POST", &format!("/threat-intel/{path}"), body.into()).await.status,
            200,
            "{path}"
        );
    }
    let changes: Vec<_> =
        fake.requests::<v1::ChangeFeedRequest>("ChangeFeed").iter().map(|it| it.change()).collect();
    assert_eq!(changes, [v1::FeedChange::Enable, v1::FeedChange::Disable, v1::FeedChange::Refresh]);
}
