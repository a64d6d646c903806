//! Sends events to the real systems, and compares the events there with those of the cluster.

use super::{
    OutputsArgs,
    counterpart::{self, Arrivals, Counterpart, Kind, MissingProgram, Place},
    events::{cause_all, happened},
};
use crate::{
    figures::finish,
    fleet::{Binaries, admin_client::AdminClient, admin_program::AdminProgram, relays::Relay},
    schedules::Cluster,
    world::{World, in_world_with_hosts},
};
use anyhow::Context;
use netguard_core::net::Prefix;
use netguard_proto::v1;
use serde::Serialize;
use serde_json::{Value, json};
use std::{
    collections::BTreeSet,
    process::ExitCode,
    time::{Duration, Instant},
};
use tokio::task::spawn_blocking;

/// Number of addresses about which events are caused.
const ADDRESSES: u32 = 300;
/// Time limit until a system has all events.
const DEADLINE: Duration = Duration::from_secs(300);
/// Interval between two queries of a system.
const INTERVAL: Duration = Duration::from_millis(200);
/// Time span that contains the whole run.
const ALL: Duration = Duration::from_secs(3_600);

/// The figures. Their JSON form is a stable interface that other programs read.
#[derive(Debug, Default, Serialize)]
struct DeliveryFigures {
    ok: bool,
    outputs: Vec<OutputFigures>,
    /// Outputs whose system was not unpacked.
    not_run: Vec<&'static str>,
}

#[derive(Debug, Serialize)]
struct OutputFigures {
    to: &'static str,
    /// Number of events; for Valkey, of decisions in force.
    expected: usize,
    lost: usize,
    /// Number of events that arrived more than once.
    repeated: usize,
    /// Number of events that arrived but never happened.
    unknown: usize,
    /// Seconds from the last event until the system had all events.
    seconds: f64,
}

/// Sends events to all systems at the same time.
pub(super) async fn run(args: &OutputsArgs, kinds: &[Kind]) -> anyhow::Result<ExitCode> {
    let binaries = Binaries::find(args.common.bin_dir.as_deref())?;
    let (figures, failures) = in_world_with_hosts(0, async |world| {
        let (figures, failures) = deliver(world, &binaries, args, kinds).await?;
        if !failures.is_empty() {
            world.keep_scratch();
        }
        Ok((figures, failures))
    })
    .await?;
    finish(&figures, &failures, args.common.json)
}

async fn deliver(
    world: &World,
    binaries: &Binaries,
    args: &OutputsArgs,
    kinds: &[Kind],
) -> anyhow::Result<(DeliveryFigures, Vec<String>)> {
    let mut figures = DeliveryFigures::default();
    let mut systems = Vec::new();
    for kind in kinds {
        println!("starting the target of the output {}", kind.name());
        match counterpart::start(*kind, Place::create(world, &args.tools, kind.name())?).await {
            Ok(system) => systems.push((*kind, system)),
            Err(error) if error.is::<MissingProgram>() => {
                println!("NOT RUN: {}: {error}", kind.name());
                figures.not_run.push(kind.name());
            }
            Err(error) => return Err(error.context(kind.name())),
        }
    }
    let cluster = Cluster::start(world, binaries, &args.common.log).await?;
    let (admin, program) = (&cluster.0.admin, AdminProgram::new(world, binaries)?);
    let outputs: Vec<_> = systems.iter().map(|(kind, system)| output(*kind, system.settings())).collect();
    let settings = json!({ "outputs": outputs });
    let mut relay =
        Relay::start(world, &world.control, binaries, admin, "relay-1", settings, &args.common.log).await?;
    cause_all(admin, ADDRESSES).await?;
    if let Some(place) = systems.iter().position(|(kind, _)| *kind == Kind::Hdfs) {
        let (mut hdfs, found) =
            wait_for_all(&mut relay, systems.remove(place).1, &happened(&program, ALL)?.ids).await?;
        cause_all(admin, ADDRESSES).await?;
        hdfs.set_running(false)?;
        println!("HDFS had {} events, and was killed while more were on their way", found.len());
        cause_all(admin, ADDRESSES).await?;
        hdfs.set_running(true)?;
        systems.push((Kind::Hdfs, hdfs));
    }
    let began = Instant::now();
    let events = happened(&program, ALL)?.ids;
    println!("{} events have happened", events.len());
    // Each system ends after its check, and leaves its memory to the next ones.
    for (kind, system) in systems {
        let expected = if kind.holds_decisions() { decisions(admin).await? } else { events.clone() };
        let (_, found) = wait_for_all(&mut relay, system, &expected).await.context(kind.name())?;
        let known = if kind.holds_decisions() { expected.clone() } else { happened(&program, ALL)?.ids };
        let figure = OutputFigures {
            to: kind.name(),
            expected: expected.len(),
            lost: expected.iter().filter(|id| !found.contains_key(*id)).count(),
            repeated: found.values().filter(|count| **count > 1).count(),
            unknown: found.keys().filter(|id| !known.contains(*id)).count(),
            seconds: began.elapsed().as_secs_f64(),
        };
        println!(
            "{}: {} of {} there after {:.1} s, {} of them twice",
            figure.to,
            figure.expected - figure.lost,
            figure.expected,
            figure.seconds,
            figure.repeated
        );
        figures.outputs.push(figure);
    }
    let failures = failures(&figures, std::env::var_os("CI").is_some());
    figures.ok = failures.is_empty();
    Ok((figures, failures))
}

/// Returns the settings of an output that begins with the first event.
pub(super) fn output(kind: Kind, mut settings: Value) -> Value {
    if let Some(settings) = settings.as_object_mut() {
        settings.insert("name".to_owned(), kind.name().into());
        settings.insert("from".to_owned(), "1h".into());
    }
    settings
}

/// Returns the keys of all decisions in force.
async fn decisions(admin: &AdminClient) -> anyhow::Result<BTreeSet<String>> {
    let mut keys = BTreeSet::new();
    for decision in admin.decisions().await? {
        if let Some(v1::target::Of::Source(prefix)) = decision.target.and_then(|target| target.of) {
            let prefix = Prefix::try_from(prefix).context("the cluster sent no prefix")?;
            keys.insert(format!("netguard:blocked:{prefix}"));
        }
    }
    Ok(keys)
}

/// Waits until a system has all events, or until [`DEADLINE`]. Queries of the system take up to a minute, so they run on
/// another thread. On this one, the servers of the lab answer the relay.
async fn wait_for_all(
    relay: &mut Relay,
    mut system: Box<dyn Counterpart>,
    expected: &BTreeSet<String>,
) -> anyhow::Result<(Box<dyn Counterpart>, Arrivals)> {
    let deadline = Instant::now() + DEADLINE;
    loop {
        relay.check()?;
        system.check()?;
        let query = spawn_blocking(move || {
            let found = system.events();
            (system, found)
        });
        let (queried, found) = query.await?;
        system = queried;
        let found = found?;
        if expected.iter().all(|id| found.contains_key(id)) || Instant::now() >= deadline {
            return Ok((system, found));
        }
        tokio::time::sleep(INTERVAL).await;
    }
}

/// Returns the failed checks. In CI, each system has to be installed.
fn failures(figures: &DeliveryFigures, is_ci: bool) -> Vec<String> {
    let mut failures = Vec::new();
    for OutputFigures { to, expected, lost, repeated, unknown, .. } in &figures.outputs {
        if *lost + *repeated + *unknown > 0 || *expected == 0 {
            failures.push(format!(
                "{to}: of {expected} events {lost} are missing, {repeated} are there twice, and {unknown} never happened"
            ));
        }
    }
    if is_ci && !figures.not_run.is_empty() {
        failures.push(format!("these outputs were not tested: {}", figures.not_run.join(", ")));
    }
    failures
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_output_that_was_not_tested_is_a_failure_in_ci() {
        let output =
            |lost| OutputFigures { to: "kafka", expected: 9, lost, repeated: 0, unknown: 0, seconds: 1.0 };
        let figures =
            |lost| DeliveryFigures { ok: false, outputs: vec![output(lost)], not_run: vec!["otlp"] };
        assert_eq!(failures(&figures(0), false), [""; 0]);
        assert_eq!(failures(&figures(0), true), ["these outputs were not tested: otlp"]);
        assert_eq!(failures(&figures(2), false).len(), 1);
    }
}
