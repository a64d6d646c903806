//! The attack, in a stage before and a stage after coordinators are killed, and the innocent monitor beside it.

use super::{
    Attack, Kill,
    protocol::Request,
    records::{Activity, BOTNET, SWEEPER, Sighting},
    site::Site,
};
use anyhow::{Context, ensure};
use netguard_core::{
    decision::{Decision, Origin, Target},
    net::Prefix,
    shard,
    subject::Subject,
};
use std::ops::Range;

const TARGETS: u32 = 200;
/// A botnet is decided at 16 addresses.
const EARLY_GUESSES: u32 = 10;

/// Returns four fifths of the hosts at which a sweep is decided, so that two such stages are only found together.
fn stage(site: &Site<'_>) -> u32 {
    // A sweep that several sensors report needs no more hosts than the fleet has.
    let threshold = if site.args.hosts > 1 { site.hosts().min(25) } else { 25 };
    threshold * 4 / 5
}

fn attacker(attack: Attack) -> Prefix {
    if attack == Attack::Spray { Prefix::containing(BOTNET.into(), 24) } else { Prefix::host(SWEEPER) }
}

/// Returns the id of the coordinator that judges the attacker.
pub(super) fn owner(attack: Attack, live: &[u64]) -> anyhow::Result<u64> {
    shard::owner(&Subject::Source(attacker(attack).address()), live).context("no coordinator is live")
}

async fn report(site: &mut Site<'_>, activity: Activity, targets: Range<u32>) -> anyhow::Result<()> {
    let stage = stage(site);
    let sighting = |target| {
        let is_early = matches!(activity, Activity::Probe) && target < stage;
        // Sensors repeat five minutes, and judges ignore what is older than an hour when it arrives.
        Sighting { activity, target, age_seconds: if is_early { 3_000 - 120 * target } else { 0 } }
    };
    site.simulators.request(&Request::Report(targets.map(sighting).collect())).await.map(drop)
}

/// Reports too little of the attack for a decision, and then the monitor on every host.
pub(super) async fn begin(site: &mut Site<'_>) -> anyhow::Result<()> {
    let early = match site.args.attack {
        Attack::Sweep => (Activity::Probe, stage(site), "first probes judged"),
        Attack::Spray => (Activity::Guess, EARLY_GUESSES, "first guesses judged"),
        Attack::None => return Ok(()),
    };
    site.wait("size of the fleet known to the judges", async |site, _| {
        let (counts, least) = (site.metrics(&["fleet_sensors"]).await?, site.hosts().min(TARGETS));
        ensure!(counts.iter().all(|count| *count >= f64::from(least)), "they count {counts:?} sensors");
        Ok(())
    })
    .await?;
    // The monitor's new batch makes each sensor drop the old one.
    for (activity, count, condition) in [early, (Activity::Monitor, site.args.hosts, "monitor judged")] {
        report(site, activity, 0..count).await?;
        site.wait(condition, async |_, progress| {
            ensure!(progress.is_settled(), "{} of {}", progress.judged, progress.sent);
            Ok(())
        })
        .await?;
    }
    ensure!(!is_found(site).await?, "the attack was decided below its threshold");
    if site.args.kill == Kill::Owner {
        let before = site.metrics(&["copy_rounds_total"]).await?;
        site.wait("suspects copied", async |site, _| {
            let now = site.metrics(&["copy_rounds_total"]).await?;
            // Earlier releases copy nothing.
            let is_done = |(now, before): (&f64, &f64)| *now == 0.0 || *now >= before + 2.0;
            ensure!(now.iter().zip(&before).all(is_done), "rounds {now:?}");
            Ok(())
        })
        .await?;
    }
    Ok(())
}

/// Reports the rest of the attack. A sweep whose owner was killed has to be found before its new probes alone suffice.
pub(super) async fn complete(site: &mut Site<'_>) -> anyhow::Result<f64> {
    let (activity, first, enough) = match (site.args.attack, site.args.kill) {
        (Attack::Spray, _) => (Activity::Guess, EARLY_GUESSES, TARGETS),
        (_, Kill::Owner) => (Activity::Probe, stage(site), 2 * stage(site)),
        _ => (Activity::Probe, stage(site), TARGETS),
    };
    report(site, activity, first..enough).await?;
    let found = site.wait("attack found", async |site, _| {
        ensure!(
            is_found(site).await?,
            "no decision about {} after {enough} targets",
            attacker(site.args.attack)
        );
        Ok(())
    });
    let seconds = found.await?;
    report(site, activity, enough..TARGETS).await?;
    Ok(seconds)
}

async fn is_found(site: &Site<'_>) -> anyhow::Result<bool> {
    let attacker = attacker(site.args.attack);
    let explained = site.fleet.admin.explain(&attacker.address().to_string()).await?;
    let mut decisions = explained.decisions.into_iter().filter_map(|found| found.decision);
    Ok(decisions
        .any(|decision| !decision.simulated && decision.target == Some(Target::Source(attacker).into())))
}

/// Fails if the cluster has decided about anything but the attacker, such as the monitor or noise.
pub(super) async fn check_innocents(site: &Site<'_>) -> anyhow::Result<()> {
    for decision in site.fleet.admin.decisions().await? {
        let Decision { origin, target, reason, .. } = decision.try_into()?;
        let is_expected = origin != Origin::Detector || target == Target::Source(attacker(site.args.attack));
        ensure!(is_expected, "innocents undecided: {target} was decided: {reason}");
    }
    Ok(())
}
