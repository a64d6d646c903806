//! SSH (RFC 4253): the banners of both endpoints, and whether a key exchange followed.

mod record;

pub use record::Ssh;

use super::{
    Fields, Text,
    lines::LineReader,
    parser::{NextStep, ParseResult, ParserContext},
};

/// Maximum number of lines that a server may send before its banner (RFC 4253 section 4.2). OpenSSH's client
/// accepts 1,024.
const MAX_LINES_BEFORE: u16 = 64;
/// Maximum length of a banner in bytes (RFC 4253).
const MAX_BANNER: usize = 255;
const KEY_EXCHANGE_INIT: u8 = 20;

#[derive(Debug, Default)]
struct SshSide {
    lines: LineReader,
    lines_before_banner: u16,
    has_banner: bool,
    is_done: bool,
}

#[derive(Debug, Default)]
pub(super) struct SshParser {
    client: SshSide,
    server: SshSide,
    key_exchange_offers: u8,
    ssh: Ssh,
}

impl SshParser {
    pub(super) fn read(
        &mut self,
        from_initiator: bool,
        data: &[u8],
        out: &mut ParserContext<'_>,
    ) -> ParseResult {
        let side = if from_initiator { &mut self.client } else { &mut self.server };
        let mut at = 0;
        while !side.has_banner {
            match side.lines.next(data.get(at..).unwrap_or_default()) {
                Err(passed) => return ParseResult::need_more(at + passed),
                Ok(line) => {
                    at += line.consumed;
                    if line.text.starts_with(b"SSH-") {
                        side.has_banner = true;
                        let banner = Text::new(line.text, MAX_BANNER);
                        *if from_initiator { &mut self.ssh.client } else { &mut self.ssh.server } = banner;
                    } else {
                        side.lines_before_banner += 1;
                        if side.lines_before_banner > MAX_LINES_BEFORE {
                            self.finish_side(from_initiator, out);
                            return ParseResult { consumed: data.len(), next: NextStep::DirectionDone };
                        }
                    }
                }
            }
        }
        // The first packet: its length, the length of the padding, the message type (RFC 4253 section 6).
        match data.get(at..at + 6) {
            None => ParseResult { consumed: at, next: NextStep::NeedMore(6) },
            Some(packet) => {
                self.key_exchange_offers += u8::from(packet.last() == Some(&KEY_EXCHANGE_INIT));
                match self.finish_side(from_initiator, out) {
                    true => ParseResult::flow_done(),
                    false => ParseResult { consumed: data.len(), next: NextStep::DirectionDone },
                }
            }
        }
    }

    pub(super) fn gap(&mut self, from_initiator: bool, _: &[u8], out: &mut ParserContext<'_>) -> NextStep {
        if self.finish_side(from_initiator, out) { NextStep::FlowDone } else { NextStep::DirectionDone }
    }

    pub(super) fn end(&mut self, out: &mut ParserContext<'_>) {
        if !self.ssh.client.is_empty() || !self.ssh.server.is_empty() {
            self.ssh.key_exchange = self.key_exchange_offers >= 2;
            out.emit(Fields::Ssh(std::mem::take(&mut self.ssh)));
        }
    }

    /// Marks a direction as done. Returns whether both are.
    fn finish_side(&mut self, from_initiator: bool, out: &mut ParserContext<'_>) -> bool {
        let side = if from_initiator { &mut self.client } else { &mut self.server };
        side.is_done = true;
        let both_done = self.client.is_done && self.server.is_done;
        if both_done {
            self.end(out);
        }
        both_done
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::application::tests::{SimulatedConversation, Speaker::*};

    #[test]
    fn banners_are_reported_for_any_order_and_port() {
        let key_exchange = [&[0, 0, 4, 0xf4, 8, 20][..], &[7; 600]].concat();
        let found = SimulatedConversation::on_port(902)
            .say(Server, b"SSH-2.0-OpenSSH_9.6p1 Debian-4\r\n")
            .say(Client, b"SSH-2.0-libssh2_1.8.0\r\n")
            .say(Client, &key_exchange)
            .say(Server, &key_exchange)
            .close();
        assert_eq!(found.service(), "ssh");
        let [Fields::Ssh(ssh)] = &found.fields()[..] else { panic!("{found:?}") };
        assert_eq!(Ssh::software(&ssh.server), b"OpenSSH_9.6p1");
        assert_eq!(Ssh::software(&ssh.client), b"libssh2_1.8.0");
        assert!(ssh.key_exchange);
        // A banner scan.
        let found = SimulatedConversation::on_port(22).say(Server, b"SSH-1.99-Cisco-1.25\n").close();
        let [Fields::Ssh(ssh)] = &found.fields()[..] else { panic!("{found:?}") };
        assert_eq!((ssh.server.bytes(), ssh.key_exchange), (&b"SSH-1.99-Cisco-1.25"[..], false));
    }
}
