//! The programs of a channel: a shell, one command, or the receiving end of `scp`.

use crate::{
    dialogue::{Dialogue, MAX_LINE, Step},
    terminal::{Editor, Terminal, with_returns},
    wire::{take_line, text},
};
use netguard_persona::{Observation, Output, Shell, Visit};
use time::OffsetDateTime;

/// The largest upload, which is all the space that a source has.
pub(super) const MAX_UPLOAD: usize = 1 << 20;

/// Returns the program for a command, or the shell if there is none.
pub(super) fn select(visit: &Visit, user: &str, command: &[u8], has_terminal: bool) -> Box<dyn Dialogue> {
    let input = text(command);
    let shell = || visit.shell(user, has_terminal);
    let program: Box<dyn Dialogue> = match input.split_whitespace().collect::<Vec<_>>()[..] {
        [] | ["sh" | "/bin/sh"] if has_terminal => Box::new(Terminal::new(visit, user, Editor::default())),
        [] | ["sh" | "/bin/sh"] => Box::new(Script { shell: shell(), status: 0 }),
        ["scp" | "/usr/bin/scp", ref options @ .., target]
            if options.iter().all(|it| it.starts_with('-')) && options.iter().any(|it| it.contains('t')) =>
        {
            Box::new(Upload {
                shell: shell(),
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
    shell: Shell,
    target: String,
    /// The name and size of the file whose content follows.
    file: Option<(String, usize)>,
}

impl Upload {
    fn fail(&self, reason: &str) -> Step {
        Step { exit: Some(1), ..Step::send(format!("\x01scp: {}: {reason}\n", self.target)) }
    }
}

impl Dialogue for Upload {
    fn start(&mut self) -> Step {
        Step::send([0])
    }

    fn step(&mut self, input: &mut &[u8], _: OffsetDateTime) -> Option<Step> {
        if let Some((name, size)) = &self.file {
            let content = input.split_off(..=*size)?.get(..*size)?;
            let target = &self.target;
            let path =
                if self.shell.is_directory(target) { format!("{target}/{name}") } else { target.clone() };
            self.file = None;
            let is_stored = self.shell.store(&path, content.to_vec());
            return Some(if is_stored { Step::send([0]) } else { self.fail("No such file or directory") });
        }
        let line = text(take_line(input, MAX_LINE)?.unwrap_or_default());
        match line.splitn(3, ' ').collect::<Vec<_>>()[..] {
            [mode, size, name] if mode.starts_with('C') => match size.parse() {
                Ok(size @ ..=MAX_UPLOAD) => self.file = Some((name.to_owned(), size)),
                _ => return Some(self.fail("No space left on device")),
            },
            _ if line.starts_with(['D', 'E', 'T']) => {}
            _ => return Some(self.fail("protocol error: expected control record")),
        }
        Some(Step::send([0]))
    }
}
