//! The command line of `netguard-lab`.

use crate::{
    access::{self, AccessArgs},
    alerts::{self, AlertsArgs},
    bench::{self, BenchArgs},
    console::{self, ConsoleArgs},
    decoys::{self, DecoysArgs},
    demo::{self, DemoArgs},
    evaluate::{self, EvaluateArgs},
    idle_connections::{self, IdleConnectionsArgs},
    intel::{self, IntelArgs},
    latency::{self, LatencyArgs},
    learn::{self, LearnArgs},
    logs::{self, LogsArgs},
    outputs::{
        self, OutputsArgs,
        emitter::{self, EmitterArgs},
    },
    responders::{
        self, RespondersArgs,
        measurement_process::{self, MeasurementArgs},
    },
    scale::{
        self, FleetArgs,
        simulator::{self, SimulatorArgs},
    },
    schedules::{self, SchedulesArgs},
    shop::{self, ShopArgs},
    simulate::{self, SimulateArgs},
    upgrade::{self, UpgradeArgs},
    web::{
        client::{self, ClientArgs},
        server::{self, ServeArgs},
    },
    world::become_root,
};
use clap::{Parser, Subcommand};
use netguard::pages::{self, PagesArgs};
use std::process::ExitCode;

/// Hosts in network namespaces, attacked by real tools.
#[derive(Debug, Parser)]
#[command(name = "netguard-lab", version)]
pub struct Cli {
    #[command(subcommand)]
    pub command: Command,
}

#[derive(Debug, Subcommand)]
pub enum Command {
    /// Show real attacks being stopped on every host while the leader is killed.
    Demo(DemoArgs),
    /// Try trusted lists, access rules and the challenge with real firewalls, proxies, browsers and scrapers.
    Access(AccessArgs),
    /// Measure how fast and how often people are notified, beside Alertmanager.
    Alerts(AlertsArgs),
    /// Measure one component in isolation.
    Bench(BenchArgs),
    /// Use the web console as people and programs do, and measure how fast it answers.
    Console(ConsoleArgs),
    /// Judge capture files and compare the decisions with what the captures are known to contain.
    Evaluate(EvaluateArgs),
    /// Load three coordinators with thousands of simulated hosts, and check that no decision, event or record is lost.
    Fleet(FleetArgs),
    /// Measure how fast decisions are enforced on every host, and how fast a killed leader is replaced.
    Latency(LatencyArgs),
    /// Attack hosts in ways that only their logs show, and compare the result with CrowdSec's.
    Logs(LogsArgs),
    /// Send events to the systems that people use, also while relays, leaders and targets fail.
    Outputs(OutputsArgs),
    /// Write the manual pages and shell completions of every program, for a package.
    Pages(PagesArgs),
    /// Measure threat intelligence: sets beside ipset, matching, feeds in a fleet, sharing with real clients, campaigns.
    Intel(IntelArgs),
    /// Measure decoys: time to a block, likeness to real servers beside Cowrie and OpenCanary, load, confinement, adaptation.
    Decoys(DecoysArgs),
    /// Measure learned models beside a simple rule, scikit-learn and PyOD: ranking, false alarms, poisoning, cost.
    Learn(LearnArgs),
    /// Measure the responder's firewall backends: conformance, speed, gaps in protection, repair, memory.
    Responders(RespondersArgs),
    /// Kill, disconnect, upgrade and uninstall responders at random, and check for gaps in protection and
    /// leftover rules.
    Schedules(SchedulesArgs),
    /// Open a web shop with many buyers, and stop attackers that are visible only in logs.
    Shop(ShopArgs),
    /// Run whole clusters on a simulated network, disk and clock, let everything fail, and check that nothing acknowledged is lost.
    Simulate(SimulateArgs),
    /// Upgrade a fleet from an earlier release while it is attacked, and check that nothing is lost.
    Upgrade(UpgradeArgs),
    /// Run a coordinator that emits many events.
    #[command(hide = true)]
    EmitEvents(EmitterArgs),
    /// Run the agents of simulated hosts.
    #[command(hide = true)]
    SimulateHosts(SimulatorArgs),
    /// Serve a web page on a host.
    #[command(hide = true)]
    ServeHttp(ServeArgs),
    /// Open idle connections and keep them open.
    #[command(hide = true)]
    Hold(IdleConnectionsArgs),
    /// Request web pages as an innocent client.
    #[command(hide = true)]
    Client(ClientArgs),
    /// Run one measurement of a firewall, inside the namespace of its host.
    #[command(hide = true)]
    ResponderPart(MeasurementArgs),
}

/// Runs a command and returns the exit code of the program.
pub fn run(cli: Cli) -> anyhow::Result<ExitCode> {
    match cli.command {
        Command::Demo(args) => as_root(demo::run(&args)),
        Command::Access(args) => as_root(access::run(&args)),
        Command::Alerts(args) => as_root(alerts::run(&args)),
        Command::Bench(args) => bench::run(&args),
        Command::Console(args) if args.routes => {
            console::print_routes();
            Ok(ExitCode::SUCCESS)
        }
        Command::Console(args) => as_root(console::run(&args)),
        Command::Evaluate(args) => evaluate::run(&args),
        Command::Fleet(args) => as_root(scale::run(&args)),
        Command::SimulateHosts(args) => exit_code(runtime()?.block_on(simulator::run(args))),
        Command::Latency(args) => as_root(latency::run(&args)),
        Command::Logs(args) => as_root(logs::run(&args)),
        Command::Outputs(args) => as_root(outputs::run(&args)),
        Command::Pages(args) => exit_code(pages::run(&args)),
        Command::Decoys(args) => {
            become_root()?;
            decoys::run(&args)
        }
        Command::Learn(args) => learn::run(&args),
        Command::Intel(args) => {
            become_root()?;
            intel::run(&args)
        }
        Command::Responders(args) => as_root(responders::run(&args)),
        Command::ResponderPart(args) => exit_code(runtime()?.block_on(measurement_process::run(&args))),
        Command::Schedules(args) => as_root(schedules::run(&args)),
        Command::Shop(args) => as_root(shop::run(&args)),
        Command::Simulate(args) => simulate::run(&args),
        Command::Upgrade(args) => as_root(upgrade::run(&args)),
        Command::EmitEvents(args) => exit_code(emitter::run(&args)),
        Command::Hold(args) => exit_code(idle_connections::run(&args)),
        Command::ServeHttp(args) => exit_code(runtime()?.block_on(server::run(&args))),
        Command::Client(args) => exit_code(runtime()?.block_on(client::run(&args))),
    }
}

/// Runs a command that creates namespaces.
fn as_root(command: impl Future<Output = anyhow::Result<ExitCode>>) -> anyhow::Result<ExitCode> {
    become_root()?;
    runtime()?.block_on(command)
}

fn exit_code(result: anyhow::Result<()>) -> anyhow::Result<ExitCode> {
    result.map(|()| ExitCode::SUCCESS)
}

/// Builds a runtime with a single thread: the lab moves this thread into a network namespace, so that every
/// socket and process it creates is inside.
fn runtime() -> std::io::Result<tokio::runtime::Runtime> {
    tokio::runtime::Builder::new_current_thread().enable_all().build()
}
