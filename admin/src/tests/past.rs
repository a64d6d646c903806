//! Commands that review the past, and lists that are cut.

use super::{fake::FakeCoordinator, run};
use netguard_proto::v1::{
    Decision, GetReportRequest, ListDecisionsRequest, ListDecisionsResponse, Location, Period, Ranked,
    Ranking, Report, Tally,
};
use serde_json::{Value, json};

const AT: u64 = 1_700_000_000_000_000;

#[tokio::test]
async fn a_week_is_reported_as_text_markdown_and_json() {
    let fake = FakeCoordinator::start().await;
    fake.server.answer("GetReport", |_: GetReportRequest| {
        let tally = Some(Tally { decisions: 3, attackers: 2, simulated: 3, ..Tally::default() });
        let ranking = |key: &str, total| {
            Some(Ranking { rows: vec![Ranked { key: key.into(), tally, ..Ranked::default() }], total })
        };
        let (kinds, sources) = (ranking("port_scan", 1), ranking("203.0.113.7", 2));
        Ok(Report { since: AT, until: AT + 1, total: tally, kinds, sources, ..Report::default() })
    });
    let (code, text, err) = run(&[&fake.address], &["report", "--since", "7d", "--country", "nl"]).await;
    assert_eq!((code, err.contains("--top")), (0, true), "{err}");
    for part in ["(only NL)", "Simulated: 3 of 3", "Sources (the first 1 of 2)"] {
        assert!(text.contains(part), "{part} missing in:\n{text}");
    }
    let request = fake.server.requests::<GetReportRequest>("GetReport").remove(0);
    assert_eq!((request.period.unwrap().seconds, request.step_seconds), (604_800, 86_400));
    let (_, markdown, _) = run(&[&fake.address], &["report", "--format", "markdown"]).await;
    assert!(
        markdown.starts_with("# NetGuard report") && markdown.contains("| 203.0.113.7 | 3 |"),
        "{markdown}"
    );
    let json: Value =
        serde_json::from_str(&run(&[&fake.address], &["-o", "json", "report"]).await.1).unwrap();
    assert_eq!(
        json!([
            json["decisions"],
            json["attackers"],
            json["by_kind"],
            json["top_sources"][0]["source"],
            json["cut"]
        ]),
        json!([3, 2, { "port_scan": 3 }, "203.0.113.7", { "top_sources": 2 }])
    );
    assert_eq!(run(&[&fake.address], &["report", "--since", "1d", "--until", "2d"]).await.0, 2);
}

#[tokio::test]
async fn past_decisions_are_listed_from_all_pages_of_one_period() {
    let fake = FakeCoordinator::start().await;
    let period = Some(Period { since: AT, until: AT + 9, seconds: 0 });
    fake.server.answer("ListDecisions", move |request: ListDecisionsRequest| {
        let is_first = request.page.is_empty();
        let decision = Decision {
            created_at: AT,
            expires_at: AT + 5,
            simulated: is_first,
            lifted_at: if is_first { 0 } else { AT + 1 },
            location: Some(Location { country: "NL".into(), ..Location::default() }),
            ..Decision::default()
        };
        let next_page = if is_first { "2" } else { "" }.to_owned();
        Ok(ListDecisionsResponse { decisions: vec![decision], next_page, period, ..Default::default() })
    });
    let (code, text, err) = run(&[&fake.address], &["blocklist", "--since", "2023-11-14"]).await;
    assert_eq!((code, text.lines().count()), (0, 3), "{text}{err}");
    for part in ["2023-11-14T22:13:20Z", "simulated,ended", "unblocked", "NL"] {
        assert!(text.contains(part), "{part} missing in:\n{text}");
    }
    assert_eq!(fake.server.requests::<ListDecisionsRequest>("ListDecisions").pop().unwrap().period, period);
}

#[tokio::test]
async fn every_list_that_is_cut_says_so_to_people_and_to_programs() {
    let fake = FakeCoordinator::start().await;
    for line in [
        ["events", "--limit", "3"],
        ["blocklist", "--limit", "3"],
        ["audit", "--last", "3"],
        ["flows", "--top", "3"],
    ] {
        let (_, _, err) = run(&[&fake.address], &line).await;
        assert!(err.contains("is cut"), "{line:?}: {err}");
        let (_, json, _) = run(&[&fake.address], &[&["-o", "json"], &line[..]].concat()).await;
        let first = serde_json::Deserializer::from_str(&json).into_iter::<Value>().next().unwrap().unwrap();
        assert_eq!(first["more"], true, "{line:?}");
    }
    for limit in ["0", "4"] {
        let (_, text, err) = run(&[&fake.address], &["events", "--limit", limit]).await;
        assert_eq!((text.lines().count(), err.as_str()), (4, ""));
    }
}
