//! The command line of `netguard`.

pub use crate::arguments::Cli;

use crate::{
    arguments::Command,
    fleet::{InFleet, old_settings},
    forwarding, pages,
};
use clap::Parser as _;
use netguard_daemon::program;
use std::{ffi::OsString, process::ExitCode};
use tokio::runtime::Builder;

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
            let upgrade_settings =
                if run.self_test.is_requested() { old_settings::announce } else { old_settings::convert };
            if run.config.is_none()
                && let Err(error) = upgrade_settings()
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
