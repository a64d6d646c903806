//! Telnet (RFC 854): follows the prompts and input of a login, with the options removed.
//!
//! The server's response to a password is free text. A failure is recognised by the messages of common login
//! programs or by a new prompt, a success by any other output.

use super::{
    ApplicationProtocol, Text,
    login::{MAX_USER, user_name},
    parser::{NextStep, ParseResult, ParserContext},
};

const IAC: u8 = 255;
const SUBNEGOTIATION: u8 = 250;
const SUBNEGOTIATION_END: u8 = 240;
/// Number of bytes of the server's latest output that are kept. They contain the prompt, or the error message
/// before it.
const MAX_TAIL: usize = 256;
/// Number of bytes without a prompt for a name or password after which the flow is no longer followed.
const MAX_BYTES: u32 = 16_384;

const FAILURE_MESSAGES: &[&[u8]] = &[
    b"login incorrect",
    b"login failed",
    b"authentication failed",
    b"access denied",
    b"invalid password",
    b"invalid username",
    b"invalid login",
    b"bad password",
    b"bad username",
    b"incorrect password",
    b"incorrect login",
    b"wrong password",
    b"permission denied",
    b"logon failure",
    b"login invalid",
];

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Phase {
    #[default]
    Idle,
    /// The server prompted for a name, which the client types.
    Name,
    /// The server prompted for a password.
    Password,
    /// A password was sent. The next output shows the result.
    AwaitingResult,
}

/// The position within a Telnet option.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum OptionState {
    #[default]
    None,
    Command,
    Argument,
    Inside,
    InsideCommand,
}

#[derive(Debug, Default)]
pub(super) struct Telnet {
    options: [OptionState; 2],
    phase: Phase,
    /// The latest output of the server, in lower case.
    latest_output: Vec<u8>,
    typed_name: Vec<u8>,
    user: Text,
    bytes: u32,
}

impl Telnet {
    pub(super) fn read(
        &mut self,
        from_initiator: bool,
        data: &[u8],
        out: &mut ParserContext<'_>,
    ) -> ParseResult {
        for byte in data {
            if let Some(byte) = self.text_byte(from_initiator, *byte) {
                if from_initiator { self.on_client_byte(byte) } else { self.on_server_byte(byte, out) }
            }
        }
        if !from_initiator {
            self.check_prompt(out);
        }
        self.bytes = self.bytes.saturating_add(u32::try_from(data.len()).unwrap_or(u32::MAX));
        if self.bytes > MAX_BYTES && self.phase == Phase::Idle {
            return ParseResult::flow_done();
        }
        ParseResult::need_more(data.len())
    }

    /// Returns the next byte of text, or `None` for a byte that belongs to an option.
    fn text_byte(&mut self, from_initiator: bool, byte: u8) -> Option<u8> {
        let [client, server] = &mut self.options;
        let option = if from_initiator { client } else { server };
        let (next, text) = match (*option, byte) {
            (OptionState::None, IAC) => (OptionState::Command, None),
            (OptionState::None, byte) => (OptionState::None, Some(byte)),
            (OptionState::Command, SUBNEGOTIATION) => (OptionState::Inside, None),
            // WILL, WON'T, DO and DON'T have an argument.
            (OptionState::Command, 251..=254) => (OptionState::Argument, None),
            (OptionState::Command, IAC) => (OptionState::None, Some(IAC)),
            (OptionState::Command | OptionState::Argument, _) => (OptionState::None, None),
            (OptionState::Inside, IAC) => (OptionState::InsideCommand, None),
            (OptionState::InsideCommand, SUBNEGOTIATION_END) => (OptionState::None, None),
            (OptionState::Inside | OptionState::InsideCommand, _) => (OptionState::Inside, None),
        };
        *option = next;
        text
    }

    fn on_client_byte(&mut self, byte: u8) {
        match (self.phase, byte) {
            (Phase::Name, b'\r' | b'\n') if !self.typed_name.is_empty() => {
                self.user = user_name(&self.typed_name);
                self.typed_name.clear();
                self.phase = Phase::Idle;
            }
            (Phase::Name, 8 | 127) => {
                self.typed_name.pop();
            }
            (Phase::Name, b' '..) if self.typed_name.len() < MAX_USER => self.typed_name.push(byte),
            (Phase::Password, b'\r' | b'\n') => {
                self.phase = Phase::AwaitingResult;
                self.latest_output.clear();
            }
            _ => {}
        }
    }

    fn on_server_byte(&mut self, byte: u8, out: &mut ParserContext<'_>) {
        if self.latest_output.len() >= MAX_TAIL {
            self.latest_output.drain(..MAX_TAIL / 2);
        }
        self.latest_output.push(byte.to_ascii_lowercase());
        if self.phase == Phase::AwaitingResult
            && FAILURE_MESSAGES.iter().any(|refusal| self.latest_output.ends_with(refusal))
        {
            self.finish_login(false, out);
        }
    }

    /// Evaluates the end of a segment from the server.
    fn check_prompt(&mut self, out: &mut ParserContext<'_>) {
        let tail = self.latest_output.trim_ascii_end();
        let prompts_for_name = [&b"login:"[..], b"username:", b"user name:", b"user:", b"account:"]
            .iter()
            .any(|prompt| tail.ends_with(prompt));
        let prompts_for_password =
            [&b"password:"[..], b"passwd:", b"passcode:"].iter().any(|prompt| tail.ends_with(prompt))
                || memchr::memmem::find(tail, b"password for ").is_some() && tail.ends_with(b":");
        match (self.phase, prompts_for_name, prompts_for_password) {
            // A new prompt without a message means failure.
            (Phase::AwaitingResult, true, _) | (Phase::AwaitingResult, _, true) => {
                self.finish_login(false, out)
            }
            (Phase::AwaitingResult, ..) if tail.len() >= 2 && !ends_with_partial_failure(tail) => {
                self.finish_login(true, out)
            }
            _ => {}
        }
        if prompts_for_name {
            (self.phase, self.user) = (Phase::Name, Text::default());
            self.typed_name.clear();
            self.latest_output.clear();
        } else if prompts_for_password {
            self.phase = Phase::Password;
            self.latest_output.clear();
        }
    }

    fn finish_login(&mut self, success: bool, out: &mut ParserContext<'_>) {
        self.phase = Phase::Idle;
        out.emit_login(ApplicationProtocol::Telnet, &self.user, success);
    }

    pub(super) fn gap(&mut self, _: bool, _: &[u8], out: &mut ParserContext<'_>) -> NextStep {
        out.abandon();
        NextStep::FlowDone
    }

    pub(super) fn end(&mut self, _: &mut ParserContext<'_>) {}
}

/// Returns whether the output may end with the beginning of an error message.
fn ends_with_partial_failure(tail: &[u8]) -> bool {
    FAILURE_MESSAGES.iter().any(|refusal| {
        (1..refusal.len()).any(|length| refusal.get(..length).is_some_and(|begin| tail.ends_with(begin)))
    }) || memchr::memchr(b'\n', tail).is_none() && tail.len() < 8
}
