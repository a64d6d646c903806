//! Measures live capture over a veth pair: whether every frame is seen, and how long a frame takes compared
//! with a minimal reader.
//!
//! The sender sends a mix as fast as one core can, or at a given rate. The other end is first observed by the
//! sensor's own capture threads, with their ring and all processing of a frame, and then by a reader that
//! only calls `recv` for each frame. Invariant: both receive the same packets in the same run, in alternating
//! rounds.

mod beside_logs;
pub(crate) mod cpu_time;
mod endpoints;
mod growing_log;
mod log_load;
mod log_neighbour;
mod sensor_round;

pub use log_neighbour::{LogNeighbourArgs, run as run_log_neighbour};

use super::engine::mix::{Mix, MixKind};
use crate::{
    bench::engine::recording::Recording,
    figures::write_section,
    world::{become_root, pair::NamespacePair, tools},
};
use clap::Args;
use sensor_round::Neighbour;
use serde::Serialize;
use std::{
    fmt::Write as _,
    path::PathBuf,
    process::ExitCode,
    sync::{atomic::AtomicBool, atomic::Ordering},
    thread,
    time::Duration,
};

/// Options of `netguard-lab bench capture`.
#[derive(Debug, Clone, Args)]
pub struct CaptureArgs {
    /// Traffic mixes to send. May be given several times.
    #[arg(long, value_enum, default_values = ["adversarial", "ordinary"])]
    pub mix: Vec<MixKind>,
    /// How long the sender sends in each round, once for the sensor and once for the reader.
    #[arg(long = "lasting", default_value = "4s", value_parser = humantime::parse_duration)]
    pub lasting: Duration,
    /// Number of rounds.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..=50))]
    pub rounds: u8,
    /// Number of capture threads among which the kernel distributes the flows.
    #[arg(long, default_value_t = 1)]
    pub workers: usize,
    /// Maximum number of frames to send per second. Default: as many as one core can.
    #[arg(long, value_parser = clap::value_parser!(u32).range(1_000..))]
    pub rate: Option<u32>,
    /// Seed of the traffic mix.
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
    /// Measure instead how much more a frame costs while the sensor also reads an access log as fast as it can. Each
    /// round has the same packets three times: alone, beside the log, and beside another program that reads it.
    #[arg(long)]
    pub logs: bool,
    /// Print the result as one JSON object on the last line.
    #[arg(long)]
    pub json: bool,
    /// Write the figures to the section that is marked for them in this file, such as docs/benchmarks.md.
    #[arg(long)]
    pub write: Option<PathBuf>,
}

/// Number of packets in the mix, which is sent repeatedly.
const PACKETS: u32 = 300_000;
/// The address of the observed host, in the network of the mix's servers.
const OBSERVED_ADDRESS: &str = "10.20.0.1/16";
/// The sending rate below which the result is not meaningful, in million frames per second; and the limit for
/// the time per frame, as a multiple of the time that the minimal reader needs.
const TARGET_MPPS: f64 = 0.3;
const TARGET_RATIO: f64 = 1.0 / 6.0;

/// The results of one mix over all rounds.
#[derive(Debug, Clone, Serialize)]
pub struct CaptureFigures {
    pub mix: MixKind,
    pub workers: usize,
    /// Frames that arrived at the observed interface while the sensor was capturing.
    pub sent: u64,
    pub seen: u64,
    pub lost: u64,
    pub mpps: f64,
    /// Records that were passed to the uplink.
    pub records: u64,
    /// Processor time per frame, in nanoseconds, of all capture threads and of the reader. Median of all
    /// rounds.
    pub sensor_ns_per_frame: f64,
    pub reader_ns_per_frame: f64,
    pub ratio: f64,
}

impl CaptureArgs {
    fn command(&self) -> String {
        let lasting = humantime::format_duration(self.lasting);
        format!(
            "netguard-lab bench capture --lasting {lasting} --rounds {} --workers {} --seed {}{}{}",
            self.rounds,
            self.workers,
            self.seed,
            self.rate.map(|rate| format!(" --rate {rate}")).unwrap_or_default(),
            if self.logs { " --logs" } else { "" }
        )
    }
}

impl CaptureFigures {
    fn new(mix: MixKind, workers: usize) -> Self {
        Self {
            mix,
            workers,
            sent: 0,
            seen: 0,
            lost: 0,
            mpps: 0.0,
            records: 0,
            sensor_ns_per_frame: 0.0,
            reader_ns_per_frame: 0.0,
            ratio: 0.0,
        }
    }

    fn meets_targets(&self) -> bool {
        self.lost == 0 && self.mpps >= TARGET_MPPS && self.ratio <= TARGET_RATIO
    }
}

/// Measures and prints the results.
///
/// Errors: this needs root and `ip`.
pub fn run(args: &CaptureArgs) -> anyhow::Result<ExitCode> {
    become_root()?;
    tools::require(tools::WORLD, false)?;
    let pair = NamespacePair::create(OBSERVED_ADDRESS)?;
    if args.logs {
        return beside_logs::run(&pair, args);
    }
    let measured: Vec<CaptureFigures> =
        args.mix.iter().map(|mix| measure(&pair, *mix, args)).collect::<anyhow::Result<_>>()?;
    let table = table(&measured);
    println!("{table}");
    if let Some(path) = &args.write {
        write_section(path, "capture", &args.command(), &table)?;
    }
    if args.json {
        for figures in &measured {
            println!("{}", serde_json::to_string(figures)?);
        }
    }
    crate::bench::note_aims(measured.iter().all(CaptureFigures::meets_targets));
    Ok(ExitCode::SUCCESS)
}

/// Measures the sensor and the reader with the same packets, in alternating rounds.
fn measure(pair: &NamespacePair, mix: MixKind, args: &CaptureArgs) -> anyhow::Result<CaptureFigures> {
    let recording = Mix { kind: mix, packets: PACKETS, seed: args.seed }.generate();
    let (mut sensor, mut reader, mut ratios) = (Vec::new(), Vec::new(), Vec::new());
    let (mut figures, mut sending) = (CaptureFigures::new(mix, args.workers), 0.0);
    for _ in 0..args.rounds {
        let round =
            pair.observed.within(|| sensor_round::measure(pair, &recording, args, Neighbour::Nothing))??;
        let (frames, reader_time) = measure_reader(pair, &recording, args)?;
        figures.sent += round.arrived;
        figures.seen += round.seen;
        figures.records += round.records;
        sending += round.sending_time.as_secs_f64();
        sensor.push(round.nanoseconds_per_frame());
        reader.push(nanoseconds_per_frame(reader_time, frames));
        ratios.push(round.nanoseconds_per_frame() / nanoseconds_per_frame(reader_time, frames));
    }
    figures.lost = figures.sent.saturating_sub(figures.seen);
    figures.mpps = to_f64(figures.sent) / sending / 1e6;
    figures.sensor_ns_per_frame = median(&mut sensor);
    figures.reader_ns_per_frame = median(&mut reader);
    figures.ratio = median(&mut ratios);
    Ok(figures)
}

/// Measures the reader. Returns the number of frames and the processor time.
fn measure_reader(
    pair: &NamespacePair,
    recording: &Recording,
    args: &CaptureArgs,
) -> anyhow::Result<(u64, Duration)> {
    let stop = AtomicBool::new(false);
    thread::scope(|scope| {
        let reader = scope.spawn(|| pair.observed.within(|| endpoints::read_frames(&stop)));
        let send_result =
            pair.sender.within(|| endpoints::send_repeatedly(recording, args.lasting, args.rate));
        stop.store(true, Ordering::Relaxed);
        let result = reader.join().map_err(|_| anyhow::anyhow!("the reader panicked"))???;
        send_result??;
        Ok(result)
    })
}

#[expect(clippy::cast_precision_loss, reason = "counts far below 2^52")]
fn to_f64(count: u64) -> f64 {
    count as f64
}

fn nanoseconds_per_frame(used: Duration, frames: u64) -> f64 {
    used.as_secs_f64() * 1e9 / to_f64(frames.max(1))
}

fn median(values: &mut [f64]) -> f64 {
    values.sort_by(f64::total_cmp);
    values.get(values.len() / 2).copied().unwrap_or(f64::NAN)
}

fn mix_name(mix: MixKind) -> &'static str {
    match mix {
        MixKind::Adversarial => "adversarial",
        MixKind::Ordinary => "ordinary",
    }
}

fn table(measured: &[CaptureFigures]) -> String {
    let mut table =
        "| over a veth pair | sent | frames | lost | sensor, per frame | minimal reader, per frame | ratio |\n\
                     |---|---|---|---|---|---|---|\n"
            .to_owned();
    for figures in measured {
        let mix = mix_name(figures.mix);
        let _ = writeln!(
            table,
            "| {mix} mix | {:.2} Mpps | {} | {} | {:.0} ns | {:.0} ns | {:.3} |",
            figures.mpps,
            figures.sent,
            figures.lost,
            figures.sensor_ns_per_frame,
            figures.reader_ns_per_frame,
            figures.ratio,
        );
    }
    let _ = write!(table, "| target | ≥ {TARGET_MPPS} Mpps | | 0 | | | ≤ {TARGET_RATIO:.3} |");
    table
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_target_must_be_met() {
        let good = CaptureFigures { mpps: 0.5, ratio: 0.1, ..CaptureFigures::new(MixKind::Ordinary, 1) };
        assert!(good.meets_targets());
        for bad in [
            CaptureFigures { lost: 1, ..good.clone() },
            CaptureFigures { mpps: 0.2, ..good.clone() },
            CaptureFigures { ratio: 0.2, ..good },
        ] {
            assert!(!bad.meets_targets(), "{bad:?}");
        }
    }
}
