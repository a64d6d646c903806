//! The URL of the decoy to which a honeytoken leads.

use netguard_core::honeytoken::is_link_byte;
use url::Url;

/// With this length, a link still fits into a column of 255 characters.
const MAX_BYTES: usize = 200;

/// A URL that is plain text in XML, SQL, CSV, JSON, PDF and a shell.
pub(crate) struct Endpoint {
    /// Without a slash at its end.
    pub(crate) base: String,
    /// An IPv6 address has no brackets.
    pub(crate) host: String,
}

impl Endpoint {
    /// Errors: what is wrong with the text.
    pub(crate) fn parse(text: &str) -> Result<Self, &'static str> {
        if text.len() > MAX_BYTES {
            return Err("is longer than 200 bytes");
        }
        let url = Url::parse(text).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
        let url = url.ok_or("is no valid URL with http:// or https://")?;
        // The parser drops line breaks and decodes escapes in the host, so both forms are checked.
        let mut bytes = text.bytes().chain(url.as_str().bytes());
        if !bytes.all(is_link_byte) {
            return Err("may have only a host, a port and a path of ASCII letters, digits and `-._%`");
        }
        let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']).to_owned();
        Ok(Self { base: url.as_str().trim_end_matches('/').to_owned(), host })
    }
}
