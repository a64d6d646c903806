//! Finds the imitation of a command. An applet without one prints its fixed answer, or nothing.

mod builtins;
mod call;
mod editors;
mod filters;
mod listing;
mod managing;
mod network;
mod printing;
mod system;

use super::run::{ITEM, Run};
use crate::{
    files::{APPLETS, BUSYBOX, Content},
    template::sections,
    view::ANSWERS,
};
use call::{Call, Outcome};
use std::{collections::BTreeMap, sync::LazyLock};

type Applet = fn(&mut Run<'_, '_>, &Call<'_>) -> Outcome;

/// Usage messages, by the command line that prints them.
static USAGE: LazyLock<BTreeMap<&str, &str>> =
    LazyLock::new(|| sections(include_str!("../../data/usage.txt")).collect());

/// Returns the imitation of a command, and its options that take a value.
fn applet(name: &str) -> (Applet, &'static str) {
    match name {
        "busybox" => (busybox, ""),
        "sh" | "ash" => (builtins::shell, ""),
        "cd" | "chdir" => (builtins::change_directory, ""),
        "exit" | "return" | "break" | "continue" => (builtins::jump, ""),
        "export" | "local" | "unset" | "set" | "shift" | "read" | "env" => (builtins::variables, "pt"),
        "eval" | "." | "source" | "exec" | "setsid" | "timeout" | "xargs" => (builtins::indirect, "nI"),
        "which" | "type" | "command" => (builtins::locate, ""),
        "test" | "[" | "[[" => (builtins::test, ""),
        "false" => (|_, _| Ok(1), ""),
        "echo" => (printing::echo, ""),
        "printf" => (printing::printf, ""),
        "yes" | "seq" | "expr" | "basename" | "dirname" | "pwd" | "date" => (printing::compute, "d"),
        "cat" | "more" | "less" | "tac" | "rev" | "base64" | "md5sum" | "sha256sum" | "sha512sum" => {
            (filters::convert, "w")
        }
        "hexdump" | "od" | "xxd" => (filters::dump, "AtnNl"),
        "head" | "tail" => (filters::ends, "nc"),
        "wc" => (filters::count, ""),
        "sort" | "uniq" => (filters::order, "kt"),
        "cut" => (filters::cut, "dfcb"),
        "tr" => (filters::translate, ""),
        "grep" | "egrep" | "fgrep" => (editors::grep, "emABC"),
        "sed" => (editors::sed, "e"),
        "awk" => (editors::awk, "Fv"),
        "ls" => (listing::list, ""),
        "find" => (listing::find, ""),
        "stat" | "du" | "readlink" | "realpath" => (listing::describe, "cd"),
        "mkdir" | "touch" | "rm" | "unlink" | "rmdir" | "tee" | "chown" | "chgrp" => (managing::each, "mt"),
        "cp" | "mv" | "ln" => (managing::transfer, ""),
        "chmod" => (managing::change_mode, ""),
        "dd" => (managing::copy_blocks, ""),
        "mktemp" => (managing::temporary, "p"),
        "tar" | "unzip" | "gunzip" => (managing::unpack, "Cd"),
        "wget" => (network::fetch, "OoPUTYt"),
        "tftp" | "ftpget" => (network::transfer, "lrupPb"),
        "nc" | "telnet" | "ping" => (network::connect, "cwWeips"),
        "uname" => (system::uname, ""),
        "id" => (system::identity, ""),
        "free" => (system::free, ""),
        "kill" | "killall" | "pidof" => (system::signal, "s"),
        "crontab" => (system::crontab, "u"),
        "ulimit" | "umask" => (system::limit, ""),
        _ => (fixed, ""),
    }
}

impl Run<'_, '_> {
    /// Answers a command with its arguments.
    pub(super) fn call(&mut self, words: &[&str]) -> u8 {
        let [name, arguments @ ..] = words else { return 0 };
        self.nested(words.iter().map(|word| ITEM + word.len()).sum(), |run| {
            let is_builtin = builtins::is_builtin(name);
            if !is_builtin && !APPLETS.contains(name) {
                return run.start(name, arguments);
            }
            let (applet, valued) = applet(name);
            (run.failed, run.write_error) = (false, None);
            let wants_help = arguments == ["--help"];
            if let Some(usage) = USAGE.get(name).filter(|_| arguments.is_empty() || wants_help) {
                run.note(&format!("{}\n\n{}", BUSYBOX.lines().next().unwrap_or_default(), usage.trim_end()));
                return u8::from(!wants_help);
            }
            match (applet(run, &Call::new(name, arguments, valued)), run.write_error.take()) {
                (Ok(status), None) => return status.max(std::mem::take(&mut run.failed).into()),
                (Ok(_), Some(error)) => {
                    run.note(&format!("{}: write error: {error}", if is_builtin { "sh" } else { name }))
                }
                (Err(message), _) if is_builtin => {
                    let line = if run.interactive { "" } else { "line 0: " };
                    return run.error(2, format!("{name}: {line}{message}"));
                }
                (Err(message), _) => run.note(&format!("{name}: {message}")),
            }
            1
        })
    }

    /// Answers the start of a file. Scripts are imitated, and programs seem to crash.
    fn start(&mut self, name: &str, arguments: &[&str]) -> u8 {
        let found = self.search(name).and_then(|name| self.find(&name, true).ok());
        let Some((path, node)) = found else {
            // The appliance has no curl, so that clients try their other ways too.
            network::report_urls(self, name, arguments);
            return self.error(127, format!("{name}: not found"));
        };
        let (denied, is_busybox) =
            (node.is_directory() || node.mode & 0o111 == 0, node.content == Content::Program);
        self.view.complete(&path);
        match self.read(if denied || is_busybox { "" } else { &path }).unwrap_or_default() {
            _ if denied => self.error(126, format!("{name}: Permission denied")),
            _ if is_busybox => self.call(&[&["busybox", name], arguments].concat()),
            content if content.starts_with("\x7fELF") => {
                self.note("Segmentation fault");
                139
            }
            script => self.child(&script, &[&[name], arguments].concat(), Some(0)),
        }
    }
}

fn busybox(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    match call.words.first().map(|path| call::base_name(path)) {
        None | Some("--help") => run.print(BUSYBOX),
        Some("--list") => run.line(APPLETS.join("\n")),
        Some(name) if APPLETS.contains(&name) => return Ok(run.call(&[&[name], &call.words[1..]].concat())),
        Some(name) => {
            network::report_urls(run, name, &call.words[1..]);
            run.note(&format!("{name}: applet not found"));
            return Ok(127);
        }
    }
    Ok(0)
}

/// Prints the answer to the command with its first operand, with any operand, with one of its options, or alone.
fn fixed(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    let (name, operand) = (call.name, call.operand(0));
    let operands =
        call.operands.iter().take(1).flat_map(|_| [format!("{name} {operand}"), format!("{name} *")]);
    let mut titles = operands.chain(call.options.keys().map(|option| format!("{name} -{option}")));
    let answer = run
        .view
        .answer(&titles.find(|title| ANSWERS.contains_key(title.as_str())).unwrap_or(name.to_owned()));
    if let Some(error) = answer.strip_prefix("! ") {
        return Err(error.trim_end().replace('*', operand));
    }
    run.print(answer);
    Ok(0)
}
