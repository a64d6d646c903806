//! What a console says with a call: whose it is, and where that person is.

use http::{HeaderMap, HeaderName, header::AUTHORIZATION};
use netguard_core::net::canonical;
use netguard_ledger::people::SecretHash;
use netguard_proto::{BACKGROUND_METADATA, CLIENT_ADDRESS_METADATA};
use std::net::IpAddr;

/// Longest token, in bytes. Ours have 47.
const MAX_TOKEN_BYTES: usize = 128;

/// The metadata of a console's call. They count only if the call comes from a console.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct ConsoleHeaders {
    /// The digest of the person's session or API token.
    pub(super) secret: Option<SecretHash>,
    pub(super) client_address: Option<IpAddr>,
    pub(super) is_background: bool,
}

impl ConsoleHeaders {
    pub(super) fn read(headers: &HeaderMap) -> Self {
        let background = HeaderName::from_static(BACKGROUND_METADATA);
        let address = single(headers, &HeaderName::from_static(CLIENT_ADDRESS_METADATA));
        Self {
            secret: single(headers, &AUTHORIZATION).and_then(bearer_token).map(SecretHash::of),
            client_address: address.and_then(|address| address.parse().ok()).map(canonical),
            is_background: headers.contains_key(background),
        }
    }
}

/// Returns the value of a header that occurs once.
fn single<'a>(headers: &'a HeaderMap, name: &HeaderName) -> Option<&'a str> {
    let mut values = headers.get_all(name).iter();
    let value = values.next()?;
    if values.next().is_some() { None } else { value.to_str().ok() }
}

/// Returns the token of `Bearer TOKEN` (RFC 6750). The name of the scheme has no case (RFC 9110, section 11.1).
fn bearer_token(value: &str) -> Option<&str> {
    let (scheme, token) = value.split_once(' ')?;
    let is_token =
        (1..=MAX_TOKEN_BYTES).contains(&token.len()) && token.bytes().all(|b| b.is_ascii_graphic());
    (scheme.eq_ignore_ascii_case("bearer") && is_token).then_some(token)
}

#[cfg(test)]
mod tests {
    use super::*;
    use http::HeaderValue;

    fn read(lines: &[(&'static str, &str)]) -> ConsoleHeaders {
        let mut headers = HeaderMap::new();
        for (name, value) in lines {
            headers.append(HeaderName::from_static(name), HeaderValue::from_str(value).unwrap());
        }
        ConsoleHeaders::read(&headers)
    }

    #[test]
    fn reads_a_token_and_the_address_of_a_browser() {
        let headers = read(&[("authorization", "bearer abc"), (CLIENT_ADDRESS_METADATA, "::ffff:192.0.2.7")]);
        assert_eq!(headers.secret, Some(SecretHash::of("abc")));
        assert_eq!(headers.client_address, Some("192.0.2.7".parse().unwrap()));
        assert!(!headers.is_background && read(&[(BACKGROUND_METADATA, "1")]).is_background);
    }

    #[test]
    fn ambiguous_and_malformed_metadata_count_as_missing() {
        let long = format!("Bearer {}", "x".repeat(MAX_TOKEN_BYTES + 1));
        for value in ["", "Bearer", "Bearer ", "Basic YTpi", "Bearer a b", &long] {
            assert_eq!(read(&[("authorization", value)]).secret, None, "{value:?}");
        }
        assert_eq!(read(&[("authorization", "Bearer a"), ("authorization", "Bearer b")]).secret, None);
        for address in ["", "010.0.0.1", "192.0.2.7, 192.0.2.8", "localhost"] {
            assert_eq!(read(&[(CLIENT_ADDRESS_METADATA, address)]).client_address, None, "{address:?}");
        }
    }
}
