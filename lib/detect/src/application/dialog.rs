//! What FTP, SMTP and other protocols of commands and replies have in common.

use super::{
    Text,
    lines::{Line, LineReader, split_word},
    login::MAX_USER,
    parser::{NextStep, ParseResult, Parser, ParserContext},
    tls::TlsParser,
};
use crate::logins::Credential;
use base64::{
    Engine,
    alphabet::STANDARD,
    engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig},
};
use std::hash::BuildHasher;

/// Maximum length of an encoded response. Longer ones, such as Kerberos tickets, contain no plain user name.
const MAX_ENCODED: usize = 1_024;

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
            true => ParseResult::switch_to(consumed, Parser::Tls(TlsParser::new())),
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

/// Returns the arguments if the line begins with this command, ignoring case.
pub(super) fn strip_command<'a>(line: &'a [u8], word: &str) -> Option<&'a [u8]> {
    let (start, rest) = line.split_at_checked(word.len())?;
    let is_complete_word = rest.first().is_none_or(|byte| matches!(byte, b' ' | b'\t'));
    (start.eq_ignore_ascii_case(word.as_bytes()) && is_complete_word).then(|| rest.trim_ascii())
}

/// Returns the code of a reply, from its last line only; earlier lines have a dash after the code (RFC 5321
/// section 4.2, RFC 959 section 4.2).
pub(super) fn reply_code(line: &[u8]) -> Option<u16> {
    let (digits, rest) = line.split_at_checked(3)?;
    let is_last = rest.first().is_none_or(|byte| *byte == b' ');
    (is_last && digits.iter().all(u8::is_ascii_digit))
        .then(|| digits.iter().fold(0, |number, digit| number * 10 + u16::from(digit - b'0')))
}

pub(super) fn user_name(name: &[u8]) -> Text {
    Text::new(name.trim_ascii(), MAX_USER)
}

/// Returns the user in a response of SASL PLAIN (RFC 4616), which contains authorisation identity, user and
/// password, separated by NUL. The password is only decoded into a local buffer, which is wiped.
pub(super) fn sasl_plain_user(encoded: &[u8]) -> Option<Text> {
    with_decoded(encoded, |plain| plain.split(|byte| *byte == 0).nth(1).map(user_name))?
}

/// Returns the user in a response of SASL LOGIN.
pub(super) fn base64_user(encoded: &[u8]) -> Option<Text> {
    with_decoded(encoded, user_name)
}

const BASE64: GeneralPurpose = GeneralPurpose::new(
    &STANDARD,
    GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent),
);

pub(super) fn with_decoded<T>(encoded: &[u8], read: impl FnOnce(&[u8]) -> T) -> Option<T> {
    let mut plain = [0; MAX_ENCODED];
    let encoded = encoded.trim_ascii();
    if encoded.len() > MAX_ENCODED {
        return None;
    }
    let length = BASE64.decode_slice(encoded, &mut plain).ok()?;
    let result = plain.get(..length).map(read);
    plain.fill(0);
    result
}
