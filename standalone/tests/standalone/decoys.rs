//! Decoys and honeytokens on one host, with real clients from public addresses of the test's own network.

use crate::unprotected::Host;
use netguard_testkit::requirements::has_root;
use netguard_world::{World, in_world};
use std::net::TcpListener;

/// Runs curl at the address 203.0.113.`source`, and returns all that it prints. `HOST` stands for the decoy's address.
fn curl(world: &World, source: u8, arguments: &str) -> anyhow::Result<String> {
    let arguments = format!("-v -k --noproxy * --interface 203.0.113.{source} {arguments}")
        .replace("HOST", &world.hosts[0].address().to_string());
    let output = world.attackers[0].command("curl").args(arguments.split(' ')).output()?;
    Ok(String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
}

fn verbs(host: &Host<'_>, source: u8) -> anyhow::Result<Vec<String>> {
    let explained = host.admin(&["-o", "json", "explain", &format!("203.0.113.{source}")])?;
    Ok(explained.lines().filter_map(|line| field(line, "verb")).collect())
}

fn field(json: &str, name: &str) -> Option<String> {
    Some(json.split_once(&format!("\"{name}\": \""))?.1.split_once('"')?.0.to_owned())
}

#[tokio::test]
async fn a_password_blocks_a_browser_does_not_and_a_real_service_keeps_its_port() -> anyhow::Result<()> {
    if !has_root() {
        return Ok(());
    }
    in_world(async |world| {
        world.route_to("203.0.113.0/24", &world.attackers[0])?;
        let _real = world.hosts[0].within(|| TcpListener::bind("0.0.0.0:22"))??;
        let mut host =
            Host::start(world, "decoys: {listen: [ssh, ftp, http, https], open_to_blocked: true}").await?;
        host.wait_for(&["status"], "port 22 is in use", true).await?;

        let pages =
            curl(world, 1, "https://HOST/ http://HOST/ http://HOST/robots.txt http://HOST/favicon.ico")?;
        assert_eq!(pages.matches("< Server: nginx").count(), 4, "{pages}");
        host.wait_for(&["explain", "203.0.113.1"], "throttle", true).await?;

        curl(world, 2, "--user admin:<b>\u{1b}[2J http://HOST/")?;
        host.wait_for(&["explain", "203.0.113.2"], "tried a password on the http decoy", true).await?;
        host.wait_for(&["-o", "json", "explain", "203.0.113.2"], "\"effective\": true", true).await?;
        assert!(verbs(&host, 2)?.contains(&"block".to_owned()));
        assert!(curl(world, 2, "http://HOST/")?.contains("< Server: nginx"));
        assert!(!curl(world, 2, "--max-time 1 http://HOST:22/")?.contains("Connected to"));
        assert!(curl(world, 3, "--max-time 1 http://HOST:22/")?.contains("Connected to"));
        let shown = host.wait_for(&["decoys", "top"], "<b>", true).await?;
        assert!(!(shown + &host.netguard.output()).contains("\u{1b}[2J"));
        assert_eq!(verbs(&host, 1)?, ["throttle"]);

        // A decoy that leaves the settings is not missed.
        host.netguard.stop();
        let mut host = Host::start(world, "{}").await?;
        host.wait_for(&["decoys"], "There is no decoy yet", true).await?;

        // One that cannot start stops nothing else.
        host.netguard.stop();
        std::fs::remove_dir_all(host.scratch.join("data/decoy"))?;
        std::fs::write(host.scratch.join("data/decoy"), "no directory")?;
        let host = Host::start(world, "decoys: [ftp]").await?;
        host.wait_for(&["status"], "data/decoy", true).await?;
        Ok(())
    })
    .await
}

#[tokio::test]
async fn a_planted_login_names_its_place_and_blocks_and_a_link_only_alerts() -> anyhow::Result<()> {
    if !has_root() {
        return Ok(());
    }
    in_world(async |world| {
        world.route_to("203.0.113.0/24", &world.attackers[0])?;
        let host = Host::start(world, "decoys: [ftp, http]").await?;
        host.wait_for(&["decoys"], "]:80", true).await?;
        let create = |kind: &str, place: &str, secret: &str| {
            let made =
                host.admin(&["-o", "json", "honeytoken", "create", "--kind", kind, "--place", place])?;
            field(&made, secret).ok_or_else(|| anyhow::anyhow!(made))
        };
        let (user, url) =
            (create("login", "web-3:/root/.netrc", "user")?, create("link", "wiki:salaries", "url")?);
        // The link is harmless also before the decoy knows it. Once it does, it knows the earlier login too.
        netguard_testkit::waiting::eventually("the link raises an alert", || {
            curl(world, 1, &url)
                .and_then(|_| host.admin(&["alerts"]))
                .is_ok_and(|alerts| alerts.contains("wiki:salaries"))
        })
        .await;
        curl(world, 2, &format!("--max-time 3 --user {user}:x ftp://HOST/"))?;
        let alerts = host.wait_for(&["alerts"], "web-3:/root/.netrc", true).await?;
        assert!(alerts.contains("critical"), "{alerts}");
        host.wait_for(&["-o", "json", "explain", "203.0.113.2"], "\"verb\": \"block\"", true).await?;
        assert_eq!(verbs(&host, 1)?, [""; 0]);
        let stored =
            host.namespace.command("grep").args(["-rl", &user]).arg(host.scratch.join("data")).output()?;
        assert_eq!(stored.status.code(), Some(1), "{stored:?}");
        Ok(())
    })
    .await
}
