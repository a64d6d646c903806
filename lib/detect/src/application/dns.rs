//! DNS (RFC 1035, RFC 6891) over UDP and TCP, and the protocols with the same format: mDNS, LLMNR, NetBIOS
//! names.
//!
//! Compression pointers are followed only backwards, so parsing always terminates. At most [`MAX_ANSWERS`]
//! answers are listed, and at most [`MAX_RECORDS`] records are read. A message that violates the format is
//! reported as an anomaly without its fields.

mod name;
mod record;

pub use name::Name;
pub use record::{Answer, Dns, Question};

use super::{
    Anomaly, ApplicationProtocol, Fields,
    parser::{NextStep, ParseResult, ParserContext},
    reader::Reader,
};
use foldhash::fast::FixedState;
use name::{parse_name, skip_name};
use std::{
    hash::BuildHasher,
    net::{IpAddr, Ipv4Addr, Ipv6Addr},
};

const MAX_ANSWERS: usize = 16;
/// Maximum number of records read per message. One of 64 KiB could have 4,000 with compressed names.
const MAX_RECORDS: u16 = 128;
const HEADER: usize = 12;
/// Longest alias that is the name of a host, in bytes. Those of load balancers and content networks have up to 90;
/// iodine fills all 255 with data.
const MAX_ALIAS: usize = 128;

mod kind {
    pub(super) const A: u16 = 1;
    pub(super) const CNAME: u16 = 5;
    pub(super) const NULL: u16 = 10;
    pub(super) const TXT: u16 = 16;
    pub(super) const AAAA: u16 = 28;
    pub(super) const OPT: u16 = 41;
}

/// Returns whether these bytes begin a DNS message. Used for ports that do not suggest DNS.
pub(super) fn looks_like_dns(message: &[u8]) -> bool {
    let Some(&[_, _, flags, more, 0, questions, a, b, c, d, e, f]) = message.first_chunk::<HEADER>() else {
        return false;
    };
    let is_response = flags & 0x80 != 0;
    let count = |high, low| u16::from_be_bytes([high, low]);
    let (opcode, reserved) = (flags >> 3 & 0xf, more & 0x40);
    opcode == 0
        && reserved == 0
        && questions == 1
        && count(a, b) < 256
        && count(c, d) < 64
        && count(e, f) < 64
        && (is_response || count(a, b) == 0 && more & 0x0f == 0)
        && skip_name(message, HEADER).is_ok_and(|end| {
            // The class is a known one, and a message without other records ends there.
            let plain = count(a, b) | count(c, d) | count(e, f) == 0;
            matches!(message.get(end + 2..end + 4), Some([0, 1 | 3 | 255]))
                && (!plain || message.len() == end + 4)
        })
}

/// Parses a message. `length` is its length on the wire.
pub(super) fn parse_message(
    service: ApplicationProtocol,
    message: &[u8],
    length: usize,
) -> Result<Dns, Anomaly> {
    parse(service, message, length, true)
}

/// Parses a message. Skips the question and the answers if it is not reported.
fn parse(
    service: ApplicationProtocol,
    message: &[u8],
    length: usize,
    is_reported: bool,
) -> Result<Dns, Anomaly> {
    let header: &[u8; HEADER] = message.first_chunk().ok_or(Anomaly::DnsMalformed)?;
    let mut dns = Dns::from_header(service, header, length);
    let is_truncated = message.len() < length;
    match dns.parse_records(message, is_reported) {
        // The missing data was not captured.
        Err(Anomaly::DnsMalformed) if is_truncated => dns.is_truncated_by_capture = true,
        outcome => outcome?,
    }
    Ok(dns)
}

impl Dns {
    /// Returns the query and the response of a logged look-up. Answers are addresses, `TXT LENGTH TEXT`, or names.
    pub fn from_log<'a>(name: &str, kind: u16, answers: impl Iterator<Item = &'a str>) -> [Self; 2] {
        let question =
            Some(Question { name: Name { text: super::Text::new(name.as_bytes(), 255) }, kind, class: 1 });
        let query =
            Self { question, questions: 1, ..Self::from_header(ApplicationProtocol::Dns, &[0; HEADER], 0) };
        let mut response = Self { is_response: true, ..query.clone() };
        for answer in answers.take(MAX_RECORDS.into()) {
            let text = answer
                .strip_prefix("TXT ")
                .map(|rest| rest.trim_start_matches(|it: char| it.is_ascii_digit()));
            match (answer.parse(), text) {
                (Ok(IpAddr::V4(address)), _) => response.add_answer(kind::A, 0, &address.octets()),
                (Ok(IpAddr::V6(address)), _) => response.add_answer(kind::AAAA, 0, &address.octets()),
                // The space before the text stands for the byte with its length.
                (_, Some(text)) => response.add_answer(kind::TXT, 0, text.as_bytes()),
                _ => response.add_answer(kind::CNAME, 0, answer.as_bytes()),
            }
        }
        [query, response]
    }

    fn from_header(service: ApplicationProtocol, header: &[u8; HEADER], length: usize) -> Self {
        let number = |at: usize| u16::from_be_bytes([header[at], header[at + 1]]);
        let (id, flags) = (number(0), number(2));
        Self {
            service,
            id,
            is_response: flags & 0x8000 != 0,
            opcode: u8::try_from(flags >> 11 & 0xf).unwrap_or_default(),
            rcode: flags & 0xf,
            authoritative: flags & 0x0400 != 0,
            truncated: flags & 0x0200 != 0,
            recursion_desired: flags & 0x0100 != 0,
            recursion_available: flags & 0x0080 != 0,
            questions: number(4),
            answers: number(6),
            authorities: number(8),
            additionals: number(10),
            question: None,
            answer_list: Vec::new(),
            answer_bytes: 0,
            answer_digest: 0,
            text_bytes: 0,
            text_digest: 0,
            edns_size: None,
            size: u32::try_from(length).unwrap_or(u32::MAX),
            is_truncated_by_capture: false,
        }
    }

    fn parse_records(&mut self, message: &[u8], is_reported: bool) -> Result<(), Anomaly> {
        let mut at = HEADER;
        for _ in 0..self.questions.min(MAX_RECORDS) {
            let (name, end) = match is_reported && self.question.is_none() {
                true => parse_name(message, at).map(|(name, end)| (Some(name), end))?,
                false => (None, skip_name(message, at)?),
            };
            let mut reader = Reader::new(message.get(end..).unwrap_or_default());
            let fixed = reader.u16().zip(reader.u16());
            let (kind, class) = fixed.ok_or(Anomaly::DnsMalformed)?;
            if let Some(name) = name {
                self.question = Some(Question { name, kind, class: class & 0x7fff });
            }
            at = end + 4;
        }
        let records = [self.answers, self.authorities, self.additionals];
        let total = records.iter().map(|count| u32::from(*count)).sum::<u32>().min(MAX_RECORDS.into());
        for index in 0..total {
            let end = skip_name(message, at)?;
            let mut reader = Reader::new(message.get(end..).unwrap_or_default());
            let fixed = reader.u16().zip(reader.u16()).zip(reader.u32());
            let ((kind, class), ttl) = fixed.ok_or(Anomaly::DnsMalformed)?;
            let data = reader.vector16().ok_or(Anomaly::DnsMalformed)?;
            at = end + 10 + data.len();
            if kind == kind::OPT {
                self.edns_size = Some(class);
                // The upper bits of the response code (RFC 6891 section 6.1.3).
                self.rcode |= u16::try_from(ttl >> 24).unwrap_or_default() << 4;
            } else if is_reported && index < u32::from(self.answers) {
                self.add_answer(kind, ttl, data);
            }
        }
        Ok(())
    }

    fn add_answer(&mut self, kind: u16, ttl: u32, data: &[u8]) {
        let size = u16::try_from(data.len()).unwrap_or(u16::MAX);
        self.answer_bytes += u32::from(size);
        let digest = FixedState::default().hash_one(data);
        self.answer_digest = self.answer_digest.wrapping_add(digest);
        let is_arbitrary = match kind {
            kind::TXT | kind::NULL => !is_policy(data),
            kind::CNAME => data.len() > MAX_ALIAS,
            _ => false,
        };
        if is_arbitrary {
            self.text_bytes += u32::from(size);
            self.text_digest = self.text_digest.wrapping_add(digest);
        }
        if self.answer_list.len() < MAX_ANSWERS {
            let address = match kind {
                kind::A => data.try_into().ok().map(|bytes: [u8; 4]| Ipv4Addr::from(bytes).into()),
                kind::AAAA => data.try_into().ok().map(|bytes: [u8; 16]| Ipv6Addr::from(bytes).into()),
                _ => None,
            };
            if self.answer_list.is_empty() {
                self.answer_list.reserve_exact(usize::from(self.answers).min(MAX_ANSWERS));
            }
            self.answer_list.push(Answer { kind, ttl, size, address });
        }
    }
}

/// Returns whether a TXT record is a policy such as SPF, DKIM or DMARC, which begin with `v=`. A DKIM key may
/// omit that tag (RFC 6376 section 3.6.1). The first byte is the length of the string.
fn is_policy(text: &[u8]) -> bool {
    matches!(text.get(1..3), Some(b"v=" | b"k=" | b"p="))
}

/// Parses a datagram, and reports the message or only counts it.
pub(super) fn on_datagram(
    service: ApplicationProtocol,
    bytes: &[u8],
    length: usize,
    is_reported: bool,
    out: &mut ParserContext<'_>,
) {
    let outcome = match is_reported {
        true => parse_message(service, bytes, length).map(|dns| out.emit(Fields::Dns(dns))),
        false => parse(service, bytes, length, false).map(|_| out.count_transaction()),
    };
    if let Err(anomaly) = outcome {
        out.report_anomaly(anomaly);
    }
}

/// Maximum number of bytes parsed of a message over TCP, which follows its length (RFC 1035 section 4.2.2).
/// Only zone transfers are larger, and for these the beginning is enough.
const MAX_MESSAGE: usize = 16 << 10;

#[derive(Debug, Default)]
pub(super) struct DnsStream;

impl DnsStream {
    pub(super) fn read(&mut self, _: bool, data: &[u8], out: &mut ParserContext<'_>) -> ParseResult {
        let mut at = 0;
        loop {
            let mut reader = Reader::new(data.get(at..).unwrap_or_default());
            let Some(length) = reader.u16().map(usize::from) else {
                return ParseResult { consumed: at, next: NextStep::NeedMore(2) };
            };
            // Only the beginning of a longer message is parsed.
            let parsed_length = length.min(MAX_MESSAGE);
            let Some(message) = reader.take(parsed_length) else {
                return ParseResult { consumed: at, next: NextStep::NeedMore(2 + parsed_length) };
            };
            on_datagram(ApplicationProtocol::Dns, message, length, true, out);
            at += 2 + parsed_length;
            if length > parsed_length {
                let rest = u64::try_from(length - parsed_length).unwrap_or_default();
                return ParseResult { consumed: at, next: NextStep::Skip(rest) };
            }
        }
    }

    /// Ignores the rest, since the beginning of the next message is unknown.
    pub(super) fn gap(&mut self, _: bool, _: &[u8], out: &mut ParserContext<'_>) -> NextStep {
        out.abandon();
        NextStep::DirectionDone
    }

    pub(super) fn end(&mut self, _: &mut ParserContext<'_>) {}
}

#[cfg(test)]
mod tests;
