//! Runs the upgrade step by step. After each step, all coordinators must have the same contents.

use super::{
    attackers::{Attack, Attackers, OPEN_PORTS},
    content,
    listing::{self, Listing},
    report::{Report, Step, faults},
    writer::Writer,
};
use crate::{
    fleet::{
        Binaries, Fleet, POLL_INTERVAL, admin_client::AdminClient, coordinators::agents_address, hosts::Role,
        path_to_string,
    },
    world::{World, process::Process},
};
use anyhow::{Context, ensure};
use netguard_proto::v1;
use netguard_testkit::waiting::Wait;
use std::{
    collections::BTreeSet,
    time::{Duration, Instant},
};

/// Time limit for a coordinator to start and to follow a leader.
const START_DEADLINE: Duration = Duration::from_secs(60);
/// Number of attacks that must end after a replacement before the step is finished.
const ATTACKS_AFTER_REPLACEMENT: usize = 3;

/// The programs of the earlier release and those of the current one.
#[derive(Debug)]
pub(super) struct ProgramVersions {
    pub(super) earlier: Binaries,
    pub(super) current: Binaries,
}

struct Upgrade<'a> {
    world: &'a World,
    programs: &'a ProgramVersions,
    fleet: Fleet,
    report: Report,
    /// Acknowledged blocks that must still be in force, and those that were lifted again.
    blocked: BTreeSet<String>,
    lifted: BTreeSet<String>,
    /// The number of the next unused address.
    next_address: u32,
    _web_servers: Vec<Process>,
}

pub(super) async fn run(world: &World, programs: &ProgramVersions, log: &str) -> anyhow::Result<Report> {
    let (before, after) = (&programs.earlier, &programs.current);
    let fleet = Fleet::start(world, before, log).await?;
    content::create(world, before)?;
    let initial_contents = listing::wait_for_agreement(world, before).await?;
    let report = Report {
        ok: false,
        from: version(world, before)?,
        to: version(world, after)?,
        acknowledged: 0,
        lost: 0,
        steps: Vec::new(),
        failures: Vec::new(),
    };
    let mut upgrade = Upgrade {
        world,
        programs,
        fleet,
        report,
        blocked: BTreeSet::new(),
        lifted: BTreeSet::new(),
        next_address: 1,
        _web_servers: start_web_servers(world)?,
    };
    upgrade.step("nothing is replaced", async |_| Ok(())).await?;
    let last = world.hosts.len() - 1;
    upgrade
        .step("agents of one host, before the coordinators", async |upgrade| {
            upgrade.replace_agents(last, after).await
        })
        .await?;
    for (index, description) in
        ["first coordinator", "second coordinator", "third coordinator"].into_iter().enumerate()
    {
        upgrade
            .step(description, async |upgrade| upgrade.fleet.coordinators.replace(index, after).await)
            .await?;
    }
    upgrade
        .step("one coordinator downgraded", async |upgrade| {
            upgrade.fleet.coordinators.replace(1, before).await
        })
        .await?;
    upgrade
        .step("the same coordinator upgraded again", async |upgrade| {
            upgrade.fleet.coordinators.replace(1, after).await
        })
        .await?;
    upgrade
        .step("all other agents", async |upgrade| {
            for index in 0..last {
                upgrade.replace_agents(index, after).await?;
            }
            Ok(())
        })
        .await?;
    upgrade.step("the new version is activated", async |upgrade| upgrade.activate_new_version()).await?;
    upgrade
        .step("a coordinator is restarted", async |upgrade| {
            upgrade.fleet.coordinators.replace(0, after).await
        })
        .await?;
    upgrade.finish(&initial_contents).await
}

impl Upgrade<'_> {
    async fn replace_agents(&mut self, index: usize, programs: &Binaries) -> anyhow::Result<()> {
        let host = self.fleet.hosts.get_mut(index).context("no such host")?;
        for role in [Role::Sensor, Role::Responder] {
            host.replace(role, self.world.scratch(), programs).await?;
        }
        Ok(())
    }

    /// Activates the new version at once. Otherwise the cluster would wait for an hour. This changes nothing if
    /// both releases have the same version of the ledger.
    fn activate_new_version(&self) -> anyhow::Result<()> {
        let (program, owner) = (
            self.programs.current.path("netguard-admin")?,
            path_to_string(&self.world.scratch().join("owner"))?,
        );
        let servers: Vec<_> = self.world.coordinators.iter().map(agents_address).collect();
        let arguments = ["--server", &servers.join(","), "--identity", &owner, "coordinators", "upgrade"];
        let output = self.world.control.run(&program, &arguments)?;
        println!("  {}", output.trim());
        Ok(())
    }

    /// Replaces programs while the fleet is attacked and an admin keeps working, and records what went wrong.
    async fn step(
        &mut self,
        description: &'static str,
        replace: impl AsyncFnOnce(&mut Self) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        println!("{description}");
        let writer = Writer::start(self.fleet.admin.clone(), self.next_address);
        let attackers = Attackers::start(self.world, self.next_address)?;
        let start = Instant::now();
        replace(self).await.with_context(|| format!("step \"{description}\""))?;
        self.wait_for_leader_everywhere().await?;
        self.fleet.wait_until_ready().await.with_context(|| format!("after step \"{description}\""))?;
        let duration = start.elapsed();
        // Some attacks must run against the new programs alone.
        let attacks_to_wait_for = attackers.ended_count() + ATTACKS_AFTER_REPLACEMENT;
        while attackers.ended_count() < attacks_to_wait_for {
            self.fleet.check()?;
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        let unblocked = attackers.find_unblocked().await?;
        let (attacks, written) = (attackers.finish().await?, writer.finish().await?);
        let step = Step::of(description, duration, &attacks, &written);
        println!("  {}", serde_json::to_string(&step)?);
        self.report.failures.extend(faults(&step, &attacks, &written));
        self.report.failures.extend(unblocked.iter().map(|(attacker, host)| {
            format!("{description}: {host} answers {attacker}, although it was stopped before")
        }));
        for attacker in self.without_block(&attacks).await? {
            self.report.failures.push(format!("{description}: {attacker} is not blocked"));
        }
        self.report.steps.push(step);
        self.next_address =
            self.next_address.max(written.next).max(u32::try_from(attacks.len())? + self.next_address);
        self.blocked.extend(written.blocked);
        self.lifted.extend(written.lifted);
        // Every coordinator must have applied the log in the same way, whichever program it runs.
        if let Err(error) = listing::wait_for_agreement(self.world, &self.programs.current).await {
            self.report.failures.push(format!("{description}: {error:#}"));
        }
        Ok(())
    }

    /// Returns the attackers for which no block is in force. A throttle also silences the hosts for a while.
    async fn without_block(&self, attacks: &[Attack]) -> anyhow::Result<Vec<String>> {
        let decisions = self.fleet.admin.decisions().await?;
        let blocks = decisions.iter().filter(|decision| decision.verb() == v1::Verb::Block);
        let blocked: BTreeSet<_> = blocks.filter_map(listing::source_address).collect();
        let sources = attacks.iter().map(|attack| attack.source.to_string());
        Ok(sources.filter(|source| !blocked.contains(source)).collect())
    }

    /// Waits until each coordinator itself knows a leader. The others regard a stopped coordinator as alive
    /// for another second.
    async fn wait_for_leader_everywhere(&self) -> anyhow::Result<()> {
        let owner = self.world.scratch().join("owner");
        for coordinator in &self.world.coordinators {
            let admin = AdminClient::new(&owner, &[agents_address(coordinator)])?;
            let wait = Wait::at_most(START_DEADLINE);
            while !admin.status().await.is_ok_and(|status| status.leader != 0) {
                ensure!(wait.pause().await, "{} has no leader", coordinator.name());
            }
        }
        Ok(())
    }

    async fn finish(mut self, initial_contents: &Listing) -> anyhow::Result<Report> {
        let now = listing::wait_for_agreement(self.world, &self.programs.current).await?;
        self.report.failures.extend(
            listing::first_missing_row(initial_contents, &now)
                .map(|row| format!("lost since the start: {row}")),
        );
        let decisions = self.fleet.admin.decisions().await?;
        let in_force: BTreeSet<_> = decisions.iter().filter_map(listing::source_address).collect();
        let lost: Vec<_> =
            self.blocked.difference(&in_force).chain(self.lifted.intersection(&in_force)).collect();
        self.report.acknowledged = self.blocked.len() + 2 * self.lifted.len();
        self.report.lost = lost.len();
        if let Some(first) = lost.first() {
            self.report.failures.push(format!(
                "{} acknowledged commands are lost, for example the one about {first}",
                lost.len()
            ));
        }
        self.report.ok = self.report.failures.is_empty();
        Ok(self.report)
    }
}

/// Starts web servers on each host, so that clients which are not blocked get an answer.
fn start_web_servers(world: &World) -> anyhow::Result<Vec<Process>> {
    let lab = std::env::current_exe()?;
    let lab = lab.to_str().context("the lab's path is not UTF-8")?;
    let start_server = |host, port| {
        Process::start(
            host,
            world.scratch(),
            "web",
            lab,
            &["serve-http", "--listen", &format!("0.0.0.0:{port}")],
        )
    };
    world.hosts.iter().flat_map(|host| OPEN_PORTS.map(|port| start_server(host, port))).collect()
}

fn version(world: &World, programs: &Binaries) -> anyhow::Result<String> {
    let output = world.control.run(&programs.path("netguard-coordinator")?, &["--version"])?;
    Ok(output.split_whitespace().last().unwrap_or_default().to_owned())
}
