//! Measures the engine with and without the parsers of payloads, in alternating rounds.
//!
//! Invariants: compared figures are measured one right after the other in the same run. Only the processor
//! time of the measuring thread counts, so that other programs have little influence. The engine keeps its
//! state from round to round, like a sensor that runs for a long time.

use super::recording::Recording;
use crate::cpu_time;
use netguard_core::{evidence::EvidenceRecord, time::Timestamp};
use netguard_detect::application::ApplicationLimits;
use netguard_sensor::pipeline::{FLUSH_INTERVAL, Pipeline, PipelineSettings};
use std::{hint::black_box, time::Duration};

/// Number of frames that are processed at once: about as many as a block of the capture ring contains.
const FRAMES_PER_BLOCK: usize = 256;
/// Pause between the rounds, in the time of the packets.
const ROUND_PAUSE: Duration = Duration::from_millis(10);
/// Longer than any flow remains in the table without a packet.
const EXPIRY_TIME: Duration = Duration::from_secs(700);

/// The results of all rounds. Each figure is the median.
#[derive(Debug, Clone, Copy)]
pub struct EngineMeasurement {
    /// Processor time for all frames.
    pub engine: Duration,
    /// The time of an engine that also parses application protocols, divided by the time of one that does
    /// not.
    pub l7_ratio: f64,
    /// The engine's first round, when tables are empty and memory must still be allocated.
    pub first_round: Duration,
    /// Number of rounds, without the first one.
    pub rounds: u8,
    pub flows: usize,
    /// Resident memory of the engine after the first round.
    pub resident_bytes: u64,
    /// Allocations in all rounds but the first.
    pub allocations: Allocations,
}

/// Numbers of allocations while frames are processed, and while records are flushed.
#[derive(Debug, Clone, Copy, Default)]
pub struct Allocations {
    pub processing: u64,
    pub flushing: u64,
}

/// Runs the engine `rounds` times, after a first round that fills the tables.
///
/// Errors: the machine does not report the resident memory.
pub fn run(
    recording: &Recording,
    settings: &PipelineSettings,
    rounds: u8,
) -> anyhow::Result<EngineMeasurement> {
    let before = resident_bytes()?;
    let mut engine = Engine::new(settings.clone());
    let first = processor_time(|| engine.process_again(recording));
    engine.allocations = Allocations::default();
    let bytes = resident_bytes()?;
    // The same settings as in sensors that write no records for other tools.
    let application = Some(ApplicationLimits::default());
    let l7_settings = PipelineSettings { application, transactions: false, ..settings.clone() };
    let mut l7_engine = Engine::new(l7_settings);
    l7_engine.process_again(recording);
    let mut engine_times = Vec::new();
    let mut l7_ratios = Vec::new();
    for _ in 0..rounds.max(1) {
        engine.expire_flows();
        l7_engine.expire_flows();
        let engine = processor_time(|| engine.process_again(recording));
        let l7_time = processor_time(|| l7_engine.process_again(recording));
        l7_ratios.push(l7_time.as_secs_f64() / engine.as_secs_f64().max(f64::MIN_POSITIVE));
        engine_times.push(engine);
    }
    l7_ratios.sort_by(f64::total_cmp);
    Ok(EngineMeasurement {
        engine: median(&mut engine_times),
        l7_ratio: l7_ratios.get(l7_ratios.len() / 2).copied().unwrap_or(0.0),
        first_round: first,
        rounds: rounds.max(1),
        flows: engine.max_flows,
        resident_bytes: bytes.saturating_sub(before),
        allocations: engine.allocations,
    })
}

/// A pipeline that is called in the same way as by a capture thread.
#[derive(Debug)]
pub(crate) struct Engine {
    pub(crate) pipeline: Pipeline,
    /// The delay of the current round's frames, compared with their recorded times.
    delay: Duration,
    flush_at: Option<Timestamp>,
    max_flows: usize,
    allocations: Allocations,
}

impl Engine {
    pub(crate) fn new(settings: PipelineSettings) -> Self {
        Self {
            pipeline: Pipeline::new(settings),
            delay: Duration::ZERO,
            flush_at: None,
            max_flows: 0,
            allocations: Allocations::default(),
        }
    }

    /// Processes all frames again, with later times than in the previous round.
    pub(crate) fn process_again(&mut self, recording: &Recording) {
        self.process(recording, self.delay, |records| drop(black_box(records)));
        self.delay += recording.span() + ROUND_PAUSE;
    }

    /// Lets all flows expire. Otherwise the frames of the next round would be processed as retransmissions,
    /// which takes longer.
    pub(crate) fn expire_flows(&mut self) {
        self.delay += EXPIRY_TIME;
        drop(black_box(self.pipeline.flush(self.pipeline.now().saturating_add(EXPIRY_TIME))));
    }

    /// Processes all frames with this delay. `each` receives the records that would go to the uplink.
    pub(crate) fn process(
        &mut self,
        recording: &Recording,
        delay: Duration,
        mut on_records: impl FnMut(Vec<EvidenceRecord>),
    ) {
        let mut before_processing = allocations();
        let mut frames = black_box(recording).frames_delayed_by(delay);
        loop {
            let mut last_time = None;
            let batch = frames.by_ref().take(FRAMES_PER_BLOCK);
            self.pipeline.push_all(batch.inspect(|frame| last_time = Some(frame.at)));
            let Some(last_time) = last_time else { break };
            let flush_time = *self.flush_at.get_or_insert_with(|| last_time.saturating_add(FLUSH_INTERVAL));
            if last_time < flush_time && !self.pipeline.is_hot() {
                continue;
            }
            let before_flush = allocations();
            self.allocations.processing += before_flush - before_processing;
            let records = if last_time >= flush_time {
                self.flush_at = Some(last_time.saturating_add(FLUSH_INTERVAL));
                self.pipeline.flush(last_time)
            } else {
                self.pipeline.flush_hot(last_time)
            };
            self.max_flows = self.max_flows.max(self.pipeline.flows());
            on_records(records);
            before_processing = allocations();
            self.allocations.flushing += before_processing - before_flush;
        }
        self.allocations.processing += allocations() - before_processing;
        self.max_flows = self.max_flows.max(self.pipeline.flows());
    }
}

/// Returns the number of allocations of this program so far. They are only counted in `netguard-lab`, which
/// runs nothing else meanwhile.
pub(crate) fn allocations() -> u64 {
    let stats = stats_alloc::INSTRUMENTED_SYSTEM.stats();
    u64::try_from(stats.allocations + stats.reallocations).unwrap_or(u64::MAX)
}

/// Returns the processor time that this thread needs for `work`.
pub(crate) fn processor_time<T>(work: impl FnOnce() -> T) -> Duration {
    let start = cpu_time::cpu_time_of_this_thread();
    black_box(work());
    cpu_time::cpu_time_of_this_thread().saturating_sub(start)
}

fn median(values: &mut [Duration]) -> Duration {
    values.sort_unstable();
    values.get(values.len() / 2).copied().unwrap_or_default()
}

/// Returns the resident memory of this program.
fn resident_bytes() -> anyhow::Result<u64> {
    crate::memory::memory_kib(std::process::id(), "VmRSS").map(|kib| u64::from(kib) * 1_024)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bench::engine::mix::{Mix, MixKind};

    #[test]
    fn every_frame_is_processed_in_every_round() {
        let recording = Mix { kind: MixKind::Adversarial, packets: 20_000, seed: 3 }.generate();
        let mut engine = Engine::new(PipelineSettings::live(Mix::monitored_networks(), 1));
        engine.process_again(&recording);
        engine.process_again(&recording);
        assert_eq!(engine.pipeline.frames(), 2 * recording.frames());
        let counters = engine.pipeline.counters();
        assert!(counters.keys().all(|name| !name.starts_with("decode") && !name.starts_with("martian")));
        assert!(engine.max_flows > 5_000, "{}", engine.max_flows);
        let measured = run(&recording, &PipelineSettings::live(Mix::monitored_networks(), 1), 2).unwrap();
        assert!(measured.engine > Duration::ZERO);
    }
}
