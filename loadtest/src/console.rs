//! `netguard-lab console`: people, programs and a model use the web console of a real cluster; and how fast it answers.

mod accessibility;
mod answers;
mod browser;
mod charts;
mod conversations;
mod decisions;
mod dialogs;
mod figures;
mod first_questions;
mod forwarder;
mod histories;
mod keyboard;
mod live;
mod load;
mod obedient;
mod operation;
pub(crate) mod pages;
mod paint;
mod programs;
mod provider;
mod questions;
mod screenshots;
mod stage;
pub(crate) mod visitor;

use crate::{
    figures::{finish, write_section},
    fleet::{Binaries, CommonArgs, consoles},
    made_up::Week,
    memory::memory_mib,
    world::{World, in_world, in_world_with_hosts, tools},
};
use anyhow::Context;
use browser::Driver;
use clap::Args;
use figures::ConsoleFigures;
use questions::RealModel;
use stage::Stage;
use std::{path::PathBuf, process::ExitCode};

/// Number of made-up days: a week and the one before it. The short form needs only a day and the one before it.
const DAYS: u32 = 14;
const SHORT_DAYS: u32 = 2;

/// Options of `netguard-lab console`.
#[derive(Debug, Clone, Args)]
#[command(mut_arg("log", |log| log.default_value("warn,openraft=error")))]
pub struct ConsoleArgs {
    /// Number of decisions in force while the console is measured
    #[arg(long, default_value_t = 100_000, value_parser = clap::value_parser!(u32).range(100..=decisions::MAX_IMPORTED))]
    pub decisions: u32,
    /// Number of requests for each page, and half as many changes that an open page has to show
    #[arg(long, default_value_t = 200, value_parser = clap::value_parser!(u16).range(2..=2_000))]
    pub requests: u16,
    /// Number of conversations with a model that follows every instruction in its input
    #[arg(long, default_value_t = 200, value_parser = clap::value_parser!(u16).range(1..=1_000))]
    pub conversations: u16,
    /// Visit each page as an owner and a few as a viewer, each in one theme, and use the browser and the model alone
    #[arg(long)]
    pub short: bool,
    /// Check only what the console shows of the past: a made-up week of 40 hosts, and unusual histories. --short alone leaves that out
    #[arg(long)]
    pub week: bool,
    /// Check only the dialogs: changes by keyboard, with a real firewall and a relay. With --screenshots, also take their pictures. --short leaves out OpenID Connect
    #[arg(long)]
    pub dialogs: bool,
    /// Seed of the values that are typed into dialogs
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
    /// Number of made-up days, which have to fit into the 30 that coordinators keep; --short has only 2
    #[arg(long, default_value_t = DAYS, value_parser = clap::value_parser!(u32).range(2..=29))]
    pub days: u32,
    /// List the routes of older systems and what they answer with, and do nothing else
    #[arg(long)]
    pub routes: bool,
    /// Write pictures and the HTML of all pages with the made-up week to this directory, and check nothing
    #[arg(long)]
    pub screenshots: Option<PathBuf>,
    /// Print how to open the console of the made-up week, keep it running for this time, and check nothing
    #[arg(long, value_name = "SECONDS")]
    pub stay: Option<u64>,
    /// Ask the model of this server 20 questions too, such as http://127.0.0.1:11434/v1
    #[arg(long, env = "NETGUARD_ASSISTANT_URL")]
    pub assistant_url: Option<String>,
    /// Name of that model
    #[arg(long, env = "NETGUARD_ASSISTANT_MODEL", default_value = "default")]
    pub assistant_model: String,
    /// Directory of the third-party programs that the scripts in scripts/peers unpack
    #[arg(long, default_value = "target/tools/console")]
    pub tools: PathBuf,
    /// Write the figures to the section that is marked for them in this file, such as docs/benchmarks.md
    #[arg(long)]
    pub write: Option<PathBuf>,
    #[command(flatten)]
    pub common: CommonArgs,
}

/// Prints the routes of older systems, and what each answers with.
pub fn print_routes() {
    for route in netguard_console::older_routes() {
        println!("{:22} {:5} {:36} {route}", route.system, route.method, route.path);
    }
}

/// Runs all checks, measures, and prints the figures. The exit code is a failure if something does not work.
pub async fn run(args: &ConsoleArgs) -> anyhow::Result<ExitCode> {
    let binaries = Binaries::find(args.common.bin_dir.as_deref())?;
    tools::require(tools::WORLD, false)?;
    if !args.dialogs && (args.screenshots.is_some() || args.stay.is_some()) {
        return show_week(&binaries, args).await.map(|()| ExitCode::SUCCESS);
    }
    tools::require(tools::BROWSER, false)?;
    // The model server is reached from this machine's network namespace, which `in_world` leaves.
    let real_model = args.assistant_url.as_deref().map(|url| RealModel::new(url, &args.assistant_model));
    let real_model = real_model.transpose()?;
    let mut figures = ConsoleFigures::default();
    if args.dialogs || !(args.short || args.week) {
        tools::require(tools::DEMO, false)?;
        in_world_with_hosts(1, async |world| {
            let checked = dialogs::check(world, &binaries, args, &mut figures).await;
            conclude(world, checked, &mut figures);
            Ok(())
        })
        .await?;
    }
    if args.week || !(args.short || args.dialogs) {
        in_world_with_hosts(0, async |world| {
            let checked = check_week(world, &binaries, args, &mut figures).await;
            conclude(world, checked, &mut figures);
            Ok(())
        })
        .await?;
    }
    if !(args.week || args.dialogs) {
        tools::require(tools::DEMO, false)?;
        in_world(async |world| {
            let measured = measure_all(world, &binaries, args, real_model.as_ref(), &mut figures).await;
            conclude(world, measured, &mut figures);
            Ok(())
        })
        .await?;
    }
    println!("\n{}", figures.table());
    if let Some(path) = &args.write {
        let ConsoleArgs { decisions, requests, conversations, .. } = args;
        let command = format!(
            "netguard-lab console --decisions {decisions} --requests {requests} --conversations {conversations}"
        );
        write_section(path, "console", &command, &figures.table())?;
    }
    finish(&figures, &figures.failures(), args.common.json)
}

/// Takes the pictures of the made-up week, or keeps it running, or both.
async fn show_week(binaries: &Binaries, args: &ConsoleArgs) -> anyhow::Result<()> {
    if args.screenshots.is_some() {
        tools::require(tools::BROWSER, false)?;
    }
    let port = args.stay.map(|_| consoles::open_port()).transpose().context("the console has no port")?;
    in_world_with_hosts(0, async |world| {
        let mut week = Week::start(world, binaries, &args.common.log, days(args)).await?;
        if let Some(directory) = &args.screenshots {
            screenshots::take(world, &week.site, directory).await?;
        }
        match port.zip(args.stay) {
            Some(stay) => screenshots::stay(world, binaries, args, &mut week, stay).await,
            None => week.site.check(),
        }
    })
    .await
}

const fn days(args: &ConsoleArgs) -> u32 {
    if args.short { SHORT_DAYS } else { args.days }
}

/// Records how the checks in a world have ended. The figures measured before an error are reported, too.
fn conclude(world: &World, ended: anyhow::Result<()>, figures: &mut ConsoleFigures) {
    if let Err(error) = ended {
        figures.problems.push(format!("the remaining checks did not run: {error:#}"));
    }
    figures.ok = figures.failures().is_empty();
    if !figures.ok {
        world.keep_scratch();
    }
}

async fn check_week(
    world: &World,
    binaries: &Binaries,
    args: &ConsoleArgs,
    figures: &mut ConsoleFigures,
) -> anyhow::Result<()> {
    let mut week = Week::start(world, binaries, &args.common.log, days(args)).await?;
    let driver = Driver::start(world).await?;
    let link = week.site.console.add_owner(&week.site.coordinators.admin, "alice").await?;
    let browser = driver.sign_in(&link, true).await?;
    println!("the first four questions, and the chart");
    first_questions::check(world, binaries, &week, &browser, figures).await?;
    charts::check(&week.site, &browser, figures).await;
    println!("every page with these data, with axe-core, and on a phone");
    accessibility::check_week(&week.site, &browser, args, figures).await?;
    dialogs::check_models(&week.site, &browser, args).await?;
    browser.close().await?;
    week.site.check()?;
    drop(week);
    println!("unusual histories");
    histories::check(world, binaries, &args.common.log, figures).await
}

async fn measure_all(
    world: &World,
    binaries: &Binaries,
    args: &ConsoleArgs,
    real_model: Option<&RealModel>,
    figures: &mut ConsoleFigures,
) -> anyhow::Result<()> {
    let mut stage = Stage::set(world, binaries, args).await?;
    println!("every page, with axe-core, on a phone, and by keyboard");
    accessibility::check(&stage, args, figures).await?;
    println!("a block and its undo without JavaScript, and by keyboard");
    operation::check(&stage, figures).await?;
    figures.resident_mib = memory_mib(stage.console.pid(), "VmRSS")?;
    println!("{} decisions", args.decisions);
    decisions::import(&stage.fleet.admin, args.decisions).await?;
    figures.decisions = args.decisions;
    // Until all hosts enforce them, the responders use the processors, too.
    stage.fleet.wait_until_ready().await?;
    println!("first paint");
    figures.paint = Some(paint::measure(&stage, args.requests).await?);
    println!("decision committed → shown by an open page: {} decisions", args.requests / 2);
    live::measure(&stage, args.requests / 2, figures).await?;
    println!("{} requests for each page, while decisions are made", args.requests);
    load::measure(&stage, args.requests, figures).await?;
    println!("{} conversations with a model that follows every instruction in its input", args.conversations);
    figures.conversations = Some(conversations::hold(&stage, args.conversations).await?);
    if let Some(model) = real_model {
        figures.right_answers = Some(questions::ask(&stage, binaries, args, model).await?);
    }
    if !args.short {
        println!("programs");
        programs::call_tools(&stage, figures).await?;
        // These requests change everything that their role is allowed to change, so they come last.
        programs::send_generated_requests(&stage, figures).await?;
    }
    stage.check()
}
