//! FTP (RFC 959): results of logins, and requests that a server connect to another host.

mod data_port;

pub use data_port::FtpBounce;

use super::{
    ApplicationProtocol, Fields, Text,
    command::{reply_code, strip_command},
    dialog::{LineDialog, LineProtocol},
    login::user_name,
    parser::ParserContext,
};

#[derive(Debug, Default)]
pub(super) struct Ftp {
    dialog: LineDialog,
    user: Text,
    /// USER was sent and not answered. Some accounts need no password.
    is_user_pending: bool,
    /// PASS was sent and not answered.
    is_password_pending: bool,
    wants_tls: bool,
    is_switching: bool,
    /// The last PORT or EPRT command, until it is answered.
    data_port: Vec<u8>,
}

/// Maximum length of these commands: `EPRT` with the longest IPv6 address has 60 bytes.
const MAX_DATA_PORT: usize = 64;

impl LineProtocol for Ftp {
    fn dialog(&mut self) -> &mut LineDialog {
        &mut self.dialog
    }

    fn is_switching_to_tls(&self) -> bool {
        self.is_switching
    }

    fn on_client_line(&mut self, line: &[u8]) {
        if let Some(name) = strip_command(line, "USER") {
            (self.user, self.is_user_pending) = (user_name(name), true);
        } else if strip_command(line, "PASS").is_some() {
            self.is_password_pending = true;
        } else if strip_command(line, "AUTH").is_some() {
            self.wants_tls = true;
        } else if line.len() <= MAX_DATA_PORT
            && (strip_command(line, "PORT").is_some() || strip_command(line, "EPRT").is_some())
        {
            self.data_port.clear();
            self.data_port.extend_from_slice(line);
        }
    }

    fn on_server_line(&mut self, line: &[u8], out: &mut ParserContext<'_>) {
        if reply_code(line).is_some() && !self.data_port.is_empty() {
            let bounce = FtpBounce::from_command(&self.data_port, out.flow.1.source);
            self.data_port.clear();
            bounce.into_iter().for_each(|bounce| out.emit(Fields::FtpBounce(bounce)));
        }
        match reply_code(line) {
            Some(234) if self.wants_tls => self.is_switching = true,
            // Successful login; 232 after a security exchange.
            Some(code @ (230 | 232 | 530 | 430 | 421))
                if self.is_password_pending || self.is_user_pending =>
            {
                (self.is_password_pending, self.is_user_pending) = (false, false);
                out.emit_login(ApplicationProtocol::Ftp, &self.user, code < 400);
            }
            // The server requests the password, which may already be on its way.
            Some(331 | 332) => self.is_user_pending = false,
            _ => {}
        }
    }
}
