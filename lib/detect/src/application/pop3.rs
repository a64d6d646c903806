//! POP3 (RFC 1939, RFC 5034): results of logins.

use super::{
    ApplicationProtocol, Text,
    command::{base64_user, sasl_plain_user, strip_command},
    dialog::{LineDialog, LineProtocol},
    lines::split_word,
    login::user_name,
    parser::ParserContext,
};

/// The command that the next response of the server refers to.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Pop3Command {
    #[default]
    Other,
    Login,
    Tls,
}

#[derive(Debug, Default)]
pub(super) struct Pop3 {
    dialog: LineDialog,
    pending: Pop3Command,
    user: Text,
    /// AUTH PLAIN or LOGIN was sent without an initial response, so the next line contains the user.
    expects_plain: bool,
    expects_name: bool,
    is_switching: bool,
}

impl LineProtocol for Pop3 {
    fn dialog(&mut self) -> &mut LineDialog {
        &mut self.dialog
    }

    fn is_switching_to_tls(&self) -> bool {
        self.is_switching
    }

    fn on_client_line(&mut self, line: &[u8]) {
        if std::mem::take(&mut self.expects_plain) {
            self.user = sasl_plain_user(line).unwrap_or_default();
        } else if std::mem::take(&mut self.expects_name) {
            self.user = base64_user(line).unwrap_or_default();
        } else if let Some(name) = strip_command(line, "USER") {
            (self.user, self.pending) = (user_name(name), Pop3Command::Other);
        } else if strip_command(line, "PASS").is_some() {
            self.pending = Pop3Command::Login;
        } else if let Some(rest) = strip_command(line, "APOP") {
            (self.user, self.pending) = (user_name(split_word(rest).0), Pop3Command::Login);
        } else if let Some(rest) = strip_command(line, "AUTH") {
            let (mechanism, initial) = split_word(rest);
            let plain = mechanism.eq_ignore_ascii_case(b"PLAIN");
            let login = mechanism.eq_ignore_ascii_case(b"LOGIN");
            // AUTH without a mechanism requests the list of mechanisms.
            self.pending = if mechanism.is_empty() { Pop3Command::Other } else { Pop3Command::Login };
            self.user = if plain { sasl_plain_user(initial).unwrap_or_default() } else { Text::default() };
            self.expects_plain = plain && initial.is_empty();
            self.expects_name = login && initial.is_empty();
        } else if strip_command(line, "STLS").is_some() {
            self.pending = Pop3Command::Tls;
        }
    }

    fn on_server_line(&mut self, line: &[u8], out: &mut ParserContext<'_>) {
        let success = match (line.starts_with(b"+OK"), line.starts_with(b"-ERR")) {
            (true, _) => true,
            (_, true) => false,
            _ => return,
        };
        (self.expects_plain, self.expects_name) = (false, false);
        match std::mem::take(&mut self.pending) {
            Pop3Command::Login => out.emit_login(ApplicationProtocol::Pop3, &self.user, success),
            Pop3Command::Tls => self.is_switching = success,
            Pop3Command::Other => {}
        }
    }
}
