//! The output against a server with the commands that it uses.

use super::*;
use crate::{engine::send, event::RelayEvent, format::samples, testing::write_secret};
use netguard_testkit::servers::{Listener, valkey};
use serde_json::json;
use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex},
};
use tokio::net::TcpListener;

/// Time limit for each step, far more than it needs on a busy machine.
const DEADLINE: Duration = Duration::from_secs(180);

/// The keys of a server, and an error for each command that sets a certain key.
#[derive(Debug, Default)]
struct Keys {
    values: BTreeMap<String, String>,
    refused: Option<(String, &'static str)>,
    password: Option<&'static str>,
}

struct FakeServer {
    keys: Arc<Mutex<Keys>>,
    config: ValkeyConfig,
    _listener: Listener,
}

async fn start(keys: Keys) -> FakeServer {
    let keys = Arc::new(Mutex::new(keys));
    let shared = keys.clone();
    let answer = move |command: &[String]| (shared.lock().unwrap().answer(command), Duration::ZERO);
    let listener = valkey::start(([127, 0, 0, 1], 0), answer).await.unwrap();
    let url = format!("valkey://{}", listener.address);
    FakeServer { keys, config: ValkeyConfig { url, ..ValkeyConfig::default() }, _listener: listener }
}

impl Keys {
    fn answer(&mut self, command: &[String]) -> String {
        let arguments: Vec<&str> = command.iter().map(String::as_str).collect();
        match arguments.as_slice() {
            ["AUTH", "default", password] if Some(*password) == self.password => {
                self.password = None;
                "+OK".to_owned()
            }
            // A real server repeats the arguments of unknown commands.
            ["AUTH", ..] => format!("-ERR unknown command, with args beginning with: {arguments:?}"),
            _ if self.password.is_some() => "-NOAUTH Authentication required.".to_owned(),
            ["PING"] => "+PONG".to_owned(),
            ["SET" | "DEL", key, ..]
                if self.refused.as_ref().is_some_and(|(refused, _)| key.ends_with(refused)) =>
            {
                self.refused.as_ref().unwrap().1.to_owned()
            }
            ["SET", key, _, "PXAT", until] => {
                self.values.insert((*key).to_owned(), (*until).to_owned());
                "+OK".to_owned()
            }
            ["DEL", key] => format!(":{}", self.values.remove(*key).iter().count()),
            other => format!("-ERR syntax error near {other:?}"),
        }
    }
}

fn change(event_type: &str, target: &str) -> Arc<RelayEvent> {
    let decision =
        json!({ "verb": "block", "target": target, "expires_at": "2026-01-01T12:10:00.000000+0000" });
    Arc::new(samples::event(event_type, &decision))
}

async fn send_all(config: &ValkeyConfig, events: &[Arc<RelayEvent>]) -> Vec<Outcome> {
    let mut sink = config.connect().unwrap();
    timeout(DEADLINE, send(sink.as_mut(), config.format().as_ref(), events)).await.unwrap()
}

#[tokio::test]
async fn the_keys_are_the_decisions_in_force() {
    let server = start(Keys::default()).await;
    let events = [
        change("decision", "192.0.2.7"),
        change("enforced", "192.0.2.7"),
        change("decision", "192.0.2.8"),
        change("unblock", "192.0.2.7"),
    ];
    assert_eq!(send_all(&server.config, &events).await, vec![Outcome::Delivered; 4]);
    let expected = BTreeMap::from([("netguard:blocked:192.0.2.8".to_owned(), "1767269400000".to_owned())]);
    assert_eq!(server.keys.lock().unwrap().values, expected);
}

#[tokio::test]
async fn events_after_a_failed_command_are_sent_again_after_it() {
    let refused = Some(("192.0.2.8".to_owned(), "-OOM command not allowed when used memory > 'maxmemory'."));
    let server = start(Keys { refused, ..Keys::default() }).await;
    let events =
        [change("decision", "192.0.2.7"), change("decision", "192.0.2.8"), change("unblock", "192.0.2.7")];
    let outcomes = send_all(&server.config, &events).await;
    assert!(
        matches!(outcomes.as_slice(), [Outcome::Delivered, Outcome::Retry { .. }, Outcome::Retry { .. }]),
        "{outcomes:?}"
    );
}

#[tokio::test]
async fn a_password_is_sent_first_and_never_shown() {
    let directory = tempfile::tempdir().unwrap();
    let server = start(Keys { password: Some("pa55word"), ..Keys::default() }).await;
    let events = [change("decision", "192.0.2.7")];
    let with = |password| ValkeyConfig {
        password_file: Some(write_secret(directory.path(), password, password)),
        ..server.config.clone()
    };
    assert!(
        matches!(&send_all(&server.config, &events).await[0], Outcome::Pause(why) if why.contains("NOAUTH"))
    );
    let outcomes = send_all(&with("wr0ng"), &events).await;
    assert!(
        matches!(&outcomes[0], Outcome::Pause(why) if why.contains("***") && !why.contains("wr0ng")),
        "{outcomes:?}"
    );
    assert_eq!(send_all(&with("pa55word"), &events).await, [Outcome::Delivered]);
}

#[tokio::test]
async fn an_answer_that_is_too_long_is_not_taken_for_several() {
    let server = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("valkey://{}", server.local_addr().unwrap());
    let answering = tokio::spawn(async move {
        let (mut stream, _) = server.accept().await.unwrap();
        let endless = format!("+PONG\r\n+{}", "x".repeat(1 << 20));
        // The client closes the connection before it has read everything. If the server closed it first, the client might
        // report that instead.
        let _ = stream.write_all(endless.as_bytes()).await;
        let _ = tokio::io::copy(&mut stream, &mut tokio::io::sink()).await;
    });
    let events = [change("decision", "192.0.2.7"), change("decision", "192.0.2.8")];
    let outcomes = send_all(&ValkeyConfig { url, ..ValkeyConfig::default() }, &events).await;
    let is_too_long =
        |outcome: &Outcome| matches!(outcome, Outcome::Retry { why, .. } if why.contains("too long"));
    assert!(outcomes.iter().all(is_too_long), "{outcomes:?}");
    answering.await.unwrap();
}

#[test]
fn each_answer_has_one_meaning() {
    for answer in ["+OK\r\n", ":0\r\n", ":1\r\n"] {
        assert_eq!(outcome(answer), Outcome::Delivered);
    }
    for answer in [
        "-LOADING Redis is loading the dataset in memory",
        "-READONLY You can't write against a read only replica.",
        "?",
    ] {
        assert!(matches!(outcome(answer), Outcome::Retry { .. }), "{answer}");
    }
    for answer in ["-NOPERM this user has no permissions", "-MOVED 3999 127.0.0.1:6381", "-ERR syntax error"]
    {
        assert!(matches!(outcome(answer), Outcome::Pause(_)), "{answer}");
    }
}

#[test]
fn the_path_of_the_address_is_a_database() {
    let with = |url: &str| ValkeyConfig { url: url.to_owned(), ..ValkeyConfig::default() };
    assert!(with("redis://localhost:6379/2").validate().is_ok());
    assert!(with("rediss://localhost").validate().is_ok());
    assert!(with("redis://localhost/main").validate().is_err());
    assert!(with("http://localhost").validate().is_err());
}
