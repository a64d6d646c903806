//! Real visitors use each proxy while a scraper with many addresses does.

use super::scene::{ABROAD, HOME, HOSTS, Scene, until};
use crate::{
    web::swarm::{self, BROWSER},
    world::namespace::Namespace,
};
use anyhow::{Context, ensure};
use netguard_testkit::servers::proxies::PORT;
use serde_json::{Value, json};

const RATE: u32 = 20;
const SCRAPER_RATE: u32 = 500;
/// It is repeated until it succeeds: lynx leaves the reload to its user.
const LYNX: &str = "printf 'PERSISTENT_COOKIES:TRUE\nCOOKIE_FILE:cookies\nCOOKIE_SAVE_FILE:cookies\n' >lynx.cfg; lynx -cfg=lynx.cfg -accept_all_cookies -dump URL/ | grep Welcome";
/// Each has to succeed at its first attempt. The last one shows that Scrapy gets the challenge.
const CLIENTS: [&str; 5] = [
    "git clone -q URL/code/.git $(mktemp -dp .)",
    "curl -fsS -A Newsboat/2.21 URL/news.atom",
    "curl -fsS -A Mozilla/5.0 -H 'Accept: text/html' -d text=hello URL/form",
    "curl -fsS -A Mozilla/5.0 -H 'Accept: text/html' --interface 203.0.113.77 URL/",
    "scrapy fetch --nolog -s USER_AGENT=Mozilla/5.0 URL/ | grep 'One moment'",
];

pub(super) async fn run(scene: &mut Scene<'_>, seconds: u32) -> anyhow::Result<Value> {
    let (hosts, mut figures) = (&scene.world.hosts, json!({}));
    scene.set("trusted.crawlers=[203.0.113.77]")?;
    scene.set(&format!("sites.*={{requests_per_second: {RATE}, always: [/costly]}}"))?;
    for (host, (_, proxy)) in hosts.iter().zip(HOSTS) {
        let before = solved(scene);
        figures[proxy] = scrape(scene, host, seconds).await.context(proxy)?;
        // A browser whose script fails would still get in by waiting.
        until("both browsers have solved the puzzle", async || solved(scene) >= before + 2)
            .await
            .context(proxy)?;
    }
    scene.shows(&["status"], "its visitors are challenged").await?;
    let page = scene.get(HOME, &hosts[0], "/costly", BROWSER).await;
    let pass = page.split('"').find_map(netguard_challenge::solve).context("the page has no ticket")?;
    scene.fleet.hosts[0].restart_responder_with(scene.world.scratch(), scene.binaries, json!({})).await?;
    until("the restarted host challenges", async || {
        scene.get(HOME, &hosts[0], "/costly", BROWSER).await.contains("One moment")
    })
    .await?;
    for host in hosts {
        ensure!(
            scene
                .get(ABROAD, host, "/costly", &format!("{BROWSER}Cookie: {pass}\r\n"))
                .await
                .contains("404 Not Found"),
            "a pass does not hold at another host, or after a restart"
        );
    }
    scene.set("sites.*=null")?;
    Ok(figures)
}

/// Returns the number of puzzles that visitors have solved.
fn solved(scene: &Scene<'_>) -> u64 {
    scene.admin.run(&["access"]).ok().and_then(|it| it["sites"][0]["counts"]["passes"].as_u64()).unwrap_or(0)
}

async fn scrape(scene: &Scene<'_>, host: &Namespace, seconds: u32) -> anyhow::Result<Value> {
    let is_challenged = async |target| scene.get(HOME, host, target, BROWSER).await.contains("One moment");
    until("the host knows the site", async || is_challenged("/costly").await).await?;
    ensure!(!is_challenged("/").await, "a calm site has challenged a visitor");
    let scraper = swarm::start(
        scene.world,
        &scene.world.attackers[0],
        (host.address(), PORT).into(),
        (SCRAPER_RATE, seconds),
        &[BROWSER, "User-Agent: Scrapy/2.8\r\nAccept: text/html\r\n"],
    )?;
    until("the site is busy", async || is_challenged("/").await).await?;
    let (run, mut browsers) = (
        |script: &str| scene.shell(&script.replace("URL", &format!("http://{}:{PORT}", host.address()))),
        json!({}),
    );
    browsers["chromium"] = scene.browse("chromium", host).await?.into();
    CLIENTS.iter().try_for_each(|client| run(client).map(drop))?;
    browsers["lynx"] = until("lynx gets the page", async || run(LYNX).is_ok()).await?.into();
    for browser in ["firefox", "firefox-without-scripts"] {
        browsers[browser] = scene.browse(browser, host).await?.into();
    }
    let scraped = scraper.await??;
    ensure!(scraped.is_held_to(RATE), "the scraper was not held to {RATE} requests a second: {scraped:?}");
    Ok(json!({ "rate": RATE, "scraper": scraped, "seconds_with_the_browsers_start": browsers }))
}
