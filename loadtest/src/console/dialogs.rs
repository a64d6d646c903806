//! `netguard-lab console --dialogs`: an owner makes changes by keyboard, with a real firewall and a relay behind the console.

mod accidents;
mod alert;
mod channels;
mod desk;
mod fleet;
mod packets;
mod sessions;
mod settings;
mod sources;

use super::{
    ConsoleArgs,
    browser::{Browser, Driver},
    figures::ConsoleFigures,
    provider::{self, Provider},
};
use crate::{
    fleet::{Binaries, Fleet, Telemetry, consoles, path_to_string, relays::Relay},
    made_up::site::Site,
    world::{World, process::Process},
};
use anyhow::Context;
use desk::{DEADLINE, Desk};
use netguard_core::net::Prefix;
use serde_json::json;

pub(super) async fn check(
    world: &World,
    binaries: &Binaries,
    args: &ConsoleArgs,
    figures: &mut ConsoleFigures,
) -> anyhow::Result<()> {
    let ([scanner, ..], [host, ..]) = (world.attackers.as_slice(), world.hosts.as_slice()) else {
        anyhow::bail!("the world needs an attacker and a host");
    };
    let (log, database) = (&args.common.log, world.scratch().join("location.db"));
    // Rules by country need a database with both families.
    let networks = [Prefix::host(packets::FOREIGNER.into()), "2001:db8::/32".parse()?]
        .map(|prefix| (prefix, packets::COUNTRY, 64_500, "Example"));
    std::fs::write(&database, netguard_intel::made_up::database(&networks))?;
    let (telemetry, settings) =
        (Telemetry::with_log_filter(log), json!({ "geoip": [path_to_string(&database)?] }));
    let mut fleet = Fleet::start_with_coordinator_settings(world, binaries, &telemetry, &settings).await?;
    fleet.admin.enforce_without_limits().await?;
    fleet.start_services(world)?;
    let port = consoles::open_port().context("the console has no port")?;
    let mut console = consoles::Console::start(world, binaries, &fleet.admin, port, log).await?;
    let _relay = Relay::start(world, &world.control, binaries, &fleet.admin, "relay", json!({}), log).await?;
    let driver = Driver::start(world).await?;
    let scan = ["-sT", "-Pn", "-n", "-T4", "--max-retries", "0", "-p", "1-400", &host.address().to_string()];
    let mut nmap = Process::start(scanner, world.scratch(), "nmap", "nmap", &scan)?;
    let browser = driver.sign_in(&console.add_owner(&fleet.admin, desk::OWNER).await?, true).await?;
    fleet.admin.wait_until_effective(&scanner.address().to_string(), 1, DEADLINE).await?;
    nmap.wait(std::time::Instant::now() + DEADLINE).await;

    let admin = fleet.admin.clone();
    let desk = Desk::new(&browser, &admin, &console.url, args);
    desk.visit("/ui/").await?;
    let mut record = |name: &str, result: anyhow::Result<()>| {
        println!("{name}: {}", if result.is_ok() { "ok" } else { "FAILED" });
        figures.problems.extend(result.err().map(|error| format!("{name}: {error:#}")));
    };
    record("the alert about the attack", alert::check(&desk, scanner.address()).await);
    record(
        "seeded changes of sources, and their undo",
        sources::check(&desk, scanner.address(), args.seed).await,
    );
    record("packets", packets::check(&desk, world, host).await);
    record("settings, people, hosts and feeds", settings::check(&desk, scanner.address()).await);
    record("wrong input, colleagues and a lost connection", accidents::check(&desk).await);
    record("channels", channels::check(&desk).await);
    record("a feed whose server hangs", accidents::check_hanging_feed(&desk, world.control.address()).await);
    record("rollouts", fleet::check_rollouts(&desk).await);
    let provider = if args.short { None } else { Provider::start(world, &args.tools, &console.url).await? };
    if provider.is_some() {
        provider::configure(world, &mut fleet, binaries).await?;
        let browser = driver.open(true).await?;
        let signed_in = async {
            provider::sign_in(&browser, &console.url).await?;
            sessions::check_author(&Desk::new(&browser, &admin, &console.url, args)).await
        };
        record("OpenID Connect", signed_in.await);
        browser.close().await?;
    }
    // The agents of a removed host may end.
    fleet.check()?;
    record("renaming and removing a host", fleet::check_host(&desk).await);
    record("sessions", sessions::check(&desk, &console).await);
    figures.not_run.extend((provider.is_none() && !args.short).then_some("OpenID Connect"));
    figures.changes_made = desk.made.get();
    figures.problems.extend(browser.errors().await?);
    browser.close().await?;
    console.check()
}

/// Trains a model, in a fleet that has samples and an active version.
pub(super) async fn check_models(site: &Site, browser: &Browser, args: &ConsoleArgs) -> anyhow::Result<()> {
    let desk = Desk::new(browser, &site.coordinators.admin, &site.console.url, args);
    desk.visit("/ui/models").await?;
    desk.expect_refusal("activate-model&what=1", "like that already").await?;
    desk.make("train-model", &[], ("Train a new version", "trained a model")).await
}
