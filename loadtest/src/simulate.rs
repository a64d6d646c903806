//! `netguard-lab simulate`: runs whole clusters of real coordinators on a simulated network, disk and clock, injects
//! failures, and checks the invariants in `simulate/invariants/`.
//!
//! Invariants:
//! * A seed determines a run, which has a process of its own with one thread for all machines.
//! * Every fault in `simulate/mutants.rs` is found. Otherwise runs without violations would prove nothing.

mod cluster;
mod failures;
mod invariants;
mod membership;
mod mutants;
mod process;
mod randomness;
mod registers;
mod repairs;
mod report;
mod run;
mod workload;

use crate::figures::{finish, write_section};
use clap::Args;
use mutants::{MAX_SEEDS, MUTANTS, Mutant};
use process::{in_parallel, simulate, simulate_here};
use report::RunReport;
use serde::Serialize;
use std::{path::PathBuf, process::ExitCode};

/// With at least this number of seeds, each counter has to be above 0. Otherwise a kind of failure was never simulated.
const SEEDS_WITH_EVERYTHING: usize = 50;

type Counter = fn(&RunReport) -> u64;

/// The counters of a run, with their names.
const COUNTERS: &[(&str, Counter)] = &[
    ("operations with an answer", |report| report.operations),
    ("changes of the leader", |report| report.leader_changes),
    ("power cuts", |report| report.failures.crashes),
    ("power cuts that lost or tore unsynced writes", |report| report.failures.lost_writes),
    ("power cuts in the middle of a sync", |report| report.failures.torn_syncs),
    ("machines destroyed", |report| report.failures.lost_machines),
    ("slow disks", |report| report.failures.slow_disks),
    ("full disks", |report| report.failures.full_disks),
    ("clock jumps", |report| report.failures.clock_jumps),
    ("partitions", |report| report.failures.partitions),
    ("messages lost", |report| report.lost_messages),
    ("messages repeated", |report| report.repeated_messages),
];

/// Options of `netguard-lab simulate`.
#[derive(Debug, Clone, Args)]
pub struct SimulateArgs {
    /// Number of seeds. Each has a cluster of its own.
    #[arg(long, default_value_t = 50)]
    pub seeds: u64,
    /// First seed. Each following cluster uses the next number.
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
    /// Plant this fault in all coordinators, and show how it is found.
    #[arg(long)]
    pub fault: Option<String>,
    /// Do not check that planted faults are found, which takes most of the time.
    #[arg(long, conflicts_with = "fault")]
    pub without_planted_faults: bool,
    /// Write the figures to the section that is marked for them in this file, such as docs/reference/promises.md.
    #[arg(long)]
    pub write: Option<PathBuf>,
    /// Print the figures as one JSON object on the last line.
    #[arg(long)]
    pub json: bool,
    /// Simulate the first seed in this process, and print its report as JSON.
    #[arg(long, hide = true)]
    pub here: bool,
}

/// The result of all runs. Its JSON form is a stable interface that other programs read.
#[derive(Debug, Default, Clone, Serialize)]
struct SimulationFigures {
    ok: bool,
    seeds: usize,
    violations: usize,
    operations: u64,
    crashes: u64,
    partitions: u64,
    leader_changes: u64,
    mutants: usize,
    mutants_caught: usize,
}

/// Simulates all seeds, and then each planted fault until it is found. The exit code is a failure if an invariant is
/// violated, or a fault is not found.
///
/// Errors: a simulation cannot be started.
pub fn run(args: &SimulateArgs) -> anyhow::Result<ExitCode> {
    let fault = args.fault.as_deref().map(Mutant::named).transpose()?;
    if args.here {
        return simulate_here(args.seed, fault);
    }
    let seeds: Vec<u64> = (args.seed..).take(usize::try_from(args.seeds)?).collect();
    let reports = in_parallel(&seeds, |seed| simulate(*seed, fault))?;
    let mut figures = SimulationFigures { seeds: reports.len(), ..SimulationFigures::default() };
    let mut failures = Vec::new();
    for report in &reports {
        figures.add(report);
        if let Some(violation) = &report.violation {
            failures.push(format!("{violation}\n  to repeat it: {}", repeat_command(report.seed, fault)));
        }
        if report.violation.is_some() || reports.len() == 1 {
            println!("seed {}:\n  {}", report.seed, report.timeline.join("\n  "));
        }
    }
    let summary = describe(&reports);
    println!("{summary}");
    if fault.is_none() {
        let is_missing = |(_, count): &&(&str, Counter)| sum(&reports, *count) == 0;
        if reports.len() >= SEEDS_WITH_EVERYTHING {
            failures.extend(
                COUNTERS.iter().filter(is_missing).map(|(what, _)| format!("never happened: {what}")),
            );
        }
        if !args.without_planted_faults {
            check_mutants(args.seed, &mut figures, &mut failures)?;
        }
    }
    figures.ok = failures.is_empty();
    if let Some(path) = &args.write {
        let command = format!("netguard-lab simulate --seeds {} --seed {}", args.seeds, args.seed);
        let SimulationFigures { violations, mutants, mutants_caught, .. } = figures;
        let totals = format!("violations: {violations}; planted faults found: {mutants_caught} of {mutants}");
        write_section(
            path,
            "simulate",
            &command,
            &format!("* {}\n* {totals}", summary.replace('\n', "\n* ")),
        )?;
    }
    finish(&figures, &failures, args.json)
}

/// Checks that each planted fault is found within [`MAX_SEEDS`]. It is found if an invariant is violated, and not if
/// the simulation fails.
fn check_mutants(
    first: u64,
    figures: &mut SimulationFigures,
    failures: &mut Vec<String>,
) -> anyhow::Result<()> {
    let found = in_parallel(MUTANTS, |mutant| {
        for seed in (first..).take(MAX_SEEDS) {
            let report = simulate(seed, Some(*mutant))?;
            if let Some(violation) = report.violation.filter(|_| !report.has_crashed) {
                return Ok((*mutant, Some((seed, violation))));
            }
        }
        Ok((*mutant, None))
    })?;
    figures.mutants = found.len();
    for (Mutant { name, .. }, found) in found {
        if let Some((seed, violation)) = found {
            figures.mutants_caught += 1;
            let violation = violation.lines().next().unwrap_or_default();
            println!("planted fault {name}: found with seed {seed}: {violation}");
        } else {
            failures
                .push(format!("the planted fault {name} is not found within {MAX_SEEDS} seeds from {first}"));
        }
    }
    Ok(())
}

fn repeat_command(seed: u64, fault: Option<Mutant>) -> String {
    let fault = fault.map(|mutant| format!(" --fault {}", mutant.name)).unwrap_or_default();
    format!("netguard-lab simulate --seeds 1 --seed {seed}{fault}")
}

/// Describes the counters of all runs, a line for each.
fn describe(reports: &[RunReport]) -> String {
    let lines = COUNTERS.iter().map(|(what, count)| format!("{what}: {}", sum(reports, *count)));
    let lines: Vec<String> = lines.chain([format!("simulated clusters: {}", reports.len())]).collect();
    lines.join("\n")
}

fn sum(reports: &[RunReport], count: Counter) -> u64 {
    reports.iter().map(count).sum()
}

impl SimulationFigures {
    fn add(&mut self, report: &RunReport) {
        self.violations += usize::from(report.violation.is_some());
        self.operations += report.operations;
        self.crashes += report.failures.crashes;
        self.partitions += report.failures.partitions;
        self.leader_changes += report.leader_changes;
    }
}
