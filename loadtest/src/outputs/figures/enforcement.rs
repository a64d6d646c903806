//! Measures whether decisions are enforced as fast as usual while millions of events wait for a target.

use crate::{
    figures::Spread,
    fleet::{Binaries, Fleet, admin_program::AdminProgram, relays::Relay},
    latency::commit,
    outputs::{OutputsArgs, emitter::Emitter},
    world::World,
};
use anyhow::{Context, ensure};
use netguard_testkit::waiting::Wait;
use serde_json::{Value, json};
use std::{slice::from_ref, time::Duration};

/// Number of decisions in a round, and of rounds with a relay. Those without one are in between, because the speed of
/// disks varies over minutes.
const DECISIONS: u32 = 50;
const ROUNDS: u32 = 4;
/// Time limit until all coordinators have copied the events.
const COPY_DEADLINE: Duration = Duration::from_secs(1_800);

/// The median time from a decision until it is in the kernel of all hosts, in milliseconds.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Enforcement {
    pub(super) without_relay_ms: f64,
    pub(super) while_events_wait_ms: f64,
}

pub(super) async fn measure(
    world: &World,
    binaries: &Binaries,
    args: &OutputsArgs,
) -> anyhow::Result<Enforcement> {
    let log = &args.common.log;
    let mut fleet = Fleet::start(world, binaries, log).await?;
    let emitter = Emitter::replace_first(&mut fleet.coordinators, world.scratch()).await?;
    fleet.admin.enforce_without_limits().await?;
    fleet.wait_until_ready().await?;
    // No program listens at the port for discarded data (RFC 863).
    let output = json!({ "to": "elasticsearch", "url": "http://127.0.0.1:9", "from": "1h" });
    let settings = json!({ "outputs": [output] });
    let mut relay =
        Relay::start(world, &world.control, binaries, &fleet.admin, "relay-1", settings, log).await?;
    wait_until_events_wait(world, binaries, 0).await?;
    emitter.emit(args.most).await?;

    let (mut without_relay, mut while_events_wait) = (Vec::new(), Vec::new());
    for round in 0..ROUNDS {
        relay.start_if_stopped()?;
        wait_until_events_wait(world, binaries, args.most).await?;
        fleet.wait_until_ready().await?;
        let first = 2 * round * DECISIONS;
        while_events_wait.extend(commit::measure(&fleet, first..first + DECISIONS).await?);
        relay.check()?;
        relay.stop().await?;
        without_relay.extend(commit::measure(&fleet, first + DECISIONS..first + 2 * DECISIONS).await?);
    }
    let median =
        |measured: &[f64]| Spread::of(measured).map(|spread| spread.p50).context("nothing was measured");
    Ok(Enforcement {
        without_relay_ms: median(&without_relay)?,
        while_events_wait_ms: median(&while_events_wait)?,
    })
}

/// Waits until a relay is running, and each coordinator has at least this number of events for its output. Coordinators
/// copy events from each other, which must not happen during the measurement.
async fn wait_until_events_wait(world: &World, binaries: &Binaries, events: u64) -> anyhow::Result<()> {
    let wait = Wait::at_most(COPY_DEADLINE);
    for coordinator in &world.coordinators {
        let program = AdminProgram::at(from_ref(coordinator), world, binaries)?;
        loop {
            let listed = program.run(&["outputs"])?;
            let is_running = listed.get("relay").is_some_and(Value::is_string);
            let waiting = listed.pointer("/outputs/0/waiting").and_then(Value::as_u64);
            if is_running && waiting.is_some_and(|waiting| waiting >= events) {
                break;
            }
            ensure!(wait.pause().await, "only {waiting:?} of {events} events wait: {listed}");
        }
    }
    Ok(())
}
