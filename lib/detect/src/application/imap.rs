//! IMAP (RFC 9051): results of logins. Messages are skipped line by line.

use super::{
    ApplicationProtocol, Text,
    command::{base64_user, sasl_plain_user, strip_command},
    dialog::{LineDialog, LineProtocol},
    lines::split_word,
    login::user_name,
    parser::ParserContext,
};

/// Maximum length of a command tag. Clients use a few letters and digits.
const MAX_TAG: usize = 32;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum ImapCommand {
    #[default]
    Nothing,
    Login,
    Tls,
}

/// The meaning of the client's next line.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum ImapLine {
    #[default]
    Command,
    Plain,
    Name,
    /// The announced literal, which contains the user of LOGIN.
    Literal,
}

#[derive(Debug, Default)]
pub(super) struct Imap {
    dialog: LineDialog,
    pending: ImapCommand,
    /// Tag of the command without a response.
    tag: Text,
    user: Text,
    expect: ImapLine,
    is_switching: bool,
}

impl LineProtocol for Imap {
    fn dialog(&mut self) -> &mut LineDialog {
        &mut self.dialog
    }

    fn is_switching_to_tls(&self) -> bool {
        self.is_switching
    }

    fn on_client_line(&mut self, line: &[u8]) {
        match std::mem::take(&mut self.expect) {
            ImapLine::Plain => return self.user = sasl_plain_user(line).unwrap_or_default(),
            ImapLine::Name => return self.user = base64_user(line).unwrap_or_default(),
            ImapLine::Literal => return self.user = user_name(split_word(line).0),
            ImapLine::Command => {}
        }
        let (tag, rest) = split_word(line);
        let pending = if let Some(arguments) = strip_command(rest, "LOGIN") {
            self.user = user_name(astring(arguments));
            if arguments.starts_with(b"{") {
                self.expect = ImapLine::Literal;
            }
            ImapCommand::Login
        } else if let Some(arguments) = strip_command(rest, "AUTHENTICATE") {
            let (mechanism, initial) = split_word(arguments);
            let plain = mechanism.eq_ignore_ascii_case(b"PLAIN");
            self.user = if plain { sasl_plain_user(initial).unwrap_or_default() } else { Text::default() };
            self.expect = match (plain && initial.is_empty(), mechanism.eq_ignore_ascii_case(b"LOGIN")) {
                (true, _) => ImapLine::Plain,
                (_, true) => ImapLine::Name,
                _ => ImapLine::Command,
            };
            ImapCommand::Login
        } else if strip_command(rest, "STARTTLS").is_some() {
            ImapCommand::Tls
        } else {
            return;
        };
        (self.pending, self.tag) = (pending, Text::new(tag, MAX_TAG));
    }

    fn on_server_line(&mut self, line: &[u8], out: &mut ParserContext<'_>) {
        let (tag, rest) = split_word(line);
        if self.pending == ImapCommand::Nothing || tag != self.tag.bytes() || tag.is_empty() {
            return;
        }
        let success = strip_command(rest, "OK").is_some();
        if !success && strip_command(rest, "NO").is_none() && strip_command(rest, "BAD").is_none() {
            return;
        }
        self.expect = ImapLine::Command;
        match std::mem::take(&mut self.pending) {
            ImapCommand::Tls => self.is_switching = success,
            // BAD means a syntax error and not a failed login.
            _ if strip_command(rest, "BAD").is_none() => {
                out.emit_login(ApplicationProtocol::Imap, &self.user, success)
            }
            _ => {}
        }
    }
}

/// Returns the first argument: an atom or a quoted string. Escapes are not decoded, since user names have
/// none.
fn astring(arguments: &[u8]) -> &[u8] {
    match arguments.strip_prefix(b"\"") {
        Some(quoted) => quoted.split(|byte| *byte == b'"').next().unwrap_or_default(),
        None => split_word(arguments).0,
    }
}
