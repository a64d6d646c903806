//! Runs each simulation in a process of its own, and as many at a time as there are processors.

use super::{mutants::Mutant, randomness, report::RunReport, run};
use anyhow::Context as _;
use rustix::process::{Resource, Rlimit, setrlimit};
use std::{
    process::{Command, ExitCode},
    sync::{
        Mutex, PoisonError,
        atomic::{AtomicUsize, Ordering},
    },
    thread,
};

/// Processor time after which a run is stopped because it hangs: many times what an unoptimised build needs.
const MAX_CPU_SECONDS: u64 = 120;
/// Stack of the thread that runs all machines. Without optimisation, the coordinator's futures are large.
const STACK_BYTES: usize = 64 << 20;

/// Simulates a seed in a process of its own. A process that fails also counts as a violation.
pub(super) fn simulate(seed: u64, fault: Option<Mutant>) -> anyhow::Result<RunReport> {
    let mut command = Command::new(std::env::current_exe()?);
    command.args(["simulate", "--here", "--seed", &seed.to_string()]);
    if let Some(mutant) = fault {
        command.args(["--fault", mutant.name]);
    }
    let output = command.output().context("cannot start a simulation")?;
    let (printed, errors) =
        (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    let report = printed.lines().last().and_then(|line| serde_json::from_str(line).ok());
    Ok(report.unwrap_or_else(|| {
        let violation = format!("the simulation ended with {}: {}", output.status, errors.trim());
        RunReport { seed, violation: Some(violation), has_crashed: true, ..RunReport::default() }
    }))
}

/// Simulates a seed in this process.
pub(super) fn simulate_here(seed: u64, fault: Option<Mutant>) -> anyhow::Result<ExitCode> {
    setrlimit(Resource::Cpu, Rlimit { current: Some(MAX_CPU_SECONDS), maximum: Some(MAX_CPU_SECONDS) })?;
    if let Some(mutant) = fault {
        netguard_cluster::simulation::plant(mutant.fault);
    }
    randomness::seed(seed);
    // Only threads that start now have seeded random numbers.
    let simulation = thread::Builder::new().stack_size(STACK_BYTES).spawn(move || run::simulate(seed))?;
    let report = simulation.join().map_err(|_| anyhow::anyhow!("the simulation panicked"))?;
    println!("{}", serde_json::to_string(&report)?);
    Ok(ExitCode::SUCCESS)
}

/// Calls `work` for each item, on as many threads as there are processors. Returns the results in the order of the
/// items.
pub(super) fn in_parallel<T: Sync, R: Send>(
    items: &[T],
    work: impl Fn(&T) -> anyhow::Result<R> + Sync,
) -> anyhow::Result<Vec<R>> {
    let (next, results) = (AtomicUsize::new(0), Mutex::new(Vec::new()));
    thread::scope(|scope| {
        for _ in 0..thread::available_parallelism().map_or(1, usize::from) {
            scope.spawn(|| {
                loop {
                    let place = next.fetch_add(1, Ordering::Relaxed);
                    let Some(item) = items.get(place) else { return };
                    let result = work(item);
                    results.lock().unwrap_or_else(PoisonError::into_inner).push((place, result));
                }
            });
        }
    });
    let mut results = results.into_inner().unwrap_or_else(PoisonError::into_inner);
    results.sort_by_key(|(place, _)| *place);
    results.into_iter().map(|(_, result)| result).collect()
}
