//! Tests forward authentication with real nginx, Apache, Caddy, Traefik and HAProxy, configured by
//! `proxy-config`. Clients are allowed, blocked as soon as there is a decision, and throttled, and
//! cannot hide behind forged headers.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

mod comparison;
mod hooks;
mod proxy;
mod tls;
mod visitor;
mod without_lua;

use crate::{
    cluster::{Ca, Coordinator, block, delta, enrol, part, send},
    namespaces::{Namespaces, async_inside, has_tools_and},
};
use netguard_access::Proxy;
use netguard_core::{
    change::{Change, Entry},
    plan::Element,
};
use netguard_daemon::drain::Drain;
use netguard_proto::{
    convert::Delta,
    v1::{AccessSettings, Push, push},
};
use netguard_responder::{
    app,
    config::{BackendKind, ResponderConfig},
    forward_auth::ForwardAuthConfig,
};
use std::path::Path;
use visitor::wait_for;

const INNOCENT: &str = "10.77.1.10";
const GUILTY: &str = "10.77.1.11";
const SUSPECT: &str = "10.77.1.12";
/// A load balancer in front of the proxy.
const BALANCER: &str = "10.77.1.13";

fn throttle(source: &str) -> Entry {
    Entry { verb: Element::throttle(source.parse().unwrap()).verb, ..block(source) }
}

fn lift(previous: u64, source: &str) -> push::Of {
    let Entry { verb, target, .. } = block(source);
    let changes = vec![Change::Remove { verb, target }];
    push::Of::Delta(Delta { previous, revision: previous + 1, changes, ..Delta::default() }.into())
}

/// Returns the settings of a gate whose proxy is on this host, behind a load balancer.
fn gate_behind_balancer() -> ForwardAuthConfig {
    let mut config = ForwardAuthConfig::default();
    config.trusted_proxies.push(BALANCER.parse().unwrap());
    config
}

async fn start_responder(gate: ForwardAuthConfig, dir: &Path) -> (Coordinator, Drain) {
    let listen = gate.listen;
    let (ca, drain) = (Ca::new(), Drain::new());
    enrol(&ca, dir);
    let coordinator = Coordinator::start(&ca).await;
    let config = ResponderConfig {
        coordinators: vec![coordinator.address.to_string()],
        backend: BackendKind::Memory,
        data_dir: dir.to_owned(),
        run_dir: dir.join("run"),
        metrics: "127.0.0.1:0".parse().unwrap(),
        forward_auth: Some(gate),
        ..ResponderConfig::default()
    };
    let running = app::run(config, drain.clone()).await.unwrap();
    assert_eq!(running.forward_auth, Some(listen));
    (coordinator, drain)
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Setup {
    Usual,
    /// The responder listens on another address, which needs TLS.
    Elsewhere,
    /// nginx has the lines with `auth_request` that 0.5.0 printed.
    OldLines,
}

async fn run_scenario(proxy: Proxy, outside: String, dir: &Path, setup: Setup) {
    let elsewhere = setup == Setup::Elsewhere;
    let gate = if elsewhere { tls::gate_elsewhere(dir) } else { gate_behind_balancer() };
    let (mut coordinator, drain) = start_responder(gate, dir).await;
    let address = if elsewhere { tls::ELSEWHERE } else { "127.0.0.1:9446" };
    let server = match setup {
        Setup::OldLines => proxy::start_with_old_lines(dir),
        _ => proxy::start(proxy, dir, elsewhere.then_some(address)),
    };
    let log_dir = dir.to_owned();
    let sees = async |from: &'static str, headers: &str, status: &'static str| {
        let (outside, log_dir, headers) = (outside.clone(), log_dir.clone(), headers.to_owned());
        tokio::task::spawn_blocking(move || wait_for(&outside, from, &headers, status, &log_dir))
            .await
            .unwrap()
    };
    // Every client passes before the first snapshot.
    sees(GUILTY, "", "200").await;
    let (_, pushes) = coordinator.subscription().await;
    send(&pushes, part(1, &[block(GUILTY)], true)).await;
    let page = sees(GUILTY, "", "403").await;
    assert!(!page.text.contains("\r\nOK"), "{page:?}");
    assert!(sees(INNOCENT, "", "200").await.text.contains("\r\nOK"));
    // Forged headers neither help a client nor harm another one.
    for forged in [
        "X-Forwarded-For: 10.77.1.10\r\n",
        "X-Forwarded-For: 127.0.0.1\r\n",
        "X-Forwarded-For: 127.0.0.1, ::1\r\nX-Forwarded-For: nonsense\r\n",
        "X-Real-IP: 10.77.1.10\r\n",
        "X-NetGuard-Answer: pass\r\n",
    ] {
        sees(GUILTY, forged, "403").await;
    }
    sees(INNOCENT, "X-Forwarded-For: 10.77.1.11\r\n", "200").await;
    if !elsewhere {
        // The balancer adds its client to what the client sent.
        for (client, status) in [(INNOCENT, "200"), (GUILTY, "403")] {
            sees(BALANCER, &format!("X-Forwarded-For: 127.0.0.1, {client}\r\n"), status).await;
        }
    }
    // Unusual requests: a GET with a body, and cookies as large as the server accepts them.
    let cookies =
        format!("Cookie: a={}\r\n", "a".repeat(7_000)).repeat(if proxy == Proxy::Apache { 1 } else { 3 });
    for unusual in ["Content-Length: 3\r\n\r\nx", &cookies] {
        sees(INNOCENT, unusual, "200").await;
        sees(GUILTY, unusual, "403").await;
    }

    // Blocks and their removals apply as soon as they are pushed.
    send(&pushes, delta(1, &block(INNOCENT))).await;
    sees(INNOCENT, "", "403").await;
    send(&pushes, lift(2, INNOCENT)).await;
    sees(INNOCENT, "", "200").await;
    send(&pushes, lift(3, GUILTY)).await;
    sees(GUILTY, "", "200").await;

    // The rate is twenty requests a minute, and the answer says when to try again.
    send(&pushes, delta(4, &throttle(SUSPECT))).await;
    let page = sees(SUSPECT, "", "429").await;
    assert!(page.text.to_ascii_lowercase().contains("retry-after: "), "{page:?}");
    sees(INNOCENT, "", "200").await;

    // Each page needs a pass now, whatever headers a client forges and a balancer passes on.
    let access = AccessSettings {
        sites: [("www".to_owned(), r#"{"always": ["/"]}"#.to_owned())].into(),
        rules: [(
            "closed".to_owned(),
            r#"{"mode": "enforce", "sites": ["www"], "deny": ["192.0.2.9"]}"#.to_owned(),
        )]
        .into(),
        fronts: vec![BALANCER.to_owned()],
        keys: vec!["key".into()],
        ..AccessSettings::default()
    };
    pushes.send(Ok(Push { access: Some(access), ..Push::default() })).await.unwrap();
    let browser = "User-Agent: Mozilla/5.0\r\nAccept: text/html\r\nAccept-Language: ru\r\n";
    let page = sees(INNOCENT, browser, "429").await.text;
    assert!(["text/html", "no-store", "Подождите", "</html>"].iter().all(|it| page.contains(it)), "{page}");
    let pass =
        netguard_challenge::solve(page.split_once(": netguard_wait=").unwrap().1.split_once(';').unwrap().0)
            .unwrap();
    sees(GUILTY, &format!("{browser}Cookie: a=b; {pass}\r\n"), "200").await;
    sees(INNOCENT, "User-Agent: git/2.39\r\n", "200").await;
    for forged in ["X-Forwarded-Uri: /robots.txt", "X-Forwarded-Host: other", "X-Forwarded-Method: POST"] {
        let page =
            sees(BALANCER, &format!("{browser}{forged}\r\nX-Forwarded-For: 192.0.2.1\r\n"), "429").await;
        assert!(page.text.contains("</html>"), "{page:?}");
    }
    assert!(
        sees(BALANCER, "X-Forwarded-For: 192.0.2.9\r\n", "403").await.text.contains("access rule closed")
    );

    // Without the responder, all requests are served.
    send(&pushes, delta(5, &block(GUILTY))).await;
    sees(GUILTY, "", "403").await;
    drain.start();
    sees(GUILTY, "", "200").await;
    drop(server);
    coordinator.stop();
}

fn test(proxy: Proxy, setup: Setup) {
    if !has_tools_and(&[
        netguard_testkit::servers::proxies::program(proxy.name()).to_str().unwrap(),
        "setpriv",
    ]) {
        return;
    }
    let namespaces = Namespaces::new();
    namespaces.more_outside(10..=13);
    let dir = tempfile::tempdir().unwrap();
    let (outside, path) = (namespaces.outside.clone(), dir.path().to_owned());
    async_inside(&namespaces.host, move || async move { run_scenario(proxy, outside, &path, setup).await });
}

#[test]
fn the_lines_of_0_5_0_for_nginx_still_follow_the_gates_answers() {
    test(Proxy::NginxLua, Setup::OldLines);
}

#[test]
fn the_lua_hook_follows_the_gates_answers() {
    test(Proxy::NginxLua, Setup::Usual);
}

#[test]
fn apache_follows_the_gates_answers() {
    test(Proxy::Apache, Setup::Usual);
}

#[test]
fn caddy_follows_the_gates_answers() {
    test(Proxy::Caddy, Setup::Usual);
}

#[test]
fn traefik_follows_the_gates_answers() {
    test(Proxy::Traefik, Setup::Usual);
}

#[test]
fn haproxy_follows_the_gates_answers() {
    test(Proxy::Haproxy, Setup::Usual);
}

#[test]
fn nginx_uses_a_gate_with_tls() {
    test(Proxy::NginxLua, Setup::Elsewhere);
}

#[test]
fn caddy_uses_a_gate_with_tls() {
    test(Proxy::Caddy, Setup::Elsewhere);
}

#[test]
fn traefik_uses_a_gate_with_tls() {
    test(Proxy::Traefik, Setup::Elsewhere);
}
