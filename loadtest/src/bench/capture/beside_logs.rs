//! Measures how much more processor time a frame takes while the sensor also reads a log at full speed.
//!
//! On a small machine a frame costs more beside any busy program, since that evicts the caches of the capture thread.
//! So the same frames are also measured beside another program, which reads the same log and uses as much of a
//! processor. What logs cost beyond that is the sensor's own doing.
//!
//! Invariant: all three are measured in each round, with the same frames at the same rate, in alternating order.

use super::{
    CaptureArgs, PACKETS, median, mix_name,
    sensor_round::{self, Neighbour, SensorRound},
};
use crate::{
    bench::engine::{
        mix::{Mix, MixKind},
        recording::Recording,
    },
    figures::{Quartiles, write_section},
    world::pair::NamespacePair,
};
use anyhow::Context;
use serde::Serialize;
use std::{fmt::Write as _, process::ExitCode};

/// Frames per second, unless the options say otherwise: more than a gigabit per second, and little enough that the
/// sender achieves it beside the readers of the log. At a lower rate each frame would cost more by itself.
const RATE: u32 = 200_000;
/// The limit for the processor time that a frame takes beside the log, as a multiple of that beside another program.
const TARGET: f64 = 1.02;

/// What a frame costs beside a neighbour.
#[derive(Debug, Clone, Copy, PartialEq, Serialize)]
struct NeighbourFigures {
    /// The share of a processor that the neighbour used. Median of all rounds.
    processors: f64,
    lost: u64,
    /// Processor time per frame in nanoseconds. Median of all rounds.
    ns_per_frame: f64,
}

/// The results of one mix.
#[derive(Debug, Clone, PartialEq, Serialize)]
struct BesideLogsFigures {
    mix: MixKind,
    frames_per_second: f64,
    /// Lines that the sensor read.
    lines_per_second: f64,
    alone: NeighbourFigures,
    beside_logs: NeighbourFigures,
    beside_other_program: NeighbourFigures,
    /// Processor time per frame beside the log, as a multiple of that alone.
    to_alone: Quartiles,
    /// The same as a multiple of that beside the other program.
    to_other_program: Quartiles,
}

impl BesideLogsFigures {
    /// Whether reading logs loses no frames, and costs no more than any other program would.
    fn meets_targets(&self) -> bool {
        let lost_anyway = self.alone.lost.max(self.beside_other_program.lost);
        self.beside_logs.lost <= lost_anyway && self.to_other_program.median <= TARGET
    }
}

/// The rounds of one mix. Those with the same index were measured together.
#[derive(Debug, Default)]
struct Rounds {
    alone: Vec<SensorRound>,
    beside_logs: Vec<SensorRound>,
    beside_other_program: Vec<SensorRound>,
}

/// Measures and prints the results.
pub(super) fn run(pair: &NamespacePair, args: &CaptureArgs) -> anyhow::Result<ExitCode> {
    let args = CaptureArgs { rate: args.rate.or(Some(RATE)), ..args.clone() };
    let measured: Vec<BesideLogsFigures> =
        args.mix.iter().map(|mix| measure(pair, *mix, &args)).collect::<anyhow::Result<_>>()?;
    let table = table(&measured);
    println!("{table}");
    if let Some(path) = &args.write {
        write_section(path, "logs capture", &args.command(), &table)?;
    }
    if args.json {
        for figures in &measured {
            println!("{}", serde_json::to_string(figures)?);
        }
    }
    crate::bench::note_aims(measured.iter().all(BesideLogsFigures::meets_targets));
    Ok(ExitCode::SUCCESS)
}

fn measure(pair: &NamespacePair, mix: MixKind, args: &CaptureArgs) -> anyhow::Result<BesideLogsFigures> {
    let recording = Mix { kind: mix, packets: PACKETS, seed: args.seed }.generate();
    let measure = |neighbour| measure_round(pair, &recording, args, neighbour);
    // The first round only finds out how much of a processor the log takes.
    let mut processors = measure(Neighbour::LogReading)?.neighbour_processors;
    let mut rounds = Rounds::default();
    for number in 0..args.rounds {
        let mut neighbours = [Neighbour::Nothing, Neighbour::LogReading, Neighbour::OtherProgram(processors)];
        // The order alternates, because other load on the machine may favour the first one.
        if number % 2 == 1 {
            neighbours.reverse();
        }
        for neighbour in neighbours {
            let round = measure(neighbour)?;
            match neighbour {
                Neighbour::Nothing => rounds.alone.push(round),
                Neighbour::LogReading => {
                    processors = round.neighbour_processors;
                    rounds.beside_logs.push(round);
                }
                Neighbour::OtherProgram(_) => rounds.beside_other_program.push(round),
            }
        }
    }
    rounds.figures(mix)
}

fn measure_round(
    pair: &NamespacePair,
    recording: &Recording,
    args: &CaptureArgs,
    neighbour: Neighbour,
) -> anyhow::Result<SensorRound> {
    pair.observed.within(|| sensor_round::measure(pair, recording, args, neighbour))?
}

impl Rounds {
    fn figures(&self, mix: MixKind) -> anyhow::Result<BesideLogsFigures> {
        let Self { alone, beside_logs, beside_other_program } = self;
        let ratios = |others: &[SensorRound]| {
            let pairs = beside_logs.iter().zip(others);
            let ratios: Vec<f64> = pairs
                .map(|(logs, other)| logs.nanoseconds_per_frame() / other.nanoseconds_per_frame())
                .collect();
            Quartiles::of(&ratios).context("nothing was measured")
        };
        Ok(BesideLogsFigures {
            mix,
            frames_per_second: median_of(beside_logs, |round| {
                super::to_f64(round.arrived) / round.sending_time.as_secs_f64()
            }),
            lines_per_second: median_of(beside_logs, |round| round.lines_per_second),
            alone: NeighbourFigures::of(alone),
            beside_logs: NeighbourFigures::of(beside_logs),
            beside_other_program: NeighbourFigures::of(beside_other_program),
            to_alone: ratios(alone)?,
            to_other_program: ratios(beside_other_program)?,
        })
    }
}

impl NeighbourFigures {
    fn of(rounds: &[SensorRound]) -> Self {
        Self {
            processors: median_of(rounds, |round| round.neighbour_processors),
            lost: rounds.iter().map(SensorRound::lost).sum(),
            ns_per_frame: median_of(rounds, SensorRound::nanoseconds_per_frame),
        }
    }
}

fn median_of(rounds: &[SensorRound], value: impl Fn(&SensorRound) -> f64) -> f64 {
    median(&mut rounds.iter().map(value).collect::<Vec<_>>())
}

fn table(measured: &[BesideLogsFigures]) -> String {
    let mut table = "| capture threads | processors used beside them | frames lost | time per frame |\n\
                     |---|---|---|---|\n"
        .to_owned();
    for figures in measured {
        let (mix, thousands) = (mix_name(figures.mix), figures.frames_per_second / 1e3);
        let log = format!("beside a log, {:.0} lines per second", figures.lines_per_second);
        for (neighbour, NeighbourFigures { processors, lost, ns_per_frame }) in [
            (format!("{mix} mix, {thousands:.0},000 frames per second"), figures.alone),
            (log, figures.beside_logs),
            ("beside another program that reads this log".to_owned(), figures.beside_other_program),
        ] {
            let _ = writeln!(table, "| {neighbour} | {processors:.2} | {lost} | {ns_per_frame:.0} ns |");
        }
    }
    for figures in measured {
        let _ = write!(
            table,
            "\n{} mix: a frame costs {} × as much beside a log as alone, and {} × as much as beside the other program \
             (target: at most {TARGET}). These are medians and quartiles of all rounds.\n",
            mix_name(figures.mix),
            figures.to_alone,
            figures.to_other_program,
        );
    }
    table.truncate(table.trim_end().len());
    table
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    fn round(nanoseconds: u64, lost: u64) -> SensorRound {
        SensorRound {
            arrived: 1_000 + lost,
            seen: 1_000,
            sending_time: Duration::from_millis(5),
            cpu_time: Duration::from_nanos(nanoseconds * 1_000),
            ..SensorRound::default()
        }
    }

    fn figures(beside_logs: SensorRound) -> BesideLogsFigures {
        let rounds = Rounds {
            alone: vec![round(200, 0); 3],
            beside_logs: vec![beside_logs; 3],
            beside_other_program: vec![round(240, 2); 3],
        };
        rounds.figures(MixKind::Ordinary).unwrap()
    }

    #[test]
    fn logs_may_cost_as_much_as_any_other_program() {
        let like_others = figures(round(240, 2));
        assert!((like_others.to_alone.median - 1.2).abs() < 1e-9, "{like_others:?}");
        assert!(like_others.meets_targets());
        assert!(!figures(round(260, 0)).meets_targets(), "8 % more than beside another program");
        assert!(!figures(round(240, 3)).meets_targets(), "more frames are lost");
    }

    #[test]
    fn the_table_has_each_neighbour() {
        let table = table(&[figures(round(240, 0))]);
        assert!(table.contains("| ordinary mix, 200,000 frames per second | 0.00 | 0 | 200 ns |"), "{table}");
        assert!(table.contains("1.200 (1.200 – 1.200) × as much beside a log as alone"), "{table}");
    }
}
