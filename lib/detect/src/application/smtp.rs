//! SMTP (RFC 5321, RFC 4954): results of logins. Messages are skipped line by line.

use super::{
    ApplicationProtocol, Text,
    command::{base64_user, reply_code, sasl_plain_user, strip_command},
    dialog::{LineDialog, LineProtocol},
    lines::split_word,
    parser::ParserContext,
};

/// The meaning of the client's next line.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum SmtpLine {
    #[default]
    Command,
    /// The response of SASL PLAIN.
    Plain,
    /// The user name in base64.
    Name,
    /// A password or a response to a challenge, which is ignored.
    Secret,
}

#[derive(Debug, Default)]
pub(super) struct Smtp {
    dialog: LineDialog,
    expect: SmtpLine,
    user: Text,
    /// AUTH was sent and not answered.
    is_auth_pending: bool,
    wants_tls: bool,
    is_in_message: bool,
    is_data_pending: bool,
    is_switching: bool,
}

impl LineProtocol for Smtp {
    fn dialog(&mut self) -> &mut LineDialog {
        &mut self.dialog
    }

    fn is_switching_to_tls(&self) -> bool {
        self.is_switching
    }

    fn on_client_line(&mut self, line: &[u8]) {
        if self.is_in_message {
            self.is_in_message = line != b".";
            return;
        }
        match std::mem::take(&mut self.expect) {
            SmtpLine::Plain => self.user = sasl_plain_user(line).unwrap_or_default(),
            SmtpLine::Name => {
                self.user = base64_user(line).unwrap_or_default();
                self.expect = SmtpLine::Secret;
            }
            SmtpLine::Secret => {}
            SmtpLine::Command => {
                if let Some(how) = strip_command(line, "AUTH") {
                    self.start_auth(how);
                } else if strip_command(line, "STARTTLS").is_some() {
                    self.wants_tls = true;
                } else if strip_command(line, "DATA").is_some() {
                    self.is_data_pending = true;
                }
            }
        }
    }

    fn on_server_line(&mut self, line: &[u8], out: &mut ParserContext<'_>) {
        match reply_code(line) {
            Some(235) if std::mem::take(&mut self.is_auth_pending) => {
                out.emit_login(ApplicationProtocol::Smtp, &self.user, true)
            }
            // 535: credentials rejected; 534: mechanism too weak. Other errors, such as 454 and 432, say
            // nothing about the credentials.
            Some(535 | 534) if std::mem::take(&mut self.is_auth_pending) => {
                self.expect = SmtpLine::Command;
                out.emit_login(ApplicationProtocol::Smtp, &self.user, false);
            }
            Some(400..=599) => {
                (self.is_auth_pending, self.expect, self.wants_tls) = (false, SmtpLine::Command, false);
                self.is_data_pending = false;
            }
            Some(220) if self.wants_tls => self.is_switching = true,
            Some(354) if std::mem::take(&mut self.is_data_pending) => self.is_in_message = true,
            _ => {}
        }
    }
}

impl Smtp {
    fn start_auth(&mut self, how: &[u8]) {
        let (mechanism, initial) = split_word(how);
        (self.is_auth_pending, self.user) = (true, Text::default());
        let plain = mechanism.eq_ignore_ascii_case(b"PLAIN");
        let login = mechanism.eq_ignore_ascii_case(b"LOGIN");
        self.expect = match (plain, login, initial.is_empty()) {
            (true, _, true) => SmtpLine::Plain,
            (true, _, false) => {
                self.user = sasl_plain_user(initial).unwrap_or_default();
                SmtpLine::Command
            }
            (_, true, true) => SmtpLine::Name,
            (_, true, false) => {
                self.user = base64_user(initial).unwrap_or_default();
                SmtpLine::Secret
            }
            // CRAM-MD5 and similar mechanisms: the user is in the response to the challenge, which is
            // ignored.
            _ => SmtpLine::Secret,
        };
    }
}
