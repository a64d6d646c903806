//! What has to hold after the load.

use super::{
    decisions::{Block, check_kernels},
    figures::{ContentFigures, Figures, seconds},
    site::{Outage, Site},
};
use crate::{
    figures::{Percentiles, round},
    fleet::path_to_string,
    web::page::metric,
};
use anyhow::ensure;
use netguard_testkit::random::SeededRandom;
use std::{
    net::{Ipv4Addr, Ipv6Addr},
    time::Instant,
};

/// From this number of hosts on, each coordinator has to get back [`EVEN_SHARE`] of its share of the agents.
const SPREAD_FROM: u32 = 500;
const EVEN_SHARE: f64 = 0.75;

pub(super) async fn spread(site: &mut Site<'_>) -> anyhow::Result<f64> {
    site.wait("agents spread evenly", async |site, _| {
        let agents = site.agents().await?;
        let least = EVEN_SHARE * f64::from(2 * site.hosts()) / agents.len() as f64;
        ensure!(site.args.hosts < SPREAD_FROM || agents.iter().all(|count| *count >= least), "{agents:?}");
        Ok(())
    })
    .await
}

/// Waits until the responders, their digests, `status` and the real kernels agree that all decisions are in force.
pub(super) async fn decisions(site: &mut Site<'_>, blocks: &[Block]) -> anyhow::Result<f64> {
    let current = site.fleet.admin.status().await?.revision;
    let revision = blocks.iter().map(|block| block.revision).fold(current, u64::max);
    site.wait("every decision on every responder", async |site, progress| {
        ensure!(
            progress.revision >= revision,
            "a responder has revision {} of {revision}",
            progress.revision
        );
        ensure!(
            progress.verified_revision >= revision,
            "a responder has had no digest of revision {revision}"
        );
        let effective = site.fleet.admin.status().await?.responders_effective;
        ensure!(effective == site.hosts(), "`status` shows {effective} effective responders");
        check_kernels(site, blocks)
    })
    .await
}

/// Returns the sum in seconds and the number of the times until real hosts had read decisions back from their kernels.
pub(super) async fn kernel_times(site: &Site<'_>) -> anyhow::Result<(f64, f64)> {
    let mut pages = String::new();
    for host in &site.fleet.hosts {
        pages += &site.scrape(&host.namespace, (Ipv4Addr::LOCALHOST, 9_445).into()).await?;
    }
    let total =
        |suffix| metric(&pages, &format!("netguard_responder_decision_to_effective_seconds_{suffix}"));
    Ok((total("sum"), total("count")))
}

/// Waits until every record is judged or shed, and the judges' counters and `status` confirm it.
pub(super) async fn sums(site: &mut Site<'_>, outage: &Outage, figures: &mut Figures) -> anyhow::Result<f64> {
    site.wait("sums equal", async |site, progress| {
        let (sent, judged, shed) = (progress.sent, progress.judged, &progress.shed);
        (figures.sent, figures.judged, figures.shed) = (sent, judged, shed.clone());
        ensure!(progress.is_settled(), "{sent} sent, {judged} judged, shed {shed:?}");
        let counted = site.metrics(&["records_judged_total"]).await?.iter().sum::<f64>() + outage.counted;
        figures.judged_by_coordinators = counted;
        ensure!(
            counted + outage.uncounted as f64 >= judged as f64,
            "{judged} acknowledged, but the judges count {counted}"
        );
        // These totals include the real hosts.
        let shown = site.fleet.admin.status().await?.evidence.unwrap_or_default();
        let is_shown = shown.judged >= judged
            && shed.iter().all(|(reason, count)| shown.shed.get(reason) >= Some(count))
            && shown.sent == shown.judged + shown.shed.values().sum::<u64>() + shown.waiting;
        ensure!(is_shown, "{judged} judged, shed {shed:?}, but `status` shows {shown:?}");
        Ok(())
    })
    .await
}

/// Adds a feed, and waits until all sensors use it.
pub(super) async fn content(site: &mut Site<'_>, kib: u32) -> anyhow::Result<ContentFigures> {
    let (file, mut random) = (site.world.scratch().join("feed.txt"), SeededRandom::new(site.args.seed));
    // An IPv6 address takes about 22 bytes in a feed.
    let line =
        |_| format!("{}\n", Ipv6Addr::from_bits((0x2001_0db8 << 96) | (u128::from(random.number()) << 32)));
    std::fs::write(&file, (0..kib * 1_024 / 22).map(line).collect::<String>())?;
    let (began, mut figures) = (Instant::now(), ContentFigures::default());
    site.program.run(&["feeds", "add", "load", &path_to_string(&file)?, "--allow-reserved"])?;
    site.wait("content on every sensor", async |site, progress| {
        figures.most_at_once = figures.most_at_once.max(progress.fetching);
        (figures.bytes, figures.seconds) = (progress.content_bytes, seconds(began.elapsed()));
        ensure!(progress.fetched >= site.args.hosts, "{} sensors have fetched it", progress.fetched);
        let feed = site.program.run(&["feeds", "show", "load"])?;
        ensure!(feed["sensors"] == site.hosts(), "`feeds show` counts {} sensors", feed["sensors"]);
        Ok(())
    })
    .await?;
    Ok(figures)
}

/// Measures the commands of people, and checks what was shed and the peaks of memory.
pub(super) async fn conclude(site: &Site<'_>, figures: &mut Figures) -> anyhow::Result<()> {
    let mut times = Vec::new();
    for _ in 0..5 {
        let began = Instant::now();
        site.fleet.admin.status().await?;
        times.push(seconds(began.elapsed() * 1_000));
    }
    figures.status_ms = Percentiles::of(&times);
    let page = site.program.run(&["responders", "--limit", "100"])?;
    figures.page_bytes = page.to_string().len();
    figures.agents = site.agents().await?;
    if let Some(count) = figures.shed.get("proof") {
        figures.failed.push(format!("no proof shed: {count} records"));
    }
    for (coordinator, usage) in figures.coordinators.iter_mut().zip(site.usage()?) {
        coordinator.peak_mib = round(usage.peak_mib);
        if usage.peak_mib > f64::from(site.args.memory_limit) {
            figures.failed.push(format!("memory within the limit: a peak of {:.0} MiB", usage.peak_mib));
        }
    }
    Ok(())
}
