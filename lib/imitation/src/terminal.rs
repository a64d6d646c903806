//! Line editing, and the shell on a terminal, for Telnet and SSH.

use crate::dialogue::{Dialogue, MAX_LINE, Step};
use netguard_persona::{Shell, Visit};
use std::mem;
use time::OffsetDateTime;

const CONTROL_C: u8 = 0x03;
const CONTROL_D: u8 = 0x04;
const BACKSPACE: u8 = 0x08;
const CONTROL_U: u8 = 0x15;
const CONTROL_W: u8 = 0x17;
const ESCAPE: u8 = 0x1b;
const DELETE: u8 = 0x7f;

/// The result of a key that ends a line.
pub(crate) enum Entered {
    Line(Vec<u8>),
    Interrupt,
    End,
    TooLong,
}

/// A line that is being typed, as the kernel's terminal edits it.
#[derive(Default)]
pub(crate) struct Editor {
    line: Vec<u8>,
    previous_key: u8,
}

impl Editor {
    /// Applies a key, and appends its echo, except for the end of a line.
    pub(crate) fn press(&mut self, key: u8, echo: &mut Vec<u8>) -> Option<Entered> {
        let follows_return = mem::replace(&mut self.previous_key, key) == b'\r';
        match key {
            0 | b'\n' if follows_return => {}
            b'\r' | b'\n' => return Some(Entered::Line(mem::take(&mut self.line))),
            CONTROL_C => {
                self.line.clear();
                echo.extend(b"^C");
                return Some(Entered::Interrupt);
            }
            CONTROL_D => return self.line.is_empty().then_some(Entered::End),
            DELETE => self.erase(self.line.iter().rposition(starts_character).unwrap_or(0), echo),
            CONTROL_U => self.erase(0, echo),
            CONTROL_W => {
                let space = self.line.trim_ascii_end().iter().rposition(u8::is_ascii_whitespace);
                self.erase(space.map_or(0, |space| space + 1), echo);
            }
            _ if self.line.len() >= MAX_LINE => return Some(Entered::TooLong),
            _ => {
                self.line.push(key);
                if key < b' ' && key != b'\t' { echo.extend([b'^', key + b'@']) } else { echo.push(key) }
            }
        }
        None
    }

    fn erase(&mut self, from: usize, echo: &mut Vec<u8>) {
        echo.extend(self.line.drain(from..).filter(starts_character).flat_map(|_| b"\x08 \x08"));
    }
}

fn starts_character(byte: &u8) -> bool {
    byte & 0xc0 != 0x80
}

/// Ends lines with CRLF, as a terminal does.
pub(crate) fn with_returns(output: &[u8]) -> Vec<u8> {
    output.split(|byte| *byte == b'\n').collect::<Vec<_>>().join(&b"\r\n"[..])
}

/// An interactive shell.
pub(crate) struct Terminal {
    shell: Shell,
    editor: Editor,
    message_of_the_day: String,
    /// Whether the keys belong to the escape sequence of a cursor or function key, which is ignored.
    is_escaped: bool,
}

impl Terminal {
    pub(crate) fn new(visit: &Visit, user: &str, editor: Editor) -> Self {
        let message_of_the_day = visit.message_of_the_day();
        Self { shell: visit.shell(user, true), editor, message_of_the_day, is_escaped: false }
    }

    /// Applies a key, and returns whether it completes the step.
    pub(crate) fn press(&mut self, key: u8, step: &mut Step) -> bool {
        // Bots end their commands with NUL.
        if key == 0 {
            return false;
        }
        let was_escaped = mem::take(&mut self.is_escaped);
        if key == ESCAPE || was_escaped && key >= b' ' {
            self.is_escaped = matches!(key, ..b'@' | b'[' | b'O');
            return false;
        }
        let key = if key == BACKSPACE { DELETE } else { key };
        let Some(entered) = self.editor.press(key, &mut step.output) else { return false };
        step.output.extend(b"\r\n");
        match entered {
            Entered::Line(line) => {
                let output = self.shell.run(&line, &[]);
                step.output.extend(with_returns(&output.stdout));
                step.exit = output.exits.then_some(output.status);
            }
            Entered::Interrupt => {}
            Entered::End | Entered::TooLong => step.exit = Some(0),
        }
        if step.exit.is_none() {
            step.output.extend(self.shell.prompt().bytes());
        }
        true
    }
}

impl Dialogue for Terminal {
    fn start(&mut self) -> Step {
        Step::send(with_returns((mem::take(&mut self.message_of_the_day) + &self.shell.prompt()).as_bytes()))
    }

    fn step(&mut self, input: &mut &[u8], _: OffsetDateTime) -> Option<Step> {
        let mut step = Step::default();
        while input.split_off_first().is_some_and(|key| !self.press(*key, &mut step)) {}
        Some(step)
    }
}
