//! Telnet, as recorded from BusyBox 1.35.0 with Debian 12's `login`. It states its options once, and answers none.

use crate::{
    dialogue::{Dialogue, Step},
    intent::{is_other_protocol, log_in, report_harmless},
    terminal::{Editor, Entered, Terminal},
    wire::text,
};
use netguard_persona::Visit;
use std::{mem, time::Duration};
use time::OffsetDateTime;

const OPTIONS: &[u8] = b"\xff\xfd\x01\xff\xfd\x1f\xff\xfb\x01\xff\xfb\x03";
const MAX_ATTEMPTS: u8 = 5;
/// The byte that starts a command (RFC 854), and commands.
const IAC: u8 = 0xff;
const WILL: u8 = 0xfb;
const DONT: u8 = 0xfe;
const BEGIN_PARAMETERS: u8 = 0xfa;
const END_PARAMETERS: u8 = 0xf0;
const ARE_YOU_THERE: u8 = 0xf6;
const NO_OPERATION: u8 = 0xf1;

/// The meaning of the next byte.
#[derive(Clone, Copy)]
enum Expected {
    Key,
    Command,
    Option,
    Parameter,
    ParameterCommand,
}

enum Stage {
    User,
    Password { user: String },
    Shell(Box<Terminal>),
}

pub(crate) struct Telnet {
    visit: Visit,
    expected: Expected,
    editor: Editor,
    stage: Stage,
    attempts: u8,
    /// Whether the client speaks another protocol, so that its lines are no logins. `None` before the first key.
    is_misdirected: Option<bool>,
}

impl Telnet {
    pub(crate) fn new(visit: Visit) -> Self {
        let editor = Editor::default();
        Self { visit, expected: Expected::Key, editor, stage: Stage::User, attempts: 0, is_misdirected: None }
    }

    fn prompt(&self) -> String {
        format!("{} login: ", self.visit.persona().host_name())
    }

    /// Applies a byte, and returns whether it completes the step.
    fn receive(&mut self, byte: u8, step: &mut Step) -> bool {
        match (mem::replace(&mut self.expected, Expected::Key), byte) {
            (Expected::Key, IAC) => self.expected = Expected::Command,
            (Expected::Key, _) | (Expected::Command, IAC) => return self.press(byte, step),
            (Expected::Command, WILL..=DONT) => self.expected = Expected::Option,
            (Expected::Command, BEGIN_PARAMETERS) => self.expected = Expected::Parameter,
            (Expected::Command, ARE_YOU_THERE) => step.output.extend([IAC, NO_OPERATION]),
            (Expected::Command | Expected::Option, _) | (Expected::ParameterCommand, END_PARAMETERS) => {}
            (Expected::Parameter, IAC) => self.expected = Expected::ParameterCommand,
            (Expected::Parameter | Expected::ParameterCommand, _) => self.expected = Expected::Parameter,
        }
        false
    }

    fn press(&mut self, key: u8, step: &mut Step) -> bool {
        // The first byte is judged at once, since later bytes of a binary message may erase it.
        self.is_misdirected.get_or_insert_with(|| is_other_protocol(&text(&[key])));
        let entered = match &mut self.stage {
            Stage::User => self.editor.press(key, &mut step.output),
            Stage::Password { .. } => self.editor.press(key, &mut Vec::new()),
            Stage::Shell(terminal) => return terminal.press(key, step),
        };
        match entered {
            Some(Entered::Line(line)) => self.enter(text(&line).replace('\0', ""), step),
            Some(Entered::End) => {
                step.output.extend(b"\r\n");
                self.refuse(step);
            }
            Some(Entered::TooLong) => step.exit = Some(0),
            Some(Entered::Interrupt) | None => return false,
        }
        true
    }

    fn enter(&mut self, line: String, step: &mut Step) {
        step.output.extend(b"\r\n");
        let Stage::Password { user } = mem::replace(&mut self.stage, Stage::User) else {
            if self.attempts == 0 && is_other_protocol(&line) {
                self.is_misdirected = Some(true);
            }
            // People also type their password at this prompt, so the name is not recorded here.
            report_harmless(&self.visit, "", &line);
            step.output.extend(b"Password: ");
            self.stage = Stage::Password { user: line };
            return;
        };
        if self.is_misdirected == Some(false) && log_in(&self.visit, user.trim(), &line) {
            let mut terminal = Terminal::new(&self.visit, user.trim(), mem::take(&mut self.editor));
            step.output.extend(terminal.start().output);
            self.stage = Stage::Shell(Box::new(terminal));
            return;
        }
        self.refuse(step);
    }

    fn refuse(&mut self, step: &mut Step) {
        self.stage = Stage::User;
        self.attempts += 1;
        step.exit = (self.attempts == MAX_ATTEMPTS).then_some(0);
        let refusal = match step.exit {
            Some(_) => format!("\r\nMaximum number of tries exceeded ({MAX_ATTEMPTS})\r\n"),
            None => format!("\r\nLogin incorrect\r\n{}", self.prompt()),
        };
        step.delayed = Some((Duration::from_millis(rand::random_range(2_500..4_200)), refusal));
    }
}

impl Dialogue for Telnet {
    fn start(&mut self) -> Step {
        // The real server starts `login` in between, and nmap's result shows whether there was a pause.
        let greeting = format!("\r\r\nDebian GNU/Linux 12\r\n\r{}", self.prompt());
        Step { delayed: Some((Duration::from_millis(3), greeting)), ..Step::send(OPTIONS) }
    }

    fn step(&mut self, input: &mut &[u8], _: OffsetDateTime) -> Option<Step> {
        let mut step = Step::default();
        while input.split_off_first().is_some_and(|byte| !self.receive(*byte, &mut step)) {}
        step.output = step.output.split(|byte| *byte == IAC).collect::<Vec<_>>().join(&[IAC, IAC][..]);
        Some(step)
    }
}
