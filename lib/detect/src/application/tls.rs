//! TLS (RFC 8446, RFC 5246): parses the two hello messages, which may be split over several segments and
//! records.
//!
//! At most [`MAX_HELLO`] bytes of a hello are read. Nothing is parsed after the ServerHello or an alert in
//! its place. The server name is stored as sent, and its unusual properties are flagged.

mod hello;
mod ja4;
mod record;

pub use ja4::Ja4;
pub use record::{NameFlags, Tls};

use super::{
    Anomaly, Fields, Text,
    parser::{NextStep, ParseResult, ParserContext},
};
use hello::{ClientHello, ServerHello};
use std::borrow::Cow;

/// Maximum length of a hello in bytes, record headers included. Hellos with ML-KEM keys have about 1.8 KB.
const MAX_HELLO: usize = 24 << 10;
const RECORD_HEADER: usize = 5;
/// Maximum length of a record (RFC 5246 section 6.2.3).
const MAX_RECORD: usize = (1 << 14) + 2_048;

mod content {
    pub(super) const CHANGE_CIPHER_SPEC: u8 = 20;
    pub(super) const ALERT: u8 = 21;
    pub(super) const HANDSHAKE: u8 = 22;
}
const CLIENT_HELLO: u8 = 1;
const SERVER_HELLO: u8 = 2;

/// The first handshake message in the pending data.
enum Message<'a> {
    Complete {
        kind: u8,
        body: Cow<'a, [u8]>,
        consumed: usize,
    },
    /// The message is incomplete; `needed` is the number of bytes required to continue.
    Partial {
        needed: usize,
        kind: Option<u8>,
        body: Cow<'a, [u8]>,
    },
    Alert(Option<u8>),
    Other,
}

/// The parser of a connection; see the module documentation.
#[derive(Debug)]
pub(super) struct TlsParser {
    tls: Box<Tls>,
    is_client_done: bool,
    is_server_done: bool,
}

impl TlsParser {
    pub(super) fn new() -> Self {
        Self { tls: Box::default(), is_client_done: false, is_server_done: false }
    }

    pub(super) fn read(
        &mut self,
        from_initiator: bool,
        data: &[u8],
        out: &mut ParserContext<'_>,
    ) -> ParseResult {
        out.application.encrypted = true;
        let done = if from_initiator { self.is_client_done } else { self.is_server_done };
        if done {
            return ParseResult { consumed: data.len(), next: NextStep::DirectionDone };
        }
        match first_message(data) {
            Message::Partial { needed, body, kind } if needed > MAX_HELLO => {
                out.report_anomaly(Anomaly::TlsHelloTooLong);
                self.parse_truncated(from_initiator, kind, &body, out);
                self.finish_side(from_initiator, data.len(), out)
            }
            Message::Partial { needed, .. } => ParseResult { consumed: 0, next: NextStep::NeedMore(needed) },
            Message::Complete { kind: CLIENT_HELLO, body, .. } if from_initiator => {
                if !self.client_hello(&body, out) {
                    return self.malformed(out);
                }
                self.finish_side(true, data.len(), out)
            }
            Message::Complete { kind: SERVER_HELLO, body, consumed } if !from_initiator => {
                match ServerHello::parse(&body) {
                    None => self.malformed(out),
                    Some(hello) if hello.is_retry && !self.tls.has_retried => {
                        self.tls.has_retried = true;
                        // Skip the rest of the record, and continue with the real ServerHello. A change of
                        // cipher may precede it.
                        let rest = u64::try_from(consumed.saturating_sub(data.len())).unwrap_or_default();
                        ParseResult { consumed: consumed.min(data.len()), next: NextStep::Skip(rest) }
                    }
                    Some(hello) => {
                        self.server_hello(&hello);
                        self.finish_side(false, data.len(), out)
                    }
                }
            }
            Message::Alert(description) if !from_initiator => {
                self.tls.alert = description;
                self.finish_side(false, data.len(), out)
            }
            Message::Complete { .. } | Message::Alert(_) | Message::Other => self.malformed(out),
        }
    }

    pub(super) fn gap(
        &mut self,
        from_initiator: bool,
        waiting: &[u8],
        out: &mut ParserContext<'_>,
    ) -> NextStep {
        if let Message::Partial { kind, body, .. } = first_message(waiting) {
            self.parse_truncated(from_initiator, kind, &body, out);
        }
        self.finish_side(from_initiator, 0, out).next
    }

    pub(super) fn end(&mut self, out: &mut ParserContext<'_>) {
        if self.tls.offered_version.is_some() || self.tls.version.is_some() || self.tls.alert.is_some() {
            out.emit(Fields::Tls(std::mem::take(&mut *self.tls)));
        }
    }

    fn finish_side(
        &mut self,
        from_initiator: bool,
        consumed: usize,
        out: &mut ParserContext<'_>,
    ) -> ParseResult {
        match from_initiator {
            true => self.is_client_done = true,
            false => self.is_server_done = true,
        }
        if self.is_client_done && self.is_server_done {
            self.end(out);
            return ParseResult::flow_done();
        }
        ParseResult { consumed, next: NextStep::DirectionDone }
    }

    fn malformed(&mut self, out: &mut ParserContext<'_>) -> ParseResult {
        out.report_anomaly(Anomaly::TlsMalformed);
        self.end(out);
        out.abandon();
        ParseResult::flow_done()
    }

    /// Stores what the beginning of a hello shows.
    fn parse_truncated(
        &mut self,
        from_initiator: bool,
        kind: Option<u8>,
        body: &[u8],
        out: &ParserContext<'_>,
    ) {
        self.tls.is_truncated = true;
        match (from_initiator, kind) {
            (true, Some(CLIENT_HELLO)) => {
                self.client_hello(body, out);
            }
            (false, Some(SERVER_HELLO)) => {
                if let Some(hello) = ServerHello::parse(body) {
                    (self.tls.version, self.tls.cipher) = (Some(hello.version), Some(hello.cipher));
                }
            }
            _ => {}
        }
    }

    fn client_hello(&mut self, body: &[u8], out: &ParserContext<'_>) -> bool {
        let Some(hello) = ClientHello::parse(body) else { return false };
        let tls = &mut self.tls;
        tls.offered_version = Some(hello.version);
        tls.alpn = Text::new(hello.first_alpn, 255);
        tls.ja4 = (hello.is_complete && out.fingerprints).then(|| ja4::ja4(&hello));
        tls.is_truncated |= !hello.is_complete;
        tls.encrypted_hello = hello.encrypted_hello;
        tls.name_flags = NameFlags::of(&hello.server_name);
        tls.server_name = hello.server_name;
        true
    }

    fn server_hello(&mut self, hello: &ServerHello<'_>) {
        let tls = &mut self.tls;
        (tls.version, tls.cipher) = (Some(hello.version), Some(hello.cipher));
        tls.server_alpn = Text::new(hello.alpn, 255);
    }
}

/// Finds the first handshake message in a series of records. Its fragments are copied only if there are
/// several.
fn first_message(data: &[u8]) -> Message<'_> {
    let mut at = 0;
    let mut body: Cow<'_, [u8]> = Cow::Borrowed(&[]);
    loop {
        let rest = data.get(at..).unwrap_or_default();
        let &[kind, major, _, high, low, ref content @ ..] = rest else {
            return partial_message(at + RECORD_HEADER, body);
        };
        let length = usize::from(u16::from_be_bytes([high, low]));
        if major != 3 || length > MAX_RECORD {
            return Message::Other;
        }
        at += RECORD_HEADER + length;
        match kind {
            content::CHANGE_CIPHER_SPEC if body.is_empty() => continue,
            content::ALERT if body.is_empty() => return Message::Alert(content.get(1).copied()),
            content::HANDSHAKE => {}
            _ => return Message::Other,
        }
        let fragment = content.get(..length).unwrap_or(content);
        if body.is_empty() {
            body = Cow::Borrowed(fragment);
        } else {
            body.to_mut().extend_from_slice(fragment);
        }
        if let Some(&[kind, high, middle, low]) = body.first_chunk() {
            let length = usize::from(high) << 16 | usize::from(middle) << 8 | usize::from(low);
            if body.len() >= 4 + length {
                let body = match body {
                    Cow::Borrowed(body) => Cow::Borrowed(body.get(4..4 + length).unwrap_or_default()),
                    Cow::Owned(body) => Cow::Owned(body.get(4..4 + length).unwrap_or_default().to_vec()),
                };
                return Message::Complete { kind, body, consumed: at };
            }
            if length > MAX_HELLO {
                return partial_message(MAX_HELLO + 1, body);
            }
        }
        if at > data.len() {
            return partial_message(at, body);
        }
    }
}

fn partial_message(needed: usize, body: Cow<'_, [u8]>) -> Message<'_> {
    let kind = body.first().copied();
    let body = match body {
        Cow::Borrowed(body) => Cow::Borrowed(body.get(4..).unwrap_or_default()),
        Cow::Owned(body) => Cow::Owned(body.get(4..).unwrap_or_default().to_vec()),
    };
    Message::Partial { needed, kind, body }
}

#[cfg(test)]
mod tests;
