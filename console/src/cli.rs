//! The command line of `netguard-console`.

use crate::{app, config::ConsoleConfig, self_test, server::until_enrolled};
use clap::{Args, Parser, Subcommand};
use listenfd::ListenFd;
use netguard_client::known_coordinators;
use netguard_core::identity::Role;
use netguard_daemon::{
    config,
    joining::{EnrolOptions, PodOptions},
    privileges::{Needs, Restrictions, restrict},
    program,
    self_test::SelfTestOptions,
    telemetry,
};
use std::ffi::OsString;
use std::{
    net::{SocketAddr, TcpListener},
    path::PathBuf,
    process::ExitCode,
    time::Duration,
};
use tokio::runtime::Builder;

/// The configuration file if none is given.
const CONFIG: &str = "/etc/netguard/console.yaml";
/// Maximum time for a graceful stop: the last responses.
const DRAIN: Duration = Duration::from_secs(15);

/// Shows the cluster to users in a browser, and serves an HTTP API to programs.
#[derive(Debug, Parser)]
#[command(name = "netguard-console", version)]
pub struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Join a cluster with a token from `netguard token create --role console`
    Enroll(Enroll),
    /// Serve users and programs until stopped
    Run(Run),
}

#[derive(Debug, Args)]
struct Enroll {
    #[command(flatten)]
    options: EnrolOptions,
    /// Directory for the console's identity
    #[arg(long, env = "NETGUARD_CONSOLE_DATA_DIR", default_value = "/var/lib/netguard/console")]
    data_dir: PathBuf,
}

#[derive(Debug, Clone, Args)]
struct Run {
    #[command(flatten)]
    self_test: SelfTestOptions,
    /// The configuration file [default: /etc/netguard/console.yaml, if it exists]
    #[arg(long, env = "NETGUARD_CONSOLE_CONFIG")]
    config: Option<PathBuf>,
    /// Address of a coordinator's listener for agents; may be given several times
    #[arg(long = "coordinator", value_name = "HOST:PORT")]
    coordinators: Vec<String>,
    /// Directory of the console's identity [default: /var/lib/netguard/console]
    #[arg(long, env = "NETGUARD_CONSOLE_DATA_DIR")]
    data_dir: Option<PathBuf>,
    /// Address of the listener for users and programs [default: 127.0.0.1:7445]
    #[arg(long, env = "NETGUARD_CONSOLE_LISTEN", value_name = "ADDR:PORT")]
    listen: Option<SocketAddr>,
    /// The address that users open, such as https://netguard.example.org
    #[arg(long, env = "NETGUARD_CONSOLE_URL", value_name = "URL")]
    public_url: Option<String>,
    /// Address of the listener for health checks and metrics [default: 127.0.0.1:9448]
    #[arg(long, env = "NETGUARD_CONSOLE_METRICS", value_name = "ADDR:PORT")]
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
    // Reading the variable removes it, so this comes before there are threads.
    let socket = ListenFd::from_env().take_tcp_listener(0).unwrap_or_default();
    if let Command::Run(run) = &mut cli.command {
        run.restrict();
    }
    // A request passes through several tasks, and a second thread would be woken for each of these short steps.
    program::run("netguard-console", Builder::new_multi_thread().worker_threads(1), cli.run(socket))
}

impl Cli {
    /// Runs the command. `socket` is a port that another program has opened for this one.
    pub async fn run(self, socket: Option<TcpListener>) -> anyhow::Result<()> {
        match self.command {
            Command::Enroll(args) => args.options.run(Role::Console, &args.data_dir).await,
            Command::Run(args) => args.run(socket).await,
        }
    }
}

impl Run {
    /// Gives up the rights that the console does not need.
    fn restrict(&mut self) {
        // `run` reports what is wrong in the configuration.
        if let Ok(config) = self.clone().merged_config()
            && !self.self_test.is_requested()
        {
            let needs = Needs::of(vec![config.listen, config.metrics], vec![config.data_dir.clone()]);
            // The checks open the certificate, and read the key for the model.
            let can_read = || {
                config.check().is_ok() && config.assistant.as_ref().is_none_or(|model| model.test().is_ok())
            };
            self.restrictions = restrict(config.sandbox, &needs, can_read);
        }
    }

    async fn run(self, socket: Option<TcpListener>) -> anyhow::Result<()> {
        let (options, restrictions, pod) = (self.self_test, self.restrictions.clone(), self.pod.clone());
        let prepared = self.merged_config().and_then(|config| {
            let telemetry = telemetry::init("netguard-console", &config.telemetry)?;
            Ok((config, telemetry))
        });
        if options.is_requested() {
            let tested = match prepared {
                Ok((config, _telemetry)) => Ok(self_test::run(&config)),
                Err(error) => Err(error),
            };
            return options.print(tested);
        }
        let (config, _telemetry) = prepared?;
        restrictions.log();
        program::serve(DRAIN, async |drain| {
            until_enrolled(&config, &pod, &drain).await?;
            Ok(app::run(config, socket, drain).await?.ready)
        })
        .await
    }

    /// Returns the configuration file's settings, overridden by the flags.
    fn merged_config(self) -> anyhow::Result<ConsoleConfig> {
        let mut merged: ConsoleConfig = config::layers::load_for_role(self.config.as_deref(), CONFIG)?;
        if !self.coordinators.is_empty() {
            merged.coordinators = self.coordinators;
        }
        merged.data_dir = self.data_dir.unwrap_or(merged.data_dir);
        merged.listen = self.listen.unwrap_or(merged.listen);
        merged.public_url = self.public_url.or(merged.public_url);
        known_coordinators::fill_in(&mut merged.coordinators, &merged.data_dir.join("identity"));
        merged.metrics = self.listen_metrics.unwrap_or(merged.metrics);
        Ok(merged)
    }
}
