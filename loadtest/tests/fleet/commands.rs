//! Checks that the programs accept every command and every configuration file in README.md and docs/, and that
//! the commands of `netguard-admin` work.
#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

mod run_examples;
mod settings;

use clap::{Command, CommandFactory as _};
use std::{
    fs,
    path::{Path, PathBuf},
};

fn programs() -> Vec<Command> {
    let [netguard, others @ ..] = netguard::pages::programs();
    // `netguard admin` is `netguard-admin`.
    let netguard = netguard.subcommands(
        others.iter().map(|other| other.clone().name(&*other.get_name().replace("netguard-", "").leak())),
    );
    others.into_iter().chain([netguard, netguard_lab::cli::Cli::command()]).collect()
}

fn pages() -> Vec<PathBuf> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let docs = ["docs", "docs/reference"].map(|directory| fs::read_dir(root.join(directory)).unwrap());
    let docs = docs.into_iter().flatten().map(|entry| entry.unwrap().path());
    let mut pages: Vec<_> = docs.filter(|path| path.extension().is_some_and(|is| is == "md")).collect();
    pages.extend(["README.md", "CHANGELOG.md", "CONTRIBUTING.md"].map(|page| root.join(page)));
    pages.sort();
    pages
}

/// Returns the lines of all code blocks with commands. Lines that end with `\` or a pipe are joined with the
/// next one.
fn lines(page: &str) -> Vec<String> {
    let (mut lines, mut fence, mut is_continued) = (Vec::<String>::new(), None, false);
    for line in page.lines() {
        if let Some(language) = line.trim_start().strip_prefix("```") {
            fence = if fence.is_some() { None } else { Some(language.trim().to_owned()) };
            is_continued = false;
            continue;
        }
        if !fence.as_deref().is_some_and(|language| matches!(language, "" | "sh" | "console")) {
            continue;
        }
        // Without a prompt, it is the output of a command.
        if fence.as_deref() == Some("console") && !is_continued && !line.contains("$ ") {
            continue;
        }
        let line = line.trim_end();
        let text = line.trim_end_matches('\\');
        match lines.last_mut() {
            Some(last) if is_continued => last.push_str(text),
            _ => lines.push(text.to_owned()),
        }
        is_continued = line.ends_with(['\\', '|']);
    }
    lines
}

/// Splits a line into its commands and their words, as a shell does. Comments are omitted.
fn commands(line: &str) -> Vec<Vec<String>> {
    let (mut commands, mut words, mut word) = (Vec::new(), Vec::new(), String::new());
    let (mut quote, mut previous) = (None, ' ');
    for character in line.chars().chain(['\n']) {
        match (quote, character) {
            (Some(open), _) if open == character => quote = None,
            (Some(_), _) => word.push(character),
            (None, '\'' | '"') => quote = Some(character),
            (None, '#') if previous.is_whitespace() => break,
            (None, '|' | '&' | ';' | '>' | '\n') => {
                words.extend(Some(std::mem::take(&mut word)).filter(|word| !word.is_empty()));
                commands.push(std::mem::take(&mut words));
            }
            (None, _) if character.is_whitespace() => {
                words.extend(Some(std::mem::take(&mut word)).filter(|word| !word.is_empty()));
            }
            _ => word.push(character),
        }
        previous = character;
    }
    words.extend(Some(word).filter(|word| !word.is_empty()));
    commands.push(words);
    commands
}

#[test]
fn every_command_in_the_documentation_is_accepted() {
    let programs = programs();
    let mut found = 0;
    for page in pages() {
        let text = fs::read_to_string(&page).unwrap();
        for words in lines(&text).iter().flat_map(|line| commands(line)) {
            // The program's name may follow `sudo`, `$`, variables, or a command that runs it in a pod.
            let Some((position, program)) = words.iter().enumerate().find_map(|(position, word)| {
                let name = word.rsplit('/').next()?;
                Some((position, programs.iter().find(|program| program.get_name() == name)?))
            }) else {
                continue;
            };
            // `service/netguard-console` is an object of Kubernetes.
            let is_object = words[position].starts_with("service/");
            let is_command = !is_object
                && words[..position].last().is_none_or(|last| {
                    matches!(last.as_str(), "$" | "sudo" | "--" | "exec")
                        || last.starts_with("netguard-")
                        || last.contains('=')
                });
            // `…` stands for omitted arguments.
            let arguments: Vec<_> = words[position..].iter().filter(|word| *word != "…").collect();
            if !is_command || arguments.len() < 2 {
                continue;
            }
            // `netguard` passes a line that begins with an option on to `netguard-admin`.
            let is_passed_on = program.get_name() == "netguard" && arguments[1].starts_with('-');
            let program = if is_passed_on { &netguard_admin::Cli::command() } else { program };
            let result = program.clone().try_get_matches_from(&arguments);
            assert!(result.is_ok(), "{}: {arguments:?}: {}", page.display(), result.unwrap_err());
            found += 1;
        }
    }
    assert!(found >= 60, "only {found} commands");
}

/// Commands within sentences, such as `netguard-admin policy test`, must exist too.
#[test]
fn commands_named_in_sentences_exist() {
    let programs = programs();
    for page in pages() {
        let text = fs::read_to_string(&page).unwrap();
        for quoted in text.split("```").step_by(2).flat_map(|prose| prose.split('`').skip(1).step_by(2)) {
            let mut words = quoted.split_whitespace();
            let Some(mut command) =
                words.next().and_then(|word| programs.iter().find(|program| program.get_name() == word))
            else {
                continue;
            };
            for word in words.take_while(|word| word.chars().all(|c| c.is_ascii_lowercase() || c == '-')) {
                if word.starts_with('-') || !command.has_subcommands() {
                    break;
                }
                command = command
                    .find_subcommand(word)
                    .unwrap_or_else(|| panic!("{}: `{quoted}`: there is no {word}", page.display()));
            }
        }
    }
}
