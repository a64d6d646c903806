//! Runs the demonstration: starts the shop, the buyers and the attackers, and checks the results of all of them.

use super::{
    ShopArgs, attackers, buyers::Buyers, employees::Employees, locust::Locust, open_shop::OpenShop,
    report::Outcome, servers::Servers,
};
use crate::{
    fleet::{Binaries, Fleet, POLL_INTERVAL, admin_program::AdminProgram},
    logs::decisions,
    web::swarm,
    world::{World, namespace::Namespace, tap},
};
use anyhow::Context;
use std::{
    fs,
    path::Path,
    time::{Duration, Instant},
};

/// The rules that detect a scraper, in the format of CrowdSec's hub.
const RULES: [(&str, &str); 2] = [
    ("parsers/s01-parse/pages.yaml", include_str!("../../demo/shop/rules/parsers/s01-parse/pages.yaml")),
    ("scenarios/scraper.yaml", include_str!("../../demo/shop/rules/scenarios/scraper.yaml")),
];

/// Runs the whole demonstration. Returns the result and the checks that failed.
pub(super) async fn demonstrate(
    world: &World,
    binaries: &Binaries,
    locust: &Path,
    args: &ShopArgs,
) -> anyhow::Result<(Outcome, Vec<String>)> {
    let start = Instant::now();
    let say = |text: &str| println!("{:7.1} s  {text}", start.elapsed().as_secs_f64());
    say("Starting three coordinators and three hosts, each in a network namespace of its own.");
    let mut fleet = Fleet::start(world, binaries, &args.common.log).await?;
    fleet.admin.enforce_as_public().await?;
    for host in &mut fleet.hosts {
        host.start_ssh_with_journal(world.scratch()).await?;
        host.restart_responder_with(world.scratch(), binaries, serde_json::json!({ "forward_auth": {} }))
            .await?;
    }
    say("Opening the shop: nginx with TLS and the application on each host, with a database and a cache.");
    let admin = AdminProgram::new(world, binaries)?;
    let servers = Servers::start(&fleet, world.scratch(), args.buyers, &admin.proxy_config("nginx")?).await?;
    use_rules(world, binaries).await?;
    fleet.wait_until_ready().await?;

    let directory = world.scratch().join("shop");
    let hosts = world.hosts.iter().map(Namespace::address).collect();
    let locust = Locust { program: locust, directory: &directory, hosts };
    let buyers = Buyers::start(world, &locust, args.buyers)?;
    let employees = Employees::start(world, &directory)?;
    let mut shop = OpenShop { world, fleet, servers, buyers, employees };
    shop.wait_for_buyers(args.buyers).await?;
    say(&format!("{} buyers are in the shop, and nobody attacks it yet.", args.buyers));
    let quiet = tap::now();
    let alone = Instant::now() + Duration::from_secs(args.quiet_seconds);
    while Instant::now() < alone {
        shop.check()?;
        tokio::time::sleep(POLL_INTERVAL * 5).await;
    }
    let attacked = tap::now();
    let (attacks, mut failures) = if args.without_attackers {
        (Vec::new(), Vec::new())
    } else {
        attackers::attack(&mut shop, binaries, &locust, &say).await?
    };

    let mut swarm = None;
    if !args.without_attackers {
        // All hosts and buyers share this machine. `netguard-lab access` has a faster scraper.
        let (rate, per_second) = ((args.buyers / 5).max(10), (args.buyers * 3 / 4).max(50));
        admin.run(&["policy", "set", &format!("sites.*.requests_per_second={rate}")])?;
        admin
            .wait_for(&["access"], |it| {
                (it["sites"][0]["counts"]["requests"].as_u64() > Some(0)).then_some(())
            })
            .await?;
        say(&format!(
            "A scraper requests {per_second} pages a second, each from another address. The shop's limit is {rate}."
        ));
        let target = (world.hosts.first().context("there is no host")?.address(), 80).into();
        let scraped = swarm::start(
            world,
            &world.innocent,
            target,
            (per_second, (args.buyers / 5).clamp(10, 40)),
            &[swarm::BROWSER],
        )?
        .await??;
        failures.extend(
            (!scraped.is_held_to(rate)).then(|| format!("the scraper was not held off: {scraped:?}")),
        );
        swarm = Some(scraped);
    }

    let OpenShop { fleet, buyers, servers, employees, .. } = shop;
    failures.extend(employees.finish()?);
    let buyers = buyers.finish(quiet, attacked)?;
    failures.extend(buyers.failures.iter().map(|failure| format!("a buyer's request failed: {failure}")));
    let sources: Vec<_> = attacks.iter().map(|attack| attack.source).collect();
    let others = decisions::about_others(&decisions::about_sources(&fleet.admin).await?, &sources);
    failures.extend(others);
    drop(servers);
    Ok((Outcome { ok: failures.is_empty(), hosts: fleet.hosts.len(), attacks, swarm, buyers }, failures))
}

/// Distributes the rules against scrapers to all sensors.
async fn use_rules(world: &World, binaries: &Binaries) -> anyhow::Result<()> {
    let directory = world.scratch().join("shop-rules");
    for (name, text) in RULES {
        let path = directory.join(name);
        fs::create_dir_all(path.parent().context("a rule is in no directory")?)?;
        fs::write(path, text)?;
    }
    AdminProgram::new(world, binaries)?.add_rules("shop", &directory, world.hosts.len()).await
}
