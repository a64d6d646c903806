use crate::testing::{AT, Browser, FakeCoordinator, HOSTILE};
use netguard_proto::v1;

async fn cluster() -> (FakeCoordinator, Browser) {
    let fake = FakeCoordinator::start().await;
    for call in ["Preview", "ListAgents", "ListDecoys", "ListDecoySessions", "ListHoneytokens"] {
        fake.answer(call, |(): ()| Ok(()));
    }
    let browser = Browser::open(&fake).await;
    (fake, browser)
}

#[tokio::test]
async fn what_attackers_typed_is_text_and_never_a_link_or_a_formula() {
    let (fake, browser) = cluster().await;
    assert!(browser.get("/ui/decoys").await.text().contains("decoys: [ssh, telnet, mysql]"));
    fake.answer("ListDecoySessions", |(): ()| {
        let typed = || format!("=http://typed.example/{HOSTILE}");
        let session = Some(v1::DecoySession {
            started_at: AT,
            client: typed(),
            logins: vec![v1::DecoyLogin { user: typed(), password: typed(), accepted: true }],
            commands: vec![typed()],
            command_count: 1,
            urls: vec![typed()],
            files: vec![v1::DroppedFile { path: typed(), ..Default::default() }],
            ..Default::default()
        });
        let sessions = vec![v1::ListedSession { decoy: "dmz-1".into(), session }];
        let urls = vec![v1::TriedText { text: typed(), ..Default::default() }];
        Ok(v1::ListDecoySessionsResponse { sessions, urls, total: 1, ..Default::default() })
    });
    for (query, times) in [("", 4), ("?list=sessions", 3), ("?session=1", 6)] {
        let body = browser.get(&format!("/ui/decoys{query}")).await.body;
        assert_eq!(body.matches("typed.example/&lt;script&gt;").count(), times, "{query}: {body}");
        assert!(!body.contains("<script>alert") && !body.contains(['\u{202e}', '\u{1b}']), "{query}");
        let mut links = body.split("<a ").filter_map(|rest| rest.split_once("</a>"));
        assert!(links.all(|(link, _)| !link.contains("typed.example")), "{query}");
    }
    let file = browser.get("/ui/decoys?list=sessions&format=csv").await.body;
    assert_eq!(file.matches(",\"'=http").count(), 3, "{file}");
    assert!(!file.contains(",\"=") && !file.contains(['\u{202e}', '\u{1b}']), "{file}");
}

#[tokio::test]
async fn a_honeytoken_is_downloaded_from_the_answer_to_its_confirmation() {
    let (fake, browser) = cluster().await;
    fake.answer("CreateHoneytoken", |it: v1::CreateHoneytokenRequest| {
        assert_eq!([it.kind, it.format, it.place, it.endpoint], ["document", "pdf", "share", "http://a"]);
        Ok(v1::CreateHoneytokenResponse { content: vec![255; 3], ..Default::default() })
    });
    let page =
        browser.get("/ui/preview?act=create-honeytoken&what=share&as=document-pdf&host=http://a").await;
    assert_eq!(fake.calls("CreateHoneytoken"), 0);
    let done = browser.press(&page, &[]).await;
    assert!(done.body.contains("href=\"data:application/octet-stream;base64,////\""), "{}", done.body);
    assert_eq!(done.header("cache-control"), "no-store");
}
