//! Parses the head of HTTP requests and responses.

use super::{Http, HttpFlags, credentials};
use crate::{
    application::{
        Text,
        lines::{Line, find_near},
    },
    web::{AttackDetector, HttpRequest},
};
use foldhash::fast::FixedState;
use netguard_core::web::RequestPart;

/// Maximum number of headers without a flag. Apache accepts 100, nginx and others a few more.
const MAX_HEADERS: u16 = 256;

/// Maximum number of ranges in a request without a flag: Apache's default (`MaxRanges`). Players and download managers
/// request one, and readers of PDF files some dozens.
const MAX_RANGES: usize = 200;

/// The framing of the body that follows a head (RFC 9112 section 6.3).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum BodyFraming {
    Length(u64),
    Chunked,
    UntilClose,
    /// Ambiguous: two readers may find different lengths.
    Unknown,
}

/// The head of a request or response, as far as it was parsed.
#[derive(Debug, Default)]
pub(super) struct Head {
    /// The fields of a request. For a response, its version, content type, length and flags are stored in the
    /// same fields.
    pub(super) http: Box<Http>,
    pub(super) status: u16,
    location: Text,
    hosts: u8,
    encodings: u8,
    chunked: bool,
}

impl Head {
    /// Resets the state for the next head.
    pub(super) fn reset(&mut self) {
        *self.http = Http::default();
        (self.status, self.location) = (0, Text::default());
        (self.hosts, self.encodings, self.chunked) = (0, 0, false);
    }

    /// Sets the flags for problems that any line can have.
    fn check_line(&mut self, line: &Line<'_>) {
        if line.is_clean {
            return;
        }
        self.http.flags.set_if(line.is_truncated, HttpFlags::LONG_LINE);
        self.http.flags.set_if(line.is_bare_feed && !line.is_truncated, HttpFlags::BARE_LINE_FEED);
        if memchr::memchr2(b'\r', 0, line.text).is_some() {
            self.http.flags.set_if(line.text.contains(&b'\r'), HttpFlags::BARE_CARRIAGE_RETURN);
            self.http.flags.set_if(line.text.contains(&0), HttpFlags::NUL);
        }
    }

    /// Parses `METHOD target HTTP/1.1`. Returns false if the line is no request line.
    pub(super) fn request_line(&mut self, line: &Line<'_>, detector: &mut AttackDetector) -> bool {
        self.check_line(line);
        let text = line.text;
        let is_blank = |byte: &u8| matches!(byte, b' ' | b'\t');
        let method_end = text.iter().position(is_blank).unwrap_or(text.len());
        let (method, rest) = text.split_at_checked(method_end).unwrap_or_default();
        self.http.method = Text::new(method, 32);
        let rest = rest.trim_ascii_start();
        // A target may contain unescaped blanks, so the version is behind the last one.
        let version_at = memchr::memrchr2(b' ', b'\t', rest);
        let version = version_at.and_then(|at| rest.get(at + 1..)).and_then(parse_version);
        let target = match (version, version_at) {
            (Some(version), Some(at)) => {
                self.http.version = version;
                rest.get(..at).unwrap_or_default()
            }
            _ => {
                self.http.version = (0, 9);
                self.http.flags.set_if(!line.is_truncated, HttpFlags::HTTP_0_9);
                rest
            }
        };
        self.http.target = Text::new(target, Http::MAX_TARGET);
        if self.http.target.is_truncated() {
            // Inspect the whole target here, or an attack could hide behind a long parameter.
            self.http.attacks = detector.inspect(&HttpRequest { target, ..HttpRequest::default() });
        }
        if detector.has_added() {
            let query_at = memchr::memchr(b'?', target).unwrap_or(target.len());
            let (path, query) = target.split_at_checked(query_at).unwrap_or_default();
            let met = &mut self.http.met_conditions;
            detector.inspect_for_added(RequestPart::Method, method, met);
            detector.inspect_for_added(RequestPart::Path, path, met);
            detector.inspect_for_added(RequestPart::Query, query.get(1..).unwrap_or_default(), met);
        }
        let is_request =
            !method.is_empty() && method.len() <= 32 && method.iter().all(|byte| is_token(*byte));
        self.http.flags.set_if(!is_request, HttpFlags::BAD_START_LINE);
        is_request
    }

    /// Parses `HTTP/1.1 200 OK`. Returns false if the line is no status line.
    pub(super) fn status_line(&mut self, line: &Line<'_>) -> bool {
        self.check_line(line);
        let (first, rest) = line.text.split_at_checked(8).unwrap_or_default();
        let digits = rest.get(1..4).filter(|digits| digits.iter().all(u8::is_ascii_digit));
        let (Some(version), Some([a, b, c])) = (parse_version(first), digits) else {
            self.http.flags.set(HttpFlags::BAD_START_LINE);
            return false;
        };
        self.http.version = version;
        self.status = [a, b, c].iter().fold(0, |number, digit| number * 10 + u16::from(**digit - b'0'));
        true
    }

    /// Parses a header line. `detector` is set if a header of the request may contain an attack or a honeytoken; see
    /// [`AttackDetector::HEADER_MARKER`] and [`AttackDetector::has_added`].
    pub(super) fn add_header(
        &mut self,
        line: &Line<'_>,
        digests: &FixedState,
        detector: Option<&mut AttackDetector>,
    ) {
        self.check_line(line);
        let first_header = self.http.request_headers == 0;
        self.http.request_headers = self.http.request_headers.saturating_add(1);
        self.http.flags.set_if(self.http.request_headers > MAX_HEADERS, HttpFlags::MANY_HEADERS);
        if line.text.first().is_some_and(|byte| matches!(byte, b' ' | b'\t')) {
            let flag = if first_header { HttpFlags::LEADING_SPACE } else { HttpFlags::LINE_FOLDING };
            self.http.flags.set(flag);
            // Folded or not, some servers will interpret it as a header of its own.
            self.flag_similar_encoding(line.text.split(|byte| *byte == b':').next().unwrap_or_default());
            return;
        }
        let Some(colon) = find_near::<b':'>(line.text) else {
            self.http.flags.set_if(!line.is_truncated, HttpFlags::BAD_HEADER);
            return;
        };
        let (name, value) = line.text.split_at_checked(colon).unwrap_or_default();
        let value = trim_value(value.get(1..).unwrap_or_default());
        if let Some(detector) = detector {
            self.http.attacks = self.http.attacks.union(detector.inspect_header(value));
            let part = RequestPart::Header(name.trim_ascii_end());
            detector.inspect_for_added(part, value, &mut self.http.met_conditions);
            if let Some(known) = &detector.honeytokens {
                self.http.has_origin |= name.eq_ignore_ascii_case(b"Origin");
                if self.http.honeytoken.is_none() {
                    self.http.honeytoken = credentials::honeytoken(name, value, known).map(Box::new);
                }
            }
        }
        let bare = name.trim_ascii_end();
        self.http.flags.set_if(bare.len() < name.len(), HttpFlags::SPACE_BEFORE_COLON);
        self.add_field(bare, value, digests);
    }

    fn add_field(&mut self, name: &[u8], value: &[u8], digests: &FixedState) {
        // Most senders use the standard capitalisation, so compare exactly first.
        let equals = |known: &[u8]| name == known || name.eq_ignore_ascii_case(known);
        match name.len() {
            4 if equals(b"Host") => {
                self.http.flags.set_if(self.hosts > 0, HttpFlags::REPEATED_HOST);
                if self.hosts == 0 {
                    self.http.host = Text::new(value, Http::MAX_FIELD);
                }
                self.hosts = self.hosts.saturating_add(1);
            }
            5 if equals(b"Range") => {
                let ranges = value.iter().filter(|byte| **byte == b',').count() + 1;
                self.http.flags.set_if(ranges > MAX_RANGES, HttpFlags::MANY_RANGES);
            }
            10 if equals(b"User-Agent") => self.http.user_agent = Text::new(value, Http::MAX_FIELD),
            12 if equals(b"Content-Type") => {
                self.http.request_content_type = Text::new(value, Http::MAX_FIELD)
            }
            13 if equals(b"Authorization") => {
                self.http.credentials = credentials::from_authorization(value, digests);
            }
            // Headers in which proxies name the original client (RFC 7239 and its predecessors).
            3 if equals(b"Via") => self.http.is_forwarded = true,
            9 if equals(b"Forwarded") => self.forwarded_for(forwarded_node(value), false),
            9 if equals(b"X-Real-IP") => self.forwarded_for(value, false),
            15 if equals(b"X-Forwarded-For") => self.forwarded_for(value, true),
            8 if equals(b"Location") => self.location = Text::new(value, Http::MAX_FIELD),
            14 if equals(b"Content-Length") => self.content_length(value),
            17 if equals(b"Transfer-Encoding") => self.transfer_encoding(value),
            _ => self.flag_similar_encoding(name),
        }
    }

    /// Stores the client named by a proxy. `X-Forwarded-For` takes precedence, because nearly all proxies
    /// append to it, while some pass on the others as the client wrote them.
    fn forwarded_for(&mut self, value: &[u8], takes_precedence: bool) {
        self.http.is_forwarded = true;
        if takes_precedence || self.http.forwarded_for.is_empty() {
            // The nearest proxy appends its entry at the end.
            let tail = value.get(value.len().saturating_sub(Http::MAX_FIELD)..).unwrap_or_default();
            self.http.forwarded_for = Text::new(tail, Http::MAX_FIELD);
        }
    }

    /// Returns whether a response redirects to the requested page, ignoring the query.
    pub(super) fn redirects_to(&self, target: &Text) -> bool {
        let location = self.location.bytes();
        if location.is_empty() || !matches!(self.status, 301..=303 | 307) {
            return false;
        }
        // `https://host/login` or `/login`.
        let path = match memchr::memmem::find(location, b"://") {
            Some(at) => location
                .get(at + 3..)
                .and_then(|rest| rest.get(memchr::memchr(b'/', rest)?..))
                .unwrap_or_default(),
            None => location,
        };
        !path.is_empty() && without_query(path) == without_query(target.bytes())
    }

    /// Parses Content-Length, which may contain only digits (RFC 9110 section 8.6).
    fn content_length(&mut self, value: &[u8]) {
        let add = |number: u64, byte: &u8| {
            let digit = byte.is_ascii_digit().then(|| u64::from(byte - b'0'))?;
            number.checked_mul(10)?.checked_add(digit)
        };
        let number = if value.is_empty() { None } else { value.iter().try_fold(0, add) };
        match (self.http.request_length, number) {
            (_, None) => self.http.flags.set(HttpFlags::BAD_LENGTH),
            (None, Some(_)) => self.http.request_length = number,
            (known, _) if known == number => self.http.flags.set(HttpFlags::REPEATED_LENGTH),
            _ => self.http.flags.set(HttpFlags::CONFLICTING_LENGTH),
        }
    }

    fn transfer_encoding(&mut self, value: &[u8]) {
        self.http.flags.set_if(self.encodings > 0, HttpFlags::OBFUSCATED_TRANSFER_ENCODING);
        self.encodings = self.encodings.saturating_add(1);
        let last = value.rsplit(|byte| *byte == b',').next().unwrap_or_default().trim_ascii();
        self.chunked = last.eq_ignore_ascii_case(b"chunked");
        let is_common = value.split(|byte| *byte == b',').map(<[u8]>::trim_ascii).all(|coding| {
            [&b"chunked"[..], b"gzip", b"deflate", b"compress", b"identity"]
                .iter()
                .any(|known| coding.eq_ignore_ascii_case(known))
        });
        self.http.flags.set_if(
            !is_common || !self.chunked && !value.eq_ignore_ascii_case(b"identity"),
            HttpFlags::OBFUSCATED_TRANSFER_ENCODING,
        );
    }

    /// Flags names that only some servers accept as Transfer-Encoding: `Transfer_Encoding`,
    /// `Transfer-Encoding\x0b`, ` …`.
    fn flag_similar_encoding(&mut self, name: &[u8]) {
        if name.len() > 40 {
            return;
        }
        let mut letters = name.iter().filter(|byte| byte.is_ascii_alphabetic()).map(u8::to_ascii_lowercase);
        if letters.by_ref().eq(b"transferencoding".iter().copied()) {
            self.http.flags.set(HttpFlags::OBFUSCATED_TRANSFER_ENCODING);
        }
    }

    /// Returns the framing of the body after a complete head.
    pub(super) fn body_framing(&mut self, is_request: bool) -> BodyFraming {
        let has_length = self.http.request_length.is_some() || self.http.flags.has(HttpFlags::BAD_LENGTH);
        self.http.flags.set_if(has_length && self.encodings > 0, HttpFlags::BOTH_LENGTHS);
        self.http.flags.set_if(self.encodings > 0 && self.http.version == (1, 0), HttpFlags::ENCODING_IN_1_0);
        self.http
            .flags
            .set_if(is_request && self.hosts == 0 && self.http.version == (1, 1), HttpFlags::NO_HOST);
        let is_ambiguous =
            self.http.flags.has(HttpFlags::CONFLICTING_LENGTH) || self.http.flags.has(HttpFlags::BAD_LENGTH);
        if self.chunked {
            BodyFraming::Chunked
        } else if self.encodings > 0 && is_request || is_ambiguous {
            BodyFraming::Unknown
        } else if let Some(length) = self.http.request_length {
            BodyFraming::Length(length)
        } else if is_request {
            BodyFraming::Length(0)
        } else {
            BodyFraming::UntilClose
        }
    }
}

/// Returns the client in the last element of `Forwarded`: `for=192.0.2.60;proto=http`,
/// `for="[2001:db8::1]:4711"` (RFC 7239 section 4).
fn forwarded_node(value: &[u8]) -> &[u8] {
    let last = value.rsplit(|byte| *byte == b',').next().unwrap_or_default();
    let named = last.split(|byte| *byte == b';').map(<[u8]>::trim_ascii).find_map(|pair| {
        let (name, value) = pair.split_at_checked(4)?;
        name.eq_ignore_ascii_case(b"for=").then_some(value)
    });
    let named = named.unwrap_or_default();
    named.strip_prefix(b"\"").and_then(|named| named.strip_suffix(b"\"")).unwrap_or(named)
}

/// Trims a header value. Fast for the usual form with one blank before it.
fn trim_value(value: &[u8]) -> &[u8] {
    match value {
        [b' ', text @ ..] if matches!(text, [b'!'..=b'~', .., b'!'..=b'~']) => text,
        _ => value.trim_ascii(),
    }
}

fn parse_version(text: &[u8]) -> Option<(u8, u8)> {
    match text {
        [b'H', b'T', b'T', b'P', b'/', major @ b'0'..=b'9', b'.', minor @ b'0'..=b'9'] => {
            Some((major - b'0', minor - b'0'))
        }
        _ => None,
    }
}

/// Returns whether a byte may occur in a token (RFC 9110 section 5.6.2).
pub(super) fn is_token(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || b"!#$%&'*+-.^_`|~".contains(&byte)
}

/// Parses the size of a chunk (RFC 9112 section 7.1). Returns `None` for an invalid number, and `u64::MAX`
/// for one that is too large.
pub(super) fn chunk_size(line: &[u8]) -> Option<u64> {
    let digits = line.split(|byte| matches!(byte, b';' | b' ' | b'\t')).next().unwrap_or_default();
    if digits.is_empty() || !digits.iter().all(u8::is_ascii_hexdigit) {
        return None;
    }
    let number = digits.iter().try_fold(0u64, |number, digit| {
        let digit = char::from(*digit).to_digit(16)?;
        number.checked_mul(16)?.checked_add(u64::from(digit))
    });
    Some(number.unwrap_or(u64::MAX))
}

/// Returns a URL without query and fragment.
fn without_query(address: &[u8]) -> &[u8] {
    let end = memchr::memchr2(b'?', b'#', address).unwrap_or(address.len());
    address.get(..end).unwrap_or_default()
}
