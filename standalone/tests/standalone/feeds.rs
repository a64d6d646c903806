//! Feeds on one host, from a real web server in the test's own network: their states, matches and blocks.

use crate::unprotected::Host;
use netguard_testkit::{requirements::has_root, waiting::eventually};
use netguard_world::{World, in_world, process::Process};
use std::{fs, net::Ipv4Addr, os::unix::fs::PermissionsExt as _};

const NGINX: &str = "daemon off; master_process off; pid SCRATCH/nginx.pid; events {}
http { access_log off; server { listen 80; root SCRATCH/www; etag off; if_modified_since off;
  location /private { if ($http_authorization != 'Bearer open-sesame') { return 401; } } } }
";

/// Serves the directory `www` at the address of the innocent client.
async fn web_server(world: &World) -> anyhow::Result<Process> {
    let (scratch, settings) = (world.scratch(), world.scratch().join("nginx.conf"));
    fs::create_dir_all(scratch.join("www"))?;
    fs::write(&settings, NGINX.replace("SCRATCH", &scratch.display().to_string()))?;
    let nginx = Process::start(
        &world.innocent,
        scratch,
        "nginx",
        "nginx",
        &["-e", "stderr", "-c", &settings.display().to_string()],
    )?;
    eventually("nginx listens", || world.innocent.listens(80)).await;
    Ok(nginx)
}

fn addresses(count: u32) -> String {
    (0..count).map(|number| Ipv4Addr::from_bits((21 << 24) + number * 2).to_string() + "\r\n").collect()
}

#[track_caller]
fn prints(host: &Host<'_>, command: &str, expected: &[&str]) {
    let shown = host.admin(&command.split(' ').collect::<Vec<_>>()).unwrap_or_default();
    assert!(expected.iter().all(|text| shown.contains(text)), "`{command}` lacks {expected:?}:\n{shown}");
    assert!(!shown.contains("open-sesame"), "{shown}");
}

#[tokio::test]
async fn a_feed_keeps_its_entries_through_bad_days_and_status_names_each() -> anyhow::Result<()> {
    if !has_root() {
        return Ok(());
    }
    in_world(async |world| {
        let (_nginx, scratch, server) = (web_server(world).await?, world.scratch(), world.innocent.address());
        let (list, secrets) = (scratch.join("www/private.txt"), scratch.join("secrets"));
        fs::create_dir(&secrets)?;
        fs::write(secrets.join("key"), "wrong\n")?;
        fs::set_permissions(secrets.join("key"), fs::Permissions::from_mode(0o600))?;
        fs::write(&list, "0.0.0.0/0\r\n".to_owned() + &addresses(3_000))?;
        let feed =
            format!("{{name: bad, url: 'http://{server}/private.txt', secret: key, allow_private: true}}");
        let mut host = Host::start(
            world,
            &format!("feeds: {{secrets: {}, sources: [{feed}, {{name: misspelt}}]}}", secrets.display()),
        )
        .await?;
        host.wait_for(&["status"], "401", true).await?;
        host.wait_for(&["status"], "feed misspelt", true).await?;
        fs::write(secrets.join("key"), "open-sesame\n")?;
        prints(&host, "feeds refresh bad", &["is ok, with 3000 addresses", "line 1: 0.0.0.0/0 is refused"]);

        fs::write(&list, "<!DOCTYPE html><html><form>Sign in at 21.0.0.1</form></html>")?;
        prints(&host, "feeds refresh bad", &["is failing, with 3000 addresses"]);
        fs::write(&list, addresses(1_400))?;
        // The disk of the sets is full: a small file system with the same files covers their directory.
        let in_its_mounts = |script: &str| {
            let (pid, content) = (
                host.netguard.pid().to_string(),
                scratch.join("data/coordinator/content").display().to_string(),
            );
            host.namespace.run("nsenter", &["--mount", "--target", &pid, "sh", "-ec", script, &content])
        };
        in_its_mounts(
            "cd $0; mount -t tmpfs -o size=1m,mode=700 none $0; cp ./* $0; ! head -c 2M /dev/zero >$0/other",
        )?;
        prints(&host, "feeds refresh bad", &["is failing, with 3000 addresses", "No space left"]);
        in_its_mounts("umount --lazy $0")?;
        prints(&host, "feeds refresh bad", &["is held, with 3000 addresses"]);
        prints(&host, "status", &["feeds accept bad"]);
        prints(&host, "explain 21.0.20.0", &["listed by", "bad (confidence"]);
        prints(&host, "feeds accept bad", &["is ok, with 1400 addresses"]);
        prints(&host, "-o json explain 21.0.20.0", &["\"listings\": []"]);
        prints(&host, "feeds set bad --confidence 80 --reliability 50", &["feeds.sources"]);
        prints(&host, "-o json explain 21.0.0.2", &["\"confidence\": 40"]);
        prints(&host, "audit", &["feed.accept"]);
        prints(&host, "events --type feed", &["held", "failing"]);
        prints(&host, &format!("feeds add inside http://{server}/a.txt"), &["--allow-private"]);
        assert!(!host.netguard.output().contains("open-sesame"));

        // After a crash, the sensor's copy is damaged. It also reads no names.
        fs::write(&list, "bad.example")?;
        prints(&host, &format!("feeds add names {}", list.display()), &["1 name"]);
        host.wait_for(&["status"], "application: on", true).await?;
        host.netguard.kill();
        for entry in fs::read_dir(scratch.join("data/sensor/content"))? {
            fs::write(entry?.path(), "damaged")?;
        }
        let host = Host::start(world, "{}").await?;
        host.wait_for(&["feeds", "show", "names"], "on 1 of the sensors", true).await.map(drop)
    })
    .await
}

#[tokio::test]
async fn a_listed_url_is_an_alert_and_blocks_follow_their_feed() -> anyhow::Result<()> {
    if !has_root() {
        return Ok(());
    }
    in_world(async |world| {
        let (_nginx, host) = (web_server(world).await?, Host::start(world, "application: on").await?);
        let (file, attacker) = (host.scratch.join("list.txt"), world.attackers[0].address());
        let upload = format!("feeds add bad {} --allow-reserved", file.display());
        fs::write(
            &file,
            format!("hxxp://shop[.]example/drop.sh\n{attacker}\n21.0.0.1\n{}\n", host.namespace.address()),
        )?;
        prints(&host, &upload, &["2 addresses, 1 URL; 1 refused", "line 4"]);
        host.wait_for(&["feeds"], "1/1", true).await?;
        let resolve = format!("shop.example:80:{}", world.innocent.address());
        eventually("the request is an alert", || {
            let requested = host
                .namespace
                .run("curl", &["-s", "--noproxy", "*", "--resolve", &resolve, "http://shop.example/drop.sh"]);
            requested.is_ok()
                && host.admin(&["alerts"]).is_ok_and(|alerts| alerts.contains("may be compromised"))
        })
        .await;
        prints(
            &host,
            &format!("explain {} --verbose", host.namespace.address()),
            &["drop.sh", "confidence 50", "T1071"],
        );
        prints(&host, "explain http://shop.example/index.html", &["no feed lists it"]);
        host.wait_for(&["report"], "Matches of feeds", true).await?;

        prints(&host, "--preview feeds set bad --action block", &["Nothing was changed", "it blocks 2"]);
        prints(&host, "blocklist", &["(none)"]);
        prints(&host, "feeds set bad --action block", &["it blocks 2"]);
        let in_kernel = |address: &str| {
            host.namespace.run("nft", &["list", "ruleset"]).is_ok_and(|rules| rules.contains(address))
        };
        eventually("the kernel has the block", || in_kernel(&attacker.to_string())).await;
        let can_send = || {
            host.namespace
                .within(|| std::net::UdpSocket::bind("0.0.0.0:0")?.send_to(b"", (attacker, 9)))
                .is_ok_and(|sent| sent.is_ok())
        };
        prints(&host, "feeds set bad --action block-both", &["it blocks 2"]);
        eventually("the host cannot send to it", || !can_send()).await;
        prints(&host, "feeds set bad --action block", &["it blocks 2"]);
        eventually("only the outgoing block has ended", || can_send() && in_kernel(&attacker.to_string()))
            .await;
        prints(&host, "explain 21.0.0.1 --verbose", &["in every policy mode", "undated"]);
        prints(&host, "unblock 21.0.0.1", &["blocks it again"]);
        prints(&host, "feeds show bad", &["1 blocked"]);
        prints(&host, &upload, &["it blocks 2"]);
        prints(&host, "blocklist", &["21.0.0.1"]);
        prints(&host, "allowlist add 21.0.0.1", &["removed"]);
        prints(&host, "allowlist remove 21.0.0.1", &["no longer allowed"]);
        host.wait_for(&["blocklist"], "21.0.0.1", true).await?;
        fs::write(&file, "21.0.0.1\n")?;
        prints(&host, &upload, &["it blocks 1"]);
        eventually("the dropped entry ends", || !in_kernel(&attacker.to_string()) && in_kernel("21.0.0.1"))
            .await;

        // A large change goes to canaries first, and is not made again after it was reverted.
        fs::write(
            host.scratch.join("policy.yaml"),
            "mode: enforce\ncanary: { burst: 10, hold_seconds: 600, deadline_seconds: 900 }\n",
        )?;
        prints(&host, &format!("policy apply {}", host.scratch.join("policy.yaml").display()), &["version"]);
        fs::write(&file, addresses(50) + "21.0.0.1\n")?;
        prints(&host, &upload, &["it blocks 51"]);
        prints(&host, "rollouts revert 1", &["revert"]);
        host.wait_for(&["status"], "feeds accept bad", true).await?;
        prints(&host, "feeds show bad", &["1 blocked, 50 left out"]);
        prints(&host, "feeds accept bad", &["it blocks 51"]);
        prints(&host, "feeds remove bad", &["removed"]);
        host.wait_for(&["blocklist"], "(none)", true).await.map(drop)
    })
    .await
}
