//! The running fleet: what its processes use, and waiting for conditions on it.

use super::{
    FleetArgs,
    figures::seconds,
    protocol::{Progress, Request, Simulators},
};
use crate::{
    fleet::{Fleet, admin_program::AdminProgram},
    memory::{memory_mib, number_in},
    web::page::{self, metric},
    world::{COORDINATORS, HOSTS, World, namespace::Namespace},
};
use anyhow::{Context, bail};
use std::{
    net::SocketAddr,
    time::{Duration, Instant},
};

/// Long enough that checking a condition adds no load worth measuring.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(200);

pub(super) struct Site<'a> {
    pub(super) world: &'a World,
    pub(super) args: &'a FleetArgs,
    pub(super) simulators: Simulators,
    pub(super) fleet: Fleet,
    pub(super) program: AdminProgram,
    pub(super) patience: Duration,
    /// The indices of the coordinators that are not running.
    pub(super) down: Vec<usize>,
    /// What each coordinator had used when it was killed.
    pub(super) ended: [Usage; COORDINATORS],
}

/// What killing coordinators has changed.
#[derive(Debug, Default)]
pub(super) struct Outage {
    pub(super) killed_leader: bool,
    /// The records that the killed coordinators had counted as judged.
    pub(super) counted: f64,
    /// At most this number of records was judged between that count and the kill.
    pub(super) uncounted: u64,
}

#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Usage {
    pub(super) cpu_seconds: f64,
    pub(super) writes: f64,
    pub(super) resident_mib: f64,
    pub(super) peak_mib: f64,
}

impl Usage {
    pub(super) fn of(pid: u32) -> anyhow::Result<Self> {
        // User and system time in hundredths of a second, including threads that have ended (proc_pid_stat(5)).
        let stat = std::fs::read_to_string(format!("/proc/{pid}/stat"))?;
        let fields = stat.rsplit(')').next().unwrap_or_default().split_whitespace();
        let ticks: f64 = fields.skip(11).take(2).map(str::parse::<f64>).sum::<Result<_, _>>()?;
        Ok(Self {
            cpu_seconds: ticks / 100.0,
            // A kernel without CONFIG_TASK_IO_ACCOUNTING has no such file.
            writes: number_in(format!("/proc/{pid}/io").as_ref(), "syscw:")
                .map_or(f64::NAN, |count| count as f64),
            resident_mib: memory_mib(pid, "VmRSS")?,
            peak_mib: memory_mib(pid, "VmHWM")?,
        })
    }
}

impl Site<'_> {
    /// Returns the number of simulated and real hosts.
    pub(super) fn hosts(&self) -> u32 {
        self.args.hosts + u32::from(HOSTS)
    }

    /// Returns what each coordinator has used since its first start. All have to be running.
    pub(super) fn usage(&self) -> anyhow::Result<Vec<Usage>> {
        let with_ended = |(pid, ended): (u32, &Usage)| {
            let now = Usage::of(pid)?;
            Ok(Usage {
                cpu_seconds: now.cpu_seconds + ended.cpu_seconds,
                writes: now.writes + ended.writes,
                peak_mib: now.peak_mib.max(ended.peak_mib),
                ..now
            })
        };
        self.fleet.coordinators.pids().into_iter().zip(&self.ended).map(with_ended).collect()
    }

    pub(super) fn total(&self, figure: fn(&Usage) -> f64) -> anyhow::Result<f64> {
        Ok(self.usage()?.iter().map(figure).sum())
    }

    /// Returns the sum of these metrics for each running coordinator. The names lack `netguard_coordinator_`.
    pub(super) async fn metrics(&self, names: &[&str]) -> anyhow::Result<Vec<f64>> {
        let mut sums = Vec::new();
        for (index, namespace) in self.world.coordinators.iter().enumerate() {
            if !self.down.contains(&index) {
                let page = self.scrape(namespace, (namespace.address(), 9_443).into()).await?;
                sums.push(
                    names.iter().map(|name| metric(&page, &format!("netguard_coordinator_{name}"))).sum(),
                );
            }
        }
        Ok(sums)
    }

    pub(super) async fn scrape(&self, namespace: &Namespace, server: SocketAddr) -> anyhow::Result<String> {
        let began = Instant::now();
        loop {
            let namespace = namespace.clone();
            let page = tokio::task::spawn_blocking(move || page::get(&namespace, server, "/metrics")).await?;
            if page.is_some() || began.elapsed() > self.patience {
                return page.with_context(|| format!("{server} serves no metrics"));
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Returns the number of agents on each running coordinator.
    pub(super) async fn agents(&self) -> anyhow::Result<Vec<f64>> {
        self.metrics(&["sensors_connected", "push_subscribers"]).await
    }

    pub(super) async fn progress(&mut self) -> anyhow::Result<Progress> {
        self.fleet.check()?;
        self.simulators.request(&Request::Progress).await
    }

    /// Waits until `check` succeeds, and returns the seconds until then. After [`Self::patience`], returns the name
    /// of the condition with the last error of `check`.
    pub(super) async fn wait(
        &mut self,
        condition: &str,
        mut check: impl AsyncFnMut(&Self, &Progress) -> anyhow::Result<()>,
    ) -> anyhow::Result<f64> {
        let (began, mut printed) = (Instant::now(), Instant::now());
        loop {
            let progress = self.progress().await?;
            let Err(error) = check(self, &progress).await else {
                eprintln!("{condition}: after {:.1?}", began.elapsed());
                return Ok(seconds(began.elapsed()));
            };
            if began.elapsed() > self.patience {
                bail!("{condition}: {error:#}");
            }
            if printed.elapsed() > Duration::from_secs(5) {
                eprintln!("waiting for \"{condition}\": {error:#}");
                printed = Instant::now();
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Waits until both ends count all connections, and all simulated responders have this revision.
    pub(super) async fn wait_for_agents(&mut self, condition: &str, revision: u64) -> anyhow::Result<f64> {
        self.wait(condition, async |site, progress| {
            let agents = site.agents().await?;
            let are_all = progress.connected == 2 * site.args.hosts as usize
                && agents.iter().sum::<f64>() >= f64::from(2 * site.hosts());
            anyhow::ensure!(
                are_all,
                "the simulators count {}, the coordinators {agents:?}",
                progress.connected
            );
            anyhow::ensure!(
                progress.revision >= revision,
                "a responder has revision {} of {revision}",
                progress.revision
            );
            Ok(())
        })
        .await
    }
}
