//! The command line of `netguard-responder`.

mod emergency_stop;
mod preflight;

use crate::{
    app,
    backend::{Backend as _, iptables},
    clock::now,
    config::{BackendKind, ResponderConfig},
    emergency_stop::{EmergencyStop, Guarded},
    forward_auth::ForwardAuthConfig,
    privileges, self_test,
};
use anyhow::Context as _;
use clap::{Args, Parser, Subcommand};
use emergency_stop::{Directories, Uninstall};
use netguard_client::known_coordinators;
use netguard_core::{identity::Role, net::Prefix};
use netguard_daemon::{
    config, joining::EnrolOptions, privileges::Restrictions, program, say, self_test::SelfTestOptions,
    telemetry,
};
use preflight::PreflightArgs;
use std::ffi::OsString;
use std::{
    net::SocketAddr,
    path::{Path, PathBuf},
    process::ExitCode,
    time::Duration,
};
use tokio::runtime::Builder;

/// The configuration file if none is given.
const CONFIG: &str = "/etc/netguard/responder.yaml";
/// Maximum time for a graceful stop.
const DRAIN: Duration = Duration::from_secs(5);

/// Enforces on this host what the cluster decides.
#[derive(Debug, Parser)]
#[command(name = "netguard-responder", version)]
pub struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Join a cluster with a token from `netguard token create --role responder`
    Enroll(Enroll),
    /// Enforce decisions until stopped; afterwards the rules stay in force until they expire
    Run(Run),
    /// Emergency stop: remove all our rules from every firewall on this host and keep enforcement off until `resume`;
    /// works without network, configuration and disk
    Panic(Directories),
    /// Same as `panic`, for planned work
    Flush(Directories),
    /// Let this host's responder enforce again after `panic` or `flush`
    Resume(Directories),
    /// Show why an address is blocked on this host; needs no coordinator
    Explain {
        #[command(flatten)]
        address: crate::local::Address,
        #[command(flatten)]
        places: Directories,
    },
    /// Remove the blocks of an address on this host only; needs no coordinator
    Unblock {
        #[command(flatten)]
        unblock: crate::local::Unblock,
        #[command(flatten)]
        places: Directories,
    },
    /// Remove all rules, sets, marks and stored data of the responder from this host; stop the responder first
    Uninstall(Uninstall),
    /// Check whether this host can enforce decisions and which traffic would bypass the rules; changes nothing
    Preflight(PreflightArgs),
    /// Restore the unexpired decisions that were stored for ufw or firewalld, as ufw's `before.init` does at boot; works without network
    Restore(Restore),
    /// Create the sets that saved iptables rules need; run this at boot before the rules are loaded
    RestoreSets {
        /// Files with saved rules outside the distributions' usual directories
        files: Vec<PathBuf>,
    },
}

#[derive(Debug, Args)]
struct Restore {
    /// The configuration file [default: /etc/netguard/responder.yaml, if it exists]
    #[arg(long, env = "NETGUARD_RESPONDER_CONFIG")]
    config: Option<PathBuf>,
    /// Which firewall [default: as configured]
    #[arg(long, env = "NETGUARD_RESPONDER_BACKEND")]
    backend: Option<BackendKind>,
    /// Directory of the responder's identity and state [default: /var/lib/netguard/responder]
    #[arg(long, env = "NETGUARD_RESPONDER_DATA_DIR")]
    data_dir: Option<PathBuf>,
}

#[derive(Debug, Args)]
struct Enroll {
    #[command(flatten)]
    options: EnrolOptions,
    /// Directory for the responder's identity and state
    #[arg(long, env = "NETGUARD_RESPONDER_DATA_DIR", default_value = "/var/lib/netguard/responder")]
    data_dir: PathBuf,
}

#[derive(Debug, Clone, Args)]
struct Run {
    #[command(flatten)]
    self_test: SelfTestOptions,
    /// The configuration file [default: /etc/netguard/responder.yaml, if it exists]
    #[arg(long, env = "NETGUARD_RESPONDER_CONFIG")]
    config: Option<PathBuf>,
    /// Address of a coordinator's listener for agents; may be given several times
    #[arg(long = "coordinator", value_name = "HOST:PORT")]
    coordinators: Vec<String>,
    /// Which firewall enforces decisions [default: auto]
    #[arg(long, env = "NETGUARD_RESPONDER_BACKEND")]
    backend: Option<BackendKind>,
    /// An address or prefix that is never blocked on this host; may be given several times
    #[arg(long = "never-block", value_name = "PREFIX")]
    never_block: Vec<Prefix>,
    /// Directory of the responder's identity and state [default: /var/lib/netguard/responder]
    #[arg(long, env = "NETGUARD_RESPONDER_DATA_DIR")]
    data_dir: Option<PathBuf>,
    /// Directory for the mark that `panic` leaves if the kernel cannot store it [default: /run/netguard]
    #[arg(long, env = "NETGUARD_RUN_DIR")]
    run_dir: Option<PathBuf>,
    /// Address of the listener for health checks and metrics [default: 127.0.0.1:9445]
    #[arg(long, env = "NETGUARD_RESPONDER_METRICS", value_name = "ADDR:PORT")]
    listen_metrics: Option<SocketAddr>,
    /// Address at which to answer reverse proxies
    #[arg(long, env = "NETGUARD_RESPONDER_GATE", value_name = "ADDR:PORT")]
    listen_gate: Option<SocketAddr>,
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
    // One thread is enough and saves memory.
    program::run("netguard-responder", &mut Builder::new_current_thread(), cli.run())
}

impl Cli {
    /// Runs the command.
    pub async fn run(self) -> anyhow::Result<()> {
        match self.command {
            Command::Enroll(args) => args.options.run(Role::Responder, &args.data_dir).await,
            Command::Run(args) => args.run().await,
            Command::Panic(places) | Command::Flush(places) => places.stop().await,
            Command::Resume(places) => places.resume().await,
            Command::Explain { address, places } => address.request().send(places.data_dir()).await,
            Command::Unblock { unblock, places } => unblock.request().send(places.data_dir()).await,
            Command::Uninstall(uninstall) => uninstall.run().await,
            Command::Restore(args) => args.run().await,
            Command::RestoreSets { files } => {
                for name in iptables::restore_sets(Path::new("/"), &files)? {
                    say!("created {name} for saved rules");
                }
                Ok(())
            }
            Command::Preflight(look) => look.run().await,
        }
    }
}

impl Restore {
    /// Repairs the firewall once, which restores missing rules and elements.
    async fn run(self) -> anyhow::Result<()> {
        let mut config = load_config(self.config.as_deref())?;
        config.backend = app::select_backend(self.backend.unwrap_or(config.backend)).await;
        config.data_dir = self.data_dir.unwrap_or(config.data_dir);
        // This setting becomes part of rules, so it is checked first.
        config.blocked.check()?;
        let switch = EmergencyStop::new(config.run_dir.clone(), config.data_dir.clone());
        let mut firewall = Guarded::new(app::create_backend(&config), switch);
        let survey = firewall.survey(now()).await.context("nothing could be restored")?;
        for what in &survey.repaired {
            say!("{what}");
        }
        say!("{} has {} elements", firewall.name(), survey.actual.elements.len());
        Ok(())
    }
}

/// Loads the given configuration file, or the default one if it exists.
fn load_config(named: Option<&Path>) -> anyhow::Result<ResponderConfig> {
    Ok(config::layers::load_for_role(named, CONFIG)?)
}

impl Run {
    /// Gives up the rights that the responder does not need.
    fn restrict(&mut self) {
        // `run` reports what is wrong in the configuration.
        if let Ok(config) = self.clone().merged_config()
            && !self.self_test.is_requested()
        {
            self.restrictions = privileges::restrict(&config);
        }
    }

    async fn run(self) -> anyhow::Result<()> {
        let (options, restrictions) = (self.self_test, self.restrictions.clone());
        let prepared = self.merged_config().and_then(|config| {
            let telemetry = telemetry::init("netguard-responder", &config.telemetry)?;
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
        program::serve(DRAIN, async |drain| Ok(app::run(config, drain).await?.ready)).await
    }

    /// Returns the configuration file's settings, overridden by the flags.
    fn merged_config(self) -> anyhow::Result<ResponderConfig> {
        let mut merged = load_config(self.config.as_deref())?;
        if !self.coordinators.is_empty() {
            merged.coordinators = self.coordinators;
        }
        merged.never_block.extend(self.never_block);
        merged.backend = self.backend.unwrap_or(merged.backend);
        merged.data_dir = self.data_dir.unwrap_or(merged.data_dir);
        merged.run_dir = self.run_dir.unwrap_or(merged.run_dir);
        known_coordinators::fill_in(&mut merged.coordinators, &merged.data_dir.join("identity"));
        merged.metrics = self.listen_metrics.unwrap_or(merged.metrics);
        if let Some(listen) = self.listen_gate {
            merged.forward_auth =
                Some(ForwardAuthConfig { listen, ..merged.forward_auth.unwrap_or_default() });
        }
        Ok(merged)
    }
}
