//! `netguard-lab console --dialogs`: an owner makes changes by keyboard, with a real firewall and a relay behind the console.

mod accidents;
mod alert;
mod channels;
mod desk;
mod packets;
mod settings;
mod sources;

use super::{ConsoleArgs, browser::Driver, figures::ConsoleFigures};
use crate::{
    fleet::{Binaries, Fleet, Telemetry, consoles, path_to_string, relays::Relay},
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

    let pictures = args.screenshots.as_deref();
    let desk = Desk {
        browser: &browser,
        admin: &fleet.admin,
        console: &console.url,
        pictures,
        made: Default::default(),
    };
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
    figures.changes_made = desk.made.get();
    figures.problems.extend(browser.errors().await?);
    browser.close().await?;
    fleet.check()?;
    console.check()
}
