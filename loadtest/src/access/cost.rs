//! What a large country costs other blocks, and what many visitors cost a responder.

use super::scene::{Scene, database_file, until};
use crate::{figures::Percentiles, latency::commit, memory::memory_mib};
use anyhow::ensure;
use netguard_challenge::{Demand, Gate, Request, Verdict};
use netguard_core::{policy::Site, time::Timestamp};
use serde_json::{Value, json};
use std::net::Ipv4Addr;

/// Debian's `libloc-database`, as `scripts/setup/unpack.sh locations` unpacks it.
const REAL_DATABASE: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../target/tools/locations/usr/share/libloc-location/location.db");
const RULE: &str = "access.large={ports: [2222], deny: [country:US], mode: enforce}";
/// Rounds with and without the rule alternate, so that both meet the same load and the same number of blocks.
const ROUNDS: u32 = 4;
const BLOCKS_A_ROUND: u32 = 100;
/// The scraper has the addresses with lower numbers.
const FIRST_BLOCKED: u32 = 126_000;
const VISITORS: u32 = 1_000_000;

pub(super) async fn run(scene: &Scene<'_>) -> anyhow::Result<Value> {
    let mib = memory_of_visitors()?;
    netguard_client::replace::file(&database_file(scene.world), &std::fs::read(REAL_DATABASE)?, 0o644)?;
    scene.fleet.admin.enforce_without_limits().await?;
    let (mut with_rule, mut without, mut loaded) = (Vec::new(), Vec::new(), Vec::new());
    let blocks =
        |round: u32| FIRST_BLOCKED + round * BLOCKS_A_ROUND..FIRST_BLOCKED + (round + 1) * BLOCKS_A_ROUND;
    scene.shows(&["explain", "8.8.8.8"], "GOOGLE").await?;
    for round in 0..ROUNDS {
        scene.set(RULE)?;
        loaded.push(
            until("all hosts have the country", async || {
                scene
                    .admin
                    .run(&["access"])
                    .is_ok_and(|it| it["rules"][0]["applied"] == scene.world.hosts.len())
            })
            .await?,
        );
        with_rule.extend(commit::measure(&scene.fleet, blocks(2 * round)).await?);
        scene.set("access.large=null")?;
        until("no host has the country", async || {
            let names = "nft list tables; ipset list -n";
            scene
                .world
                .hosts
                .iter()
                .all(|host| host.run("sh", &["-c", names]).is_ok_and(|it| !it.contains("access")))
        })
        .await?;
        without.extend(commit::measure(&scene.fleet, blocks(2 * round + 1)).await?);
    }
    Ok(json!({
        "seconds_until_four_hosts_have_the_us": loaded,
        "block_ms_with_the_us": Percentiles::of(&with_rule),
        "block_ms_without": Percentiles::of(&without),
        "mib_for_a_million_addresses": mib,
    }))
}

/// Returns the memory that a site takes for addresses that are each served once and challenged once.
fn memory_of_visitors() -> anyhow::Result<f64> {
    let resident = || memory_mib(std::process::id(), "RssAnon");
    let (before, mut gate) = (resident()?, Gate::new(1));
    gate.configure([("*".to_owned(), Site::default())].into(), &["key"]);
    let page = Request {
        host: "shop.example",
        method: "GET",
        target: "/",
        agent: "Mozilla/5.0",
        accept: "text/html",
        ..Request::default()
    };
    for client in (0..VISITORS).map(Ipv4Addr::from) {
        let [calm, busy] = [Demand::WhileBusy, Demand::Always]
            .map(|demand| gate.decide(client.into(), &page, demand, Timestamp::from_secs(1_000)));
        ensure!(
            calm == Verdict::Pass && matches!(busy, Verdict::Challenge(_)),
            "{client}: {calm:?}, {busy:?}"
        );
    }
    let mib = crate::figures::round(resident()? - before);
    drop(gate);
    Ok(mib)
}
