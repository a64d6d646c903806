//! The command line of `netguard`.

use crate::{
    cleanup::Cleanup,
    fleet::{Init, Join, Leave, Migrate, Place, Restore, Status},
    pages::{self, PagesArgs},
    run::Run,
};
use clap::{Parser, Subcommand};
use netguard_daemon::program;
use netguard_responder::local;
use std::{ffi::OsString, process::ExitCode};
use tokio::runtime::Builder;

const OTHER_PROGRAMS: &str = "The commands of the other programs work too: `netguard admin status` is `netguard-admin status`, \
    and likewise with console, coordinator, decoy, relay, responder and sensor.";

/// Protects this host, alone or in a fleet.
#[derive(Debug, Parser)]
#[command(name = "netguard", version, after_help = OTHER_PROGRAMS)]
pub struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Watch the interfaces and print decisions as they happen; enforce them with --enforce
    Run(Box<Run>),
    /// Show which sources NetGuard would have blocked in your logs; needs no root, and changes nothing
    #[command(
        after_help = "Examples:\n  netguard replay /var/log/auth.log* /var/log/nginx\n  journalctl -u ssh | netguard replay -"
    )]
    Replay(netguard_replay::Replay),
    /// Take over the settings and bans of another program
    #[command(subcommand)]
    Migrate(Migrate),
    /// Make this host the first of a fleet, and print the lines that add others; a single host keeps its data
    #[command(
        after_help = "Examples:\n  netguard init\n  netguard init --enforce --mail ops@example.org --smtp smtps://mail.example"
    )]
    Init(Box<Init>),
    /// Protect this host as a member of the fleet that created the token
    Join(Box<Join>),
    /// Show whether this host is protected, and on a coordinator the state of the fleet
    Status(Status),
    /// Stop NetGuard on this host; its blocks stay until they end
    Stop(Place),
    /// Remove this host from its fleet, with its firewall rules and its data
    Leave(Leave),
    /// Make this host the first of the fleet in a backup, after all coordinators were lost
    Restore(Box<Restore>),
    /// Show why an address is blocked on this host; needs no coordinator
    Explain {
        #[command(flatten)]
        address: local::Address,
        #[command(flatten)]
        place: Place,
    },
    /// Lift the blocks of an address on this host only; needs no coordinator
    Unblock {
        #[command(flatten)]
        unblock: local::Unblock,
        #[command(flatten)]
        place: Place,
    },
    /// Write the manual pages and shell completions of every program, for a package
    #[command(hide = true)]
    Pages(PagesArgs),
    /// Remove NetGuard from the nodes of Kubernetes, for the chart
    #[command(hide = true, subcommand)]
    Cleanup(Cleanup),
}

/// Runs a command of `netguard` itself, and returns its exit code.
pub(crate) fn main(arguments: Vec<OsString>) -> ExitCode {
    netguard_daemon::crypto::install();
    match Cli::parse_from(arguments).command {
        Command::Run(mut run) => {
            run.restrict();
            program::run("netguard", Builder::new_multi_thread().worker_threads(2), run.run())
        }
        Command::Replay(replay) => on_one_thread(async { replay.print() }),
        Command::Migrate(from) => on_one_thread(from.run()),
        Command::Init(init) => on_one_thread(init.run()),
        Command::Join(join) => on_one_thread(join.run()),
        Command::Status(status) => on_one_thread(status.run()),
        Command::Stop(place) => on_one_thread(place.stop()),
        Command::Leave(leave) => on_one_thread(leave.run()),
        Command::Restore(restore) => on_one_thread(restore.run()),
        Command::Explain { address, place } => on_one_thread(place.send(address.request())),
        Command::Unblock { unblock, place } => on_one_thread(place.send(unblock.request())),
        Command::Cleanup(step) => on_one_thread(step.run()),
        Command::Pages(args) => on_one_thread(async { pages::run(&args) }),
    }
}

fn on_one_thread(command: impl Future<Output = anyhow::Result<()>>) -> ExitCode {
    program::run("netguard", &mut Builder::new_current_thread(), command)
}
