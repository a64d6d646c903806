//! `netguard-lab alerts`: measures how fast and how often people are notified, compared with Alertmanager.

mod alertmanager;
mod inbox;
mod latency;
mod outage;
mod report;
mod sensor;
mod storm;

use crate::{
    figures::{finish, write_section},
    fleet::{Binaries, relays::Relay},
    logs::CommonArgs,
    outputs::counterpart::{self, MissingProgram, Place},
    schedules::Cluster,
    world::{World, in_world_with_hosts, tools},
};
use alertmanager::Alertmanager;
use clap::Args;
use inbox::{Inbox, Sender};
use report::AlertFigures;
use serde_json::json;
use std::{path::PathBuf, process::ExitCode, time::Duration};

/// Number of relays, and of Alertmanagers.
const RELAYS: u8 = 3;

/// Options of `netguard-lab alerts`.
#[derive(Debug, Clone, Args)]
pub struct AlertsArgs {
    /// Number of alerts for the latency, and again for the outage
    #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u16).range(1..=60))]
    pub alerts: u16,
    /// How long the webhook fails; 0s leaves this out
    #[arg(long, default_value = "60s", value_parser = humantime::parse_duration)]
    pub outage: Duration,
    /// Number of attackers of one host, which together may cause one message
    #[arg(long, default_value_t = 100_000, value_parser = clap::value_parser!(u32).range(1..=131_072))]
    pub attackers: u32,
    /// Directory of Alertmanager and Mailpit, as scripts/peers/relay.sh unpacks them
    #[arg(long, default_value = counterpart::DIRECTORY)]
    pub tools: PathBuf,
    /// Write the figures to the section that is marked for them in this file, such as docs/benchmarks.md
    #[arg(long)]
    pub write: Option<PathBuf>,
    #[command(flatten)]
    pub common: CommonArgs,
}

/// Measures and prints the figures. The exit code is a failure if an alert is lost or repeated, or causes too many messages.
pub async fn run(args: &AlertsArgs) -> anyhow::Result<ExitCode> {
    tools::require(tools::WORLD, false)?;
    tools::require(tools::WEBSITE, false)?;
    let binaries = Binaries::find(args.common.bin_dir.as_deref())?;
    let figures = in_world_with_hosts(0, async |world| measure(world, &binaries, args).await).await?;
    println!("\n{}", figures.table());
    if let Some(path) = &args.write {
        let command = format!("netguard-lab alerts --alerts {} --attackers {}", args.alerts, args.attackers);
        write_section(path, "alerts", &command, &figures.table())?;
    }
    let mut failures = figures.failures();
    if std::env::var_os("CI").is_some() && !figures.not_run.is_empty() {
        failures.push(format!("not tested: {}", figures.not_run.join(", ")));
    }
    finish(&figures, &failures, args.common.json)
}

async fn measure(world: &World, binaries: &Binaries, args: &AlertsArgs) -> anyhow::Result<AlertFigures> {
    let mut figures = AlertFigures::default();
    let inbox = Inbox::start().await?;
    let cluster = Cluster::start(world, binaries, &args.common.log).await?;
    let mail = match storm::Mailbox::start(world, args).await {
        Ok(mail) => Some(mail),
        Err(error) if error.is::<MissingProgram>() => {
            println!("NOT RUN: mail: {error}");
            figures.not_run.push("mail");
            None
        }
        Err(error) => return Err(error),
    };
    let webhook = json!({ "to": "webhook", "url": inbox.url(Sender::NetGuard), "severity": "notice" });
    let channels: Vec<_> = [webhook].into_iter().chain(mail.iter().map(storm::Mailbox::channel)).collect();
    let mut relays = Vec::new();
    for number in 1..=RELAYS {
        let (name, settings) = (format!("relay-{number}"), json!({ "alerts": channels }));
        let (admin, log) = (&cluster.0.admin, &args.common.log);
        relays.push(Relay::start(world, &world.control, binaries, admin, &name, settings, log).await?);
    }
    println!("event → message: {} alerts", args.alerts);
    figures.event_to_message_ms = latency::measure(world, &cluster.0.admin, &inbox, args.alerts).await?;
    match latency::measure_alertmanager(world, &inbox, args).await {
        Ok(measured) => figures.alertmanager_event_to_message_ms = Some(measured),
        Err(error) if error.is::<MissingProgram>() => {
            println!("NOT RUN: Alertmanager: {error}");
            figures.not_run.push("Alertmanager");
        }
        Err(error) => return Err(error),
    }
    if !args.outage.is_zero() {
        println!("the webhook fails for {}", humantime::format_duration(args.outage));
        let peers = figures.alertmanager_event_to_message_ms.is_some();
        let outcome = outage::measure(world, &cluster.0.admin, &inbox, args, peers).await?;
        figures.outage = Some(outcome);
    }
    println!("{} attackers of one host", args.attackers);
    figures.storm = storm::measure(world, binaries, &cluster.0.admin, &inbox, mail.as_ref(), args).await?;
    relays.iter_mut().try_for_each(Relay::check)?;
    figures.ok = figures.failures().is_empty();
    if !figures.ok {
        world.keep_scratch();
    }
    Ok(figures)
}

/// Starts an Alertmanager in a directory of its own.
async fn start_alertmanager(
    world: &World,
    inbox: &Inbox,
    args: &AlertsArgs,
    number: u16,
    options: &str,
) -> anyhow::Result<Alertmanager> {
    let place = Place::create(world, &args.tools, &format!("alertmanager-{number}"))?;
    Alertmanager::start(&place, &inbox.url(Sender::Alertmanager), number, options).await
}
