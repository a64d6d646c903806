//! Makes decisions on a schedule, and finds out when and whether they were everywhere.

use super::{MAX_DECISIONS, records::offset, site::Site};
use crate::{
    figures::{Percentiles, milliseconds},
    fleet::admin_client::{AdminClient, request_id},
};
use anyhow::ensure;
use netguard_core::time::Timestamp;
use netguard_proto::v1;
use std::{
    collections::HashSet,
    net::Ipv4Addr,
    sync::Arc,
    time::{Duration, SystemTime},
};
use tokio::{sync::Semaphore, task::JoinSet, time::Instant};

/// Fewer than the streams of a connection, so that other calls of the lab still pass.
const MAX_CALLS: usize = 96;

#[derive(Debug, Clone)]
pub(super) struct Block {
    pub(super) address: String,
    pub(super) revision: u64,
    planned: Timestamp,
}

/// Returns the times of `rate` steps a second.
pub(super) fn schedule(rate: f64, seconds: u32) -> impl Iterator<Item = Duration> {
    let steps = (0_u32..).map(f64::from).take_while(move |step| *step < rate * f64::from(seconds));
    steps.map(move |step| Duration::from_secs_f64(step / rate))
}

/// Returns every second address, so that no firewall merges them.
fn address(number: u32) -> String {
    offset(Ipv4Addr::new(172, 16, 0, 1), 2 * number).to_string()
}

pub(super) async fn preload(admin: &AdminClient, count: u32) -> anyhow::Result<()> {
    for first in (0..count).step_by(1_000) {
        let entry = |number| v1::ImportEntry { prefix: address(number), ..Default::default() };
        let request = &v1::ImportRequest {
            entries: (first..count).take(1_000).map(entry).collect(),
            reason: "preload".into(),
            request_id: request_id(),
            ..Default::default()
        };
        let imported =
            admin.call("import", |mut client| async move { client.import(request.clone()).await }).await?;
        if let Some(refusal) = imported.refused.first() {
            anyhow::bail!("the import was refused after {} entries: {}", first + imported.made, refusal.why);
        }
    }
    Ok(())
}

/// Blocks the addresses from number `first` on. If the cluster falls behind by `patience`, the rest is left out.
pub(super) async fn block(
    admin: AdminClient,
    first: u32,
    rate: f64,
    seconds: u32,
    patience: Duration,
) -> anyhow::Result<Vec<Block>> {
    let (began, start) = (Instant::now(), Timestamp::from(SystemTime::now()));
    let (mut calls, permits) = (JoinSet::new(), Arc::new(Semaphore::new(MAX_CALLS)));
    for (planned, number) in schedule(rate, seconds).zip(MAX_DECISIONS + first..) {
        if began.elapsed() > planned + patience {
            break;
        }
        tokio::time::sleep_until(began + planned).await;
        let (admin, permit) = (admin.clone(), permits.clone().acquire_owned().await?);
        let request = v1::BlockRequest {
            prefix: address(number),
            reason: "load".into(),
            verb: v1::Verb::Block.into(),
            request_id: request_id(),
            ..Default::default()
        };
        calls.spawn(async move {
            let written = admin.block(&request).await?;
            drop(permit);
            let revision = written.decisions.first().map_or(written.revision, |decision| decision.revision);
            Ok(Block { address: request.prefix, revision, planned: start.saturating_add(planned) })
        });
    }
    calls.join_all().await.into_iter().collect()
}

/// Returns the times from the plan of each block until the last simulated responder had it, which is when the last one
/// went on from any earlier revision.
pub(super) fn convergence(blocks: &[Block], mut left_at: Vec<(u64, u64)>) -> Option<Percentiles> {
    left_at.sort_unstable();
    let mut latest = 0;
    for (_, at) in &mut left_at {
        latest = latest.max(*at);
        *at = latest;
    }
    let time = |block: &Block| {
        let earlier = left_at.partition_point(|(revision, _)| *revision < block.revision);
        let (_, at) = left_at.get(earlier.checked_sub(1)?)?;
        Some(milliseconds(block.planned, Timestamp::from_micros(*at)))
    };
    Percentiles::of(&blocks.iter().filter_map(time).collect::<Vec<_>>())
}

/// Fails if the kernel of a real host lacks one of the blocks, or an imported one.
pub(super) fn check_kernels(site: &Site<'_>, blocks: &[Block]) -> anyhow::Result<()> {
    for host in &site.fleet.hosts {
        let rules = host.namespace.run("nft", &["list", "table", "inet", "netguard"])?;
        let words: HashSet<_> = rules.split([' ', ',', '\t', '\n']).collect();
        let all = blocks.iter().map(|block| block.address.clone()).chain((0..site.args.preload).map(address));
        let missing = all.filter(|address| !words.contains(address.as_str())).count();
        ensure!(missing == 0, "the kernel of host {} lacks {missing}", host.number);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_responder_that_skips_revisions_delays_all_of_them() {
        let block =
            |revision| Block { address: String::new(), revision, planned: Timestamp::from_micros(1_000) };
        // One responder follows each revision, the other goes from 2 to 4 after 9 ms.
        let left_at = vec![(1, 2_000), (2, 3_000), (3, 4_000), (1, 2_000), (2, 10_000)];
        let time = |revision| convergence(&[block(revision)], left_at.clone()).unwrap().max;
        assert_eq!([2, 3, 4].map(time), [1.0, 9.0, 9.0]);
    }
}
