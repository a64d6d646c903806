//! An imitation of BusyBox's ash. It works on files in memory, and runs, fetches and resolves nothing.
//!
//! Inside this module a text has one character for each byte, as in Latin-1, so that binary data passes unchanged.

mod applets;
mod arithmetic;
mod expand;
mod interpret;
mod pattern;
mod run;
mod syntax;
mod transfer;

pub use transfer::{FileStatus, Upload};

use crate::{
    Observation, Visit,
    classes::{MAX_COMMANDS, classify},
    files::{MAX_PATH, MAX_SOURCE_BYTES},
};
use run::{Jump, Run, Scope, bytes, text};

/// The size of an unfinished command of several lines.
const MAX_PENDING: usize = 32 << 10;

/// The answer to a line, with LF as line end.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Output {
    pub stdout: Vec<u8>,
    /// Empty for an interactive shell, whose errors are in `stdout`.
    pub stderr: Vec<u8>,
    pub status: u8,
    /// Whether the line ended the shell.
    pub exits: bool,
}

/// A shell of one connection.
#[derive(Debug)]
pub struct Shell {
    visit: Visit,
    user: String,
    interactive: bool,
    scope: Scope,
    pending: String,
}

impl Visit {
    /// Starts a shell, which is `interactive` if it has a terminal. Every user has the rights of root.
    pub fn shell(&self, user: &str, interactive: bool) -> Shell {
        let plain = (1..=32).contains(&user.len())
            && user.bytes().all(|byte| byte.is_ascii_graphic() && byte != b':');
        let user = if plain { user } else { "root" }.to_owned();
        let environment = self.view(&user, |view| view.answer("(environment)"));
        let scope = Scope::new(if interactive { "-sh" } else { "sh" }, &environment);
        Shell { visit: self.clone(), user, interactive, scope, pending: String::new() }
    }
}

impl Shell {
    pub fn prompt(&self) -> String {
        let directory = self.scope.variable("PWD").chars().take(MAX_PATH).collect::<String>();
        match directory.strip_prefix("/root") {
            _ if !self.pending.is_empty() => "> ".to_owned(),
            Some(below) if below.is_empty() || below.starts_with('/') => format!("~{below} # "),
            _ => format!("{directory} # "),
        }
    }

    /// Reports a line and answers it. An interactive shell keeps an unfinished command until further lines complete it.
    pub fn run(&mut self, line: &[u8], stdin: &[u8]) -> Output {
        let input = String::from_utf8_lossy(line);
        if !input.trim().is_empty() {
            self.visit.report(Observation::Command { input: input.to_string() });
        }
        let script = std::mem::take(&mut self.pending) + &text(line);
        let unfinished =
            || script.ends_with('\\') || syntax::parse(&script).is_err_and(|error| error.unfinished);
        if self.interactive && script.len() < MAX_PENDING && unfinished() {
            self.pending = script + "\n";
            return Output::default();
        }
        self.visit.view(&self.user, |view| {
            let history = &mut view.source.history;
            history.extend(classify(&input));
            history.drain(..history.len().saturating_sub(MAX_COMMANDS));
            let mut run = Run::new(view, &mut self.scope, self.interactive);
            run.stdin = text(&stdin[..stdin.len().min(MAX_SOURCE_BYTES)]);
            run.script(&script);
            let mut exits = run.jump == Some(Jump::Exit);
            if exits && run.scope.nested > 0 {
                (exits, run.scope.nested) = (false, run.scope.nested - 1);
            }
            let [stdout, stderr] = run.finish().map(|stream| bytes(&stream));
            if exits || !stdin.is_empty() {
                let files = view.source.changes.take_written_by(view.visit);
                view.observed
                    .extend(files.into_iter().map(|(path, content)| Observation::File { path, content }));
            }
            Output { stdout, stderr, status: self.scope.status, exits }
        })
    }

    /// Returns whether a line would wait for its standard input, as `cat > x` does.
    pub fn reads_stdin(line: &[u8]) -> bool {
        syntax::parse(&text(line)).is_ok_and(|list| reads_stdin(&list))
    }
}

fn reads_stdin(list: &syntax::List<'_>) -> bool {
    let first = list.iter().filter_map(|pipeline| pipeline.stages.first());
    first.filter(|stage| stage.redirections.iter().all(|redirection| redirection.0 != 0)).any(|stage| {
        match &stage.command {
            syntax::Command::Group(list) | syntax::Command::Subshell(list) => reads_stdin(list),
            syntax::Command::Simple(words, _) => {
                let mut words = words
                    .iter()
                    .map(|word| word.trim_start_matches("/bin/"))
                    .skip_while(|word| *word == "busybox");
                match words.next() {
                    Some("cat" | "sh" | "ash" | "base64") => {
                        words.all(|word| word.starts_with('-') && word != "--help")
                    }
                    Some("dd") => !words.any(|word| word.starts_with("if=")),
                    name => name == Some("tee"),
                }
            }
            _ => false,
        }
    })
}
