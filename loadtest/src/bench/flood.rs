//! Floods the engine with millions of invented five-tuples and some real attackers, and measures memory,
//! detection of the attackers, and time per packet.
//!
//! A single pipeline with the limits of a sensor processes one wave after the other. Invariant: each
//! five-tuple of a wave occurs only once.

mod attack;
mod wave;

use super::engine::{
    measure::{Engine, processor_time},
    mix::{Mix, MixKind, SERVERS},
    recording::Recording,
};
use crate::{
    figures::{conclude, write_section},
    memory::memory_mib,
    traffic::{START_TIME, SentFrame, Traffic},
};
use anyhow::Context;
use attack::Attack;
use clap::Args;
use netguard_core::{decision::Proof, evidence::EvidenceRecord, subject::Subject, time::Timestamp};
use netguard_detect::packet::LinkType;
use netguard_sensor::{capture::Frame, pipeline::PipelineSettings};
use netguard_testkit::random::SeededRandom;
use serde::Serialize;
use std::{
    collections::BTreeMap, fmt::Write as _, net::IpAddr, path::PathBuf, process::ExitCode, time::Duration,
};
use wave::Wave;

/// Options of `netguard-lab bench flood`.
#[derive(Debug, Clone, Args)]
pub struct FloodArgs {
    /// Number of five-tuples in all waves together.
    #[arg(long, default_value_t = 10_000_000, value_parser = clap::value_parser!(u32).range(10_000..=1_000_000_000))]
    pub tuples: u32,
    /// Number of real attackers among them.
    #[arg(long, default_value_t = 600, value_parser = clap::value_parser!(u16).range(3..=10_000))]
    pub attackers: u16,
    /// Seed of the traffic.
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
    /// Print the result as one JSON object on the last line.
    #[arg(long)]
    pub json: bool,
    /// Write the figures to the section that is marked for them in this file, such as docs/benchmarks.md.
    #[arg(long)]
    pub write: Option<PathBuf>,
}

/// Targets: peak memory in MiB, share of attackers detected, and time per packet as a multiple of that for
/// ordinary traffic.
const MAX_PEAK_MIB: f64 = 256.0;
const MIN_DETECTED: f64 = 0.95;
const MAX_TIME_RATIO: f64 = 3.0;
/// Number of packets per second, in the time of the packets.
const PACKETS_PER_SECOND: u64 = 200_000;
/// Number of five-tuples that are generated at once, before they are processed. They need some megabytes of
/// memory.
const TUPLES_PER_STEP: u32 = 20_000;
/// Number of packets of ordinary traffic, with which the waves are compared.
const ORDINARY_PACKETS: u32 = 250_000;
/// Number of rounds of ordinary traffic, both before and after the waves.
const ORDINARY_ROUNDS: usize = 3;

/// The results of one wave.
#[derive(Debug, Clone, Serialize)]
pub struct WaveFigures {
    pub wave: &'static str,
    pub tuples: u32,
    pub packets: u64,
    pub ns_per_packet: f64,
    /// Time per packet as a multiple of that for ordinary traffic.
    pub ratio: f64,
}

/// The results of all waves.
#[derive(Debug, Clone, Serialize)]
pub struct FloodFigures {
    pub tuples: u32,
    pub packets: u64,
    /// Peak of the program's resident memory.
    pub peak_mib: f64,
    pub attackers: usize,
    /// Number of attackers with a record that proves a handshake.
    pub seen: usize,
    pub flows: usize,
    pub ordinary_ns_per_packet: f64,
    pub waves: Vec<WaveFigures>,
    /// Number of dropped items, by "stage.reason".
    pub counts: BTreeMap<&'static str, u64>,
}

impl FloodFigures {
    fn meets_targets(&self) -> bool {
        self.peak_mib <= MAX_PEAK_MIB && ratio_of(self.seen, self.attackers) >= MIN_DETECTED
    }
}

/// Measures and prints the results.
///
/// Errors: the machine does not report the resident memory.
pub fn run(args: &FloodArgs) -> anyhow::Result<ExitCode> {
    let figures = measure(args.tuples, args.attackers, args.seed)?;
    let table = table(&figures);
    println!("{table}");
    if let Some(path) = &args.write {
        let command = format!(
            "netguard-lab bench flood --tuples {} --attackers {} --seed {}",
            args.tuples, args.attackers, args.seed
        );
        write_section(path, "flood", &command, &table)?;
    }
    crate::bench::note_aims(figures.waves.iter().all(|wave| wave.ratio <= MAX_TIME_RATIO));
    conclude(&figures, figures.meets_targets(), args.json)
}

fn measure(tuples: u32, attackers: u16, seed: u64) -> anyhow::Result<FloodFigures> {
    let ordinary_before = measure_ordinary(seed);
    reset_peak_memory()?;
    let mut run = FloodRun::new(tuples, attackers, seed);
    let waves: Vec<_> = Wave::ALL
        .into_iter()
        .map(|(wave, share)| (wave, u32::try_from(u64::from(tuples) * u64::from(share) / 100).unwrap_or(0)))
        .map(|(wave, tuples)| (wave, tuples, run.run_wave(wave, tuples)))
        .collect();
    run.finish();
    let peak_mib = memory_mib(std::process::id(), "VmHWM")?;
    let ordinary_time = f64::midpoint(ordinary_before, measure_ordinary(seed));
    let counts = run.engine.pipeline.counters();
    Ok(FloodFigures {
        tuples,
        packets: waves.iter().map(|(_, _, (packets, _))| packets).sum(),
        peak_mib: round(peak_mib),
        attackers: run.detected.len(),
        seen: run.detected.values().filter(|detected| **detected).count(),
        flows: run.most_flows,
        ordinary_ns_per_packet: round(ordinary_time),
        waves: waves
            .into_iter()
            .map(|(wave, tuples, (packets, processor_time))| {
                let time_per_packet = processor_time.as_secs_f64() * 1e9 / to_f64(packets.max(1));
                WaveFigures {
                    wave: wave.name(),
                    tuples,
                    packets,
                    ns_per_packet: round(time_per_packet),
                    ratio: (time_per_packet / ordinary_time * 100.0).round() / 100.0,
                }
            })
            .collect(),
        counts: counts.into_iter().map(|(name, (count, _))| (name, count)).collect(),
    })
}

/// Returns the nanoseconds for a packet of ordinary traffic. Median of all rounds.
fn measure_ordinary(seed: u64) -> f64 {
    let recording = Mix { kind: MixKind::Ordinary, packets: ORDINARY_PACKETS, seed }.generate();
    let mut engine = Engine::new(PipelineSettings::live(Mix::monitored_networks(), seed));
    engine.process_again(&recording);
    let mut rounds = [0.0; ORDINARY_ROUNDS];
    for round in &mut rounds {
        engine.expire_flows();
        *round = processor_time(|| engine.process_again(&recording)).as_secs_f64() * 1e9
            / f64::from(ORDINARY_PACKETS);
    }
    rounds.sort_by(f64::total_cmp);
    rounds.get(ORDINARY_ROUNDS / 2).copied().unwrap_or(f64::NAN)
}

/// Resets the peak of the resident memory, so that only later use counts (proc_pid_clear_refs(5)).
fn reset_peak_memory() -> anyhow::Result<()> {
    std::fs::write("/proc/self/clear_refs", "5").context("cannot reset the peak of memory")
}

/// The engine and the state of the generated traffic.
#[derive(Debug)]
struct FloodRun {
    engine: Engine,
    dice: SeededRandom,
    /// The number of the next five-tuple, and the number of packets so far.
    next_tuple: u32,
    packets: u64,
    /// The attackers' packets. The next one is the last element.
    attack_packets: Vec<SentFrame>,
    detected: BTreeMap<IpAddr, bool>,
    most_flows: usize,
}

impl FloodRun {
    fn new(tuples: u32, attackers: u16, seed: u64) -> Self {
        // Somewhat less than the real duration, since two-way waves have more packets.
        let duration = Duration::from_micros(u64::from(tuples) * 1_000_000 / PACKETS_PER_SECOND);
        let mut traffic = Traffic::new(SERVERS, duration + 2 * attack::MAX_DURATION, seed);
        let mut detected = BTreeMap::new();
        for number in 0..attackers {
            let attacker = attack::address(number);
            let attack = Attack::ALL.get(usize::from(number) % Attack::ALL.len()).copied();
            let start = traffic.dice.duration(Duration::ZERO, duration.saturating_sub(attack::MAX_DURATION));
            traffic.once("attack", start, move |traffic| {
                attack::run(traffic, attack.unwrap_or(Attack::Scan), attacker);
            });
            detected.insert(attacker, false);
        }
        let mut attack_packets: Vec<_> = std::iter::from_fn(|| traffic.next()).collect();
        attack_packets.reverse();
        let engine = Engine::new(PipelineSettings::live(Mix::monitored_networks(), seed));
        Self {
            engine,
            dice: traffic.dice,
            next_tuple: 0,
            packets: 0,
            attack_packets,
            detected,
            most_flows: 0,
        }
    }

    /// Processes one wave with the attackers in it. Returns the number of packets and the processor time.
    fn run_wave(&mut self, wave: Wave, tuples: u32) -> (u64, Duration) {
        let (mut packets, mut processor_time, mut remaining) = (0, Duration::ZERO, tuples);
        while remaining > 0 {
            let count = remaining.min(TUPLES_PER_STEP);
            remaining -= count;
            let recording = self.generate(wave, count);
            packets += recording.frames();
            processor_time += self.process(&recording);
        }
        (packets, processor_time)
    }

    fn generate(&mut self, wave: Wave, tuples: u32) -> Recording {
        let mut recording = Recording::with_capacity(0, 6 << 20);
        let Self { dice: random, next_tuple: next, packets, attack_packets, .. } = self;
        for _ in 0..tuples {
            wave.generate(*next, random, &mut |bytes| {
                let now = Timestamp::from_micros(
                    START_TIME.as_micros() + *packets * 1_000_000 / PACKETS_PER_SECOND,
                );
                while let Some(sent) = attack_packets.pop_if(|sent| sent.at <= now) {
                    push(&mut recording, sent.at, &sent.bytes);
                }
                push(&mut recording, now, bytes);
                *packets += 1;
            });
            *next += 1;
        }
        recording
    }

    fn process(&mut self, recording: &Recording) -> Duration {
        let Self { engine, detected, .. } = self;
        let processor_time = processor_time(|| {
            engine.process(recording, Duration::ZERO, |records| mark_detected(detected, &records))
        });
        self.most_flows = self.most_flows.max(self.engine.pipeline.flows());
        processor_time
    }

    /// Processes the records that are flushed at the end.
    fn finish(&mut self) {
        let records = self.engine.pipeline.finish();
        mark_detected(&mut self.detected, &records);
    }
}

fn push(recording: &mut Recording, at: Timestamp, bytes: &[u8]) {
    let length = u32::try_from(bytes.len()).unwrap_or(u32::MAX);
    recording.push(&Frame::new(at, LinkType::Ethernet, bytes, length));
}

/// Marks the attackers whose handshake these records prove.
fn mark_detected(detected: &mut BTreeMap<IpAddr, bool>, records: &[EvidenceRecord]) {
    for record in records.iter().filter(|record| record.proof >= Proof::Handshake) {
        if let Subject::Source(address) = &record.subject
            && let Some(detected) = detected.get_mut(address)
        {
            *detected = true;
        }
    }
}

#[expect(clippy::cast_precision_loss, reason = "counts far below 2^52")]
fn to_f64(count: u64) -> f64 {
    count as f64
}

fn ratio_of(count: usize, total: usize) -> f64 {
    let [count, total] = [count, total.max(1)].map(|count| u64::try_from(count).unwrap_or(0));
    to_f64(count) / to_f64(total)
}

fn round(value: f64) -> f64 {
    (value * 10.0).round() / 10.0
}

fn table(figures: &FloodFigures) -> String {
    let mut table = format!(
        "| {} different five-tuples | measured | target |\n|---|---|---|\n\
         | peak resident memory of the whole program | {:.0} MiB | {MAX_PEAK_MIB:.0} MiB |\n\
         | real attackers detected | {} of {} | {:.0} % |\n| flows at most | {} | – |\n\
         | time per packet of ordinary traffic | {:.0} ns | – |\n",
        figures.tuples,
        figures.peak_mib,
        figures.seen,
        figures.attackers,
        MIN_DETECTED * 100.0,
        figures.flows,
        figures.ordinary_ns_per_packet,
    );
    for wave in &figures.waves {
        let _ = writeln!(
            table,
            "| {} | {:.0} ns, × {:.2} | × {MAX_TIME_RATIO:.0} |",
            wave.wave, wave.ns_per_packet, wave.ratio
        );
    }
    table.truncate(table.trim_end().len());
    table
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_attacker_is_detected_if_there_is_capacity() {
        let mut run = FloodRun::new(1_000_000, 30, 4);
        let max_duration = Duration::from_secs(6);
        let mut recording = Recording::default();
        while let Some(sent) = run.attack_packets.pop() {
            push(&mut recording, sent.at, &sent.bytes);
        }
        assert!(recording.frames() > 2_500 && recording.span() < max_duration);
        run.process(&recording);
        run.finish();
        let undetected: Vec<_> = run.detected.iter().filter(|(_, is_detected)| !**is_detected).collect();
        assert!(undetected.is_empty(), "{undetected:?}");
        assert_eq!(run.engine.pipeline.counters().get("flow.bad_sequence"), None);
    }

    #[test]
    fn a_small_flood_is_processed_completely() {
        let mut run = FloodRun::new(10_000, 3, 4);
        let (packets, processor_time) = run.run_wave(Wave::OpenedConnection, 1_000);
        assert!(packets >= 3_000 && processor_time > Duration::ZERO);
        assert_eq!(run.next_tuple, 1_000);
    }
}
