//! Measures the influence of ten dead targets on ten others.

use super::{STALLED, processor_time};
use crate::{
    figures::{Spread, milliseconds},
    fleet::{Binaries, relays::Relay},
    outputs::{OutputsArgs, emitter::Emitter},
    schedules::Cluster,
    world::{World, tap},
};
use anyhow::{Context, ensure};
use netguard_core::time::parse_eve_time;
use netguard_testkit::servers::{
    Listener,
    web::{self, Request, Response},
};
use serde_json::json;
use std::{
    net::Ipv4Addr,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

/// Number of working targets, and of those that fail.
const TARGETS: u64 = 10;
/// Number of events for the rate, and for the latency.
const MANY: u64 = 20_000;
const SINGLE: u64 = 100;
const PAUSE: Duration = Duration::from_millis(30);

/// The factors by which other outputs are slower while half of the targets are dead.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Influence {
    /// Time for many events.
    pub(super) rate: f64,
    /// Median time from a single event until it is at a target.
    pub(super) latency: f64,
}

/// The events that arrived at the working targets.
#[derive(Debug, Default)]
struct Arrived {
    events: u64,
    /// The delay of each event in milliseconds.
    delays: Vec<f64>,
}

pub(super) async fn measure(
    world: &World,
    binaries: &Binaries,
    cluster: &Cluster,
    emitter: &Emitter,
    args: &OutputsArgs,
) -> anyhow::Result<Influence> {
    let arrived: Arc<Mutex<Arrived>> = Arc::default();
    let counted = Arc::clone(&arrived);
    let working = web::start((Ipv4Addr::LOCALHOST, 0), move |request| count(&counted, &request)).await?;
    let failing = web::start((Ipv4Addr::LOCALHOST, 0), |_| Response::new(200, "")).await?;
    let output = |server: &Listener, name: String| {
        let url = format!("{}/{name}", server.url());
        json!({ "to": "webhook", "name": name, "url": url, "types": ["loss"] })
    };
    let outputs: Vec<_> = (0..TARGETS)
        .flat_map(|number| {
            [output(&working, format!("working-{number}")), output(&failing, format!("failing-{number}"))]
        })
        .collect();
    let (admin, settings) = (&cluster.0.admin, json!({ "outputs": outputs }));
    let mut relay =
        Relay::start(world, &world.control, binaries, admin, "relay-2", settings, &args.common.log).await?;
    wait_until_all_send(&arrived, emitter).await?;
    let before = take(&arrived, emitter).await?;
    drop(failing);
    // With this event, the relay detects the dead targets.
    emitter.emit(1).await?;
    tokio::time::sleep(Duration::from_secs(1)).await;
    let after = take(&arrived, emitter).await?;
    ensure!(!processor_time(relay.pid()?)?.is_zero(), "the relay has not run");
    relay.stop().await?;
    Ok(Influence { rate: after.0 / before.0, latency: after.1 / before.1 })
}

fn lock(arrived: &Mutex<Arrived>) -> MutexGuard<'_, Arrived> {
    arrived.lock().unwrap_or_else(PoisonError::into_inner)
}

fn count(arrived: &Mutex<Arrived>, request: &Request) -> Response {
    let (now, body) = (tap::now(), String::from_utf8_lossy(&request.body));
    let mut arrived = lock(arrived);
    for rest in body.split("\"timestamp\":\"").skip(1) {
        arrived.events += 1;
        let at = rest.split('"').next().and_then(parse_eve_time);
        arrived.delays.extend(at.map(|at| milliseconds(at, now)));
    }
    Response::new(200, "")
}

/// Emits events until all targets receive them.
async fn wait_until_all_send(arrived: &Mutex<Arrived>, emitter: &Emitter) -> anyhow::Result<()> {
    let deadline = Instant::now() + STALLED;
    loop {
        lock(arrived).events = 0;
        emitter.emit(1).await?;
        tokio::time::sleep(Duration::from_secs(1)).await;
        if lock(arrived).events == TARGETS {
            return Ok(());
        }
        ensure!(Instant::now() < deadline, "not all outputs send");
    }
}

/// Returns the seconds for many events, and the median delay of single ones.
async fn take(arrived: &Mutex<Arrived>, emitter: &Emitter) -> anyhow::Result<(f64, f64)> {
    let began = Instant::now();
    send(arrived, emitter, MANY).await?;
    let seconds = began.elapsed().as_secs_f64();
    let mut delays = Vec::new();
    for _ in 0..SINGLE {
        tokio::time::sleep(PAUSE).await;
        send(arrived, emitter, 1).await?;
        delays.append(&mut lock(arrived).delays);
    }
    Ok((seconds, Spread::of(&delays).context("no event has arrived")?.p50))
}

/// Emits events, and waits until all targets have them.
async fn send(arrived: &Mutex<Arrived>, emitter: &Emitter, events: u64) -> anyhow::Result<()> {
    *lock(arrived) = Arrived::default();
    emitter.emit(events).await?;
    let deadline = Instant::now() + STALLED;
    while lock(arrived).events < events * TARGETS {
        ensure!(Instant::now() < deadline, "not all events have arrived");
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    Ok(())
}
