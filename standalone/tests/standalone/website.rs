//! A real nginx with and without TLS: its proxy and its users stay unblocked, and attackers that resemble them do not.

use crate::one_host::{data_dir, eventually, netguard, run_admin, wait_for_output};
use netguard_testkit::requirements::has_root;
use netguard_world::{
    World, in_world,
    namespace::{INTERFACE, Namespace},
    process::Process,
};
use std::{fs, io::Write as _};

const IMITATOR: &str = "198.51.100.66";

/// nginx's usual format, and a site that answers with the status in the header `X-Status`.
const NGINX: &str = r#"
daemon off; master_process off; error_log stderr; pid DIRECTORY/nginx.pid; events {}
http {
    log_format main '$remote_addr - $remote_user [$time_local] "$request" $status $body_bytes_sent "$http_referer" "$http_user_agent" "$http_x_forwarded_for"';
    access_log DIRECTORY/access.log main;
    ssl_certificate DIRECTORY/site.pem; ssl_certificate_key DIRECTORY/site.key;
    server {
        listen 80; listen 443 ssl;
        if ($http_x_status = 401) { return 401; }
        if ($http_x_status = 403) { return 403; }
        if ($http_x_status = 404) { return 404; }
        return 200;
    }
}
"#;

/// Starts nginx, and returns it with the path of NetGuard's settings for its log.
fn start_site(world: &World, host: &Namespace) -> anyhow::Result<(Process, String)> {
    let path = |name: &str| world.scratch().join(name).display().to_string();
    let (key, certificate, log) = (path("site.key"), path("site.pem"), path("access.log"));
    let new = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=shop.example";
    let arguments: Vec<&str> = new.split(' ').chain(["-keyout", &key, "-out", &certificate]).collect();
    host.run("openssl", &arguments)?;
    fs::write(&log, "")?;
    fs::write(path("nginx.conf"), NGINX.replace("DIRECTORY", &world.scratch().display().to_string()))?;
    fs::write(
        path("site.yaml"),
        format!("logs: {{discover: off, files: [{{path: '{log}', program: nginx}}]}}"),
    )?;
    let settings = path("nginx.conf");
    let nginx = Process::start(host, world.scratch(), "nginx", "nginx", &["-c", settings.as_str()])?;
    Ok((nginx, path("site.yaml")))
}

/// Sends a request. It fails if its client was blocked by then.
fn send(client: &Namespace, status: u16, url: &str, options: &[&str]) {
    let status = format!("X-Status: {status}");
    let _ = client.run("curl", &[&["-gsk", "-m", "0.5", "-H", status.as_str(), url][..], options].concat());
}

async fn visit_and_attack(world: &World, scheme: &str) -> anyhow::Result<()> {
    let (host, proxy) = (&world.hosts[0], &world.innocent);
    let [user, owner, imitator, guesser, ..] = world.attackers.as_slice() else {
        anyhow::bail!("too few clients")
    };
    let (nginx, config) = start_site(world, host)?;
    eventually("nginx listens", &nginx, || host.listens(443).then_some(())).await?;
    let process = netguard(world, host, "site", &["--enforce", "--config", &config])?;
    wait_for_output(&process, "enforces its decisions").await?;
    let site = format!("{scheme}://{}", host.address());
    // With a private address, the imitator would be spared after its first ordinary request.
    imitator.run("ip", &["address", "add", IMITATOR, "dev", INTERFACE])?;
    imitator.run("ip", &["route", "add", &host.address().to_string(), "dev", INTERFACE, "src", IMITATOR])?;
    host.run("ip", &["route", "add", IMITATOR, "dev", INTERFACE])?;
    let forward = |sender: &Namespace, status: u16, target: &str, client: u8| {
        let header = format!("X-Forwarded-For: 203.0.113.{client}");
        send(sender, status, &format!("{site}{target}"), &["-H", &header]);
    };
    let identity = data_dir(world).join("admin").display().to_string();
    // `status` may end with an error code if it names a problem.
    let status = |text: &str| {
        let mut command = host.command(env!("CARGO_BIN_EXE_netguard"));
        let shown = command.args(["admin", "--identity", &identity, "status"]).output().ok()?;
        String::from_utf8_lossy(&shown.stdout).contains(text).then_some(())
    };

    let named = format!("many clients come from {}", proxy.address());
    eventually("the proxy is named before any attack", &process, || {
        (20..32).for_each(|client| forward(proxy, 200, "/", client));
        status(&named)
    })
    .await?;
    let mut log = fs::File::options().append(true).open(world.scratch().join("access.log"))?;
    writeln!(log, r#"monitor - - [26/Dec/2026:10:00:00 +0000] "GET / HTTP/1.1" 200 5 "-" "-""#)?;
    for (number, page) in (0..).zip('a'..='l') {
        send(user, 403, &format!("{site}/api/authors/{page}/follow"), &["-d", "x"]);
        send(user, 401, &format!("{site}/dav/calendars/ann/{page}/"), &["-X", "PROPFIND", "-u", "ann:old"]);
        send(owner, 200, &format!("{site}/dav/{page}/.env"), &["-X", "PUT", "-u", "ann:right", "-d", "x"]);
        let attack = format!("/view{page}?file=../../../../etc/passwd");
        forward(proxy, 404, &attack, 7);
        forward(imitator, 404, &attack, 100 + number);
        forward(imitator, 200, "/", 150 + number);
    }
    for number in 0..12 {
        send(guesser, 401, &format!("{site}/private?{number}"), &["-u", &format!("ann:guess{number}")]);
    }

    let rules = eventually("the attackers are blocked", &process, || {
        let rules = crate::outcomes::blocking_sets(host)?;
        (rules.contains(IMITATOR) && rules.contains(&guesser.address().to_string())).then_some(rules)
    })
    .await?;
    anyhow::ensure!(!rules.contains(&proxy.address().to_string()), "{rules}");
    let listed = run_admin(world, host, &["blocklist", "-o", "json"])?;
    anyhow::ensure!([user, owner].iter().all(|one| !listed.contains(&one.address().to_string())), "{listed}");
    Ok(())
}

fn run(scheme: &str) -> anyhow::Result<()> {
    if !has_root() {
        return Ok(());
    }
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(in_world(async |world| visit_and_attack(world, scheme).await))
}

#[test]
fn an_access_log_blocks_attackers_and_neither_the_proxy_nor_users() -> anyhow::Result<()> {
    run("https")
}

#[test]
fn unencrypted_requests_block_attackers_and_neither_the_proxy_nor_users() -> anyhow::Result<()> {
    run("http")
}
