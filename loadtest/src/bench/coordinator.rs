//! A coordinator on loopback, in a separate process that does nothing else.

use anyhow::Context;
use clap::Args;
use netguard_cluster::setup;
use netguard_coordinator::{
    app,
    testing::{create_cluster, local_config},
};
use netguard_core::identity::Role;
use netguard_daemon::{
    drain::Drain,
    identity::Identity,
    telemetry::{self, TelemetryConfig, TraceShare},
};
use std::{path::PathBuf, process::Stdio, time::Duration};
use tempfile::TempDir;
use tokio::{
    io::{AsyncBufReadExt as _, AsyncReadExt as _, BufReader},
    process::{Child, Command},
};

/// Directory of a viewer's identity, beside the directories of the sensors.
const VIEWER: &str = "viewer";

/// Settings that a benchmark passes to its coordinators.
#[derive(Debug, Clone, Args)]
pub struct CoordinatorArgs {
    /// Directory for the coordinator's data and for the identities of its clients.
    #[arg(long)]
    pub data_dir: PathBuf,
    /// Ids of the sensors to enrol.
    #[arg(long = "sensor")]
    pub sensors: Vec<String>,
    /// OTLP endpoint that receives the spans.
    #[arg(long)]
    pub otlp_endpoint: Option<String>,
}

/// Runs a coordinator until standard input is closed. Prints a single line with the address of its listener.
pub(super) fn run(args: &CoordinatorArgs) -> anyhow::Result<()> {
    netguard_daemon::crypto::install();
    tokio::runtime::Runtime::new()?.block_on(serve(args))
}

async fn serve(args: &CoordinatorArgs) -> anyhow::Result<()> {
    let telemetry = TelemetryConfig {
        otlp_endpoint: args.otlp_endpoint.clone(),
        // The sensors decide which traces are sampled, so the coordinator exports all of those.
        sample: TraceShare::try_from(1.0).map_err(anyhow::Error::msg)?,
        log: Some("error".to_owned()),
        ..TelemetryConfig::default()
    };
    let _telemetry = telemetry::init("netguard-coordinator", &telemetry)?;
    create_cluster(&args.data_dir)?;
    let (data_dir, drain) = (args.data_dir.join("data"), Drain::new());
    let running = app::run(local_config(&data_dir), drain.clone()).await?;
    running.readiness.ready().await;
    for sensor in &args.sensors {
        running.local_identity(Role::Sensor, sensor).await?.store(&args.data_dir.join(sensor))?;
    }
    setup::issue_admin(&data_dir, Role::AdminViewer, VIEWER, &args.data_dir.join(VIEWER))?;
    println!("{}", running.agents);
    tokio::io::stdin().read_to_end(&mut Vec::new()).await?;
    drain.start();
    running.finished().await
}

/// A running coordinator. Dropping it ends the process.
#[derive(Debug)]
pub(super) struct CoordinatorProcess {
    pub(super) address: String,
    process: Child,
    data_dir: TempDir,
}

impl CoordinatorProcess {
    /// Starts a coordinator and enrols these sensors.
    pub(super) async fn start(sensors: &[String], otlp_endpoint: Option<&str>) -> anyhow::Result<Self> {
        let data_dir = TempDir::new()?;
        let mut command = Command::new(std::env::current_exe()?);
        command.args(["bench", "coordinator", "--data-dir"]).arg(data_dir.path());
        for sensor in sensors {
            command.args(["--sensor", sensor]);
        }
        if let Some(endpoint) = otlp_endpoint {
            command.args(["--otlp-endpoint", endpoint]);
        }
        let mut process = command.stdin(Stdio::piped()).stdout(Stdio::piped()).kill_on_drop(true).spawn()?;
        let stdout = process.stdout.take().context("the coordinator has no standard output")?;
        let address = BufReader::new(stdout).lines().next_line().await?;
        let address = address.context("the coordinator ended while starting")?;
        Ok(Self { address, process, data_dir })
    }

    /// Returns the identity of an enrolled sensor.
    pub(super) fn sensor(&self, id: &str) -> anyhow::Result<Identity> {
        Ok(Identity::load(&self.data_dir.path().join(id))?)
    }

    /// Returns the identity of an admin with read-only access.
    pub(super) fn viewer(&self) -> anyhow::Result<Identity> {
        self.sensor(VIEWER)
    }

    /// Returns the processor time of all threads so far, in steps of 10 ms (proc(5), `/proc/PID/stat`).
    pub(super) fn processor_time(&self) -> anyhow::Result<Duration> {
        let path = format!("/proc/{}/stat", self.process.id().context("the coordinator has ended")?);
        let statistics = std::fs::read_to_string(&path).with_context(|| format!("cannot read {path}"))?;
        parse_processor_time(&statistics)
            .with_context(|| format!("{path} has an unexpected format: {statistics}"))
    }
}

/// Returns the sum of user and system time, which are the 14th and 15th field. The second field is the
/// program's name and may contain spaces.
fn parse_processor_time(statistics: &str) -> Option<Duration> {
    let (_, fields) = statistics.rsplit_once(") ")?;
    let ticks = fields.split(' ').skip(11).take(2).map(|field| field.parse::<u64>().ok());
    // The kernel shows them in hundredths on every architecture (USER_HZ).
    Some(Duration::from_millis(10 * ticks.sum::<Option<u64>>()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn processor_time_is_the_sum_of_user_and_system_time() {
        let statistics = "7 (a ) b) S 1 7 7 0 -1 4194304 1 0 0 0 120 30 0 0 20 0 9 0 100 1 1";
        assert_eq!(parse_processor_time(statistics), Some(Duration::from_millis(1_500)));
        assert_eq!(parse_processor_time("7 (x"), None);
    }
}
