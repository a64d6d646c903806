//! Measures what traces cost a coordinator. The evidence of a busy fleet goes in turn to a coordinator that
//! exports spans and to one that does not.
//!
//! Each coordinator is a separate process, so that its processor time can be measured. This process simulates
//! the sensors.

use super::{coordinator::CoordinatorProcess, sensor::SimulatedSensor};
use crate::{
    collector::Collector,
    figures::{Spread, conclude, round, write_section},
};
use anyhow::Context;
use clap::Args;
use serde::Serialize;
use std::{path::PathBuf, process::ExitCode, time::Duration};
use tokio::{net::TcpListener, time::Instant};

/// The id of the simulated sensor.
const SENSOR_ID: &str = "busy";
/// Limit for the additional processor time, in percent.
const MAX_ADDITIONAL_PERCENT: f64 = 3.0;

/// Options of `netguard-lab bench tracing`.
#[derive(Debug, Clone, Args)]
pub struct TracingArgs {
    /// Number of rounds for each coordinator. One more round comes first and does not count.
    #[arg(long, default_value_t = 15, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    pub rounds: u32,
    /// Number of records in each round.
    #[arg(long, default_value_t = 300_000, value_parser = clap::value_parser!(u64).range(1_000..=10_000_000))]
    pub records: u64,
    /// Number of records per second.
    #[arg(long, default_value_t = 100_000, value_parser = clap::value_parser!(u64).range(1_000..=10_000_000))]
    pub rate: u64,
    /// Print the result as one JSON object on the last line.
    #[arg(long)]
    pub json: bool,
    /// Write the figures to the section that is marked for them in this file, such as docs/benchmarks.md.
    #[arg(long)]
    pub write: Option<PathBuf>,
}

#[derive(Debug, Serialize)]
struct TracingFigures {
    /// Processor time of the coordinator in one round, without and with traces.
    off_ms: Spread,
    on_ms: Spread,
    /// Additional processor time with traces. Median of all pairs of rounds.
    #[serde(rename = "more_percent")]
    additional_percent: f64,
    spans: usize,
    records: u64,
    /// Records accepted per second in each round. This is less than the requested rate if a coordinator
    /// cannot keep up.
    records_per_second: Spread,
}

#[derive(Serialize)]
struct TracingResult {
    tracing: TracingFigures,
}

/// Measures and prints the results.
///
/// Errors: a coordinator does not start or ends the stream.
pub(super) fn run(args: &TracingArgs) -> anyhow::Result<ExitCode> {
    netguard_daemon::crypto::install();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let figures = runtime.block_on(measure(args))?;
    let table = figures.table();
    println!("{table}");
    if let Some(path) = &args.write {
        let command = format!(
            "netguard-lab bench tracing --rounds {} --records {} --rate {}",
            args.rounds, args.records, args.rate
        );
        write_section(path, "tracing", &command, &table)?;
    }
    let target_met = figures.additional_percent <= MAX_ADDITIONAL_PERCENT;
    crate::bench::note_aims(target_met);
    conclude(&TracingResult { tracing: figures }, true, args.json)
}

async fn measure(args: &TracingArgs) -> anyhow::Result<TracingFigures> {
    let collector = Collector::default();
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let endpoint = format!("http://{}", listener.local_addr()?);
    let collector_task = collector.serve(listener);
    let mut coordinators = Vec::new();
    for endpoint in [None, Some(endpoint.as_str())] {
        let coordinator = CoordinatorProcess::start(&[SENSOR_ID.to_owned()], endpoint).await?;
        let sensor = SimulatedSensor::connect(&coordinator, SENSOR_ID).await?;
        coordinators.push((coordinator, sensor, Vec::new()));
    }
    let mut rates = Vec::new();
    for round in 0..=args.rounds {
        for (coordinator, sensor, processor_times) in &mut coordinators {
            sensor.prepare(args.records, args.rate).await?;
            let (processor_time_before, start) = (coordinator.processor_time()?, Instant::now());
            sensor.send_prepared(args.rate).await?;
            let rate = args.records as f64 / start.elapsed().as_secs_f64().max(f64::MIN_POSITIVE);
            let processor_time = coordinator.processor_time()?.saturating_sub(processor_time_before);
            if round > 0 {
                rates.push(rate);
                processor_times.push(processor_time.as_secs_f64() * 1e3);
            }
        }
        // The order alternates, because other load on the machine may favour the first one.
        coordinators.reverse();
    }
    if args.rounds.is_multiple_of(2) {
        coordinators.reverse();
    }
    let [(.., without_traces), (.., with_traces)] = coordinators.as_slice() else {
        anyhow::bail!("there must be two coordinators")
    };
    let additional: Vec<_> = with_traces
        .iter()
        .zip(without_traces)
        .map(|(with_traces, without_traces)| (with_traces / without_traces.max(1.0) - 1.0) * 100.0)
        .collect();
    let spread = |values: &[f64]| Spread::of(values).context("nothing was measured");
    let (off_ms, on_ms, more_percent) =
        (spread(without_traces)?, spread(with_traces)?, round(spread(&additional)?.p50));
    drop(coordinators);
    let spans = collector.spans().len();
    collector_task.abort();
    let records_per_second = spread(&rates)?;
    Ok(TracingFigures {
        off_ms,
        on_ms,
        additional_percent: more_percent,
        spans,
        records: args.records,
        records_per_second,
    })
}

impl TracingFigures {
    fn table(&self) -> String {
        let row = |name: &str, spread: &Spread| {
            let nanoseconds_per_record =
                Duration::from_secs_f64(spread.p50 / 1e3).as_nanos() / u128::from(self.records.max(1));
            format!(
                "| {name} | {:.0} ms | {:.0} – {:.0} ms | {nanoseconds_per_record} ns |\n",
                spread.p50, spread.min, spread.max
            )
        };
        format!(
            "| {} records, {:.0} per second | processor time, median | all rounds | per record |\n|---|---|---|---|\n{}{}\n\
             Traces add {:+.1} %, the median of all pairs of rounds (target: at most {MAX_ADDITIONAL_PERCENT:.0} %).",
            self.records,
            self.records_per_second.p50,
            row("without traces", &self.off_ms),
            row("with traces", &self.on_ms),
            self.additional_percent
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_contains_the_measurements() {
        let spread = |p50| Spread { min: p50 - 10.0, p50, max: p50 + 10.0 };
        let figures = TracingFigures {
            off_ms: spread(300.0),
            on_ms: spread(303.0),
            additional_percent: 1.0,
            spans: 5,
            records: 100_000,
            records_per_second: spread(99_000.0),
        };
        let table = figures.table();
        assert!(table.contains("| without traces | 300 ms | 290 – 310 ms | 3000 ns |"), "{table}");
        assert!(table.contains("Traces add +1.0 %"), "{table}");
    }
}
