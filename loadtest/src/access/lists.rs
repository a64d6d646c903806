//! A crawler, a front and a reader follow links that somebody has planted.

use super::scene::{FRONT, Scene, until};
use crate::{fleet::path_to_string, logs::attacks::PATHS, web::swarm::BROWSER};
use anyhow::ensure;
use netguard_testkit::servers::proxies::PORT;
use serde_json::{Value, json};
use std::{fs, net::Ipv4Addr};

const GOOGLEBOT: &str = "User-Agent: Mozilla/5.0 (compatible; Googlebot/2.1)\r\n";
const LINKS: usize = 200;

pub(super) async fn run(scene: &Scene<'_>) -> anyhow::Result<Value> {
    let [crawler, imitator, hidden] = [70, 10, 11].map(|last| Ipv4Addr::new(203, 0, 113, last));
    let (host, list) = (&scene.world.hosts[0], scene.world.scratch().join("googlebot.json"));
    fs::write(&list, json!({ "creationTime": "2020-01-01T00:00:00.000000", "prefixes": [{ "ipv4Prefix": "203.0.113.64/26" }] }).to_string())?;
    scene.admin.run(&["feeds", "add", "googlebot", &path_to_string(&list)?, "--allow-reserved"])?;
    scene.admin.run(&["policy", "set", "trusted.crawlers=[googlebot]", "mode=enforce"])?;
    let listed = scene.shows(&["access"], "its feed").await?;
    let is_blocked = async |source: Ipv4Addr| {
        scene.admin.run(&["explain", &source.to_string()]).is_ok_and(|it| {
            it["decisions"]
                .as_array()
                .into_iter()
                .flatten()
                .any(|it| it["hosts"].as_array().is_some_and(|hosts| !hosts.is_empty()))
        })
    };
    for (source, links, headers) in [
        (crawler, LINKS, GOOGLEBOT),
        (imitator, PATHS.len(), GOOGLEBOT),
        (FRONT, PATHS.len(), &format!("X-Forwarded-For: {hidden}\r\n")),
    ] {
        for link in PATHS.iter().cycle().take(links) {
            scene.get(source, host, link, headers).await;
        }
    }
    until("the attackers are blocked", async || is_blocked(imitator).await && is_blocked(hidden).await)
        .await?;
    scene.shows(&["explain", &crawler.to_string()], "web_attack").await?;
    ensure!(!is_blocked(crawler).await && !is_blocked(FRONT).await, "the crawler or the front is blocked");

    let (reader, page) = (scene.world.innocent.address(), scene.world.scratch().join("planted.html"));
    fs::write(
        &page,
        ('a'..='l')
            .map(|name| {
                format!("<img src='http://{}:{PORT}/{name}?f=../../../../etc/passwd'>", host.address())
            })
            .collect::<String>(),
    )?;
    let browser = scene.open("chromium", &format!("file://{}", page.display()))?;
    until("the reader is blocked", async || is_blocked(reader).await).await?;
    drop(browser);
    let offered = until("the reader gets the challenge", async || {
        scene.get(reader, host, "/", BROWSER).await.contains("One moment")
    })
    .await?;
    let opened = scene.browse("chromium", host).await?;
    ensure!(scene.reached(reader, 22).await == scene.world.hosts.len(), "the reader has lost SSH");
    scene.admin.run(&["block", &reader.to_string(), "--ports", "web"])?;
    until("an admin's block is in the firewalls", async || scene.reached(reader, PORT).await == 0).await?;
    Ok(
        json!({ "links_of_the_spared_crawler": LINKS, "seconds_until_a_list_is_used": listed, "blocked_reader": { "seconds_to_the_challenge": offered, "seconds_with_the_browsers_start": opened } }),
    )
}
