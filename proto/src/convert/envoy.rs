//! Requests of Envoy for external authorization.

use super::{ConvertError, required};
use crate::envoy;
use netguard_core::net::parse_address;
use std::net::IpAddr;

/// A request of Envoy whether a client's request may pass.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AuthorizationCheck {
    /// The address of the client. `None` if it connected to Envoy by a Unix socket.
    pub source: Option<IpAddr>,
    pub method: String,
    pub target: String,
    pub host: String,
    headers: Vec<(String, Vec<u8>)>,
}

impl AuthorizationCheck {
    /// Iterates over the values of a header of the client's request, in their order.
    pub fn header(&self, name: &str) -> impl DoubleEndedIterator<Item = &[u8]> {
        let named = move |key: &str| key.eq_ignore_ascii_case(name);
        self.headers.iter().filter(move |(key, _)| named(key)).map(|(_, value)| value.as_slice())
    }
}

impl TryFrom<envoy::CheckRequest> for AuthorizationCheck {
    type Error = ConvertError;

    /// Errors: the client's address is missing or invalid. Envoy always sends it.
    fn try_from(wire: envoy::CheckRequest) -> Result<Self, ConvertError> {
        let attributes = required("attributes", wire.attributes)?;
        let peer = required("attributes.source", attributes.source)?;
        let address =
            required("attributes.source.address", peer.address.and_then(|address| address.address))?;
        let source = match address {
            envoy::address::Address::SocketAddress(socket) => {
                let field = "attributes.source.address.socket_address.address";
                Some(parse_address(&socket.address).map_err(|error| ConvertError::Prefix { field, error })?)
            }
            envoy::address::Address::Pipe(_) => None,
        };
        let http = attributes.request.and_then(|request| request.http).unwrap_or_default();
        let joined = http.headers.into_iter().map(|(key, value)| (key, value.into_bytes()));
        let raw = http.header_map.unwrap_or_default().headers.into_iter().map(|header| {
            let text = header.value.into_bytes();
            (header.key, if header.raw_value.is_empty() { text } else { header.raw_value })
        });
        Ok(Self {
            source,
            method: http.method,
            target: http.path,
            host: http.host,
            headers: joined.chain(raw).collect(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use envoy::{
        Address, AttributeContext, CheckRequest, HeaderMap, HeaderValue, Pipe, SocketAddress,
        address::Address as Of,
        attribute_context::{HttpRequest, Peer, Request},
    };

    fn check_request(of: Option<Of>, http: HttpRequest) -> CheckRequest {
        let source = Some(Peer { address: Some(Address { address: of }) });
        let request = Some(Request { http: Some(http) });
        CheckRequest { attributes: Some(AttributeContext { source, request }) }
    }

    fn from(address: &str) -> Option<Of> {
        Some(Of::SocketAddress(SocketAddress { address: address.into() }))
    }

    #[test]
    fn a_check_has_the_clients_address_and_headers() {
        let mut http = HttpRequest::default();
        http.headers.insert("x-forwarded-for".into(), "203.0.113.7, 10.0.0.1".into());
        let raw = |value: &str| HeaderValue {
            key: "X-Forwarded-For".into(),
            value: String::new(),
            raw_value: value.as_bytes().to_vec(),
        };
        http.header_map = Some(HeaderMap { headers: vec![raw("one"), raw("two")] });
        let check = AuthorizationCheck::try_from(check_request(from("::ffff:203.0.113.9"), http)).unwrap();
        assert_eq!(check.source, Some("203.0.113.9".parse().unwrap()));
        let values: Vec<_> = check.header("x-forwarded-for").collect();
        assert_eq!(values, [b"203.0.113.7, 10.0.0.1".as_slice(), b"one", b"two"]);
        let local =
            check_request(Some(Of::Pipe(Pipe { path: "/run/envoy.sock".into() })), HttpRequest::default());
        assert_eq!(AuthorizationCheck::try_from(local).unwrap().source, None);
    }

    #[test]
    fn a_check_without_a_client_is_refused() {
        let field = |request: CheckRequest| AuthorizationCheck::try_from(request).unwrap_err().to_string();
        assert!(field(CheckRequest::default()).starts_with("attributes is missing"));
        assert!(field(check_request(None, HttpRequest::default())).starts_with("attributes.source.address"));
        for bad in ["", "localhost", "203.0.113.7:80", "010.0.0.1", "fe80::1%eth0"] {
            assert!(
                field(check_request(from(bad), HttpRequest::default())).contains("socket_address"),
                "{bad}"
            );
        }
    }
}
