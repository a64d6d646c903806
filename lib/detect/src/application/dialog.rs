//! What FTP, SMTP and other protocols of commands and replies have in common.

use super::{
    ApplicationProtocol,
    command::strip_command,
    lines::{Line, LineReader, split_word},
    parser::{NextStep, ParseResult, ParserContext},
};
use crate::logins::Credential;
use std::hash::BuildHasher;

/// The two directions of a line-based protocol.
#[derive(Debug, Default)]
pub(super) struct LineDialog {
    client: LineReader,
    server: LineReader,
    /// A digest of the password in the last line of the client.
    password: Option<u64>,
}

impl LineDialog {
    /// Passes each complete line to `handle` until that returns false. Returns the number of consumed bytes.
    fn for_each_line<'a>(
        &mut self,
        from_initiator: bool,
        data: &'a [u8],
        mut handle: impl FnMut(Line<'a>) -> bool,
    ) -> usize {
        let lines = if from_initiator { &mut self.client } else { &mut self.server };
        let mut at = 0;
        loop {
            match lines.next(data.get(at..).unwrap_or_default()) {
                Err(skipped) => return at + skipped,
                Ok(line) => {
                    at += line.consumed;
                    if !handle(line) {
                        return at;
                    }
                }
            }
        }
    }

    fn gap(&mut self, from_initiator: bool) {
        if from_initiator { self.client.skip_rest_of_line() } else { self.server.skip_rest_of_line() }
    }
}

/// A line-based protocol that may switch to TLS at the client's request.
pub(super) trait LineProtocol {
    fn dialog(&mut self) -> &mut LineDialog;

    fn on_client_line(&mut self, line: &[u8]);

    fn on_server_line(&mut self, line: &[u8], out: &mut ParserContext<'_>);

    /// Returns whether the data after the last line is TLS.
    fn is_switching_to_tls(&self) -> bool;

    fn read(&mut self, from_initiator: bool, data: &[u8], out: &mut ParserContext<'_>) -> ParseResult {
        let mut dialog = std::mem::take(self.dialog());
        let mut password = dialog.password;
        let consumed = dialog.for_each_line(from_initiator, data, |line| {
            if from_initiator {
                password = password_in(line.text).map(|password| out.digests.hash_one(password));
                self.on_client_line(line.text);
            } else {
                out.password = password.map_or(Credential::Hidden, Credential::Plain);
                self.on_server_line(line.text, out);
            }
            !self.is_switching_to_tls()
        });
        *self.dialog() = LineDialog { password, ..dialog };
        match self.is_switching_to_tls() {
            true => ParseResult::switch_to(consumed, ApplicationProtocol::Tls),
            false => ParseResult::need_more(consumed),
        }
    }

    /// Skips the rest of the line that contains the gap.
    fn gap(&mut self, from_initiator: bool, _: &[u8], _: &mut ParserContext<'_>) -> NextStep {
        self.dialog().gap(from_initiator);
        NextStep::NeedMore(0)
    }

    /// Does nothing: a request without a response by then is not reported.
    fn end(&mut self, _: &mut ParserContext<'_>) {}
}

/// Returns the arguments of `PASS`, IMAP's `LOGIN` and `AUTH PLAIN`, which change only with the password.
fn password_in(line: &[u8]) -> Option<&[u8]> {
    let (_, rest) = split_word(line);
    strip_command(line, "PASS")
        .or_else(|| strip_command(rest, "LOGIN"))
        .or_else(|| strip_command(rest, "PLAIN"))
}
