//! Measures the time from killing the leader until the next decision is acknowledged, while a client writes
//! all the time, and checks that no acknowledged decision is lost.

use super::block_request;
use crate::{
    figures,
    fleet::{Fleet, POLL_INTERVAL, admin_client::AdminClient},
};
use anyhow::{Context, bail};
use netguard_core::net::Prefix;
use netguard_proto::v1;
use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant},
};
use tokio::time::MissedTickBehavior;

/// Interval between two writes of the client.
const WRITE_INTERVAL: Duration = Duration::from_millis(10);
/// Number of writes that must be acknowledged before the next kill.
const WRITES_BEFORE_KILL: usize = 20;
/// Time limit until the cluster acknowledges a write again.
const DEADLINE: Duration = Duration::from_secs(30);
/// Long enough that no acknowledged decision expires before the final check.
const TTL: Duration = Duration::from_secs(24 * 3600);
/// Number of the first address, higher than those of the other measurement.
const FIRST_ADDRESS_NUMBER: u32 = 1 << 16;

/// The result of the measurement.
#[derive(Debug)]
pub(super) struct Failover {
    /// Milliseconds until the next acknowledged write, one value for each kill.
    pub(super) gaps: Vec<f64>,
    pub(super) acknowledged: usize,
    pub(super) lost: usize,
}

/// A write that was acknowledged.
#[derive(Debug, Clone)]
struct AcknowledgedWrite {
    prefix: String,
    started: Instant,
    acknowledged: Instant,
}

type Writes = Arc<Mutex<Vec<AcknowledgedWrite>>>;

/// Kills the leader this number of times. Each time it waits until the killed coordinator is back.
pub(super) async fn measure(fleet: &mut Fleet, kills: u32) -> anyhow::Result<Failover> {
    let writes = Writes::default();
    let writer = tokio::spawn(write(fleet.admin.clone(), writes.clone()));
    let gaps = kill_leaders(fleet, kills, &writes, &writer).await;
    writer.abort();
    // A write that was in progress is either recorded or was never acknowledged.
    let _ = writer.await;
    let gaps = gaps?;

    let listed: BTreeSet<Prefix> = fleet
        .admin
        .decisions()
        .await?
        .into_iter()
        .filter_map(|decision| match decision.target?.of? {
            v1::target::Of::Source(prefix) => Prefix::try_from(prefix).ok(),
            _ => None,
        })
        .collect();
    let writes = lock(&writes).clone();
    let mut lost = 0;
    for write in &writes {
        if !listed.contains(&write.prefix.parse()?) {
            println!("LOST: the decision about {} was acknowledged but is not in the list", write.prefix);
            lost += 1;
        }
    }
    Ok(Failover { gaps, acknowledged: writes.len(), lost })
}

async fn kill_leaders(
    fleet: &mut Fleet,
    kills: u32,
    writes: &Writes,
    writer: &tokio::task::JoinHandle<anyhow::Result<()>>,
) -> anyhow::Result<Vec<f64>> {
    let mut gaps = Vec::new();
    for _ in 0..kills {
        let before = lock(writes).len();
        wait_for(writer, || (lock(writes).len() >= before + WRITES_BEFORE_KILL).then_some(())).await?;
        let killed = fleet.coordinators.kill_leader().await?;
        // A write that began before the leader had exited may have been acknowledged by it.
        let next = wait_for(writer, || {
            lock(writes).iter().find(|write| write.started > killed.exited).map(|write| write.acknowledged)
        })
        .await?;
        gaps.push(figures::round((next - killed.signalled).as_secs_f64() * 1e3));
        fleet.coordinators.restart(killed.node)?;
        fleet.wait_until_ready().await?;
    }
    Ok(gaps)
}

/// Polls until there is a result. Fails if the writer has ended or there is no result within [`DEADLINE`].
async fn wait_for<T>(
    writer: &tokio::task::JoinHandle<anyhow::Result<()>>,
    mut poll: impl FnMut() -> Option<T>,
) -> anyhow::Result<T> {
    let deadline = Instant::now() + DEADLINE;
    loop {
        if let Some(found) = poll() {
            return Ok(found);
        }
        if writer.is_finished() || Instant::now() >= deadline {
            bail!("the cluster has stopped acknowledging decisions");
        }
        tokio::time::sleep(POLL_INTERVAL / 4).await;
    }
}

/// Blocks one address after the other. Each request is repeated at all coordinators until one acknowledges
/// it.
async fn write(admin: AdminClient, writes: Writes) -> anyhow::Result<()> {
    let mut ticks = tokio::time::interval(WRITE_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    for number in FIRST_ADDRESS_NUMBER.. {
        ticks.tick().await;
        let request = block_request(number, TTL);
        let started = Instant::now();
        admin.block(&request).await.context("the writing client gave up")?;
        let acknowledged = Instant::now();
        lock(&writes).push(AcknowledgedWrite { prefix: request.prefix, started, acknowledged });
    }
    Ok(())
}

fn lock(writes: &Writes) -> std::sync::MutexGuard<'_, Vec<AcknowledgedWrite>> {
    writes.lock().unwrap_or_else(PoisonError::into_inner)
}
