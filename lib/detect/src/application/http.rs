//! HTTP/1 (RFC 9112): parses the heads of messages, and uses their framing to skip the bodies.
//!
//! At most [`MAX_OUTSTANDING`] requests wait for their responses. Bodies are not stored: only the first
//! [`MAX_CONTENT`] bytes are searched for attacks, and passwords are reduced to [`Credentials`]. Where two
//! readers may see different messages, the shape is flagged, and parsing resumes at the next segment that
//! begins like a message.

mod credentials;
mod head;
mod record;

pub use credentials::{Credentials, HeaderCredential};
pub use record::{Http, HttpFlags};

use super::{
    Anomaly, ApplicationProtocol, Fields,
    lines::{Line, LineReader},
    parser::{NextStep, ParseResult, ParserContext},
};
use crate::web::AttackDetector;
use foldhash::fast::FixedState;
use head::{BodyFraming, Head, chunk_size, is_token};
use netguard_core::web::{BodyFormat, RequestPart};
use std::collections::VecDeque;

/// Maximum number of requests without a response. Browsers with pipelining sent up to 8.
const MAX_OUTSTANDING: usize = 16;
/// Maximum number of bytes inspected in the body of a request: as many as AWS WAF inspects behind an
/// Application Load Balancer, and as many as may be pending for a line.
const MAX_CONTENT: u64 = 8_192;
/// Maximum size of a chunk, far beyond any file. Larger sizes are meant to cause an integer overflow.
const MAX_CHUNK: u64 = 1 << 48;

/// What follows next in a direction.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum State {
    #[default]
    Start,
    Headers,
    ChunkSize,
    /// The line terminator after a chunk.
    ChunkEnd,
    Trailers,
    /// The body of a request: the number of bytes to inspect, and the number of bytes after them to skip.
    Content(usize, u64),
    /// A chunk of a body: the same numbers.
    Chunk(usize, u64),
    /// The framing is lost; skip until a segment begins like a message.
    Unsynchronised,
}

#[derive(Debug, Default)]
struct MessageReader {
    state: State,
    lines: LineReader,
    head: Head,
    /// Number of bytes of a chunked body that still have to be inspected.
    uninspected: u64,
}

/// The parser of a connection; see the module documentation.
#[derive(Debug, Default)]
pub(super) struct HttpParser {
    requests: MessageReader,
    responses: MessageReader,
    outstanding: VecDeque<Box<Http>>,
    ordinal: u32,
}

impl HttpParser {
    pub(super) fn read(
        &mut self,
        from_initiator: bool,
        data: &[u8],
        out: &mut ParserContext<'_>,
    ) -> ParseResult {
        let mut at = 0;
        let may_contain_attack = from_initiator
            && (out.detector.has_added()
                || out.detector.honeytokens.is_some()
                || memchr::memchr(AttackDetector::HEADER_MARKER, data).is_some());
        loop {
            let rest = data.get(at..).unwrap_or_default();
            let side = if from_initiator { &mut self.requests } else { &mut self.responses };
            if side.state == State::Unsynchronised {
                if !begins_message(rest, from_initiator) {
                    return ParseResult::need_more(data.len());
                }
                side.state = State::Start;
                side.head.reset();
                side.lines.reset();
            }
            if let State::Content(length, skipped) | State::Chunk(length, skipped) = side.state {
                let Some(content) = rest.get(..length) else {
                    return ParseResult { consumed: at, next: NextStep::NeedMore(length) };
                };
                let is_chunk = matches!(side.state, State::Chunk(..));
                side.state = if is_chunk { State::ChunkEnd } else { State::Start };
                at += length;
                self.inspect_content(content, skipped == 0 && !is_chunk, out);
                if skipped > 0 {
                    return ParseResult { consumed: at, next: NextStep::Skip(skipped) };
                }
                continue;
            }
            if rest.is_empty() {
                return ParseResult::need_more(at);
            }
            let line = match side.lines.next(rest) {
                Ok(line) => line,
                Err(skipped) => return ParseResult::need_more(at + skipped),
            };
            at += line.consumed;
            match side.state {
                // Servers ignore empty lines before a request (RFC 9112 section 2.2).
                State::Start if line.text.is_empty() => {}
                State::Start => {
                    if let Some(result) = self.on_first_line(from_initiator, &line, data.len(), out) {
                        return result;
                    }
                }
                State::Headers if !line.text.is_empty() => {
                    let detector = may_contain_attack.then_some(&mut *out.detector);
                    at += side.read_fields(line, data.get(at..).unwrap_or_default(), out.digests, detector);
                }
                State::Headers => {
                    let next = match from_initiator {
                        true => self.on_request_head(out),
                        false => self.on_response_head(out),
                    };
                    if !matches!(next, NextStep::NeedMore(_) | NextStep::Skip(0)) {
                        return ParseResult { consumed: at, next };
                    }
                }
                State::ChunkSize => {
                    if let Some(skipped) = self.on_chunk_size(from_initiator, chunk_size(line.text), out) {
                        return ParseResult { consumed: at, next: NextStep::Skip(skipped) };
                    }
                }
                State::ChunkEnd if line.text.is_empty() => side.state = State::ChunkSize,
                State::ChunkEnd => self.lose_framing(from_initiator, HttpFlags::BAD_CHUNK, out),
                State::Trailers if line.text.is_empty() => {
                    side.state = State::Start;
                    side.head.reset();
                }
                State::Trailers | State::Content(..) | State::Chunk(..) | State::Unsynchronised => {}
            }
        }
    }

    /// Reads the first line of a message. Returns a result if no message follows in this data, whose length is
    /// `length`.
    fn on_first_line(
        &mut self,
        from_initiator: bool,
        line: &Line<'_>,
        length: usize,
        out: &mut ParserContext<'_>,
    ) -> Option<ParseResult> {
        let side = if from_initiator { &mut self.requests } else { &mut self.responses };
        let is_valid = match from_initiator {
            true => side.head.request_line(line, out.detector),
            false => side.head.status_line(line),
        };
        side.state = State::Headers;
        if !is_valid {
            out.report_anomaly(Anomaly::HttpMalformed);
            *side = MessageReader { state: State::Unsynchronised, ..MessageReader::default() };
            return Some(ParseResult::need_more(length));
        }
        let http = &side.head.http;
        if from_initiator && http.version == (2, 0) && http.method.bytes() == b"PRI" {
            out.set_service(ApplicationProtocol::Http2);
            return Some(ParseResult::flow_done());
        }
        if from_initiator && http.version == (0, 9) {
            self.on_request_head(out);
        }
        None
    }

    /// Begins a chunk of this size; `None`: its line has no valid size. Returns the number of bytes to skip if none of
    /// the chunk has to be inspected.
    fn on_chunk_size(
        &mut self,
        from_initiator: bool,
        size: Option<u64>,
        out: &mut ParserContext<'_>,
    ) -> Option<u64> {
        let side = if from_initiator { &mut self.requests } else { &mut self.responses };
        match size {
            Some(0) => side.state = State::Trailers,
            Some(size) if size < MAX_CHUNK => {
                let inspected = size.min(side.uninspected);
                side.uninspected -= inspected;
                if inspected == 0 {
                    side.state = State::ChunkEnd;
                    return Some(size);
                }
                side.state = State::Chunk(to_usize(inspected), size - inspected);
            }
            size => {
                let flag = size.map_or(HttpFlags::BAD_CHUNK, |_| HttpFlags::CHUNK_OVERFLOW);
                self.lose_framing(from_initiator, flag, out);
            }
        }
        None
    }

    pub(super) fn gap(
        &mut self,
        from_initiator: bool,
        pending: &[u8],
        out: &mut ParserContext<'_>,
    ) -> NextStep {
        let state = if from_initiator { self.requests.state } else { self.responses.state };
        if matches!(state, State::Content(..) | State::Chunk(..)) {
            self.inspect_content(pending, false, out);
        }
        // Keep an incomplete head: it is reported with its response or at the end of the flow.
        if from_initiator && state == State::Headers {
            self.queue_request();
        }
        let side = if from_initiator { &mut self.requests } else { &mut self.responses };
        *side = MessageReader { state: State::Unsynchronised, ..MessageReader::default() };
        NextStep::NeedMore(0)
    }

    pub(super) fn end(&mut self, out: &mut ParserContext<'_>) {
        if self.requests.state == State::Headers {
            self.queue_request();
        }
        for http in self.outstanding.drain(..) {
            out.emit(Fields::Http(http));
        }
    }

    /// Whether the parser is in the middle of a request; `None` if it has lost the framing.
    pub(super) fn is_within_request(&self) -> Option<bool> {
        (self.requests.state != State::Unsynchronised).then_some(self.requests.state != State::Start)
    }

    /// Adds the parsed request to those that wait for a response.
    fn queue_request(&mut self) {
        let mut http = std::mem::take(&mut self.requests.head).http;
        self.ordinal = self.ordinal.saturating_add(1);
        http.ordinal = self.ordinal;
        http.flags.set_if(!self.outstanding.is_empty(), HttpFlags::PIPELINED);
        self.outstanding.push_back(http);
    }

    fn on_request_head(&mut self, out: &mut ParserContext<'_>) -> NextStep {
        let http = &mut self.requests.head.http;
        http.credentials = credentials::from_query(http.target.bytes(), out.digests).or(http.credentials);
        let body = self.requests.head.body_framing(true);
        let is_text =
            BodyFormat::from_content_type(self.requests.head.http.request_content_type.bytes()).is_some();
        self.queue_request();
        if self.outstanding.len() > MAX_OUTSTANDING
            && let Some(oldest) = self.outstanding.pop_front()
        {
            out.emit(Fields::Http(oldest));
        }
        self.requests.uninspected = if is_text { MAX_CONTENT } else { 0 };
        match body {
            BodyFraming::Length(length @ 1..) if is_text => {
                let inspected = length.min(MAX_CONTENT);
                self.requests.state = State::Content(to_usize(inspected), length - inspected);
                NextStep::NeedMore(0)
            }
            body => self.requests.start_body(body),
        }
    }

    /// Inspects the body of the last request. `is_whole` is false if this is only the beginning.
    fn inspect_content(&mut self, content: &[u8], is_whole: bool, out: &mut ParserContext<'_>) {
        let Some(http) = self.outstanding.back_mut() else { return };
        if is_whole && content.len() <= credentials::MAX_FORM && http.may_have_login_form() {
            http.credentials = credentials::from_form(content, out.digests).or(http.credentials);
        }
        if let Some(format) = BodyFormat::from_content_type(http.request_content_type.bytes()) {
            http.attacks = http.attacks.union(out.detector.inspect_body(format, content));
            out.detector.inspect_for_added(RequestPart::Body(format), content, &mut http.met_conditions);
        }
    }

    fn on_response_head(&mut self, out: &mut ParserContext<'_>) -> NextStep {
        // A response to an incomplete request: the server refused it while it was being sent.
        if self.outstanding.is_empty() && self.requests.state == State::Headers {
            self.queue_request();
            self.requests.state = State::Unsynchronised;
        }
        let body = self.responses.head.body_framing(false);
        let head = &mut self.responses.head;
        let status = head.status;
        let upgrades = status == 101;
        if (100..200).contains(&status) && !upgrades {
            head.reset();
            self.responses.state = State::Start;
            return NextStep::NeedMore(0);
        }
        let request = self.outstanding.pop_front();
        let mut http = request.unwrap_or_else(|| {
            self.ordinal = self.ordinal.saturating_add(1);
            Box::new(Http {
                ordinal: self.ordinal,
                version: head.http.version,
                flags: HttpFlags::NO_REQUEST,
                ..Http::default()
            })
        });
        http.redirects_back = head.redirects_to(&http.target);
        http.status = Some(status);
        http.response_content_type = std::mem::take(&mut head.http.request_content_type);
        http.response_length = head.http.request_length;
        http.flags = HttpFlags(http.flags.0 | head.http.flags.0);
        head.reset();
        let tunnel = http.method.bytes() == b"CONNECT" && (200..300).contains(&status);
        let empty = http.method.bytes() == b"HEAD" || matches!(status, 204 | 304);
        http.flags.set_if(upgrades || tunnel, HttpFlags::UPGRADED);
        out.emit(Fields::Http(http));
        if upgrades || tunnel {
            return NextStep::FlowDone;
        }
        self.responses.start_body(if empty { BodyFraming::Length(0) } else { body })
    }

    /// Flags a message after which nobody can tell where the next one begins.
    fn lose_framing(&mut self, from_initiator: bool, flag: HttpFlags, out: &mut ParserContext<'_>) {
        out.report_anomaly(Anomaly::HttpMalformed);
        let side = if from_initiator { &mut self.requests } else { &mut self.responses };
        *side = MessageReader { state: State::Unsynchronised, ..MessageReader::default() };
        // If the response came already, the head was reported; then only the anomaly is.
        if from_initiator && let Some(http) = self.outstanding.back_mut() {
            http.flags.set(flag);
        }
    }
}

impl MessageReader {
    /// Parses a header field and the clean ones after it. Returns the length of the latter.
    // Not inlined, so that the registers serve the code that nearly all lines need.
    #[inline(never)]
    fn read_fields(
        &mut self,
        first: Line<'_>,
        following: &[u8],
        digests: &FixedState,
        mut detector: Option<&mut AttackDetector>,
    ) -> usize {
        let (mut line, mut at) = (first, 0);
        loop {
            self.head.add_header(&line, digests, detector.as_deref_mut());
            match self.lines.next_clean(following.get(at..).unwrap_or_default()) {
                Some(next) => (line, at) = (next, at + next.consumed),
                None => return at,
            }
        }
    }

    /// Determines what follows a complete head.
    fn start_body(&mut self, body: BodyFraming) -> NextStep {
        self.state = match body {
            BodyFraming::Chunked => State::ChunkSize,
            BodyFraming::Unknown => State::Unsynchronised,
            BodyFraming::Length(_) | BodyFraming::UntilClose => State::Start,
        };
        match body {
            BodyFraming::Length(length) => NextStep::Skip(length),
            BodyFraming::UntilClose => NextStep::DirectionDone,
            BodyFraming::Chunked | BodyFraming::Unknown => NextStep::NeedMore(0),
        }
    }
}

/// Converts a number of inspected bytes, which is always small.
fn to_usize(bytes: u64) -> usize {
    usize::try_from(bytes).unwrap_or_default()
}

/// Returns whether the beginning of a segment is the beginning of a message.
fn begins_message(data: &[u8], from_initiator: bool) -> bool {
    if !from_initiator {
        return data.starts_with(b"HTTP/1.");
    }
    let end = memchr::memchr(b'\n', data).unwrap_or(data.len());
    let line = data.get(..end).unwrap_or_default();
    let method = line.iter().position(|byte| *byte == b' ').unwrap_or(0);
    (3..=32).contains(&method)
        && line.get(..method).is_some_and(|method| method.iter().all(|byte| is_token(*byte)))
        && memchr::memmem::find(line, b" HTTP/1.").is_some()
}

#[cfg(test)]
mod tests;
