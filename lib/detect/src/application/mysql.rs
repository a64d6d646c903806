//! MySQL and MariaDB ("Client/Server Protocol, Connection Phase"): results of logins.

use super::{
    ApplicationProtocol, Text,
    login::user_name,
    parser::{NextStep, ParseResult, ParserContext},
    reader::Reader,
};

const HEADER: usize = 4;
/// Maximum length of a packet during login.
const MAX_PACKET: usize = 4_096;
const CLIENT_SSL: u32 = 0x0800;
const CLIENT_PROTOCOL_41: u32 = 0x0200;
/// Length of the fixed fields of a login. A request for TLS consists of these only.
const SSL_REQUEST: usize = 32;
/// `ER_ACCESS_DENIED_ERROR`, `ER_DBACCESS_DENIED_ERROR`, `ER_ACCESS_DENIED_NO_PASSWORD_ERROR`.
const DENIED: [u16; 3] = [1045, 1044, 1698];

#[derive(Debug, Default)]
pub(super) struct Mysql {
    has_greeted: bool,
    is_login_sent: bool,
    user: Text,
}

impl Mysql {
    pub(super) fn read(
        &mut self,
        from_initiator: bool,
        data: &[u8],
        out: &mut ParserContext<'_>,
    ) -> ParseResult {
        let mut at = 0;
        loop {
            let rest = data.get(at..).unwrap_or_default();
            let Some(&[a, b, c, _]) = rest.first_chunk() else {
                return ParseResult { consumed: at, next: NextStep::NeedMore(HEADER) };
            };
            let length = usize::from(a) | usize::from(b) << 8 | usize::from(c) << 16;
            if length > MAX_PACKET {
                return ParseResult::flow_done();
            }
            let Some(packet) = rest.get(HEADER..HEADER + length) else {
                return ParseResult { consumed: at, next: NextStep::NeedMore(HEADER + length) };
            };
            at += HEADER + length;
            let next = match from_initiator {
                true => self.on_client_packet(packet),
                false => self.on_server_packet(packet, out),
            };
            match next {
                NextStep::NeedMore(_) => {}
                next => return ParseResult { consumed: at, next },
            }
        }
    }

    fn on_client_packet(&mut self, packet: &[u8]) -> NextStep {
        if self.is_login_sent {
            // Responses of the authentication method, which contain passwords.
            return NextStep::NeedMore(0);
        }
        let mut reader = Reader::new(packet);
        let Some(capabilities) = reader.array().map(u32::from_le_bytes) else { return NextStep::FlowDone };
        if capabilities & CLIENT_SSL != 0 && packet.len() == SSL_REQUEST {
            return NextStep::SwitchTo(ApplicationProtocol::Tls);
        }
        // The name follows the maximum packet size, the character set and 23 reserved bytes. Before version
        // 4.1 it follows 5 bytes.
        let name = match capabilities & CLIENT_PROTOCOL_41 {
            0 => Reader::new(packet.get(5..).unwrap_or_default()).until_nul(),
            _ => Reader::new(packet.get(SSL_REQUEST..).unwrap_or_default()).until_nul(),
        };
        (self.is_login_sent, self.user) = (true, name.map(user_name).unwrap_or_default());
        NextStep::NeedMore(0)
    }

    fn on_server_packet(&mut self, packet: &[u8], out: &mut ParserContext<'_>) -> NextStep {
        if !std::mem::replace(&mut self.has_greeted, true) {
            // An error instead of a greeting: too many connections, or a blocked host.
            return if packet.first() == Some(&10) { NextStep::NeedMore(0) } else { NextStep::FlowDone };
        }
        match packet {
            [0, ..] if self.is_login_sent => {
                out.emit_login(ApplicationProtocol::Mysql, &self.user, true);
                NextStep::FlowDone
            }
            [0xff, low, high, ..] if self.is_login_sent => {
                if DENIED.contains(&u16::from_le_bytes([*low, *high])) {
                    out.emit_login(ApplicationProtocol::Mysql, &self.user, false);
                }
                NextStep::FlowDone
            }
            // The server switches the authentication method, or continues with it.
            _ => NextStep::NeedMore(0),
        }
    }

    pub(super) fn gap(&mut self, _: bool, _: &[u8], out: &mut ParserContext<'_>) -> NextStep {
        out.abandon();
        NextStep::FlowDone
    }

    pub(super) fn end(&mut self, _: &mut ParserContext<'_>) {}
}
