//! The faults that the lab can cause.

use super::{Trial, target::Trouble};
use crate::fleet::POLL_INTERVAL;
use anyhow::Context;
use netguard_testkit::random::SeededRandom;
use std::{
    fmt,
    time::{Duration, Instant},
};

/// Range of the duration of a fault.
const LASTING: std::ops::Range<Duration> = Duration::from_millis(300)..Duration::from_secs(3);
/// Time limit until the cluster has a leader again.
const LEADER_DEADLINE: Duration = Duration::from_secs(60);

/// A fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fault {
    /// All targets fail.
    Target(Trouble),
    /// A relay is killed with SIGKILL, and started again.
    KillRelay(usize),
    /// A relay is killed, and started again after the other one has sent everything.
    LoseRelay(usize),
    /// A relay is stopped regularly, and started again.
    StopRelay(usize),
    /// A relay is disconnected from the cluster and the targets.
    CutRelay(usize),
    /// The leader is killed with SIGKILL, and started again.
    KillLeader,
    /// The leader is disconnected from all others.
    CutLeader,
}

impl Fault {
    pub(super) fn draw(random: &mut SeededRandom) -> Self {
        let relay = random.below(usize::from(super::RELAYS));
        let choices = [
            (1, Self::Target(Trouble::Slow)),
            (1, Self::Target(Trouble::TooLarge)),
            (1, Self::Target(Trouble::TooMany)),
            (1, Self::Target(Trouble::Unavailable)),
            (1, Self::Target(Trouble::Partial)),
            (2, Self::Target(Trouble::Away)),
            (2, Self::KillRelay(relay)),
            (1, Self::LoseRelay(relay)),
            (1, Self::StopRelay(relay)),
            (1, Self::CutRelay(relay)),
            (2, Self::KillLeader),
            (2, Self::CutLeader),
        ];
        random.weighted(&choices).unwrap_or(Self::Target(Trouble::Away))
    }
}

impl Trial<'_> {
    /// Causes a fault, and ends it after a while.
    pub(super) async fn cause(&mut self, fault: Fault, random: &mut SeededRandom) -> anyhow::Result<()> {
        let pause = tokio::time::sleep(random.duration(LASTING.start, LASTING.end));
        match fault {
            Fault::Target(trouble) => {
                self.set_targets(trouble).await?;
                pause.await;
                self.set_targets(Trouble::None).await?;
            }
            Fault::KillRelay(index) | Fault::LoseRelay(index) | Fault::StopRelay(index) => {
                // At least one relay is always running.
                for relay in &mut self.relays {
                    relay.start_if_stopped()?;
                }
                let relay = self.relays.get_mut(index).context("no such relay")?;
                match fault {
                    Fault::StopRelay(_) => relay.stop().await?,
                    _ => relay.kill(),
                }
                pause.await;
                if !matches!(fault, Fault::LoseRelay(_)) {
                    relay.start_if_stopped()?;
                }
            }
            Fault::CutRelay(index) => {
                let host = self.world.hosts.get(index).context("no such relay")?;
                self.world.set_connected(host, false)?;
                pause.await;
                self.world.set_connected(host, true)?;
            }
            Fault::KillLeader => {
                let killed = self.cluster.0.kill_leader().await?;
                pause.await;
                self.cluster.0.restart(killed.node)?;
            }
            Fault::CutLeader => {
                let leader = self.cluster.0.admin.status().await?.leader;
                let index = self.cluster.0.index_of(leader).unwrap_or_default();
                let coordinator = self.world.coordinators.get(index).context("no such coordinator")?;
                self.world.set_connected(coordinator, false)?;
                pause.await;
                self.world.set_connected(coordinator, true)?;
            }
        }
        self.wait_for_leader().await
    }

    async fn set_targets(&mut self, trouble: Trouble) -> anyhow::Result<()> {
        for target in &mut self.targets {
            target.set(trouble).await?;
        }
        Ok(())
    }

    async fn wait_for_leader(&self) -> anyhow::Result<()> {
        let deadline = Instant::now() + LEADER_DEADLINE;
        loop {
            match self.cluster.0.admin.status().await {
                Ok(status) if status.leader != 0 => return Ok(()),
                status if Instant::now() >= deadline => {
                    anyhow::bail!("the cluster has no leader: {status:?}")
                }
                _ => tokio::time::sleep(POLL_INTERVAL).await,
            }
        }
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Target(trouble) => write!(f, "the targets {}", trouble.text()),
            Self::KillRelay(index) => write!(f, "kill -9 of relay {}", index + 1),
            Self::LoseRelay(index) => write!(f, "kill -9 of relay {}, which stays down", index + 1),
            Self::StopRelay(index) => write!(f, "relay {} stops", index + 1),
            Self::CutRelay(index) => write!(f, "relay {} loses its link", index + 1),
            Self::KillLeader => write!(f, "kill -9 of the leader"),
            Self::CutLeader => write!(f, "the leader loses its link"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn a_seed_determines_the_faults_and_all_are_drawn() {
        let draw = |seed| {
            let mut random = SeededRandom::new(seed);
            (0..1_000).map(|_| Fault::draw(&mut random).to_string()).collect::<Vec<_>>()
        };
        assert_eq!(draw(3), draw(3));
        assert_eq!(draw(3).into_iter().collect::<BTreeSet<_>>().len(), 16);
    }
}
