//! Recognises messages of DHCP clients (RFC 2131) by the fixed fields of the message.

use super::Udp;

/// A DHCP client on the captured link.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DhcpClient {
    pub hardware: [u8; 6],
    /// The message is a DHCPDISCOVER: the client looks for servers that offer an address.
    pub is_discover: bool,
}

const CLIENT_PORT: u16 = 68;
const SERVER_PORT: u16 = 67;
/// Length of the fixed fields before the options (RFC 2131 section 2).
const FIXED_LENGTH: usize = 236;
/// The magic cookie before the options.
const MAGIC_COOKIE: &[u8] = &[99, 130, 83, 99];
const MESSAGE_TYPE: u8 = 53;
const DISCOVER: u8 = 1;
/// Maximum number of options before the message type. All known clients send it first or second.
const MAX_OPTIONS: usize = 16;

impl DhcpClient {
    /// The UDP ports of a client's packets, as the first four bytes after the IP header.
    pub(super) const CLIENT_TO_SERVER: [u8; 4] = [0, 68, 0, 67];

    /// Parses a datagram. Returns `None` for anything but a client's message, and for messages that a relay
    /// forwards from another link.
    #[must_use]
    #[inline]
    pub fn from_datagram(udp: &Udp, payload: &[u8]) -> Option<Self> {
        if (udp.source_port, udp.destination_port) == (CLIENT_PORT, SERVER_PORT) {
            parse(payload)
        } else {
            None
        }
    }
}

fn parse(message: &[u8]) -> Option<DhcpClient> {
    let fixed = message.get(..FIXED_LENGTH)?;
    // Operation (request), hardware type (Ethernet), hardware address length, number of relays passed.
    if !fixed.starts_with(&[1, 1, 6, 0]) || fixed.get(24..28)? != [0; 4] {
        return None;
    }
    let hardware = fixed.get(28..34)?.first_chunk().copied()?;
    let mut options = message.get(FIXED_LENGTH..)?.strip_prefix(MAGIC_COOKIE)?;
    for _ in 0..MAX_OPTIONS {
        options = match options {
            [0, rest @ ..] => rest,
            [MESSAGE_TYPE, 1, kind, ..] => {
                return Some(DhcpClient { hardware, is_discover: *kind == DISCOVER });
            }
            [_, length, rest @ ..] => rest.get(usize::from(*length)..)?,
            _ => return None,
        };
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message(kind: u8) -> Vec<u8> {
        let mut message = vec![0; FIXED_LENGTH];
        message[..4].copy_from_slice(&[1, 1, 6, 0]);
        message[28..34].copy_from_slice(&[2, 0, 0, 0, 0, 9]);
        message.extend(MAGIC_COOKIE);
        message.extend([0, 61, 2, 7, 7, MESSAGE_TYPE, 1, kind, 255]);
        message
    }

    fn client(message: &[u8]) -> Option<DhcpClient> {
        DhcpClient::from_datagram(
            &Udp {
                source_port: CLIENT_PORT,
                destination_port: SERVER_PORT,
                payload_length: 0,
                is_reply: false,
            },
            message,
        )
    }

    #[test]
    fn only_clients_on_the_captured_link_are_recognised() {
        let client_message =
            |wants_address| Some(DhcpClient { hardware: [2, 0, 0, 0, 0, 9], is_discover: wants_address });
        assert_eq!(client(&message(DISCOVER)), client_message(true));
        assert_eq!(client(&message(3)), client_message(false), "a request");
        let mut relayed = message(DISCOVER);
        relayed[24] = 10;
        assert_eq!(client(&relayed), None);
        for length in 0..message(DISCOVER).len() - 2 {
            assert_eq!(client(&message(DISCOVER)[..length]), None);
        }
    }
}
