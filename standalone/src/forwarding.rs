//! Gives `netguard` the commands of `netguard-admin`, so that people need to know only one program.

use crate::{
    arguments::Cli,
    fleet::{Place, hook, member},
    trace::Trace,
};
use clap::{Arg, ArgAction, ArgMatches, Command, CommandFactory as _, FromArgMatches as _};
use netguard_admin::{EVERYDAY_COMMANDS, Failure, with_groups};
use netguard_daemon::remark;
use netguard_responder::local::Request;
use std::{
    ffi::OsString,
    io::{stderr, stdout},
    net::IpAddr,
    process::ExitCode,
};

const LOCAL: &str = "local";
const UNDO: &str = "undo";
pub(crate) const HELP_ALL: &str = "--help-all";

/// The headings of the help, with a command for each task of the manual.
const TASKS: [(&str, &str); 6] = [
    ("Get started", "replay run enforce sign-in migrate"),
    ("Every day", EVERYDAY_COMMANDS),
    ("Protect more", "policy proxy-config access feeds import packs decoys honeytoken suspects models"),
    ("Several hosts and users", "init join token coordinators config people login admins api-tokens outputs"),
    ("What happened", "events audit rollouts"),
    ("When something is wrong", "doctor panic resume backup restore recover support stop start leave"),
];
/// What only the help with all commands lists.
const FURTHER: [(&str, &str); 3] = [
    ("Look closer", "watch detections flows campaigns capture quality"),
    ("Rare tasks", "prolong undo export bouncers forget ca logout completions snapshot"),
    ("Single roles", "sensors responders relays consoles agents"),
];
const ROLE_PROGRAMS: &str = "This file also contains the program of each role: see `netguard sensor --help`, and likewise with \
    console, coordinator, decoy, relay and responder.";

/// Returns the command line of `netguard-admin`, in which `explain` and `unblock` can also turn to the responder of this host.
fn admin_command() -> Command {
    let flag = |name: &'static str, help: &'static str| {
        Arg::new(name).long(name).action(ArgAction::SetTrue).help(help)
    };
    let local = flag(
        LOCAL,
        "Only on this host, without a coordinator. This is the default if no coordinator answers, or if this host may not command one",
    );
    netguard_admin::Cli::command()
        .mut_subcommand("suspects", |command| command.subcommand(Trace::command()))
        .mut_subcommand("explain", |command| command.arg(local.clone()))
        .mut_subcommand("unblock", |command| {
            command.arg(local.clone()).arg(flag(UNDO, "Enforce again what was unblocked only on this host"))
        })
}

/// Returns all that `netguard` accepts after its name, for its help, its manual pages and its completions.
pub(crate) fn whole_command() -> Command {
    let (own, admin) = (Cli::command(), admin_command());
    let others = admin.get_subcommands().filter(|command| own.find_subcommand(command.get_name()).is_none());
    let others = others.map(|it| it.clone().args(admin.get_arguments().cloned()));
    let help_all = Arg::new("help-all").long(&HELP_ALL[2..]).action(ArgAction::SetTrue);
    let mut whole = own
        .clone()
        .subcommands(others)
        .arg(help_all.help("Print help with all commands, also those for single roles"));
    // With the options of `netguard-admin`, these commands are passed on too.
    for name in ["status", "services"] {
        let options = admin.find_subcommand(name).into_iter().flat_map(Command::get_arguments).cloned();
        whole = whole.mut_subcommand(name, |command| command.args(options));
    }
    with_groups(whole, &TASKS)
}

/// Returns the help with all commands.
pub(crate) fn help_all() -> String {
    with_groups(whole_command(), &[&TASKS[..], &FURTHER[..]].concat())
        .after_help(ROLE_PROGRAMS)
        .render_help()
        .to_string()
}

/// Returns whether `netguard-admin` has the command that follows the program's name, or an option that may precede one.
pub(crate) fn is_for_admin(word: &str) -> bool {
    if word.starts_with('-') {
        return !["-h", "--help", "-V", "--version"].contains(&word);
    }
    admin_command().find_subcommand(word).is_some()
}

/// Returns whether this user can command a coordinator with the options of this command line.
pub(crate) fn has_identity(arguments: &[OsString]) -> bool {
    parse(arguments).is_ok_and(|(_, mut cli)| cli.find_identity())
}

fn parse(arguments: &[OsString]) -> Result<(ArgMatches, netguard_admin::Cli), clap::Error> {
    let matches = admin_command().try_get_matches_from(arguments)?;
    let cli = netguard_admin::Cli::from_arg_matches(&matches)?;
    Ok((matches, cli))
}

/// Runs a command of `netguard-admin`, and returns its exit code.
pub(crate) async fn run(arguments: Vec<OsString>) -> ExitCode {
    if let Some(trace) = admin_command().try_get_matches_from(&arguments).ok().as_ref().and_then(Trace::find)
    {
        return netguard_daemon::program::report("netguard", async { trace?.run().await }.await);
    }
    let (matches, mut cli) = match parse(&arguments) {
        Ok(parsed) => parsed,
        Err(error) => return netguard_admin::report_usage(&error, &mut stdout(), &mut stderr()).into(),
    };
    if let Some(code) = cli.print_completions(whole_command) {
        return code.into();
    }
    let (place, request) = (Place { data_dir: cli.connection.data_dir.clone() }, local_request(&matches));
    if let Some(args) = cli.proxy_change().filter(|_| cli.is_plain()) {
        return netguard_daemon::program::report("netguard", hook::change(args, &place).await);
    }
    let is_local =
        matches.subcommand().is_some_and(|(_, options)| is_set(options, LOCAL) || is_set(options, UNDO));
    // A person who names a coordinator does not mean this host.
    let names_server = !cli.connection.server.is_empty() || cli.connection.identity.is_some();
    let is_shown_here = matches!(matches.subcommand_name(), Some("status" | "blocklist"));
    let may_be_local = !names_server && (request.is_some() || is_shown_here) && place.has_responder();
    if is_shown_here && may_be_local && !cli.find_identity() {
        return netguard_daemon::program::report("netguard", member::show(&matches, place).await);
    }
    let Some(request) = request.filter(|_| cli.is_plain()) else {
        let result = match is_local {
            true => {
                Err(Failure::usage("--local and --undo take one IP address, and neither -o nor --preview"))
            }
            false => netguard_admin::execute(cli, &mut stdout(), &mut stderr()).await,
        };
        match &result {
            _ if names_server || is_local => {}
            Err(Failure::Usage(_)) if place.has_responder() && !has_identity(&arguments) => {
                remark!("This host is no coordinator: run commands for the whole fleet on one.");
            }
            Err(failure @ (Failure::Unreachable(_) | Failure::NeedsAttention(_))) => match place.mistake() {
                Some(mistake) => remark!("{mistake:#}"),
                None => place.remark_state(matches!(failure, Failure::NeedsAttention(_))).await,
            },
            _ => {}
        }
        return netguard_admin::report(result, &mut stderr()).into();
    };
    if !is_local && (!may_be_local || cli.find_identity()) {
        match netguard_admin::execute(cli, &mut stdout(), &mut stderr()).await {
            Err(Failure::Unreachable(_)) if may_be_local => {
                remark!("No coordinator answers, so the command turns to this host alone.");
                place.remark_state(false).await;
            }
            result => return netguard_admin::report(result, &mut stderr()).into(),
        }
    }
    netguard_daemon::program::report("netguard", place.send(request).await)
}

fn is_set(options: &ArgMatches, flag: &str) -> bool {
    options.try_get_one::<bool>(flag).is_ok_and(|value| value == Some(&true))
}

/// Returns the request with which the responder of this host can carry out the command.
fn local_request(matches: &ArgMatches) -> Option<Request> {
    let (command, options) = matches.subcommand()?;
    let address = |name: &str| options.get_one::<String>(name)?.parse::<IpAddr>().ok();
    match command {
        "explain" => address("subject").map(Request::Explain),
        "unblock" if options.contains_id("only") => None,
        "unblock" if is_set(options, UNDO) => address("what").map(Request::Restore),
        "unblock" => address("what").map(Request::Lift),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(line: &str) -> Option<Request> {
        local_request(&parse(&line.split(' ').map(OsString::from).collect::<Vec<_>>()).unwrap().0)
    }

    #[test]
    fn only_a_single_address_can_be_handled_without_a_coordinator() {
        let address = "203.0.113.7".parse().unwrap();
        assert_eq!(request("netguard explain 203.0.113.7 --verbose"), Some(Request::Explain(address)));
        assert_eq!(request("netguard unblock 203.0.113.7 --reason customer"), Some(Request::Lift(address)));
        assert_eq!(request("netguard unblock 203.0.113.7 --undo"), Some(Request::Restore(address)));
        for line in [
            "unblock 203.0.113.0/24",
            "unblock --sensor web-1",
            "unblock 203.0.113.7 --only a",
            "block 203.0.113.7",
        ] {
            assert_eq!(request(&format!("netguard {line}")), None, "{line}");
        }
    }

    #[test]
    fn the_help_has_a_command_with_examples_for_each_task_and_help_all_has_the_rest() {
        let mut whole = whole_command();
        whole.clone().debug_assert();
        let (help, all) = (whole.render_help().to_string(), help_all());
        for command in whole.get_subcommands().filter(|it| !it.is_hide_set() && it.get_name() != "help") {
            let (name, line) = (command.get_name(), format!("\n  {} ", command.get_name()));
            let examples = command.get_after_help().map(ToString::to_string).unwrap_or_default();
            assert!(all.contains(&line) && !examples.contains("  netguard-admin"), "{name}");
            assert!(!help.contains(&line) || examples.contains("  netguard "), "{name} has no example");
        }
        for (name, is_task) in
            [("enforce", true), ("backup", true), ("doctor", true), ("sign-in", true), ("sensors", false)]
        {
            assert_eq!(help.contains(&format!("\n  {name} ")), is_task, "{name}");
        }
    }
}
