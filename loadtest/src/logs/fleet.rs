//! `netguard-lab logs fleet`: each host refuses one login of two attackers over HTTPS. No host can detect them
//! alone. For one of the attackers, the coordinator that counts its logins is killed during the attack.

use super::{CommonArgs, decisions, finish};
use crate::{
    figures::milliseconds,
    fleet::{Binaries, Fleet},
    web::{curl, nginx},
    world::{
        World, attacker_address, in_world_with_hosts, namespace::Namespace, process::Process, tap, tools,
    },
};
use anyhow::{Context, ensure};
use clap::Args;
use netguard_core::{
    net::Prefix,
    shard::{self, NodeId},
    subject::Subject,
    time::Timestamp,
};
use netguard_proto::v1;
use serde::Serialize;
use std::{net::Ipv4Addr, process::ExitCode, time::Duration};

/// Options of `netguard-lab logs fleet`.
#[derive(Debug, Clone, Args)]
pub struct FleetArgs {
    /// Number of hosts, each of which refuses one login.
    #[arg(long, default_value_t = 12, value_parser = clap::value_parser!(u8).range(8..=25))]
    pub hosts: u8,
    /// Time from the first login to the last one.
    #[arg(long, default_value = "9m", value_parser = humantime::parse_duration)]
    pub within: Duration,
    #[command(flatten)]
    pub common: CommonArgs,
}

/// A website whose login refuses every password.
const WEBSITE: &str =
    "location = /login { if ($request_method = POST) { return 401; } } location / { return 200 'ok'; }";
/// Logins before the coordinator is killed: fewer than any threshold, so that the count has to survive.
const LOGINS_BEFORE_KILL: usize = 3;
/// Time limit from the last login until its decision is in force everywhere. A killed coordinator counts as dead after
/// some seconds, and sensors then send their evidence again.
const DEADLINE: Duration = Duration::from_secs(120);

/// The figures. Their JSON form is a stable interface that other programs read.
#[derive(Debug, Clone, PartialEq, Serialize)]
struct FleetFigures {
    ok: bool,
    hosts: usize,
    seconds: f64,
    attackers: Vec<SpreadLogins>,
}

/// The result for one attacker.
#[derive(Debug, Clone, PartialEq, Serialize)]
struct SpreadLogins {
    source: Ipv4Addr,
    /// Whether the coordinator that counted its logins was killed during the attack.
    counter_killed: bool,
    /// Number of hosts that answered a login.
    refused_logins: usize,
    decisions: usize,
    kinds: Vec<String>,
    hosts_enforced: usize,
    /// From the answer to the last login until the decision was in force on all hosts.
    last_login_to_enforced_ms: Option<f64>,
}

/// An attacker during its attack.
struct Attacker<'a> {
    namespace: &'a Namespace,
    source: Ipv4Addr,
    counter_killed: bool,
    refused_logins: usize,
    last_login: Timestamp,
    /// From the last login until the decision was first in force on all hosts. Later attempts prolong the decision.
    enforced_ms: Option<f64>,
}

/// Runs the attacks and prints the outcome.
pub(super) async fn run(args: &FleetArgs) -> anyhow::Result<ExitCode> {
    tools::require(tools::WORLD, false)?;
    tools::require(tools::WEBSITE, false)?;
    let binaries = Binaries::find(args.common.bin_dir.as_deref())?;
    let (figures, failures) = in_world_with_hosts(args.hosts, async |world| {
        let outcome = attack(world, &binaries, args).await?;
        if !outcome.1.is_empty() {
            world.keep_scratch();
        }
        Ok(outcome)
    })
    .await?;
    for attacker in &figures.attackers {
        println!(
            "{}: refused by {} hosts{}; {} decision for {}, in force on {} of {} hosts{}",
            attacker.source,
            attacker.refused_logins,
            if attacker.counter_killed { ", and its coordinator killed in between" } else { "" },
            attacker.decisions,
            attacker.kinds.join(", "),
            attacker.hosts_enforced,
            figures.hosts,
            attacker.last_login_to_enforced_ms.map_or(String::new(), |ms| format!(" after {ms:.0} ms")),
        );
    }
    finish(&figures, &failures, args.common.json)
}

async fn attack(
    world: &World,
    binaries: &Binaries,
    args: &FleetArgs,
) -> anyhow::Result<(FleetFigures, Vec<String>)> {
    println!("starting {} hosts, each with a website over HTTPS", args.hosts);
    let mut fleet = Fleet::start(world, binaries, &args.common.log).await?;
    fleet.admin.enforce_as_public().await?;
    let mut websites = Vec::new();
    for host in &fleet.hosts {
        websites.push(nginx::start(&host.files, WEBSITE).await?);
    }
    let status = fleet.wait_until_ready().await?;
    let coordinators: Vec<NodeId> = status.coordinators.iter().map(|coordinator| coordinator.id).collect();
    let mut attackers = choose_attackers(world, &coordinators)?;
    let killed = attackers.get(1).and_then(|attacker| owner(attacker.source, &coordinators));
    let killed = killed.context("no coordinator counts the logins")?;

    let pause = args.within / u32::from(args.hosts.saturating_sub(1).max(1));
    println!("one login a host from each attacker, every {:.0} s", pause.as_secs_f64());
    for (number, host) in world.hosts.iter().enumerate() {
        if number > 0 {
            tokio::time::sleep(pause).await;
        }
        for attacker in attackers.iter_mut().filter(|attacker| attacker.enforced_ms.is_none()) {
            let source = attacker.source.to_string();
            let effective =
                fleet.admin.wait_until_effective(&source, fleet.hosts.len(), Duration::ZERO).await;
            attacker.enforced_ms = effective.ok().map(|(_, last)| milliseconds(attacker.last_login, last));
        }
        if number == LOGINS_BEFORE_KILL {
            let early = decisions::about_sources(&fleet.admin).await?;
            ensure!(
                early.is_empty(),
                "a decision after {number} logins, which anybody may mistype: {early:?}"
            );
            println!(
                "coordinator {killed}, which counts the logins of the second attacker, is killed with kill -9"
            );
            fleet.coordinators.kill(fleet.coordinators.index_of(killed).context("no such coordinator")?)?;
        }
        attackers.iter_mut().try_for_each(|attacker| attacker.log_in(host.address()))?;
        fleet.check()?;
        websites.iter_mut().try_for_each(Process::check)?;
    }
    report(&fleet, &attackers, args).await
}

/// Returns two attackers whose logins are counted by different coordinators.
fn choose_attackers<'a>(world: &'a World, coordinators: &[NodeId]) -> anyhow::Result<Vec<Attacker<'a>>> {
    let [first, second, ..] = world.attackers.as_slice() else { anyhow::bail!("the world has no attackers") };
    world.route_attackers_to(second)?;
    let undisturbed = owner(first.address(), coordinators);
    // One source of each network of 256 addresses, since a coordinator counts all sources of a network.
    let other = (0..=u8::MAX)
        .map(|network| attacker_address((u32::from(network) << 8) + 1))
        .find(|source| owner(*source, coordinators) != undisturbed)
        .context("one coordinator counts for all sources")?;
    let attacker = |namespace, source, counter_killed| Attacker {
        namespace,
        source,
        counter_killed,
        refused_logins: 0,
        last_login: Timestamp::default(),
        enforced_ms: None,
    };
    Ok(vec![attacker(first, first.address(), false), attacker(second, other, true)])
}

fn owner(source: Ipv4Addr, coordinators: &[NodeId]) -> Option<NodeId> {
    shard::owner(&Subject::Source(source.into()), coordinators)
}

impl Attacker<'_> {
    /// Sends one login to a host. A host that blocks the attacker does not answer.
    fn log_in(&mut self, host: Ipv4Addr) -> anyhow::Result<()> {
        let credentials = ["--data", "user=admin&password=winter2026"];
        match curl::request(self.namespace, self.source, host, "/login", &credentials)? {
            Some(401) => {
                self.refused_logins += 1;
                self.last_login = tap::now();
            }
            Some(status) => anyhow::bail!("{host} answered a login with status {status}"),
            None => {}
        }
        Ok(())
    }
}

/// Waits for the decisions and checks them.
async fn report(
    fleet: &Fleet,
    attackers: &[Attacker<'_>],
    args: &FleetArgs,
) -> anyhow::Result<(FleetFigures, Vec<String>)> {
    let hosts = fleet.hosts.len();
    let mut failures = Vec::new();
    let mut outcomes = Vec::new();
    for attacker in attackers {
        let source = attacker.source.to_string();
        let enforced = match fleet.admin.wait_until_effective(&source, hosts, DEADLINE).await {
            Ok((_, last)) => attacker.enforced_ms.or(Some(milliseconds(attacker.last_login, last))),
            Err(error) => {
                failures.push(format!("{error:#}"));
                None
            }
        };
        let about = decisions::about_sources(&fleet.admin).await?;
        let own: Vec<&v1::Decision> = about
            .iter()
            .filter(|(prefix, _)| *prefix == Prefix::host(attacker.source.into()))
            .map(|(_, decision)| decision)
            .collect();
        if own.len() != 1 {
            failures.push(format!("{source}: {} decisions instead of one", own.len()));
        }
        outcomes.push(SpreadLogins {
            source: attacker.source,
            counter_killed: attacker.counter_killed,
            refused_logins: attacker.refused_logins,
            decisions: own.len(),
            kinds: own.first().map(|decision| decision.kinds.clone()).unwrap_or_default(),
            hosts_enforced: if enforced.is_some() { hosts } else { 0 },
            last_login_to_enforced_ms: enforced,
        });
    }
    let sources: Vec<_> = attackers.iter().map(|attacker| attacker.source).collect();
    failures.extend(decisions::about_others(&decisions::about_sources(&fleet.admin).await?, &sources));
    let figures = FleetFigures {
        ok: failures.is_empty(),
        hosts,
        seconds: args.within.as_secs_f64(),
        attackers: outcomes,
    };
    Ok((figures, failures))
}
