//! Causes faults of the target, a relay, the leader or a network while events happen. In the end, the target must
//! have every event. Only events that were in flight or not recorded yet may arrive twice.

mod fault;
mod target;

use super::{
    OutputsArgs,
    counterpart::{Kind, MissingProgram},
    delivery::output,
    events::{Writer, happened},
};
use crate::{
    figures::finish,
    fleet::{Binaries, POLL_INTERVAL, admin_program::AdminProgram, relays::Relay},
    schedules::Cluster,
    world::{World, in_world_with_hosts},
};
use anyhow::ensure;
use fault::Fault;
use netguard_testkit::random::SeededRandom;
use serde::Serialize;
use serde_json::json;
use std::{
    process::ExitCode,
    time::{Duration, Instant},
};
use target::Target;

/// Number of relays, each on a host of its own.
const RELAYS: u8 = 2;
/// Number of faults with each seed.
const FAULTS: std::ops::Range<usize> = 2..5;
/// Time limit until the target has all events. Another relay continues after 15 s.
const DEADLINE: Duration = Duration::from_secs(180);
/// Maximum duration, in seconds, of the events that may arrive twice after each fault. Relays record their progress
/// once a second.
const MAX_REPEATED_SECONDS: f64 = 2.0;
/// This limit for syslog, whose messages count as delivered after 5 s.
const MAX_REPEATED_SYSLOG_SECONDS: f64 = 7.0;

/// The figures. Their JSON form is a stable interface that other programs read.
#[derive(Debug, Default, Serialize)]
struct FaultFigures {
    ok: bool,
    seeds: u64,
    faults: usize,
    events: usize,
    lost: usize,
    repeated: usize,
    /// Average duration, in seconds, of the events that arrived twice after a fault.
    repeated_seconds: f64,
    /// Outputs whose target was not unpacked.
    not_run: Vec<&'static str>,
}

/// Runs all seeds with each output.
pub(super) async fn run(args: &OutputsArgs, kinds: &[Kind]) -> anyhow::Result<ExitCode> {
    let binaries = Binaries::find(args.common.bin_dir.as_deref())?;
    let (figures, failures) = in_world_with_hosts(RELAYS, async |world| {
        let (mut figures, mut failures) = (FaultFigures::default(), Vec::new());
        let mut trial = Trial::start(world, &binaries, args, kinds).await?;
        for seed in args.seed..args.seed.saturating_add(args.seeds) {
            let result = trial.run(seed).await?;
            println!("seed {seed}: {}", result.text());
            if !result.lost.is_empty() {
                failures.push(format!(
                    "seed {seed}: events are lost: {}; to repeat it: netguard-lab outputs --to {} --faults --seed {seed} --seeds 1",
                    result.missing(),
                    args.to.join(",")
                ));
            }
            figures.add(&result);
        }
        if figures.repeated_seconds > trial.max_repeated_seconds() {
            failures.push(format!("events of {:.1} s came twice after each fault", figures.repeated_seconds));
        }
        figures.not_run = trial.not_run;
        if std::env::var_os("CI").is_some() && !figures.not_run.is_empty() {
            failures.push(format!("these outputs were not tested: {}", figures.not_run.join(", ")));
        }
        if !failures.is_empty() {
            world.keep_scratch();
        }
        figures.ok = failures.is_empty();
        Ok((figures, failures))
    })
    .await?;
    println!(
        "{} faults with {} seeds: {} events, {} lost; {} came twice ({:.2} s of events a fault)",
        figures.faults,
        figures.seeds,
        figures.events,
        figures.lost,
        figures.repeated,
        figures.repeated_seconds
    );
    finish(&figures, &failures, args.common.json)
}

/// A cluster, its relays and their targets.
struct Trial<'a> {
    world: &'a World,
    cluster: Cluster,
    program: AdminProgram,
    relays: Vec<Relay>,
    targets: Vec<Box<dyn Target>>,
    /// Outputs whose target was not unpacked.
    not_run: Vec<&'static str>,
    /// The number of the next address to block.
    next: u32,
}

/// The result of one seed.
struct SeedResult {
    faults: Vec<Fault>,
    seconds: f64,
    /// Number of events at each target.
    events: usize,
    /// The targets without all events, each with the number of missing ones.
    lost: Vec<(Kind, usize)>,
    repeated: usize,
    /// Total duration, in seconds, of the events that arrived twice.
    repeated_seconds: f64,
}

impl<'a> Trial<'a> {
    async fn start(
        world: &'a World,
        binaries: &Binaries,
        args: &OutputsArgs,
        kinds: &[Kind],
    ) -> anyhow::Result<Self> {
        let (mut targets, mut not_run) = (Vec::new(), Vec::new());
        // HDFS is a place for the output `parquet`, and has no mock. The run without faults kills the real one.
        for (port, kind) in (9_200_u16..).zip(kinds.iter().filter(|kind| **kind != Kind::Hdfs)) {
            match target::start(*kind, port, world, &args.tools).await {
                Ok(target) => targets.push(target),
                Err(error) if error.is::<MissingProgram>() => {
                    println!("NOT RUN: {}: {error}", kind.name());
                    not_run.push(kind.name());
                }
                Err(error) => return Err(error.context(kind.name())),
            }
        }
        ensure!(!targets.is_empty(), "there is no target");
        let log = &args.common.log;
        let cluster = Cluster::start(world, binaries, log).await?;
        let outputs: Vec<_> = targets.iter().map(|target| output(target.kind(), target.settings())).collect();
        let mut relays = Vec::new();
        for (number, host) in (1..).zip(&world.hosts) {
            let (name, settings) = (format!("relay-{number}"), json!({ "outputs": outputs }));
            relays.push(Relay::start(world, host, binaries, &cluster.0.admin, &name, settings, log).await?);
        }
        let program = AdminProgram::new(world, binaries)?;
        Ok(Self { world, cluster, program, relays, targets, not_run, next: 0 })
    }

    /// Returns the average of the limits of all outputs.
    fn max_repeated_seconds(&self) -> f64 {
        let limit = |kind| match kind {
            Kind::Syslog => MAX_REPEATED_SYSLOG_SECONDS,
            _ => MAX_REPEATED_SECONDS,
        };
        let limits = self.targets.iter().map(|target| limit(target.kind()));
        limits.sum::<f64>() / self.targets.len().max(1) as f64
    }

    fn repeated(&self) -> usize {
        self.targets.iter().map(|target| target.repeated()).sum()
    }

    async fn run(&mut self, seed: u64) -> anyhow::Result<SeedResult> {
        let (began, mut random) = (Instant::now(), SeededRandom::new(seed));
        let repeated_before = self.repeated();
        let writer = Writer::start(self.cluster.0.admin.clone(), self.next);
        let mut faults = Vec::new();
        for _ in 0..FAULTS.start + random.below(FAULTS.len()) {
            let fault = Fault::draw(&mut random);
            self.cause(fault, &mut random).await?;
            faults.push(fault);
        }
        self.next = writer.finish().await?;
        let seconds = began.elapsed().as_secs_f64();
        let (events, lost) = self.wait_for_all(began).await?;
        for relay in &mut self.relays {
            relay.start_if_stopped()?;
        }
        // A Parquet file can replace others that have the same events.
        let repeated = self.repeated().saturating_sub(repeated_before);
        let events_a_second = events as f64 / seconds * self.targets.len() as f64;
        let repeated_seconds = repeated as f64 / events_a_second.max(1.0);
        let seconds = began.elapsed().as_secs_f64();
        Ok(SeedResult { faults, seconds, events, lost, repeated, repeated_seconds })
    }

    /// Returns the number of events since `began`, and the targets that do not have all of them within [`DEADLINE`].
    async fn wait_for_all(&mut self, began: Instant) -> anyhow::Result<(usize, Vec<(Kind, usize)>)> {
        let within = began.elapsed() + Duration::from_secs(1);
        let (expected, deadline) = (happened(&self.program, within)?, Instant::now() + DEADLINE);
        loop {
            for relay in &mut self.relays {
                relay.check()?;
            }
            let mut lost = Vec::new();
            for target in &mut self.targets {
                let missing = target.count_missing(&expected)?;
                if missing > 0 {
                    lost.push((target.kind(), missing));
                }
            }
            if lost.is_empty() || Instant::now() >= deadline {
                return Ok((expected.ids.len(), lost));
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
}

impl SeedResult {
    /// Returns the number of missing events for each target that does not have all.
    fn missing(&self) -> String {
        let missing: Vec<_> =
            self.lost.iter().map(|(kind, count)| format!("{} lacks {count}", kind.name())).collect();
        missing.join(", ")
    }

    fn text(&self) -> String {
        let faults: Vec<_> = self.faults.iter().map(ToString::to_string).collect();
        let Self { seconds, events, repeated, .. } = self;
        let lost = if self.lost.is_empty() { "0 lost".to_owned() } else { self.missing() };
        format!("{}: {events} events, {lost}, {repeated} came twice ({seconds:.0} s)", faults.join(", "))
    }
}

impl FaultFigures {
    fn add(&mut self, result: &SeedResult) {
        let seconds = self.repeated_seconds * self.faults as f64 + result.repeated_seconds;
        self.seeds += 1;
        self.faults += result.faults.len();
        self.events += result.events;
        self.lost += result.lost.iter().map(|(_, count)| count).sum::<usize>();
        self.repeated += result.repeated;
        self.repeated_seconds = seconds / self.faults.max(1) as f64;
    }
}
