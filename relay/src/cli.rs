//! The command line of `netguard-relay`.

use crate::{app, config::RelayConfig, self_test};
use clap::{Args, Parser, Subcommand};
use netguard_client::known_coordinators;
use netguard_core::identity::Role;
use netguard_daemon::{
    config,
    joining::{EnrolOptions, PodOptions},
    metrics::{self, Metrics},
    privileges::{Needs, Restrictions, restrict},
    program,
    self_test::SelfTestOptions,
    telemetry,
};
use std::ffi::OsString;
use std::{net::SocketAddr, path::PathBuf, process::ExitCode, time::Duration};
use tokio::runtime::Builder;

/// The configuration file if none is given.
const CONFIG: &str = "/etc/netguard/relay.yaml";
/// Maximum time for a graceful stop: the last requests, and the report about them.
const DRAIN: Duration = Duration::from_secs(15);

/// Sends the cluster's events to other systems.
#[derive(Debug, Parser)]
#[command(name = "netguard-relay", version)]
pub struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Join a cluster with a token from `netguard token create --role relay`
    Enroll(Enroll),
    /// Send events to the outputs in the configuration until stopped
    Run(Run),
}

#[derive(Debug, Args)]
struct Enroll {
    #[command(flatten)]
    options: EnrolOptions,
    /// Directory for the relay's identity
    #[arg(long, env = "NETGUARD_RELAY_DATA_DIR", default_value = "/var/lib/netguard/relay")]
    data_dir: PathBuf,
}

#[derive(Debug, Clone, Args)]
struct Run {
    #[command(flatten)]
    self_test: SelfTestOptions,
    /// The configuration file [default: /etc/netguard/relay.yaml, if it exists]
    #[arg(long, env = "NETGUARD_RELAY_CONFIG")]
    config: Option<PathBuf>,
    /// Address of a coordinator's listener for agents; may be given several times
    #[arg(long = "coordinator", value_name = "HOST:PORT")]
    coordinators: Vec<String>,
    /// Directory of the relay's identity [default: /var/lib/netguard/relay]
    #[arg(long, env = "NETGUARD_RELAY_DATA_DIR")]
    data_dir: Option<PathBuf>,
    /// Address of the listener for health checks and metrics [default: 127.0.0.1:9449]
    #[arg(long, env = "NETGUARD_RELAY_METRICS", value_name = "ADDR:PORT")]
    listen_metrics: Option<SocketAddr>,
    #[command(flatten)]
    pod: PodOptions,
    /// The rights that this process has given up.
    #[arg(skip)]
    restrictions: Restrictions,
}

/// Runs the program and returns its exit code.
pub fn main(arguments: Vec<OsString>) -> ExitCode {
    netguard_daemon::crypto::install();
    let mut cli = Cli::parse_from(arguments);
    // Other threads would keep their rights, so this comes before there are any.
    if let Command::Run(run) = &mut cli.command {
        run.restrict();
    }
    program::run("netguard-relay", Builder::new_multi_thread().worker_threads(2), cli.run())
}

impl Cli {
    /// Runs the command.
    pub async fn run(self) -> anyhow::Result<()> {
        match self.command {
            Command::Enroll(args) => args.options.run(Role::Relay, &args.data_dir).await,
            Command::Run(args) => args.run().await,
        }
    }
}

impl Run {
    /// Gives up the rights that the relay does not need.
    fn restrict(&mut self) {
        // `run` reports errors in the configuration.
        if let Ok(config) = self.clone().merged_config()
            && !self.self_test.is_requested()
        {
            let needs = Needs::of(vec![config.metrics], config.written_directories());
            // The check reads all secrets.
            let can_read = || config.check_settings().is_ok_and(|unreadable| unreadable.is_empty());
            self.restrictions = restrict(config.sandbox, &needs, can_read);
        }
    }

    async fn run(self) -> anyhow::Result<()> {
        let (options, restrictions, pod) = (self.self_test, self.restrictions.clone(), self.pod.clone());
        let prepared = self.merged_config().and_then(|config| {
            let telemetry = telemetry::init("netguard-relay", &config.telemetry)?;
            Ok((config, telemetry))
        });
        if options.is_requested() {
            let tested = match prepared {
                Ok((config, _telemetry)) => Ok(self_test::run(&config).await),
                Err(error) => Err(error),
            };
            return options.print(tested);
        }
        let (config, _telemetry) = prepared?;
        restrictions.log();
        program::serve(DRAIN, async |drain| {
            let health = (config.metrics, Metrics::new("netguard-relay", env!("CARGO_PKG_VERSION")));
            pod.enrol(Role::Relay, &config.data_dir, &config.coordinators, health, |_| ()).await?;
            metrics::wait_for_ports();
            Ok(app::run(config, drain).await?.ready)
        })
        .await
    }

    /// Returns the configuration file's settings, overridden by the flags.
    fn merged_config(self) -> anyhow::Result<RelayConfig> {
        let mut merged: RelayConfig = config::layers::load_for_role(self.config.as_deref(), CONFIG)?;
        let file = self.config.unwrap_or_else(|| CONFIG.into());
        merged.written_alerts = config::layers::written_for_role::<RelayConfig>(&file)?.remove("alerts");
        if !self.coordinators.is_empty() {
            merged.coordinators = self.coordinators;
        }
        merged.data_dir = self.data_dir.unwrap_or(merged.data_dir);
        known_coordinators::fill_in(&mut merged.coordinators, &merged.data_dir.join("identity"));
        merged.metrics = self.listen_metrics.unwrap_or(merged.metrics);
        Ok(merged)
    }
}
