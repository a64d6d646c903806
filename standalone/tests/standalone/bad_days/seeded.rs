//! Runs ordinary operations and bad days in a seeded order. After each, every host is healthy and has every confirmed block.
//!
//! `make bad-days-test` runs many seeds.

use super::{fleet::Fleet, with_root};
use crate::machine::Machine;
use netguard_testkit::random::SeededRandom;
use netguard_world::World;

const OPERATIONS_OF_SEED: usize = 4;

#[derive(Debug, Clone, Copy)]
enum Operation {
    Join,
    Promote,
    Leave,
    PowerCut,
    Restore,
    NewId,
    Clone,
    RevertedDisk,
    EmptiedFile,
    NewAddress,
    ReplaceToken,
}

/// Any file can be emptied, so that is drawn more often.
const OPERATIONS: [(usize, Operation); 11] = [
    (1, Operation::Join),
    (1, Operation::Promote),
    (1, Operation::Leave),
    (1, Operation::PowerCut),
    (1, Operation::Restore),
    (1, Operation::NewId),
    (1, Operation::Clone),
    (1, Operation::RevertedDisk),
    (4, Operation::EmptiedFile),
    (1, Operation::NewAddress),
    (1, Operation::ReplaceToken),
];

#[tokio::test]
async fn no_order_of_operations_and_bad_days_loses_a_host_or_a_block() -> anyhow::Result<()> {
    let seed = std::env::var("SEED").map_or(Ok(1), |text| text.parse())?;
    with_root(async |world| Run::start(world, seed).await?.play().await).await
}

struct Run<'a> {
    fleet: Fleet<'a>,
    random: SeededRandom,
    /// The last byte of the next unused address.
    next_address: u8,
}

impl<'a> Run<'a> {
    async fn start(world: &'a World, seed: u64) -> anyhow::Result<Self> {
        let mut random = SeededRandom::new(seed);
        let coordinators = 1 + random.below(3);
        eprintln!("SEED={seed} repeats this order, with {coordinators} coordinators");
        Ok(Self { fleet: Fleet::start(world, coordinators, 1).await?, random, next_address: 201 })
    }

    async fn play(mut self) -> anyhow::Result<()> {
        for _ in 0..OPERATIONS_OF_SEED {
            let operation = self.random.weighted(&OPERATIONS).unwrap_or(Operation::PowerCut);
            let number = self.random.below(self.fleet.all().count());
            eprintln!("== {operation:?} on {}", self.host(number).network.name());
            match operation {
                Operation::Join | Operation::Promote => {
                    self.join(matches!(operation, Operation::Promote)).await?
                }
                Operation::Leave => self.leave(number).await?,
                Operation::PowerCut => self.cut_power().await?,
                Operation::Restore => self.restore().await?,
                Operation::NewId => self.reboot_after(number, Machine::give_new_id, &["moved"]).await?,
                Operation::Clone => self.clone_host(number).await?,
                Operation::RevertedDisk => self.revert(number).await?,
                Operation::EmptiedFile => self.empty_file(number).await?,
                Operation::NewAddress => self.move_host(number).await?,
                Operation::ReplaceToken => self.use_replace_token(number).await?,
            }
            self.fleet.check().await?;
        }
        Ok(())
    }

    fn host(&self, number: usize) -> &Machine<'a> {
        self.fleet.all().nth(number).unwrap_or_else(|| self.fleet.first())
    }

    fn is_coordinator(&self, number: usize) -> bool {
        number < self.fleet.coordinators.len()
    }

    /// Returns after how many seconds a command is killed, and whether the power fails with it.
    fn interruption(&mut self) -> (f64, bool) {
        (0.05 + 2.0 * self.random.fraction(), self.random.below(2) == 0)
    }

    async fn join(&mut self, as_coordinator: bool) -> anyhow::Result<()> {
        let machine = match self.fleet.members.len() {
            1.. if as_coordinator => self.fleet.members.remove(0),
            _ if self.fleet.spare.is_empty() => return Ok(()),
            _ => self.fleet.take_spare()?,
        };
        interrupt(&machine, &self.fleet.join_command(as_coordinator)?, self.interruption()).await?;
        if as_coordinator {
            self.fleet.coordinators.push(machine)
        } else {
            self.fleet.members.push(machine)
        }
        Ok(())
    }

    async fn leave(&mut self, number: usize) -> anyhow::Result<()> {
        let coordinators = self.fleet.coordinators.len();
        let machine = match number.checked_sub(coordinators) {
            Some(member) => self.fleet.members.remove(member),
            None if coordinators > 1 => self.fleet.coordinators.remove(number),
            None => {
                anyhow::ensure!(self.fleet.first().run("leave").is_err(), "the only coordinator has left");
                return Ok(());
            }
        };
        machine.run("leave")?;
        machine.is_in(&["new"]).await?;
        self.fleet.spare.push(machine);
        Ok(())
    }

    /// Members boot first, and enforce their stored blocks without a coordinator.
    async fn cut_power(&self) -> anyhow::Result<()> {
        for machine in self.fleet.all() {
            machine.power_off().await?;
        }
        for machine in self.fleet.members.iter().chain(&self.fleet.coordinators) {
            machine.boot().await?;
            self.fleet.enforces_all(machine).await?;
        }
        Ok(())
    }

    async fn restore(&mut self) -> anyhow::Result<()> {
        let (interruption, others_return) = (self.interruption(), self.random.below(2) == 0);
        let (backup, others) = (self.save_backup()?, &self.fleet.coordinators[1..]);
        for other in others {
            other.run("stop")?;
        }
        interrupt(self.fleet.first(), &format!("restore {backup} --yes"), interruption).await?;
        for other in others {
            if others_return {
                other.boot().await?;
            }
            self.fleet.mend(other, &["replaced"]).await?;
        }
        Ok(())
    }

    /// Writes a backup where the daily ones are, and returns its path.
    fn save_backup(&self) -> anyhow::Result<String> {
        let line =
            "cd $NETGUARD_DATA_DIR/coordinator; mkdir -p backups; file=$PWD/backups/$(date +%s%N).backup";
        self.fleet
            .first()
            .shell_in_place(&format!("{line}; netguard backup $file >/dev/null; printf %s $file"))
    }

    async fn reboot_after(
        &self,
        number: usize,
        event: impl FnOnce(&Machine<'a>) -> anyhow::Result<()>,
        states: &[&str],
    ) -> anyhow::Result<()> {
        let machine = self.host(number);
        machine.power_off().await?;
        event(machine)?;
        machine.boot().await?;
        self.fleet.mend(machine, states).await
    }

    async fn clone_host(&mut self, number: usize) -> anyhow::Result<()> {
        if self.fleet.spare.is_empty() {
            return Ok(());
        }
        let (has_same_id, stays) = (self.random.below(2) == 0, self.random.below(2) == 0);
        let copy = self.fleet.clone_of(self.host(number), has_same_id)?;
        copy.boot().await?;
        if stays {
            self.fleet.mend(copy, &["copied"]).await?;
            let copy = self.fleet.take_spare()?;
            self.fleet.members.push(copy);
        } else if copy.run("leave").is_err() {
            copy.run("leave --new-host")?;
        }
        Ok(())
    }

    async fn revert(&mut self, number: usize) -> anyhow::Result<()> {
        let snapshot = self.fleet.scratch.join("snapshot");
        self.host(number).power_off().await?;
        self.host(number).copy_disk(&snapshot)?;
        self.host(number).boot().await?;
        self.fleet.check().await?;
        let is_only_copy = self.is_coordinator(number) && self.fleet.coordinators.len() == 1;
        if self.is_coordinator(number) && !is_only_copy {
            return self.reboot_after(number, |machine| machine.reset_disk(&snapshot), &["reverted"]).await;
        }
        self.host(number).power_off().await?;
        self.host(number).reset_disk(&snapshot)?;
        self.host(number).boot().await?;
        if is_only_copy {
            self.fleet.blocked.pop();
        }
        Ok(())
    }

    async fn empty_file(&mut self, number: usize) -> anyhow::Result<()> {
        // The only coordinator has no other copy of its log and its keys.
        self.save_backup()?;
        self.host(number).power_off().await?;
        let others = "-name 'before-*' -o -name backups -o -name '*.log*' -o -name netguard.yaml";
        let list = format!(
            "cd $NETGUARD_DATA_DIR; find * \\( {others} \\) -prune -o -type f -size +0 -print | sort"
        );
        let files = self.host(number).shell_in_place(&list)?;
        let files: Vec<_> = files.lines().collect();
        let (file, machine) = (files[self.random.below(files.len())], self.host(number));
        eprintln!("{file} is empty");
        machine.empty(file)?;
        machine.boot().await?;
        // Most files are written anew. Only a start shows that the log is damaged, and the start may be still going on.
        let is_settled = || {
            let status = machine.status();
            let roles = status["roles"].as_object().into_iter().flatten();
            status["state"] == "damaged" || roles.map(|(_, state)| state).all(|state| state == "working")
        };
        machine.wait_until("a damaged or working host", is_settled).await?;
        if machine.status()["state"] == "damaged" {
            self.fleet.mend(machine, &["damaged"]).await?;
        }
        Ok(())
    }

    async fn move_host(&mut self, number: usize) -> anyhow::Result<()> {
        let address = format!("10.77.0.{}", self.next_address);
        self.next_address += 1;
        if !self.is_coordinator(number) {
            self.host(number).power_off().await?;
            self.host(number).give_new_address(&address)?;
            return self.host(number).boot().await;
        }
        self.reboot_after(number, |machine| machine.give_new_address(&address), &["moved"]).await?;
        for member in self.fleet.members.iter().filter(|_| self.fleet.coordinators.len() == 1) {
            self.fleet.mend(member, &["cut_off"]).await?;
        }
        Ok(())
    }

    /// Gives a host a token from `hosts replace`, after nothing, a new id, or the loss of all its identities.
    async fn use_replace_token(&mut self, number: usize) -> anyhow::Result<()> {
        let (event, interruption) = (self.random.below(3), self.interruption());
        let machine = self.host(number);
        let name = machine.set_up("join")?["name"].as_str().unwrap_or_default().to_owned();
        let token = self.fleet.first().run(&format!("hosts replace {name}"))?;
        match event {
            0 => machine.give_new_id()?,
            1 => ["sensor/identity/cert.pem", "responder/identity/cert.pem"]
                .iter()
                .try_for_each(|it| machine.empty(it))?,
            _ => {}
        }
        interrupt(machine, &format!("join {}", token.trim()), interruption).await
    }
}

/// Kills a command, perhaps with its machine, and repeats it.
async fn interrupt(
    machine: &Machine<'_>,
    command: &str,
    (seconds, loses_power): (f64, bool),
) -> anyhow::Result<()> {
    eprintln!("killed after {seconds:.2} s, with the power: {loses_power}");
    machine.shell_in_place(&format!(
        "timeout --foreground --signal KILL {seconds:.2} netguard {command} || true"
    ))?;
    if loses_power {
        machine.power_off().await?;
    }
    machine.set_up(command).map(drop)
}
