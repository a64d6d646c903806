use crate::testing::{AT, Browser, FakeCoordinator, HOSTILE};
use netguard_proto::v1;

/// Starts a cluster whose entries 6 to 9 match, and which lists two at a time.
async fn cluster() -> (FakeCoordinator, Browser) {
    let fake = FakeCoordinator::start().await;
    fake.answer("ListAudit", |request: v1::ListAuditRequest| {
        let numbers: Vec<u64> = match request.before {
            Some(before) => (6..10).rev().filter(|number| before == 0 || *number < before).collect(),
            None => (6..10).filter(|number| *number > request.after).collect(),
        };
        let entries = numbers.iter().take(2).map(|&number| v1::AuditEntry {
            number,
            at: AT,
            actor: format!("+{HOSTILE}"),
            action: "block".into(),
            subject: format!("block 203.0.113.7 for 60 s: act-{number} {HOSTILE}"),
            ..v1::AuditEntry::default()
        });
        Ok(v1::ListAuditResponse { entries: entries.collect(), next: 0, matches: Some(numbers.len() as u64) })
    });
    let browser = Browser::open(&fake).await;
    (fake, browser)
}

fn last_filter(fake: &FakeCoordinator) -> v1::AuditFilter {
    fake.requests::<v1::ListAuditRequest>("ListAudit").pop().unwrap().only.unwrap()
}

#[tokio::test]
async fn the_newest_changes_by_people_come_first_and_lead_to_earlier_ones() {
    let (fake, browser) = cluster().await;
    let page = browser.get("/ui/audit").await;
    assert_eq!(last_filter(&fake), v1::AuditFilter { by_people: true, ..v1::AuditFilter::default() });
    assert!(
        page.text().contains("2 of 4 entries by users, newest first") && page.text().contains("act-9"),
        "{}",
        page.text()
    );
    assert!(
        page.body.contains("/ui/audit?page=8") && page.body.contains("/ui/explain?what=203.0.113.7"),
        "{}",
        page.body
    );
    assert!(!page.body.contains("<script>alert"), "{}", page.body);
    let last = browser.get("/ui/audit?before=8").await.text();
    assert!(last.contains("act-6") && !last.contains("Next page") && !last_filter(&fake).by_people, "{last}");
    assert!(browser.get("/ui/audit?sort=time").await.body.contains("/ui/audit?sort=time&amp;page=7"));
    assert!(browser.get("/ui/audit?page=6").await.text().contains("No entry by users matches."));
}

#[tokio::test]
async fn the_cluster_searches_for_the_file_too() {
    let (fake, browser) = cluster().await;
    let query = "by=all&actor=bob&action=block&q=ssh&from=2023-11-14T22:13:20&to=2023-11-14T22:13:21";
    let file = browser.get(&format!("/ui/audit?{query}&format=csv")).await.body;
    let [actor, action, search] = ["bob", "block", "ssh"].map(str::to_owned);
    assert_eq!(
        last_filter(&fake),
        v1::AuditFilter { by_people: false, actor, action, search, since: AT, until: AT + 1_000_000 }
    );
    assert!(file.lines().count() == 5 && file.contains(",\"'+<script>"), "{file}");
    assert_eq!(browser.get("/ui/audit?row=7&act=export").await.body.lines().count(), 2);
}
