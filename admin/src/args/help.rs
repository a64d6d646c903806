//! Arranges the whole command line: groups in the help, and the same words for every duration.

use clap::{Arg, Command};

/// The commands that people need most, which `netguard` lists in its own help too.
pub const EVERYDAY_COMMANDS: &str =
    "status services blocklist explain block unblock allowlist alerts hosts report top";
/// The widest help, in columns. Longer lines are hard to read.
const MAX_HELP_WIDTH: usize = 100;

/// Headings with their commands.
const GROUPS: [(&str, &str); 7] = [
    ("Every day", EVERYDAY_COMMANDS),
    ("Investigate", "suspects events watch detections flows campaigns capture audit"),
    (
        "Detection and enforcement",
        "enforce policy access prolong undo forget rollouts packs feeds decoys honeytoken models quality",
    ),
    ("Other systems", "import export outputs bouncers proxy-config"),
    ("Fleet", "config token sensors responders relays consoles agents coordinators"),
    ("Access", "login logout sign-in people api-tokens admins ca"),
    ("Maintenance", "doctor backup snapshot support completions"),
];

/// The names of the option that says how long something lasts. A command that has one of them takes all.
const DURATION_NAMES: [&str; 3] = ["for", "duration", "ttl"];

pub(super) trait Arranged {
    fn arranged(self) -> Self;
}

impl Arranged for Command {
    fn arranged(self) -> Self {
        with_groups(with_duration_names(self), &GROUPS)
    }
}

/// Returns a program whose help lists its commands under headings. Each group has the names of its commands, separated by spaces.
#[must_use]
pub fn with_groups(program: Command, groups: &[(&str, &str)]) -> Command {
    let mut template = "{about-with-newline}\n{usage-heading} {usage}\n\n".to_owned();
    for (heading, names) in groups {
        let commands = names.split(' ').filter_map(|name| program.find_subcommand(name));
        // Clap wraps a list of commands for the terminal, but not the text of a template.
        let mut group = Command::new("group")
            .subcommands(commands.cloned().zip(0..).map(|(command, place)| command.display_order(place)))
            .disable_help_subcommand(true)
            .max_term_width(MAX_HELP_WIDTH)
            .help_template("{subcommands}");
        template += &format!("{heading}:\n{}\n\n", group.render_help().to_string().trim_end());
    }
    program.max_term_width(MAX_HELP_WIDTH).help_template(template + "Options:\n{options}{after-help}")
}

fn with_duration_names(command: Command) -> Command {
    let with_aliases =
        |option: Arg| match DURATION_NAMES.into_iter().find(|name| option.get_long() == Some(name)) {
            Some(own) => option.visible_aliases(DURATION_NAMES.into_iter().filter(|name| *name != own)),
            None => option,
        };
    command.mut_args(with_aliases).mut_subcommands(with_duration_names)
}
