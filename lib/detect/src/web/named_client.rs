//! Reads which client a request claims to come from. Anybody can send such a header, and any user agent.

use netguard_core::{forward_auth::client_address, net::Prefix};
use std::net::IpAddr;

/// Returns the client in the last entry of a header such as `X-Forwarded-For`, which the nearest proxy wrote. `is_server`
/// recognises the addresses of the web server, which cannot be a client.
#[must_use]
pub fn named_client(source: IpAddr, header: &[u8], is_server: impl Fn(IpAddr) -> bool) -> Option<IpAddr> {
    let named = client_address(source, std::iter::once(header), &[Prefix::host(source)]).ok();
    named.filter(|client| *client != source && !is_server(*client))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_entry_names_the_client_unless_it_is_the_source_or_the_server() {
        let [source, server, client] = [10, 1, 7].map(|host| IpAddr::from([192, 0, 2, host]));
        let named = |header: &str| named_client(source, header.as_bytes(), |it| it == server);
        assert_eq!(named("203.0.113.9, 192.0.2.7"), Some(client));
        assert_eq!(["", "-", "192.0.2.10", "192.0.2.1"].map(named), [None; 4]);
    }
}
