//! The command line of `netguard-decoy`.

use crate::{
    app,
    config::{CAPABILITIES, DATA_DIR, DecoyConfig, Decoys, KeepFiles, Listener},
    learning, self_test, worker,
};
use clap::{Args, Parser, Subcommand};
use netguard_client::known_coordinators;
use netguard_core::identity::Role;
use netguard_daemon::{
    config,
    drain::Drain,
    joining::{EnrolOptions, PodOptions},
    metrics::{self, Metrics},
    privileges::{Needs, Programs, Restrictions, Sandbox, restrict},
    program, remark,
    self_test::SelfTestOptions,
    telemetry::{self, TelemetryConfig},
};
use std::{
    ffi::OsString,
    net::SocketAddr,
    path::{Path, PathBuf},
    process::ExitCode,
    time::Duration,
};
use tokio::runtime::Builder;

const PROGRAM: &str = "netguard-decoy";
/// The configuration file if none is given.
const CONFIG: &str = "/etc/netguard/decoy.yaml";
/// The decoy's directory on a single host.
const STANDALONE_DIR: &str = "/var/lib/netguard/standalone/decoy";
/// Maximum time for the last records.
const DRAIN: Duration = Duration::from_secs(10);

/// Offers services that nobody has a reason to use, and reports the sources that touch them.
#[derive(Debug, Parser)]
#[command(name = PROGRAM, version)]
pub struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Join a cluster with a token from `netguard token create --role decoy`
    Enroll {
        #[command(flatten)]
        options: EnrolOptions,
        /// Directory for the decoy's identity
        #[arg(long, env = "NETGUARD_DECOY_DATA_DIR", default_value = DATA_DIR)]
        data_dir: PathBuf,
    },
    /// Offer the services in the configuration until stopped
    Run(Run),
    /// Offer services without a cluster and print the records; blocks nobody
    Try(Try),
    /// Add the sessions in logs of Cowrie or of another decoy to those from which this decoy learns
    Learn {
        /// The logs, oldest first
        #[arg(required = true, value_name = "FILE")]
        logs: Vec<PathBuf>,
        /// Directory of the decoy [default: that of `netguard run` if it exists, otherwise /var/lib/netguard/decoy]
        #[arg(long, env = "NETGUARD_DECOY_DATA_DIR")]
        data_dir: Option<PathBuf>,
    },
    /// Speak with clients for a supervisor
    #[command(hide = true)]
    Worker,
    /// Try to escape from the confinement of a worker
    #[command(hide = true)]
    Escape,
}

#[derive(Debug, Args)]
struct Run {
    #[command(flatten)]
    self_test: SelfTestOptions,
    /// The configuration file [default: /etc/netguard/decoy.yaml, if it exists]
    #[arg(long, env = "NETGUARD_DECOY_CONFIG")]
    config: Option<PathBuf>,
    /// Address of a coordinator's listener for agents; may be given several times
    #[arg(long = "coordinator", value_name = "HOST:PORT")]
    coordinators: Vec<String>,
    /// Services to offer instead of those in the configuration, such as telnet,ssh:2222
    #[arg(long, value_delimiter = ',', value_name = "SERVICE")]
    decoys: Vec<Listener>,
    /// Directory of the decoy's identity, persona and records [default: /var/lib/netguard/decoy]
    #[arg(long, env = "NETGUARD_DECOY_DATA_DIR")]
    data_dir: Option<PathBuf>,
    /// Address of the listener for health checks and metrics [default: 127.0.0.1:9447]
    #[arg(long, env = "NETGUARD_DECOY_METRICS", value_name = "ADDR:PORT")]
    listen_metrics: Option<SocketAddr>,
    #[command(flatten)]
    pod: PodOptions,
}

#[derive(Debug, Args)]
struct Try {
    /// The services, such as telnet:2323 or ssh:127.0.0.1:2222
    #[arg(required = true, value_delimiter = ',', value_name = "SERVICE")]
    listen: Vec<Listener>,
    /// Directory for the persona and the records
    #[arg(long, default_value = "netguard-decoy-data")]
    data_dir: PathBuf,
    /// The host name that clients see [default: a random one]
    #[arg(long)]
    host_name: Option<String>,
    /// Show all sources the same content, whatever they type
    #[arg(long = "static")]
    is_static: bool,
    /// Store dropped files
    #[arg(long)]
    keep_files: bool,
}

/// Runs the program and returns its exit code.
pub fn main(arguments: Vec<OsString>) -> ExitCode {
    netguard_daemon::crypto::install();
    // This runtime starts no thread before a command has given up its rights.
    let runtime = &mut Builder::new_current_thread();
    match Cli::parse_from(arguments).command {
        Command::Worker => worker::main(),
        Command::Escape => program::run(PROGRAM, runtime, async { worker::escape::run() }),
        Command::Run(args) => program::run(PROGRAM, runtime, args.run()),
        Command::Try(args) => program::run(PROGRAM, runtime, args.run()),
        Command::Learn { logs, data_dir } => program::run(PROGRAM, runtime, async {
            let default = if Path::new(STANDALONE_DIR).is_dir() { STANDALONE_DIR } else { DATA_DIR };
            learning::learn(&logs, data_dir.as_deref().unwrap_or(Path::new(default)))
        }),
        Command::Enroll { options, data_dir } => {
            program::run(PROGRAM, runtime, options.run(Role::Decoy, &data_dir))
        }
    }
}

impl Run {
    async fn run(self) -> anyhow::Result<()> {
        let config = match self.merged_config() {
            Ok(config) if self.self_test.is_requested() => {
                return self.self_test.print(Ok(self_test::run(&config).await));
            }
            Err(error) if self.self_test.is_requested() => return self.self_test.print(Err(error)),
            config => config?,
        };
        let restrictions = give_up_rights(config.sandbox, &config.data_dir, &config.decoys);
        let _telemetry = telemetry::init(PROGRAM, &config.telemetry)?;
        restrictions.log();
        program::serve(DRAIN, async |drain| {
            let health = (config.metrics, Metrics::new(PROGRAM, env!("CARGO_PKG_VERSION")));
            self.pod.enrol(Role::Decoy, &config.data_dir, &config.coordinators, health, |_| ()).await?;
            metrics::wait_for_ports();
            Ok(app::run(config, drain).await?.ready)
        })
        .await
    }

    /// Returns the configuration file's settings, overridden by the flags.
    fn merged_config(&self) -> anyhow::Result<DecoyConfig> {
        let mut merged: DecoyConfig = config::layers::load_for_role(self.config.as_deref(), CONFIG)?;
        if !self.coordinators.is_empty() {
            merged.coordinators.clone_from(&self.coordinators);
        }
        if !self.decoys.is_empty() {
            merged.decoys.listen.clone_from(&self.decoys);
        }
        merged.data_dir = self.data_dir.clone().unwrap_or(merged.data_dir);
        known_coordinators::fill_in(&mut merged.coordinators, &merged.data_dir.join("identity"));
        merged.metrics = self.listen_metrics.unwrap_or(merged.metrics);
        merged.check()?;
        Ok(merged)
    }
}

impl Try {
    async fn run(self) -> anyhow::Result<()> {
        let keep_files = if self.keep_files { KeepFiles::On } else { KeepFiles::Off };
        let decoys =
            Decoys { listen: self.listen, host_name: self.host_name, keep_files, ..Decoys::default() };
        let restrictions = give_up_rights(Sandbox::On, &self.data_dir, &decoys);
        let _telemetry = telemetry::init(
            PROGRAM,
            &TelemetryConfig { log: Some("warn".to_owned()), ..TelemetryConfig::default() },
        )?;
        restrictions.log();
        let drain = Drain::on_signals()?;
        let listeners = app::run_alone(decoys, self.data_dir, self.is_static, &drain)?;
        remark!("listening on {}", app::names(&listeners));
        program::finish(&drain, DRAIN).await
    }
}

fn give_up_rights(sandbox: Sandbox, directory: &Path, decoys: &Decoys) -> Restrictions {
    let needs = Needs {
        capabilities: CAPABILITIES,
        programs: Programs::ReadOnly,
        ..Needs::of(Vec::new(), vec![directory.to_owned()])
    };
    restrict(sandbox, &needs, || decoys.read_certificate().is_ok())
}
