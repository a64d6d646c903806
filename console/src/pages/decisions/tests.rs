use super::*;
use crate::testing::{AT, Browser, FakeCoordinator, HOSTILE};
use netguard_proto::v1::{self, target};

fn decision(address: u8) -> v1::Decision {
    let source = v1::Prefix { address: vec![198, 51, 100, address], length: 32 };
    v1::Decision {
        id: vec![address; 16],
        verb: Verb::Block.into(),
        target: Some(v1::Target { of: Some(target::Of::Source(source)), signature: None }),
        kinds: vec!["port_scan".into()],
        reason: format!("={HOSTILE}"),
        sensors: vec![HOSTILE.into()],
        location: Some(v1::Location { country: "NL".into(), asn: 64_500, as_name: HOSTILE.into() }),
        created_at: AT,
        expires_at: AT + 1,
        ..v1::Decision::default()
    }
}

/// Starts a cluster that has two pages of decisions, and an imported list.
async fn cluster() -> (FakeCoordinator, Browser) {
    let fake = FakeCoordinator::start().await;
    fake.answer_agents(|_| Ok(v1::ListAgentsResponse::default()));
    fake.answer("GetReport", |_: GetReportRequest| Ok(v1::Report::default()));
    fake.answer("ListDecisions", |request: ListDecisionsRequest| {
        if request.search == "x\"" {
            return Err(tonic::Status::invalid_argument("a search has at most 200 bytes"));
        }
        if request.search == "nothing" {
            return Ok(v1::ListDecisionsResponse::default());
        }
        let (addresses, next_page) = if request.page.is_empty() { (1..4, "n&2") } else { (4..6, "") };
        let list =
            v1::ImportedList { name: "drop.txt".into(), actor: HOSTILE.into(), at: AT, decisions: 399 };
        Ok(v1::ListDecisionsResponse {
            decisions: addresses.map(decision).collect(),
            next_page: next_page.into(),
            total: Some(4_321),
            period: request.period,
            lists: request.group_lists.then_some(list).into_iter().collect(),
            ..v1::ListDecisionsResponse::default()
        })
    });
    let browser = Browser::open(&fake).await;
    (fake, browser)
}

fn last_request(fake: &FakeCoordinator) -> ListDecisionsRequest {
    fake.requests("ListDecisions").pop().unwrap()
}

#[tokio::test]
async fn the_cluster_searches_and_counts_and_the_next_page_keeps_the_filter() {
    let (fake, browser) = cluster().await;
    let first = browser.get("/ui/decisions?q=ssh+198.51.100.0/24&verb=block&origin=feed").await;
    let request = last_request(&fake);
    assert_eq!(
        (request.search.as_str(), request.verb(), request.origin()),
        ("ssh 198.51.100.0/24", Verb::Block, Origin::Feed)
    );
    assert!(
        request.newest
            && request.by_source
            && request.with_total
            && !request.group_lists
            && request.period.is_none()
    );
    assert!(first.text().contains("3 of 4,321 attackers now, newest first"), "{}", first.text());
    let next = "/ui/decisions?q=ssh+198.51.100.0%2F24&verb=block&origin=feed&page=n%262";
    assert!(first.body.contains(&next.replace('&', "&amp;")), "{}", first.body);
    let last = browser.get(next).await;
    assert!(last.text().contains("2 of 4,321 attackers") && !last.text().contains("Next page"));
}

#[tokio::test]
async fn an_import_is_one_row_and_hostile_names_stay_text() {
    let page = cluster().await.1.get("/ui/decisions").await;
    for expected in ["and 399 from 1 imported list", "399 entries", "NL · AS64500", "Port scan: =<script>"] {
        assert!(page.text().contains(expected), "{expected}: {}", page.text());
    }
    assert!(page.body.contains("/ui/decisions?origin=import&amp;q=drop.txt"), "{}", page.body);
    assert!(!page.body.contains("<script>alert") && !page.body.contains("value=\"feed\""), "{}", page.body);
}

#[tokio::test]
async fn the_past_has_the_chart_of_the_same_selection_and_its_titles_sort() {
    let (fake, browser) = cluster().await;
    let page = browser.get("/ui/decisions?range=7d&country=nl&sort=-packets").await;
    let (listed, counted) =
        (last_request(&fake), fake.requests::<GetReportRequest>("GetReport").pop().unwrap());
    assert_eq!((listed.order(), listed.ascending), (DecisionOrder::Packets, false));
    assert_eq!(listed.only, Some(Selection { country: "NL".into(), ..Selection::default() }));
    assert_eq!((counted.period, counted.only), (listed.period, listed.only));
    for expected in ["Attackers over time", "4,321 attackers in the last 7 d, by packets stopped"] {
        assert!(page.text().contains(expected), "{expected}: {}", page.text());
    }
    assert!(page.body.contains("/ui/decisions?range=7d&amp;country=nl&amp;sort=packets\""), "{}", page.body);
    assert!(!browser.get("/ui/decisions?range=7d&q=ssh").await.text().contains("Attackers over time"));
}

#[tokio::test]
async fn the_file_has_all_pages_and_no_formula() {
    let (fake, browser) = cluster().await;
    let file = browser.get("/ui/decisions?kind=port_scan&page=n%262&format=csv").await;
    assert_eq!(file.header("content-type"), "text/csv; charset=utf-8");
    assert_eq!(
        (file.body.lines().count(), last_request(&fake).only.unwrap().kind.as_str()),
        (6, "port_scan")
    );
    for expected in [
        "\u{feff}start,source,",
        "\n\"2023-11-14T22:13:20.000000Z\",\"198.51.100.5\",\"NL\"",
        ",\"'=<script>alert(1)</script>\"\"'",
    ] {
        assert!(file.body.contains(expected), "{expected}: {}", file.body);
    }
}

#[tokio::test]
async fn selected_rows_lead_to_a_preview_or_a_file_and_viewers_only_export() {
    let (fake, browser) = cluster().await;
    let (one, two) = ("01".repeat(16), "02".repeat(16));
    let page = browser.get("/ui/decisions").await;
    assert_eq!(page.hidden_field("row"), format!("{one} 198.51.100.1"));
    assert!(
        page.body.contains("value=\"unblock\"") && page.body.contains("data-selects-all"),
        "{}",
        page.body
    );
    let rows = format!("/ui/decisions?host=web-1&row={one}+198.51.100.1&row={two}+198.51.100.2");
    let unblock = browser.get(&format!("{rows}&act=unblock")).await;
    assert_eq!(unblock.header("location"), "/ui/preview?act=unblock&what=198.51.100.1&what=198.51.100.2");
    let allow = browser.get(&format!("{rows}&act=allow")).await;
    assert_eq!(allow.header("location"), "/ui/preview?act=allow&what=198.51.100.1&what=198.51.100.2");
    assert_eq!(browser.get(&format!("{rows}&act=export")).await.body.lines().count(), 3);
    assert_eq!(browser.get("/ui/decisions?act=unblock").await.status, 422);
    fake.sign_in_viewer();
    let page = browser.get("/ui/decisions").await;
    assert!(
        page.body.contains("value=\"export\"") && !page.body.contains("value=\"unblock\""),
        "{}",
        page.body
    );
    assert!(!page.body.contains("/ui/preview"), "{}", page.body);
}

#[tokio::test]
async fn an_empty_list_and_a_refused_search_are_explained() {
    let (_fake, browser) = cluster().await;
    assert!(browser.get("/ui/decisions?q=nothing").await.text().contains("No attacker now matches."));
    let page = browser.get("/ui/decisions?q=x%22").await;
    assert!(page.status == 422 && page.text().contains("at most 200 bytes"), "{}", page.text());
    assert!(page.body.contains("value=\"x&quot;\""), "{}", page.body);
}
