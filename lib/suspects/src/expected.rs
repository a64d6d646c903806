//! Peers and behaviours that an admin has marked as expected.

use crate::Suspects;
use netguard_core::{
    sign::{Sign, SignKind},
    time::Timestamp,
};
use std::net::{IpAddr, SocketAddr};

/// The most marks, which all fit into one answer.
pub const MAX_EXPECTED: usize = 1_000;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Expected {
    pub reason: String,
    pub by: String,
    pub at: Timestamp,
}

/// A text that is neither a peer nor a kind of sign.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BadPeer;

impl Expected {
    /// Returns an address or name, with or without a port, or a kind of sign, in the spelling of signs.
    ///
    /// Errors: it is none of these.
    pub fn normalise(text: &str) -> Result<String, BadPeer> {
        let text = text.trim().trim_end_matches('.').to_ascii_lowercase();
        let address = text.parse().map(|it: IpAddr| it.to_canonical().to_string());
        if let Ok(address) = address.or_else(|_| text.parse().map(|it: SocketAddr| it.to_string())) {
            return Ok(address);
        }
        let name = without_port(&text);
        let is_name = (name.contains('.') || name != text)
            && name.len() <= Sign::MAX_NAME
            && name.contains(char::is_alphabetic)
            && name.split('.').all(|label| !label.is_empty() && !label.starts_with('-'))
            && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._".contains(&byte));
        (is_name || SignKind::from_name(&text).is_some()).then_some(text).ok_or(BadPeer)
    }

    /// Returns the narrowest text that marks a sign as expected.
    #[must_use]
    pub fn text_for(sign: &Sign) -> String {
        Self::normalise(&sign.named_peer()).unwrap_or_else(|_| sign.kind.name().to_owned())
    }
}

fn without_port(peer: &str) -> &str {
    let split = peer
        .rsplit_once(':')
        .filter(|(_, port)| port.parse::<u16>().is_ok() && peer.parse::<IpAddr>().is_err());
    split.map_or(peer, |(address, _)| address.trim_matches(['[', ']']))
}

impl Suspects {
    pub(crate) fn is_expected(&self, host: &str, sign: &Sign) -> bool {
        !self.expected.is_empty()
            && [&sign.peer, without_port(&sign.peer), &sign.named_peer(), &sign.name, sign.kind.name()]
                .iter()
                .any(|peer| {
                    [host, ""].iter().any(|host| {
                        self.expected.contains_key(&((*host).to_owned(), peer.to_ascii_lowercase()))
                    })
                })
    }
}
