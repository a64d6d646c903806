//! The credential of the person or program for which the console calls the cluster.

use crate::client::Client;
use base64::{Engine as _, engine::general_purpose::STANDARD as BASE64};
use http::{HeaderMap, HeaderName, HeaderValue, header::AUTHORIZATION};
use netguard_proto::{BACKGROUND_METADATA, CLIENT_ADDRESS_METADATA};
use ring::hmac;
use std::{fmt, net::IpAddr, sync::Arc};

/// Longest token that is sent to the cluster, in bytes. Those of sessions and programs are much shorter.
const MAX_TOKEN_BYTES: usize = 128;
/// How tokens begin that people create for programs.
const API_TOKEN: &str = "nga_";
const CLIENT_ADDRESS: HeaderName = HeaderName::from_static(CLIENT_ADDRESS_METADATA);
const BACKGROUND: HeaderName = HeaderName::from_static(BACKGROUND_METADATA);

/// The token of a person's session or program, and from where it came. Clones share it.
#[derive(Clone)]
pub struct Credential {
    token: Arc<str>,
    header: HeaderValue,
    client: IpAddr,
    is_background: bool,
}

impl Credential {
    /// Returns `None` for a text that cannot be a token.
    #[must_use]
    pub fn new(token: &str, client: Client) -> Option<Self> {
        let is_token =
            (1..=MAX_TOKEN_BYTES).contains(&token.len()) && token.bytes().all(|b| b.is_ascii_graphic());
        let mut header = HeaderValue::try_from(format!("Bearer {token}")).ok().filter(|_| is_token)?;
        header.set_sensitive(true);
        Some(Self { token: token.into(), header, client: client.address, is_background: false })
    }

    /// Returns the token that a program sends in `Authorization: Bearer …`.
    #[must_use]
    pub fn from_bearer(headers: &HeaderMap, client: Client) -> Option<Self> {
        let (scheme, token) = headers.get(AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
        Self::new(token.trim(), client).filter(|_| scheme.eq_ignore_ascii_case("bearer"))
    }

    /// Also accepts an API token as the password of any user. Browsers repeat passwords by themselves, so this is only for routes
    /// that change nothing.
    pub(crate) fn from_bearer_or_password(headers: &HeaderMap, client: Client) -> Option<Self> {
        let (scheme, login) = headers.get(AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
        if !scheme.eq_ignore_ascii_case("basic") {
            return Self::from_bearer(headers, client);
        }
        let login = String::from_utf8(BASE64.decode(login.trim()).ok()?).ok()?;
        Self::new(login.split_once(':')?.1, client).filter(Self::is_api_token)
    }

    /// Returns whether the token was made for a program, and not for the session of a person.
    pub(crate) fn is_api_token(&self) -> bool {
        self.token.starts_with(API_TOKEN)
    }

    /// Marks calls that a page makes by itself, which do not count as use of the session.
    #[must_use]
    pub fn in_background(self, is_background: bool) -> Self {
        Self { is_background, ..self }
    }

    /// Returns a key that only this session has, for what its pages send back.
    pub(crate) fn seal_key(&self) -> hmac::Key {
        hmac::Key::new(hmac::HMAC_SHA256, self.token.as_bytes())
    }

    /// Returns the token, to store it in the cookie of the browser.
    pub(crate) fn token(&self) -> &str {
        &self.token
    }

    /// Adds the credential to the metadata of a call.
    pub(crate) fn add_to(&self, headers: &mut HeaderMap) {
        headers.insert(AUTHORIZATION, self.header.clone());
        if self.is_background {
            headers.insert(BACKGROUND, HeaderValue::from_static("1"));
        }
        add_client(headers, self.client);
    }
}

/// Adds the address of the browser or program to the metadata of a call.
pub(crate) fn add_client(headers: &mut HeaderMap, address: IpAddr) {
    if let Ok(address) = HeaderValue::try_from(address.to_string()) {
        headers.insert(CLIENT_ADDRESS, address);
    }
}

impl fmt::Debug for Credential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Credential").field("client", &self.client).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_is_read_from_its_header_and_never_printed() {
        let client = Client { address: [192, 0, 2, 9].into(), port: None };
        let read = |value: &str| {
            let headers = HeaderMap::from_iter([(AUTHORIZATION, HeaderValue::try_from(value).unwrap())]);
            Credential::from_bearer(&headers, client)
        };
        let credential = read("bearer secret").unwrap();
        assert!(!format!("{credential:?}").contains("secret"));
        let mut sent = HeaderMap::new();
        credential.in_background(true).add_to(&mut sent);
        assert_eq!(sent["authorization"], "Bearer secret");
        assert_eq!(
            (&sent["netguard-client-address"], sent.len()),
            (&HeaderValue::from_static("192.0.2.9"), 3)
        );
        for bad in ["secret", "Basic secret", "Bearer ", "Bearer a b", &format!("Bearer {}", "x".repeat(300))]
        {
            assert!(read(bad).is_none(), "{bad}");
        }
    }
}
