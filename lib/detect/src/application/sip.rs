//! SIP (RFC 3261) in datagrams and streams: results of logins.

pub(super) mod exchanges;
mod message;

pub use exchanges::SipExchanges;
pub use message::is_sip_message;

use super::{
    Fields, Transaction,
    parser::{NextStep, ParseResult, ParserContext},
};
use crate::packet::FiveTuple;
use message::{MAX_HEAD, Message};

/// Reads one message, and returns the length of its body.
pub(super) fn on_message(from_initiator: bool, data: &[u8], out: &mut ParserContext<'_>) -> u64 {
    let Some(message) = Message::parse(data) else { return 0 };
    let (flow, tuple) = out.flow;
    // Either side of a flow sends requests.
    let to_server = match from_initiator == message.status.is_none() {
        true => tuple,
        false => FiveTuple {
            source: tuple.destination,
            destination: tuple.source,
            source_port: tuple.destination_port,
            destination_port: tuple.source_port,
            ..tuple
        },
    };
    if let Some((endpoints, login)) = out.sip.on_message(&message, to_server) {
        out.count_transaction();
        let fields = Fields::Login(login);
        (out.sink)(Transaction { at: out.at, flow: Some(flow), endpoints: Some(endpoints), fields });
    }
    message.body_length.into()
}

#[derive(Debug, Default)]
pub(super) struct SipStream {
    /// Pending bytes of each direction in which the head does not end.
    searched: [usize; 2],
}

impl SipStream {
    pub(super) fn read(
        &mut self,
        from_initiator: bool,
        data: &[u8],
        out: &mut ParserContext<'_>,
    ) -> ParseResult {
        let searched = &mut self.searched[usize::from(from_initiator)];
        let is_end = |length: &usize| {
            data.get(..*length).is_some_and(|head| head.ends_with(b"\n\r\n") || head.ends_with(b"\n\n"))
        };
        let end = (std::mem::take(searched)..=data.len()).find(is_end);
        match end.and_then(|end| data.get(..end)) {
            Some(head) => ParseResult {
                consumed: head.len(),
                next: NextStep::Skip(on_message(from_initiator, head, out)),
            },
            None if data.len() > MAX_HEAD => {
                out.abandon();
                ParseResult::need_more(data.len())
            }
            None => {
                *searched = data.len();
                ParseResult::need_more(0)
            }
        }
    }

    pub(super) fn gap(
        &mut self,
        from_initiator: bool,
        pending: &[u8],
        out: &mut ParserContext<'_>,
    ) -> NextStep {
        self.searched[usize::from(from_initiator)] = 0;
        on_message(from_initiator, pending, out);
        NextStep::NeedMore(0)
    }

    pub(super) fn end(&mut self, _: &mut ParserContext<'_>) {}
}
