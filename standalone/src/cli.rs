//! The command line of `netguard`.

use crate::{
    cleanup::Cleanup,
    fleet::{
        InFleet, Init, Join, Leave, Migrate, Place, Recover, Restore, Services, Status, UnitStep,
        old_settings,
    },
    forwarding,
    pages::{self, PagesArgs},
    run::Run,
};
use clap::{Parser, Subcommand};
use netguard_daemon::program;
use std::{ffi::OsString, process::ExitCode};
use tokio::runtime::Builder;

const OTHER_COMMANDS: &str = "`netguard COMMAND --help` has examples.";

/// Blocks attackers on this host, or on a whole fleet.
#[derive(Debug, Parser)]
#[command(name = "netguard", version, after_help = OTHER_COMMANDS)]
pub struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Protect this host in the foreground; without --enforce, only print what would be blocked
    #[command(
        after_help = "Examples:\n  netguard run --sign-in me    # watch, and print a link to the web console\n  netguard run --enforce\n  netguard run --enforce --decoys telnet,ssh:2222"
    )]
    Run(Box<Run>),
    /// Show which sources NetGuard would have blocked in your logs; needs no root, and changes nothing
    #[command(
        after_help = "Examples:\n  netguard replay /var/log/nginx\n  journalctl -u ssh | netguard replay -"
    )]
    Replay(netguard_replay::Replay),
    /// Take over the settings and bans of fail2ban
    #[command(subcommand, after_help = "Example:\n  netguard migrate fail2ban")]
    Migrate(Migrate),
    /// Make this host the first of a fleet, and print the lines that add others; a single host keeps its data
    #[command(
        after_help = "Examples:\n  netguard init\n  netguard init --enforce --mail ops@example.org --smtp smtps://mail.example"
    )]
    Init(Box<Init>),
    /// Protect this host as a member of the fleet that created the token; it keeps its settings
    #[command(
        after_help = "Examples:\n  netguard join                  # prompts for the token\n  netguard join --token-file token.txt --name web-3\n  netguard join --coordinator\n  netguard join --same-host      # after the machine has got a new id"
    )]
    Join(Box<Join>),
    /// Show whether this host is protected, and on a coordinator the state of the fleet
    #[command(
        after_help = "Examples:\n  netguard status\n  netguard status --check    # exit code 1 if the fleet has a problem, for monitoring"
    )]
    Status(Status),
    /// List the open ports of this host and its containers, and whether each is protected; on a coordinator those of the fleet
    #[command(
        after_help = "Examples:\n  netguard services\n  netguard services --test\n  netguard services --test --site shop.example"
    )]
    Services(Services),
    /// Stop NetGuard on this host; its blocks stay until they end
    #[command(after_help = "Example:\n  netguard stop")]
    Stop(Place),
    /// Start NetGuard on this host again, after `stop`
    #[command(after_help = "Example:\n  netguard start")]
    Start(Place),
    /// Remove this host from its fleet, with its firewall rules; its data is moved aside
    #[command(after_help = "Example:\n  netguard leave")]
    Leave(Leave),
    /// Go back to a backup, on this host or on a new machine; present data is moved aside
    #[command(after_help = "Example:\n  netguard restore netguard.backup")]
    Restore(Box<Restore>),
    /// Rebuild the fleet from the data of this coordinator, after most others were lost
    #[command(after_help = "Example:\n  netguard recover")]
    Recover(Box<Recover>),
    /// Remove every block from this host at once, and block nothing until `resume`; needs no network
    #[command(after_help = "Examples:\n  netguard panic\n  netguard resume")]
    Panic(Place),
    /// Let this host block again after `panic`
    #[command(after_help = "Example:\n  netguard resume")]
    Resume(Place),
    /// Write the manual pages and shell completions of every program, for a package
    #[command(hide = true)]
    Pages(PagesArgs),
    /// Remove NetGuard from the nodes of Kubernetes, for the chart
    #[command(hide = true, subcommand)]
    Cleanup(Cleanup),
    /// Start or stop the roles of a host in a fleet, for netguard.service
    #[command(hide = true, subcommand)]
    Unit(UnitStep),
}

/// Runs a command of `netguard` itself, and returns its exit code.
pub(crate) fn main(mut arguments: Vec<OsString>) -> ExitCode {
    netguard_daemon::crypto::install();
    netguard_admin::fit_tables(&mut arguments);
    let word = arguments.get(1).and_then(|word| word.to_str()).unwrap_or_default();
    if word == forwarding::HELP_ALL {
        netguard_daemon::say!("{}", forwarding::help_all().trim_end());
        return ExitCode::SUCCESS;
    }
    let is_own = word == "services" && arguments.iter().any(|it| it == "--test" || it == "--allow-reading");
    let command = match Cli::try_parse_from(&arguments).map(|cli| cli.command) {
        // A workstation has an identity, but no role whose state could be shown.
        Ok(Command::Status(status))
            if !status.place.has_responder()
                && !status.place.is_joining()
                && status.place.mistake().is_none()
                && forwarding::has_identity(&arguments) =>
        {
            return forward(arguments);
        }
        Ok(Command::Services(services)) if services.is_list() && forwarding::has_identity(&arguments) => {
            return forward(arguments);
        }
        Ok(command) => command,
        Err(error) if error.use_stderr() && !is_own && forwarding::is_for_admin(word) => {
            return forward(arguments);
        }
        Err(error) => {
            forwarding::whole_command().try_get_matches_from(&arguments).err().unwrap_or(error).exit()
        }
    };
    match command {
        Command::Run(mut run) => {
            // A container, and a host without the package, have no other step of an upgrade.
            if run.config.is_none()
                && let Err(error) = old_settings::convert()
            {
                return program::report("netguard", Err(error));
            }
            if let Some(host) = InFleet::find(&run) {
                return on_one_thread(host.run(&run));
            }
            run.restrict();
            program::run("netguard", Builder::new_multi_thread().worker_threads(2), run.run())
        }
        Command::Replay(replay) => on_one_thread(async { replay.print() }),
        Command::Migrate(from) => on_one_thread(from.run()),
        Command::Init(init) => on_one_thread(init.run()),
        Command::Join(join) => on_one_thread(join.run()),
        Command::Status(status) => on_one_thread(status.run()),
        Command::Services(services) => on_one_thread(services.run()),
        Command::Start(place) => on_one_thread(place.start()),
        Command::Stop(place) => on_one_thread(place.stop()),
        Command::Leave(leave) => on_one_thread(leave.run()),
        Command::Restore(restore) => on_one_thread(restore.run()),
        Command::Recover(recover) => on_one_thread(recover.run()),
        Command::Panic(_) | Command::Resume(_) if !rustix::process::geteuid().is_root() => {
            program::report("netguard", Err(anyhow::anyhow!("this command needs root: run it with sudo")))
        }
        Command::Panic(place) => netguard_responder::cli::main(place.responder_command("panic")),
        Command::Resume(place) => netguard_responder::cli::main(place.responder_command("resume")),
        Command::Cleanup(step) => on_one_thread(step.run()),
        Command::Unit(step) => on_one_thread(step.run()),
        Command::Pages(args) => on_one_thread(async { pages::run(&args) }),
    }
}

fn forward(arguments: Vec<OsString>) -> ExitCode {
    match Builder::new_current_thread().enable_all().build() {
        Ok(runtime) => runtime.block_on(forwarding::run(arguments)),
        Err(error) => program::report("netguard", Err(error.into())),
    }
}

fn on_one_thread(command: impl Future<Output = anyhow::Result<()>>) -> ExitCode {
    program::run("netguard", &mut Builder::new_current_thread(), command)
}
