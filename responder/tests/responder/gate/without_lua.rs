//! A stock nginx, whose workers are not root, with the lines that look for the files of blocks.

use super::{BALANCER, GUILTY, INNOCENT, gate_behind_balancer, lift, start_responder, visitor::send_from};
use crate::{
    cluster::{block, delta, part, send},
    namespaces::{Namespaces, async_inside, has_tools_and},
};
use netguard_access::{Proxy, nginx::block_files::USUAL_DIRECTORY};
use netguard_core::{
    change::{Change, Entry},
    net::NeverBlockEntry,
};
use netguard_proto::{convert::Delta, v1::push};
use netguard_responder::forward_auth::ForwardAuthConfig;
use netguard_testkit::{servers::proxies, waiting};
use std::{fs, os::unix::fs::PermissionsExt as _, path::Path};

/// It admits an office, or a password.
const SITE: &str =
    "location / { satisfy any; allow 192.0.2.1; deny all; auth_basic x; auth_basic_user_file /dev/null; }";
const BLOCKED: [&str; 6] =
    [GUILTY, "198.51.96.0/21", "44.0.0.0/8", "2a00:db8:0:7::/64", "2a00:0:0:5::/64", "2a01:db0::/29"];

async fn run(outside: &str, dir: &Path) {
    let blocks = dir.join("run/blocked");
    let snippets = Proxy::NginxFiles.snippets("", &[BALANCER.to_owned()]);
    let lines =
        Vec::from_iter(snippets.iter().map(|it| it.lines.replace(USUAL_DIRECTORY, blocks.to_str().unwrap())));
    let (http, server) = proxies::nginx_lines(&lines, dir).unwrap();
    let text = proxies::whole_nginx(dir, &format!("{http} server {{ {server} listen 8080; {SITE} }}"));
    let text = text.replace(proxies::LUA_MODULES, "").replace("user root;", "");
    let arguments = proxies::write("nginx", &text, dir).unwrap();
    let _nginx = super::proxy::spawn_as_nobody(dir, arguments);

    let gets = async |visitor: &str, status: &str| {
        let request = format!("GET / HTTP/1.0\r\nX-Forwarded-For: {visitor}\r\n\r\n");
        let has_status =
            || send_from(outside, BALANCER, request.clone()).is_some_and(|page| page.status == status);
        waiting::eventually(&format!("{visitor} gets {status}"), has_status).await;
    };
    gets(GUILTY, "401").await;
    let gate = ForwardAuthConfig { nginx_config: dir.join(proxies::FILE), ..gate_behind_balancer() };
    let (mut coordinator, drain) = start_responder(gate, dir).await;
    let (_, pushes) = coordinator.subscription().await;
    send(&pushes, part(1, &BLOCKED.map(block), true)).await;
    for blocked in
        [GUILTY, "198.51.103.9", "::ffff:44.1.2.3", "2A00:DB8:0:7:0::1", "2a00::5:a:b:c:d", "2a01:db7::"]
    {
        gets(blocked, "403").await;
    }
    for innocent in [INNOCENT, "198.51.104.9", "144.0.0.1", "2a00:db8::7:0:0:1", "2a00::5", "2a01:db8::1"] {
        gets(innocent, "401").await;
    }
    let forged = format!("GET / HTTP/1.0\r\nX-Forwarded-For: {INNOCENT}\r\n\r\n");
    assert_eq!(send_from(outside, GUILTY, forged).unwrap().status, "403");

    // Nothing here reloads nginx.
    send(&pushes, lift(1, GUILTY)).await;
    gets(GUILTY, "401").await;
    let expires_at =
        netguard_core::time::Timestamp::from(netguard_daemon::clock::now()).saturating_add_micros(3_000_000);
    send(&pushes, delta(2, &Entry { expires_at, ..block(GUILTY) })).await;
    gets(GUILTY, "403").await;
    let allowed = NeverBlockEntry { prefix: "2a00:db8:0:7::1".parse().unwrap(), why: "allowlist".to_owned() };
    let changes = vec![Change::NeverBlockPut(allowed)];
    send(&pushes, push::Of::Delta(Delta { previous: 3, revision: 4, changes, ..Delta::default() }.into()))
        .await;
    gets("2a00:db8:0:7::1", "401").await;
    for neighbour in ["2a00:db8:0:7::", "2a00:db8:0:7::2", "2a00:db8:0:7:8000::1"] {
        gets(neighbour, "403").await;
    }
    gets(GUILTY, "401").await;

    let mark_of_panic = dir.join("run/off");
    fs::write(&mark_of_panic, "").unwrap();
    gets("44.1.2.3", "401").await;
    fs::remove_file(mark_of_panic).unwrap();
    gets("44.1.2.3", "403").await;

    drain.start();
    gets("44.1.2.3", "401").await;
    // A responder that is killed leaves its files, and leases that are over.
    waiting::eventually("the files are removed", || fs::read_dir(&blocks).unwrap().count() <= 2).await;
    fs::write(blocks.join("44."), "").unwrap();
    fs::write(blocks.join("running/1"), "").unwrap();
    gets("44.1.2.3", "401").await;
    assert!(!fs::read_to_string(dir.join("stderr")).unwrap().contains("[crit]"));
    coordinator.stop();
}

#[test]
fn nginx_without_lua_refuses_blocked_networks_and_keeps_its_password() {
    if !has_tools_and(&["nginx", "setpriv"]) {
        return;
    }
    let namespaces = Namespaces::new();
    namespaces.more_outside(10..=13);
    let dir = tempfile::tempdir().unwrap();
    fs::set_permissions(&dir, fs::Permissions::from_mode(0o777)).unwrap();
    let outside = namespaces.outside.as_str();
    async_inside(&namespaces.host, || run(outside, dir.path()));
}
