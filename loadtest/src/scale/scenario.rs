//! The phases of a run: connect, idle, load with an attack and a failure, and the checks.

use super::{
    Attack, Kill, attack, checks,
    decisions::{self, Block},
    figures::{Figures, ProcessFigures, seconds},
    histories,
    protocol::Request,
    site::{Outage, Site, Usage},
};
use crate::figures::round;
use anyhow::Context;
use std::time::Duration;
use tokio::time::{Instant, sleep, sleep_until};
use tokio_util::task::AbortOnDropHandle;

pub(super) async fn run(site: &mut Site<'_>, figures: &mut Figures) -> anyhow::Result<()> {
    let (args, admin, began) = (site.args, site.fleet.admin.clone(), Instant::now());
    decisions::preload(&admin, args.preload).await?;
    let first = site.fleet.wait_until_ready().await?;
    figures.preload_seconds = if args.preload > 0 { seconds(began.elapsed()) } else { 0.0 };
    let cursor = histories::position(&admin).await?;
    let empty_mib = site.total(|usage| usage.resident_mib)?;
    let kib_per_agent = |mib: f64| round((mib - empty_mib) * 1_024.0 / f64::from(2 * args.hosts));

    let began = Instant::now();
    site.simulators.request(&Request::Connect).await?;
    site.wait_for_agents("all connected", first.revision).await?;
    figures.connect_seconds = seconds(began.elapsed());
    let subscriptions = site.progress().await?.subscriptions;
    let kernels = checks::kernel_times(site).await?;
    let singles = idle(site, figures).await?;
    figures.kib_per_agent = kib_per_agent(site.total(|usage| usage.resident_mib)?);

    attack::begin(site).await?;
    let (blocks, outage) = load(site, figures).await?;
    figures.kib_per_agent_after_load = kib_per_agent(site.total(|usage| usage.resident_mib)?);
    figures.decisions = blocks.len();
    let all = [singles.as_slice(), &blocks].concat();
    if figures.check(checks::decisions(site, &all).await).is_some() {
        let left_at = site.simulators.request(&Request::Arrivals).await?.left_at;
        figures.single_decision_ms = decisions::convergence(&singles, left_at.clone());
        figures.convergence_ms = decisions::convergence(&blocks, left_at).or(figures.single_decision_ms);
        let (sum, count) = checks::kernel_times(site).await?;
        figures.kernel_ms = round(1e3 * (sum - kernels.0) / (count - kernels.1));
    }
    let sums = checks::sums(site, &outage, figures).await;
    figures.sums_equal = figures.check(sums).is_some();
    let progress = site.progress().await?;
    figures.resubscriptions = progress.subscriptions - subscriptions;
    figures.digests_compared = progress.digests_compared;
    figures.simulator_lag_ms = seconds(progress.lag * 1_000);
    let events = histories::check(site, cursor, &all, figures).await;
    figures.check(events);
    figures.check(attack::check_innocents(site).await);
    if let Some(kib) = args.content {
        figures.content = figures.check(checks::content(site, kib).await);
    }
    figures.check(site.wait_for_agents("all connected at the end", 0).await);
    figures.elections =
        admin.status().await?.term.saturating_sub(first.term + u64::from(outage.killed_leader));
    checks::conclude(site, figures).await
}

/// Measures the idle fleet, and then decisions that each are everywhere before the next one.
async fn idle(site: &mut Site<'_>, figures: &mut Figures) -> anyhow::Result<Vec<Block>> {
    let (length, cpu) = (site.args.idle_seconds, |usage: &Usage| usage.cpu_seconds);
    eprintln!("idle for {length} s");
    let writes = |usage: &Usage| usage.writes;
    let digests_before: f64 = site.metrics(&["push_digests_total"]).await?.iter().sum();
    let (before, writes_before) = (site.total(cpu)?, site.total(writes)?);
    sleep(Duration::from_secs(length.into())).await;
    let (began, after, writes_after) = (Instant::now(), site.total(cpu)?, site.total(writes)?);
    figures.idle_cores = round((after - before) / f64::from(length));
    let digests = site.metrics(&["push_digests_total"]).await?.iter().sum::<f64>() - digests_before;
    figures.idle_messages_per_host_and_minute =
        round(2.0 * digests / f64::from(figures.hosts) * 60.0 / f64::from(length));
    let mut blocks = Vec::new();
    for number in 0..length.div_ceil(4) {
        blocks.extend(decisions::block(site.fleet.admin.clone(), number, 1.0, 1, site.patience).await?);
        // The reports about a decision belong to its cost.
        sleep(Duration::from_secs(length.min(2).into())).await;
        let revision = blocks.last().map_or(0, |block| block.revision);
        site.wait("single decision everywhere", async |_, progress| {
            anyhow::ensure!(
                progress.revision >= revision,
                "a responder has revision {} of {revision}",
                progress.revision
            );
            Ok(())
        })
        .await?;
    }
    let used = site.total(cpu)? - after - figures.idle_cores * began.elapsed().as_secs_f64();
    figures.cpu_ms_per_decision = round(1e3 * used.max(0.0) / blocks.len() as f64);
    figures.push_times_floor = round(figures.cpu_ms_per_decision / figures.floor_cpu_ms);
    let idle_writes = (writes_after - writes_before) / f64::from(length) * began.elapsed().as_secs_f64();
    figures.writes_per_decision =
        ((site.total(writes)? - writes_after - idle_writes) / blocks.len() as f64).round();
    Ok(blocks)
}

async fn load(site: &mut Site<'_>, figures: &mut Figures) -> anyhow::Result<(Vec<Block>, Outage)> {
    let (args, admin) = (site.args, site.fleet.admin.clone());
    let rate = args.record_rate.unwrap_or(args.hosts.into());
    eprintln!("for {} s: {} decisions and {rate} records a second", args.seconds, args.decision_rate);
    let pids = site.simulators.pids();
    let simulators = || pids.iter().map(|pid| Usage::of(*pid)).collect::<anyhow::Result<Vec<_>>>();
    let before = (site.usage()?, simulators()?);
    let (began, length) = (Instant::now(), Duration::from_secs(args.seconds.into()));
    site.simulators.request(&Request::Noise { rate, seconds: args.seconds, seed: args.seed }).await?;
    let blocking =
        decisions::block(admin, args.idle_seconds, args.decision_rate, args.seconds, site.patience);
    let blocking = AbortOnDropHandle::new(tokio::spawn(blocking));

    sleep_until(began + length / 4).await;
    let (first, counted_from) = (site.progress().await?, Instant::now());
    sleep_until(began + length / 2).await;
    let judged = site.progress().await?.judged - first.judged;
    figures.judged_per_second = (judged as f64 / counted_from.elapsed().as_secs_f64()).round();
    let outage = kill(site, figures).await?;
    if args.attack != Attack::None {
        figures.attack_found_seconds = figures.check(attack::complete(site).await);
        figures.attack_found = figures.attack_found_seconds.is_some();
    }
    restart(site)?;
    if args.kill != Kill::None {
        figures.spread_seconds = figures.check(checks::spread(site).await);
    }
    sleep_until(began + length).await;
    let blocks = blocking.await??;

    let used = |(now, before): (Usage, Usage)| ProcessFigures {
        cpu_seconds: round(now.cpu_seconds - before.cpu_seconds),
        writes: now.writes - before.writes,
        peak_mib: round(now.peak_mib),
    };
    figures.load_seconds = seconds(began.elapsed());
    figures.coordinators = site.usage()?.into_iter().zip(before.0).map(used).collect();
    figures.simulators = simulators()?.into_iter().zip(before.1).map(used).collect();
    Ok((blocks, outage))
}

/// Kills coordinators, and waits for the agents. A single one stays down, so that the other two carry the whole fleet.
async fn kill(site: &mut Site<'_>, figures: &mut Figures) -> anyhow::Result<Outage> {
    if site.args.kill == Kill::None {
        return Ok(Outage::default());
    }
    let mut status = netguard_proto::v1::Status::default();
    site.wait("leader known", async |site, _| {
        status = site.fleet.admin.status().await?;
        anyhow::ensure!(status.leader != 0, "there is none");
        Ok(())
    })
    .await?;
    let members: Vec<_> = status.coordinators.iter().map(|coordinator| coordinator.id).collect();
    let victims = match site.args.kill {
        Kill::Leader => vec![status.leader],
        Kill::Owner => vec![attack::owner(site.args.attack, &members)?],
        Kill::All | Kill::None => members,
    };
    eprintln!("killing coordinators {victims:?}; the leader is {}", status.leader);
    let mut outage = Outage { killed_leader: victims.contains(&status.leader), ..Outage::default() };
    let before = site.progress().await?;
    let (counted, usage) = (site.metrics(&["records_judged_total"]).await?, site.usage()?);
    let began = Instant::now();
    for id in victims {
        let index = site.fleet.coordinators.index_of(id).context("no such coordinator")?;
        site.fleet.coordinators.kill(index)?;
        site.down.push(index);
        site.ended[index] = usage[index];
        outage.counted += counted[index];
    }
    outage.uncounted =
        site.progress().await?.sent.saturating_sub(before.judged + before.shed.values().sum::<u64>());
    if site.args.kill == Kill::All {
        restart(site)?;
    }
    site.wait_for_agents("all back", status.revision).await?;
    figures.back_seconds = Some(seconds(began.elapsed()));
    Ok(outage)
}

fn restart(site: &mut Site<'_>) -> anyhow::Result<()> {
    site.down.drain(..).try_for_each(|index| site.fleet.coordinators.restart_at(index))
}
