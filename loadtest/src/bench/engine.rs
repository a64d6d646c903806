//! Measures how many packets per second the engine processes from memory on one core, beside Suricata.

mod instructions;
pub mod measure;
pub mod mix;
pub mod recording;
pub mod suricata;

use crate::figures::write_section;
use anyhow::Context;
use clap::Args;
use measure::EngineMeasurement;
use mix::{Mix, MixKind};
use netguard_detect::evidence::MonitoredNetworks;
use netguard_sensor::pipeline::PipelineSettings;
use recording::Recording;
use serde::Serialize;
use std::{
    convert::Infallible,
    fmt::Write as _,
    fs::File,
    io::{BufWriter, Write as _},
    path::PathBuf,
    process::ExitCode,
    str::FromStr,
};

/// Options of `netguard-lab bench engine`.
#[derive(Debug, Clone, Args)]
pub struct EngineArgs {
    /// Traffic to measure with: `adversarial`, `ordinary`, or a capture file. May be given several times.
    #[arg(long, value_name = "adversarial|ordinary|FILE", default_values = ["adversarial", "ordinary"])]
    pub mix: Vec<TrafficSource>,
    /// Number of packets in a generated mix.
    #[arg(long, default_value_t = 2_000_000, value_parser = clap::value_parser!(u32).range(1_000..=20_000_000))]
    pub packets: u32,
    /// Seed of a generated mix. The same seed gives the same bytes.
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
    /// Number of rounds.
    #[arg(long, default_value_t = 7, value_parser = clap::value_parser!(u8).range(1..=100))]
    pub rounds: u8,
    /// Also count the instructions for each packet, with valgrind.
    #[arg(long)]
    pub instructions: bool,
    #[arg(long, hide = true)]
    only_passes: Option<u8>,
    /// Save the mix as a pcap file for other engines.
    #[arg(long, value_name = "FILE")]
    pub write: Option<PathBuf>,
    /// Write the figures to the section that is marked for them in this file, such as docs/benchmarks.md.
    #[arg(long, value_name = "FILE")]
    pub report: Option<PathBuf>,
    /// Print the result of each mix as a line of JSON.
    #[arg(long)]
    pub json: bool,
}

/// The source of the packets.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TrafficSource {
    Generated(MixKind),
    File(PathBuf),
}

impl FromStr for TrafficSource {
    type Err = Infallible;

    fn from_str(text: &str) -> Result<Self, Infallible> {
        Ok(match text {
            "adversarial" => Self::Generated(MixKind::Adversarial),
            "ordinary" => Self::Generated(MixKind::Ordinary),
            path => Self::File(path.into()),
        })
    }
}

impl TrafficSource {
    fn name(&self) -> String {
        match self {
            Self::Generated(MixKind::Adversarial) => "adversarial".to_owned(),
            Self::Generated(MixKind::Ordinary) => "ordinary".to_owned(),
            Self::File(path) => path.display().to_string(),
        }
    }

    /// Returns the instructions for each packet that NetGuard 0.1.0 needed. A capture file has none.
    const fn aim(&self) -> Option<u64> {
        match self {
            Self::Generated(MixKind::Adversarial) => Some(809),
            Self::Generated(MixKind::Ordinary) => Some(577),
            Self::File(_) => None,
        }
    }
}

/// The results of one mix.
#[derive(Debug, Clone, Serialize)]
pub struct EngineFigures {
    pub mix: String,
    pub packets: u64,
    /// Million packets per second of processor time.
    pub mpps: f64,
    pub instructions_per_packet: Option<u64>,
    pub instructions_aim: Option<u64>,
    pub ns_per_packet: f64,
    /// Time per packet in the first round, when tables are empty and memory must still be allocated.
    pub first_ns_per_packet: f64,
    /// Time with parsing of HTTP, TLS, DNS and other protocols, as a multiple of the time for headers alone.
    pub l7_ratio: f64,
    pub rss_mib: f64,
    /// The largest number of flows at any time.
    pub flows: usize,
    /// Allocations while processing packets, after the first round.
    pub allocations_per_packet: f64,
    /// Allocations for the records that go to the uplink ten times a second.
    pub flush_allocations_per_packet: f64,
    /// Speed of Suricata on the same packets, if it is installed, and how many times faster the
    /// engine is with its parsers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub suricata_mpps: Option<f64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub times_suricata: Option<f64>,
}

/// Fewer allocations per packet than this count as none: a table may still grow a last time.
const MAX_ALLOCATIONS_PER_PACKET: f64 = 0.001;

/// Limit for the time with application protocols, as a multiple of the time for headers alone.
const MAX_L7_RATIO: f64 = 2.0;
/// The engine must be at least this many times as fast as Suricata.
const MIN_TIMES_SURICATA: f64 = 10.0;

impl EngineFigures {
    fn new(source: &TrafficSource, packets: u64, measured: &EngineMeasurement) -> Self {
        #[expect(clippy::cast_precision_loss, reason = "counts far below 2^52")]
        let [count, bytes, processing, flushing] = [
            packets,
            measured.resident_bytes,
            measured.allocations.processing,
            measured.allocations.flushing,
        ]
        .map(|count| count as f64);
        let all_packets = count * f64::from(measured.rounds);
        Self {
            mix: source.name(),
            packets,
            mpps: round(count / measured.engine.as_secs_f64() / 1e6, 2),
            instructions_per_packet: None,
            instructions_aim: source.aim(),
            ns_per_packet: round(measured.engine.as_secs_f64() * 1e9 / count, 1),
            first_ns_per_packet: round(measured.first_round.as_secs_f64() * 1e9 / count, 1),
            l7_ratio: round(measured.l7_ratio, 3),
            rss_mib: round(bytes / f64::from(1 << 20), 1),
            flows: measured.flows,
            allocations_per_packet: round(processing / all_packets, 6),
            flush_allocations_per_packet: round(flushing / all_packets, 6),
            suricata_mpps: None,
            times_suricata: None,
        }
    }

    /// Returns whether all targets were met.
    #[must_use]
    pub fn meets_targets(&self) -> bool {
        let Some(target) = self.instructions_aim else { return true };
        self.instructions_per_packet.is_none_or(|instructions| instructions <= target)
            && self.allocations_per_packet < MAX_ALLOCATIONS_PER_PACKET
            && self.l7_ratio <= MAX_L7_RATIO
            && self.times_suricata.is_none_or(|times| times >= MIN_TIMES_SURICATA)
    }
}

fn round(value: f64, digits: i32) -> f64 {
    let scale = 10_f64.powi(digits);
    (value * scale).round() / scale
}

/// Measures and prints the results.
///
/// Errors: a file is not a capture or cannot be written, or the machine does not report its memory.
pub fn run(args: &EngineArgs) -> anyhow::Result<ExitCode> {
    anyhow::ensure!(args.write.is_none() || args.mix.len() == 1, "--write needs one --mix");
    let mut figures = Vec::new();
    for source in &args.mix {
        let (recording, settings) = load(source, args)?;
        if let Some(passes) = args.only_passes {
            instructions::run_passes(&recording, settings, passes);
            return Ok(ExitCode::SUCCESS);
        }
        if let Some(path) = &args.write {
            let file = File::create(path).with_context(|| format!("cannot write {}", path.display()))?;
            let mut out = BufWriter::with_capacity(1 << 20, file);
            recording.write_pcap(&mut out)?;
            out.flush().with_context(|| format!("cannot write {}", path.display()))?;
        }
        let measured = measure::run(&recording, &settings, args.rounds)?;
        let mut result = EngineFigures::new(source, recording.frames(), &measured);
        if args.instructions {
            let arguments = [
                format!("--mix={}", source.name()),
                format!("--packets={}", args.packets),
                format!("--seed={}", args.seed),
            ];
            result.instructions_per_packet =
                instructions::of_one_pass(&arguments)?.checked_div(result.packets);
        }
        if let Some(suricata) = suricata::find() {
            let mpps = suricata::run(&suricata, &recording)?;
            result.suricata_mpps = Some(round(mpps, 3));
            result.times_suricata = Some(round(result.mpps / result.l7_ratio / mpps, 1));
        }
        figures.push(result);
    }
    let table = table(&figures);
    println!("{table}");
    if let Some(path) = &args.report {
        let mixes: String = args.mix.iter().map(|mix| format!(" --mix {}", mix.name())).collect();
        let command = format!(
            "netguard-lab bench engine{mixes} --packets {} --seed {} --rounds {}",
            args.packets, args.seed, args.rounds
        );
        write_section(path, "engine", &command, &table)?;
    }
    if args.json {
        for result in &figures {
            println!("{}", serde_json::to_string(result)?);
        }
    }
    // Speed depends on the machine, so the exit code does not report it.
    if !figures.iter().all(EngineFigures::meets_targets) {
        eprintln!("an aim for speed is missed on this machine");
    }
    Ok(ExitCode::SUCCESS)
}

/// Loads the packets into memory, and returns them with the settings of the pipeline that processes them.
fn load(source: &TrafficSource, args: &EngineArgs) -> anyhow::Result<(Recording, PipelineSettings)> {
    Ok(match source {
        TrafficSource::Generated(kind) => {
            let mix = Mix { kind: *kind, packets: args.packets, seed: args.seed };
            (mix.generate(), PipelineSettings::live(Mix::monitored_networks(), args.seed))
        }
        TrafficSource::File(path) => {
            (Recording::read(path)?, PipelineSettings::live(MonitoredNetworks::Any, args.seed))
        }
    })
}

fn format_optional(value: Option<f64>) -> String {
    value.map_or("–".to_owned(), |value| format!("{value:.2}"))
}

fn table(figures: &[EngineFigures]) -> String {
    let mut table = "| mix | Mpps | instructions a packet | aim | with L7 | memory | flows at most | \
                     allocations per packet | Suricata, Mpps | times as fast |\n\
                     |---|---|---|---|---|---|---|---|---|---|\n"
        .to_owned();
    for figure in figures {
        let [instructions, aim] = [figure.instructions_per_packet, figure.instructions_aim]
            .map(|count| count.map_or("–".to_owned(), |count| count.to_string()));
        let _ = writeln!(
            table,
            "| {} | {:.2} | {instructions} | {aim} | × {:.2} | {:.1} MiB | {} | {:.4} | {} | {} |",
            figure.mix,
            figure.mpps,
            figure.l7_ratio,
            figure.rss_mib,
            figure.flows,
            figure.allocations_per_packet,
            format_optional(figure.suricata_mpps),
            format_optional(figure.times_suricata),
        );
    }
    table.truncate(table.trim_end().len());
    table
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_names_than_those_of_mixes_are_files() {
        assert_eq!("adversarial".parse(), Ok(TrafficSource::Generated(MixKind::Adversarial)));
        assert_eq!("some.pcap".parse(), Ok(TrafficSource::File("some.pcap".into())));
    }

    #[test]
    fn missed_targets_are_detected() {
        let measured = EngineMeasurement {
            engine: std::time::Duration::from_millis(20),
            l7_ratio: 1.5,
            first_round: std::time::Duration::from_millis(40),
            rounds: 2,
            flows: 7,
            resident_bytes: 3 << 20,
            allocations: measure::Allocations { processing: 0, flushing: 4_000 },
        };
        let adversarial =
            EngineFigures::new(&TrafficSource::Generated(MixKind::Adversarial), 100_000, &measured);
        assert!(adversarial.meets_targets());
        assert_eq!(
            (adversarial.mpps, adversarial.ns_per_packet, adversarial.flush_allocations_per_packet),
            (5.0, 200.0, 0.02)
        );
        assert!(!EngineFigures { instructions_per_packet: Some(810), ..adversarial }.meets_targets());
        assert!(EngineFigures::new(&TrafficSource::File("x".into()), 100_000, &measured).meets_targets());
        let allocating = EngineMeasurement {
            allocations: measure::Allocations { processing: 200_000, flushing: 0 },
            ..measured
        };
        assert!(
            !EngineFigures::new(&TrafficSource::Generated(MixKind::Adversarial), 100_000, &allocating)
                .meets_targets()
        );
        let slow = EngineMeasurement { l7_ratio: 2.1, ..measured };
        assert!(
            !EngineFigures::new(&TrafficSource::Generated(MixKind::Adversarial), 100_000, &slow)
                .meets_targets()
        );
    }
}
