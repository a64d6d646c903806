//! The command line of `netguard-coordinator`.

mod identities;
mod recover;
mod root_identity;
mod service;
mod store;
mod train;

use crate::{app, config::Config, events::relay::Syslog, self_test};
use anyhow::Context;
use clap::{Args, Parser, Subcommand};
use identities::{EnrollAdminArgs, InitArgs, IssueAdminArgs, IssueBouncerArgs, JoinArgs};
use netguard_cluster::{
    kubernetes,
    node::HostPort,
    recover::{Recovery, recover_at_start},
    root_admin,
    store::StoreKind,
};
use netguard_core::net::Prefix;
use netguard_daemon::{
    drain::Drain,
    privileges::{Restrictions, confine_root, restrict},
    program, say,
    self_test::SelfTestOptions,
    service_manager, telemetry,
};
use std::ffi::OsString;
use std::{net::SocketAddr, path::PathBuf, process::ExitCode};
use store::{ConvertArgs, StoreCommand};
use tokio::runtime::Builder;

/// One coordinator of a NetGuard cluster.
#[derive(Debug, Parser)]
#[command(name = "netguard-coordinator", version, about, long_about = None)]
pub struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Create a cluster: its two certificate authorities, its first coordinator and its owner's identity
    Init(InitArgs),
    /// Add this host as a coordinator to an existing cluster, with a join token
    Join(JoinArgs),
    /// Run the coordinator
    Run(Box<RunArgs>),
    /// Create a new cluster from a coordinator's disk or a backup, after most coordinators were lost permanently
    #[command(
        after_help = "Examples:\n  netguard-coordinator recover --from /var/lib/netguard/coordinator\n  netguard-coordinator recover --from backup --advertise-agents c1.example:7443 --advertise-peers c1.example:7444"
    )]
    Recover(recover::RecoverArgs),
    /// Convert the log of a stopped coordinator, or remove the old copy
    Store {
        #[command(subcommand)]
        command: StoreCommand,
    },
    /// Train a model from stored samples without a cluster, and print its figures
    #[command(
        after_help = "Example:\n  netguard-coordinator train --samples /var/lib/netguard/coordinator/samples --seed 1 --out fleet.model"
    )]
    Train(train::TrainArgs),
    /// In a pod that is about to stop: leave the cluster if the StatefulSet has been scaled down
    Leave(Box<RunArgs>),
    /// In a pod: get an admin's identity, if the pod's service account may have one
    EnrollAdmin(EnrollAdminArgs),
    /// Create or renew an admin's identity, on a host that has the certificate authorities
    IssueAdmin(IssueAdminArgs),
    /// Create a client certificate for a CrowdSec bouncer, on a host that has the certificate authorities
    IssueBouncer(IssueBouncerArgs),
    /// For netguard-admin: print the directory of root's identity on this coordinator, and the cluster's addresses
    #[command(hide = true)]
    RootIdentity(NodeArgs),
}

#[derive(Debug, Clone, Args)]
struct RunArgs {
    #[command(flatten)]
    self_test: SelfTestOptions,
    /// Configuration file [default: /etc/netguard/coordinator.yaml, if it exists]
    #[arg(long, env = "NETGUARD_CONFIG")]
    config: Option<PathBuf>,
    /// Directory for the coordinator's identity and state [default: /var/lib/netguard/coordinator]
    #[arg(long, env = "NETGUARD_DATA_DIR")]
    data_dir: Option<PathBuf>,
    /// Listener for agents and admins
    #[arg(long, env = "NETGUARD_LISTEN_AGENTS")]
    listen_agents: Option<SocketAddr>,
    /// Listener for other coordinators
    #[arg(long, env = "NETGUARD_LISTEN_PEERS")]
    listen_peers: Option<SocketAddr>,
    /// Listener for health and metrics
    #[arg(long, env = "NETGUARD_LISTEN_HEALTH")]
    listen_health: Option<SocketAddr>,
    /// Memory from which the coordinator's limits follow, such as 1GiB [default: that of its container or unit, or 2GiB]
    #[arg(long, env = "NETGUARD_MEMORY_LIMIT")]
    memory_limit: Option<crate::memory::MemoryLimit>,
    /// Listener for CrowdSec bouncers, which read decisions there [default: none]
    #[arg(long, env = "NETGUARD_BOUNCER_LISTEN", value_name = "ADDRESS:PORT")]
    bouncer_listen: Option<SocketAddr>,
    /// Write events to this host's journal
    #[arg(long, env = "NETGUARD_EVENTS_JOURNALD")]
    events_journald: bool,
    /// Send events to syslog: unix:///dev/log, udp://host:514 or tcp://host:514
    #[arg(long, env = "NETGUARD_EVENTS_SYSLOG", value_name = "URL")]
    events_syslog: Option<Syslog>,
    /// Address at which agents and admins reach this coordinator, host:port, instead of the one given to `init` or `join`
    #[arg(long, env = "NETGUARD_ADVERTISE_AGENTS")]
    advertise_agents: Option<HostPort>,
    /// Address at which other coordinators reach it, host:port
    #[arg(long, env = "NETGUARD_ADVERTISE_PEERS")]
    advertise_peers: Option<HostPort>,
    /// Library that stores the log: sled or redb
    #[arg(long, env = "NETGUARD_STORE")]
    store: Option<StoreKind>,
    /// Address or prefix that must never be blocked; can be given several times
    #[arg(long, env = "NETGUARD_NEVER_BLOCK", value_delimiter = ',')]
    never_block: Vec<Prefix>,
    /// Destination of traces, such as http://host:4317
    #[arg(long, env = "NETGUARD_OTLP_ENDPOINT")]
    otlp_endpoint: Option<String>,
    /// Log filter, such as `info` or `netguard_coordinator=debug`
    #[arg(long, env = "NETGUARD_LOG")]
    log: Option<String>,
    /// The rights that this process has given up.
    #[arg(skip)]
    restrictions: Restrictions,
}

/// Selects a coordinator of this host.
#[derive(Debug, Args)]
struct NodeArgs {
    /// Configuration file [default: /etc/netguard/coordinator.yaml, if it exists]
    #[arg(long, env = "NETGUARD_CONFIG")]
    config: Option<PathBuf>,
    /// Directory for the coordinator's identity and state [default: /var/lib/netguard/coordinator]
    #[arg(long, env = "NETGUARD_DATA_DIR")]
    data_dir: Option<PathBuf>,
}

impl NodeArgs {
    fn config(&self) -> anyhow::Result<Config> {
        let mut config = Config::load(self.config.as_deref())?;
        override_setting(&mut config.data_dir, self.data_dir.clone());
        Ok(config)
    }
}

/// The most worker threads. A coordinator mostly waits, and each thread takes memory as long as it lives.
const MAX_WORKER_THREADS: usize = 4;
/// The most threads for blocking work: the store syncs on one of them, snapshots and files need a few more.
const MAX_BLOCKING_THREADS: usize = 8;

/// Runs the program: parses the arguments and returns the exit code.
pub fn main(arguments: Vec<OsString>) -> ExitCode {
    netguard_daemon::crypto::install();
    let mut cli = Cli::parse_from(arguments);
    // Other threads would keep their rights, so this comes before there are any.
    let restricted = cli.command.restrict();
    let workers =
        std::thread::available_parallelism().map_or(2, |cores| cores.get().clamp(2, MAX_WORKER_THREADS));
    program::run(
        "netguard-coordinator",
        Builder::new_multi_thread()
            .worker_threads(workers)
            // A decision wakes thousands of tasks, which overflow into the global queue. By default, evidence passes them.
            .global_queue_interval(1)
            .max_blocking_threads(MAX_BLOCKING_THREADS)
            .thread_name("netguard-coordinator"),
        async {
            restricted?;
            cli.execute().await
        },
    )
}

impl Command {
    /// Gives up the rights that the command does not need.
    fn restrict(&mut self) -> anyhow::Result<()> {
        match self {
            Self::Run(args) => args.restrict(),
            Self::Init(InitArgs { data_dir, admin_dir: out, .. })
            | Self::IssueAdmin(IssueAdminArgs { data_dir, out, .. })
            | Self::IssueBouncer(IssueBouncerArgs { data_dir, out, .. }) => {
                confine_root(data_dir, Some(out))?
            }
            Self::Join(args) => confine_root(&args.data_dir, None)?,
            Self::Recover(args) => args.restrict()?,
            Self::Store {
                command: StoreCommand::Convert(ConvertArgs { node, .. }) | StoreCommand::RemoveOld(node),
            } => {
                confine_root(&node.config()?.data_dir, None)?;
            }
            Self::RootIdentity(node) => {
                if let Some((_, data_dir)) = root_identity::find_coordinator(node) {
                    confine_root(&data_dir, Some(&root_admin::directory_for(&data_dir)))?;
                }
            }
            Self::Train(_) | Self::Leave(_) | Self::EnrollAdmin(_) => {}
        }
        Ok(())
    }
}

impl Cli {
    /// Carries out the command.
    ///
    /// Errors: what to check, in words.
    pub async fn execute(self) -> anyhow::Result<()> {
        match self.command {
            Command::Init(args) => identities::init(args),
            Command::Join(args) => identities::join(args).await,
            Command::Run(args) => run(*args).await,
            Command::Recover(args) => recover::execute(args).await,
            Command::Store { command } => store::execute(command),
            Command::Train(args) => train::execute(&args),
            Command::Leave(args) => leave(*args).await,
            Command::EnrollAdmin(args) => identities::enroll_admin(args).await,
            Command::IssueAdmin(args) => identities::issue_admin(&args),
            Command::RootIdentity(args) => root_identity::execute(args).await,
            Command::IssueBouncer(args) => identities::issue_bouncer(&args),
        }
    }
}

async fn run(args: RunArgs) -> anyhow::Result<()> {
    let (options, restrictions) = (args.self_test, args.restrictions.clone());
    let prepared = args.into_config().and_then(|config| {
        let telemetry = telemetry::init("netguard-coordinator", &config.telemetry)?;
        Ok((config, telemetry))
    });
    if options.is_requested() {
        return options.print(prepared.map(|(config, _telemetry)| self_test::run(&config)));
    }
    let (config, _telemetry) = prepared?;
    restrictions.log();
    let drain = Drain::on_signals()?;
    netguard_cluster::recover::finish(&config.data_dir)?;
    recover_at_start(Recovery::from_own_data(&config.data_dir, &config.advertise, config.store)).await;
    if let Some(kubernetes) = &config.kubernetes {
        tokio::select! {
            prepared = kubernetes::prepare(&config.data_dir, &config.advertise, config.listen.peers, kubernetes) => prepared?,
            () = drain.started() => return Ok(()),
        }
    }
    let Some(running) =
        drain.unless_draining(app::run_with_raft_threads(config, drain.clone())).await.transpose()?
    else {
        return Ok(());
    };
    service_manager::report_state(&running.readiness, &drain);
    running.finished().await
}

async fn leave(args: RunArgs) -> anyhow::Result<()> {
    let config = args.into_config()?;
    let kubernetes = config.kubernetes.as_ref().context("the configuration has no `kubernetes` section")?;
    say!("{}", kubernetes::leave(&config.data_dir, &config.advertise, kubernetes).await?);
    Ok(())
}

impl RunArgs {
    /// Gives up the rights that the coordinator does not need.
    fn restrict(&mut self) {
        // `run` reports what is wrong in the configuration.
        if let Ok(config) = self.clone().into_config()
            && !self.self_test.is_requested()
        {
            self.restrictions = restrict(config.sandbox, &config.needs(), || config.can_read_files());
        }
    }

    fn into_config(self) -> anyhow::Result<Config> {
        let mut config = Config::load(self.config.as_deref())?;
        let Config {
            data_dir, listen, advertise, store, telemetry, never_block, events, bouncer_listen, ..
        } = &mut config;
        *bouncer_listen = self.bouncer_listen.or(*bouncer_listen);
        events.journald |= self.events_journald;
        events.syslog = self.events_syslog.or(events.syslog.take());
        override_setting(data_dir, self.data_dir);
        override_setting(&mut listen.agents, self.listen_agents);
        override_setting(&mut listen.peers, self.listen_peers);
        override_setting(&mut listen.health, self.listen_health);
        advertise.agents = self.advertise_agents.or(advertise.agents.take());
        advertise.peers = self.advertise_peers.or(advertise.peers.take());
        *store = self.store.or(*store);
        telemetry.otlp_endpoint = self.otlp_endpoint.or(telemetry.otlp_endpoint.take());
        telemetry.log = self.log.or(telemetry.log.take());
        for prefix in self.never_block {
            never_block.push(prefix.to_string().try_into()?);
        }
        config.memory_limit = self.memory_limit.or(config.memory_limit);
        Ok(config)
    }
}

fn override_setting<T>(setting: &mut T, flag: Option<T>) {
    if let Some(value) = flag {
        *setting = value;
    }
}
