//! A fleet, with the changes that it has confirmed.

use super::events::PATIENCE;
use crate::machine::Machine;
use anyhow::Context as _;
use netguard_testkit::waiting;
use netguard_world::World;
use std::{fs, path::PathBuf};

const NAMES: [&str; 7] = ["a", "b", "c", "d", "e", "f", "g"];

pub(super) struct Fleet<'a> {
    pub(super) coordinators: Vec<Machine<'a>>,
    pub(super) members: Vec<Machine<'a>>,
    /// Machines that are in no fleet.
    pub(super) spare: Vec<Machine<'a>>,
    /// The addresses whose blocks the fleet has confirmed.
    pub(super) blocked: Vec<String>,
    pub(super) scratch: PathBuf,
    changes: u8,
}

impl<'a> Fleet<'a> {
    /// Sets a fleet up, with one block.
    pub(super) async fn start(world: &'a World, coordinators: usize, members: usize) -> anyhow::Result<Self> {
        let networks = world.coordinators.iter().chain(&world.hosts).zip(NAMES);
        let spare = networks.map(|(network, name)| Machine::with_own_disk(world, network, name));
        let mut fleet = Self {
            coordinators: Vec::new(),
            members: Vec::new(),
            spare: spare.collect::<anyhow::Result<_>>()?,
            blocked: Vec::new(),
            scratch: world.scratch().to_owned(),
            changes: 0,
        };
        fleet.spare.reverse();
        let first = fleet.take_spare()?;
        first.set_up("init")?;
        fleet.coordinators.push(first);
        for number in 1..coordinators + members {
            let machine = fleet.take_spare()?;
            machine.set_up(&fleet.join_command(number < coordinators)?)?;
            if number < coordinators { fleet.coordinators.push(machine) } else { fleet.members.push(machine) }
        }
        fleet.check().await?;
        Ok(fleet)
    }

    pub(super) fn take_spare(&mut self) -> anyhow::Result<Machine<'a>> {
        self.spare.pop().context("there are too few machines")
    }

    pub(super) fn first(&self) -> &Machine<'a> {
        &self.coordinators[0]
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &Machine<'a>> {
        self.coordinators.iter().chain(&self.members)
    }

    pub(super) fn join_command(&self, as_coordinator: bool) -> anyhow::Result<String> {
        let (role, option) = if as_coordinator { ("coordinator", "--coordinator") } else { ("host", "") };
        Ok(format!("join {option} {}", self.first().run(&format!("token create --role {role}"))?.trim()))
    }

    /// Returns a machine that has the disk of another one, and its id too if `has_same_id`.
    pub(super) fn clone_of(&self, original: &Machine<'_>, has_same_id: bool) -> anyhow::Result<&Machine<'a>> {
        let copy = self.spare.last().context("there are too few machines")?;
        // Files change while they are copied, unless the programs pause as for the snapshot of a virtual machine.
        let signal = |name: &str| {
            let line = format!("kill -{name} $(ip netns pids {}) || true", original.network.name());
            std::process::Command::new("sh").args(["-c", &line]).output()
        };
        signal("STOP")?;
        let copied = original.copy_disk(&copy.directory);
        signal("CONT")?;
        if has_same_id {
            fs::copy(original.id_file(), copy.id_file())?;
        }
        copied.map(|()| copy)
    }

    /// Waits until a machine has all confirmed blocks in its firewall.
    pub(super) async fn enforces_all(&self, machine: &Machine<'_>) -> anyhow::Result<()> {
        let missing = || {
            let rules = machine.network.run("nft", &["list", "ruleset"]).unwrap_or_default();
            self.blocked.iter().filter(|address| !rules.contains(*address)).collect::<Vec<_>>()
        };
        let done = waiting::poll(PATIENCE, async || missing().is_empty().then_some(())).await;
        done.with_context(|| {
            format!("{} lacks {:?}: {}", machine.network.name(), missing(), machine.output("status"))
        })
    }

    /// Checks that all hosts are healthy, get a new block, and have all earlier ones; and that the fleet has no others.
    pub(super) async fn check(&mut self) -> anyhow::Result<()> {
        for coordinator in &self.coordinators {
            coordinator.is_in(&["coordinator"]).await?;
        }
        self.changes += 1;
        let address = format!("203.0.{}.7", self.changes);
        let block = async || self.first().run(&format!("block {address} --ttl 1d")).ok();
        waiting::poll(PATIENCE, block).await.with_context(|| self.first().output("status"))?;
        self.blocked.push(address);
        for machine in self.all() {
            self.enforces_all(machine).await?;
        }
        for member in &self.members {
            member.is_in(&["member"]).await?;
        }
        let hosts = self.all().count();
        let is_whole = async || {
            let fleet = &self.first().status()["fleet"];
            let listed = fleet["coordinators"].as_array()?;
            let counts = ["sensors", "sensors_connected", "responders", "responders_effective"]
                .map(|name| &fleet[name]);
            let all_run =
                listed.len() == self.coordinators.len() && listed.iter().all(|it| it["live"] == true);
            (all_run && counts.iter().all(|count| **count == hosts)).then_some(())
        };
        waiting::poll(PATIENCE, is_whole)
            .await
            .with_context(|| format!("{hosts} hosts: {}", self.first().output("status")))
    }

    /// Waits until a machine has a state, and applies the remedy with a coordinator that is not that machine.
    pub(super) async fn mend(&self, machine: &Machine<'_>, states: &[&str]) -> anyhow::Result<()> {
        let other = self.coordinators.iter().find(|other| other.network.name() != machine.network.name());
        let helper = other.unwrap_or_else(|| self.first());
        let address = helper.shell("ip -4 -brief address show eth0 | grep -o '10[.0-9]*'")?;
        machine.apply_remedy(&machine.is_in(states).await?, helper, address.trim())
    }
}
