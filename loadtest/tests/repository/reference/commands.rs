//! Renders the commands and options of all programs, as clap parses them.

use super::{BLESS_COMMAND, check_page, format_cell, format_list};
use clap::{Arg, Command, CommandFactory as _};
use std::fmt::Write as _;

/// Returns the anchor of a command's heading.
fn anchor(path: &str) -> String {
    path.replace(' ', "-")
}

/// Returns all subcommands of `command` with their full names, in the order of the help.
fn subcommands_of(command: &Command, path: &str) -> Vec<(String, Command)> {
    let mut all = Vec::new();
    for subcommand in command
        .get_subcommands()
        .filter(|subcommand| subcommand.get_name() != "help" && !subcommand.is_hide_set())
    {
        let path = format!("{path} {}", subcommand.get_name());
        let nested = subcommands_of(subcommand, &path);
        // A command that only groups others cannot be called.
        if !subcommand.is_subcommand_required_set() {
            all.push((path, subcommand.clone()));
        }
        all.extend(nested);
    }
    all
}

fn is_documented(arg: &Arg, is_program: bool) -> bool {
    let is_standard = matches!(arg.get_id().as_str(), "help" | "version");
    !is_standard && !arg.is_hide_set() && (is_program || !arg.is_global_set())
}

/// Returns the syntax of an argument, such as `-o, --output <OUTPUT>` or `<PREFIX>`.
fn syntax(arg: &Arg) -> String {
    let names = arg.get_value_names().unwrap_or_default();
    let values: Vec<_> = names.iter().map(|name| format!("<{name}>")).collect();
    let short = arg.get_short().map(|short| format!("-{short}"));
    let long = arg.get_long().map(|long| format!("--{long}"));
    let flags: Vec<_> = short.into_iter().chain(long).collect();
    let value = arg.get_action().takes_values().then(|| values.join(" "));
    if arg.is_require_equals_set() {
        return format!("{}[={}]", flags.join(", "), values.concat());
    }
    let parts = [(!flags.is_empty()).then(|| flags.join(", ")), value];
    parts.into_iter().flatten().collect::<Vec<_>>().join(" ")
}

fn describe(arg: &Arg) -> String {
    // If the program determines the default when it runs, the help text has it in brackets.
    let help = arg.get_help().unwrap_or_default().to_string();
    let (help, default) = help.split_once(" [default: ").unwrap_or((&help, ""));
    let mut sentences = vec![format_cell(help)];
    if let Some(default) = default.strip_suffix(']') {
        sentences.push(format!("Default: {default}."));
    }
    if arg.get_action().takes_values() {
        let values = arg.get_possible_values();
        if !values.is_empty() {
            sentences.push(format!(
                "One of {}.",
                format_list(values.iter().map(clap::builder::PossibleValue::get_name))
            ));
        }
        let defaults: Vec<_> = arg.get_default_values().iter().map(|value| value.to_string_lossy()).collect();
        if defaults.iter().any(|value| !value.is_empty()) {
            sentences.push(format!("Default: {}.", format_list(defaults)));
        }
    }
    if let Some(variable) = arg.get_env() {
        sentences.push(format!("Environment: `{}`.", variable.to_string_lossy()));
    }
    if arg.is_required_set() && !arg.is_positional() {
        sentences.push("Required.".to_owned());
    }
    sentences.retain(|part| !part.is_empty());
    sentences.join(" ")
}

fn write_options(page: &mut String, command: &Command, is_program: bool) {
    let arguments: Vec<_> = command.get_arguments().filter(|arg| is_documented(arg, is_program)).collect();
    if arguments.is_empty() {
        return;
    }
    page.push_str("\n| option | meaning |\n|---|---|\n");
    for arg in arguments {
        writeln!(page, "| `{}` | {} |", syntax(arg), describe(arg)).unwrap();
    }
}

/// Writes the text that follows the options in the help. Examples become code blocks, which
/// `loadtest/tests/commands` tests.
fn write_after_help(page: &mut String, command: &Command) {
    let Some(text) = command.get_after_help() else { return };
    for paragraph in text.to_string().split("\n\n") {
        let (title, lines) = paragraph.split_once('\n').unwrap_or((paragraph, ""));
        write!(page, "\n{title}\n").unwrap();
        if !lines.is_empty() {
            let lines: Vec<_> = lines.lines().map(|line| line.strip_prefix("  ").unwrap_or(line)).collect();
            write!(page, "\n```\n{}\n```\n", lines.join("\n")).unwrap();
        }
    }
}

/// Returns the text about one program.
pub(crate) fn render(mut program: Command) -> String {
    program.build();
    let name = program.get_name().to_owned();
    let about = |command: &Command| format_cell(&command.get_about().unwrap_or_default().to_string());
    let mut page = format!("# {name}\n\n{}\n", about(&program));
    write_options(&mut page, &program, true);
    write_after_help(&mut page, &program);
    let commands = subcommands_of(&program, &name);
    page.push_str("\n| command | |\n|---|---|\n");
    for (path, command) in &commands {
        writeln!(page, "| [`{path}`](#{}) | {} |", anchor(path), about(command)).unwrap();
    }
    for (path, command) in &commands {
        let usage = command.clone().render_usage().to_string();
        let usage = usage.trim_start_matches("Usage:").trim();
        write!(page, "\n## {path}\n\n{}\n\n```text\n{usage}\n```\n", about(command)).unwrap();
        write_options(&mut page, command, false);
        write_after_help(&mut page, command);
    }
    page
}

#[test]
fn the_reference_has_every_command_once() {
    let [netguard, admin, roles @ ..] = netguard::pages::programs();
    let origin = format!("\nThis page is rendered from the command line: `{BLESS_COMMAND}`.\n");
    let mut common =
        "\n## Options for a fleet\n\nEvery command that turns to a coordinator takes these.\n".to_owned();
    write_options(&mut common, &admin, true);
    let after_help = admin.get_after_help().unwrap().to_string();
    writeln!(common, "\n{}", after_help.lines().last().unwrap()).unwrap();
    check_page("netguard.md", &(render(netguard) + &common + &origin));
    // The titles of programs and commands are one level deeper there.
    let roles = roles.map(|role| format!("\n#{}", render(role).replace("\n## ", "\n### "))).concat();
    let introduction = "# Programs of single roles\n\n`netguard` starts them for you. `netguard sensor` is the same as `netguard-sensor`.\n";
    check_page("netguard-roles.md", &format!("{introduction}{roles}{origin}"));
}

#[test]
fn every_command_and_option_has_a_description() {
    for mut program in netguard::pages::programs() {
        program.build();
        let name = program.get_name().to_owned();
        for (path, command) in
            subcommands_of(&program, &name).iter().chain([&(name.clone(), program.clone())])
        {
            assert!(command.get_about().is_some(), "`{path}` has no help");
            for arg in command.get_arguments().filter(|arg| is_documented(arg, true)) {
                assert!(arg.get_help().is_some(), "`{path}`: {} has no help", syntax(arg));
            }
        }
    }
}

#[test]
fn the_help_fits_a_terminal_and_everyday_commands_have_examples() {
    for mut program in netguard::pages::programs() {
        program.build();
        let name = program.get_name().to_owned();
        for (path, command) in subcommands_of(&program, &name).into_iter().chain([(name, program.clone())]) {
            let help = command.term_width(100).render_long_help().to_string();
            // clap keeps the syntax of a command on one line.
            let mut lines = help.lines().filter(|line| !line.starts_with("Usage:"));
            assert_eq!(lines.find(|line| line.chars().count() > 100), None, "`{path}`");
        }
    }
    let admin = netguard_admin::Cli::command();
    for name in netguard_admin::EVERYDAY_COMMANDS.split(' ') {
        let examples = admin.find_subcommand(name).unwrap().get_after_help().unwrap_or_default().to_string();
        assert!(examples.contains(&format!("netguard {name}")), "`{name}` has no example");
    }
}
