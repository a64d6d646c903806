//! The fields of an HTTP request and its response.

use super::{Credentials, HeaderCredential};
use crate::application::Text;
use netguard_core::web::{AttackSet, MetConditions};

/// An HTTP request with its response. Lengths are those stated in the headers.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Http {
    /// Position in the flow, beginning with 1, like Zeek's `trans_depth`.
    pub ordinal: u32,
    /// Empty if only the response was seen.
    pub method: Text,
    /// Truncated to [`Http::MAX_TARGET`] bytes. The original length is known up to the maximum length of a
    /// line.
    pub target: Text,
    /// Major and minor version of the request, or of the response if there is no request.
    pub version: (u8, u8),
    pub host: Text,
    pub user_agent: Text,
    pub request_content_type: Text,
    pub request_length: Option<u64>,
    pub request_headers: u16,
    /// Whether a proxy header says that the request was forwarded.
    pub is_forwarded: bool,
    /// The original client as named by the proxy: the end of a list of addresses. Without a proxy, clients
    /// can forge it.
    pub forwarded_for: Text,
    /// The credentials of a login attempt.
    pub credentials: Option<Credentials>,
    /// The first honeytoken among the credentials in headers.
    pub honeytoken: Option<Box<HeaderCredential>>,
    /// Whether it has the header `Origin`. Only set while there are honeytokens.
    pub has_origin: bool,
    /// Attacks in parts that are not stored completely: in a truncated target, in any header, and in the
    /// body.
    pub attacks: AttackSet,
    /// What the request has in common with patterns that operators added.
    pub met_conditions: MetConditions,
    /// `None` if no response was seen.
    pub status: Option<u16>,
    pub response_content_type: Text,
    pub response_length: Option<u64>,
    /// Whether the response redirects back to the requested page.
    pub redirects_back: bool,
    pub flags: HttpFlags,
}

impl Http {
    pub const MAX_TARGET: usize = 1_024;
    pub const MAX_FIELD: usize = 256;

    /// Returns whether the body may be a login form.
    pub(super) fn may_have_login_form(&self) -> bool {
        const TYPES: [&[u8]; 2] = [b"application/x-www-form-urlencoded", b"application/json"];
        let is_of = |known: &&[u8]| {
            let begin = self.request_content_type.bytes().get(..known.len());
            begin.is_some_and(|begin| begin.eq_ignore_ascii_case(known))
        };
        self.method.bytes() == b"POST" && TYPES.iter().any(is_of)
    }
}

macro_rules! flags {
    ($($(#[$doc:meta])* $name:ident = $bit:literal $text:literal;)*) => {
        impl HttpFlags {
            $($(#[$doc])* pub const $name: Self = Self(1 << $bit);)*

            /// Returns the stable names of the flags that are set.
            pub fn names(self) -> impl Iterator<Item = &'static str> {
                [$((Self::$name, $text)),*].into_iter().filter(move |(flag, _)| self.has(*flag)).map(|(_, name)| name)
            }
        }
    };
}

/// Unusual properties of a request or its response. Most are ways to make two servers in a row see different
/// requests ("request smuggling": RFC 9112 section 11.2).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct HttpFlags(pub u32);

flags! {
    /// Content-Length and Transfer-Encoding in one message.
    BOTH_LENGTHS = 0 "both_lengths";
    /// Several Content-Length headers with equal values.
    REPEATED_LENGTH = 1 "repeated_length";
    /// Several Content-Length headers with different values.
    CONFLICTING_LENGTH = 2 "conflicting_length";
    /// Content-Length is not a plain number.
    BAD_LENGTH = 3 "bad_length";
    /// Transfer-Encoding, or a similar name that some servers accept, with a value other than `chunked`.
    OBFUSCATED_TRANSFER_ENCODING = 4 "obfuscated_transfer_encoding";
    /// A line that ends without a carriage return.
    BARE_LINE_FEED = 5 "bare_line_feed";
    /// A carriage return within a line.
    BARE_CARRIAGE_RETURN = 6 "bare_carriage_return";
    SPACE_BEFORE_COLON = 7 "space_before_colon";
    /// A chunk larger than any file.
    CHUNK_OVERFLOW = 8 "chunk_overflow";
    /// A chunk size that is not a hexadecimal number, or a chunk without its terminator.
    BAD_CHUNK = 9 "bad_chunk";
    /// A header continued on the next line (obsolete since RFC 7230).
    LINE_FOLDING = 10 "line_folding";
    /// A line longer than servers accept.
    LONG_LINE = 11 "long_line";
    MANY_HEADERS = 12 "many_headers";
    /// A NUL byte in the head.
    NUL = 13 "nul";
    /// A header line without a colon.
    BAD_HEADER = 14 "bad_header";
    REPEATED_HOST = 15 "repeated_host";
    /// HTTP/1.1 without Host.
    NO_HOST = 16 "no_host";
    /// Sent before the response to the previous request.
    PIPELINED = 17 "pipelined";
    /// A response without a request, as far as was seen.
    NO_REQUEST = 18 "no_request";
    /// A request line without a version.
    HTTP_0_9 = 19 "http_0_9";
    /// An invalid request or status line.
    BAD_START_LINE = 20 "bad_start_line";
    /// The connection switches to another protocol: status 101, or 200 after CONNECT.
    UPGRADED = 21 "upgraded";
    /// A blank before the first header. Some proxies treat it as part of the request line.
    LEADING_SPACE = 22 "leading_space";
    /// Transfer-Encoding in HTTP/1.0.
    ENCODING_IN_1_0 = 23 "encoding_in_1_0";
    /// A request for more parts of a page than Apache allows.
    MANY_RANGES = 24 "many_ranges";
}

impl HttpFlags {
    #[must_use]
    pub const fn has(self, flag: Self) -> bool {
        self.0 & flag.0 == flag.0
    }

    pub(super) const fn set(&mut self, flag: Self) {
        self.0 |= flag.0;
    }

    pub(super) const fn set_if(&mut self, condition: bool, flag: Self) {
        if condition {
            self.0 |= flag.0;
        }
    }
}
