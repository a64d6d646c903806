//! A sensor of a small fleet that reads an access log.

use super::{super::rule_set::RuleSet, CompareArgs, one_probe_each, ordinary};
use crate::{
    cpu_time::cpu_time_of_threads,
    fleet::{Binaries, Fleet, POLL_INTERVAL, admin_program::AdminProgram, hosts::SENSOR_METRICS},
    memory::memory_mib,
    web::{nginx::ACCESS_LOG, page},
    world::World,
};
use anyhow::{Context, bail};
use std::{
    fs::{self, File},
    io::Write as _,
    time::{Duration, Instant},
};

/// Time limit until the sensor has read all lines.
const DEADLINE: Duration = Duration::from_secs(300);
/// How long processes rest before they are measured.
const REST: Duration = Duration::from_secs(5);
/// Lines that are written at once.
const CHUNK: u32 = 20_000;

/// What a sensor needs.
pub(super) struct SensorFigures {
    pub(super) alone: f64,
    pub(super) with_scenarios: f64,
    pub(super) rest_mib: f64,
    pub(super) buckets_mib: f64,
}

/// A sensor of a small fleet that reads an access log.
pub(super) struct SensorTrial<'a> {
    args: &'a CompareArgs,
    admin: AdminProgram,
    fleet: Fleet,
    log: File,
    /// Memory at rest of a sensor that reads no logs.
    without_logs_mib: f64,
    /// Number of the next ordinary line.
    next_line: u32,
}

impl<'a> SensorTrial<'a> {
    pub(super) async fn start(
        world: &World,
        binaries: &Binaries,
        args: &'a CompareArgs,
    ) -> anyhow::Result<Self> {
        println!("starting a sensor");
        let mut fleet = Fleet::start(world, binaries, &args.common.log).await?;
        let host = fleet.hosts.first_mut().context("the fleet has no host")?;
        let path = host.files.path(ACCESS_LOG);
        fs::create_dir_all(path.parent().context("the log is in no directory")?)?;
        let log = File::options().create(true).append(true).open(&path)?;
        let off = serde_json::json!({ "discover": "off" });
        host.restart_sensor_with_logs(world.scratch(), binaries, Some(off)).await?;
        fleet.wait_until_ready().await?;
        tokio::time::sleep(REST).await;
        let host = fleet.hosts.first_mut().context("the fleet has no host")?;
        let without_logs_mib = memory_mib(host.sensor.pid(), "VmRSS")?;
        host.restart_sensor_with_logs(world.scratch(), binaries, None).await?;
        fleet.wait_until_ready().await?;
        tokio::time::sleep(REST).await;
        let admin = AdminProgram::new(world, binaries)?;
        Ok(Self { args, admin, fleet, log, without_logs_mib, next_line: 0 })
    }

    pub(super) async fn measure(mut self, web: &RuleSet, all: &RuleSet) -> anyhow::Result<SensorFigures> {
        let rest_mib = memory_mib(self.sensor()?, "VmRSS")? - self.without_logs_mib;
        println!("the sensor reads {} lines, with nothing configured", self.args.lines);
        let alone = self.lines_per_second().await?;
        self.admin.add_rules("web", web.directory(), 1).await?;
        println!("the sensor reads {} lines with 13 scenarios", self.args.lines);
        let with_scenarios = self.lines_per_second().await?;
        self.admin.add_rules("all", all.directory(), 1).await?;
        println!("the sensor reads lines of {} sources with {} files of rules", self.args.buckets, all.len());
        let before = self.largest_coordinator()?;
        self.read(&one_probe_each(0..self.args.buckets)?, self.args.buckets).await?;
        tokio::time::sleep(REST).await;
        let coordinator = (self.largest_coordinator()? - before).max(0.0);
        Ok(SensorFigures {
            alone,
            with_scenarios,
            rest_mib,
            buckets_mib: memory_mib(self.sensor()?, "VmRSS")? + coordinator,
        })
    }

    fn sensor(&self) -> anyhow::Result<u32> {
        Ok(self.fleet.hosts.first().context("the fleet has no host")?.sensor.pid())
    }

    fn largest_coordinator(&self) -> anyhow::Result<f64> {
        let pids = self.fleet.coordinators.pids();
        pids.into_iter().try_fold(0.0, |largest: f64, pid| Ok(largest.max(memory_mib(pid, "VmRSS")?)))
    }

    /// Returns the number of ordinary lines that the sensor reads for each second of processor time, without what it needs for
    /// everything else.
    async fn lines_per_second(&mut self) -> anyhow::Result<f64> {
        let sensor = self.sensor()?;
        let (start, before) = (Instant::now(), cpu_time_of_threads(sensor, "")?);
        tokio::time::sleep(REST).await;
        let idle = cpu_time_of_threads(sensor, "")?.saturating_sub(before).as_secs_f64();
        let idle_share = idle / start.elapsed().as_secs_f64();

        let (start, before) = (Instant::now(), cpu_time_of_threads(sensor, "")?);
        let mut left = self.args.lines;
        while left > 0 {
            let count = left.min(CHUNK);
            let text = ordinary(self.next_line..self.next_line + count)?;
            self.read(&text, count).await?;
            (self.next_line, left) = (self.next_line + count, left - count);
        }
        // The last evidence is still on its way.
        tokio::time::sleep(Duration::from_millis(500)).await;
        let used = cpu_time_of_threads(sensor, "")?.saturating_sub(before).as_secs_f64();
        let own = used - idle_share * start.elapsed().as_secs_f64();
        Ok(f64::from(self.args.lines) / own.max(1e-3))
    }

    /// Writes lines and waits until the sensor has read them.
    async fn read(&mut self, text: &str, lines: u32) -> anyhow::Result<()> {
        let wanted = self.lines_read()? + f64::from(lines);
        self.log.write_all(text.as_bytes())?;
        let deadline = Instant::now() + DEADLINE;
        while self.lines_read()? < wanted {
            self.fleet.check()?;
            if Instant::now() >= deadline {
                bail!("the sensor has not read {lines} lines after {DEADLINE:?}");
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }

    fn lines_read(&self) -> anyhow::Result<f64> {
        let host = self.fleet.hosts.first().context("the fleet has no host")?;
        let metrics = page::get(&host.namespace, SENSOR_METRICS, "/metrics");
        Ok(page::metric(&metrics.context("the sensor shows no metrics")?, "netguard_sensor_log_lines_total"))
    }
}
