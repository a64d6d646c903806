//! Each channel against a server that answers as the real one does.

use super::*;
use crate::{
    alert::{
        channel::Sent,
        notice::{Notice, NoticeAlert},
    },
    testing::{MailServer, Request},
};
use std::{fs, os::unix::fs::PermissionsExt as _, path::Path};

/// Text with which an attacker might try to format a message.
const HOSTILE: &str = "<!channel> **x** [a](https://evil.example) <script>\r\nBcc: x@evil.example\u{202e}";

fn hostile() -> Notice {
    let named_sources = vec![HOSTILE.to_owned()];
    let alert = Alert { sources: 100_000, named_sources, ..problem(7, "port_scan", HOSTILE) };
    let alerts = vec![NoticeAlert::new(&alert, false)];
    Notice::new(("prod", "port_scan", "test.1"), Severity::Warning, alerts, 1, now())
}

fn parse(yaml: &str) -> Target {
    let text = format!("coordinators: [\"a:1\"]\nalerts: [{yaml}]\n");
    let config: RelayConfig = netguard_daemon::config::parse(Path::new("relay.yaml"), &text).unwrap();
    config.alerts[0].target.clone()
}

/// Sends a message to a server with this answer. Returns the result and the request.
async fn send(settings: &str, answer: Response, notice: &Notice) -> (Sent, Request) {
    let server = Server::start(move |_| Some(answer.clone())).await;
    let channel = parse(&settings.replace("URL", &server.url("/x"))).channel().unwrap();
    let sent = channel.send(notice).await;
    (sent, server.received().remove(0))
}

fn write_key(directory: &Path) -> String {
    let path = directory.join("key");
    fs::write(&path, "r0uting-key").unwrap();
    fs::set_permissions(&path, fs::Permissions::from_mode(0o600)).unwrap();
    format!("{{ to: pagerduty, key_file: {}, url: \"URL\" }}", path.display())
}

/// Returns the answer with which the service in the settings confirms a message.
fn confirmation(settings: &str) -> Response {
    match parse(&settings.replace("URL", "http://127.0.0.1/x")) {
        Target::Slack(_) => Response(200, "", "ok".to_owned()),
        Target::Teams(_) => Response::status(202),
        Target::PagerDuty(_) => {
            Response(202, "", r#"{"status":"success","message":"Event processed"}"#.to_owned())
        }
        _ => Response::status(200),
    }
}

#[tokio::test]
async fn only_the_answer_of_the_service_confirms_a_message_or_a_check() {
    let directory = tempfile::tempdir().unwrap();
    let pagerduty = write_key(directory.path());
    let channels = ["slack", "teams", "alertmanager"].map(|to| format!("{{ to: {to}, url: \"URL\" }}"));
    for settings in channels.iter().chain([&pagerduty]) {
        let page = Response(200, "content-type: text/html\r\n", "<html>Sign in</html>".to_owned());
        for answer in [page.clone(), Response(200, "", r#"{"status":"up"}"#.to_owned())] {
            let (sent, _) = send(settings, answer, &hostile()).await;
            assert!(
                matches!(&sent, Sent::Failed { why, .. } if why.contains("not that of")),
                "{settings}: {sent:?}"
            );
        }
        for answer in [page, Response::status(401), Response::status(404), Response::status(302)] {
            let server = Server::start(move |_| Some(answer.clone())).await;
            let channel = parse(&settings.replace("URL", &server.url("/x"))).channel().unwrap();
            assert!(channel.reach().await.is_err(), "{settings}");
        }
    }
}

/// Returns all texts in a JSON value.
fn texts(value: &Value) -> Vec<&str> {
    match value {
        Value::String(text) => vec![text],
        Value::Array(items) => items.iter().flat_map(texts).collect(),
        Value::Object(fields) => fields.values().flat_map(texts).collect(),
        _ => Vec::new(),
    }
}

#[tokio::test]
async fn an_attackers_text_stays_text_in_every_channel() {
    let directory = tempfile::tempdir().unwrap();
    let pagerduty = write_key(directory.path());
    let notice = hostile();
    let mut bodies = Vec::new();
    for settings in [
        "{ to: slack, url: \"URL\" }",
        "{ to: teams, url: \"URL\" }",
        "{ to: alertmanager, url: \"URL\" }",
        "{ to: webhook, url: \"URL\" }",
        &pagerduty,
    ] {
        let (sent, request) = send(settings, confirmation(settings), &notice).await;
        assert_eq!(sent, Sent::Delivered, "{settings}");
        let body: Value = serde_json::from_slice(&request.body).unwrap();
        for text in texts(&body) {
            assert!(!text.contains("://evil") && !text.contains(['\u{202e}', '\r']), "{settings}: {text}");
        }
        bodies.push(body);
    }
    let (slack, teams) = (&bodies[0], &bodies[1]);
    assert!(!slack["text"].as_str().unwrap().contains('<'));
    let blocks = slack["blocks"].as_array().unwrap();
    assert!(blocks.iter().all(|block| block["text"]["type"] == "plain_text"), "{slack}");
    let teams = texts(teams).concat();
    assert!(teams.contains(r"\<!channel\> \*\*x\*\* \[a\]") && !teams.contains(" **x**"), "{teams}");
}

#[tokio::test]
async fn an_attackers_text_adds_no_header_to_a_mail() {
    let server = MailServer::start(|_| "250 ok").await;
    let settings = format!(
        "{{ to: email, server: \"smtp://{}\", starttls: false, from: \"n@example.org\", recipients: [\"a@example.org\"] }}",
        server.address
    );
    let mut notice = hostile();
    notice.title = notice.alerts[0].summary.clone();
    assert_eq!(parse(&settings).channel().unwrap().send(&notice).await, Sent::Delivered);
    let mail = server.mails().remove(0);
    assert_eq!(
        (mail.header("Bcc").as_str(), mail.recipients.as_slice()),
        ("", &["a@example.org".to_owned()][..])
    );
    assert!(mail.text.contains("text/plain") && !mail.text.contains("://evil"), "{}", mail.text);
}

#[tokio::test]
async fn answers_of_channels_are_obeyed() {
    let directory = tempfile::tempdir().unwrap();
    let pagerduty = write_key(directory.path());
    let slack = "{ to: slack, url: \"URL\" }";
    let notice = hostile();
    let busy = || Response(429, "retry-after: 7\r\n", String::new());
    for settings in [slack, &pagerduty] {
        let (sent, _) = send(settings, busy(), &notice).await;
        assert!(matches!(sent, Sent::Failed { after: Some(pause), .. } if pause.as_secs() == 7), "{sent:?}");
    }
    let refusal = Response(400, "", "bad r0uting-key".to_owned());
    let (sent, request) = send(&pagerduty, refusal, &notice).await;
    assert!(matches!(&sent, Sent::Refused { why } if why.contains("bad ***")), "{sent:?}");
    let event: Value = serde_json::from_slice(&request.body).unwrap();
    let expected = ("r0uting-key", "trigger", "netguard/prod/port_scan");
    let field = |name: &str| event[name].as_str().unwrap();
    assert_eq!((field("routing_key"), field("event_action"), field("dedup_key")), expected);
    let (sent, _) = send(slack, Response::status(502), &notice).await;
    assert!(matches!(sent, Sent::Unclear { .. }), "{sent:?}");
}

#[tokio::test]
async fn an_incident_ends_with_the_last_alert_of_its_kind() {
    let directory = tempfile::tempdir().unwrap();
    let pagerduty = write_key(directory.path());
    let mut notice = hostile();
    notice.alerts[0].is_over = true;
    for (open, action) in [(1, "trigger"), (0, "resolve")] {
        notice.open = open;
        let (_, request) = send(&pagerduty, Response::status(202), &notice).await;
        let event: Value = serde_json::from_slice(&request.body).unwrap();
        assert_eq!(event["event_action"], action);
    }
}

#[tokio::test]
async fn an_alertmanager_gets_labels_and_an_end_for_each_alert() {
    let (sent, request) = send("{ to: alertmanager, url: \"URL\" }", Response::status(200), &hostile()).await;
    assert_eq!((sent, request.line.as_str()), (Sent::Delivered, "POST /x/api/v2/alerts"));
    let alerts: Value = serde_json::from_slice(&request.body).unwrap();
    assert_eq!(alerts[0]["labels"]["alertname"], "port_scan");
    assert_eq!(alerts[0]["labels"]["host"], "web-1");
    assert!(alerts[0]["startsAt"].as_str().unwrap() < alerts[0]["endsAt"].as_str().unwrap());
}

#[test]
fn settings_that_cannot_work_are_refused_with_the_name_of_the_channel() {
    let problem = |alerts: &str| {
        let text = format!("coordinators: [\"a:1\"]\nalerts: {alerts}\n");
        let config: Result<RelayConfig, _> = netguard_daemon::config::parse(Path::new("relay.yaml"), &text);
        match config {
            Ok(config) => format!("{:#}", config.check().unwrap_err()),
            Err(error) => error.to_string(),
        }
    };
    let hook = "{ to: webhook, url: \"https://hooks.example/a\" }";
    assert!(problem(&format!("[{hook}, {hook}]")).contains("two channels have the name webhook"));
    assert!(problem("[{ to: slack }]").starts_with("the channel slack: a Slack channel needs `url`"));
    for kind in ["slack", "teams"] {
        let exposed =
            problem(&format!("[{{ to: {kind}, url: \"https://{kind}.example/services/S3CR3T\" }}]"));
        assert!(exposed.contains("`url_file`") && !exposed.contains("S3CR3T"), "{exposed}");
    }
    assert!(problem("[{ to: slack, urll: x }]").contains("urll"));
    assert!(problem("[{ to: pager }]").contains("pager"));
    let template = "[{ to: webhook, url: \"https://hooks.example/a\", template: \"{{ x \" }]";
    assert!(problem(template).contains("line 1"), "{}", problem(template));
}

#[tokio::test]
async fn the_alert_of_a_test_fires_in_an_alertmanager() {
    let notice = Notice::test("alertmanager", now());
    let (_, request) = send("{ to: alertmanager, url: \"URL\" }", Response::status(200), &notice).await;
    let alerts: Value = serde_json::from_slice(&request.body).unwrap();
    assert!(alerts[0]["startsAt"].as_str().unwrap() < alerts[0]["endsAt"].as_str().unwrap());
}
