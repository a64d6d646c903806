use crate::testing::{AT, Browser, FakeCoordinator, HOSTILE};
use netguard_proto::v1;
use serde_json::{Value, json};

fn event(id: &str, event_type: &str, body: &Value) -> v1::Event {
    let json =
        json!({ "timestamp": "2023-11-14T22:13:20.000000+0000", "event_type": event_type, "netguard": body });
    v1::Event { id: id.into(), json: json.to_string(), ..v1::Event::default() }
}

/// Starts a cluster whose first search finds nothing. That for `rare` never ends.
async fn cluster() -> (FakeCoordinator, Browser) {
    let fake = FakeCoordinator::start().await;
    fake.answer("ListEvents", |request: v1::ListEventsRequest| {
        if request.page.is_empty() || request.search == "rare" {
            return Ok(v1::ListEventsResponse { events: vec![], next_page: "older".into(), searched_to: AT });
        }
        let events = vec![
            event("a", "newer", &json!({ "target": "203.0.113.7", "reason": HOSTILE })),
            event("", "lost", &json!({ "what": "events that are not replicated", "count": 17 })),
            event("b", "alarming", &json!({ "sensor": "web-1", "alarm": true })),
        ];
        Ok(v1::ListEventsResponse { events, next_page: String::new(), searched_to: AT })
    });
    let browser = Browser::open(&fake).await;
    (fake, browser)
}

#[tokio::test]
async fn events_are_in_words_with_their_links_and_a_gap_is_visible() {
    let (_fake, browser) = cluster().await;
    let page = browser.get("/ui/history").await;
    for expected in ["3 events, newest first", "Gap: ", "\"count\": 17", "where the history begins"] {
        assert!(page.text().contains(expected), "{expected}: {}", page.text());
    }
    assert!(
        page.body.contains("/ui/explain?what=203.0.113.7") && page.body.contains("/ui/hosts?name=web-1"),
        "{}",
        page.body
    );
    assert!(!page.body.contains("<script>alert"), "{}", page.body);
    assert_eq!(browser.get("/ui/history?sort=-severity").await.hidden_field("row"), "b");
    assert_eq!(browser.get("/ui/history?format=csv").await.body.lines().count(), 4);
    assert_eq!(browser.get("/ui/history?row=b&act=export").await.body.lines().count(), 2);
}

#[tokio::test]
async fn filters_reach_the_cluster_and_a_search_says_how_far_it_went() {
    let (fake, browser) = cluster().await;
    let page = browser
        .get("/ui/history?type=decision&severity=error&q=rare&from=2023-11-14&to=2023-11-14T22:13:20")
        .await;
    let requests = fake.requests::<v1::ListEventsRequest>("ListEvents");
    assert_eq!(
        (requests.len(), requests[0].until, requests[0].severity()),
        (super::MAX_SEARCHES, AT, v1::Severity::Error)
    );
    assert!(requests[0].types == ["decision"] && requests[0].since_seconds > 0, "{requests:?}");
    for expected in ["matches so far", "Searched back to 2023-11-14 22:13:20 UTC", "Next page"] {
        assert!(page.text().contains(expected), "{expected}: {}", page.text());
    }
}

#[tokio::test]
async fn the_events_of_one_action_are_one_row_unless_a_person_filters() {
    let fake = FakeCoordinator::start().await;
    fake.answer("ListEvents", |request: v1::ListEventsRequest| {
        let first: u32 = request.page.parse().unwrap_or(0);
        let end = (first + request.limit).min(700);
        let not_effective = |number: u32| {
            let responder = if number < 698 { "web-1" } else { "web-2" };
            event(&number.to_string(), "not_effective", &json!({ "responder": responder, "why": "panic" }))
        };
        let next_page = if end < 700 { end.to_string() } else { String::new() };
        Ok(v1::ListEventsResponse {
            events: (first..end).map(not_effective).collect(),
            next_page,
            searched_to: AT,
        })
    });
    let browser = Browser::open(&fake).await;
    let rows = |page: &str| page.matches("name=\"row\"").count();
    let page = browser.get("/ui/history").await;
    assert_eq!(rows(&page.body), 2, "{}", page.text());
    assert!(page.text().contains("700 events") && page.text().contains("and 697 more"), "{}", page.text());
    assert_eq!(rows(&browser.get("/ui/history?type=not_effective").await.body), 50);
}

#[tokio::test]
async fn each_import_is_one_row_with_its_decisions() {
    let fake = FakeCoordinator::start().await;
    fake.answer("ListEvents", |_: v1::ListEventsRequest| {
        let mut events = Vec::new();
        for list in ["newer.txt", "older.txt"] {
            events.extend((1..=3).map(|host| {
                let target = format!("203.0.113.{host}");
                let decision = json!({
                    "id": format!("{host:032}"), "target": target, "verb": "block", "origin": "import", "reason": list,
                });
                event(&format!("{list}-{host}"), "decision", &decision)
            }));
            let summary = json!({ "made": 3, "prolonged": 0, "unchanged": 0, "refused": 0, "reason": list });
            events.push(event(list, "import", &summary));
        }
        Ok(v1::ListEventsResponse { events, next_page: String::new(), searched_to: AT })
    });
    let page = Browser::open(&fake).await.get("/ui/history").await;
    assert_eq!(page.body.matches("name=\"row\"").count(), 2, "{}", page.text());
    assert!(page.text().contains("newer.txt") && page.text().contains("older.txt"), "{}", page.text());
}

#[tokio::test]
async fn a_change_of_a_detected_block_names_the_person() {
    let fake = FakeCoordinator::start().await;
    fake.answer("ListEvents", |_: v1::ListEventsRequest| {
        let changed = |id, actor: &str, extended: Option<bool>| {
            let body = json!({
                "actor": actor, "extended": extended, "verb": "block", "target": "203.0.113.7", "origin": "detector",
                "kinds": [], "score_milli": 0, "score_parts": [], "proof": "none", "sensors": [], "sample_flows": [],
                "reason": "34 ports", "simulated": false, "created_at": "2023-11-14T22:00:00.000000+0000",
                "decision_revision": 1, "decision_trace_id": "",
            });
            event(id, "decision", &body)
        };
        let events = vec![
            changed("a", "alice", Some(true)),
            changed("b", "bob", None),
            changed("c", "judge of coordinator 1", Some(true)),
        ];
        Ok(v1::ListEventsResponse { events, next_page: String::new(), searched_to: AT })
    });
    let page = Browser::open(&fake).await.get("/ui/history").await.text();
    for expected in
        ["2 events", "alice extended the block of 203.0.113.7", "bob changed the block of 203.0.113.7"]
    {
        assert!(page.contains(expected), "{expected}: {page}");
    }
}
