//! Measures how much a flooding sensor, or a viewer that previews policies in a loop, slows down detection
//! for all others.
//!
//! One coordinator, in a separate process, judges the evidence of a fleet as fast as it can. At intervals an
//! attacker appears, and the benchmark waits for the decision about it. This is measured without a
//! disturbance and with each of them, in alternating rounds of the same run.
//!
//! Speeds are compared by the processor time that the disturbing client leaves to the others. It runs on the same
//! machine here, but on another host in practice.

pub(crate) mod attacks;
mod disturbance;

use super::{coordinator::CoordinatorProcess, sensor::SimulatedSensor};
use crate::figures::{Percentiles, Spread, conclude, round, write_section};
use anyhow::Context;
use attacks::TimedAttacks;
use clap::Args;
use disturbance::Disturbance;
use serde::Serialize;
use std::{path::PathBuf, process::ExitCode, time::Duration};
use tokio::{task::JoinSet, time::Instant};

/// The speed of the other sensors must remain at least this share of their speed without a disturbance.
const MIN_RELATIVE_SPEED: f64 = 0.9;
/// Limit for the time from the evidence of an attack to its decision, in milliseconds at the 99th percentile.
/// It is the limit for the whole way from the packet to the firewall rule.
const MAX_DECISION_MS: f64 = 150.0;
/// Sends as fast as the coordinator judges.
const NO_LIMIT: u64 = u64::MAX / 1_000_000;

/// Options of `netguard-lab bench fairness`.
#[derive(Debug, Clone, Args)]
pub struct FairnessArgs {
    /// Number of sensors that do not disturb.
    #[arg(long, default_value_t = 20, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    pub sensors: u32,
    /// Number of rounds. Each of them measures every case once. One more round comes first and does not
    /// count.
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    pub rounds: u32,
    /// Number of records that each sensor sends in each case.
    #[arg(long, default_value_t = 20_000, value_parser = clap::value_parser!(u64).range(100..=10_000_000))]
    pub records: u64,
    /// Number of attacks in each case.
    #[arg(long, default_value_t = 40, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    pub attacks: u32,
    /// Print the result as one JSON object on the last line.
    #[arg(long)]
    pub json: bool,
    /// Write the figures to the section that is marked for them in this file, such as docs/benchmarks.md.
    #[arg(long)]
    pub write: Option<PathBuf>,
}

/// The results of one case in all rounds.
#[derive(Debug, Serialize)]
struct FairnessFigures {
    /// Name of the disturbance.
    #[serde(rename = "beside")]
    disturbance: &'static str,
    /// Records of all other sensors together.
    records_per_second: Spread,
    /// Their records per second of the processor time that the disturbing client left, as a share of those without a
    /// disturbance just before and after. Median of all rounds.
    speed: f64,
    /// Time from the evidence of an attack to its decision.
    decided_ms: Percentiles,
}

#[derive(Serialize)]
struct FairnessResult {
    fairness: Vec<FairnessFigures>,
    ok: bool,
}

/// The measurements of one case in one round.
#[derive(Debug, Clone)]
struct Measurement {
    /// Records of the fleet that were judged per second, and per second of the processor time that was left to it.
    per_second: f64,
    per_processor_second: f64,
    /// Milliseconds from the evidence of each attack to its decision.
    decision_times: Vec<f64>,
}

/// The measurements of one case in all rounds.
#[derive(Debug, Default)]
struct CaseMeasurements {
    speeds: Vec<f64>,
    relative_speeds: Vec<f64>,
    decision_times: Vec<f64>,
}

impl CaseMeasurements {
    fn add(&mut self, measured: Measurement, relative_speed: f64) {
        self.speeds.push(measured.per_second);
        self.relative_speeds.push(relative_speed);
        self.decision_times.extend(measured.decision_times);
    }
}

/// Measures and prints the results.
///
/// Errors: a coordinator does not start or ends a stream.
pub(super) fn run(args: &FairnessArgs) -> anyhow::Result<ExitCode> {
    netguard_daemon::crypto::install();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let figures = runtime.block_on(measure(args))?;
    let table = table(&figures, args);
    println!("{table}");
    if let Some(path) = &args.write {
        let FairnessArgs { sensors, rounds, records, attacks, .. } = args;
        let command = format!(
            "netguard-lab bench fairness --sensors {sensors} --rounds {rounds} --records {records} --attacks {attacks}"
        );
        write_section(path, "fairness", &command, &table)?;
    }
    crate::bench::note_aims(figures.iter().all(FairnessFigures::meets_targets));
    // A missing decision has ended the run with an error.
    conclude(&FairnessResult { fairness: figures, ok: true }, true, args.json)
}

async fn measure(args: &FairnessArgs) -> anyhow::Result<Vec<FairnessFigures>> {
    let mut setup = TestSetup::start(args).await?;
    let mut undisturbed = CaseMeasurements::default();
    let mut cases = Disturbance::ALL.map(|disturbance| (disturbance, CaseMeasurements::default()));
    let mut before = setup.measure_case(Disturbance::Nothing, args).await?;
    for round in 0..=args.rounds {
        for (disturbance, case) in &mut cases {
            let disturbed = setup.measure_case(*disturbance, args).await?;
            // The load of the machine changes from minute to minute, so compared measurements must follow
            // each other directly.
            let after = setup.measure_case(Disturbance::Nothing, args).await?;
            let relative_speed = 2.0 * disturbed.per_processor_second
                / (before.per_processor_second + after.per_processor_second).max(1.0);
            if round > 0 {
                case.add(disturbed, relative_speed);
                undisturbed.add(after.clone(), 1.0);
            }
            before = after;
        }
    }
    let cases = cases.iter().map(|(disturbance, case)| (disturbance.name(), case));
    let all = [(Disturbance::Nothing.name(), &undisturbed)].into_iter().chain(cases);
    all.map(|(disturbance, case)| FairnessFigures::of(disturbance, case)).collect()
}

/// A coordinator with its sensors and attackers.
struct TestSetup {
    coordinator: CoordinatorProcess,
    fleet: Vec<SimulatedSensor>,
    attacks: TimedAttacks,
}

impl TestSetup {
    async fn start(args: &FairnessArgs) -> anyhow::Result<Self> {
        let names: Vec<_> = (1..=args.sensors).map(|number| format!("honest-{number}")).collect();
        let others = [attacks::OBSERVING_SENSOR, disturbance::COMPROMISED_SENSOR].map(str::to_owned);
        let coordinator = CoordinatorProcess::start(&[&names[..], &others].concat(), None).await?;
        let mut fleet = Vec::new();
        for name in &names {
            fleet.push(SimulatedSensor::connect(&coordinator, name).await?);
        }
        let attacks = TimedAttacks::start(&coordinator).await?;
        Ok(Self { coordinator, fleet, attacks })
    }

    /// Measures how fast the records of the fleet are judged, and how long the decisions take, during a disturbance.
    async fn measure_case(
        &mut self,
        disturbance: Disturbance,
        args: &FairnessArgs,
    ) -> anyhow::Result<Measurement> {
        for sensor in &mut self.fleet {
            sensor.prepare(args.records, NO_LIMIT).await?;
        }
        let running_disturbance = disturbance.start(&self.coordinator)?;
        running_disturbance.wait_until_active().await?;
        let (start, processor_start) = (Instant::now(), running_disturbance.processor_time()?);
        let mut senders: JoinSet<_> = self.fleet.drain(..).map(send_all).collect();
        while let Some(sensor) = senders.join_next().await {
            self.fleet.push(sensor??);
        }
        let records = args.records as f64 * f64::from(args.sensors);
        let per = |time: Duration| records / time.as_secs_f64().max(f64::MIN_POSITIVE);
        let elapsed = start.elapsed();
        let taken = running_disturbance.processor_time()?.saturating_sub(processor_start);
        let (per_second, per_processor_second) =
            (per(elapsed), per((elapsed * cores()).saturating_sub(taken)));
        let decision_times = self.attacks.time_decisions(args.attacks).await?;
        running_disturbance.stop()?;
        Ok(Measurement { per_second, per_processor_second, decision_times })
    }
}

fn cores() -> u32 {
    std::thread::available_parallelism().map_or(1, |cores| u32::try_from(cores.get()).unwrap_or(u32::MAX))
}

async fn send_all(mut sensor: SimulatedSensor) -> anyhow::Result<SimulatedSensor> {
    sensor.send_prepared(NO_LIMIT).await?;
    Ok(sensor)
}

impl FairnessFigures {
    fn of(disturbance: &'static str, case: &CaseMeasurements) -> anyhow::Result<Self> {
        let no_measurements = "nothing was measured";
        Ok(Self {
            disturbance,
            records_per_second: Spread::of(&case.speeds).context(no_measurements)?,
            speed: round(Spread::of(&case.relative_speeds).context(no_measurements)?.p50),
            decided_ms: Percentiles::of(&case.decision_times).context(no_measurements)?,
        })
    }

    fn meets_targets(&self) -> bool {
        self.speed >= MIN_RELATIVE_SPEED && self.decided_ms.p99 <= MAX_DECISION_MS
    }
}

fn table(figures: &[FairnessFigures], args: &FairnessArgs) -> String {
    let cores = cores();
    let mut table = format!(
        "| {} sensors judged on {cores} cores, disturbed by | records per second | share of their undisturbed speed | attack to decision, \
         median | p99 |\n|---|---|---|---|---|\n",
        args.sensors
    );
    for FairnessFigures { disturbance, records_per_second, speed, decided_ms } in figures {
        table.push_str(&format!(
            "| {disturbance} | {:.0} | {:.0} % | {:.1} ms | {:.1} ms |\n",
            records_per_second.p50,
            speed * 100.0,
            decided_ms.p50,
            decided_ms.p99
        ));
    }
    table.push_str(&format!(
        "\nTarget: at least {:.0} % of their speed, and at most {MAX_DECISION_MS:.0} ms at p99.",
        MIN_RELATIVE_SPEED * 100.0
    ));
    table
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn targets_are_met_if_the_speed_remains_and_decisions_are_quick() {
        let case = |parts: &[f64], decided: &[f64]| {
            let (parts, decided) = (parts.to_vec(), decided.to_vec());
            FairnessFigures::of(
                "a flood",
                &CaseMeasurements { speeds: vec![1.0], relative_speeds: parts, decision_times: decided },
            )
            .unwrap()
        };
        assert!(case(&[0.5, 0.9, 1.2], &[4.0, 150.0]).meets_targets());
        assert!(!case(&[0.5, 0.89, 1.2], &[4.0]).meets_targets());
        assert!(!case(&[1.0], &[4.0, 160.0]).meets_targets());
    }
}
