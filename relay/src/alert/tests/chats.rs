//! The examples of `docs/reference/alerts.md` against servers that enforce the rules of each service.

use super::*;
use crate::{
    alert::notice::NoticeAlert,
    testing::{Request, settings, write_secret},
};
use serde_json::json;
use std::{net::TcpListener, path::Path};
use tokio::{net::TcpStream, process::Command};

const PAGE: &str = include_str!("../../../../docs/reference/alerts.md");
const TOKEN: &str = "tk_0123456789abcdefghijklmnopqrs";
const LINK: &str = "https://console.example/ui/alerts";
const HOSTILE: &str = "\", \"tts\": true, \"x\": \"\\ ``` @everyone <!channel> <@1> &#64;all </pre> & **b** [a](https://evil.example)\r\nX: 😀";

/// Returns the channel of the page with this name, with another server and with its secrets in `directory`.
fn documented(name: &str, server: &str, directory: &Path) -> ChannelConfig {
    write_secret(directory, &format!("{name}.url"), server);
    write_secret(directory, &format!("{name}.token"), TOKEN);
    let block = PAGE.split("```yaml\n").find(|block| block.contains("name: discord")).unwrap();
    let text = block.split("\n```\n").next().unwrap();
    let text = text.replace("/etc/netguard/secrets", directory.to_str().unwrap());
    let text = text.replace(&format!("https://{name}.example"), server);
    let config: RelayConfig = netguard_daemon::config::parse(Path::new("relay.yaml"), &text).unwrap();
    config.alerts.into_iter().find(|channel| channel.name() == name).unwrap()
}

/// Returns a test, an alert with an attacker's text, and messages that are too long before or after escaping.
fn notices() -> Vec<Notice> {
    let with = |summary: &str, count| {
        let alerts = vec![NoticeAlert::new(&problem(7, "port_scan", summary), false); count];
        Notice::new(("prod", "port_scan", "1"), Severity::Warning, alerts, count, now())
    };
    let mut notices = vec![Notice::test("chat", now()), with(HOSTILE, 1)];
    notices.extend(["@", "\"", "&", "😀"].map(|character| with(&character.repeat(500), 50)));
    notices.into_iter().map(|notice| notice.in_console("https://console.example")).collect()
}

/// Returns the text that people see, if the service accepts the request.
fn shown(service: &str, request: &Request) -> Option<String> {
    let body: Value = serde_json::from_slice(&request.body).ok()?;
    let (fields, max_length): (&[&str], usize) = match service {
        "discord" => (&["content", "allowed_mentions"], 2_000),
        "ntfy" => (&["message", "topic", "title", "priority", "click"], 4_096),
        "telegram" => (&["text", "chat_id", "parse_mode"], 4_096),
        "gotify" => (&["message", "title", "priority"], usize::MAX),
        _ => (&["text", "blocks", "unfurl_links", "unfurl_media"], 16_383),
    };
    let mut text = body[fields[0]].as_str()?.to_owned();
    let is_valid = match service {
        "discord" => body["allowed_mentions"] == json!({ "parse": [] }) && text.matches("```").count() == 2,
        "ntfy" => {
            request.header("authorization") == format!("Bearer {TOKEN}")
                && (1..=5).contains(&body["priority"].as_u64()?)
        }
        "telegram" => {
            let untagged = text.replacen("<pre>", "", 1).replacen("</pre>", "", 1);
            text =
                ["&amp;", "&gt;", "&quot;"].iter().fold(untagged, |text, entity| text.replace(entity, "?"));
            body["parse_mode"] == "HTML" && !text.contains(['<', '>', '&'])
        }
        "gotify" => {
            request.line == "POST /message"
                && request.header("x-gotify-key") == TOKEN
                && body["priority"].is_u64()
        }
        _ => text.matches("```").count() == 2,
    };
    let length = if service == "mattermost" { text.chars().count() } else { text.len() };
    let has_fields =
        body.as_object()?.len() == fields.len() && fields.iter().all(|name| !body[name].is_null());
    let is_json = request.header("content-type") == "application/json";
    (is_valid && has_fields && is_json && (1..=max_length).contains(&length)).then_some(text)
}

#[tokio::test]
async fn the_documented_chats_get_every_message_and_an_attackers_text_stays_text() {
    let directory = tempfile::tempdir().unwrap();
    for (service, status, reply) in [
        ("discord", 204, ""),
        ("ntfy", 200, r#"{"event":"message"}"#),
        ("telegram", 200, r#"{"ok":true}"#),
        ("gotify", 200, r#"{"id":1}"#),
        ("mattermost", 200, "ok"),
    ] {
        let server = Server::start(move |request| {
            Some(
                shown(service, request)
                    .map_or(Response::status(400), |_| Response(status, "", reply.to_owned())),
            )
        })
        .await;
        let channel = documented(service, &server.url(""), directory.path()).target.channel().unwrap();
        channel.check().unwrap();
        for notice in notices() {
            assert_eq!(channel.send(&notice).await, Sent::Delivered, "{service}: {}", notice.text);
        }
        let request = server.received().remove(1);
        let (text, body) = (shown(service, &request).unwrap(), String::from_utf8(request.body).unwrap());
        assert!(text.contains("everyone") && text.contains("alerts acknowledge 7"), "{text}");
        assert!(body.contains("port_scan on web-1") && body.contains(&format!("{LINK}?id=7")), "{body}");
        for markup in ["@", "<", "&#", "**b", "](", "://evil", "\r"] {
            assert!(!text.contains(markup), "{service}: {markup} in {text}");
        }
    }
}

#[tokio::test]
#[ignore = "needs ntfy: `make relay-test`"]
async fn the_real_ntfy_shows_the_documented_messages() {
    let directory = tempfile::tempdir().unwrap();
    let address = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().to_string();
    let mut ntfy = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../target/tools/relay/ntfy/bin/ntfy"));
    let _ntfy = ntfy.args(["serve", "--listen-http", &address]).kill_on_drop(true).spawn().unwrap();
    let listening = async {
        while TcpStream::connect(&address).await.is_err() {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    timeout(DEADLINE, listening).await.unwrap();
    let channel =
        documented("ntfy", &format!("http://{address}"), directory.path()).target.channel().unwrap();
    assert_eq!(channel.reach().await, Ok(()));
    for notice in notices() {
        assert_eq!(channel.send(&notice).await, Sent::Delivered);
    }
    let topic = format!("http://{address}/netguard/json?poll=1");
    let stored = Command::new("curl").args(["--noproxy", "*", &topic]).output().await.unwrap().stdout;
    let stored: Vec<Value> =
        String::from_utf8(stored).unwrap().lines().map(|line| line.parse().unwrap()).collect();
    assert_eq!(stored.len(), notices().len());
    assert_eq!(stored[1]["title"], "prod: warning: port_scan on web-1");
    assert!(stored[1]["message"].as_str().unwrap().contains("＠everyone"));
}

#[tokio::test]
async fn a_test_message_uses_the_templates_and_fails_if_the_answer_reports_a_failure() {
    let server = Server::start(|_| Some(Response(200, "", r#"{"ok":false}"#.to_owned()))).await;
    let channel = json!({
        "to": "webhook", "url": server.url("/"), "template": "{{ alerts[0].summary }}", "body": "{{ text }} {{ link }}",
        "headers": { "Content-Type": "text/plain", "Title": "{{ title }}", "Priority": 4 },
    });
    let installation = Installation::default();
    installation.set_console_url("https://console.example/");
    let tested = test(vec![settings(channel).unwrap()], "webhook".into(), installation, "web-1".into()).await;
    assert!(tested.unwrap_err().contains(r#""ok":false"#));
    let request = server.received().remove(0);
    assert_eq!(
        (request.header("title"), request.header("priority")),
        ("NetGuard: test message on web-1", "4")
    );
    assert_eq!(request.body, format!("a made-up alert for a test {LINK}").as_bytes());
}

#[test]
fn bodies_and_headers_that_cannot_work_are_refused() {
    for (key, value, expected) in [
        ("body", json!(r#"{"text": {{ title }}}"#), "put texts in quotes"),
        ("body", json!(r#"{"text": "{{ titel }}"}"#), "line 1"),
        ("headers", json!({ "Authorization": "Bearer s3cret" }), "`header_files`"),
        ("headers", json!({ "Content-Length": "1" }), "itself"),
        ("headers", json!({ "X-A": "1", "x-a": "2" }), "twice"),
        ("headers", json!({ "X-A": "1\nX-B: 2" }), "single line"),
    ] {
        let channel = settings(json!({ "to": "webhook", "url": "http://127.0.0.1/", key: value })).unwrap();
        let problem = format!("{:#}", validate(&[channel], None).unwrap_err());
        assert!(problem.contains(expected) && !problem.contains("s3cret"), "{problem}");
    }
}
