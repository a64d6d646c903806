//! Arranges the whole command line: groups in the help, and the same words for every duration.

use clap::{Arg, Command};

/// Headings with their commands, the daily ones first.
const GROUPS: [(&str, &str); 7] = [
    ("Every day", "status blocklist explain block unblock allowlist alerts hosts report top"),
    ("Investigate", "suspects events watch detections flows campaigns capture audit"),
    (
        "Detection and enforcement",
        "policy access forget rollouts breaker content feeds decoys honeytoken models quality",
    ),
    ("Other systems", "import export outputs bouncers proxy-config"),
    ("Fleet", "config token sensors responders relays consoles agents cluster"),
    ("Access", "people api-tokens admins ca"),
    ("Maintenance", "doctor snapshot support completions"),
];

/// The names of the option that says how long something lasts. A command that has one of them takes all.
const DURATION_NAMES: [&str; 3] = ["for", "duration", "ttl"];

pub(super) trait Arranged {
    fn arranged(self) -> Self;
}

impl Arranged for Command {
    fn arranged(self) -> Self {
        let mut template = "{about-with-newline}\n{usage-heading} {usage}\n\n".to_owned();
        for (heading, names) in GROUPS {
            let commands = names.split(' ').filter_map(|name| self.find_subcommand(name));
            template += &format!("{heading}:\n{}\n", commands.map(help_line).collect::<String>());
        }
        with_duration_names(self).help_template(template + "Options:\n{options}{after-help}")
    }
}

fn help_line(command: &Command) -> String {
    let names: Vec<_> = [command.get_name()].into_iter().chain(command.get_visible_aliases()).collect();
    format!("  {:<22}{}\n", names.join(", "), command.get_about().unwrap_or_default())
}

fn with_duration_names(command: Command) -> Command {
    let with_aliases =
        |option: Arg| match DURATION_NAMES.into_iter().find(|name| option.get_long() == Some(name)) {
            Some(own) => option.visible_aliases(DURATION_NAMES.into_iter().filter(|name| *name != own)),
            None => option,
        };
    command.mut_args(with_aliases).mut_subcommands(with_duration_names)
}
