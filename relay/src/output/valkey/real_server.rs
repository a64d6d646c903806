//! The output against Debian's Redis.

use super::*;
use crate::{
    app,
    config::{OutputConfig, RelayConfig, Target},
    engine::send,
    event::RelayEvent,
    format::samples::{self, INSTALLATIONS},
    testing::{cluster::Cluster, write_secret},
};
use netguard_daemon::drain::Drain;
use netguard_testkit::{
    requirements::has_programs,
    waiting::{eventually, wait_until},
};
use serde_json::json;
use std::{
    net::TcpListener,
    process::{Child, Command, Stdio},
    sync::Arc,
};

/// A server without persistence that runs until it is dropped. The user `old` may only set and delete keys.
struct Redis {
    port: String,
    process: Child,
}

impl Redis {
    fn start() -> Self {
        let port = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
        Self::start_on(port.to_string())
    }

    fn start_on(port: String) -> Self {
        let process = Command::new("redis-server")
            .args(["--bind", "127.0.0.1", "--port", port.as_str(), "--save", ""])
            .args("--user old on >pa55word ~netguard:* +set +del +ping +select".split(' '))
            .stdout(Stdio::null())
            .spawn()
            .unwrap();
        let redis = Self { port, process };
        wait_until("Redis answers", || redis.run(&["PING"]) == "PONG");
        redis
    }

    fn run(&self, command: &[&str]) -> String {
        let output =
            Command::new("redis-cli").args(["-p", self.port.as_str()]).args(command).output().unwrap();
        String::from_utf8(output.stdout).unwrap().trim().to_owned()
    }

    fn blocked(&self) -> usize {
        self.run(&["KEYS", "netguard:blocked:*"]).lines().count()
    }

    fn config(&self) -> ValkeyConfig {
        ValkeyConfig { url: format!("redis://127.0.0.1:{}", self.port), ..ValkeyConfig::default() }
    }
}

impl Drop for Redis {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

fn change(event_type: &str, target: &str, year: u16) -> RelayEvent {
    let expires_at = format!("{year}-01-01T12:10:00.000000+0000");
    samples::event(event_type, &json!({ "verb": "block", "target": target, "expires_at": expires_at }))
}

#[tokio::test]
async fn a_cache_that_comes_back_empty_is_filled_without_another_event() {
    if !has_programs(&["redis-server", "redis-cli"]) {
        return;
    }
    let (redis, cluster, directory) = (Redis::start(), Cluster::start().await, tempfile::tempdir().unwrap());
    cluster.enrol("relay-1", directory.path());
    for target in ["192.0.2.7", "192.0.2.8"] {
        cluster.add_decision(&change("decision", target, 2100));
    }
    let password_file = Some(write_secret(directory.path(), "password", "pa55word"));
    let target =
        Target::Valkey(ValkeyConfig { user: Some("old".to_owned()), password_file, ..redis.config() });
    let config = RelayConfig {
        coordinators: vec![cluster.address.to_string()],
        data_dir: directory.path().to_owned(),
        metrics: "127.0.0.1:0".parse().unwrap(),
        outputs: vec![OutputConfig { name: None, from: None, types: Vec::new(), target }],
        ..RelayConfig::default()
    };
    let drain = Drain::new();
    app::run(config, drain.clone()).await.unwrap();
    eventually("a new output has the older decisions", || redis.blocked() == 2).await;
    assert_eq!(redis.run(&["FLUSHALL"]), "OK");
    eventually("the keys are back after FLUSHALL", || redis.blocked() == 2).await;
    let port = redis.port.clone();
    drop(redis);
    let redis = Redis::start_on(port);
    eventually("the keys are back after a restart", || redis.blocked() == 2).await;
    drain.start();
}

#[tokio::test]
async fn a_key_stays_until_the_last_installation_ends_its_decision() {
    if !has_programs(&["redis-server", "redis-cli"]) {
        return;
    }
    let redis = Redis::start();
    let config = redis.config();
    let mut sink = config.connect().unwrap();
    let [first, second] = INSTALLATIONS;
    for (installation, event_type, year, owner) in [
        (first, "decision", 2101, Some(first)),
        (second, "unblock", 2100, Some(first)),
        (second, "decision", 2100, Some(first)),
        (first, "unblock", 2101, Some(second)),
        (second, "expire", 2100, None),
    ] {
        let event = Arc::new(change(event_type, "192.0.2.7", year).of_installation(&installation.into()));
        assert_eq!(send(sink.as_mut(), config.format().as_ref(), &[event]).await, [Outcome::Delivered]);
        let value = redis.run(&["GET", "netguard:blocked:192.0.2.7"]);
        assert_eq!(INSTALLATIONS.into_iter().find(|id| value.contains(*id)), owner, "{event_type}");
    }
    assert_eq!(redis.run(&["DBSIZE"]), "0");
}

#[tokio::test]
async fn a_key_stays_until_the_last_block_of_its_address_ends() {
    if !has_programs(&["redis-server", "redis-cli"]) {
        return;
    }
    let redis = Redis::start();
    let config = redis.config();
    let (mut sink, [installation, _]) = (config.connect().unwrap(), INSTALLATIONS);
    for (event_type, ports, year, shown) in [
        ("decision", Some("web"), 2102, Some("2102")),
        ("decision", None, 2100, Some("2102")),
        ("decision", Some("ssh"), 2101, Some("2102")),
        ("unblock", Some("web"), 2102, Some("2101")),
        ("unblock", None, 2100, Some("2101")),
        ("unblock", Some("ssh"), 2101, None),
    ] {
        let expires_at = format!("{year}-01-01T12:10:00.000000+0000");
        let block =
            json!({ "verb": "block", "target": "192.0.2.7", "ports": ports, "expires_at": expires_at });
        let event = Arc::new(samples::event(event_type, &block).of_installation(&installation.into()));
        assert_eq!(send(sink.as_mut(), config.format().as_ref(), &[event]).await, [Outcome::Delivered]);
        let value = redis.run(&["GET", "netguard:blocked:192.0.2.7"]);
        let end = value.split_once(r#""expires_at":""#).map(|(_, end)| &end[..4]);
        assert_eq!(end, shown, "{event_type} {ports:?}");
    }
    assert_eq!(redis.run(&["DBSIZE"]), "0");
}

#[tokio::test]
async fn a_check_needs_the_right_to_write_and_leaves_no_key() {
    if !has_programs(&["redis-server", "redis-cli"]) {
        return;
    }
    let (redis, directory) = (Redis::start(), tempfile::tempdir().unwrap());
    let password_file = Some(write_secret(directory.path(), "password", "pa55word"));
    let config = ValkeyConfig { user: Some("old".to_owned()), password_file, ..redis.config() };
    assert_eq!(config.sink().unwrap().check().await, Ok(()));
    assert_eq!(redis.run(&["KEYS", "*"]), "");
    let foreign = ValkeyConfig { prefix: "other".to_owned(), ..config };
    assert!(foreign.sink().unwrap().check().await.unwrap_err().contains("NOPERM"));
}
