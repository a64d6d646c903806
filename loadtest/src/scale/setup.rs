//! Starts the coordinators, the simulators and the real hosts, and enrols all agents.

use super::{
    FleetArgs,
    figures::{Figures, seconds},
    protocol::{Request, Simulators},
    records::HOSTS_NETWORK,
    site::{POLL_INTERVAL, Site},
};
use crate::{
    fleet::{
        Binaries, Fleet, Telemetry, admin_client::AdminClient, admin_program::AdminProgram,
        coordinators::Coordinators,
    },
    world::World,
};
use anyhow::ensure;
use netguard_core::policy::Mode;
use netguard_proto::v1;
use std::{
    fs,
    path::Path,
    process::Command,
    time::{Duration, Instant},
};

/// No agent's certificate is due for renewal within this time.
const CACHE_LIFETIME: Duration = Duration::from_secs(6 * 3_600);
/// The last one is copied last, and marks a complete cache.
const CACHED: [&str; 5] = ["coordinator-1", "coordinator-2", "coordinator-3", "simulators", "owner"];

pub(super) async fn start<'a>(
    world: &'a World,
    binaries: &Binaries,
    args: &'a FleetArgs,
    figures: &mut Figures,
) -> anyhow::Result<Site<'a>> {
    world.route_to(HOSTS_NETWORK, &world.control)?;
    for coordinator in &world.coordinators {
        coordinator
            .run("ip", &["route", "add", HOSTS_NETWORK, "via", &world.control.address().to_string()])?;
    }
    let cache = args.cache.as_ref().map(|cache| cache.join(format!("netguard-{}-hosts", args.hosts)));
    let age =
        cache.as_ref().and_then(|cache| cache.join("owner").metadata().ok()?.modified().ok()?.elapsed().ok());
    let is_cached = age.is_some_and(|age| age < CACHE_LIFETIME);
    match &cache {
        Some(cache) if is_cached => copy(cache, world.scratch())?,
        Some(_) => fs::create_dir(world.scratch().join("simulators"))?,
        None => {}
    }
    let (telemetry, patience) =
        (Telemetry::with_log_filter(&args.common.log), Duration::from_secs(args.patience.into()));
    let mut coordinators = Coordinators::start(world, binaries, &telemetry).await?;
    let mut simulators = Simulators::start(world, args.hosts, patience)?;
    eprintln!("{} {} agents", if is_cached { "reading the cache of" } else { "enrolling" }, 2 * args.hosts);
    let began = Instant::now();
    enrol(&coordinators.admin, &mut simulators, args.hosts, patience).await?;
    figures.enrolment_seconds = (!is_cached).then(|| seconds(began.elapsed()));
    if let Some(cache) = cache.filter(|_| !is_cached) {
        drop(coordinators.take_processes());
        // An outdated one may be there.
        let _ = fs::remove_dir_all(&cache);
        copy(world.scratch(), &cache)?;
        (0..coordinators.count()).try_for_each(|index| coordinators.restart_at(index))?;
    }
    let fleet = Fleet::start_hosts(world, binaries, &telemetry, coordinators).await?;
    let changed = fleet.admin.change_policy(|policy| {
        policy.mode = Mode::Enforce;
        // Canaries would hold back decisions for ten seconds once there are many.
        policy.canary.enabled = false;
    });
    changed.await?;
    let program = AdminProgram::new(world, binaries)?;
    Ok(Site {
        world,
        args,
        simulators,
        fleet,
        program,
        patience,
        down: Vec::new(),
        ended: Default::default(),
    })
}

async fn enrol(
    admin: &AdminClient,
    simulators: &mut Simulators,
    uses: u32,
    patience: Duration,
) -> anyhow::Result<()> {
    let token = admin.call("token", async |mut client| {
        client.create_token(v1::CreateTokenRequest { role: "host".into(), uses, ..Default::default() }).await
    });
    let token = token.await?.token;
    let mut progress = simulators.request(&Request::Enrol { token }).await?;
    let mut advanced = Instant::now();
    while progress.busy > 0 {
        let enrolled = progress.enrolled;
        ensure!(advanced.elapsed() < patience, "no further agent enrols after the first {enrolled}");
        tokio::time::sleep(POLL_INTERVAL).await;
        progress = simulators.request(&Request::Progress).await?;
        if progress.enrolled > enrolled {
            advanced = Instant::now();
        }
    }
    Ok(())
}

fn copy(from: &Path, to: &Path) -> anyhow::Result<()> {
    fs::create_dir_all(to)?;
    let status =
        Command::new("cp").args(["-a", "--"]).args(CACHED.map(|name| from.join(name))).arg(to).status()?;
    ensure!(status.success(), "cannot copy {} to {}", from.display(), to.display());
    Ok(())
}
