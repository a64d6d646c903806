//! `netguard-lab schedules`: starts, kills, disconnects, upgrades, switches off and uninstalls responders in
//! random order, changes their firewalls and sets their clocks, with real coordinators and real firewalls.
//! Meanwhile probes look for packets that get through, rules that are left behind, and hosts that cannot be
//! reached.
//!
//! Invariants:
//! * The seed alone determines the steps, and every wait is for a condition.
//! * A schedule restores the host, so that the next one starts from the same state, and so that each can be
//!   repeated alone.

pub(crate) mod host;
mod player;
pub(crate) mod probe;
pub(crate) mod record;
mod schedule;

use crate::{
    figures::{conclude, round, write_section},
    firewalls::Firewall,
    fleet::{Binaries, CommonArgs, Telemetry, coordinators::Coordinators},
    world::{World, in_world_with_hosts, process, tools},
};
use anyhow::Context;
use clap::Args;
use host::ScheduleHost;
use netguard_core::policy::Policy;
use player::Environment;
use record::Assessment;
use schedule::Schedule;
use serde::Serialize;
use std::{path::PathBuf, process::ExitCode, time::Duration};

/// Options of `netguard-lab schedules`.
#[derive(Debug, Clone, Args)]
pub struct SchedulesArgs {
    /// Number of schedules. The backends take turns.
    #[arg(long, default_value_t = 60)]
    pub count: u64,
    /// Seed of the first schedule. Each following one uses the next number.
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
    /// Names of the firewalls to test. Default: all that stop packets.
    #[arg(long, value_delimiter = ',')]
    pub backends: Vec<String>,
    /// Write the figures to the section that is marked for them in this file, such as docs/benchmarks.md.
    #[arg(long)]
    pub write: Option<PathBuf>,
    #[command(flatten)]
    pub common: CommonArgs,
}

/// Totals of all schedules. Their JSON form is a stable interface that other programs read.
#[derive(Debug, Default, Clone, PartialEq, Serialize)]
struct ScheduleFigures {
    schedules: u64,
    failed: u64,
    gaps: usize,
    rules_left: u64,
    worst_outage_s: f64,
    worst_repair_ms: f64,
    backends: Vec<&'static str>,
}

/// Runs all schedules. The exit code is a failure if a check fails.
pub async fn run(args: &SchedulesArgs) -> anyhow::Result<ExitCode> {
    tools::require(tools::WORLD, false)?;
    tools::require(tools::CLOCK, false)?;
    let mut firewalls = Firewall::named(&args.backends)?;
    firewalls.retain(Firewall::stops_packets);
    firewalls.iter().try_for_each(Firewall::require_tools)?;
    let binaries = Binaries::find(args.common.bin_dir.as_deref())?;
    let hosts = u8::try_from(firewalls.len())?;
    let figures = in_world_with_hosts(hosts, async |world| {
        let figures = run_all(world, &binaries, &firewalls, args).await?;
        if figures.failed > 0 {
            world.keep_scratch();
        }
        Ok(figures)
    })
    .await?;
    let summary = figures.summary();
    println!("\n{summary}");
    if let Some(path) = &args.write {
        let command = format!("netguard-lab schedules --count {} --seed {}", args.count, args.seed);
        write_section(path, "schedules", &command, &figures.table())?;
    }
    conclude(&figures, figures.failed == 0, args.common.json)
}

async fn run_all(
    world: &World,
    binaries: &Binaries,
    firewalls: &[Firewall],
    args: &SchedulesArgs,
) -> anyhow::Result<ScheduleFigures> {
    println!("Starting three coordinators; each backend has a host of its own.");
    let mut cluster = Cluster::start(world, binaries, &args.common.log).await?;
    let admin = cluster.0.admin.clone();
    let mut hosts = Vec::new();
    for (firewall, namespace) in firewalls.iter().zip(&world.hosts) {
        let host =
            ScheduleHost::prepare(world, namespace, *firewall, binaries, &admin, &args.common.log).await?;
        hosts.push(host.with_clock()?);
    }
    let mut figures = ScheduleFigures {
        backends: firewalls.iter().map(|firewall| firewall.name).collect(),
        ..ScheduleFigures::default()
    };
    let count = hosts.len();
    for number in 0..args.count {
        let schedule = Schedule::from_seed(args.seed + number);
        let index = usize::try_from(number)? % count;
        let host = hosts.get_mut(index).context("no firewall to test")?;
        let name = host.firewall.name;
        let stage = Environment { world, coordinators: &mut cluster.0, host };
        let result = player::run(stage, &schedule).await.with_context(|| repeat_command(&schedule, name))?;
        let mut assessment = result.record.assess(&result.expected);
        assessment.failures.extend(result.failures);
        assessment.has_leftover_rules = result.has_leftover_rules;
        figures.add(&assessment);
        print_result(&schedule, name, &assessment);
    }
    Ok(figures)
}

/// A cluster of coordinators without hosts. Dropping it stops them.
pub(crate) struct Cluster(pub(crate) Coordinators);

impl Cluster {
    pub(crate) async fn start(world: &World, binaries: &Binaries, log: &str) -> anyhow::Result<Self> {
        let cluster = Self(Coordinators::start(world, binaries, &Telemetry::with_log_filter(log)).await?);
        // The limit protects against mistakes. Here it would only hide what the schedules look for.
        let raise_limit = |policy: &mut Policy| policy.max_new_decisions_per_minute = 1_000_000;
        cluster.0.admin.change_policy(raise_limit).await?;
        Ok(cluster)
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        process::stop_all(&mut self.0.take_processes());
    }
}

/// Returns the command that repeats this schedule alone.
fn repeat_command(schedule: &Schedule, backend: &str) -> String {
    format!("netguard-lab schedules --count 1 --seed {} --backends {backend}", schedule.seed)
}

fn print_result(schedule: &Schedule, backend: &str, assessment: &Assessment) {
    let outage = assessment.outage.as_secs_f64();
    if assessment.failures.is_empty() {
        let steps = schedule.steps.len();
        println!("seed {} on {backend}: {steps} steps, worst outage {outage:.1} s", schedule.seed);
        return;
    }
    println!("FAILED: seed {} on {backend}:\n{schedule}", schedule.seed);
    for failure in &assessment.failures {
        println!("  failed check: {failure}");
    }
    println!("  to repeat it: {}", repeat_command(schedule, backend));
}

impl ScheduleFigures {
    fn add(&mut self, assessment: &Assessment) {
        self.schedules += 1;
        self.failed += u64::from(!assessment.failures.is_empty());
        self.gaps += assessment.gaps;
        self.rules_left += u64::from(assessment.has_leftover_rules);
        self.worst_outage_s = self.worst_outage_s.max(round(assessment.outage.as_secs_f64()));
        let repair = assessment.repair.unwrap_or(Duration::ZERO);
        self.worst_repair_ms = self.worst_repair_ms.max(round(repair.as_secs_f64() * 1e3));
    }

    fn summary(&self) -> String {
        format!(
            "schedules {}, failed {}, gaps {}, rules left {}, worst management outage {:.1} s, \
             slowest repair {:.0} ms",
            self.schedules,
            self.failed,
            self.gaps,
            self.rules_left,
            self.worst_outage_s,
            self.worst_repair_ms
        )
    }

    fn table(&self) -> String {
        format!(
            "| over {} | measured | target |\n|---|---|---|\n| schedules run | {} | 60 |\n\
             | packets of a blocked source that got through | {} | 0 |\n\
             | rules left after timeout + 5 s, flush or uninstall | {} | 0 |\n\
             | longest time without a management connection, or without a reachable coordinator | {:.1} s | 15 s |\n\
             | slowest repair after another program changed the firewall | {:.0} ms | 1,000 ms |",
            self.backends.join(", "),
            self.schedules,
            self.gaps,
            self.rules_left,
            self.worst_outage_s,
            self.worst_repair_ms
        )
    }
}
