//! The programs of a channel: a shell, one command, SFTP, or the receiving end of `scp`.

use super::sftp::Sftp;
use crate::{
    dialogue::{Dialogue, MAX_LINE, Step},
    handles::Handles,
    terminal::{Editor, Terminal, with_returns},
    wire::{take_line, text},
};
use netguard_persona::{Observation, Output, Shell, Visit};
use std::ops::Range;
use time::OffsetDateTime;

/// The largest input of a command, which is all the space that a source has.
pub(super) const MAX_UPLOAD: usize = 1 << 20;
pub(super) const SFTP_SERVER: &str = "/usr/lib/openssh/sftp-server";

/// Returns the program for a command, or the shell if there is none.
pub(super) fn select(visit: &Visit, user: &str, command: &[u8], has_terminal: bool) -> Box<dyn Dialogue> {
    let input = text(command);
    let shell = || visit.shell(user, has_terminal);
    let program: Box<dyn Dialogue> = match input.split_whitespace().collect::<Vec<_>>()[..] {
        [] | ["sh" | "/bin/sh"] if has_terminal => Box::new(Terminal::new(visit, user, Editor::default())),
        [] | ["sh" | "/bin/sh"] => Box::new(Script { shell: shell(), status: 0 }),
        [SFTP_SERVER] => Box::new(Sftp::new(Handles::new(shell()))),
        ["scp" | "/usr/bin/scp", ref options @ .., target]
            if options.iter().all(|it| it.starts_with('-')) && options.iter().any(|it| it.contains('t')) =>
        {
            Box::new(Upload {
                files: Handles::new(shell()),
                target: target.trim_matches(['"', '\'']).to_owned(),
                file: None,
            })
        }
        _ => return Box::new(Command { shell: shell(), line: command.to_vec(), has_terminal }),
    };
    if !input.is_empty() {
        visit.report(Observation::Command { input });
    }
    program
}

fn to_step(output: Output, is_last: bool) -> Step {
    let exit = (is_last || output.exits).then_some(output.status);
    Step { output: output.stdout, errors: output.stderr, delayed: None, exit }
}

/// A shell without a terminal.
struct Script {
    shell: Shell,
    status: u8,
}

impl Dialogue for Script {
    fn step(&mut self, input: &mut &[u8], _: OffsetDateTime) -> Option<Step> {
        let Ok(line) = take_line(input, MAX_LINE)? else { return Some(Step::last([])) };
        let output = self.shell.run(line, &[]);
        self.status = output.status;
        Some(to_step(output, false))
    }

    fn finish(&mut self, rest: &[u8]) -> Step {
        match rest {
            [] => Step { exit: Some(self.status), ..Step::default() },
            line => to_step(self.shell.run(line, &[]), true),
        }
    }
}

/// One command. If it reads its input, it runs when that is complete.
struct Command {
    shell: Shell,
    line: Vec<u8>,
    has_terminal: bool,
}

impl Dialogue for Command {
    fn start(&mut self) -> Step {
        if Shell::reads_stdin(&self.line) { Step::default() } else { self.finish(&[]) }
    }

    fn step(&mut self, input: &mut &[u8], _: OffsetDateTime) -> Option<Step> {
        input.split_off(..=MAX_UPLOAD).map(|input| self.finish(input))
    }

    fn finish(&mut self, input: &[u8]) -> Step {
        let step = to_step(self.shell.run(&self.line, input), true);
        if self.has_terminal { Step { output: with_returns(&step.output), ..step } } else { step }
    }
}

/// `scp -t`. The files of subdirectories also go into the target.
struct Upload {
    files: Handles,
    target: String,
    /// The handle of the file whose content follows, and the offsets that are missing.
    file: Option<(u32, Range<u64>)>,
}

impl Upload {
    fn fail(&self, reason: &str) -> Step {
        Step { exit: Some(1), ..Step::send(format!("\x01scp: {}: {reason}\n", self.target)) }
    }
}

impl Dialogue for Upload {
    fn held_bytes(&self) -> usize {
        self.files.held_bytes()
    }

    fn start(&mut self) -> Step {
        Step::send([0])
    }

    fn step(&mut self, input: &mut &[u8], _: OffsetDateTime) -> Option<Step> {
        if let Some((id, missing)) = &mut self.file {
            if missing.is_empty() {
                input.split_off_first()?;
                self.files.close(*id);
                self.file = None;
                return Some(Step::send([0]));
            }
            let data = input.split_off(..input.len().min((missing.end - missing.start).try_into().ok()?))?;
            self.files.write(*id, missing.start, data);
            missing.start += data.len() as u64;
            return Some(Step::default());
        }
        let line = text(take_line(input, MAX_LINE)?.unwrap_or_default());
        match line.splitn(3, ' ').collect::<Vec<_>>()[..] {
            [mode, size, name] if mode.starts_with('C') => {
                let target = &self.target;
                let path = if self.files.shell.is_directory(target) {
                    format!("{target}/{name}")
                } else {
                    target.clone()
                };
                // An upload is evidence also where it has no directory.
                let id = self.files.open(&path, true).or_else(|| self.files.open(name, true));
                self.file = id.zip(size.parse().ok().map(|size| 0..size));
                if self.file.is_none() {
                    return Some(self.fail("No such file or directory"));
                }
            }
            _ if line.starts_with(['D', 'E', 'T']) => {}
            _ => return Some(self.fail("protocol error: expected control record")),
        }
        Some(Step::send([0]))
    }
}
