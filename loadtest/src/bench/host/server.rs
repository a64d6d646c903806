//! A host with nginx and iperf3, and the programs that protect it.

use super::{
    calls::Trace,
    fail2ban,
    load::DOWNLOAD,
    usage::{Usage, read_position},
};
use crate::{
    fleet::{Binaries, path_to_string},
    logs::{crowdsec::CrowdSec, live_crowdsec::LiveCrowdSec, rule_set::RuleSet},
    web::{
        nginx::{self, ACCESS_LOG},
        page,
    },
    world::{World, benchmark_address, host_files::HostFiles, process::Process},
};
use anyhow::{Context as _, ensure};
use serde::Serialize;
use std::{
    fs::{self, File},
    io::{BufRead as _, BufReader, Seek as _, SeekFrom},
    net::Ipv4Addr,
    path::Path,
    slice,
    time::Duration,
};

const DEADLINE: Duration = Duration::from_secs(600);
const IPERF_PORT: u16 = 5201;
const SENSOR_METRICS_PORT: u16 = 9444;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Protection {
    Nothing,
    Netguard,
    Fail2ban,
    Crowdsec,
}

impl Protection {
    pub(super) const ALL: [Self; 4] = [Self::Nothing, Self::Netguard, Self::Fail2ban, Self::Crowdsec];

    pub(super) const fn title(self) -> &'static str {
        match self {
            Self::Nothing => "no protection",
            Self::Netguard => "NetGuard",
            Self::Fail2ban => "fail2ban",
            Self::Crowdsec => "CrowdSec and its bouncer",
        }
    }
}

pub(super) struct Server {
    pub(super) protection: Protection,
    /// The one that reads the log comes first.
    pub(super) daemons: Vec<Process>,
    pub(super) services: [Process; 2],
    files: HostFiles,
    /// Only NetGuard has them.
    pub(super) first_decisions: Option<FirstDecisions>,
}

/// What is measured before the list is imported.
#[derive(Clone, Copy)]
pub(super) struct FirstDecisions {
    /// For the first throttle and the first blocks of websites, mail and SSH.
    pub(super) programs_started: f64,
    pub(super) anonymous_mib: f64,
}

impl Server {
    /// Returns once the kernel has all blocks. `crowdsec` is the directory of that package.
    pub(super) async fn start(
        world: &World,
        protection: Protection,
        blocks: u32,
        binaries: &Binaries,
        crowdsec: &Path,
    ) -> anyhow::Result<Self> {
        let host = &world.hosts[protection as usize];
        let files = HostFiles::create(host, world.scratch().join(host.name())).await?;
        let (path, size) = DOWNLOAD;
        fs::write(files.path(&format!("/run{path}")), vec![0; size])?;
        let website =
            format!("location = {path} {{ root /run; sendfile on; }} location / {{ return 200 'ok'; }}");
        let nginx = nginx::start(&files, &website).await?;
        let mut iperf = Process::start(host, files.directory(), "iperf3", "iperf3", &["-4", "--server"])?;
        iperf.wait_until(DEADLINE, "iperf3 listens", || host.listens(IPERF_PORT)).await?;

        let blocked: Vec<_> = (1..=blocks).map(|number| benchmark_address(number).to_string()).collect();
        let mut first_decisions = None;
        let mut daemons = match protection {
            Protection::Nothing => Vec::new(),
            Protection::Netguard => {
                let (netguard, first) = start_netguard(&files, binaries, &blocked).await?;
                first_decisions = Some(first);
                vec![netguard]
            }
            Protection::Fail2ban => vec![fail2ban::start(&files, &blocked).await?],
            Protection::Crowdsec => start_crowdsec(&files, crowdsec, &blocked).await?,
        };
        if let Some(enforcer) = daemons.last_mut() {
            let has_all = || {
                host.run("nft", &["list ruleset"])
                    .is_ok_and(|rules| rules.matches("198.18.").count() >= blocked.len())
            };
            enforcer.wait_until(DEADLINE, "the kernel has all blocks", has_all).await?;
        }
        Ok(Self { protection, daemons, services: [nginx, iperf], files, first_decisions })
    }

    pub(super) fn address(&self) -> Ipv4Addr {
        self.files.namespace().address()
    }

    pub(super) async fn trace(&self, name: &str) -> anyhow::Result<Trace> {
        Trace::start(&self.daemons, self.files.directory(), name).await
    }

    pub(super) fn begin_turn(&self) {
        self.daemons.iter().for_each(Process::resume);
    }

    /// Keeps a peer from reading its backlog in the turns of others. NetGuard's components would lose their connections.
    pub(super) fn end_turn(&self) {
        if self.protection != Protection::Netguard {
            self.daemons.iter().for_each(Process::suspend);
        }
    }

    /// Fails if a program has ended, or unless a blocked address reaches only the unprotected host.
    pub(super) fn check(&mut self, world: &World) -> anyhow::Result<()> {
        self.daemons.iter_mut().chain(&mut self.services).try_for_each(Process::check)?;
        let (attacker, source) = (&world.attackers[0], benchmark_address(1).to_string());
        world.route_to(&source, attacker)?;
        let url = format!("http://{}/", self.address());
        let is_served = attacker
            .run("curl", &["-sf", "--noproxy", "*", "--connect-timeout", "2", "--interface", &source, &url])
            .is_ok();
        let outcome = if is_served { "served" } else { "not served" };
        ensure!(
            is_served == self.daemons.is_empty(),
            "{source} was {outcome} with {}",
            self.protection.title()
        );
        Ok(())
    }

    /// Counts the lines of the access log after a number of bytes.
    pub(super) fn lines_after(&self, position: u64) -> anyhow::Result<u64> {
        let mut log = File::open(self.files.path(ACCESS_LOG))?;
        log.seek(SeekFrom::Start(position))?;
        Ok(BufReader::new(log).lines().try_fold(0, |count, line| line.map(|_| count + 1))?)
    }

    #[expect(clippy::cast_possible_truncation, reason = "the metric is a whole number")]
    pub(super) fn unread_lines(&self) -> anyhow::Result<u64> {
        let position = |log: &Path| read_position(self.daemons.first()?, log);
        match self.protection {
            Protection::Nothing => self.lines_after(0),
            // It closes a log whenever it has reached the end.
            Protection::Fail2ban => position(Path::new(ACCESS_LOG)).map_or(Ok(0), |at| self.lines_after(at)),
            Protection::Crowdsec => self
                .lines_after(position(&self.files.path(ACCESS_LOG)).context("CrowdSec has closed its log")?),
            Protection::Netguard => {
                let metrics = page::get(
                    self.files.namespace(),
                    (Ipv4Addr::LOCALHOST, SENSOR_METRICS_PORT).into(),
                    "/metrics",
                )
                .context("the sensor does not answer")?;
                let read = page::metric(&metrics, "netguard_sensor_log_lines_total");
                Ok(self.lines_after(0)?.saturating_sub(read as u64))
            }
        }
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // A suspended process does not react to SIGTERM.
        self.daemons.iter_mut().for_each(Process::kill);
    }
}

async fn start_netguard(
    files: &HostFiles,
    binaries: &Binaries,
    blocked: &[String],
) -> anyhow::Result<(Process, FirstDecisions)> {
    let (host, directory) = (files.namespace(), files.directory());
    let (data, config) =
        (path_to_string(&directory.join("netguard"))?, path_to_string(&directory.join("defaults.yaml"))?);
    fs::write(&config, "{}")?;
    let mut netguard = Process::start(
        host,
        directory,
        "netguard",
        &binaries.path("netguard")?,
        &["run", "--enforce", "--config", &config, "--data-dir", &data],
    )?;
    let (program, identity) = (binaries.path("netguard-admin")?, format!("{data}/admin"));
    let admin = |arguments: &[&str], input: &str| {
        host.run_with_input(
            &program,
            &[&["--server", "127.0.0.1:7443", "--identity", &identity], arguments].concat(),
            input,
        )
    };
    let is_reading = || admin(&["status", "-o", "json"], "").is_ok_and(|status| status.contains(ACCESS_LOG));
    netguard.wait_until(DEADLINE, "NetGuard follows its log", is_reading).await?;
    let trace = Trace::start(slice::from_ref(&netguard), directory, "first-decisions").await?;
    for kind in ["--throttle", "--ports=web", "--ports=mail", "--ports=ssh"] {
        admin(&["block", "203.0.113.9", "--duration", "1d", kind], "")?;
    }
    let has_all =
        || host.run("nft", &["list ruleset"]).is_ok_and(|rules| rules.matches("203.0.113.9 ").count() >= 4);
    netguard.wait_until(DEADLINE, "the kernel has the first decisions", has_all).await?;
    let first = FirstDecisions {
        programs_started: trace.finish().of(&["execve"]),
        anonymous_mib: Usage::of(slice::from_ref(&netguard))?.anonymous_mib,
    };
    admin(&["block", "198.51.100.0/24", "--duration", "1d"], "")?;
    admin(&["import", "-", "--strict", "--duration", "1d"], &blocked.join("\n"))?;
    Ok((netguard, first))
}

async fn start_crowdsec(
    files: &HostFiles,
    package: &Path,
    blocked: &[String],
) -> anyhow::Result<Vec<Process>> {
    let (host, directory) = (files.namespace(), files.directory());
    let rules = RuleSet::for_websites(package, directory.join("rules"))?;
    let crowdsec = CrowdSec::prepare(package, host, directory.join("crowdsec"), &rules)?;
    let running = LiveCrowdSec::start(&crowdsec, host, &files.path(ACCESS_LOG)).await?;
    crowdsec.ban(blocked)?;
    Ok(running.into_processes())
}
