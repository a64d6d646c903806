//! Identifies the protocol of a flow by its first bytes in each direction. The port decides only if the bytes
//! are ambiguous.

mod probes;
mod tcp;
pub(super) mod udp;

use super::{
    ApplicationProtocol,
    parser::{NextStep, ParseResult, ParserContext},
    sip::is_sip_message,
};

/// Number of segments per direction that are inspected. A flow that was already open when the capture started
/// may need several until a message begins with a segment.
const MAX_ATTEMPTS: u8 = 4;
/// Maximum number of bytes that wait for more data, or for the other direction.
const MAX_WAITING: usize = 2_048;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Identification {
    Identified(ApplicationProtocol),
    /// The bytes are the beginning of a known protocol, but more are needed.
    NeedMore,
    Unknown,
}

/// The parser of a flow whose protocol is not known yet.
#[derive(Debug)]
pub(super) struct ServiceIdentifier {
    service_port: u16,
    attempts: [u8; 2],
}

impl ServiceIdentifier {
    pub(super) fn new(service_port: u16) -> Self {
        Self { service_port, attempts: [0; 2] }
    }

    pub(super) fn read(
        &mut self,
        from_initiator: bool,
        data: &[u8],
        out: &mut ParserContext<'_>,
    ) -> ParseResult {
        if from_initiator && self.attempts == [0; 2] {
            out.application.probe_number =
                out.application.probe_number.or_else(|| probes::find_probe(data, self.service_port));
        }
        let identification = match (self.service_port, data) {
            // Clients may begin with any number of empty lines, or send their first packet in pieces.
            (5060, [b'\r' | b'\n', ..]) => Identification::Identified(ApplicationProtocol::Sip),
            (5060, _) if is_sip_message(data) => Identification::Identified(ApplicationProtocol::Sip),
            (1883, [0x10, ..]) if from_initiator => Identification::Identified(ApplicationProtocol::Mqtt),
            _ => tcp::identify(from_initiator, data, self.service_port),
        };
        match identification {
            Identification::Identified(service) => {
                out.set_service(service);
                // The hello of SSL 2 has none of the fields of later versions.
                let is_old_hello =
                    service == ApplicationProtocol::Tls && data.first().is_some_and(|first| *first >= 0x80);
                out.application.encrypted |= is_old_hello;
                if is_old_hello { ParseResult::flow_done() } else { ParseResult::switch_to(0, service) }
            }
            Identification::NeedMore if data.len() < MAX_WAITING => ParseResult::need_more(0),
            Identification::NeedMore | Identification::Unknown => {
                ParseResult { consumed: data.len(), next: self.count_attempt(from_initiator) }
            }
        }
    }

    pub(super) fn gap(&mut self, from_initiator: bool, _: &[u8], _: &mut ParserContext<'_>) -> NextStep {
        self.count_attempt(from_initiator)
    }

    pub(super) fn end(&mut self, _: &mut ParserContext<'_>) {}

    fn count_attempt(&mut self, from_initiator: bool) -> NextStep {
        let [client, server] = &mut self.attempts;
        let attempts = if from_initiator { client } else { server };
        *attempts = attempts.saturating_add(1);
        let [client, server] = self.attempts;
        // Both sides sent enough, or one of them sent much without a match.
        if client.min(server) >= MAX_ATTEMPTS || client.max(server) >= 4 * MAX_ATTEMPTS {
            NextStep::FlowDone
        } else {
            NextStep::NeedMore(0)
        }
    }
}
